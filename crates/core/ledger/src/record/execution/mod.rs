//! Recording claims, execution orders and their outcomes.

mod early_claims;
mod orders;
mod turn;

//! Recording redactions, pruning and legal holds.

mod kept_replies;
mod legal_holds;
mod redactions;

//! Deprecated: the spellings that are kept for clients of the older product, `zehrava-gate`.
//!
//! The gate still sends and accepts all of them. A type has them in its field `legacy`, which new
//! code should not read. `/openapi.json` marks every member of a `Legacy*` struct as deprecated.
//!
//! An older spelling is deprecated only if the same object also has a current spelling to use
//! instead. For example, `intentId` is deprecated in [`crate::SubmitAnswer`], which also has
//! `intent_id`. In [`crate::DecideAnswer`], `intentId` is the only name of the id, so it is an
//! ordinary field. A body that only older clients use, such as [`WebhookRequest`], is deprecated as
//! a whole.

pub mod aliases;
mod bodies;
pub(crate) mod members;
mod partial;

pub use bodies::*;
pub use members::*;
pub use partial::*;

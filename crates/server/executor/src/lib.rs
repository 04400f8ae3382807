//! The executor: carries out what is allowed.
//!
//! A connector speaks to one kind of destination; templates turn an intent into its request. The
//! result of a call is reported with its certainty: an [`Outcome`] that is not sure says so.
//! Invariant: whatever leaves the node goes through the crate `outbound`.
#![forbid(unsafe_code)]
// The compiler follows the nested futures of a pipeline to prove that they are `Send`.
#![recursion_limit = "256"]

pub mod connectors;
pub mod lookups;

mod context;
mod expected;
mod material;
mod meters;
mod pool;
mod scheduler;
mod slots;
mod token_store;

pub use connectors::Outcome;
pub use connectors::measurement::{EffectStore, Measurement};
pub use connectors::retry::{CallGuard, RetryPolicy};
pub use context::Context;
pub use expected::Expected;
pub use pool::Pools;
pub use scheduler::run::run;
pub use slots::Slots;
pub use templates::data::{Payload, TemplateData};
pub use token_store::keep_tokens;

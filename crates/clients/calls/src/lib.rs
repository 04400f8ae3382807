//! Submits, claims and reports calls for `qgate mcp`, `qgate hook` and `qgate proxy`.
//!
//! It uses only the gate's public HTTP interface.

mod gate;
mod intent;
pub mod json;
pub mod limits;
pub mod names;
mod nonces;
mod open;
mod order;
mod repeat;
mod run;
mod told;
mod user;

pub use gate::{Change, Claim, Cursor, Gate, Repeats, Submission, Submitted};
pub use intent::{Intent, Phase, is_intent_id};
pub use nonces::Nonces;
pub use open::Fingerprint;
pub use order::{Effect, Keep, Order, Outcome};
pub use run::{Listed, Sent};
pub use told::{failed, in_doubt, not_asked, revision};
pub use user::UserId;

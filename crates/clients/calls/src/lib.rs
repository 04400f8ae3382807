//! Submits, claims and reports calls for `qgate mcp`, `qgate hook` and `qgate proxy`.
//!
//! It uses only the gate's public HTTP interface.

mod changes;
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
mod starts;
mod told;
mod user;

pub use changes::{Change, Cursor};
pub use gate::{Claim, Gate, Repeats, Submission, Submitted};
pub use intent::{Intent, Phase, is_intent_id};
pub use nonces::Nonces;
pub use open::Fingerprint;
pub use order::{Effect, Keep, Order, Outcome};
pub use run::{Listed, Listing, Sent};
pub use starts::{Beginning, Starts, is_superseded};
pub use told::{failed, in_doubt, not_asked, revision};
pub use user::UserId;

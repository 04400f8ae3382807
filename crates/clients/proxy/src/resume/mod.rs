//! Resuming a run: a script starts again, and its writes get the answers of the earlier ones.
//!
//! The journal is the run's intents in the ledger. An *attempt* is one start of the script. It
//! counts equal writes in this proxy's memory, so it ends with the proxy, and the next one begins
//! from the journal again. A *job* is a run whose starts are all resumed, and never see a hold.
//! Invariant: a write that may have had an effect is never sent again.

mod after_errors;
mod attempt;
mod begin;
mod end;
mod job;
mod journal;
mod starts;

pub(crate) use self::attempt::Step;
pub use self::begin::Begun;
pub(crate) use self::begin::{join, resume};
pub use self::end::{Advice, Ending};
pub(crate) use self::end::{LEFT_OUT, advise, end};
pub(crate) use self::job::{Job, Ticket};
pub(crate) use self::journal::identity;
pub(crate) use self::starts::{Attempts, SUPERSEDED, Start, cannot_resume};

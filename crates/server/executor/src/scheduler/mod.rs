//! Scheduling: which intents run, when, and how many at a time.

pub(crate) mod attempt;
pub(crate) mod breakers;
mod calling;
mod dispatch;
mod guard;
pub(crate) mod in_flight;
pub(crate) mod lanes;
pub(crate) mod preview;
mod queues;
mod report;
mod rollbacks;
mod rounds;
pub(crate) mod run;
mod spans;
pub(crate) mod tasks;
pub(crate) mod waiting;

//! The HTTP connector against real sockets on loopback: what is sent, and what comes of it.

mod batches;
mod outcomes;
mod requests;
mod secrets;
pub(crate) mod support;

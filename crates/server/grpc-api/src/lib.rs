//! The gRPC API. The HTTP API of the same node answers its calls.
//!
//! A call becomes an in-process request to a route there, and its response a message; the messages
//! of `proto/gate/v1/gate.proto` are converted by hand. So authentication, roles, limits, errors
//! and metrics exist once and are the same.
//! Invariant: this crate converts requests and decides nothing.
#![forbid(unsafe_code)]

mod arrivals;
mod audit;
mod bodies;
mod feed;
mod health;
mod http;
mod intake;
mod intents;
mod question;
mod refusal;
mod serve;
mod tail;
mod texts;

pub use http::Http;
pub use serve::serve;

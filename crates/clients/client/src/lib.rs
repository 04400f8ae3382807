//! A small HTTP client of the gate: fail-over, idempotent retries, errors that say what to do.
//!
//! A request goes to one endpoint after the other until one answers or the deadline has passed.
//! Every POST has an `Idempotency-Key`, or one in each of its lines, which retries keep: after a
//! lost response the request is answered, never done twice.
//! Invariant: a key leaves this process only in the `Authorization` header; no error shows it.

mod answer;
mod backoff;
mod batch;
mod endpoint;
mod error;
mod events;
mod intents;
mod nodes;
mod pages;
mod previews;
mod released;
mod request;
mod rounds;
mod schedule;
mod send;
mod settings;
mod tls;
mod undo;

pub use answer::{ApiResponse, TypedBody, decode};
pub use backoff::Backoff;
pub use batch::{BatchKeys, BatchLine};
pub use endpoint::{Endpoint, EndpointError};
pub use error::{Error, FailedAttempt, Refusal};
pub use events::{Event, Events};
pub use intents::{Decision, Resolution, Submission, Submitted, Verdict};
pub use pages::Page;
pub use previews::{awaits_preview, is_being_previewed};
pub use released::ReleasedForm;
pub use request::{Method, Request, fresh_key};
pub use send::Client;
pub use settings::Settings;
pub use tls::{TlsFiles, explain_ca_certificate};

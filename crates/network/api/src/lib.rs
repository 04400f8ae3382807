//! The bodies of the HTTP API: one type for each request and each answer.
//!
//! The server writes its answers with these types, and `/openapi.json` is generated from them, so
//! their comments are the API's reference. The server reads requests with its own parser, which
//! names the fields of the request types with [`field!`], so a mistyped name does not compile.
//!
//! A client can read the answers of a newer gate: unknown members are ignored, and enums such as
//! [`Phase`] keep unknown names. It can read those of an older gate too: a member that a released
//! gate lacks has `#[serde(default)]`, and `#[schema(required)]` since this gate always sends it.
//!
//! Invariant: null and absence stay distinct. A plain `Option` is written as null, one with
//! `skip_serializing_if` is left out, and an `Option<Option<_>>` can be either.
//!
//! Serde cannot read an `f64` or a `RawValue` inside a flattened struct when numbers are exact.
//! Fractions are therefore a `Number`, and raw JSON is always a member of the outer struct.

mod agents;
mod approvals;
mod audit;
mod changes;
mod cluster;
mod common;
mod configuration;
mod decisions;
mod destinations;
mod doctor;
mod enums;
mod executions;
mod field;
mod freezes;
mod intents;
pub mod legacy;
mod links;
mod listing;
mod payloads;
mod people;
mod policies;
mod queue;
mod rollbacks;
mod runs;
mod schemas;
mod selection;
mod service;
mod sessions;
mod settings;
mod statistics;
mod submit;
mod trail;
mod undo;
mod waiting;

pub use agents::*;
pub use approvals::*;
pub use audit::*;
pub use changes::*;
pub use cluster::*;
pub use common::*;
pub use configuration::*;
pub use decisions::*;
pub use destinations::*;
pub use doctor::*;
pub use enums::*;
pub use executions::*;
pub use field::Field;
pub use freezes::*;
pub use intents::*;
pub use links::*;
pub use listing::*;
pub use payloads::*;
pub use people::*;
pub use policies::*;
pub use queue::*;
pub use rollbacks::*;
pub use runs::*;
pub use schemas::Schemas;
pub use selection::*;
pub use service::*;
pub use sessions::*;
pub use settings::*;
pub use statistics::*;
pub use submit::*;
pub use trail::*;
pub use undo::*;
pub use waiting::*;

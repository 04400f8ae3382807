//! The readers of payloads: JSON, tables, mail, SQL, GraphQL, command lines and plain text.
//!
//! Rules and the views for people share them, so a reviewer sees the records that were judged.
//! Invariant: what cannot be read is never treated as harmless.

pub mod highlight;
pub mod json;
mod payload;
pub mod reading;
pub mod recipients;
pub mod shell;
pub mod sql;
pub mod text;

pub use payload::{AgentView, Content, Inputs, Payload, Subject, View};

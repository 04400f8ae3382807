//! The readers of payloads: JSON, tables, mail, SQL, GraphQL, command lines and plain text.
//!
//! Rules and the views for people share them, so a reviewer sees the records that were judged.
//! Invariant: what cannot be read is never treated as harmless.

pub mod highlight;
pub mod http;
pub mod json;
pub mod meanings;
mod payload;
pub mod reading;
pub mod recipients;
pub mod shell;
pub mod sql;
pub mod text;
pub mod variable;

pub use payload::{AgentView, Content, Inputs, Payload, Subject, View};

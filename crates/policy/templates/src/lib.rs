//! Templates of destinations and channels: with their values they become the text of a request.
//!
//! Invariant: a value stays a value wherever it is written, and no template sees a secret.
#![forbid(unsafe_code)]

pub mod body;
pub mod data;
pub mod form;
pub mod members;
pub mod secret_marks;
pub mod template;

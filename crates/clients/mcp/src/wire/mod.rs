//! What is sent between clients and servers: messages, lines, events and headers.

pub(crate) mod headers;
pub(crate) mod ids;
pub(crate) mod lines;
pub(crate) mod message;
pub(crate) mod reply;
pub(crate) mod sse;

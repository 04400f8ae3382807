//! The pure core: commands in; replies, events and effects out; events recorded as rows and audit
//! leaves. All that replicas agree on is the fold of these events.
//!
//! It has five layers, and each imports only from those before it. A subject, such as `freezes` or
//! `people`, has the same name in each.
//!
//! 1. [`forms`] defines what is stored and sent: commands, events, replies and rows.
//! 2. [`query`] reads the rows.
//! 3. [`decide`] turns a command into a reply and events. It cannot write.
//! 4. `record` turns events into rows and audit leaves. It decides nothing.
//! 5. [`session`] applies log entries: it decides each command, and records the events.
//!
//! Pure and `no_std`: no clock, randomness, IO, floats or hash-map order. The same log gives the
//! same bytes on every node.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod decide;
pub mod forms;
pub mod query;
mod record;
pub mod session;

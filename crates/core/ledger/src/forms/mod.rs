//! The stored forms: commands, events, replies and rows, and the keys of rows.
//!
//! Commands and rows are durable. Their fields and variants are added with new numbers and never
//! renumbered, and golden tests check the bytes. Events are not stored.

pub mod access;
pub mod archive;
pub mod audit;
pub mod cluster;
pub(crate) mod command;
pub(crate) mod event;
pub mod execution;
pub(crate) mod fault;
pub mod freezes;
pub mod intents;
pub mod outward;
pub mod people;
pub mod previews;
pub mod quotas;
pub(crate) mod refusal;
pub(crate) mod reply;
pub mod retention;
pub mod retries;
pub mod rules;
pub mod runs;
pub mod sameness;
pub mod secrets;
pub mod table;
pub mod trial;
pub mod undo;
pub(crate) mod words;
pub(crate) mod write_hash;
pub(crate) mod writes;

pub use self::{
    command::*, event::*, fault::*, refusal::*, reply::*, words::*, write_hash::*, writes::*,
};

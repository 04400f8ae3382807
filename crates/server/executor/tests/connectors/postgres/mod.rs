//! The connector for PostgreSQL against a real server: what it writes, what it refuses, and that it
//! writes once whatever messages are lost.

mod busy;
mod connections;
mod differing;
mod once;
mod operations;
mod pooler;
mod reach;
mod read_only;
mod side_effects;
mod statements;
pub(crate) mod styles;
pub(crate) mod support;
mod writes;

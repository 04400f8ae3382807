//! Undos and rollbacks on the command line, and under leaders that are killed.

mod scenarios;
mod statements;
mod withheld;

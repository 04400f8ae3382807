//! The API of a gate whose history moves to the archive, with the real archiver.

mod commands;
mod history;
mod reads;

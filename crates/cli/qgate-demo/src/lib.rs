//! `qgate dev` and `qgate demo`: a local cluster of child processes, and four incidents on one.
#![forbid(unsafe_code)]

mod demo;
mod dev;

pub use crate::demo::command::{DemoArgs, demo};
pub use crate::dev::command::{DevArgs, dev};

//! Continuous backup to a bucket, and the way back. Decision 35 explains the design.

pub(crate) mod age;
pub(crate) mod archive_objects;
mod base;
mod chain;
pub(crate) mod error;
mod folder;
pub(crate) mod histories;
mod maintain;
mod marker;
pub(crate) mod mode;
pub(crate) mod newer;
pub(crate) mod read;
mod segment;
pub(crate) mod settings;
pub(crate) mod shared;
pub(crate) mod successor;
pub(crate) mod upload;

//! Reading the archive.

mod answers;
mod golden;
mod objects;
mod scene;

//! How writes are compared, and the rows that recognise a repeated one.

mod rows;
mod write;

pub use self::{rows::*, write::*};

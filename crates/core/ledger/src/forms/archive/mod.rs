//! The archive's commands, its catalog and its objects.

pub(crate) mod catalog;
mod object;
pub(crate) mod tables;

pub use self::{catalog::*, object::*, tables::*};

//! Claims, execution orders and their outcomes.

pub(crate) mod commands;
pub(crate) mod events;
pub(crate) mod rows;

pub use self::{commands::*, events::*, rows::*};

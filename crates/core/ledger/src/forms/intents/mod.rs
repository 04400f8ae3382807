//! Intents, from their submit to their decision.

pub(crate) mod address;
pub(crate) mod commands;
pub(crate) mod content;
pub(crate) mod events;
pub(crate) mod head;
pub(crate) mod labels;
pub(crate) mod links;
pub(crate) mod votes;
pub(crate) mod waiting;

pub use self::{
    address::*, commands::*, content::*, events::*, head::*, labels::*, links::*, votes::*,
    waiting::*,
};

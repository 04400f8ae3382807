//! Lists and searches of intents, and their approval links.

pub(crate) mod links;
pub(crate) mod lists;
pub(crate) mod submits;
pub(crate) mod texts;

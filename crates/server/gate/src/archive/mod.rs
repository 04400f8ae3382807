//! Access to the archive: reads fetch its objects, and commands recall its intents.

pub(crate) mod fetch;
mod recall;

//! Recording intents, from their submit to their decision.

mod links;
mod open;
mod phases;
mod submit;

//! The users of a proxy that is an OAuth resource server.

mod resource_server;
mod user;

pub(crate) use resource_server::ResourceServer;
pub use resource_server::UserSettings;
pub(crate) use user::{ClientToken, User, UserId};

//! Sign-in at an identity provider, and sessions.

mod access;
mod browser;
mod cookies;
pub(crate) mod sessions;

pub(crate) use browser::routes;

//! Sign-in at an identity provider, and sessions. The HTTP server reads and sets their cookies.

pub(crate) mod access;
pub(crate) mod browser;
pub(crate) mod cookie;
mod key_sessions;
pub(crate) mod sessions;

pub use access::{FORM_BYTES_MAX, log_out};
pub use browser::{begin, finish, for_people, sign_out};
pub use cookie::SessionCookie;
pub use key_sessions::{KEY_SESSION_SECONDS, begin_with_key};

//! TLS: of the listeners for callers ([`Entrance`]), and mutual between nodes ([`Identity`]).
//!
//! A node's certificate names one node of one cluster; both sides present theirs and verify the
//! other's, with TLS 1.3 only. Replaced files become active without a restart; invalid ones leave
//! the old ones active.
//! Invariant: a node's connection is returned only after the handshake has verified both
//! certificates, by the CAs that were active when it began, and the peer's name is known.
#![forbid(unsafe_code)]

pub mod authority;
mod certificate;
mod credentials;
mod entrance;
mod error;
mod identity;
mod listener;
mod name;
mod session;
mod stream;
mod watch;

pub use certificate::{expiry_of, node_name_in};
pub use credentials::Files;
pub use entrance::{Connection, Entrance, Peer};
pub use error::TlsError;
pub use identity::Identity;
pub use listener::{ClientName, ListenerFiles, ListenerTls};
pub use name::{BadName, NodeName};
pub use stream::TlsStream;

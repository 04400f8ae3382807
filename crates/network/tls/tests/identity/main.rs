//! Identities on real sockets: which peers are accepted, and what replacing files does.
//!
//! Invariant: every case creates its own CA, files and connections; nothing waits for time.
#![cfg(test)]

mod authority;
mod files;
mod handshake;
mod reload;
mod watch;

//! The data key that the nodes of a cluster share, and the tokens that it encrypts and signs.

pub mod join_token;
mod random;
pub mod seal;

pub use random::random;

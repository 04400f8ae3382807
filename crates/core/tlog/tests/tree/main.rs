//! The tree against published vectors, against the RFC's own recursion, against another
//! implementation of it, and against forgers.
#![cfg(test)]

mod edge;
mod forgery;
mod log_keys;
mod others;
mod properties;
mod reference;
mod signed;
mod vectors;
mod witnesses;

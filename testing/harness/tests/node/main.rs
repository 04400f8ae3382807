//! A whole node on a log in memory.
#![cfg(test)]

mod effects;
mod interface;
mod leaders;

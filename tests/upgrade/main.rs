//! Upgrades: the stored data of every release, and clusters that also run the previous release.
#![cfg(test)]

mod buckets;
mod dev;
mod levels;
mod previous_release;
mod replaced;
mod sample;
mod samples;
#[path = "../support/mod.rs"]
mod support;
mod undo;

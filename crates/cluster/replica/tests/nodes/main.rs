//! Nodes with real disks, alone and together. One program, since each that contains a node takes a
//! minute to build.
#![cfg(test)]

mod backup;
mod catching_up;
mod clocks;
mod cluster;
#[path = "../common/mod.rs"]
mod common;
mod contract;
mod damage;
mod joining;
mod leadership;
mod majority;
mod metrics;
mod moving;
mod priority;
mod regions;
mod restore;
mod single;
mod small_disk;
mod storage;
mod stress;

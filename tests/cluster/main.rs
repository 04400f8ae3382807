//! Clusters of real processes: killed, restored, operated, audited, and the services behind them.
#![cfg(test)]

mod audited;
mod backed_up;
mod budgets;
mod disk;
mod effects;
mod encrypted;
mod failover;
mod followed;
mod keys;
mod kill;
mod measured;
mod membership;
mod moments;
mod observed;
mod operated;
mod origins;
mod outsider;
mod rehearsed;
mod replaced;
mod restored;
mod retried;
mod searched;
mod services;
#[path = "../support/mod.rs"]
mod support;
mod synced;
mod together;
mod troubled;
mod waiting;
mod witnessed;

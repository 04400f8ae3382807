//! The HTTP proxy, `qgate proxy`, which gates any program at its requests to other services.
//!
//! `server` accepts connections, `clients` authenticates them, and `plan` decides without any input
//! or output whether a request reads or writes. `write` takes a write through the gate, and
//! `upstream` adds the credentials.
//! Invariant: a request that is not declared as a read is sent only under an order of the gate.

mod agent;
mod answer;
mod body;
mod certificates;
mod clients;
mod config;
mod environment;
mod limits;
mod near_miss;
mod path;
mod plan;
mod route;
mod server;
mod service;
mod upstream;
mod write;

pub use answer::Refusal;
pub use config::Config;
pub use environment::environment;
pub use plan::{Outgoing, Plan, Write};
pub use server::Server;
pub use service::{Service, shipped_service};

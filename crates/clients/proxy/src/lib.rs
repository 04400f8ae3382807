//! The HTTP proxy, `qgate proxy`, which gates any program at its requests to other services.
//!
//! `server` accepts connections, `clients` authenticates them, and `plan` decides without any input
//! or output whether a request reads or writes. `write` takes a write through the gate, and
//! `upstream` adds the credentials. `resume` matches the writes of a restarted script with the
//! earlier ones and keeps holds away from a job, and `control` serves `qgate proxy run`.
//! Invariant: a request that is not declared as a read is sent only under an order of the gate.

mod agent;
mod answer;
mod body;
mod certificates;
mod clients;
mod config;
mod control;
mod environment;
mod git;
mod graphql;
mod headers;
mod limits;
mod near_miss;
mod notices;
mod openapi;
mod path;
mod pattern;
mod plan;
mod prepare;
mod prompt_acks;
mod resume;
mod route;
mod run_name;
mod server;
mod service;
mod target_key;
mod token_files;
mod upstream;
mod write;

pub use answer::Refusal;
pub use calls::{Beginning, Listed};
pub use config::{Config, read_text};
pub use environment::Run;
pub use notices::Notice;
pub use openapi::service_from_openapi;
pub use plan::{Outgoing, Plan, Write};
pub use resume::{Advice, Begun, Ending};
pub use server::Server;
pub use service::{Service, shipped_service};

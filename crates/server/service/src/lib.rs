//! The operations of the API: what each one takes and answers, who may call it, and what it does.
//!
//! Each module declares its operations beside their functions. This crate has no server, and uses
//! the `http` crate only for the names of methods, statuses and headers.
//! Invariant: a function runs only through [`Operation::dispatch`], which enforces its permission.
//! The permission is checked again in every read, and the ledger checks every command.

mod access;
mod admin;
mod approvals;
mod audit;
mod catalog;
mod compat;
mod discovery;
mod executions;
mod health;
mod intents;
mod operation;
mod people;
mod request;
mod response;
mod selection;
pub mod sign_in;
pub mod slack;
mod state;
mod statistics;

pub use access::permission::{Credential, Permission, Scope};
pub use admin::doctor::{Doctor, DoctorRun};
pub use admin::take_over::OldCluster;
pub use catalog::operations;
pub use intents::offline::read_intent;
pub use operation::Operation;
pub use operation::content::{Content, Shape};
pub use operation::dispatch::BodySource;
pub use request::attempt::Attempt;
pub use request::body::{BodyFormat, NDJSON, too_large};
pub use request::call::{Authed, Call, RequestHead};
pub use request::id::{RequestId, X_REQUEST_ID};
pub use request::proxies::TrustedProxies;
pub use response::answer::{Answer, AnswerBody, Answered, Encoded, json_bytes};
pub use response::problem::{Problem, no_such_route};
pub use selection::sums::Sums;
pub use state::{App, Config, Outside};

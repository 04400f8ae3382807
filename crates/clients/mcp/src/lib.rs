//! The gate in front of an agent's tools: a proxy for MCP servers, and a hook for coding agents.
//!
//! `serve` accepts messages, `proxy` decides what becomes of them, `upstream` reaches the server
//! and `calls` the gate. `users` verifies the tokens of clients, and `credentials` gets those for
//! the server. JSON is relayed as it came (docs/development/decisions).
//! Invariant: a tool that is not named as reading runs only under an order of the gate, with the
//! arguments of that order.

mod catalog;
mod credentials;
mod error;
mod hook;
mod limits;
mod listener;
mod names;
mod oauth_http;
mod proxy;
mod refused;
mod serve;
mod tasks;
mod upstream;
mod users;
mod wire;

pub use calls::Keep;
pub use catalog::{Tool, list_tools};
pub use credentials::{Grant, SignInSettings, UpstreamOAuth};
pub use error::Error;
pub use hook::{
    Agent, AgentSettings, Ending, HookAccess, HookSettings, Printed, agent_settings, ask_hook,
    serve_hook,
};
pub use listener::Listener;
pub use names::{Patterns, is_plain_name};
pub use proxy::{ProxySettings, RunOn};
pub use serve::{serve_http, serve_stdio};
pub use upstream::{ChildCommand, Server, ServerUrl};
pub use users::UserSettings;

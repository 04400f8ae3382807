//! OpenID Connect: signs people in at an identity provider, and verifies its tokens and those of
//! issuers for workloads and for the MCP proxy.
//!
//! The result is a [`Principal`]; sessions are the ledger's. Invariant: every request to the
//! provider passes the node's address rule, and no token or code reaches an error or the log.
#![forbid(unsafe_code)]

mod claims;
mod code_flow;
mod error;
mod issuer;
mod metadata;
mod provider;
mod resource;
mod settings;
mod tokens;
mod workloads;

pub use claims::Principal;
pub use code_flow::{Callback, PendingSignIn};
pub use error::{RefusedCaller, SignInError};
pub use issuer::{Issuer, Issuers};
pub use metadata::metadata_urls;
pub use provider::{Provider, SECRET_NAMESPACE};
pub use resource::{ResourceVerifier, VerifiedAccess};
pub use settings::{ClientAuth, EmailRule, RoleRule, Settings, secure_url};
pub use tokens::LogoutToken;
pub use workloads::WorkloadSettings;

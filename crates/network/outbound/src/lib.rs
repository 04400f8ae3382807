//! Everything that leaves a node: the address rule, secrets by reference, a checked HTTP client,
//! and an SMTP client.
//!
//! Everything that is sent to another system is sent through here, so that the rules are in one
//! place: only permitted addresses are connected to, secrets are filled in at the moment of use and
//! never shown, and a caller learns with certainty whether something may have been sent.
//! Invariant: no other crate of the gate opens a connection to a target, a webhook or a channel.
#![forbid(unsafe_code)]

mod address;
mod client;
mod configured;
mod connect;
mod grant;
mod jwt;
mod kept;
mod mail;
mod mailbox;
mod oauth;
mod opened;
mod proxy;
mod redact;
mod refresh;
mod secrets;
mod source;
mod spelling;
mod target;
mod token_store;
mod transfer;

pub use address::{AddressRefused, AddressRule, BadNetwork};
pub use client::{Client, NotSent, OutboundAnswer, OutboundRequest, SendError};
pub use configured::{Secret, ValueSource};
pub use connect::Roots;
pub use grant::{OAuthClient, Unanswered};
pub use jwt::install_jwt_crypto;
pub use kept::{KeptConnection, Via};
pub use mail::{Mail, MailAnswer, MailError, MailLogin, MailServer, MailSession, MailStep};
pub use mailbox::{check_line, mailbox};
pub use oauth::{Grant, TokenSource};
pub use opened::Opened;
pub use proxy::Proxy;
pub use redact::{PATH, QUERY, Redactor};
pub use secrets::{BadDeclaration, Revealed, SecretDeclaration, SecretError, Secrets};
pub use source::SecretSource;
pub use target::{check_url, host_of};
pub use token_store::{RefreshGrant, StoredTokens, TokenStore};

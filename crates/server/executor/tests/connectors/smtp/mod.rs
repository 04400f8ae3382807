//! The connector for mail against a real SMTP server on loopback: what is sent, and the outcome
//! when the server fails at any step.

mod lists;
mod mails;
mod outcomes;
mod server;
mod support;
mod tls;

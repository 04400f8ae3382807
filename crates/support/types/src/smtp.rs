//! Destinations that the gate reaches by mail, compiled from a document of `kind: smtp`.
//!
//! Recipient, subject and bodies are templates; server and sender are literal.
//! Invariant: only the login refers to secrets, since mail goes to people.

use alloc::string::String;

use minicbor::{Decode, Encode};

/// One mail per intent, or one for each item of a list in its payload.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SmtpTarget {
    /// A host name or an IP address; an IPv6 address without brackets.
    #[n(0)]
    pub host: String,
    /// From 1.
    #[n(1)]
    pub port: u16,
    /// How the connection is secured.
    #[n(2)]
    pub tls: SmtpTls,
    /// `None` sends without a login.
    #[n(3)]
    pub login: Option<SmtpLogin>,
    /// The sender: an address, with or without a name.
    #[n(4)]
    pub from: String,
    /// The dot path of the list in the payload; `None` sends one mail.
    #[n(5)]
    pub each: Option<String>,
    /// One address.
    #[n(6)]
    pub to: String,
    /// One line.
    #[n(7)]
    pub subject: String,
    /// The plain body. There is at least one of the two.
    #[n(8)]
    pub text: Option<String>,
    /// The HTML body: values are escaped in it.
    #[n(9)]
    pub html: Option<String>,
    /// Time-out of each mail, in milliseconds.
    #[n(10)]
    pub timeout_ms: u32,
}

/// The gate's login at a mail server. Both parts may refer to secrets.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SmtpLogin {
    /// The user name.
    #[n(0)]
    pub user: String,
    /// The password: one reference to a secret.
    #[n(1)]
    pub password: String,
}

/// How a connection to a mail server is secured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum SmtpTls {
    /// The connection begins in plain text and must switch to TLS before mail or login are sent.
    #[n(0)]
    StartTls,
    /// TLS from the first byte.
    #[n(1)]
    Implicit,
    /// Plain text, for a server on the same machine or network.
    #[n(2)]
    Off,
}

impl SmtpTls {
    /// In the order of the documentation.
    pub const ALL: [Self; 3] = [Self::StartTls, Self::Implicit, Self::Off];

    /// The name used in the document.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::StartTls => "starttls",
            Self::Implicit => "implicit",
            Self::Off => "off",
        }
    }

    /// The usual port for it.
    #[must_use]
    pub fn port(self) -> u16 {
        match self {
            Self::StartTls => 587,
            Self::Implicit => 465,
            Self::Off => 25,
        }
    }
}

impl SmtpTarget {
    /// Every text that may refer to a `${secret:NAME}`.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.login.iter().flat_map(|login| [login.user.as_str(), login.password.as_str()])
    }
}

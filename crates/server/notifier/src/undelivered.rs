//! Why something did not arrive.
//!
//! Invariant: the stored reason of a failure, which agents can read, names no host, no address, no
//! secret and no file of this node; details are only for the node's own log.

use std::time::Duration;

use outbound::{Client, OutboundAnswer, OutboundRequest, SecretError, SendError};

/// Statuses by which a receiver asks to wait.
const TOO_MANY: u16 = 429;
const UNAVAILABLE: u16 = 503;
const UNAUTHORIZED: u16 = 401;

/// Why a notification did not arrive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Undelivered {
    /// What is stored.
    pub(crate) why: String,
    /// Details for the log of this node only.
    pub(crate) detail: Option<String>,
    /// A secret was unavailable.
    pub(crate) wants_secret: bool,
    /// The receiver accepts nothing now, and asks to wait so long.
    pub(crate) wait: Option<Duration>,
    /// The receiver did not accept the credentials.
    pub(crate) is_unauthorized: bool,
    /// Another attempt would fail in the same way.
    pub(crate) is_final: bool,
}

impl Undelivered {
    pub(crate) fn because(why: impl Into<String>) -> Self {
        let why = why.into();
        Self {
            why,
            detail: None,
            wants_secret: false,
            wait: None,
            is_unauthorized: false,
            is_final: false,
        }
    }

    /// The same, where another attempt would not help.
    pub(crate) fn for_good(why: impl Into<String>) -> Self {
        Self { is_final: true, ..Self::because(why) }
    }

    /// The receiver answered with another status than success.
    pub(crate) fn answered(answer: &OutboundAnswer) -> Self {
        let asked = answer.retry_after();
        let wait = match answer.status {
            TOO_MANY => Some(asked.unwrap_or(Duration::from_secs(1))),
            UNAVAILABLE => asked,
            _ => None,
        };
        let is_unauthorized = answer.status == UNAUTHORIZED;
        let told = Self::because(format!("the receiver answered {}", answer.status));
        Self { wait, is_unauthorized, ..told }
    }
}

impl From<SecretError> for Undelivered {
    fn from(error: SecretError) -> Self {
        let detail = Some(error.to_string());
        Self { detail, wants_secret: true, ..Self::because(error.code()) }
    }
}

impl From<SendError> for Undelivered {
    fn from(error: SendError) -> Self {
        Self { detail: Some(error.to_string()), ..Self::because(error.public()) }
    }
}

/// Sends a request that succeeds by its status alone.
pub(crate) async fn sent(client: &Client, request: OutboundRequest) -> Result<(), Undelivered> {
    let answer = client.send(request).await?;
    if (200..300).contains(&answer.status) { Ok(()) } else { Err(Undelivered::answered(&answer)) }
}

/// The host of a channel's url, which its secrets must be allowed to go to.
pub(crate) fn host_of(url: &str) -> Result<String, Undelivered> {
    outbound::host_of(url).map_err(|detail| Undelivered {
        detail: Some(detail),
        ..Undelivered::because("the channel's url is invalid or unsupported")
    })
}

//! Why somebody is not signed in.
//!
//! Invariant: no message holds a token, a code, a secret or an address of the node's network.

/// Characters that are kept of a text from outside.
const SHOWN_CHARS_MAX: usize = 300;

/// Why somebody is not signed in. Each text is for the caller, and says what to do.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SignInError {
    /// The provider cannot be asked, or its response cannot be used.
    #[error("the identity provider is unavailable: {0}; retry, or use an API key")]
    Unavailable(String),
    /// The token, the code or the state is not valid.
    #[error("{0}")]
    Invalid(String),
    /// The provider vouches for the caller, but the configuration does not admit it.
    #[error("{0}")]
    Refused(String, Box<RefusedCaller>),
}

/// Somebody whom the provider vouches for and the configuration does not admit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedCaller {
    /// The provider's id for them.
    pub subject: String,
    /// The name in their claims.
    pub name: String,
    /// When the provider issued the token, in Unix seconds.
    pub issued_at: Option<u64>,
    /// The claims are complete, and no rule matches them. Any other refusal may be the provider's
    /// fault, and does not show that the person has left.
    pub has_no_role: bool,
}

/// A text from outside, short and on one line.
pub(crate) fn shown(text: &str) -> String {
    let plain = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    plain.take(SHOWN_CHARS_MAX).collect()
}

//! Signing in with an identity provider, and requests from Slack.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::enums::Role;

/// Whether people can sign in.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SignInOffer {
    /// The name of the identity provider, if there is one.
    #[schema(required)]
    pub provider: Option<String>,
}

/// A sign-in that has begun.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SignIn {
    /// The provider's page to which the browser must go.
    pub authorization_url: String,
}

/// What the identity provider returned to the browser.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SessionRequest {
    /// The authorization code.
    pub code: String,
    /// The state parameter of the sign-in.
    pub state: String,
    /// The issuer, if the identity provider returned it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub iss: Option<String>,
}

/// A new session. Its token is in a cookie.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Session {
    /// The id of the principal.
    pub agent_id: String,
    /// The name of the person.
    pub name: String,
    /// The role, such as `agent`, `reviewer` or `admin`.
    #[schema(value_type = String)]
    pub role: Role,
    /// When the session ends.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// The value of the header `Gate-Session-Proof`, without which the cookie does not count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub proof: Option<String>,
}

/// Confirms the end of a session.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SignedOut {
    /// Always true.
    pub signed_out: bool,
}

/// An OpenID Connect back-channel logout.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LogoutForm {
    /// The token that the provider has signed.
    pub logout_token: String,
}

/// A request to erase people's names from the audit entries of refused sign-ins.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RedactSignInsRequest {
    /// The sequence numbers of the audit entries of the refused sign-ins.
    pub sequences: Vec<u64>,
    /// The reason, which is recorded in the audit log.
    pub reason: String,
}

/// The refused sign-ins whose names were erased.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RedactedSignIns {
    /// The sequence numbers of the audit entries of the refused sign-ins.
    pub redacted: Vec<u64>,
}

/// An interaction that Slack sends.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SlackForm {
    /// The interaction as JSON.
    pub payload: String,
}

//! Access tokens for an OAuth resource server that has users, but no roles: the MCP proxy.
//!
//! Invariant: a user's name comes from one claim of a verified access token, and an e-mail address
//! counts only if the provider has verified it.

use outbound::Client;
use types::LogTime;

use crate::claims::is_plain;
use crate::error::SignInError;
use crate::issuer::Issuer;
use crate::settings::{EmailRule, check_issuer};

/// Verifies the access tokens of one issuer for one resource. Making one contacts nobody.
pub struct ResourceVerifier {
    issuer: Issuer,
    user_claim: String,
}

/// What a verified access token says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedAccess {
    /// The value of the user claim; `None` if the token has no usable one.
    pub user: Option<String>,
    /// The scopes that were granted.
    pub scopes: Vec<String>,
    /// When the token expires.
    pub expires_at: LogTime,
}

impl ResourceVerifier {
    /// A verifier of tokens that name one of these audiences.
    ///
    /// # Errors
    /// What is wrong with the issuer's URL.
    pub fn new(
        issuer: &str,
        audiences: Vec<String>,
        user_claim: String,
        client: Client,
    ) -> Result<Self, String> {
        check_issuer(issuer)?;
        Ok(Self { issuer: Issuer::for_resource(issuer, audiences, client), user_claim })
    }

    /// Reads the issuer's metadata and keys.
    ///
    /// # Errors
    /// [`SignInError::Unavailable`], with the cause.
    pub async fn discover(&self) -> Result<(), SignInError> {
        self.issuer.metadata.current().await.map(drop)
    }

    /// Checks a token's kind, issuer, audience, lifetime and signature.
    ///
    /// # Errors
    /// [`SignInError::Invalid`] and [`SignInError::Unavailable`].
    pub async fn verify(&self, token: &str) -> Result<VerifiedAccess, SignInError> {
        let (claims, expires_at) = self.issuer.access_claims(token).await?;
        let user = match self.user_claim.as_str() {
            "email" => claims.email(EmailRule::Verified),
            name => claims.text(name).filter(|user| is_plain(user)).map(str::to_owned),
        };
        // Entra ID and Okta use `scp`.
        let scopes = [claims.values("scope"), claims.values("scp")].concat();
        Ok(VerifiedAccess { user, scopes, expires_at })
    }
}

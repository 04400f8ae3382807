//! Verifies ID tokens (OpenID Connect Core, 3.1.3.7), JWT access tokens (RFC 9068, 4) and logout
//! tokens (OpenID Connect Back-Channel Logout, 2.6).
//!
//! Invariant: a token is accepted only with an asymmetric signature by a key that the issuer
//! publishes, and no kind passes as another one unless `accept_id_tokens` says so. What can be
//! refused without a key is refused before any is fetched.

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{AlgorithmFamily, Header, Validation};
use serde_json::{Map, Value};
use tokio::time::Instant;
use types::LogTime;
use types::limits::JWT_BYTES_MAX;

use crate::claims::{Claims, Principal};
use crate::error::SignInError;
use crate::issuer::Issuer;
use crate::metadata::Metadata;

/// How far the provider's clock may be ahead. Expiry has no leeway, since it ends a session.
const LEEWAY_SECONDS: u64 = 60;
const CLAIMS_OF_ID_TOKENS: [&str; 3] = ["nonce", "at_hash", "c_hash"];
const LOGOUT_EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";

/// A verified logout token. It has a subject, a session, or both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogoutToken {
    /// Its `jti`.
    pub id: String,
    /// Its `sub`.
    pub subject: Option<String>,
    /// Its `sid`.
    pub provider_session: Option<String>,
    /// Its `exp`.
    pub expires_at: LogTime,
}

/// What a token was issued as, as far as it shows.
enum Kind {
    Access,
    Id,
    /// Such as a refresh token or a logout token.
    Other,
}

/// A token that is well-formed, names the issuer and has not expired; nothing of it is verified.
struct Unverified<'t> {
    token: &'t str,
    header: Header,
    claims: Claims,
    expires_at: LogTime,
}

impl Issuer {
    /// Who a bearer token stands for, and until when.
    ///
    /// # Errors
    /// [`SignInError`].
    pub async fn verify_access_token(
        &self,
        token: &str,
    ) -> Result<(Principal, LogTime), SignInError> {
        let (claims, expires_at) = self.access_claims(token).await?;
        let principal = match claims.speak_for_the_person(&self.mapping) {
            true => claims.principal(&self.mapping)?,
            false => claims.principal_from_partial(&self.mapping)?,
        };
        Ok((principal, expires_at))
    }

    /// Which sessions a logout token ends.
    ///
    /// # Errors
    /// [`SignInError`].
    pub async fn verify_logout_token(&self, token: &str) -> Result<LogoutToken, SignInError> {
        let invalid = |why| SignInError::Invalid(format!("the logout token is not valid: {why}"));
        let read = self.read(token).map_err(invalid)?;
        let logout = read.as_logout().map_err(invalid)?;
        self.verify(&read, self.client_id.as_slice(), &[]).await?.map_err(invalid)?;
        Ok(logout)
    }

    /// The claims of a valid access token, and its expiry.
    pub(crate) async fn access_claims(
        &self,
        token: &str,
    ) -> Result<(Claims, LogTime), SignInError> {
        let read = self.read(token).map_err(invalid_bearer)?;
        self.check_access_token(&read).map_err(invalid_bearer)?;
        self.verify(&read, &self.audiences, &["sub"]).await?.map_err(invalid_bearer)?;
        Ok((read.claims, read.expires_at))
    }

    /// The claims of the ID token of the sign-in with this nonce.
    pub(crate) async fn verify_id_token(
        &self,
        token: &str,
        nonce: &str,
    ) -> Result<Claims, SignInError> {
        let invalid =
            |why| SignInError::Invalid(format!("the ID token is not valid: {why}; sign in again"));
        let read = self.read(token).map_err(invalid)?;
        self.check_id_token(&read, nonce).map_err(invalid)?;
        self.verify(&read, self.client_id.as_slice(), &["sub"]).await?.map_err(invalid)?;
        Ok(read.claims)
    }

    fn read<'t>(&self, token: &'t str) -> Result<Unverified<'t>, &'static str> {
        let (header, claims) = decode(token)?;
        if header.alg.family() == AlgorithmFamily::Hmac {
            return Err("it is signed with a shared secret, not with a key of the provider");
        }
        if claims.text("iss") != Some(self.id()) {
            return Err("its `iss` is not the configured issuer");
        }
        let expires = claims.0.get("exp").and_then(Value::as_u64);
        let expires = expires.ok_or("it has no `exp` in whole seconds")?;
        if expires <= jsonwebtoken::get_current_timestamp() {
            return Err("it has expired");
        }
        Ok(Unverified { token, header, claims, expires_at: LogTime(expires.saturating_mul(1_000)) })
    }

    fn check_access_token(&self, read: &Unverified<'_>) -> Result<(), &'static str> {
        let claims = &read.claims;
        match read.kind(self.client_id.as_ref()) {
            Kind::Access => {}
            Kind::Id if self.accepts_id_tokens => {}
            Kind::Id if self.metadata.source.is_for_resource => {
                return Err("it is an ID token or looks like one; send an access token");
            }
            Kind::Id => {
                return Err("it is an ID token or looks like one; send an access token. If the \
                            provider's access tokens look like this, as those of Dex and \
                            authentik do, an operator can set `accept_id_tokens`");
            }
            Kind::Other => return Err("it is another kind of token; send an access token"),
        }
        if !claims.values("aud").iter().any(|audience| self.audiences.contains(audience)) {
            return Err(match self.metadata.source.is_for_resource {
                true => "its `aud` names another resource",
                false => "its `aud` is none of the `audiences` configured for its issuer",
            });
        }
        if claims.has("cnf") {
            return Err("it is bound to a key (`cnf`), and this gate checks no such proof");
        }
        Ok(())
    }

    fn check_id_token(&self, read: &Unverified<'_>, nonce: &str) -> Result<(), &'static str> {
        let claims = &read.claims;
        if read.media_type() == "at+jwt" {
            return Err("it is an access token");
        }
        // Further audiences are trusted if the token was issued to this client.
        let needs_party = claims.has("azp") || claims.values("aud").len() > 1;
        if needs_party && claims.text("azp") != self.client_id.as_deref() {
            return Err("its `azp` is not `oidc.client_id`");
        }
        if !claims.0.get("iat").is_some_and(Value::is_number) {
            return Err("it has no `iat`");
        }
        if claims.text("nonce") != Some(nonce) {
            return Err("its `nonce` is not that of this sign-in");
        }
        Ok(())
    }

    /// Checks the signature and the registered claims. Keys are fetched again if none fits, since
    /// the provider may have rotated them. The inner error is the token's fault.
    async fn verify(
        &self,
        read: &Unverified<'_>,
        audiences: &[String],
        also_required: &[&str],
    ) -> Result<Result<(), &'static str>, SignInError> {
        let arrived = Instant::now();
        let mut validation = Validation::new(read.header.alg);
        validation.set_required_spec_claims(&[&["iss", "aud", "exp"], also_required].concat());
        validation.set_issuer(&[self.id()]);
        validation.set_audience(audiences);
        (validation.leeway, validation.validate_nbf) = (LEEWAY_SECONDS, true);
        let known = self.metadata.current().await?;
        if let Some(verdict) = read.verdict(&known, &validation) {
            return Ok(verdict);
        }
        let newest = self.metadata.since(arrived).await?;
        Ok(read.verdict(&newest, &validation).unwrap_or(Err("no key of the provider signed it")))
    }
}

impl Unverified<'_> {
    fn as_logout(&self) -> Result<LogoutToken, &'static str> {
        let claims = &self.claims;
        // The specification only recommends the explicit type, and not every provider sets it.
        if !matches!(self.media_type().as_str(), "logout+jwt" | "jwt") {
            return Err("it is another kind of token");
        }
        let event = claims.0.get("events").and_then(|events| events.get(LOGOUT_EVENT));
        if !event.is_some_and(Value::is_object) {
            return Err("its `events` lacks the back-channel logout event");
        }
        if claims.has("nonce") {
            return Err("it has a `nonce`");
        }
        if !claims.0.get("iat").is_some_and(Value::is_number) {
            return Err("it has no `iat`");
        }
        let text = |name| claims.text(name).filter(|text| !text.is_empty()).map(str::to_owned);
        let (subject, provider_session) = (text("sub"), text("sid"));
        if subject.is_none() && provider_session.is_none() {
            return Err("it has neither `sub` nor `sid`");
        }
        let id = text("jti").ok_or("it has no `jti`")?;
        Ok(LogoutToken { id, subject, provider_session, expires_at: self.expires_at })
    }

    /// Few providers set the header of RFC 9068. Keycloak has the claim `typ` instead, Amazon
    /// Cognito `token_use`.
    fn kind(&self, client_id: Option<&String>) -> Kind {
        let claims = &self.claims;
        let looks_like_id_token = CLAIMS_OF_ID_TOKENS.iter().any(|name| claims.has(name))
            || client_id.is_some_and(|id| claims.values("aud").contains(id));
        match (self.media_type().as_str(), claims.text("typ"), claims.text("token_use")) {
            ("at+jwt", ..) => Kind::Access,
            ("jwt", Some(kind), _) if kind.eq_ignore_ascii_case("bearer") => Kind::Access,
            _ if claims.has("events") => Kind::Other,
            ("jwt", Some(kind), _) | ("jwt", None, Some(kind))
                if kind.eq_ignore_ascii_case("id") =>
            {
                Kind::Id
            }
            ("jwt", None, None | Some("access")) if looks_like_id_token => Kind::Id,
            ("jwt", None, None | Some("access")) => Kind::Access,
            _ => Kind::Other,
        }
    }

    /// The header `typ` as RFC 7515, 4.1.9 compares it.
    fn media_type(&self) -> String {
        let kind = self.header.typ.as_deref().unwrap_or("jwt").to_ascii_lowercase();
        kind.strip_prefix("application/").unwrap_or(&kind).to_owned()
    }

    /// `None` if none of these keys signed it.
    fn verdict(
        &self,
        metadata: &Metadata,
        validation: &Validation,
    ) -> Option<Result<(), &'static str>> {
        metadata.keys_for(&self.header).find_map(|key| {
            let decoded = jsonwebtoken::decode::<Value>(self.token, key, validation);
            let Err(error) = decoded else { return Some(Ok(())) };
            Some(Err(match error.kind() {
                ErrorKind::InvalidSignature => return None,
                ErrorKind::InvalidAudience => "its `aud` is another one",
                ErrorKind::ImmatureSignature => "its `nbf` is in the future; check the clocks",
                ErrorKind::MissingRequiredClaim(_) => "it has no `sub` or no `aud`",
                _ => "it is malformed",
            }))
        })
    }
}

/// The `iss` of a token, not verified.
pub(crate) fn issuer_of(token: &str) -> Result<String, &'static str> {
    decode(token)?.1.text("iss").map(str::to_owned).ok_or("it has no `iss`")
}

pub(crate) fn invalid_bearer(why: &str) -> SignInError {
    SignInError::Invalid(format!("the bearer token is not valid: {why}"))
}

fn decode(token: &str) -> Result<(Header, Claims), &'static str> {
    if token.len() > JWT_BYTES_MAX {
        return Err("it is too long");
    }
    let read = jsonwebtoken::dangerous::insecure_decode::<Map<String, Value>>(token);
    let read = read.map_err(|_| "it is no JWT, or its algorithm is not supported")?;
    Ok((read.header, Claims(read.claims)))
}

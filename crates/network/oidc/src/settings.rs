//! The section `oidc` of a node's configuration.
//!
//! Invariant: settings that were checked send no code, token or cookie in plain text beyond this
//! machine, and give nobody a role without a condition.

use std::collections::BTreeMap;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use types::Role;
use types::destination::secret_names;
use types::limits::CLAIM_BYTES_MAX;
use url::{Host, Url};

const SESSION_SECONDS_DEFAULT: u64 = 8 * 60 * 60;
const SESSION_SECONDS_MIN: u64 = 60;
const SESSION_SECONDS_MAX: u64 = 30 * 24 * 60 * 60;

/// One identity provider, and who its people and programs are here.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "OidcSettings")]
pub struct Settings {
    /// The identity provider's URL, exactly as it appears in the `iss` claim of its tokens. It must
    /// use HTTPS, except on a loopback address.
    #[schemars(url)]
    pub issuer: String,
    /// The gate's client id at the provider.
    pub client_id: String,
    /// The client secret, as `${secret:NAME}`. Omit it for a public OAuth client.
    #[schemars(extend("format" = "secret-reference"))]
    pub client_secret: Option<String>,
    /// Whether the client secret is sent by Basic authentication or in the request body. By
    /// default, the provider's metadata decides.
    pub client_auth: Option<ClientAuth>,
    /// Every URL of the review page at which people sign in, ending in `/`. At least one of
    /// `redirect_urls` and `audiences` is required.
    #[serde(default)]
    pub redirect_urls: Vec<String>,
    /// The scopes to request in addition to `openid`.
    #[serde(default = "scopes")]
    pub scopes: Vec<String>,
    /// The provider's name on the sign-in button. The default is the issuer's host.
    pub name: Option<String>,
    /// How long a person stays signed in.
    #[serde(default = "session_seconds")]
    #[schemars(range(min = SESSION_SECONDS_MIN, max = SESSION_SECONDS_MAX))]
    pub session_seconds: u64,
    /// The accepted values of a bearer token's `aud` claim. If the list is empty, the gate does not
    /// accept the provider's tokens as bearer tokens.
    #[serde(default)]
    pub audiences: Vec<String>,
    /// Whether the gate also accepts an ID token as a bearer token, if it was issued for one of
    /// `audiences`.
    #[serde(default)]
    pub accept_id_tokens: bool,
    /// The token claim that lists a person's groups at the identity provider. Approval groups can
    /// take their members from these groups.
    #[serde(default = "groups_claim")]
    pub groups_claim: String,
    /// When the gate accepts the email address in a token as the person's `owner`, the value that
    /// identifies them in approvals. With `verified`, the provider must mark the address as
    /// verified. With `trusted`, the gate also accepts an address whose verification status is
    /// missing. `optional` works like `verified`, but people without an `owner` may still approve
    /// and reject.
    #[serde(default)]
    pub email: EmailRule,
    /// The rules that assign a role based on a token's claims. The first matching rule applies.
    #[schemars(length(min = 1))]
    pub roles: Vec<RoleRule>,
}

/// Where the client's secret is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "OidcClientAuth")]
pub enum ClientAuth {
    /// `client_secret_basic`.
    Basic,
    /// `client_secret_post`.
    Body,
}

/// What is required of e-mail addresses. An address becomes the principal's owner, by which the
/// gate tells that two principals are one person.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum EmailRule {
    /// An address counts if the provider calls it verified; nobody decides without an owner.
    #[default]
    Verified,
    /// It also counts if the provider does not say.
    Trusted,
    /// As `Verified`, but principals without an owner may decide.
    Optional,
}

/// A rule gives a role to the people or programs whose token claims match.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "Role rule")]
pub struct RoleRule {
    /// Maps token claims to patterns. The rule applies if every listed claim has a value that
    /// matches its pattern.
    #[schemars(extend("minProperties" = 1))]
    pub when: BTreeMap<String, String>,
    /// The role to give to the person or program whose token matches.
    #[serde(serialize_with = "write_role", deserialize_with = "read_role")]
    #[schemars(with = "String", extend("enum" = Role::ALL.map(Role::name)))]
    pub role: Role,
    /// The namespace to which the person or program belongs.
    #[serde(default = "namespace")]
    pub namespace: String,
    /// The name to give to the person or program, instead of the name in the token.
    pub name: Option<String>,
    /// The owner (the responsible person or team) to record if the token has no accepted email
    /// address. A program needs an owner to be a reviewer or an admin.
    pub owner: Option<String>,
    /// The token claim to use as the owner, instead of a verified email address. Choose a claim
    /// that people cannot change themselves. This key cannot be combined with `owner`, or used in
    /// `workload_issuers`.
    pub owner_claim: Option<String>,
}

impl Settings {
    /// Refuses what cannot work or is not safe.
    ///
    /// # Errors
    /// The key below `oidc`, and what is wrong.
    pub fn check(&self) -> Result<(), String> {
        check_issuer(&self.issuer)?;
        let texts = [
            ("issuer", Some(&self.issuer)),
            ("client_id", Some(&self.client_id)),
            ("name", self.name.as_ref()),
            ("groups_claim", Some(&self.groups_claim)),
        ];
        texts.into_iter().try_for_each(|(key, text)| check_text(key, text))?;
        if self.client_secret.is_some() && self.secret_name().is_none() {
            return Err("client_secret: expected \"${secret:NAME}\", not the secret itself; \
                        declare NAME under `secrets`"
                .into());
        }
        if let Some(scope) = self.scopes.iter().find(|scope| !is_scope(scope)) {
            return Err(format!("scopes: {scope:?} is not one scope; write a list of words"));
        }
        if !(SESSION_SECONDS_MIN..=SESSION_SECONDS_MAX).contains(&self.session_seconds) {
            return Err(format!(
                "session_seconds is {}; from {SESSION_SECONDS_MIN} to {SESSION_SECONDS_MAX}",
                self.session_seconds
            ));
        }
        if self.audiences.contains(&self.client_id) && !self.accept_id_tokens {
            return Err("audiences: the client id is the audience of ID tokens, which are no \
                        bearer tokens; give the API an audience of its own at the provider. If \
                        the provider cannot do that, set `accept_id_tokens`"
                .into());
        }
        if self.redirect_urls.is_empty() && self.audiences.is_empty() {
            return Err("redirect_urls: name the review page's address for people, or \
                        `audiences` for programs"
                .into());
        }
        self.check_redirects()?;
        check_roles(&self.roles)
    }

    /// The name of the client's secret.
    #[must_use]
    pub fn secret_name(&self) -> Option<&str> {
        secret_name(self.client_secret.as_deref()?)
    }

    /// Whether browsers reach the page by HTTPS.
    #[must_use]
    pub fn is_https(&self) -> bool {
        let is_https = |text: &String| Url::parse(text).is_ok_and(|url| url.scheme() == "https");
        self.redirect_urls.iter().any(is_https)
    }

    /// The redirect URL of the page with this origin.
    #[must_use]
    pub fn redirect_url(&self, origin: &str) -> Option<&str> {
        let origin = Url::parse(origin).ok()?.origin();
        let is_there = |text: &&str| Url::parse(text).is_ok_and(|url| url.origin() == origin);
        self.redirect_urls.iter().map(String::as_str).find(is_there)
    }

    fn check_redirects(&self) -> Result<(), String> {
        for (at, text) in self.redirect_urls.iter().enumerate() {
            let wrong = |why: &str| format!("redirect_urls[{at}]: {why}");
            let url = secure_url(text).map_err(|why| wrong(&why))?;
            if url.query().is_some() || !url.path().ends_with('/') {
                return Err(wrong("expected the review page, such as https://gate.example/"));
            }
            if self.is_https() && url.scheme() != "https" {
                return Err(wrong("another one is https, so cookies need https here too"));
            }
        }
        Ok(())
    }
}

impl RoleRule {
    fn check(&self) -> Result<(), String> {
        if self.when.is_empty() {
            return Err("when: name a claim; {sub: \"*\"} admits everybody of the provider".into());
        }
        let mut conditions = self.when.iter().flat_map(|(claim, pattern)| [claim, pattern]);
        conditions.try_for_each(|text| check_text("when", Some(text)))?;
        check_text("namespace", Some(&self.namespace))?;
        check_text("name", self.name.as_ref())?;
        if self.owner.is_some() && self.owner_claim.is_some() {
            return Err("owner_claim: the rule has `owner` too; keep one of them".into());
        }
        check_text("owner_claim", self.owner_claim.as_ref())?;
        check_text("owner", self.owner.as_ref())
    }
}

/// Checks an issuer that has a discovery document.
pub(crate) fn check_issuer(issuer: &str) -> Result<(), String> {
    let url = secure_url(issuer).map_err(|why| format!("issuer: {why}"))?;
    if url.query().is_some() || issuer.contains("/.well-known/") {
        return Err("issuer: write it as tokens have it in `iss`, without a query and without \
                    /.well-known/openid-configuration"
            .into());
    }
    Ok(())
}

pub(crate) fn check_roles(roles: &[RoleRule]) -> Result<(), String> {
    if roles.is_empty() {
        return Err("roles: without a rule nobody can sign in".into());
    }
    let mut rules = roles.iter().enumerate();
    rules.try_for_each(|(at, rule)| rule.check().map_err(|why| format!("roles[{at}].{why}")))
}

/// The name in a text that is exactly `${secret:NAME}`.
pub(crate) fn secret_name(text: &str) -> Option<&str> {
    secret_names(text).next().filter(|name| text == format!("${{secret:{name}}}"))
}

/// An https URL, or an http URL of this machine.
///
/// # Errors
/// What is wrong with it.
pub fn secure_url(text: &str) -> Result<Url, String> {
    outbound::host_of(text)?;
    let url = Url::parse(text).map_err(|error| error.to_string())?;
    let is_loopback = match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    };
    match url.scheme() {
        _ if url.fragment().is_some() => Err("the URL has a fragment".into()),
        "http" if !is_loopback => Err("http is for loopback only; use https".into()),
        _ => Ok(url),
    }
}

pub(crate) fn check_text(key: &str, text: Option<&String>) -> Result<(), String> {
    let Some(text) = text else { return Ok(()) };
    if text.is_empty() || text.len() > CLAIM_BYTES_MAX {
        return Err(format!("{key}: expected 1 to {CLAIM_BYTES_MAX} bytes"));
    }
    types::name_fault(text).map_or(Ok(()), |fault| Err(format!("{key}: it has {fault}")))
}

/// RFC 6749, 3.3.
fn is_scope(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"\\".contains(&byte))
}

fn read_role<'de, D: Deserializer<'de>>(from: D) -> Result<Role, D::Error> {
    let word = String::deserialize(from)?;
    word.parse().map_err(|()| {
        let known = Role::ALL.map(Role::name).join(", ");
        D::Error::custom(format!("`role` is one of {known}, not `{word}`"))
    })
}

fn write_role<S: Serializer>(role: &Role, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(role.name())
}

fn scopes() -> Vec<String> {
    vec!["profile".into(), "email".into()]
}

fn session_seconds() -> u64 {
    SESSION_SECONDS_DEFAULT
}

fn groups_claim() -> String {
    "groups".into()
}

fn namespace() -> String {
    "default".into()
}

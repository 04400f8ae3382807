//! What an issuer publishes, its endpoints and signing keys: fetched at first use, and cached.
//!
//! Invariant: at most one fetch is in flight, and fetches are [`PAUSE`] apart, whatever tokens
//! arrive. A key that the provider removed verifies nothing after [`FRESH`], or after [`USABLE`]
//! while the provider cannot be reached.

use std::sync::Arc;
use std::time::Duration;

use jsonwebtoken::jwk::{Jwk, KeyOperations, PublicKeyUse};
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Header};
use outbound::{Client, OutboundAnswer, OutboundRequest, Revealed, Secrets};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until, timeout};
use types::limits::PROVIDER_BYTES_MAX;
use url::Url;

use crate::error::{SignInError, shown};
use crate::provider::SECRET_NAMESPACE;
use crate::settings::secure_url;

/// Age after which metadata is fetched again.
const FRESH: Duration = Duration::from_secs(5 * 60);
/// Age until which it is used if that fails.
const USABLE: Duration = Duration::from_secs(60 * 60);
/// Time between such attempts.
const RETRY: Duration = Duration::from_secs(30);
/// The shortest time between two fetches.
const PAUSE: Duration = Duration::from_secs(3);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a caller waits for a fetch: the pause and two requests.
const WAIT: Duration = Duration::from_secs(15);
/// Keys that are tried for one token.
const CANDIDATES_MAX: usize = 4;
pub(crate) const JSON: &str = "application/json";
/// Kubernetes serves its keys only as the second type, most providers only as the first.
const KEY_SET_TYPES: &str = "application/json, application/jwk-set+json";

/// The provider's endpoints and keys at one time.
pub(crate) struct Metadata {
    pub(crate) discovery: Discovery,
    keys: Vec<(Jwk, DecodingKey)>,
    fetched: Instant,
}

/// OpenID Connect Discovery, 3.
#[derive(Default, Deserialize)]
pub(crate) struct Discovery {
    issuer: String,
    jwks_uri: String,
    /// Issuers that serve programs alone may have neither this nor a token endpoint.
    pub(crate) authorization_endpoint: Option<String>,
    pub(crate) token_endpoint: Option<String>,
    pub(crate) userinfo_endpoint: Option<String>,
    pub(crate) token_endpoint_auth_methods_supported: Option<Vec<String>>,
    pub(crate) code_challenge_methods_supported: Option<Vec<String>>,
    /// RFC 9207.
    pub(crate) authorization_response_iss_parameter_supported: Option<bool>,
}

/// Each key is read by itself, so that one of an unknown kind does not spoil the others.
#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Value>,
}

impl Metadata {
    /// The keys that may have signed a token with this header.
    pub(crate) fn keys_for(&self, header: &Header) -> impl Iterator<Item = &DecodingKey> {
        let fits = |(jwk, key): &&(Jwk, DecodingKey)| {
            key.family() == header.alg.family()
                && jwk.common.key_algorithm.is_none_or(|only| only == header.alg.into())
                && (header.kid.is_none() || header.kid == jwk.common.key_id)
        };
        self.keys.iter().filter(fits).map(|(_, key)| key).take(CANDIDATES_MAX)
    }
}

/// How the metadata of one issuer is fetched.
pub(crate) struct KeySource {
    /// The issuer's key in the configuration, for messages.
    pub(crate) section: String,
    pub(crate) issuer: String,
    /// Takes the place of discovery.
    pub(crate) jwks_url: Option<String>,
    /// The name of a secret that is sent as a bearer token.
    pub(crate) credential: Option<String>,
    /// Whether the endpoints of the code flow are used.
    pub(crate) signs_people_in: bool,
    /// Whether it issues tokens for the MCP proxy. It may then have only the metadata of RFC 8414.
    pub(crate) is_for_resource: bool,
    pub(crate) client: Client,
    pub(crate) secrets: Secrets,
}

/// The metadata of one issuer.
pub(crate) struct MetadataCache {
    pub(crate) source: KeySource,
    newest: parking_lot::Mutex<Option<Arc<Metadata>>>,
    attempts: Mutex<Attempts>,
}

#[derive(Default)]
struct Attempts {
    started: Option<Instant>,
    /// When the last one failed, and why.
    failed: Option<(Instant, SignInError)>,
}

impl MetadataCache {
    pub(crate) fn new(source: KeySource) -> Self {
        Self { source, newest: parking_lot::Mutex::default(), attempts: Mutex::default() }
    }

    /// Metadata that is fresh, or still usable while the provider is slow or down.
    pub(crate) async fn current(&self) -> Result<Arc<Metadata>, SignInError> {
        let (now, known) = (Instant::now(), self.newest.lock().clone());
        let Some(known) = known.clone().filter(|known| now < known.fetched + USABLE) else {
            return self.newer(known.map(|known| known.fetched), now).await;
        };
        let is_due = |attempts: &Attempts| attempts.started.is_none_or(|at| now >= at + RETRY);
        if now < known.fetched + FRESH || !self.attempts.try_lock().is_ok_and(|all| is_due(&all)) {
            return Ok(known);
        }
        Ok(self.newer(Some(known.fetched), now).await.unwrap_or(known))
    }

    /// Metadata that was requested after `since`, so that it has every key of a token that had
    /// arrived by then.
    pub(crate) async fn since(&self, since: Instant) -> Result<Arc<Metadata>, SignInError> {
        self.newer(Some(since), since).await
    }

    /// Concurrent callers share one fetch, or its failure.
    async fn newer(
        &self,
        than: Option<Instant>,
        asked: Instant,
    ) -> Result<Arc<Metadata>, SignInError> {
        let fetching = async {
            let mut attempts = self.attempts.lock().await;
            let newest = self.newest.lock().clone();
            if let Some(newest) = newest.filter(|newest| Some(newest.fetched) > than) {
                return Ok(newest);
            }
            if let Some((_, error)) = attempts.failed.as_ref().filter(|(at, _)| *at > asked) {
                return Err(error.clone());
            }
            if let Some(started) = attempts.started {
                sleep_until(started + PAUSE).await;
            }
            attempts.started = Some(Instant::now());
            let fetched = self.source.fetch().await.map(Arc::new);
            attempts.failed = fetched.as_ref().err().map(|error| (Instant::now(), error.clone()));
            fetched.inspect(|fetched| *self.newest.lock() = Some(fetched.clone()))
        };
        let late = || SignInError::Unavailable("it did not send its keys in time".into());
        timeout(WAIT, fetching).await.unwrap_or_else(|_| Err(late()))
    }
}

impl KeySource {
    async fn fetch(&self) -> Result<Metadata, SignInError> {
        let fetched = Instant::now();
        let discovery = match self.jwks_url.clone() {
            Some(jwks_uri) => Discovery { jwks_uri, ..Discovery::default() },
            None => self.discover().await?,
        };
        let what = format!("the key set of `{}`", self.section);
        let set: KeySet = self.document(&what, &discovery.jwks_uri, KEY_SET_TYPES).await?;
        let keys = set.keys.into_iter().filter_map(signing_key).collect();
        Ok(Metadata { discovery, keys, fetched })
    }

    async fn discover(&self) -> Result<Discovery, SignInError> {
        let Self { section, issuer, .. } = self;
        let what = format!("the discovery document of `{section}`");
        let discovery = self.discovery_document(&what).await?;
        if discovery.issuer != *issuer {
            let named = shown(&discovery.issuer);
            return Err(unusable(match self.is_for_resource {
                true => format!("{what} names another issuer, {named:?}"),
                false => format!("{what} names the issuer {named:?}, unlike `{section}.issuer`"),
            }));
        }
        // Kubernetes clusters may name a URN as their authorization endpoint.
        let Discovery { authorization_endpoint, token_endpoint, userinfo_endpoint, .. } =
            &discovery;
        let endpoints = [authorization_endpoint, token_endpoint, userinfo_endpoint];
        let used = endpoints.into_iter().flatten().filter(|_| self.signs_people_in);
        for url in used.chain([&discovery.jwks_uri]) {
            secure_url(url).map_err(|why| unusable(format!("an endpoint in {what}: {why}")))?;
        }
        Ok(discovery)
    }

    async fn discovery_document(&self, what: &str) -> Result<Discovery, SignInError> {
        if self.is_for_resource {
            let mut others = metadata_urls(&self.issuer).map_err(unusable)?;
            others.pop();
            for url in others {
                let answer = get(&self.client, what, url.as_str(), JSON, None).await?;
                // A host with several issuers may answer these with the metadata of another.
                if let Ok(found) = serde_json::from_slice::<Discovery>(&answer.body)
                    && (answer.status, &found.issuer) == (200, &self.issuer)
                {
                    return Ok(found);
                }
            }
        }
        let url = format!("{}/.well-known/openid-configuration", self.issuer.trim_end_matches('/'));
        self.document(what, &url, JSON).await
    }

    async fn document<T: DeserializeOwned>(
        &self,
        what: &str,
        url: &str,
        accept: &str,
    ) -> Result<T, SignInError> {
        let credential = match &self.credential {
            Some(name) => Some(self.reveal(name, url).await?),
            None => None,
        };
        let bearer = credential.as_ref().map(Revealed::expose);
        let answer = get(&self.client, what, url, accept, bearer).await?;
        if matches!(answer.status, 401 | 403) && !self.signs_people_in && !self.is_for_resource {
            return Err(unusable(format!(
                "{what}: {}; it needs a valid `credential` in `workload_issuers`",
                answer.status_line()
            )));
        }
        json_of(what, &answer)
    }

    /// The discovery document can name any host, so the secret's `hosts` decide who gets it.
    async fn reveal(&self, name: &str, url: &str) -> Result<Revealed, SignInError> {
        let (section, host) = (&self.section, outbound::host_of(url).map_err(unusable)?);
        self.secrets.reveal(name, SECRET_NAMESPACE, &host).await.map_err(|error| {
            tracing::warn!(%error, "`{section}.credential` cannot be used");
            let why = format!("`{section}.credential` cannot be used, as this node's log explains");
            SignInError::Unavailable(why)
        })
    }
}

/// Where an issuer may publish its metadata, in the order in which MCP clients look for it. The
/// last is the location that OpenID Connect defines.
///
/// # Errors
/// What is wrong with the issuer's URL.
pub fn metadata_urls(issuer: &str) -> Result<Vec<Url>, String> {
    let issuer = secure_url(issuer)?;
    let path = issuer.path().trim_end_matches('/');
    let mut paths = vec![
        format!("/.well-known/oauth-authorization-server{path}"),
        format!("/.well-known/openid-configuration{path}"),
        format!("{path}/.well-known/openid-configuration"),
    ];
    paths.dedup();
    let at = |path: &String| {
        let mut url = issuer.clone();
        url.set_path(path);
        url
    };
    Ok(paths.iter().map(at).collect())
}

/// A public key that is meant for signatures.
fn signing_key(published: Value) -> Option<(Jwk, DecodingKey)> {
    let jwk: Jwk = serde_json::from_value(published).ok()?;
    let key = DecodingKey::from_jwk(&jwk).ok()?;
    let (purpose, operations) = (jwk.common.public_key_use.as_ref(), &jwk.common.key_operations);
    let signs = purpose.is_none_or(|purpose| *purpose == PublicKeyUse::Signature)
        && operations.as_ref().is_none_or(|all| all.contains(&KeyOperations::Verify));
    (signs && key.family() != AlgorithmFamily::Hmac).then_some((jwk, key))
}

/// Requests a JSON document of the provider; `what` names it in errors.
pub(crate) async fn get(
    client: &Client,
    what: &str,
    url: &str,
    accept: &str,
    access_token: Option<&str>,
) -> Result<OutboundAnswer, SignInError> {
    let mut headers = vec![
        ("accept".to_owned(), accept.to_owned()),
        ("user-agent".to_owned(), "quorum-gate".to_owned()),
    ];
    headers.extend(access_token.map(|token| ("authorization".into(), format!("Bearer {token}"))));
    let request = OutboundRequest {
        method: "GET".into(),
        url: url.into(),
        headers,
        body: Vec::new().into(),
        timeout: REQUEST_TIMEOUT,
        keeps: PROVIDER_BYTES_MAX,
    };
    client.send(request).await.map_err(|error| {
        tracing::warn!(%error, what, "the identity provider cannot be reached");
        SignInError::Unavailable(format!("{what}: {}", error.public()))
    })
}

/// The body of a 200. Errors quote nothing of it, since it may repeat a token.
pub(crate) fn json_of<T: DeserializeOwned>(
    what: &str,
    answer: &OutboundAnswer,
) -> Result<T, SignInError> {
    if answer.status != 200 {
        return Err(unusable(format!("{what}: {}", answer.status_line())));
    }
    if answer.truncated {
        return Err(unusable(format!("{what} is longer than {PROVIDER_BYTES_MAX} bytes")));
    }
    serde_json::from_slice(types::text::unmarked(&answer.body))
        .map_err(|_| unusable(format!("{what} is not the JSON that OpenID Connect defines")))
}

/// A fault of the provider or of its configuration, which the operator must see too.
pub(crate) fn unusable(why: String) -> SignInError {
    tracing::warn!(why, "the identity provider cannot be used");
    SignInError::Unavailable(why)
}

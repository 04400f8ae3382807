//! A mock provider whose documents and responses a test sets, and keys that sign for it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use oidc::{Issuer, Principal, Provider, Settings, SignInError, WorkloadSettings};
use outbound::{AddressRule, Client, Roots, SecretDeclaration, SecretSource, Secrets};
use parking_lot::Mutex;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};
use serde_json::{Value, json};
use test_support::http::{self, MockRequest, MockResponse};

pub(crate) const DISCOVERY: &str = "/.well-known/openid-configuration";
pub(crate) const SECRET: &str = "s3cret-of-the-client";
pub(crate) const PAGE: &str = "https://gate.example/";

/// The mock, and a provider that is configured for it.
pub(crate) struct Mock {
    pub(crate) issuer: String,
    pub(crate) key: Key,
    pub(crate) provider: Arc<Provider>,
    responses: Arc<Mutex<HashMap<String, MockResponse>>>,
    requests: Arc<Mutex<Vec<MockRequest>>>,
}

impl Mock {
    /// With these changes to settings that make everybody an agent.
    pub(crate) async fn start(changes: Value) -> Self {
        let responses = Arc::<Mutex<HashMap<String, MockResponse>>>::default();
        let requests = Arc::<Mutex<Vec<MockRequest>>>::default();
        let (known, seen) = (responses.clone(), requests.clone());
        let issuer = http::serve(move |request| {
            let found = known.lock().get(path_of(&request)).cloned();
            seen.lock().push(request);
            found.unwrap_or_else(|| (404, Value::Null).into())
        });
        let issuer = issuer.await;
        let settings = json!({
            "issuer": issuer, "client_id": "page", "client_secret": "${secret:oidc}",
            "redirect_urls": [PAGE], "audiences": ["api"],
            "roles": [{ "when": { "sub": "*" }, "role": "agent" }],
        });
        let settings: Settings = serde_json::from_value(changed(settings, changes)).unwrap();
        settings.check().unwrap();
        let provider = Provider::new(settings, client(), secrets()).into();
        let mock = Self { issuer, key: Key::new("one"), provider, responses, requests };
        mock.describe(json!({}));
        mock.publish(&[mock.key.jwk()]);
        mock
    }

    pub(crate) fn respond(&self, path: &str, status: u16, body: Value) {
        self.respond_with(path, (status, body).into());
    }

    pub(crate) fn respond_with(&self, path: &str, response: MockResponse) {
        self.responses.lock().insert(path.into(), response);
    }

    /// The mock as an issuer for workloads, with these changes to settings that admit everybody.
    pub(crate) fn for_workloads(&self, name: &str, changes: Value) -> Issuer {
        let settings = json!({
            "issuer": self.issuer, "audiences": ["api"],
            "roles": [{ "when": { "sub": "*" }, "role": "agent" }],
        });
        let settings: WorkloadSettings =
            serde_json::from_value(changed(settings, changes)).unwrap();
        settings.check().unwrap();
        Issuer::for_workloads(name, settings, client(), secrets())
    }

    /// A valid access token with these changes.
    pub(crate) fn token(&self, changes: Value) -> String {
        self.key.sign(json!({}), &self.claims(changes))
    }

    /// Sets the discovery document, with these changes.
    pub(crate) fn describe(&self, changes: Value) {
        let at = |path: &str| format!("{}/{path}", self.issuer);
        let document = json!({
            "issuer": self.issuer, "jwks_uri": at("jwks"), "authorization_endpoint": at("auth"),
            "token_endpoint": at("token"), "userinfo_endpoint": at("userinfo"),
            "authorization_response_iss_parameter_supported": true,
        });
        self.respond(DISCOVERY, 200, changed(document, changes));
    }

    pub(crate) fn publish(&self, keys: &[Value]) {
        self.respond("/jwks", 200, json!({ "keys": keys }));
    }

    pub(crate) fn requests(&self, path: &str) -> Vec<MockRequest> {
        self.requests.lock().iter().filter(|one| path_of(one) == path).cloned().collect()
    }

    /// The claims of a valid access token, with these changes.
    pub(crate) fn claims(&self, changes: Value) -> Value {
        let claims = json!({
            "iss": self.issuer, "sub": "s1", "aud": "api", "iat": now(), "exp": now() + 600,
        });
        changed(claims, changes)
    }

    /// Who a valid access token with these changes stands for.
    pub(crate) async fn principal(&self, changes: Value) -> Result<Principal, SignInError> {
        self.verify(&self.token(changes)).await
    }

    pub(crate) async fn verify(&self, token: &str) -> Result<Principal, SignInError> {
        Ok(self.provider.issuer().verify_access_token(token).await?.0)
    }
}

/// A key for ES256.
pub(crate) struct Key {
    id: &'static str,
    pair: EcdsaKeyPair,
}

impl Key {
    pub(crate) fn new(id: &'static str) -> Self {
        let (scheme, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
        let made = EcdsaKeyPair::generate_pkcs8(scheme, &random).unwrap();
        Self { id, pair: EcdsaKeyPair::from_pkcs8(scheme, made.as_ref(), &random).unwrap() }
    }

    pub(crate) fn jwk(&self) -> Value {
        let (x, y) = self.pair.public_key().as_ref()[1..].split_at(32);
        json!({ "kty": "EC", "crv": "P-256", "kid": self.id, "x": encoded(x), "y": encoded(y) })
    }

    /// A token with these changes to its header.
    pub(crate) fn sign(&self, header: Value, claims: &Value) -> String {
        let header = changed(json!({ "alg": "ES256", "kid": self.id }), header);
        let signed = format!("{}.{}", encoded(header.to_string()), encoded(claims.to_string()));
        let signature = self.pair.sign(&SystemRandom::new(), signed.as_bytes()).unwrap();
        format!("{signed}.{}", encoded(signature))
    }
}

/// An object with the members of another; null removes one.
pub(crate) fn changed(mut object: Value, changes: Value) -> Value {
    let (Some(members), Value::Object(changes)) = (object.as_object_mut(), changes) else {
        panic!("both are objects");
    };
    members.extend(changes);
    members.retain(|_, value| !value.is_null());
    object
}

pub(crate) fn encoded(bytes: impl AsRef<[u8]>) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}

pub(crate) fn now() -> u64 {
    jsonwebtoken::get_current_timestamp()
}

/// Moves the clock of the caches ahead. It runs otherwise, since sockets are real.
pub(crate) async fn skip(seconds: u64) {
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(seconds)).await;
    tokio::time::resume();
}

/// `ok`, or the kind and text of the error.
pub(crate) fn outcome<T>(result: &Result<T, SignInError>) -> String {
    result.as_ref().map_or_else(|error| format!("{error:?}"), |_| "ok".into())
}

fn client() -> Client {
    Client::new(AddressRule::new(&["127.0.0.0/8"]).unwrap(), Roots::none())
}

fn secrets() -> Secrets {
    let secret = SecretDeclaration {
        name: "oidc".into(),
        source: SecretSource::Command(vec!["printf".into(), SECRET.into()]),
        namespaces: Vec::new(),
        hosts: vec!["127.0.0.1".into()],
    };
    Secrets::new(vec![secret]).unwrap()
}

fn path_of(request: &MockRequest) -> &str {
    request.line.split_once(' ').unwrap().1
}

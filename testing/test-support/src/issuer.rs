//! A stand-in issuer of OpenID Connect tokens, whose answers the test sets.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use reqwest::RequestBuilder;
use serde_json::{Value, json};

use crate::http::{self, MockRequest, MockResponse};

pub const DISCOVERY: &str = "/.well-known/openid-configuration";

/// A stand-in issuer, with an RSA key.
pub struct Issuer {
    pub url: String,
    key: PathBuf,
    responses: Arc<Mutex<HashMap<String, MockResponse>>>,
    pub asked: Arc<Mutex<usize>>,
}

impl Issuer {
    /// `refusal` answers a request in place of the responses that the test sets.
    pub async fn start(key: PathBuf, refusal: fn(&MockRequest) -> Option<u16>) -> Self {
        openssl(Command::new("openssl").args(["genrsa", "-out"]).arg(&key).arg("2048"));
        let responses = Arc::<Mutex<HashMap<String, MockResponse>>>::default();
        let asked = Arc::<Mutex<usize>>::default();
        let (known, count) = (responses.clone(), asked.clone());
        let url = http::serve(move |request| {
            *count.lock().unwrap() += 1;
            let path = request.line.split_once(' ').unwrap().1;
            match (refusal(&request), known.lock().unwrap().get(path)) {
                (None, Some(response)) => response.clone(),
                (status, _) => (status.unwrap_or(404), Value::Null).into(),
            }
        });
        Self { url: url.await, key, responses, asked }
    }

    pub async fn for_people(home: &Path) -> Self {
        let issuer = Self::start(home.join("people.key"), |_| None).await;
        let at = |path: &str| format!("{}/{path}", issuer.url);
        let document = json!({
            "issuer": issuer.url, "jwks_uri": at("jwks"), "authorization_endpoint": at("auth"),
            "token_endpoint": at("token"), "userinfo_endpoint": at("userinfo"),
        });
        issuer.respond(DISCOVERY, (200, document));
        issuer.publish_key("/jwks");
        issuer
    }

    /// The section `oidc` of a node at which everybody of this issuer is a reviewer.
    pub fn oidc_section(&self) -> Value {
        json!({
            "issuer": self.url, "client_id": "page", "redirect_urls": ["http://localhost/"],
            "audiences": ["page"], "accept_id_tokens": true,
            "roles": [{ "when": { "sub": "*" }, "role": "reviewer", "owner_claim": "email" }],
        })
    }

    pub fn respond(&self, path: &str, response: impl Into<MockResponse>) {
        self.responses.lock().unwrap().insert(path.into(), response.into());
    }

    pub fn publish_key(&self, path: &str) {
        let words = ["rsa", "-noout", "-modulus", "-in"];
        let printed = openssl(Command::new("openssl").args(words).arg(&self.key));
        let digits = printed.trim_ascii().strip_prefix(b"Modulus=").unwrap();
        let byte = |pair| u8::from_str_radix(std::str::from_utf8(pair).unwrap(), 16).unwrap();
        let modulus = encoded(digits.chunks(2).map(byte).collect::<Vec<_>>());
        let key = json!({ "kty": "RSA", "kid": "k", "use": "sig", "n": modulus, "e": "AQAB" });
        self.respond(path, (200, json!({ "keys": [key] })));
    }

    /// A token with these claims, and the usual ones that they lack.
    pub fn token(&self, mut claims: Value) -> String {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let usual = [("iss", json!(self.url)), ("iat", json!(now)), ("exp", json!(now + 600))];
        for (name, value) in usual {
            claims.as_object_mut().unwrap().entry(name).or_insert(value);
        }
        let header = encoded(r#"{"alg":"RS256","kid":"k"}"#);
        let signed = format!("{header}.{}", encoded(claims.to_string()));
        let input = self.key.with_extension("input");
        fs::write(&input, &signed).unwrap();
        let words = ["dgst", "-sha256", "-sign"];
        let signature = openssl(Command::new("openssl").args(words).arg(&self.key).arg(input));
        format!("{signed}.{}", encoded(signature))
    }
}

pub fn person(name: &str) -> Value {
    let email = format!("{name}@a.example");
    json!({ "sub": name, "aud": "page", "name": name, "email": email, "email_verified": false })
}

pub async fn send(request: RequestBuilder) -> (u16, Value) {
    let response = request.send().await.unwrap();
    (response.status().as_u16(), response.json().await.unwrap())
}

fn openssl(command: &mut Command) -> Vec<u8> {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

fn encoded(bytes: impl AsRef<[u8]>) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}

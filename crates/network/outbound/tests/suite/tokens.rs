//! Access tokens from an authorization server on loopback: what it is asked, and when.

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use outbound::{
    AddressRule, Client, Grant, Roots, SecretDeclaration, SecretSource, Secrets, TokenSource,
};
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::{Value, json};
use test_support::http;
use tokio::time::Instant;

/// What the server was asked, in the order in which it was.
type RequestLog = Arc<Mutex<Vec<String>>>;

/// Answers each request for a token with the next of these, and repeats the last one.
async fn server(answers: Vec<(u16, Value)>) -> (String, RequestLog) {
    let asked = RequestLog::default();
    let seen = asked.clone();
    let base = http::serve(move |request| {
        let mut seen = seen.lock().unwrap();
        seen.push(request.body);
        answers[seen.len().min(answers.len()) - 1].clone()
    });
    (format!("{}/token", base.await), asked)
}

pub(crate) fn client() -> Arc<Client> {
    Arc::new(Client::new(AddressRule::new(&["127.0.0.0/8"]).unwrap(), Roots::none()))
}

/// A node with one token, of which everything that is read lies in a folder.
pub(crate) fn secrets(token_url: String, grant: Grant, secret: Option<SecretSource>) -> Secrets {
    let declared = declared("crm", source(token_url, grant, secret));
    Secrets::new(vec![declared]).unwrap().asked_with(client())
}

pub(crate) fn source(token_url: String, grant: Grant, secret: Option<SecretSource>) -> TokenSource {
    TokenSource {
        token_url,
        client_id: "gate".into(),
        client_secret: secret,
        basic_auth: false,
        scopes: vec!["api".into()],
        parameters: BTreeMap::new(),
        grant,
    }
}

pub(crate) fn declared(name: &str, source: TokenSource) -> SecretDeclaration {
    SecretDeclaration {
        name: name.into(),
        source: SecretSource::OAuth2(Box::new(source)),
        namespaces: Vec::new(),
        hosts: vec!["crm.example".into()],
    }
}

pub(crate) async fn skip(time: Duration) {
    tokio::time::pause();
    tokio::time::advance(time).await;
    tokio::time::resume();
}

pub(crate) fn word(text: &str) -> SecretSource {
    SecretSource::Command(vec!["printf".into(), text.into()])
}

pub(crate) async fn token(secrets: &Secrets) -> Result<String, String> {
    let header = secrets.resolve("Bearer ${secret:crm}", "default", "crm.example").await;
    header.map(|header| header.expose().to_owned()).map_err(|error| error.to_string())
}

/// HubSpot's last for 30 minutes, Salesforce's for as long as the session does.
#[tokio::test]
async fn a_token_is_kept_until_it_ends_or_is_refused() {
    let answer = |n: u32, lives: Option<u32>| {
        let mut body = json!({ "access_token": format!("t{n}"), "token_type": "bearer" });
        body["expires_in"] = json!(lives);
        (200, body)
    };
    let answers = vec![answer(1, Some(1_800)), answer(2, None), answer(3, None)];
    let (url, asked) = server(answers).await;
    let secrets = secrets(url, Grant::ClientCredentials, Some(word("s3cret")));
    let (one, other) = tokio::join!(token(&secrets), token(&secrets));
    assert_eq!((one.unwrap(), other.unwrap()), ("Bearer t1".into(), "Bearer t1".into()));
    let body = "grant_type=client_credentials&scope=api&client_id=gate&client_secret=s3cret";
    assert!(asked.lock().unwrap()[0] == body, "{:?}", asked.lock().unwrap()[0]);

    let texts = || ["x", "${secret:crm}"].into_iter();
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(1_735)).await;
    tokio::time::resume();
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t1");
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(10)).await;
    tokio::time::resume();
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t2", "a minute before its end");

    let sent = Instant::now();
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(86_400)).await;
    tokio::time::resume();
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t2");
    assert!(secrets.renew(texts(), Instant::now()).await);
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t3");
    assert!(!secrets.renew(texts(), Instant::now()).await, "a fourth would be refused too");
    assert!(secrets.renew(texts(), sent).await, "whoever sent the old one tries with this");
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t3");
    assert_eq!(asked.lock().unwrap().len(), 3);
}

#[tokio::test]
async fn a_server_that_refuses_gets_a_back_off() {
    let refused = json!({ "error": "invalid_client", "error_description": "no s3cret\n of mine" });
    let given = json!({ "access_token": "t1", "token_type": "Bearer", "scope": "api full" });
    let (url, asked) = server(vec![(400, refused), (200, given)]).await;
    let secrets = secrets(url, Grant::ClientCredentials, Some(word("s3cret")));
    for _ in 0..3 {
        let why = token(&secrets).await.unwrap_err();
        assert!(why.contains("refused it: invalid_client: no [secret] of mine"), "{why}");
    }
    assert_eq!(asked.lock().unwrap().len(), 1);
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(6)).await;
    tokio::time::resume();
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t1");
}

/// Where each use replaces the refresh token, the newest is the one that counts.
#[tokio::test]
async fn a_refresh_token_may_be_replaced() {
    let answer = |n: u32| {
        let token = json!({
            "access_token": format!("t{n}"), "token_type": "bearer", "expires_in": 60,
            "refresh_token": format!("r{n}"),
        });
        (200, token)
    };
    let (url, asked) = server(vec![answer(1), answer(2)]).await;
    let secrets = secrets(url, Grant::RefreshToken(word("r0")), None);
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t1");
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(61)).await;
    tokio::time::resume();
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t2");
    let asked = asked.lock().unwrap();
    assert!(asked[0].contains("grant_type=refresh_token&refresh_token=r0"), "{}", asked[0]);
    assert!(asked[1].contains("grant_type=refresh_token&refresh_token=r1"), "{}", asked[1]);
}

#[tokio::test]
async fn a_statement_is_signed_with_the_clients_key() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("key.pem");
    let made = Command::new("openssl").args(["genrsa", "-out"]).arg(&file).arg("2048").output();
    assert!(made.unwrap().status.success());
    let given = json!({ "access_token": "t1", "token_type": "Bearer" });
    let (url, asked) = server(vec![(200, given)]).await;
    let (subject, audience) = ("ann@crm.example".to_owned(), "https://login.example".to_owned());
    let key = SecretSource::File(file.clone());
    let mut source = source(url, Grant::JwtBearer { key, subject, audience }, None);
    source.parameters.insert("resource".into(), "crm".into());
    let secrets = Secrets::new(vec![declared("crm", source)]).unwrap().asked_with(client());
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t1");

    let asked = asked.lock().unwrap()[0].clone();
    let grant = "grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer&assertion=";
    let statement =
        asked.strip_prefix(grant).unwrap().strip_suffix("&scope=api&resource=crm").unwrap();
    let (signed, signature) = statement.rsplit_once('.').unwrap();
    let decode = |part: &str| BASE64_URL_SAFE_NO_PAD.decode(part).unwrap();
    let claims: Value = serde_json::from_slice(&decode(signed.split_once('.').unwrap().1)).unwrap();
    assert_eq!((&claims["iss"], &claims["sub"]), (&json!("gate"), &json!("ann@crm.example")));
    assert_eq!(
        (&claims["aud"], &claims["scope"]),
        (&json!("https://login.example"), &json!("api"))
    );
    assert_eq!(claims["exp"].as_u64().unwrap() - claims["iat"].as_u64().unwrap(), 180);
    let pair = match PrivateKeyDer::from_pem_file(&file).unwrap() {
        PrivateKeyDer::Pkcs8(key) => {
            ring::signature::RsaKeyPair::from_pkcs8(key.secret_pkcs8_der())
        }
        PrivateKeyDer::Pkcs1(key) => ring::signature::RsaKeyPair::from_der(key.secret_pkcs1_der()),
        _ => panic!("it is an RSA key"),
    };
    let public = pair.unwrap().public().as_ref().to_vec();
    let public = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, public);
    public.verify(signed.as_bytes(), &decode(signature)).unwrap();
}

#[tokio::test]
async fn concurrent_calls_share_one_request_for_a_token() {
    let (url, asked) =
        server(vec![(200, json!({ "access_token": "t", "token_type": "bearer" }))]).await;
    let secrets = secrets(url, Grant::ClientCredentials, Some(word("s3cret")));
    let tokens = tokio::join!(token(&secrets), token(&secrets), token(&secrets));
    assert_eq!(<[_; 3]>::from(tokens).map(Result::unwrap), ["Bearer t"; 3]);
    assert_eq!(asked.lock().unwrap().len(), 1);
}

#[tokio::test]
async fn a_byte_order_mark_before_a_token_is_skipped() {
    let body = "\u{feff}{\"access_token\": \"t\", \"token_type\": \"bearer\"}";
    let headers = "Content-Type: application/json\r\n";
    let url =
        http::serve(move |_| http::MockResponse::Reply(200, headers.into(), body.into())).await;
    let secrets = secrets(url, Grant::ClientCredentials, Some(word("s3cret")));
    assert_eq!(token(&secrets).await.unwrap(), "Bearer t");
}

#[tokio::test]
async fn token_responses_are_read_as_providers_send_them() {
    #[rustfmt::skip]
    let cases = [
        // the response besides its token, and the requests within two hours
        (json!({ "scope": "read_orders" }),                       1), // Shopify
        (json!({ "scope": "read_orders", "expires_in": 3_600 }),  2),
        (json!({ "token_type": "Bearer", "expires_in": "3599" }), 2), // Entra ID v1
        (json!({ "token_type": null, "scope": ["a", "b"] }),      1),
        (json!({ "expires_in": "soon", "refresh_token": "" }),    1),
        (json!({ "expires_in": u64::MAX }),                       1),
    ];
    for (mut response, requests) in cases {
        response["access_token"] = json!("t");
        let (url, asked) = server(vec![(200, response.clone())]).await;
        let secrets = secrets(url, Grant::ClientCredentials, None);
        for _ in 0..2 {
            assert_eq!(token(&secrets).await.as_deref(), Ok("Bearer t"), "{response}");
            skip(Duration::from_secs(7_200)).await;
        }
        assert_eq!(asked.lock().unwrap().len(), requests, "{response}");
    }
}

#[tokio::test]
async fn no_failure_brings_back_the_configured_refresh_token() {
    for (status, error, expected) in [
        (500, "invalid_grant", "temporarily unavailable (500 Internal Server Error)"),
        (429, "slow_down", "temporarily unavailable (429 Too Many Requests)"),
        (400, "temporarily_unavailable", "temporarily unavailable (temporarily_unavailable)"),
        (401, "invalid_client", "refused it: invalid_client"),
    ] {
        let given = (200, json!({ "access_token": "t", "expires_in": 0, "refresh_token": "next" }));
        let (url, asked) =
            server(vec![given.clone(), (status, json!({ "error": error })), given]).await;
        let secrets = secrets(url, Grant::RefreshToken(word("first")), None);
        token(&secrets).await.unwrap();
        let why = token(&secrets).await.unwrap_err();
        assert!(why.contains(expected), "{why}");
        skip(Duration::from_secs(6)).await;
        token(&secrets).await.unwrap();
        assert!(asked.lock().unwrap()[2].contains("refresh_token=next"), "{error}");
    }
}

#[tokio::test]
async fn extra_parameters_are_sent_but_replace_none_of_the_protocol() {
    for grant in [Grant::ClientCredentials, Grant::RefreshToken(word("r0"))] {
        let (url, asked) = server(vec![(200, json!({ "access_token": "t" }))]).await;
        let with = |name: &str| {
            let mut source = source(url.clone(), grant.clone(), None);
            source.parameters.insert(name.into(), "https://api.example/&scope=all".into());
            Secrets::new(vec![declared("crm", source)])
        };
        token(&with("audience").unwrap().asked_with(client())).await.unwrap();
        let body = asked.lock().unwrap()[0].clone();
        assert!(body.ends_with("&audience=https%3A%2F%2Fapi.example%2F%26scope%3Dall"), "{body}");
        for own in ["grant_type", "Scope", "client_id", "client_secret", "refresh_token"] {
            let why = with(own).unwrap_err().to_string();
            assert!(why.contains("its `parameters` cannot set"), "{why}");
        }
    }
}

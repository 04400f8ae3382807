//! Discovery, and signing keys that come and go.

use serde_json::json;
use tokio::task::JoinSet;

use crate::support::{DISCOVERY, Key, Mock, changed, outcome, skip};

#[tokio::test]
async fn all_who_wait_for_a_new_key_share_its_fetch() {
    let mock = Mock::start(json!({})).await;
    mock.principal(json!({})).await.unwrap();
    let (new, unknown) = (Key::new("two"), Key::new("three"));
    mock.publish(&[mock.key.jwk(), new.jwk()]);
    skip(2).await;
    let mut waiting = JoinSet::new();
    for (key, is_published) in [(&new, true), (&unknown, false)].repeat(20) {
        let token = key.sign(json!({}), &mock.claims(json!({})));
        let provider = mock.provider.clone();
        waiting.spawn(async move {
            assert_eq!(provider.issuer().verify_access_token(&token).await.is_ok(), is_published);
        });
    }
    waiting.join_all().await;
    // Those who arrive during a fetch share the next one.
    assert!(mock.requests("/jwks").len() <= 3);
}

#[tokio::test]
async fn unknown_keys_cause_one_fetch_in_three_seconds() {
    let mock = Mock::start(json!({})).await;
    let start = tokio::time::Instant::now();
    mock.principal(json!({})).await.unwrap();
    skip(2).await;
    let token = Key::new("two").sign(json!({}), &mock.claims(json!({})));
    assert!(mock.verify(&token).await.is_err());
    assert_eq!(mock.requests("/jwks").len(), 2);
    assert!(start.elapsed().as_secs() >= 3, "the second fetch waited for the pause");
}

#[tokio::test]
async fn a_removed_key_ends_after_five_minutes() {
    let mock = Mock::start(json!({})).await;
    mock.principal(json!({})).await.unwrap();
    mock.publish(&[Key::new("two").jwk()]);
    mock.principal(json!({})).await.unwrap();
    assert_eq!(mock.requests("/jwks").len(), 1);
    skip(300).await;
    assert!(outcome(&mock.principal(json!({})).await).contains("no key"));
}

#[tokio::test]
async fn keys_outlast_an_outage_by_an_hour() {
    let mock = Mock::start(json!({})).await;
    mock.principal(json!({})).await.unwrap();
    mock.respond(DISCOVERY, 503, json!({}));
    skip(1_800).await;
    for _ in 0..5 {
        mock.principal(json!({})).await.unwrap();
    }
    assert_eq!(mock.requests(DISCOVERY).len(), 2, "a failure is followed by a back-off");
    skip(1_800).await;
    assert!(outcome(&mock.principal(json!({})).await).starts_with("Unavailable"));
    mock.describe(json!({}));
    skip(3).await;
    mock.principal(json!({})).await.unwrap();
}

#[tokio::test]
async fn only_keys_for_signatures_verify_and_others_do_no_harm() {
    for (changes, verifies) in [
        (json!({ "use": "sig", "alg": "ES256", "key_ops": ["verify"] }), true),
        (json!({ "use": "enc" }), false),
        (json!({ "alg": "ECDH-ES" }), false),
        (json!({ "key_ops": ["deriveKey"] }), false),
    ] {
        let mock = Mock::start(json!({})).await;
        let odd = json!({ "kty": "AKP", "kid": "one" });
        mock.publish(&[json!(7), odd, changed(mock.key.jwk(), changes.clone())]);
        assert_eq!(mock.principal(json!({})).await.is_ok(), verifies, "{changes}");
    }
}

#[tokio::test]
async fn a_discovery_document_that_cannot_be_trusted_is_named() {
    for (changes, expected) in [
        (json!({ "issuer": "https://other.example" }), "unlike `oidc.issuer`"),
        (json!({ "token_endpoint": "http://id.example/token" }), "http is for loopback"),
        (json!({ "authorization_endpoint": "javascript:alert(1)" }), "scheme is javascript"),
        (json!({ "jwks_uri": null }), "not the JSON"),
        (json!({ "more": "a".repeat(300_000) }), "longer than"),
    ] {
        let mock = Mock::start(json!({})).await;
        mock.describe(changes);
        let found = outcome(&mock.principal(json!({})).await);
        assert!(found.starts_with("Unavailable") && found.contains(expected), "{found}");
        assert!(mock.requests("/jwks").is_empty());
    }
}

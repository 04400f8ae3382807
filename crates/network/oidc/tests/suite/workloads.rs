//! Issuers for workloads, and several issuers next to each other.

use std::sync::Arc;

use oidc::{Issuers, Principal, SignInError};
use serde_json::json;

use crate::support::{DISCOVERY, Mock, SECRET, outcome, skip};

async fn verify(issuers: &Issuers, token: &str) -> Result<Principal, SignInError> {
    Ok(issuers.of_token(token)?.verify_access_token(token).await?.0)
}

#[tokio::test]
async fn a_token_is_checked_only_with_the_keys_audiences_and_rules_of_its_issuer() {
    let (one, two) = (Mock::start(json!({})).await, Mock::start(json!({})).await);
    let roles = json!([{ "when": { "sub": "s2" }, "role": "worker" }]);
    let workloads = vec![
        one.for_workloads("one", json!({})),
        two.for_workloads("two", json!({ "audiences": ["other"], "roles": roles })),
    ];
    let issuers = Issuers { provider: None, workloads };
    for (token, expected) in [
        (one.token(json!({ "sub": "s2" })), "agent one/s2"),
        (two.token(json!({ "sub": "s2", "aud": "other" })), "worker two/s2"),
        (two.token(json!({ "aud": "other" })), "no rule of `workload_issuers.two.roles`"),
        (two.token(json!({ "sub": "s2" })), "its `aud` is none"),
        // Both keys have the same id.
        (two.token(json!({ "iss": one.issuer })), "no key of the provider signed it"),
        (one.token(json!({ "iss": format!("{}/", one.issuer) })), "its `iss` is neither"),
        (one.token(json!({ "iss": null })), "it has no `iss`"),
        (one.token(json!({ "at_hash": "h" })), "`accept_id_tokens`"),
        ("a.b.c".into(), "no JWT"),
    ] {
        skip(3).await;
        let found = match verify(&issuers, &token).await {
            Ok(principal) => format!("{} {}", principal.role, principal.name),
            refused => outcome(&refused),
        };
        assert!(found.contains(expected), "{expected}: {found}");
    }
}

#[tokio::test]
async fn bearer_tokens_count_only_for_an_issuer_with_audiences() {
    let people = Mock::start(json!({ "audiences": [] })).await;
    let token = people.token(json!({}));
    let mut issuers = Issuers { provider: Arc::into_inner(people.provider), workloads: Vec::new() };
    assert!(!issuers.take(&token));
    issuers.workloads.push(Mock::start(json!({})).await.for_workloads("ci", json!({})));
    assert!(issuers.take(&token) && !issuers.take("gate_sk_00"));
    assert!(outcome(&verify(&issuers, &token).await).contains("its `iss` is neither"));
}

#[tokio::test]
async fn a_workload_gets_no_name_owner_or_group_from_its_claims() {
    let mock = Mock::start(json!({})).await;
    let roles = json!([{ "when": { "email": "*@a.example" }, "role": "agent", "owner": "team" }]);
    let token = mock.token(json!({
        "name": "Rita", "email": "r@a.example", "email_verified": true, "groups": ["security"],
    }));
    let issuer = mock.for_workloads("ci", json!({ "roles": roles }));
    let (found, _) = issuer.verify_access_token(&token).await.unwrap();
    assert_eq!((found.name.as_str(), found.owner.as_deref()), ("ci/s1", Some("team")));
    assert!(found.groups.is_empty() && !found.has_address);
}

#[tokio::test]
async fn the_credential_goes_only_to_the_hosts_of_its_secret() {
    let mock = Mock::start(json!({})).await;
    let settings = json!({ "credential": "${secret:oidc}" });
    let token = mock.token(json!({}));
    mock.describe(json!({ "authorization_endpoint": "urn:kubernetes:programmatic_authorization" }));
    mock.for_workloads("k8s", settings.clone()).verify_access_token(&token).await.unwrap();
    for path in [DISCOVERY, "/jwks"] {
        assert_eq!(mock.requests(path)[0].headers["authorization"], format!("Bearer {SECRET}"));
    }
    let other_host = mock.issuer.replace("127.0.0.1", "localhost");
    mock.describe(json!({ "jwks_uri": format!("{other_host}/jwks") }));
    let found = outcome(&mock.for_workloads("k8s", settings).verify_access_token(&token).await);
    assert!(found.contains("`workload_issuers.k8s.credential` cannot be used"), "{found}");
    assert_eq!(mock.requests("/jwks").len(), 1);
}

#[tokio::test]
async fn jwks_url_takes_the_place_of_discovery() {
    let mock = Mock::start(json!({})).await;
    mock.respond(DISCOVERY, 403, json!({}));
    let discovering = mock.for_workloads("k8s", json!({}));
    let found = outcome(&discovering.verify_access_token(&mock.token(json!({}))).await);
    assert!(found.contains("403 Forbidden; it needs a valid `credential`"), "{found}");
    let settings = json!({ "issuer": "rke", "jwks_url": format!("{}/jwks", mock.issuer) });
    let token = mock.token(json!({ "iss": "rke" }));
    mock.for_workloads("k8s", settings).verify_access_token(&token).await.unwrap();
    assert_eq!(mock.requests(DISCOVERY).len(), 1);
}

#[tokio::test]
async fn requests_that_wait_for_one_issuer_take_no_slot_of_another() {
    let mock = Mock::start(json!({})).await;
    let other = mock.for_workloads("ci", json!({}));
    let waiting: Vec<_> = std::iter::from_fn(|| other.enter()).collect();
    assert_eq!(waiting.len(), types::limits::IN_FLIGHT_PER_KEY_MAX);
    assert!(mock.provider.issuer().enter().is_some());
}

//! Which bearer tokens are accepted.

use serde_json::json;
use types::LogTime;

use crate::support::{DISCOVERY, Key, Mock, changed, encoded, now, outcome, skip};

#[tokio::test]
#[rustfmt::skip]
async fn only_a_valid_access_token_of_the_issuer_is_accepted() {
    let mock = Mock::start(json!({})).await;
    let (kind, none) = ("send an access token", json!({}));
    let cases = [
        // Changes to the header, and to the claims.
        (&none,                                  json!({}),                           "ok"),
        (&json!({"kid": null}),                  json!({}),                           "ok"),
        (&json!({"typ": "application/AT+JWT"}),  json!({"aud": ["page", "api"]}),     "ok"),
        (&json!({"typ": "JWT"}),                 json!({"typ": "Bearer", "nonce": 1}),"ok"),
        (&none,                                  json!({"aud": ["other", "api"]}),    "ok"),
        (&none,                                  json!({"nbf": now() + 30}),          "ok"),
        (&none,                                  json!({"nbf": now() + 500}),         "`nbf`"),
        (&none,                                  json!({"nbf": "now"}),               "malformed"),
        (&none,                                  json!({"exp": now()}),               "expired"),
        (&none,                                  json!({"exp": null}),                "no `exp`"),
        (&none,                                  json!({"exp": "never"}),             "no `exp`"),
        (&none,                                  json!({"iss": null}),                "`iss`"),
        (&none,                                  json!({"iss": [mock.issuer]}),       "`iss`"),
        (&none,                                  json!({"iss": "https://a.example"}), "`iss`"),
        (&none,                                  json!({"aud": null}),                "`aud`"),
        (&none,                                  json!({"aud": []}),                  "`aud`"),
        (&none,                                  json!({"aud": "other"}),             "`aud`"),
        (&none,                                  json!({"sub": null}),                "`sub`"),
        (&none,                                  json!({"sub": ""}),                  "`sub`"),
        (&none,                                  json!({"sub": "s".repeat(256)}),     "`sub`"),
        (&none,                                  json!({"cnf": {"jkt": "k"}}),        "`cnf`"),
        (&none,                                  json!({"a": "a".repeat(13_000)}),    "too long"),
        (&none,                                  json!({"aud": "page"}),              kind),
        (&none,                                  json!({"aud": ["page", "api"]}),     kind),
        (&none,                                  json!({"nonce": "n"}),               kind),
        (&none,                                  json!({"at_hash": "h"}),             kind),
        (&none,                                  json!({"typ": "ID"}),                kind),
        (&none,                                  json!({"token_use": "id"}),          kind),
        (&json!({"typ": "logout+jwt"}),          json!({}),                           kind),
        (&json!({"alg": "none"}),                json!({}),                           "algorithm"),
        (&json!({"alg": "HS256"}),               json!({}),                           "shared"),
        (&json!({"alg": "RS256"}),               json!({}),                           "no key"),
        (&json!({"alg": "ES384"}),               json!({}),                           "no key"),
        (&json!({"kid": "two"}),                 json!({}),                           "no key"),
        (&json!({"crit": ["x"], "x": 1}),        json!({}),                           "malformed"),
    ];
    for (header, claims, expected) in cases {
        skip(3).await;
        let token = mock.key.sign(header.clone(), &mock.claims(claims.clone()));
        let found = outcome(&mock.verify(&token).await);
        let is_right = found.starts_with("Invalid") && found.contains(expected);
        assert!(if expected == "ok" { found == "ok" } else { is_right }, "{header}{claims}{found}");
        assert!(token.split('.').all(|part| !found.contains(part)), "{found}");
    }
}

#[tokio::test]
async fn a_token_that_was_altered_or_signed_by_another_key_is_refused() {
    let mock = Mock::start(json!({})).await;
    let claims = mock.claims(json!({}));
    let good = mock.key.sign(json!({}), &claims);
    let ends = LogTime(claims["exp"].as_u64().unwrap() * 1_000);
    assert_eq!(mock.provider.issuer().verify_access_token(&good).await.unwrap().1, ends);
    let [header, payload, signature] = good.split('.').collect::<Vec<_>>()[..] else { panic!() };
    let other = encoded(changed(claims.clone(), json!({ "sub": "s2" })).to_string());
    // The last character of 64 bytes has four spare bits.
    let (most, last) = good.split_at(good.len() - 1);
    let stranger = Key::new("one");
    for token in [
        format!("{header}.{other}.{signature}"),
        format!("{header}.{payload}."),
        format!("{good}=="),
        format!("{most}{}", char::from(last.as_bytes()[0] + 1)),
        stranger.sign(json!({}), &claims),
        stranger.sign(json!({ "jwk": stranger.jwk(), "kid": null }), &claims),
        stranger.sign(json!({ "jku": format!("{}/other", mock.issuer) }), &claims),
    ] {
        skip(3).await;
        assert!(outcome(&mock.verify(&token).await).starts_with("Invalid"), "{token}");
    }
    assert!(mock.requests("/other").is_empty());
}

#[tokio::test]
async fn what_is_plainly_wrong_costs_no_request() {
    let mock = Mock::start(json!({})).await;
    for claims in [json!({ "iss": "x" }), json!({ "exp": 1 }), json!({ "aud": "x" })] {
        assert!(mock.principal(claims).await.is_err());
    }
    for token in ["..", "a.b.c", "e30.e30.", "é.é.é"] {
        assert!(mock.verify(token).await.is_err());
    }
    assert!(mock.requests(DISCOVERY).is_empty());
}

#[tokio::test]
#[rustfmt::skip]
async fn what_looks_like_an_id_token_passes_only_where_that_is_declared() {
    let strict = Mock::start(json!({})).await;
    let declared = json!({ "accept_id_tokens": true, "audiences": ["api", "page"] });
    let declared = Mock::start(declared).await;
    let (hint, other, none) = ("`accept_id_tokens`", "another kind of token", json!({}));
    let cases = [
        // The header and the claims, and the outcome without and with the declaration.
        // Dex, up to and since it sets a type.
        (&none,                        json!({"at_hash": "h", "nonce": "n"}),     hint,  "ok"),
        (&json!({"typ": "at+jwt"}),    json!({"at_hash": "h"}),                   "ok",  "ok"),
        // authentik.
        (&json!({"typ": "JWT"}),       json!({"aud": "page", "azp": "page"}),     hint,  "ok"),
        (&none,                        json!({"typ": "ID"}),                      hint,  "ok"),
        (&none,                        json!({"aud": "other", "at_hash": "h"}),   hint,  "`aud`"),
        (&none,                        json!({"typ": "Refresh"}),                 other, other),
        (&none,                        json!({"aud": "page", "events": {}}),      other, other),
        (&json!({"typ": "logout+jwt"}), json!({"aud": "page"}),                   other, other),
    ];
    for (header, claims, without, with) in cases {
        for (mock, expected) in [(&strict, without), (&declared, with)] {
            let token = mock.key.sign(header.clone(), &mock.claims(claims.clone()));
            let found = outcome(&mock.verify(&token).await);
            let is_right = if expected == "ok" { found == "ok" } else { found.contains(expected) };
            assert!(is_right, "{header} {claims}: {found}");
        }
    }
}

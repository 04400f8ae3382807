//! The code flow: what the provider is sent, and which of its responses sign somebody in.

use std::collections::HashMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use oidc::{Callback, PendingSignIn, Principal, SignInError};
use serde_json::{Value, json};
use test_support::http::MockResponse;
use types::Digest;
use url::form_urlencoded;

use crate::support::{Key, Mock, PAGE, SECRET, changed, encoded, outcome, skip};

const CODE: &str = "the-authorization-code";

/// A sign-in for which the provider is ready.
struct Begun {
    query: HashMap<String, String>,
    pending: PendingSignIn,
    callback: Callback,
}

impl Begun {
    /// The provider will send an ID token with these changes.
    async fn at(mock: &Mock, changes: Value) -> Self {
        Self::signed_by(mock, &mock.key, changes).await
    }

    async fn signed_by(mock: &Mock, key: &Key, changes: Value) -> Self {
        let (url, pending) = mock.provider.begin(PAGE).await.unwrap();
        let query = form(url.split_once('?').unwrap().1);
        let claims = mock.claims(json!({ "aud": "page", "nonce": query["nonce"] }));
        let id_token = key.sign(json!({}), &changed(claims, changes));
        let tokens = json!({ "access_token": "at", "token_type": "Bearer", "id_token": id_token });
        mock.respond("/token", 200, tokens);
        mock.respond("/userinfo", 200, json!({ "sub": "s1" }));
        let (state, issuer) = (query["state"].clone(), Some(mock.issuer.clone()));
        Self { query, pending, callback: Callback { code: CODE.into(), state, issuer } }
    }

    async fn finish(self, mock: &Mock) -> Result<Principal, SignInError> {
        mock.provider.finish(self.pending, self.callback).await
    }
}

fn form(text: &str) -> HashMap<String, String> {
    form_urlencoded::parse(text.as_bytes()).into_owned().collect()
}

#[tokio::test]
async fn the_code_is_redeemed_with_the_verifier_and_the_secret() {
    for methods in [json!(null), json!(["client_secret_post"])] {
        let mock = Mock::start(json!({})).await;
        mock.describe(json!({ "token_endpoint_auth_methods_supported": methods }));
        let begun = Begun::at(&mock, json!({})).await;
        let query = begun.query.clone();
        assert_eq!(query["scope"], "openid profile email");
        assert_eq!(begun.finish(&mock).await.unwrap().subject, "s1");
        let request = &mock.requests("/token")[0];
        let sent = form(&request.body);
        assert_eq!((sent["code"].as_str(), sent["redirect_uri"].as_str()), (CODE, PAGE));
        let challenge = encoded(Digest::of(sent["code_verifier"].as_bytes()).0);
        assert_eq!(query["code_challenge"], challenge);
        if methods.is_null() {
            let basic = format!("Basic {}", BASE64_STANDARD.encode(format!("page:{SECRET}")));
            assert_eq!(request.headers["authorization"], basic);
        } else {
            assert_eq!(sent["client_secret"], SECRET);
        }
    }
}

#[tokio::test]
async fn a_code_of_another_sign_in_or_issuer_is_not_sent() {
    let mock = Mock::start(json!({})).await;
    let alterations: [fn(&mut Callback); 3] = [
        |callback| callback.state.push('x'),
        |callback| callback.issuer = Some("https://other.example".into()),
        |callback| callback.issuer = None,
    ];
    for alter in alterations {
        let mut begun = Begun::at(&mock, json!({})).await;
        alter(&mut begun.callback);
        assert!(outcome(&begun.finish(&mock).await).starts_with("Invalid"));
    }
    assert!(mock.requests("/token").is_empty());
}

#[tokio::test]
#[rustfmt::skip]
async fn an_id_token_is_for_this_client_and_this_sign_in() {
    let mock = Mock::start(json!({})).await;
    let cases = [
        (json!({"aud": ["page"]}),                         "ok"),
        (json!({"aud": ["page", "other"], "azp": "page"}), "ok"),
        (json!({"aud": ["page", "other"]}),                "`azp`"),
        (json!({"azp": "other"}),                          "`azp`"),
        (json!({"aud": "api"}),                            "`aud`"),
        (json!({"aud": null}),                             "`aud`"),
        (json!({"iss": "https://other.example"}),          "`iss`"),
        (json!({"exp": 1}),                                "expired"),
        (json!({"iat": null}),                             "`iat`"),
        (json!({"nonce": "other"}),                        "`nonce`"),
        (json!({"nonce": null}),                           "`nonce`"),
    ];
    for (claims, expected) in cases {
        let found = outcome(&Begun::at(&mock, claims.clone()).await.finish(&mock).await);
        let is_right = found.starts_with("Invalid") && found.contains(expected);
        assert!(if expected == "ok" { found == "ok" } else { is_right }, "{claims}: {found}");
    }
    skip(3).await;
    let forged = Begun::signed_by(&mock, &Key::new("one"), json!({})).await;
    assert!(outcome(&forged.finish(&mock).await).contains("no key"));
}

#[tokio::test]
#[rustfmt::skip]
async fn userinfo_adds_what_the_id_token_lacks_about_the_same_person() {
    let mock = Mock::start(json!({})).await;
    let info = json!({
        "sub": "s1", "name": "Info", "email": "r@a.example", "email_verified": true, "groups": "g",
    });
    let unverified = changed(info.clone(), json!({"email_verified": null}));
    let other = changed(info.clone(), json!({"sub": "s2"}));
    let cases = [
        (json!({}),                       200, &info,       "Info Some(\"r@a.example\") [\"g\"]"),
        (json!({"name": "Token"}),        200, &info,       "Token Some("),
        (json!({"email": "x@a.example"}), 200, &info,       "Info None"),
        (json!({"email_verified": true}), 200, &unverified, "Info None"),
        (json!({}),                       401, &info,       "s1 None []"),
        (json!({}),                       500, &info,       "Unavailable"),
        (json!({}),                       200, &other,      "another subject"),
    ];
    for (claims, status, info, expected) in cases {
        let begun = Begun::at(&mock, claims.clone()).await;
        mock.respond("/userinfo", status, info.clone());
        let found = match begun.finish(&mock).await {
            Ok(one) => format!("{} {:?} {:?}", one.name, one.owner, one.groups),
            failed => outcome(&failed),
        };
        assert!(found.contains(expected), "{claims} {status} {info}: {found}");
    }
    let asked = mock.requests("/userinfo");
    assert_eq!(asked[0].headers["authorization"], "Bearer at");
    Begun::at(&mock, info).await.finish(&mock).await.unwrap();
    assert_eq!(mock.requests("/userinfo").len(), asked.len(), "nothing was lacking");
}

#[tokio::test]
#[rustfmt::skip]
async fn a_failing_userinfo_fails_only_a_sign_in_whose_role_or_owner_it_could_change() {
    let roles = json!([
        {"when": {"team": "it", "level": "high"}, "role": "admin"},
        {"when": {"team": "hr"},                  "role": "reviewer", "owner_claim": "number"},
        {"when": {"email": "*@a.example"},        "role": "reviewer"},
        {"when": {"team": "*"},                   "role": "reviewer", "owner": "others"},
    ]);
    let mock = Mock::start(json!({ "roles": roles })).await;
    let head = "Content-Type: application/jwt\r\n";
    let signed = MockResponse::Reply(200, head.into(), "a.b.c".into());
    let failures =
        [((429, json!({})).into(), "429"), ((503, json!({})).into(), "503"), (signed, "is signed")];
    let cases = [
        (json!({}),                                         Some("r@a.example")),
        (json!({"email_verified": null, "xms_edov": true}), Some("r@a.example")),
        (json!({"email_verified": false}),                  Some("others")),
        (json!({"team": "it", "level": "low"}),             Some("r@a.example")),
        (json!({"team": "hr", "number": 7, "email": null}), Some("7")),
        (json!({"team": "it"}),                             None),
        (json!({"team": "hr"}),                             None),
        (json!({"team": null}),                             None),
        (json!({"email": null}),                            None),
        (json!({"email_verified": null}),                   None),
    ];
    for (failure, cause) in failures {
        for (claims, owner) in &cases {
            let usual = json!({"team": "sales", "email": "r@a.example", "email_verified": true});
            let begun = Begun::at(&mock, changed(usual, claims.clone())).await;
            mock.respond_with("/userinfo", failure.clone());
            let (found, error) = match begun.finish(&mock).await {
                Ok(principal) => (principal.owner, principal.userinfo_error.unwrap()),
                Err(error) => (None, error),
            };
            assert_eq!(found.as_deref(), *owner, "{claims}: {error}");
            assert!(matches!(&error, SignInError::Unavailable(why) if why.contains(cause)));
        }
    }
}

#[tokio::test]
async fn errors_of_the_token_endpoint_repeat_no_secret() {
    let mock = Mock::start(json!({})).await;
    let echo = format!("{CODE} and {SECRET}\nare wrong");
    for (status, body, expected) in [
        (400, json!({ "error": "invalid_grant", "error_description": echo }), "Invalid"),
        (401, json!({ "error": "invalid_client", "error_description": echo }), "invalid_client"),
        (200, json!({ "access_token": "at", "token_type": "Bearer" }), "no ID token"),
        (200, json!({ "expires_in": echo }), "not the JSON"),
        (200, json!({ "access_token": "at", "expires_in": "3599" }), "no ID token"),
        (503, json!({ "error": "invalid_grant", "error_description": echo }), "temporarily"),
    ] {
        let begun = Begun::at(&mock, json!({})).await;
        mock.respond("/token", status, body);
        let found = outcome(&begun.finish(&mock).await);
        assert!(found.contains(expected), "{found}");
        assert!([CODE, SECRET, "\\n"].iter().all(|text| !found.contains(text)), "{found}");
    }
}

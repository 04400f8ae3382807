//! From claims, as providers write them, to principals.

use oidc::SignInError;
use serde_json::json;
use types::Role;

use crate::support::{Mock, changed, outcome};

#[tokio::test]
#[rustfmt::skip]
async fn the_first_rule_that_matches_gives_role_and_namespace() {
    let roles = json!([
        {"when": {"realm_access.roles": "boss", "hd": "a.example"}, "role": "admin", "owner": "o"},
        {"when": {"resource_access.gate.api.roles": "ops"},  "role": "operator"},
        {"when": {"https://a.example/app.roles": "work"},    "role": "worker"},
        {"when": {"scope": "submit"},                        "role": "agent", "namespace": "blue"},
        {"when": {"email": "*@a.example"},                   "role": "auditor"},
    ]);
    let mock = Mock::start(json!({ "roles": roles })).await;
    let boss = json!({"realm_access": {"roles": ["x", "boss"]}, "scope": "submit"});
    let cases = [
        (changed(boss.clone(), json!({"hd": "a.example"})),            "admin default"),
        (boss,                                                         "agent blue"),
        (json!({"resource_access": {"gate.api": {"roles": ["ops"]}}}), "operator default"),
        (json!({"https://a.example/app.roles": "work"}),               "worker default"),
        (json!({"https://a.example/app": {"roles": ["work"]}}),        "worker default"),
        (json!({"scope": "read submit"}),                              "agent blue"),
        (json!({"email": "R@A.example", "email_verified": true}),      "auditor default"),
        (json!({"email": "r@a.example"}),                     "`email` is missing or not verified"),
        (json!({"scope": "submitter"}),                       "`scope` does not match"),
        (json!({"name": "Rita"}),                             "Refused(\"Rita has no role"),
        (json!({"scope": "submit", "_claim_names": {"groups": "src1"}}), "groups overage"),
        (json!({"scope": "submit", "hasgroups": true}),                  "groups overage"),
        (json!({"scope": "submit", "groups": Vec::from_iter(0..257)}),   "more than 256 values"),
    ];
    for (claims, expected) in cases {
        let found = match mock.principal(claims.clone()).await {
            Ok(principal) => format!("{} {}", principal.role, principal.namespace),
            refused => outcome(&refused),
        };
        assert!(found.contains(expected), "{claims}: {found}");
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn nobody_decides_without_an_owner_unless_that_is_configured() {
    let (owner, none, refused) = (Ok(Some("r@a.example")), Ok(None), Err(()));
    let cases = [
        ("verified", Role::Reviewer, json!({"email_verified": true}),    owner),
        ("verified", Role::Reviewer, json!({"email_verified": "true"}),  owner),
        ("verified", Role::Reviewer, json!({"xms_edov": true}),          owner),
        ("verified", Role::Reviewer, json!({"email_verified": "false"}), refused),
        ("verified", Role::Admin,    json!({}),                          refused),
        ("verified", Role::Agent,    json!({}),                          none),
        ("trusted",  Role::Reviewer, json!({}),                          owner),
        ("trusted",  Role::Reviewer, json!({"email_verified": false}),   refused),
        ("trusted",  Role::Reviewer, json!({"email": "agt_1"}),          refused),
        ("optional", Role::Reviewer, json!({}),                          none),
    ];
    for (email, role, claims, expected) in cases {
        let roles = json!([{"when": {"sub": "*"}, "role": role.name()}]);
        let mock = Mock::start(json!({ "email": email, "roles": roles })).await;
        let found = mock.principal(changed(json!({"email": "R@a.example"}), claims.clone())).await;
        let found = found.as_ref().map(|one| one.owner.as_deref()).map_err(drop);
        assert_eq!(found, expected, "{email} {role} {claims}");
    }
}

#[tokio::test]
async fn names_are_readable_and_groups_are_one_text_or_a_list() {
    let mock = Mock::start(json!({ "groups_claim": "org.teams" })).await;
    for (claims, name, groups) in [
        (json!({ "name": " Rita ", "org": { "teams": "sales ops" } }), "Rita", vec!["sales ops"]),
        (json!({ "name": "a\u{202e}b", "preferred_username": "rita" }), "rita", vec![]),
        (json!({ "email": "r@a.example", "email_verified": true }), "r@a.example", vec![]),
        (
            json!({ "email": "r@a.example", "org": { "teams": ["b", "a", "b"] } }),
            "s1",
            vec!["a", "b"],
        ),
    ] {
        let found = mock.principal(claims).await.unwrap();
        assert_eq!(found.name, name);
        assert_eq!(found.groups, groups);
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn a_rule_can_take_the_owner_from_a_claim_but_an_unverified_address_gives_no_role() {
    let roles = json!([
        {"when": {"email": "*@a.example"}, "role": "admin"},
        {"when": {"groups": "by-address"}, "role": "reviewer", "owner_claim": "email"},
        {"when": {"groups": "by-number"},  "role": "agent",    "owner_claim": "hr.number"},
        {"when": {"sub": "*"},             "role": "reviewer"},
    ]);
    let mock = Mock::start(json!({ "roles": roles })).await;
    let unusable = "is missing or not one plain value";
    let cases = [
        (json!({"groups": "by-address"}),                          "reviewer r@a.example"),
        (json!({"groups": "by-address", "email": ""}),             unusable),
        (json!({"groups": "by-number", "hr": {"number": 7}}),      "agent 7"),
        (json!({"groups": "by-number", "hr": {"number": [7, 8]}}), unusable),
        (json!({"groups": "by-number"}),                           unusable),
        (json!({}),                                                "the rule's `owner_claim`"),
        (json!({}),                                                "approve their own agents"),
    ];
    for (claims, expected) in cases {
        let unverified = json!({"email": "R@a.example", "email_verified": false});
        let found = match mock.principal(changed(unverified, claims.clone())).await {
            Ok(principal) => format!("{} {}", principal.role, principal.owner.unwrap()),
            refused => outcome(&refused),
        };
        assert!(found.contains(expected), "{claims}: {found}");
    }
}

#[tokio::test]
async fn only_a_complete_access_token_shows_that_its_person_has_no_role() {
    // The claim that the rule reads, the token's claims, and whether they show that.
    let cases = [
        ("roles", json!({ "roles": ["other"] }), true),
        ("roles", json!({ "roles": [] }), true),
        ("roles", json!({}), false),
        ("scope", json!({ "scope": "other" }), false),
    ];
    for (claim, claims, expected) in cases {
        let roles = json!([{ "when": { claim: "review" }, "role": "reviewer", "owner": "o" }]);
        let mock = Mock::start(json!({ "roles": roles })).await;
        let Err(SignInError::Refused(_, caller)) = mock.principal(claims.clone()).await else {
            panic!("{claims} is not refused");
        };
        assert_eq!(caller.has_no_role, expected, "{claims}");
    }
}

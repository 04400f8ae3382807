//! Destinations and channels: single documents, sets, conditions, refusals and authorization.

use std::sync::atomic::Ordering;

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};

use crate::support::{TestApi, TestResponse, basic, bearer};

const PHONE: &str = "\
kind: http
request: {url: 'https://phone.example/calls', headers: {Authorization: 'Bearer ${secret:known_a}'}}
idempotency: header
failed_without_effect: [400, 404]
";
const CRM: &str = "kind: http\nexecute: on_request\nrequest: {url: 'https://crm.example/x'}\n";
const OPS: &str = "\
kind: webhook
url: https://hooks.example/in?token=${secret:known_in}
secret: ${secret:known_sign}
events: [held, in_doubt]
resources: ['*']
";
/// `crm.*` as clients escape it.
const CRM_ALL: &str = "/v1/destinations/crm.%2A";

pub(crate) async fn put_yaml(
    api: &TestApi,
    path: &str,
    if_match: &str,
    yaml: &str,
) -> TestResponse {
    put_as(api, &api.admin, path, if_match, yaml).await
}

pub(crate) async fn put_as(
    api: &TestApi,
    key: &str,
    path: &str,
    if_match: &str,
    yaml: &str,
) -> TestResponse {
    let mut request = bearer(Request::put(path), key);
    if !if_match.is_empty() {
        request = request.header("If-Match", if_match);
    }
    api.send(request.header("Content-Type", "application/yaml").body(Body::from(yaml.to_owned())))
        .await
}

pub(crate) async fn delete(api: &TestApi, key: &str, path: &str) -> TestResponse {
    api.send(bearer(Request::delete(path), key).body(Body::empty())).await
}

fn column(got: &TestResponse, list: &str, name: &str) -> Vec<Value> {
    got.body[list].as_array().unwrap().iter().map(|row| row[name].clone()).collect()
}

#[tokio::test]
async fn an_intent_says_what_its_approval_sets_off_to_those_who_read_destinations() {
    let api = TestApi::policed(&[("basic", crate::support::BASIC)]).await;
    let id = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{id}");
    let before = api.get(&path, &api.reviewer).await.is(200);
    assert_eq!(before.body["carried_out_by"], Value::Null);
    put_yaml(&api, CRM_ALL, "", CRM).await.is(201);
    let shown = api.get(&path, &api.reviewer).await.is(200);
    let expected = json!({
        "name": "crm.*", "kind": "http", "execute": "on_request", "method": "POST",
        "url": "https://crm.example/x", "promise": "at most once; doubt is shown",
        "partial_failure": null,
    });
    assert_eq!(shown.body["carried_out_by"], expected);
    let own = api.get(&path, &api.agent).await.is(200);
    assert_eq!(own.body["carried_out_by"], Value::Null);
}

#[tokio::test]
async fn a_table_shows_its_defaults_and_its_promise() {
    const TABLE: &str = include_str!("../../../../../../tests/fixtures/settings/contacts.yaml");
    let api = TestApi::policed(&[("basic", crate::support::BASIC)]).await;
    let table = TABLE.replace("crm_password", "known_crm");
    put_yaml(&api, CRM_ALL, "", &table).await.is(201);
    let shown = api.get(CRM_ALL, &api.auditor).await.is(200);
    let compiled = json!({
        "kind": "postgres", "environment": null, "execute": "on_approval",
        "connect": {
            "host": "db.example", "port": 5432, "database": "crm", "user": "gate",
            "password": "${secret:known_crm}", "tls": "require",
        },
        "table": "public.contacts", "key": "id", "columns": ["email", "phone"],
        "effects": "public.quorum_gate_effects",
        "statement_timeout_ms": 30_000, "lock_timeout_ms": 5_000, "drift": "untouched",
        "concurrency": 16, "partial_failure": "all_or_nothing",
    });
    assert_eq!(shown.body["compiled"], compiled);
    let list = api.get("/v1/destinations", &api.auditor).await.is(200);
    let row = &list.body["destinations"][0];
    assert_eq!((&row["kind"], &row["idempotency"]), (&json!("postgres"), &Value::Null));
    assert!(row["promise"].as_str().unwrap().starts_with("exactly once: "), "{row}");
    let id = api.submit(basic(500)).await;
    let intent = api.get(&format!("/v1/intents/{id}"), &api.reviewer).await.is(200);
    let by = &intent.body["carried_out_by"];
    let place = "postgres://db.example:5432/crm public.contacts";
    assert_eq!((&by["method"], &by["url"]), (&json!("UPDATE"), &json!(place)));
}

#[tokio::test]
async fn the_deliveries_of_a_channel_that_nobody_knows_are_not_found() {
    let api = TestApi::open().await;
    let path = "/v1/channels/ops/deliveries";
    let got = api.get(path, &api.auditor).await.is(404);
    assert_eq!(got.text("error"), "Channel not found");
    put_yaml(&api, "/v1/channels/ops", "", OPS).await.is(201);
    assert_eq!(api.get(path, &api.auditor).await.is(200).body["count"], 0);
}

/// A destination's environment overrides the agent's, for submits and simulations.
#[tokio::test]
async fn a_declared_environment_is_judged_and_simulated() {
    const POLICY: &str = "require_approval_over: 1000
auto_approve_under: 1000
environments:
  production:
    auto_approve_under: 1
    require_approval_over: 1
";
    let api = TestApi::policed(&[("basic", POLICY)]).await;
    let mut body = basic(50);
    body["metadata"] = json!({"environment": "sandbox"});
    let outcomes = async |expected: &str| {
        let tried = api.post("/v1/policies/simulate", &api.agent, body.clone()).await.is(200);
        let real = api.post("/v1/intents", &api.agent, body.clone()).await.is(200);
        assert_eq!((tried.text("status"), real.text("status")), (expected, expected));
        tried.body["carried_out"].clone()
    };
    assert_eq!(outcomes("approved").await, json!(null));
    let yaml = "kind: worker\nenvironment: production\n";
    let path = format!("/v1/destinations/{}", body["destination"].as_str().unwrap());
    put_yaml(&api, &path, "", yaml).await.is(201);
    let worker = json!({"kind": "worker", "execute": null});
    assert_eq!(outcomes("pending_approval").await, worker);
    put_yaml(&api, &path, "", PHONE).await.is(200);
    let by_the_gate = json!({"kind": "http", "execute": "on_approval"});
    assert_eq!(outcomes("approved").await, by_the_gate);
}

#[tokio::test]
async fn only_a_destination_names_its_environment() {
    let policy = "auto_approve_under: 10\nenvironments: {staging: {auto_approve_under: 99}}";
    let api = TestApi::policed(&[("basic", policy)]).await;
    let path = format!("/v1/destinations/{}", basic(1)["destination"].as_str().unwrap());
    for (destination, records, expected) in [
        (None, 50, "approved"),
        (Some("kind: worker"), 51, "pending_approval"),
        (Some("kind: worker"), 5, "pending_approval"),
        (Some("kind: worker\nenvironment: staging"), 52, "approved"),
    ] {
        if let Some(yaml) = destination {
            assert!(put_yaml(&api, &path, "", yaml).await.status < 300);
        }
        let mut body = basic(records);
        body["metadata"] = json!({"environment": "staging"});
        let tried = api.post("/v1/policies/simulate", &api.agent, body.clone()).await.is(200);
        let real = api.post("/v1/intents", &api.agent, body).await.is(200);
        assert_eq!((tried.text("status"), real.text("status")), (expected, expected));
        let has_advice = tried.body.to_string().contains("set `environment` in the destination");
        assert_eq!(has_advice, expected != "approved", "{}", tried.body);
    }
}

#[tokio::test]
async fn a_destination_comes_changes_and_goes() {
    let api = TestApi::open().await;
    let none = api.get("/v1/destinations", &api.auditor).await.is(200);
    assert_eq!((&none.body["destinations"], &none.body["version"]), (&json!([]), &json!(0)));

    let made = put_yaml(&api, "/v1/destinations/leads.outbound_call", "", PHONE).await.is(201);
    assert_eq!((made.text("name"), made.text("kind")), ("leads.outbound_call", "http"));
    assert_eq!((&made.body["version"], &made.body["changed"]), (&json!(1), &json!(true)));
    assert!(made.text("promise").starts_with("at least once"), "{}", made.body);
    let same = put_yaml(&api, "/v1/destinations/leads.outbound_call", "", PHONE).await.is(200);
    assert_eq!((&same.body["version"], &same.body["changed"]), (&json!(1), &json!(false)));
    let crm = put_yaml(&api, CRM_ALL, "\"1\"", CRM).await.is(201);
    assert_eq!((crm.text("name"), &crm.body["version"]), ("crm.*", &json!(2)));
    assert_eq!(crm.text("promise"), "at most once; doubt is shown");
    let worker = put_yaml(&api, CRM_ALL, "", "kind: worker\n").await.is(200);
    assert_eq!(worker.body["version"], 3);
    assert!(worker.text("promise").starts_with("worker orders"), "{}", worker.body);
    assert_ne!(worker.text("digest"), worker.text("set_digest"));

    let list = api.get("/v1/destinations", &api.reviewer).await.is(200);
    assert_eq!(column(&list, "destinations", "name"), ["crm.*", "leads.outbound_call"]);
    assert_eq!(column(&list, "destinations", "execute"), [json!(null), json!("on_approval")]);
    assert_eq!(column(&list, "destinations", "idempotency"), [json!(null), json!("header")]);
    assert_eq!((&list.body["version"], list.header("etag")), (&json!(3), "\"3\""));
    assert_eq!(list.text("digest"), worker.text("set_digest"));

    let gone = delete(&api, &api.admin, CRM_ALL).await.is(200);
    assert_eq!((&gone.body["deleted"], &gone.body["version"]), (&json!(true), &json!(4)));
    let again = delete(&api, &api.admin, CRM_ALL).await.is(404);
    assert_eq!(again.text("error"), "Destination not found");
    api.get(CRM_ALL, &api.auditor).await.is(404);
}

#[tokio::test]
async fn a_destination_is_shown_as_written_and_as_compiled() {
    let api = TestApi::open().await;
    let path = "/v1/destinations/leads.outbound_call";
    let made = put_yaml(&api, path, "", PHONE).await.is(201);
    let got = api.get(path, &api.auditor).await.is(200);
    assert_eq!((got.text("yaml"), got.text("digest")), (PHONE, made.text("digest")));
    assert_eq!(got.header("etag"), "\"1\"");
    let expected = json!({
        "kind": "http",
        "environment": null,
        "execute": "on_approval",
        "request": {
            "method": "POST",
            "url": "https://phone.example/calls",
            "headers": { "Authorization": "Bearer ${secret:known_a}" },
            "body": "{{ payload }}",
            "timeout_ms": 10_000,
        },
        "idempotency": "header",
        "success": ["200-299"],
        "failed_without_effect": [400, 404],
        "retry": [],
        "concurrency": 16,
    });
    assert_eq!(got.body["compiled"], expected);
}

#[tokio::test]
async fn a_destination_waits_by_default_from_the_level_of_safe_defaults() {
    let safe = types::Feature::SafeDefaults.level();
    for (level, stated, waits) in [
        (safe - 1, None, false),
        (safe - 1, Some("wait"), true),
        (safe, None, true),
        (safe, Some("fail"), false),
    ] {
        let api = TestApi::at_level(level, false).await;
        let line = stated.map(|word| format!("if_unreachable: {word}\n")).unwrap_or_default();
        put_yaml(&api, CRM_ALL, "", &format!("{line}{CRM}")).await.is(201);
        let shown = api.get(CRM_ALL, &api.auditor).await.is(200);
        assert_eq!(shown.body["compiled"]["if_unreachable"], json!(stated));
        let stored = api.gate.serving(types::NamespaceId::DEFAULT, "crm.a").unwrap().unwrap();
        assert_eq!(api.gate.waits_if_unreachable(&stored), waits, "{stated:?} at {level}");
    }
}

#[tokio::test]
async fn a_mail_destination_is_shown_with_its_secret_by_name() {
    let api = TestApi::open().await;
    let yaml = "kind: smtp\nserver: {host: '::1', tls: implicit, user: gate, \
                password: '${secret:known_a}'}\nfrom: a@b.example\nto: '{{ payload.to }}'\n\
                subject: Hello\nhtml: <p>\n";
    let made = put_yaml(&api, "/v1/destinations/crm.contacts", "", yaml).await.is(201);
    assert_eq!(made.text("promise"), "at most once; doubt is shown");
    let got = api.get("/v1/destinations/crm.contacts", &api.auditor).await.is(200);
    let expected = json!({
        "kind": "smtp",
        "environment": null,
        "execute": "on_approval",
        "server": {
            "host": "::1", "port": 465, "tls": "implicit", "user": "gate",
            "password": "${secret:known_a}",
        },
        "from": "a@b.example",
        "each": null,
        "to": "{{ payload.to }}",
        "subject": "Hello",
        "text": null,
        "html": "<p>",
        "timeout_ms": 30_000,
        "concurrency": 16,
    });
    assert_eq!(got.body["compiled"], expected);
    let list = api.get("/v1/destinations", &api.auditor).await.is(200);
    assert_eq!(column(&list, "destinations", "idempotency"), [Value::Null]);
    let undeclared = yaml.replace("known_a", "other");
    let got = put_yaml(&api, "/v1/destinations/a", "", &undeclared).await.is(400);
    assert!(got.text("message").contains("the secret `other` is not declared"), "{}", got.body);
}

#[tokio::test]
async fn a_channel_comes_changes_and_goes() {
    let api = TestApi::open().await;
    let made = put_yaml(&api, "/v1/channels/ops", "", OPS).await.is(201);
    assert_eq!((made.text("name"), made.text("kind")), ("ops", "webhook"));
    let slack = "kind: slack\nurl: ${secret:known_slack}\nevents: [failed]\n";
    put_yaml(&api, "/v1/channels/chat", "", slack).await.is(201);
    let list = api.get("/v1/channels", &api.auditor).await.is(200);
    assert_eq!(column(&list, "channels", "name"), ["chat", "ops"]);
    assert_eq!(column(&list, "channels", "signed"), [false, true]);
    let got = api.get("/v1/channels/ops", &api.auditor).await.is(200);
    assert_eq!(got.text("yaml"), OPS);
    assert_eq!(got.body["compiled"]["events"], json!(["held", "in_doubt"]));
    assert_eq!(got.body["compiled"]["resources"], json!(["*"]));
    let changed = put_yaml(&api, "/v1/channels/ops", "2", slack).await.is(200);
    assert_eq!((changed.text("kind"), &changed.body["version"]), ("slack", &json!(3)));
    delete(&api, &api.admin, "/v1/channels/ops").await.is(200);
    let again = delete(&api, &api.admin, "/v1/channels/ops").await.is(404);
    assert_eq!(again.text("error"), "Channel not found");
    // The two kinds have separate versions.
    assert_eq!(api.get("/v1/destinations", &api.auditor).await.body["version"], 0);
}

#[tokio::test]
async fn a_set_comes_into_force_at_once() {
    let api = TestApi::open().await;
    let set = json!({ "destinations": { "crm.*": CRM, "a": "kind: worker\n" } });
    let got = api.put("/v1/destinations", &api.admin, set.clone()).await.is(200);
    assert_eq!(got.body["destinations"], json!(["a", "crm.*"]));
    let same = api.put("/v1/destinations", &api.admin, set).await.is(200);
    assert_eq!((&same.body["version"], &same.body["changed"]), (&json!(1), &json!(false)));
    assert_eq!(same.text("digest"), got.text("digest"));
    let other = json!({ "destinations": { "b": "kind: worker\n" } });
    api.put("/v1/destinations", &api.admin, other).await.is(200);
    let list = api.get("/v1/destinations", &api.auditor).await;
    assert_eq!(column(&list, "destinations", "name"), ["b"]);
    let channels = json!({ "channels": { "ops": OPS } });
    let got = api.put("/v1/channels", &api.admin, channels).await.is(200);
    assert_eq!(got.body["channels"], json!(["ops"]));

    let bad = json!({ "destinations": { "a": "kind: htpp\n", "b": "]", "c": CRM } });
    let got = api.put("/v1/destinations", &api.admin, bad).await.is(400);
    assert_eq!(got.body["problems"].as_array().unwrap().len(), 2);
    assert_eq!((got.text("file"), got.text("nearest")), ("a.yaml", "http"));
    for body in [json!({}), json!({ "destinations": [] }), json!({ "destinations": { "a": 1 } })] {
        let got = api.put("/v1/destinations", &api.admin, body.clone()).await.is(400);
        assert_eq!(got.text("error"), "invalid_request", "{body}");
    }
    let many: serde_json::Map<String, Value> =
        (0..257).map(|number| (format!("r{number}"), json!("kind: worker\n"))).collect();
    let many = json!({ "destinations": many });
    let got = api.put("/v1/destinations", &api.admin, many).await.is(409);
    assert_eq!(got.text("error"), "settings_full");
    let list = api.get("/v1/destinations", &api.auditor).await;
    assert_eq!(column(&list, "destinations", "name"), ["b"]);
}

#[tokio::test]
async fn a_condition_that_does_not_hold_is_a_412() {
    let api = TestApi::open().await;
    put_yaml(&api, CRM_ALL, "0", CRM).await.is(201);
    for stale in ["0", "\"7\""] {
        let got = put_yaml(&api, CRM_ALL, stale, "kind: worker\n").await.is(412);
        assert_eq!(got.text("error"), "settings_version_mismatch");
        assert_eq!(got.body["current"], 1);
    }
    let gone = bearer(Request::delete(CRM_ALL), &api.admin).header("If-Match", "9");
    api.send(gone.body(Body::empty())).await.is(412);
    let got = put_yaml(&api, CRM_ALL, "soon", CRM).await.is(400);
    assert_eq!(got.text("field"), "If-Match");
    put_yaml(&api, CRM_ALL, "*", CRM).await.is(200);
    let got = api.get(CRM_ALL, &api.auditor).await.is(200);
    assert_eq!((got.text("yaml"), &got.body["version"]), (CRM, &json!(1)));
}

#[tokio::test]
#[rustfmt::skip]
async fn a_bad_document_is_answered_with_its_place_and_changes_nothing() {
    let api = TestApi::open().await;
    let cases = [
        ("/v1/destinations/a", "kind: http\nrequst: {}\n", "invalid_destination",
         "a.yaml", 2, 1, "unknown key `requst`"),
        ("/v1/destinations/a", "kind: rest\n", "invalid_destination",
         "a.yaml", 1, 1, "`read` is missing"),
        ("/v1/destinations/a", "kind: http\nrequest:\n  url: https://a/${secret:other}\n",
         "invalid_destination", "a.yaml", 3, 18, "the secret `other` is not declared"),
        ("/v1/destinations/a", "kind: http\nrequest: {url: 'https://a/', body: '{{'}\n",
         "invalid_destination", "a.yaml", 2, 36, "unexpected end of input"),
        ("/v1/destinations/a%0A", "kind: worker\n", "invalid_destination",
         "destination.yaml", 1, 1, "a line feed (U+000A) at its end"),
        ("/v1/channels/a", "kind: slack\nurl: ${secret:other}\nevents: [held]\n",
         "invalid_channel", "a.yaml", 2, 6, "the secret `other` is not declared"),
        ("/v1/channels/a", "kind: slack\nurl: https://a/\nevents: [hold]\n",
         "invalid_channel", "a.yaml", 3, 10, "`events` is held"),
        ("/v1/channels/a%20b", OPS, "invalid_channel", "channel.yaml", 1, 1, "a channel's name"),
    ];
    for (path, yaml, code, file, line, column, message) in cases {
        let got = put_yaml(&api, path, "", yaml).await.is(400);
        assert_eq!((got.text("error"), got.text("file")), (code, file), "{}", got.body);
        assert_eq!((&got.body["line"], &got.body["column"]), (&json!(line), &json!(column)), "{}",
                   got.body);
        assert!(got.text("message").contains(message), "{}", got.body);
    }
    for list in ["/v1/destinations", "/v1/channels"] {
        assert_eq!(api.get(list, &api.auditor).await.body["version"], 0);
    }
}

/// Another node may just have changed the set.
#[tokio::test]
async fn a_node_that_is_behind_changes_what_is_in_force() {
    let api = TestApi::open().await;
    let elsewhere = async |change: &str| {
        let body = json!({ "destinations": { "a": change, "b": CRM } });
        api.log.fall_behind();
        api.put("/v1/destinations", &api.admin, body).await.is(200);
    };
    elsewhere(CRM).await;
    let made = put_yaml(&api, "/v1/destinations/b", "", "kind: worker\n").await.is(200);
    assert_eq!(made.body["version"], 2, "it existed before, and was put at the first attempt");
    elsewhere("kind: worker\n").await;
    delete(&api, &api.admin, "/v1/destinations/b").await.is(200);
    let list = api.get("/v1/destinations", &api.auditor).await;
    assert_eq!(column(&list, "destinations", "name"), ["a"]);
    api.log.alone.store(true, Ordering::SeqCst);
    let got = put_yaml(&api, "/v1/destinations/b", "", CRM).await.is(503);
    assert_eq!((got.text("error"), got.text("outcome")), ("no_quorum", "none"));
}

/// A secret belongs to the namespaces that the configuration names.
#[tokio::test]
async fn another_namespace_has_other_secrets_and_sees_nothing() {
    let api = TestApi::open().await;
    put_yaml(&api, "/v1/destinations/a", "", PHONE).await.is(201);
    let made = api.post("/v1/namespaces", &api.admin, json!({ "name": "sales" })).await.is(201);
    let other = made.body["admin"]["apiKey"].as_str().unwrap();
    api.get("/v1/destinations/a", other).await.is(404);
    let got = put_as(&api, other, "/v1/destinations/a", "", PHONE).await.is(400);
    assert!(got.text("message").contains("for the namespace `sales`"), "{}", got.body);
    put_as(&api, other, "/v1/destinations/a", "", CRM).await.is(201);
    assert_eq!(api.get("/v1/destinations/a", &api.auditor).await.text("yaml"), PHONE);
}

#[tokio::test]
async fn documents_are_read_by_readers_and_changed_by_admins() {
    let api = TestApi::open().await;
    put_yaml(&api, "/v1/destinations/a", "", CRM).await.is(201);
    put_yaml(&api, "/v1/channels/a", "", OPS).await.is(201);
    let operator = api.register("olga", "operator").await.1;
    let paths = ["/v1/destinations", "/v1/destinations/a", "/v1/channels", "/v1/channels/a"];
    for path in paths {
        for key in [&api.reviewer, &api.auditor, &operator, &api.admin] {
            api.get(path, key).await.is(200);
        }
        api.get(path, &api.agent).await.is(403);
        api.get(path, "").await.is(401);
    }
    for key in [&api.agent, &api.reviewer, &api.auditor, &operator] {
        for path in ["/v1/destinations/a", "/v1/channels/a"] {
            put_as(&api, key, path, "", "kind: worker\n").await.is(403);
            delete(&api, key, path).await.is(403);
        }
        for (path, body) in [
            ("/v1/destinations", json!({ "destinations": {} })),
            ("/v1/channels", json!({ "channels": {} })),
        ] {
            assert_eq!(api.put(path, key, body).await.is(403).text("error"), "forbidden");
        }
    }
}

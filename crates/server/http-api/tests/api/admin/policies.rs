//! Policies: sets, single documents, versions, conditions, simulation.

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, TestResponse, basic, bearer};

async fn put_yaml(api: &TestApi, id: &str, if_match: &str, yaml: &str) -> TestResponse {
    let mut request = bearer(Request::put(format!("/v1/policies/{id}")), &api.admin);
    if !if_match.is_empty() {
        request = request.header("If-Match", if_match);
    }
    api.send(request.header("Content-Type", "application/yaml").body(Body::from(yaml.to_owned())))
        .await
}

#[tokio::test]
async fn a_document_comes_changes_and_goes() {
    let api = TestApi::open().await;
    let none = api.get("/v1/policies", &api.agent).await.is(200);
    assert_eq!((&none.body["policies"], &none.body["version"]), (&json!([]), &json!(0)));

    let made = put_yaml(&api, "basic", "", BASIC).await.is(201);
    assert_eq!((made.text("id"), &made.body["version"]), ("basic", &json!(1)));
    assert_eq!(made.text("digest").len(), 64);
    let same = put_yaml(&api, "basic", "", BASIC).await.is(200);
    assert_eq!((&same.body["version"], &same.body["changed"]), (&json!(1), &json!(false)));
    let other = put_yaml(&api, "other", "", "require_approval: always\n").await.is(201);
    assert_eq!(other.body["version"], 2);
    let changed = put_yaml(&api, "basic", "\"2\"", "auto_approve_under: 3\n").await.is(200);
    assert_eq!(changed.body["version"], 3);

    let list = api.get("/v1/policies", &api.agent).await.is(200);
    assert_eq!(list.body["policies"], json!(["basic", "other"]));
    assert_eq!(list.body["version"], 3);
    assert_eq!(list.header("etag"), "\"3\"");
    let read = api.get("/v1/policies/basic", &api.auditor).await.is(200);
    assert_eq!(read.text("yaml"), "auto_approve_under: 3\n");

    let gone = bearer(Request::delete("/v1/policies/other"), &api.admin).body(Body::empty());
    let gone = api.send(gone).await.is(200);
    assert_eq!((&gone.body["deleted"], &gone.body["version"]), (&json!(true), &json!(4)));
    let again = bearer(Request::delete("/v1/policies/other"), &api.admin).body(Body::empty());
    assert_eq!(api.send(again).await.is(404).text("error"), "Policy not found");
    api.get("/v1/policies/other", &api.auditor).await.is(404);

    let history = api.get("/v1/policies/basic/versions", &api.auditor).await.is(200);
    let versions: Vec<&Value> =
        history.body["versions"].as_array().unwrap().iter().map(|row| &row["version"]).collect();
    assert_eq!(versions, [3, 1]);
    let history = api.get("/v1/policies/other/versions", &api.auditor).await.is(200);
    let deleted: Vec<&Value> =
        history.body["versions"].as_array().unwrap().iter().map(|row| &row["deleted"]).collect();
    assert_eq!(deleted, [&json!(true), &json!(false)]);
    let page = api.get("/v1/policies/basic/versions?limit=2", &api.auditor).await.is(200);
    assert_eq!((&page.body["count"], &page.body["next"]), (&json!(1), &json!(3)));
    let rest = api.get("/v1/policies/basic/versions?before=3", &api.auditor).await.is(200);
    assert_eq!(rest.body["versions"][0]["version"], 1);
    // `other` was added in version 2: the last page is empty, but not an error.
    let last = api.get("/v1/policies/other/versions?before=2", &api.auditor).await.is(200);
    assert_eq!((&last.body["count"], &last.body["next"]), (&json!(0), &json!(null)));
    api.get("/v1/policies/never/versions", &api.auditor).await.is(404);
}

#[tokio::test]
async fn a_condition_that_does_not_hold_is_a_412() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    for stale in ["0", "\"7\""] {
        let got = put_yaml(&api, "basic", stale, "auto_approve_under: 1\n").await.is(412);
        assert_eq!(got.text("error"), "policy_version_mismatch");
        assert_eq!(got.body["current"], 1);
    }
    let set = bearer(Request::put("/v1/policies"), &api.admin).header("If-Match", "9");
    let set = set.body(Body::from(json!({ "policies": {} }).to_string()));
    assert_eq!(api.send(set).await.is(412).body["current"], 1);
    let got = put_yaml(&api, "basic", "soon", BASIC).await.is(400);
    assert_eq!(got.text("field"), "If-Match");
    put_yaml(&api, "basic", "*", BASIC).await.is(200);
}

#[tokio::test]
async fn a_bad_document_is_answered_with_every_problem_and_changes_nothing() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let bad = "destinations: [a]\nrequire_aproval_over: 5\nauto_approve_under: -1\n";
    let got = put_yaml(&api, "new", "", bad).await.is(400);
    assert_eq!(got.text("error"), "invalid_policy");
    assert_eq!((got.text("file"), &got.body["line"]), ("new.yaml", &json!(2)));
    assert!(got.body["column"].is_u64());
    assert_eq!(got.text("nearest"), "require_approval_over");
    assert_eq!(got.body["problems"].as_array().unwrap().len(), 2);
    let bad_set = json!({ "policies": { "a": "]", "b": BASIC } });
    let got = api.put("/v1/policies", &api.admin, bad_set).await.is(400);
    assert_eq!(got.text("file"), "a.yaml");
    let cases = [json!({}), json!({ "policies": [] }), json!({ "policies": { "a": 1 } })];
    for body in cases {
        let got = api.put("/v1/policies", &api.admin, body.clone()).await.is(400);
        assert_eq!(got.text("error"), "invalid_request", "{body}");
    }
    let list = api.get("/v1/policies", &api.agent).await;
    assert_eq!((&list.body["policies"], &list.body["version"]), (&json!(["basic"]), &json!(1)));
}

#[tokio::test]
async fn rules_are_read_by_readers_and_changed_by_admins() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    for (key, status) in [(&api.agent, 403), (&api.reviewer, 200), (&api.auditor, 200)] {
        api.get("/v1/policies/basic", key).await.is(status);
        api.get("/v1/policies/basic/versions", key).await.is(status);
    }
    for key in [&api.agent, &api.reviewer, &api.auditor] {
        let set = json!({ "policies": {} });
        let got = api.put("/v1/policies", key, set).await.is(403);
        assert_eq!(got.text("error"), "forbidden");
        let put = bearer(Request::put("/v1/policies/basic"), key).body(Body::from("a: 1"));
        api.send(put).await.is(403);
        let gone = bearer(Request::delete("/v1/policies/basic"), key).body(Body::empty());
        api.send(gone).await.is(403);
    }
}

#[tokio::test]
async fn a_simulation_explains_and_stores_nothing() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let before = api.get("/v1/audit/checkpoint", &api.auditor).await;
    for (records, outcome) in [(5, "allow"), (500, "hold")] {
        let got = api.post("/v1/policies/simulate", &api.agent, basic(records)).await.is(200);
        assert_eq!(got.text("outcome"), outcome);
        assert_eq!(got.body["policy_version"], 1);
        assert_eq!(got.body["reasons"][0]["policy"], "basic");
        assert_eq!(got.body["reasons"][0]["file"], "basic.yaml");
        assert!(got.body["not_consulted"].as_array().unwrap().contains(&json!("windows")));
        assert!(got.text("note").contains("nothing was stored"));
    }
    let mut tried = basic(500);
    tried["policies"] = json!({ "basic": "auto_approve_under: 1000\n" });
    let got = api.post("/v1/policies/simulate", &api.reviewer, tried.clone()).await.is(200);
    assert_eq!((got.text("outcome"), &got.body["policy_version"]), ("allow", &Value::Null));
    api.post("/v1/policies/simulate", &api.agent, tried.clone()).await.is(403);
    tried["policies"] = json!({ "basic": "auto_aprove_under: 1000\n" });
    let got = api.post("/v1/policies/simulate", &api.reviewer, tried).await.is(400);
    assert_eq!((got.text("error"), got.text("nearest")), ("invalid_policy", "auto_approve_under"));
    let uncovered = json!({ "destination": "erp.orders" });
    let got = api.post("/v1/policies/simulate", &api.agent, uncovered).await.is(200);
    assert_eq!((got.text("outcome"), &got.body["covered"]), ("hold", &json!(false)));
    assert_eq!(api.get("/v1/intents", &api.admin).await.body["count"], 0);
    let after = api.get("/v1/audit/checkpoint", &api.auditor).await;
    let added = after.body["size"].as_u64().unwrap() - before.body["size"].as_u64().unwrap();
    assert_eq!(added, 1, "only the request that was forbidden is recorded");
}

/// The intent would stay held until it expires, and every reviewer would wait for another one.
#[tokio::test]
async fn more_approvals_than_people_are_a_warning() {
    let api = TestApi::open().await;
    let asks = |people: u32| format!("require_approval: always\nrequire_approvals: {people}\n");
    let put = put_yaml(&api, "two", "", &asks(2)).await.is(201);
    assert_eq!(put.body["warnings"], json!([]), "a reviewer and an admin may approve");
    let put = put_yaml(&api, "ten", "", &asks(10)).await.is(201);
    let warning = &put.body["warnings"][0];
    assert_eq!((&warning["file"], &warning["line"]), (&json!("ten.yaml"), &json!(2)));
    assert!(warning["message"].as_str().unwrap().contains("more people than may approve"));
    let set = json!({ "policies": { "ten": asks(10) } });
    let put = api.put("/v1/policies", &api.admin, set).await.is(200);
    assert_eq!(put.body["warnings"], json!([warning]));
}

#[tokio::test]
async fn bodies_are_read_however_an_editor_saved_them() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let marked = format!("\u{feff}{}", basic(5));
    for (path, body) in [("/v1/intents", &marked), ("/v1/intents/batch", &marked)] {
        let request = bearer(Request::post(path), &api.agent);
        api.send(request.body(Body::from(body.clone()))).await.is(200);
    }
    let wide: Vec<u8> = "\u{feff}notes: grün\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let request = bearer(Request::put("/v1/policies/wide"), &api.admin);
    api.send(request.body(Body::from(wide))).await.is(201);
    let read = api.get("/v1/policies/wide", &api.admin).await.is(200);
    assert_eq!(read.text("yaml"), "notes: grün\n");
}

//! Plants a marker in every part of restricted intents, and calls every route as an outsider.
//!
//! The routes are the rows of `roles.txt`, which must list every operation. A member of the group
//! must get the status in that table, so a request that misses its subject fails the test.

use std::collections::BTreeSet;

use axum::body::Body;
use axum::http::Request;
use axum::response::Response;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use futures::StreamExt as _;
use ledger::forms::previews::{DiffCounts, RowsRead, TargetRow, TargetRows};
use serde_json::{Value, json};
use service::Scope;
use tower::ServiceExt as _;
use types::{LookupRequest, LookupResult, NamespaceId};

use super::roles::{Row, rows};
use super::scene::Scene;
use crate::audit::signed::sign;
use crate::support::bearer;

/// A marker is this word, a hyphen, and the name of its part.
const MARKER: &str = "zebulon";
#[rustfmt::skip]
const PARTS: [&str; 15] = [
    "payload", "action", "trigger", "user", "key", "metadata", "context", "lookup", "budget",
    "revision", "preview", "result", "rejection", "standing", "bound",
];

const POLICY: &str = "
lookups: {file: {destination: files, path: '/{payload.id}'}}
gates:
  - name: shared
    resource: open.*
    policies: [budgets: [{name: each, max: 1000, per: [payload.account], within: 1h}]]
  - {name: open, resource: open.*, visible_to: [hr], policies: [block_if_terms: [secret]]}
  - name: held
    resource: held.*
    visible_to: [hr]
    policies: [require_approval: always, require_approvals: 2]
  - name: files
    resource: held.a
    title: 'Pay {{name}}'
    policies: [require_approval_when: lookup.file.note == 'none']
";

/// Requests with options, or for other intents, than those of the table.
const MORE: [&str; 14] = [
    "/v1/audit/entries?limit=1000&titles=true",
    "/v1/audit/entries?kind=rejected&order=newest",
    "/v1/audit/entries?intent=<rejected.id>",
    "/v1/audit/stream?from=0",
    "/v1/budgets?limit=1",
    "/v1/executions/<succeeded.execution_id>",
    "/v1/intents/<previewed.intent_id>/diff",
    "/v1/intents/<rejected.id>?wait=1s",
    "/v1/intents?search=<rejected.id>",
    "/v1/intents?search=zebulon",
    "/v1/proposals?search=zebulon",
    "/v1/queue/intents?search=zebulon",
    "/v1/queue?rule=require_approval",
    "/v1/totals?group_by=run",
];

pub(super) fn marked_file(_: &LookupRequest) -> LookupResult {
    LookupResult::Found(r#"{"note":"zebulon-lookup"}"#.into())
}

#[tokio::test]
async fn no_route_shows_an_outsider_any_part_of_a_restricted_intent() {
    let (mut scene, mut seen, mut faults) = (planted().await, BTreeSet::new(), Vec::new());
    for path in MORE {
        let parts = markers(get(&mut scene, path, "reviewer").await).await;
        assert!(!parts.is_empty(), "a member sees no marker in {path}");
        seen.extend(parts);
        for caller in ["outsider", "limited"] {
            let leaked = markers(get(&mut scene, path, caller).await).await;
            faults.extend(leaked.iter().map(|part| format!("{path} shows {caller} the {part}")));
        }
    }
    let mut rows = rows();
    let column = rows.next().unwrap().cells.iter().position(|name| *name == "reviewer").unwrap();
    for Row { name, cells } in rows {
        let has_link = name.contains("{token}");
        if has_link {
            // The link is the credential, so the outsider is its reviewer after leaving the group.
            scene.fill("<link.intentId>").await;
            set_members(&mut scene, &["reviewer"]).await;
        }
        for caller in ["outsider", "limited", "operator"] {
            let response = scene.call(name, caller).await;
            if is_about_an_intent(name) && response.status() != 403 {
                faults.push(format!("{name} answers {caller} with {}", response.status()));
            }
            let leaked = markers(response).await;
            faults.extend(leaked.iter().map(|part| format!("{name} shows {caller} the {part}")));
        }
        if has_link {
            set_members(&mut scene, &MEMBERS).await;
        }
        let response = scene.call(name, "reviewer").await;
        if response.status().as_str() != cells[column].replace('-', "403") {
            faults.push(format!("{name} answers a member with {}", response.status()));
        }
        seen.extend(markers(response).await);
    }
    faults.extend(PARTS.iter().filter(|p| !seen.contains(**p)).map(|p| format!("nobody saw {p}")));
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[tokio::test]
async fn searches_and_totals_leave_out_restricted_intents() {
    let mut scene = planted().await;
    let (member, outsider) = (key(&mut scene, "reviewer").await, key(&mut scene, "outsider").await);
    let counts = [
        ("/v1/intents?search=zebulon", "/count"),
        ("/v1/queue?search=zebulon", "/matching"),
        ("/v1/intents?run=zebulon-context", "/count"),
        ("/v1/intents?record=1", "/count"),
        ("/v1/queue/intents?rule=require_approval", "/total"),
        ("/v1/audit/entries?gate=held", "/count"),
        ("/v1/audit/entries?min_records=1", "/count"),
        ("/v1/statistics", "/rules_total"),
        ("/v1/statistics", "/decisions/held"),
    ];
    for (path, pointer) in counts {
        for (key, finds) in [(&member, true), (&outsider, false)] {
            let body = scene.api.get(path, key).await.is(200).body;
            assert_eq!(body.pointer(pointer).unwrap() != 0, finds, "{path}: {body}");
        }
    }
    for path in [
        "/v1/budgets?limit=1",
        "/v1/intents?run=zebulon-context&limit=1",
        "/v1/audit/entries?gate=held&limit=1",
    ] {
        assert_eq!(scene.api.get(path, &outsider).await.is(200).body["next"], Value::Null);
    }
    for (caller, has_leaves) in [("reviewer", true), ("outsider", false)] {
        sign(&scene.api).await;
        let export = text(get(&mut scene, "/v1/audit/export?limit=1000", caller).await).await;
        assert_eq!(export.contains("require_approval"), has_leaves, "{caller}");
    }
    let listed = scene.api.get("/v1/intents?resource=held.a", &outsider).await.is(200).body;
    assert_eq!(listed["intents"][0]["restricted"], true);
}

#[tokio::test]
async fn a_search_finds_what_the_caller_may_read() {
    let mut scene = planted().await;
    let agent = key(&mut scene, "agent").await;
    let (reviewer, api) = (key(&mut scene, "reviewer").await, &scene.api);
    let sent = ["payload", "action", "trigger", "user", "key", "metadata", "context", "revision"];
    for part in sent.into_iter().chain(["lookup", "preview", "result", "rejection"]) {
        let path = format!("/v1/intents?search=zebulon-{part}");
        assert_ne!(api.get(&path, &reviewer).await.is(200).body["count"], 0, "{part}");
        let is_of_rejected = ["revision", "rejection"].contains(&part);
        let own =
            api.get(&path, if is_of_rejected { &api.agent } else { &agent }).await.is(200).body;
        assert_eq!(own["count"] != 0, sent.contains(&part), "{part}");
    }
}

fn is_about_an_intent(row: &str) -> bool {
    let is_declared = service::operations().iter().any(|operation| {
        let route = format!("{} {}", operation.method, operation.path);
        row.split(" (").next() == Some(&route)
            && !matches!(operation.permission.scope, Scope::Namespace | Scope::Cluster)
    });
    is_declared || row.contains("standing-approvals/{id}") || row.ends_with("simulate")
}

/// `limited` is in the group, and is registered for other resources.
const MEMBERS: [&str; 3] = ["reviewer", "colleague", "limited"];

/// A scene whose intents are all restricted and full of markers, with one in each state.
async fn planted() -> Scene {
    let mut scene = Scene::new().await;
    let objects = &mut scene.objects;
    objects["outsider"] = objects["reviewer"].clone();
    objects["limited"] = objects["reviewer"].clone();
    objects["limited"]["body"]["allowed_destinations"] = json!(["crm.*"]);
    for name in ["held", "held_of_admin", "allowed", "work"] {
        objects[name]["body"] = json!({
            "resource": objects[name]["body"]["resource"],
            "payload": { "id": "<new>", "name": "zebulon-payload", "account": "zebulon-budget" },
            "action": "zebulon-action",
            "trigger": "zebulon-trigger",
            "run": "zebulon-context",
            "on_behalf_of": "zebulon-user",
            "idempotency_key": "zebulon-key-<new>",
            "metadata": { "note": "zebulon-metadata" },
            "context": { "reason": "zebulon-context" },
        });
    }
    objects["succeeded"]["body"]["result"] = json!({ "note": "zebulon-result" });
    objects["standing"]["body"]["reason"] = "zebulon-standing".into();
    objects["standing"]["body"]["where"] = "payload.name == 'zebulon-bound'".into();
    set_members(&mut scene, &MEMBERS).await;

    let api = &scene.api;
    let files = json!({ "files": "{kind: http, url: 'https://files.example', read_only: true}" });
    api.put("/v1/destinations", &api.admin, json!({ "destinations": files })).await.is(200);
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": POLICY } })).await.is(200);
    api.answer_lookups(marked_file);

    scene.fill("<succeeded.intent_id>").await;
    let revoke = json!({ "reason": "zebulon-standing" });
    act(&mut scene, "/v1/standing-approvals/<standing.id>/revoke", revoke).await;
    let id = scene.api.submit(json!({ "resource": "held.a", "payload": { "id": 1 } })).await;
    scene.kept["rejected"] = json!({ "id": id });
    let revision = json!({ "payload": { "id": 1, "name": "zebulon-revision" } });
    let revised = act(&mut scene, "/v1/intents/<rejected.id>/revise", revision).await;
    let rejection = json!({ "reason": "zebulon-rejection", "digest": revised["approval_digest"] });
    act(&mut scene, "/v1/intents/<rejected.id>/reject", rejection).await;
    preview(&mut scene).await;
    scene
}

/// Reports a preview as the executor does.
async fn preview(scene: &mut Scene) {
    let id = scene.fill("<previewed.intent_id>").await.parse().unwrap();
    let (gate, namespace) = (&scene.api.gate, NamespaceId::DEFAULT);
    let epoch = gate.take_over().await.unwrap();
    let reading = gate.next_reading(epoch, namespace, id).unwrap().unwrap();
    let before = Some(r#"{"name":"zebulon-preview"}"#.into());
    let rows = vec![TargetRow { id: "1".into(), before, ..TargetRow::default() }];
    let rows = TargetRows { rows, ..TargetRows::default() };
    let (_, digest) = gate.keep_rows(namespace, reading, 0, &rows).await.unwrap();
    let counts = DiffCounts { records: 1, ..DiffCounts::default() };
    gate.end_reading(namespace, reading, Ok(RowsRead { chunks: 1, digest, counts })).await.unwrap();
}

async fn set_members(scene: &mut Scene, names: &[&str]) {
    let mut members = Vec::new();
    for name in names {
        members.push(scene.fill(&format!("<{name}.agent_id>")).await);
    }
    scene.api.put("/v1/groups/hr", &scene.api.admin, json!({ "members": members })).await.is(200);
}

async fn key(scene: &mut Scene, caller: &str) -> String {
    scene.fill(&format!("<{caller}.apiKey>")).await
}

async fn act(scene: &mut Scene, path: &str, body: Value) -> Value {
    let (path, key) = (scene.fill(path).await, key(scene, "colleague").await);
    scene.api.post(&path, &key, body).await.is(200).body
}

async fn get(scene: &mut Scene, path: &str, caller: &str) -> Response {
    let request = bearer(Request::get(scene.fill(path).await), &key(scene, caller).await);
    scene.api.router.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap()
}

/// The parts whose markers are in an answer.
async fn markers(response: Response) -> BTreeSet<String> {
    let text = text(response).await.to_lowercase();
    let part = |rest: &str| rest.chars().skip(1).take_while(char::is_ascii_alphabetic).collect();
    text.split(MARKER).skip(1).map(part).collect()
}

/// The headers and the body, with Base64 decoded. A stream is read until it has caught up.
async fn text(response: Response) -> String {
    let mut text = format!("{:?}", response.headers());
    let is_stream = text.contains("text/event-stream");
    let mut frames = response.into_body().into_data_stream();
    while let Some(frame) = frames.next().await {
        text.push_str(&String::from_utf8_lossy(&frame.unwrap()));
        if is_stream && text.contains("event: ") {
            break;
        }
    }
    let text = text.replace("\\n", " ");
    let words = text.split(|sign: char| !sign.is_ascii_alphanumeric() && !"+/=".contains(sign));
    let decoded: Vec<_> = words.filter_map(|word| BASE64_STANDARD.decode(word).ok()).collect();
    format!("{text} {}", String::from_utf8_lossy(&decoded.join(&b' ')))
}

//! The key and the address of each submit: who sees them, what selects them, and their erasure.

use std::net::IpAddr;

use axum::Extension;
use axum::body::Body;
use axum::http::Request;
use futures::StreamExt as _;
use http_api::Peer;
use ledger::forms::audit::Term;
use ledger::forms::intents::Label;
use ledger::forms::table;
use ledger::query::{self, Direction, LeafSearch};
use serde_json::{Value, json};
use tower::ServiceExt as _;
use types::NamespaceId;

use crate::audit::signed::sign;
use crate::intents::batch::{ndjson, send};
use crate::support::{TestApi, bearer};

const AGENT: &str = "192.0.2.1";
pub(crate) const THIEF: &str = "2001:db8::bad";
const GATES: &str = "gates:
  - {name: pay, resource: pay, policies: [require_approval: always]}
  - {name: calls, resource: calls, policies: [idempotency_key: {window_seconds: 60, key: lead}]}
";

/// Makes the following requests come from this address.
pub(crate) fn call_from(api: &mut TestApi, address: &str) {
    let peer = Peer { address: address.parse().ok(), name: None };
    let routes = api.node.routes().routes();
    api.router = routes.layer(Extension(peer));
}

/// The entries of all pages of a search.
pub(crate) async fn entries(api: &TestApi, key: &str, filter: &str) -> Vec<Value> {
    let (mut all, mut cursor) = (Vec::new(), String::new());
    loop {
        let path = format!("/v1/audit/entries?limit=1000&cursor={cursor}&{filter}");
        let page = api.get(&path, key).await.is(200);
        all.extend(page.body["entries"].as_array().unwrap().iter().cloned());
        cursor = page.text("cursor").into();
        if cursor.is_empty() {
            return all;
        }
    }
}

pub(crate) async fn kinds(api: &TestApi, filter: &str) -> Vec<String> {
    let found = entries(api, &api.auditor, filter).await;
    found.iter().map(|entry| entry["event_type"].as_str().unwrap().into()).collect()
}

/// The number of leaves that the live index lists under an address.
pub(crate) fn indexed(api: &TestApi, address: &str) -> usize {
    let state = &api.log.state.read().rows;
    let index = query::label_index(state, NamespaceId::DEFAULT).unwrap().unwrap();
    let label = Label::Address(address.parse::<IpAddr>().unwrap().into());
    let (namespaces, terms) =
        (&[NamespaceId::DEFAULT], &[Term::label(&index, label.fingerprint())]);
    let order = Direction::Ascending;
    let all =
        LeafSearch { namespaces, terms, intent: None, from: 0, to: u64::MAX, order, limit: 99 };
    query::search(state, all).unwrap().entries.len()
}

/// The keys of the rows that contain the thief's address, as bytes or as text.
fn rows_with_thief(api: &TestApi) -> Vec<Vec<u8>> {
    let bytes = THIEF.parse::<std::net::Ipv6Addr>().unwrap().octets();
    let has = |row: &[u8], part: &[u8]| row.windows(part.len()).any(|window| window == part);
    let state = api.log.state.read();
    let rows =
        state.rows.0.iter().map(|(key, row)| (key, [key.as_slice(), row.as_slice()].concat()));
    let found = rows.filter(|(_, row)| has(row, &bytes) || has(row, THIEF.as_bytes()));
    found.map(|(key, _)| key.clone()).collect()
}

fn call(lead: usize) -> Value {
    json!({ "resource": "calls", "payload": { "lead": lead } })
}

/// The agent submits two intents. Then a thief with its key joins one, duplicates the other, and
/// submits a third. All are cancelled.
async fn theft(api: &mut TestApi) -> [String; 3] {
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": GATES } })).await.is(200);
    let payment = json!({ "resource": "pay", "payload": { "to": "ada" }, "join": true });
    call_from(api, AGENT);
    let (joined, duplicated) = (api.submit(payment.clone()).await, api.submit(call(0)).await);
    call_from(api, THIEF);
    assert_eq!(api.submit(payment).await, joined);
    api.post("/v1/intents", &api.agent, call(0)).await.is(409);
    let forged = [("X-Forwarded-For", AGENT)];
    let own = api.submit_with(&api.agent, &forged, &call(1)).await.is(200).text("intentId").into();
    call_from(api, "192.0.2.9");
    let ids = [joined, duplicated, own];
    for id in &ids {
        api.post(&format!("/v1/intents/{id}/cancel"), &api.admin, json!({})).await.is(200);
    }
    ids
}

#[tokio::test]
async fn an_address_selects_its_submits_however_many_there_are() {
    let mut api = TestApi::open().await;
    theft(&mut api).await;
    let of_thief = ["intent_joined", "duplicate_refused", "intent_submitted", "cancelled"];
    let mut submitted = 2;
    // A short log is scanned, a longer one uses the index, and a busy address is scanned again.
    for (batches, lines) in [(0, 0), (1, 300), (4, 500)] {
        call_from(&mut api, &format!("::ffff:{AGENT}"));
        for _ in 0..batches {
            send(&api, ndjson(&Vec::from_iter((submitted..submitted + lines).map(call)))).await;
            submitted += lines;
        }
        assert_eq!(kinds(&api, "address=2001:DB8:0::BAD").await, of_thief);
        let newest_first = format!("address={AGENT}&order=newest");
        assert_eq!(kinds(&api, &newest_first).await.len(), submitted + 2);
        assert_eq!(kinds(&api, &format!("address={THIEF}&kind=cancelled")).await.len(), 1);
        assert!(kinds(&api, "address=192.0.2.9").await.is_empty());
    }
}

#[tokio::test]
async fn a_key_selects_its_submits_also_about_other_agents_intents() {
    let mut api = TestApi::open().await;
    theft(&mut api).await;
    let (_, other) = api.register("other-bot", "agent").await;
    api.submit(call(7)).await;
    api.post("/v1/intents", &other, call(7)).await.is(409);
    let registered = entries(&api, &api.auditor, "kind=agent_registered").await;
    let filter =
        |entry: &Value| format!("key_id={}", entry["metadata"]["key_id"].as_str().unwrap());
    assert_eq!(kinds(&api, &filter(registered.last().unwrap())).await, ["duplicate_refused"]);
    let of_agent = entries(&api, &api.reviewer, &filter(&registered[0])).await;
    assert_eq!(of_agent.len(), 9);
    assert!(
        of_agent.iter().all(|one| one["submitted_with"] == registered[0]["metadata"]["key_id"])
    );

    for (field, value) in [("key_id", other.as_str()), ("address", "192.0.2.0/24"), ("node", "x")] {
        let refused = api.get(&format!("/v1/audit/entries?{field}={value}"), &api.admin).await;
        assert_eq!((refused.status, refused.text("field")), (400, field));
        assert!(!refused.body.to_string().contains(&other));
    }
}

#[tokio::test]
async fn only_admins_and_auditors_see_or_select_addresses() {
    let mut api = TestApi::open().await;
    let [.., id] = theft(&mut api).await;
    sign(&api).await;
    for (key, sees) in [(&api.admin, true), (&api.auditor, true), (&api.reviewer, false)] {
        let page = api.get("/v1/audit/entries?titles=true", key).await.is(200);
        assert_eq!(page.body.to_string().contains(THIEF), sees);
        let request = bearer(Request::get("/v1/audit/stream?from=0"), key).body(Body::empty());
        let stream = api.router.clone().oneshot(request.unwrap()).await.unwrap();
        let events = stream.into_body().into_data_stream().next().await.unwrap().unwrap();
        let events = str::from_utf8(&events).unwrap();
        assert_eq!((events.contains(&id), events.contains(THIEF)), (true, sees));
    }
    for route in ["entries", "stream"] {
        api.get(&format!("/v1/audit/{route}?address={THIEF}"), &api.reviewer).await.is(403);
    }
    for view in ["", "/audit", "/decision", "/receipt?disclose=true"] {
        let shown = api.get(&format!("/v1/intents/{id}{view}"), &api.admin).await.is(200);
        assert!(!shown.body.to_string().contains(THIEF), "{view}");
    }
}

#[tokio::test]
async fn addresses_are_in_no_leaf_or_key_and_a_redaction_erases_them() {
    let mut api = TestApi::open().await;
    let ids = theft(&mut api).await;
    let tables = Vec::from_iter(rows_with_thief(&api).iter().map(|key| key[4]));
    let erasable = [table::Table::Contents as u8, table::Table::LeafDetails as u8];
    assert!(tables.len() == 3 && tables.iter().all(|one| erasable.contains(one)), "{tables:?}");
    assert_eq!((indexed(&api, THIEF), indexed(&api, AGENT)), (3, 2));

    call_from(&mut api, THIEF);
    let once = json!({ "resource": "calls", "payload": { "lead": 2 }, "idempotency_key": "once" });
    let last = api.submit(once.clone()).await;
    api.post(&format!("/v1/intents/{last}/cancel"), &api.admin, json!({})).await.is(200);
    for id in ids.iter().chain([&last]) {
        let reason = json!({ "reason": "asked" });
        api.post(&format!("/v1/intents/{id}/redact"), &api.admin, reason).await.is(200);
    }
    // A duplicate of an erased intent leaves no address either.
    api.post("/v1/intents", &api.agent, once).await.is(409);
    assert!(rows_with_thief(&api).is_empty());
    assert_eq!((indexed(&api, THIEF), indexed(&api, AGENT)), (0, 0));
    let submits = entries(&api, &api.admin, "kind=proposed,intent_joined,duplicate_refused").await;
    assert_eq!(submits.len(), 7);
    for entry in submits {
        assert!(entry["submitted_with"].is_string() && entry["submitted_from"].is_null());
    }
}

//! Deciding together over HTTP: the queue, decisions on many, groups, standing approvals and
//! delegations.

mod amounts;
mod bounds;
mod confirmations;
mod delegates;
mod grants;
mod leavers;
mod meanings;
mod named;
mod office;
mod queue;
mod rule_approvers;
mod runs;
mod targets;

use serde_json::{Value, json};

use crate::support::{TestApi, TestResponse};

fn gates(rule: &str) -> Value {
    let gates = format!(
        "gates:\n- name: crm\n  resource: crm.*\n  policies:\n  - require_approval_over: 1\n  \
         - require_approval_if_clears: {{over: 0}}\n  - require_approvals: {rule}\n"
    );
    json!({ "policies": { "gates": gates } })
}

async fn policed(rule: &str) -> TestApi {
    let api = TestApi::open().await;
    api.put("/v1/policies", &api.admin, gates(rule)).await.is(200);
    api
}

/// Sets one field of two records, the first of which has this id.
fn update(first: u64, field: &str, value: &str) -> Value {
    let record = |id| json!({ "id": id, "set": { field: value }, "before": { field: "old" } });
    let records = [record(first), record(first + 1)];
    json!({ "resource": "crm.contacts", "payload": { "records": records } })
}

fn list<'v>(body: &'v Value, name: &str) -> &'v [Value] {
    body[name].as_array().unwrap()
}

/// An intent as a decision names it.
async fn seen(api: &TestApi, id: &str) -> Value {
    let intent = api.get(&format!("/v1/intents/{id}"), &api.auditor).await.is(200);
    json!({ "id": id, "digest": intent.text("approval_digest") })
}

async fn decide(api: &TestApi, decision: &str, intents: &[Value]) -> TestResponse {
    let body = json!({ "decision": decision, "intents": intents });
    api.post("/v1/decisions", &api.reviewer, body).await
}

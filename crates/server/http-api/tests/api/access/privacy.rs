//! Where restricted intents meet revisions, notifications, simulations and the audit log.

use std::sync::atomic::Ordering;

use gate::Target;
use serde_json::{Value, json};
use types::{LogTime, NamespaceId};

use super::markers::marked_file;
use crate::audit::signed::sign;
use crate::support::TestApi;

const POLICY: &str = "gates:
  - {name: pay, resource: pay, policies: [require_approval: always]}
  - name: staff
    resource: pay
    when: payload.to == 'staff'
    visible_to: [hr]
    policies: [budgets: [{name: total, sum: payload.amount, max: 9000, within: 1h}]]
";

/// Returns the key of a member of `hr`. The usual reviewer is none.
async fn restricted() -> (TestApi, String) {
    let api = TestApi::open().await;
    let (id, key) = api.register("hana", "reviewer").await;
    api.put("/v1/groups/hr", &api.admin, json!({ "members": [id] })).await.is(200);
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": POLICY } })).await.is(200);
    (api, key)
}

fn payment(to: &str) -> Value {
    json!({ "resource": "pay", "payload": { "to": to, "amount": 7531 } })
}

async fn submit(api: &TestApi, to: &str) -> String {
    format!("/v1/intents/{}", api.submit(payment(to)).await)
}

#[tokio::test]
async fn visible_to_needs_its_groups() {
    let api = TestApi::open().await;
    let got = api.put("/v1/policies", &api.admin, json!({ "policies": { "g": POLICY } })).await;
    assert!(
        got.status >= 400 && got.body.to_string().contains("no group is named"),
        "{}",
        got.body
    );
}

#[tokio::test]
async fn a_revised_intent_stays_restricted_with_the_reason_for_its_rejection() {
    let (api, hana) = restricted().await;
    let first = submit(&api, "staff").await;
    let revision = json!({ "payload": payment("vendor")["payload"] });
    let revised = api.post(&format!("{first}/revise"), &hana, revision).await.is(200);
    assert_eq!(api.get(&first, &api.reviewer).await.is(403).text("error"), "intent_restricted");
    let rejection = json!({ "reason": "on leave", "digest": revised.text("approval_digest") });
    api.post(&format!("{first}/reject"), &hana, rejection).await.is(200);

    let second = submit(&api, "vendor").await;
    for (key, reason) in [(&hana, json!("on leave")), (&api.reviewer, Value::Null)] {
        let shown = api.get(&second, key).await.is(200).body;
        assert_eq!(shown["rejected_before"].get("reason"), Some(&reason));
    }
}

#[tokio::test]
async fn a_payload_that_breaks_its_schema_is_restricted() {
    let (api, hana) = restricted().await;
    let gates = format!("{POLICY}resources: {{pay: {{schema: {{required: [iban]}}}}}}");
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": gates } })).await.is(200);
    let intent = submit(&api, "staff").await;
    assert_eq!(api.get(&intent, &hana).await.is(200).text("phase"), "blocked");
    api.get(&intent, &api.reviewer).await.is(403);
}

#[tokio::test]
async fn a_simulation_does_not_reveal_a_restricted_budget() {
    let (api, hana) = restricted().await;
    api.post(&format!("{}/approve", submit(&api, "staff").await), &hana, json!({})).await.is(200);
    let (path, mut own) = ("/v1/policies/simulate", payment("staff"));
    api.post(path, &api.reviewer, payment("staff")).await.is(403);
    api.post(path, &api.reviewer, payment("vendor")).await.is(200);
    own["policies"] = json!({ "gates": POLICY.replace("visible_to: [hr]", "") });
    for (key, sees_total) in [(&api.auditor, true), (&api.reviewer, false)] {
        let answer = api.post(path, key, own.clone()).await.is(200).body;
        assert_eq!(answer.to_string().contains("7531 used"), sees_total, "{answer}");
    }
}

#[tokio::test]
async fn an_auditor_of_other_resources_cannot_read_everything() {
    let (api, _) = restricted().await;
    let auditor = json!({ "name": "al", "role": "auditor", "allowed_destinations": ["crm.*"] });
    let auditor = api.post("/v1/agents/register", &api.admin, auditor).await.is(201);
    let (key, backtest) = (auditor.text("apiKey"), json!({ "policies": { "gates": POLICY } }));
    api.get(&submit(&api, "vendor").await, key).await.is(403);
    api.post("/v1/policies/backtest", key, backtest).await.is(403);
    api.get("/v1/audit/log/tile/entries/000.p/1", key).await.is(403);
}

#[tokio::test]
async fn only_the_channels_of_admitted_groups_get_the_content() {
    let (api, hana) = restricted().await;
    let url = "https://chat.example";
    let channel = |more: &str| {
        format!("{{kind: slack, url: '{url}', events: [held], show_values: true{more}}}")
    };
    api.put("/v1/groups/it", &api.admin, json!({ "claims": ["it"] })).await.is(200);
    let channels = json!({
        "all": channel(""), "hr": channel(", groups: [hr]"), "both": channel(", groups: [hr, it]"),
    });
    api.put("/v1/channels", &api.admin, json!({ "channels": channels })).await.is(200);
    let id = api.submit(payment("staff")).await;
    let with_content = || {
        let due = api.gate.deliveries_due(LogTime(0), 10).unwrap();
        let mut names = Vec::new();
        for (_, _, delivery) in &due {
            let one = api.gate.dispatch(NamespaceId::DEFAULT, *delivery).unwrap().unwrap();
            let has_values = api.gate.values_for(&one).unwrap().is_some();
            if has_values || one.row.reason.is_some() || !one.reasons.is_empty() {
                names.push(match one.to {
                    Some(Target::Channel(channel)) => channel.name,
                    _ => "webhook".into(),
                });
            }
        }
        format!("{} of {}", names.join(" and "), due.len())
    };
    assert_eq!(with_content(), "hr of 3");

    api.post("/v1/webhooks/register", &hana, json!({ "intentId": id, "url": url })).await.is(200);
    api.post(&format!("/v1/intents/{id}/reject"), &hana, json!({})).await.is(200);
    assert_eq!(with_content(), "hr and webhook of 4");
    api.put("/v1/groups/hr", &api.admin, json!({ "claims": ["hr"] })).await.is(200);
    assert_eq!(with_content(), "hr of 4");
}

#[tokio::test]
async fn disclosures_are_recorded_once() {
    let (api, hana) = restricted().await;
    let (staff, vendor) = (submit(&api, "staff").await, submit(&api, "vendor").await);
    let reads = [
        (staff.clone(), &api.agent),
        (staff.clone(), &hana),
        (format!("{staff}/diff"), &hana),
        (format!("{staff}/audit"), &api.auditor),
        (format!("{vendor}/receipt"), &hana),
        (format!("{vendor}/receipt?disclose=true"), &api.reviewer),
        ("/v1/audit/export".into(), &api.auditor),
        ("/v1/audit/export?from=1".into(), &api.auditor),
    ];
    for (path, key) in reads {
        sign(&api).await;
        api.get(&path, key).await.is(200);
    }
    let path = "/v1/audit/entries?kind=intent_opened,receipt_disclosed,audit_exported";
    let found = api.get(path, &api.auditor).await.is(200).body;
    let entries = found["entries"].as_array().unwrap().iter();
    let entries: Value = entries.map(|one| json!([one["actor"], one["event_type"]])).collect();
    let expected = json!([
        ["hana", "intent_opened"],
        ["otto", "intent_opened"],
        ["rita", "receipt_disclosed"],
        ["otto", "audit_exported"],
    ]);
    assert_eq!(entries, expected);

    sign(&api).await;
    api.log.alone.store(true, Ordering::SeqCst);
    api.get(&format!("{staff}?consistency=stale"), &api.admin).await.is(503);
    api.get("/v1/audit/export?consistency=stale", &api.admin).await.is(200);
}

/// Returns the warnings as text.
async fn apply(api: &TestApi, gates: &str) -> String {
    let applied = api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": gates } }));
    applied.await.is(200).body["warnings"].to_string()
}

const REMEMBERING: &str = "
lookups: {file: {destination: files, path: '/{payload.to}'}}
gates:
  - {name: pay, resource: pay, policies: [budgets: [{name: shared, max: 1, within: 1h}]]}
  - name: staff
    resource: pay
    when: payload.to == 'staff'
    visible_to: [hr]
    policies: [require_approval_when: lookup.file.note == 'none']
  - name: crm
    resource: crm
    policies:
      - hold_after: {resource: 'p*', same: payload.to, within: 1h}
      - budgets: [{name: open, sum: payload.amount, max: 1, within: 1h}]
";

#[tokio::test]
async fn simulations_by_agents_and_outsiders_read_nothing_restricted() {
    let (api, hana) = restricted().await;
    let files = json!({ "files": "{kind: http, url: 'https://files.example', read_only: true}" });
    api.put("/v1/destinations", &api.admin, json!({ "destinations": files })).await.is(200);
    api.answer_lookups(marked_file);
    apply(&api, REMEMBERING).await;
    submit(&api, "staff").await;
    let contact = json!({ "resource": "crm", "payload": payment("staff")["payload"] });
    let simulate = async |key: &str, intent: Value| {
        api.post("/v1/policies/simulate", key, intent).await.is(200).body.to_string()
    };
    for (key, is_member) in [(&hana, true), (&api.reviewer, false), (&api.agent, false)] {
        let answer = simulate(key, payment("vendor")).await;
        assert_eq!(answer.contains("Budget `shared`"), is_member, "{answer}");
        let answer = simulate(key, contact.clone()).await;
        assert_eq!(answer.contains("hold_after"), is_member, "{answer}");
        assert_eq!(answer.contains("may count restricted"), !is_member, "{answer}");
        assert!(answer.contains("Budget `open`"), "{answer}");
    }
    for (key, is_member) in [(&hana, true), (&api.agent, false)] {
        let answer = simulate(key, payment("staff")).await;
        assert_eq!(answer.contains("Budget `shared`"), is_member, "{answer}");
        assert_eq!(answer.contains("look-ups were not read"), !is_member, "{answer}");
    }
}

#[tokio::test]
async fn apply_warns_when_a_restriction_ends() {
    let (api, _) = restricted().await;
    let cases = [
        ("visible_to: [hr]", "", Some("older than the key")),
        ("name: staff", "name: team", Some("groups of `team`, so if it is the same gate")),
        ("name: staff", "name: team\n    formerly: staff", None),
    ];
    for (old, new, expected) in cases {
        let warnings = apply(&api, &POLICY.replace(old, new)).await;
        assert_eq!(
            warnings.contains(expected.unwrap_or("visible_to")),
            expected.is_some(),
            "{warnings}"
        );
        apply(&api, POLICY).await;
    }
}

#[tokio::test]
async fn a_limited_reviewer_stops_anything_and_resumes_only_their_resources() {
    let api = TestApi::open().await;
    let register = async |name: &str, role: &str, allowed: &[&str]| {
        let body = json!({ "name": name, "role": role, "allowed_destinations": allowed });
        api.post("/v1/agents/register", &api.admin, body).await.is(201)
    };
    let sam = register("sam", "reviewer", &["crm.*"]).await;
    let narrow = register("narrow", "agent", &["crm.deals"]).await;
    let wide = register("wide", "agent", &[]).await;
    let key = sam.text("apiKey");
    let cases = [
        ("resource", "crm.d*", 200),
        ("resource", "c*", 403),
        ("destination", "pay", 403),
        ("environment", "production", 403),
        ("agent", narrow.text("agent_id"), 200),
        ("agent", wide.text("agent_id"), 403),
    ];
    for (scope, name, status) in cases {
        let freeze = json!({ "scope": scope, "match": name, "reason": "outage" });
        let frozen = api.put("/v1/freezes", key, freeze).await.is(201);
        let path = format!("/v1/freezes/{}/unfreeze", frozen.text("id"));
        api.post(&path, key, json!({})).await.is(status);
        if scope == "agent" {
            api.post(&format!("/v1/agents/{name}/suspend"), key, json!({})).await.is(200);
            api.post(&format!("/v1/agents/{name}/resume"), key, json!({})).await.is(status);
        }
    }
}

#[tokio::test]
async fn only_a_member_revises_an_intent_into_a_restricted_gate() {
    let (api, hana) = restricted().await;
    let path = format!("{}/revise", submit(&api, "vendor").await);
    let revision = json!({ "payload": payment("staff")["payload"] });
    let refused = api.post(&path, &api.reviewer, revision.clone()).await.is(403);
    assert!(refused.text("message").contains("would be restricted"), "{}", refused.body);
    api.post(&path, &hana, revision).await.is(200);
}

#[tokio::test]
async fn a_reviewer_has_no_access_as_a_submitter() {
    let (api, _) = restricted().await;
    let (id, key) = api.register("ada", "admin").await;
    let submitted = api.post("/v1/intents", &key, payment("staff")).await;
    let path = format!("/v1/intents/{}", submitted.text("intent_id"));
    let role = json!({ "role": "reviewer" });
    api.post(&format!("/v1/agents/{id}/role"), &api.admin, role).await.is(200);
    api.get(&path, &key).await.is(403);
}

#[tokio::test]
async fn outsiders_are_not_told_that_restricted_intents_are_absent() {
    let (api, hana) = restricted().await;
    let unused = "  - {name: idle, resource: idle, policies: [require_approval: always]}";
    apply(&api, &format!("{POLICY}{unused}")).await;
    let id = api.submit(payment("staff")).await;
    submit(&api, "vendor").await;
    for (key, status, hidden) in [(&hana, 200, Value::Null), (&api.reviewer, 403, json!(1))] {
        api.get(&format!("/v1/audit/entries?intent={id}"), key).await.is(status);
        assert_eq!(api.get("/v1/metrics", key).await.is(200).body["restricted"], hidden);
        let rules = api.get("/v1/policy-rules?unmatched=true", key).await.is(200).body;
        let notes = rules["unmatched"].to_string();
        assert!(notes.contains("`idle`") && !notes.contains("`staff`"), "{notes}");
    }
}

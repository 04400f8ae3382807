//! Plants secret values in a database, and calls every operation of the API with an agent's key.

use serde_json::{Value, json};
use test_support::effects::restoring::{Scene, destination, ended, roll_back, set_policy, write};
use test_support::effects::withheld::{Caller, SCHEMA, call_everything, has_secret};

use crate::support::node::{Node, eventually};

const POLICY: &str = "
lookups: {person: {destination: crm.staff, id: payload.person}}
gates:
  - {name: sql, resource: crm.sql, policies: [require_approval: always]}
  - name: staff
    resource: crm.staff
    policies:
      - require_approval_if_changes_over: {percent: 50, fields: [salary]}
      - require_approval_when: rollback && record.id == '3'
  - name: advances
    resource: pay.advance
    policies:
      - budgets: [{name: salary, sum: payload.amount, max: lookup.person.salary, within: 1h}]
";

#[tokio::test(flavor = "multi_thread")]
async fn no_operation_shows_an_agent_a_value_of_the_target() {
    let scene = Scene::start(Node::start, SCHEMA).await;
    let (node, staff) = (&scene.node, destination(&scene.server, "staff"));
    node.put("destinations", "crm.staff", &staff).await;
    set_policy(&node.admin, POLICY).await;
    let [reviewer, agent] = node.keys.clone().map(|key| Caller::new(node, key));
    let set = |id: u8, set: Value| json!([{ "id": id, "set": set }]);
    let advance = json!({
        "resource": "pay.advance", "payload": { "person": 1, "amount": 99_000_000 },
    });
    let mut answers = Vec::new();
    for path in ["/v1/intents", "/v1/policies/simulate"] {
        answers.push(agent.call("POST", path, &advance).await);
    }
    assert!(answers.iter().all(|text| text.contains("`salary` is exceeded; ")), "{answers:?}");

    let mut ids = vec![node.submit("pay.advance", advance["payload"].clone()).await];
    for sql in ["DELETE FROM staff WHERE id = 1", "UPDATE staff SET grade = salary WHERE id = 1"] {
        ids.push(previewed(node, "crm.sql", json!({ "sql": sql })).await);
    }
    for records in [set(1, json!({ "salary": 1 })), json!([{ "id": 1, "op": "delete" }])] {
        ids.push(previewed(node, "crm.staff", json!({ "records": records })).await);
    }
    let cast = json!({ "sql": "DELETE FROM staff WHERE token::int = 1" });
    let cast = node.submit("crm.sql", cast).await;
    node.in_phase(&cast, "blocked").await;
    let raised = node.submit("crm.staff", json!({ "records": set(2, json!({ "grade": 13 })) }));
    let raised = raised.await;
    node.in_phase(&raised, "failed").await;
    for (id, code) in [(&cast, "22P02"), (&raised, "P0001")] {
        let shown = node.agent.intent(id).await.unwrap().body.to_string();
        assert!(shown.contains(&format!("PostgreSQL error {code}\"")), "{shown}");
    }
    let insert = json!([{ "id": 10, "op": "insert", "set": { "grade": 1 } }]);
    let convert = set(4, json!({ "grade": 14, "token": "new" }));
    ids.extend([cast, raised, write(&node.agent, "crm.staff", insert).await]);
    ids.push(write(&node.agent, "crm.staff", convert).await);

    // The first rollback is held, and the second runs when the agent asks for its order.
    let mut overwrites = Vec::new();
    for id in ["3", "5"] {
        let records = json!([{ "id": id, "set": { "token": "new" } }]);
        overwrites.push(write(&node.agent, "crm.staff", records).await);
    }
    node.put("destinations", "crm.staff", &format!("{staff}execute: on_request\n")).await;
    let path = format!("/v1/intents/{}/rollback", overwrites[0]);
    answers.push(agent.call("POST", &path, &json!({})).await);
    let held = node.agent.intent(&overwrites[0]).await.unwrap().body["auditTrail"].take();
    let held = held.as_array().unwrap().iter().find_map(|one| one["metadata"]["rollback"].as_str());
    let restored = roll_back(&node.agent, &overwrites[1]).await;
    node.in_phase(&restored, "allowed").await;
    let path = format!("/v1/intents/{restored}/execute");
    answers.push(agent.call("POST", &path, &json!({})).await);
    assert_eq!(ended(&node.agent, &restored).await["rollback_result"]["restored"], 1);
    ids.extend([held.unwrap().to_owned(), restored]);

    let auditor = json!({ "name": "otto", "role": "auditor" });
    let auditor = node.admin.post(&["v1", "agents", "register"], &auditor).await.unwrap();
    let auditor = Caller::new(node, auditor.text("apiKey").unwrap().to_owned());
    for (role, person) in [("a reviewer", &reviewer), ("an auditor", &auditor)] {
        for id in &ids {
            let mut seen = String::new();
            for part in ["", "/diff"] {
                seen += &person.call("GET", &format!("/v1/intents/{id}{part}"), &json!({})).await;
            }
            assert!(has_secret(&seen), "{role} sees no secret in {seen}");
        }
    }
    let path = format!("/v1/intents/{}/diff?summary=true", ids[3]);
    let diff = agent.call("GET", &path, &json!({})).await;
    assert!(diff.contains(r#""changed_fields":1"#), "{diff}");
    let printed = node.qgate(&agent.key, &["intent", "diff", &ids[3]]);
    let printed = String::from_utf8_lossy(&printed.stdout);
    assert!(printed.contains("only reviewers, auditors and admins see the values"), "{printed}");
    let found = agent.call("GET", "/v1/intents?search=zebulon", &json!({})).await;
    assert!(found.contains(r#""count":0"#), "{found}");

    answers.extend(call_everything(node, &agent, ids).await);
    answers.retain(|text| has_secret(text));
    assert!(answers.is_empty(), "{}", answers.join("\n\n"));
}

/// Submits an intent, and returns its id once the target has been read for it.
async fn previewed(node: &Node, resource: &str, payload: Value) -> String {
    let id = node.submit(resource, payload).await;
    eventually("the target was read", || async {
        let intent = node.agent.intent(&id).await.ok()?.body;
        (intent["preview"]["state"] == "observed").then_some(())
    })
    .await;
    id
}

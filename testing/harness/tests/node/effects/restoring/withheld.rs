//! Plants secret values in a database, and looks for them in errors, webhooks and streams.

use harness::Node;
use serde_json::json;
use test_support::effects::restoring::{Scene, destination, set_policy};
use test_support::effects::withheld::{Caller, SCHEMA, call_everything, has_secret};
use test_support::target::Target;

/// Rules that block with a message that quotes a salary: a name, the rule, and what an agent gets.
const BLOCKING_RULES: [(&str, &str, &str); 2] = [
    (
        "budget",
        "budgets: [{name: pay, sum: 'has(record.before) ? record.before.salary : 0', max: 100, \
         within: 1h, over: block}]",
        "Budget `pay` is exceeded; this is more than the whole budget",
    ),
    (
        "field",
        "field_checks: [{path: 'records[0].before.salary', max: 100}]",
        "A rule blocks it; reviewers see its message",
    ),
];

#[tokio::test]
async fn an_agent_gets_the_constraint_that_it_broke_and_the_whole_error_in_its_sql() {
    let scene = Scene::start(Node::start, SCHEMA).await;
    for (sql, phase, expected) in [
        ("UPDATE staff SET salary = 0 WHERE id = 1", "failed", "23514 in the constraint `paid`\""),
        ("UPDATE staff SET wage = 0 WHERE id = 1", "blocked", r#"column \"wage\" of relation"#),
    ] {
        let id = scene.node.submit("crm.sql", json!({ "sql": sql })).await;
        scene.node.in_phase(&id, phase).await;
        let shown = scene.node.agent.intent(&id).await.unwrap().body.to_string();
        assert!(shown.contains(expected), "{shown}");
    }
}

#[tokio::test]
async fn a_webhook_gets_only_the_code_of_a_database_error() {
    let (scene, mut hook) = (Scene::start(Node::start, SCHEMA).await, Target::start().await);
    // The preview waits for the lock, so the webhook is registered before the statement is blocked.
    scene.person_runs("BEGIN; LOCK staff").await;
    let cast = json!({ "sql": "DELETE FROM staff WHERE token::int = 1" });
    let id = scene.node.submit("crm.sql", cast).await;
    let webhook = json!({ "intentId": id, "url": hook.url("/hook") });
    scene.node.agent.post(&["v1", "webhooks", "register"], &webhook).await.unwrap();
    scene.person_runs("COMMIT").await;
    let reason = hook.next().await.json()["reason"].take();
    assert_eq!(reason, "The statement cannot run: PostgreSQL error 22P02");
}

#[tokio::test]
async fn a_block_after_a_preview_shows_no_value_to_a_webhook_a_stream_or_a_repeat() {
    let (scene, mut hook) = (Scene::start(Node::start, SCHEMA).await, Target::start().await);
    let (node, mut ids, mut answers) = (&scene.node, Vec::new(), Vec::new());
    node.put("destinations", "crm.staff", &destination(&scene.server, "staff")).await;
    let [reviewer, agent] = node.keys.clone().map(|key| Caller::new(node, key));
    let stream = agent.http.get(format!("{}/v1/changes/stream", agent.url));
    let mut stream = stream.bearer_auth(&agent.key).send().await.unwrap();
    let records = json!([{ "id": 1, "set": { "salary": 1 } }]);
    let request = json!({ "resource": "crm.staff", "payload": { "records": records } });
    for (key, rule, told) in BLOCKING_RULES {
        let rules = format!("require_approval_if_changes_over: {{percent: 50}}, {rule}");
        let policy = format!("gates: [{{name: staff, resource: crm.staff, policies: [{rules}]}}]");
        set_policy(&node.admin, &policy).await;
        // The preview waits for the lock, so the webhook is registered before the block.
        scene.person_runs("BEGIN; LOCK staff").await;
        let id = node.agent.submit(&request, Some(key)).await.unwrap().id;
        let webhook = json!({ "intentId": id, "url": hook.url("/hook") });
        node.agent.post(&["v1", "webhooks", "register"], &webhook).await.unwrap();
        scene.person_runs("COMMIT").await;
        let called = hook.next().await;
        assert_eq!(called.json()["reason"], told);
        answers.push(called.body.clone());
        called.answer(200, "{}").await;

        let seen = reviewer.call("GET", &format!("/v1/intents/{id}"), &json!({})).await;
        assert!(has_secret(&seen), "a reviewer sees no secret in {seen}");
        let repeat = node.agent.submit(&request, Some(key)).await.unwrap();
        assert_eq!(repeat.id, id);
        answers.push(repeat.answer.body.to_string());
        let mut events = String::new();
        while !events.lines().any(|line| line.contains(&id) && line.contains("blocked")) {
            events += &String::from_utf8_lossy(&stream.chunk().await.unwrap().unwrap());
        }
        answers.push(events);
        ids.push(id);
    }
    answers.extend(call_everything(node, &agent, ids).await);
    answers.retain(|text| has_secret(text));
    assert!(answers.is_empty(), "{}", answers.join("\n\n"));
}

//! Plants secret values in a database, and calls every operation of the API with an agent's key.

use serde_json::{Value, json};

use super::{Scene, destination, ended, roll_back, set_policy, write};
use crate::support::node::{Node, eventually};
use crate::support::target::Target;

/// Every token begins with the first, and the second is everybody's salary.
const SECRETS: [&str; 2] = ["zebulon", "76543219"];

const SCHEMA: &str = "
CREATE TABLE staff (
    id int PRIMARY KEY, grade int, salary int DEFAULT 76543219,
    token text DEFAULT 'zebulon', CONSTRAINT paid CHECK (salary > 0)
);
INSERT INTO staff (id) SELECT generate_series(1, 9);
CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF new.grade = 13 THEN RAISE 'not for %', old.token; END IF;
    IF new.grade = 14 THEN new.token = old.token || new.token; END IF;
    RETURN new; END $$;
CREATE TRIGGER guard BEFORE UPDATE ON staff FOR EACH ROW EXECUTE FUNCTION guard()";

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

/// The options of reads that show more than the plain request.
const QUERIES: [&str; 4] = ["", "?summary=true&preview=1", "?disclose=true", "?after=0"];

#[tokio::test(flavor = "multi_thread")]
async fn no_operation_shows_an_agent_a_value_of_the_target() {
    let scene = Scene::start(SCHEMA).await;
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

    for id in &ids {
        let mut seen = String::new();
        for part in ["", "/diff"] {
            seen += &reviewer.call("GET", &format!("/v1/intents/{id}{part}"), &json!({})).await;
        }
        assert!(has_secret(&seen), "a reviewer sees no secret in {seen}");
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

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_gets_the_constraint_that_it_broke_and_the_whole_error_in_its_sql() {
    let scene = Scene::start(SCHEMA).await;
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

#[tokio::test(flavor = "multi_thread")]
async fn a_webhook_gets_only_the_code_of_a_database_error() {
    let (scene, mut hook) = (Scene::start(SCHEMA).await, Target::start().await);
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

#[tokio::test(flavor = "multi_thread")]
async fn a_block_after_a_preview_shows_no_value_to_a_webhook_a_stream_or_a_repeat() {
    let (scene, mut hook) = (Scene::start(SCHEMA).await, Target::start().await);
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

/// The answers of all operations for these intents and their orders. Reads come first.
async fn call_everything(node: &Node, agent: &Caller, mut ids: Vec<String>) -> Vec<String> {
    for id in ids.clone() {
        let intent = node.agent.intent(&id).await.unwrap().body;
        ids.extend(intent["execution_id"].as_str().map(str::to_owned));
    }
    let document = node.agent.get(&["openapi.json"]).await.unwrap().body;
    let mut answers = Vec::new();
    for method in ["GET", "POST", "PUT", "DELETE"] {
        let queries = if method == "GET" { &QUERIES[..] } else { &QUERIES[..1] };
        for (path, methods) in document["paths"].as_object().unwrap() {
            let is_served = methods.get(method.to_lowercase()).is_some();
            let ids = if path.contains("{id}") { &ids[..] } else { &ids[..1] };
            for id in ids.iter().filter(|_| is_served) {
                let path = path.replace("{id}", id).replace("{revision}", "1");
                for query in queries {
                    let path = format!("{path}{query}");
                    answers.push(agent.call(method, &path, &json!({})).await);
                }
            }
        }
    }
    answers
}

/// Sends any request with one key.
struct Caller {
    http: reqwest::Client,
    url: String,
    key: String,
}

impl Caller {
    fn new(node: &Node, key: String) -> Self {
        let http = client::TlsFiles::default().transport(false).unwrap().build().unwrap();
        Self { http, url: node.http.clone(), key }
    }

    /// Returns the request's route with its answer.
    async fn call(&self, method: &str, path: &str, body: &Value) -> String {
        let request = self.http.request(method.parse().unwrap(), format!("{}{path}", self.url));
        let request = if method == "GET" { request } else { request.json(body) };
        let mut answer = request.bearer_auth(&self.key).send().await.unwrap();
        assert_ne!(answer.status(), 429, "{method} {path}");
        let route = path.split('?').next().unwrap();
        // A stream does not end, and begins with what has happened so far.
        let bytes = match route.ends_with("/stream") {
            true => answer.chunk().await.unwrap().unwrap_or_default(),
            false => answer.bytes().await.unwrap(),
        };
        format!("{method} {route}: {}", String::from_utf8_lossy(&bytes))
    }
}

fn has_secret(text: &str) -> bool {
    SECRETS.iter().any(|secret| text.contains(secret))
}

//! Guarded calls while nodes fail: two processes submit each one with a claim, under one key or
//! under two. People revise some of them after a first approval.
//!
//! Invariant: a run without them draws no random number here.

use std::time::Duration;

use checker::guarded::{GuardedAnswer, GuardedCall};
use checker::questions::WorkerBehaviour;
use futures::future::join;
use rand::RngExt as _;
use serde_json::{Value, json};

use crate::cluster::{Cluster, Keys};
use crate::http::{AGAIN, Question, SimResponse};
use crate::jobs;

/// Smaller seeds have no guarded calls: they are the recorded runs of the other planted bugs.
const FIRST_SEED: u64 = 3_000;
/// Policy allows the first and holds the second. No destination or worker serves them.
const ALLOWED: &str = "jobs.tool";
const HELD: &str = "crm.tool";

/// Whether the run of a seed has guarded calls.
pub(crate) fn are_in_run(seed: u64) -> bool {
    seed >= FIRST_SEED && seed % 4 == 1
}

/// Makes one call after the other until the faults are over.
pub(crate) async fn run(cluster: &Cluster, keys: &Keys) {
    let (mut numbers, mut turn) = (cluster.numbers(), 0_u64);
    while !cluster.is_over() {
        tokio::time::sleep(Duration::from_millis(numbers.random_range(1..200))).await;
        turn += 1;
        let (name, is_held) = (format!("g{turn}"), turn.is_multiple_of(3));
        let (sent, resource) = (json!({ "call": name }), if is_held { HELD } else { ALLOWED });
        let body = json!({ "resource": resource, "payload": sent, "join": true });
        let process = |number: u64| {
            let key = format!("{name}-{}", number * (turn % 2));
            submit(cluster, keys, (key, format!("nonce-of-{name}-process-{number}")), &body)
        };
        let answers: [Value; 2] = join(process(0), process(1)).await.into();
        let revised = is_held.then(|| json!({ "call": name, "revised": true }));
        let call = GuardedCall {
            sent: sent.to_string(),
            revised: revised.as_ref().map(Value::to_string),
            answers: answers.each_ref().map(|answer| GuardedAnswer {
                intent: answer["intent_id"].as_str().unwrap_or_default().to_owned(),
                has_order: answer["order"].is_object(),
            }),
        };
        // A second intent might never be carried out, and the end of the run would wait for it.
        call.check_answers().unwrap_or_else(|why| panic!("{why}"));
        if let Some(payload) = revised {
            revise_and_approve(cluster, keys, call.intent(), payload).await;
        }
        let mut orders: Vec<Value> =
            answers.iter().filter_map(|it| it.get("order")).cloned().collect();
        cluster.count(|counts| counts.claimed += orders.len() as u64);
        if orders.is_empty() {
            orders.push(execute(cluster, keys, call.intent()).await);
        }
        for order in &orders {
            jobs::carry_out(cluster, &mut numbers, order, WorkerBehaviour::Done).await;
        }
        cluster.guarded.borrow_mut().push(call);
    }
}

async fn submit(
    cluster: &Cluster,
    keys: &Keys,
    (key, nonce): (String, String),
    body: &Value,
) -> Value {
    let (path, idempotency_key) = ("/v1/intents", Some(key.as_str()));
    let question = Question { method: "POST", path, key: &keys.agent, idempotency_key, body };
    let headers = [("gate-claim", nonce.as_str()), ("gate-lease", "5s")];
    let told = question.answer_with(&headers, &mut cluster.numbers()).await;
    assert_eq!(told.status, 200, "the submit {key} got {told:?}");
    cluster.count(|counts| counts.joined += u64::from(told.body["joined"] == true));
    told.body
}

/// The first approval is for the payload that was sent, so two more are needed after the revision.
async fn revise_and_approve(cluster: &Cluster, keys: &Keys, intent: &str, payload: Value) {
    let act = async |person: usize, step: (&str, &str), body: Value| {
        let told = post(cluster, &keys.people[person].1, (intent, step), &body).await;
        assert_eq!(told.status, 200, "{step:?} of {intent} got {told:?}");
        told.body
    };
    act(0, ("approve", "before"), json!({})).await;
    let revised = act(2, ("revise", "revision"), json!({ "payload": payload })).await;
    cluster.count(|counts| counts.revised += 1);
    for person in [1, 0] {
        act(person, ("approve", "after"), json!({ "digest": revised["approval_digest"] })).await;
    }
}

/// Asks for the order of an intent that was held or frozen when it was submitted.
async fn execute(cluster: &Cluster, keys: &Keys, intent: &str) -> Value {
    let body = json!({ "lease": "5s" });
    loop {
        match post(cluster, &keys.agent, (intent, ("execute", "order")), &body).await {
            SimResponse { status: 201, body, .. } => return body,
            told if told.body["error"] == "frozen" => tokio::time::sleep(4 * AGAIN).await,
            told => panic!("no process has the order of {intent}, and asking for it got {told:?}"),
        }
    }
}

async fn post(
    cluster: &Cluster,
    key: &str,
    (intent, (verb, request_key)): (&str, (&str, &str)),
    body: &Value,
) -> SimResponse {
    let (path, idempotency_key) = (&format!("/v1/intents/{intent}/{verb}"), Some(request_key));
    let question = Question { method: "POST", path, key, idempotency_key, body };
    question.answer(&mut cluster.numbers()).await
}

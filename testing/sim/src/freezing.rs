//! People who freeze executions for a while, whatever fails meanwhile.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::freezes::Freeze;
use checker::questions::frozen_in_turn;
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde_json::{Value, json};

use crate::clock;
use crate::cluster::{Cluster, Keys, NODES, TARGET};
use crate::http::Question;
use crate::workload::now;

/// How long each freeze lasts unless somebody ends it.
const STANDS_MS: u64 = 20_000;

/// One freeze after the other: requested until it is answered, kept for a while, and ended.
pub(crate) async fn ask(cluster: &Cluster, keys: &Keys) {
    let mut numbers = cluster.numbers();
    let api_key = cluster.admin_key.reveal();
    let mut turn = 0_usize;
    while !cluster.is_over() {
        tokio::time::sleep(Duration::from_millis(numbers.random_range(500..5_000))).await;
        let (scope, matches) = frozen_in_turn(turn, &keys.agent_id);
        turn += 1;
        // The same request gives the same freeze, whichever node gets it how often. It expires by
        // itself: a repeated request may be applied again after the freeze was ended.
        let asked_at = now();
        let until = clock::shown_ms(asked_at) + STANDS_MS;
        let body = json!({
            "scope": scope, "match": matches, "reason": format!("turn {turn}"), "until": until,
        });
        // Sometimes nothing reaches the target for a while, so that calls wait for connections:
        // they are claimed, but have not started.
        let waits = numbers.random_bool(0.5);
        if waits {
            NODES.for_each(|node| turmoil::hold(format!("n{node}"), TARGET));
            tokio::time::sleep(Duration::from_millis(numbers.random_range(0..200))).await;
        }
        let made = until_told(&mut numbers, "PUT", "/v1/freezes", api_key, &body).await;
        let answered = now();
        if waits {
            tokio::time::sleep(Duration::from_millis(numbers.random_range(0..200))).await;
            NODES.for_each(|node| turmoil::release(format!("n{node}"), TARGET));
        }
        let Some(made) = made else { continue };
        let id = text(&made, "id");
        tracing::info!(scope, id, "frozen");
        tokio::time::sleep(Duration::from_millis(numbers.random_range(50..1_500))).await;
        // Log time and simulated time differ; half of the duration certainly has not passed.
        let end_began = now().min(asked_at + Duration::from_millis(STANDS_MS / 2));
        let running = made["running"].as_array().into_iter().flatten();
        let running: BTreeSet<_> = running.map(|call| text(call, "intent_id")).collect();
        let index = made["index"].as_u64().expect("a log index");
        let freeze = Freeze { id: id.clone(), index, answered, end_began, running };
        cluster.freezes.borrow_mut().push(freeze);
        let path = format!("/v1/freezes/{id}/unfreeze");
        until_told(&mut numbers, "POST", &path, api_key, &json!({})).await;
    }
}

/// Repeats a request until there is a definite answer; `None` if the freeze is already over.
async fn until_told(
    numbers: &mut StdRng,
    method: &'static str,
    path: &str,
    api_key: &str,
    body: &Value,
) -> Option<Value> {
    let question = Question { method, path, key: api_key, idempotency_key: None, body };
    let answer = question.answer(numbers).await;
    // It has expired, or the answer that it was ended got lost.
    let is_over = matches!((method, answer.status), ("PUT", 400 | 409) | ("POST", 404));
    assert!(is_over || answer.status < 300, "{method} {path} got {answer:?}");
    (!is_over).then_some(answer.body)
}

fn text(value: &Value, name: &str) -> String {
    value[name].as_str().unwrap_or_default().to_owned()
}

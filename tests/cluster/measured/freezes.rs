//! Freezes while intents are carried out as fast as possible, even if the leader is killed: what
//! had not started when a freeze was answered does not start before it has ended. `FREEZES=100`
//! asks for more.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::Request;
use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;
use test_support::phone::now;

use crate::measured::{cluster, put, quick};
use crate::support::shown;

const FREEZES: usize = 20;
const CLIENTS: usize = 16;

#[tokio::test(flavor = "multi_thread")]
async fn freezes_under_load() {
    let home = TempDir::new().unwrap();
    let (target, document) = quick().await;
    let mut cluster = cluster(&home, 3);
    let admin = cluster.client("/admin_key", 0);
    put(&admin, "called", document).await;
    let is_over = Arc::new(AtomicBool::new(false));
    let load: Vec<_> = (0..CLIENTS)
        .map(|first| {
            let (agent, is_over) = (cluster.client("/agent_key", first), is_over.clone());
            tokio::spawn(async move {
                let mut number = 0;
                while !is_over.load(Ordering::Relaxed) {
                    number += 1;
                    let payload = json!({ "client": first, "number": number });
                    let intent = json!({ "resource": "called", "payload": payload });
                    // Some get no answer while there is no leader.
                    _ = agent.submit(&intent, None).await;
                }
            })
        })
        .collect();
    let (mut waits, mut running) = (Vec::new(), 0);
    let freezes = std::env::var("FREEZES").map_or(FREEZES, |text| text.parse().expect("a number"));
    // At these the leader is killed during the freeze.
    let killed_at = [freezes * 2 / 5, freezes * 4 / 5];
    for number in 0..freezes {
        let body = json!({ "scope": "resource", "match": "called", "reason": "measured" });
        let asked = now();
        let frozen = admin.send(Request::put(&["v1", "freezes"], &body)).await.unwrap().body;
        let answered = now();
        waits.push(answered - asked);
        let named: Vec<&str> = frozen["running"]
            .as_array()
            .unwrap()
            .iter()
            .map(|call| call["intent_id"].as_str().unwrap())
            .collect();
        running += named.len();
        let killed = killed_at.contains(&number);
        if killed {
            let leader = cluster.leader().await;
            cluster.signal(leader, Signal::KILL);
            cluster.gone(leader);
            cluster.start_again(leader);
            cluster.leader().await;
            cluster.ready(leader).await;
        }
        // Long enough for anything that would start.
        tokio::time::sleep(Duration::from_millis(if killed { 1_000 } else { 50 })).await;
        let mut late = target.happened();
        late.retain(|call| call.at > answered && !named.contains(&call.intent.as_str()));
        assert!(late.is_empty(), "freeze {number}: {late:?} began after the answer");
        let path = ["v1", "freezes", frozen["id"].as_str().unwrap(), "unfreeze"];
        admin.post(&path, &json!({})).await.unwrap();
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    is_over.store(true, Ordering::Relaxed);
    for client in load {
        client.await.unwrap();
    }
    waits.sort_unstable();
    let ms = |percent: usize| waits[(freezes * percent / 100).min(freezes - 1)].as_millis();
    let (half, most, longest) = (ms(50), ms(99), ms(100));
    shown(&format!(
        "{freezes} freezes under load, {running} calls named as running, none began after an answer"
    ));
    shown(&format!("answered within {half} ms (half), {most} ms (99 of 100), {longest} ms (all)"));
    let all = cluster.ids();
    cluster.stop(&all);
}

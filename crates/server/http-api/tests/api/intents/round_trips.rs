//! How often a request needs the majority: for each log entry, and for each linearizable read.

use std::pin::pin;
use std::sync::atomic::Ordering::SeqCst;

use futures::poll;
use gate::Claimed;
use ledger::forms::execution::{AttemptEnd, ReportAttempt};
use serde_json::{Value, json};
use tokio::time::Instant;
use types::{LogIndex, NamespaceId};

use crate::support::{BASIC, TestApi, basic};

const WAIT: (&str, &str) = ("Gate-Wait", "60s");
const DESTINATION: &str = "{kind: http, request: {url: 'https://crm.example/'}}";

/// A gate that writes `crm.import` itself, and the epoch of its executor.
async fn writing_gate() -> (TestApi, LogIndex) {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let destinations = json!({ "destinations": { "crm.import": DESTINATION } });
    api.put("/v1/destinations", &api.admin, destinations).await.is(200);
    let epoch = api.gate.take_over().await.unwrap();
    (api, epoch)
}

/// The log entries and the confirmed reads so far.
fn trips(api: &TestApi) -> [u64; 2] {
    [api.log.applied(), api.log.confirmations.load(SeqCst)]
}

fn trips_since(api: &TestApi, [entries, reads]: [u64; 2]) -> [u64; 2] {
    let now = trips(api);
    [now[0] - entries, now[1] - reads]
}

/// The id of the only intent, once it is stored.
async fn only_intent(api: &TestApi) -> String {
    loop {
        let list = api.get("/v1/intents?consistency=stale", &api.admin).await.is(200).body;
        if let Some(id) = list["intents"][0]["id"].as_str() {
            return id.to_owned();
        }
        tokio::task::yield_now().await;
    }
}

/// Claims an intent as the executor does, and returns the report of its success.
async fn claim(api: &TestApi, epoch: LogIndex, id: &str) -> ReportAttempt {
    let claimed = api.gate.claim(epoch, NamespaceId::DEFAULT, id.parse().unwrap()).await.unwrap();
    let Claimed::Run(order, _) = claimed else { panic!("{claimed:?}") };
    // An agent gets only the members that are known to have no value of the target.
    let result = Some(json!({ "body": 7, "unknown": 8 }).to_string());
    ReportAttempt { execution: order.id, ended: AttemptEnd::Succeeded, result, why: None }
}

async fn report(api: &TestApi, report: ReportAttempt) {
    api.gate.report_attempt(NamespaceId::DEFAULT, report, None).await.unwrap();
}

#[tokio::test]
async fn a_submit_gets_its_outcome_after_three_entries_and_no_confirmed_read() {
    for prefer in ["return=minimal", "return=representation"] {
        let (api, epoch) = writing_gate().await;
        let (before, headers, call) = (trips(&api), [WAIT, ("Prefer", prefer)], basic(1));
        let writing =
            async { report(&api, claim(&api, epoch, &only_intent(&api).await).await).await };
        let (answer, ()) = tokio::join!(api.submit_with(&api.agent, &headers, &call), writing);
        assert_eq!(trips_since(&api, before), [3, 0]);
        assert_eq!(answer.header("gate-index"), api.log.applied().to_string());
        let answer = answer.is(200);
        assert_eq!(answer.text("phase"), "allowed");
        let intent =
            api.get(&format!("/v1/intents/{}", answer.text("intent_id")), &api.agent).await;
        let order = format!("/v1/executions/{}", intent.text("execution_id"));
        let order = api.get(&order, &api.agent).await.body;
        assert_eq!((intent.text("phase"), &order["result"]), ("succeeded", &json!({ "body": 7 })));
        assert_eq!(answer.body["ended"], json!({ "intent": intent.body, "order": order }));
    }
}

#[tokio::test(start_paused = true)]
async fn a_submit_waits_only_while_the_gate_works_on_its_new_intent() {
    let mut forbidden = basic(1);
    forbidden["payload"] = "a guarantee".into();
    let freeze = ("/v1/freezes", json!({ "scope": "namespace", "reason": "an incident" }));
    let document = "{kind: http, execute: on_request, request: {url: 'https://crm.example/'}}";
    let on_request = ("/v1/destinations", json!({ "destinations": { "crm.import": document } }));
    let cases = [
        // the call, a setting, the seconds of its wait
        (basic(1), None, 60),
        (basic(500), None, 0),
        (forbidden, None, 0),
        (basic(1), Some(freeze), 0),
        (basic(1), Some(on_request), 0),
    ];
    for (call, setting, seconds) in cases {
        let (api, _) = writing_gate().await;
        if let Some((path, body)) = setting {
            assert!(api.put(path, &api.admin, body).await.status < 300);
        }
        for expected in [seconds, 0] {
            let (began, headers) = (Instant::now(), [WAIT, ("Idempotency-Key", "call-1")]);
            let answer = api.submit_with(&api.agent, &headers, &call).await.is(200);
            let found = (began.elapsed().as_secs(), answer.body.get("ended"));
            assert_eq!(found, (expected, None), "{call}");
        }
    }
}

#[tokio::test]
async fn an_invalid_wait_submits_nothing() {
    let (api, _) = writing_gate().await;
    let before = trips(&api);
    for span in ["soon", "61s", "", "-1s"] {
        let refused = api.submit_with(&api.agent, &[("Gate-Wait", span)], &basic(1)).await;
        assert_eq!(refused.is(400).text("field"), "Gate-Wait");
    }
    api.submit_with(&api.agent, &[WAIT, WAIT], &basic(1)).await.is(400);
    assert_eq!(trips_since(&api, before), [0, 0]);
}

#[tokio::test]
async fn a_key_that_is_revoked_during_its_wait_gets_no_outcome() {
    let (api, epoch) = writing_gate().await;
    let ((agent, key), call) = (api.register("leaked", "agent").await, basic(1));
    let writing = async {
        let outcome = claim(&api, epoch, &only_intent(&api).await).await;
        api.post(&format!("/v1/agents/{agent}/revoke"), &api.admin, json!({})).await.is(200);
        report(&api, outcome).await;
    };
    let (answer, ()) = tokio::join!(api.submit_with(&key, &[WAIT], &call), writing);
    assert_eq!(answer.is(200).body.get("ended"), None);
}

#[tokio::test]
async fn a_long_poll_is_confirmed_once_when_it_begins() {
    let (api, epoch) = writing_gate().await;
    let id = api.submit(basic(1)).await;
    let (before, path) = (trips(&api), format!("/v1/intents/{id}?wait=60s&until=done"));
    let mut waiting = pin!(api.get(&path, &api.agent));
    assert!(poll!(&mut waiting).is_pending());
    report(&api, claim(&api, epoch, &id).await).await;
    assert_eq!(waiting.await.is(200).text("phase"), "succeeded");
    assert_eq!(trips_since(&api, before), [2, 1]);
}

#[tokio::test]
async fn a_long_poll_at_a_lagging_node_misses_nothing_that_was_answered_before() {
    let (api, epoch) = writing_gate().await;
    api.log.fall_behind();
    let id = api.submit(basic(1)).await;
    let path = format!("/v1/intents/{id}?wait=60s");
    api.get(&path, &api.agent).await.is(200);
    report(&api, claim(&api, epoch, &id).await).await;

    api.log.fall_behind();
    let reason = json!({ "reason": "asked" });
    api.post(&format!("/v1/intents/{id}/redact"), &api.admin, reason).await.is(200);
    let erased = api.get(&path, &api.agent).await.is(200);
    assert_eq!(erased.body["payload"], Value::Null);

    api.log.alone.store(true, SeqCst);
    api.get(&path, &api.agent).await.is(503);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_cut_off_during_a_long_poll_does_not_say_that_nothing_happened() {
    let (api, _) = writing_gate().await;
    let path = format!("/v1/intents/{}?wait=60s", api.submit(basic(500)).await);
    let mut waiting = pin!(api.get(&path, &api.agent));
    assert!(poll!(&mut waiting).is_pending());
    api.log.alone.store(true, SeqCst);
    assert_eq!(waiting.await.is(503).text("error"), "no_quorum");
}

#[tokio::test]
async fn an_approval_takes_one_confirmed_read_and_one_entry() {
    for way in ["route", "repeat", "link", "list"] {
        let api = TestApi::policed(&[("basic", BASIC)]).await;
        let id = api.submit(basic(500)).await;
        let one = format!("/v1/intents/{id}");
        let digest = api.get(&one, &api.reviewer).await.body["approval_digest"].take();
        let link = api.post(&format!("{one}/approval-link"), &api.reviewer, json!({})).await;
        let list = json!({ "decision": "approve", "intents": [{ "id": id, "digest": digest }] });
        let (path, key, body) = match way {
            "link" => (format!("{}/approve", link.text("path")), "", json!({})),
            "list" => ("/v1/decisions".into(), api.reviewer.as_str(), list),
            _ => {
                let body = json!({ "repeat": way == "repeat" });
                (format!("{one}/approve"), api.reviewer.as_str(), body)
            }
        };
        let before = trips(&api);
        api.post(&path, key, body).await.is(200);
        assert_eq!(trips_since(&api, before), [1, 1], "{way}");
    }
}

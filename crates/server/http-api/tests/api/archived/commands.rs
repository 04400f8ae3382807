//! Commands on archived intents: erasure, legal holds, rollbacks and late requests.

use serde_json::json;

use super::history::{Archiving, History, payment};
use crate::audit::origins::{THIEF, call_from, indexed, kinds};
use crate::intents::search::find;

async fn archived_history() -> (Archiving, History) {
    let mut gate = Archiving::new().await;
    let history = gate.write_history().await;
    gate.fill_segment().await;
    gate.archive().await;
    (gate, history)
}

async fn search(gate: &Archiving, text: &str) -> Vec<String> {
    find(&gate.api, &gate.api.admin, &format!("archived=true&search={text}")).await.0
}

#[tokio::test]
async fn erasure_finds_and_redacts_archived_text_unless_a_hold_protects_it() {
    let (mut gate, History { paid, previewed, cancelled, .. }) = archived_history().await;
    let admin = &gate.api.admin.clone();
    for (text, id) in [("iban-77", &paid), ("lovelace", &previewed), (paid.as_str(), &paid)] {
        assert_eq!(search(&gate, text).await, [id.as_str()], "{text}");
    }
    let (hidden, _) = find(&gate.api, &gate.api.reviewer, "archived=true&search=raise").await;
    assert!(hidden.is_empty());
    gate.set_bucket_down(true);
    assert_eq!(gate.act(&paid, "redact", admin).await.text("error"), "archive_unavailable");
    gate.set_bucket_down(false);

    gate.place_hold(json!({ "intent": cancelled })).await;
    for id in [&previewed, &cancelled] {
        assert_eq!(gate.act(id, "redact", admin).await.text("error"), "legal_hold");
    }
    // The segment still has a copy of this recalled intent.
    assert_eq!(search(&gate, "order-3").await, [cancelled]);
    let (path, reason) = (format!("/v1/intents/{paid}/redact"), json!({ "reason": "asked" }));
    let done = gate.api.post_once(&path, admin, "erasure-1", &reason).await.is(200).body;
    assert!(done["still_in"].as_array().unwrap().iter().any(|copy| copy["place"] == "archive"));
    for stale in [1, 0] {
        let status = gate.api.get("/v1/cluster", admin).await.body;
        assert_eq!(status["archive"]["stale_segments"], stale);
        assert!(search(&gate, "iban-77").await.is_empty());
        gate.archive().await;
    }
}

#[tokio::test]
async fn addresses_move_to_the_archive_and_are_erased_there() {
    let mut gate = Archiving::new().await;
    call_from(&mut gate.api, THIEF);
    let mut payment = payment(1);
    payment["join"] = true.into();
    let id = gate.api.submit(payment.clone()).await;
    gate.api.submit(payment).await;
    gate.act(&id, "cancel", &gate.api.agent).await.is(200);
    call_from(&mut gate.api, "192.0.2.1");
    gate.fill_segment().await;
    gate.archive().await;
    assert_eq!((gate.is_live(&id), indexed(&gate.api, THIEF)), (false, 0));
    let filter = format!("address={THIEF}");
    assert_eq!(kinds(&gate.api, &filter).await, ["intent_submitted", "intent_joined", "cancelled"]);

    gate.act(&id, "redact", &gate.api.admin).await.is(200);
    assert_eq!(indexed(&gate.api, THIEF), 0);
    gate.archive().await;
    assert!(kinds(&gate.api, &filter).await.is_empty());
}

#[tokio::test]
async fn commands_recall_an_intent_only_for_callers_with_access() {
    let (mut gate, history) = archived_history().await;
    let (_, stranger) = gate.api.register("other-bot", "agent").await;
    let verbs = "approval-link approve cancel cancel-approval execute preview redact reject \
                 resolve revise rollback";
    for verb in verbs.split(' ') {
        let body = if verb == "execute" { json!({}) } else { json!({ "reason": "asked" }) };
        gate.post(&history.paid, verb, &stranger, body.clone()).await.is(403);
        gate.post(&history.restricted, verb, &gate.api.reviewer, body).await.is(403);
        assert!(!gate.is_live(&history.paid) && !gate.is_live(&history.restricted), "{verb}");
    }
    gate.report(&history.order, &stranger).await.is(404);
    gate.report(&history.order, &history.foreign_admin).await.is(404);
    assert!(!gate.is_live(&history.paid));

    let approval = json!({ "repeat": false });
    let twice = gate.post(&history.open, "approve", &gate.api.reviewer, approval).await;
    assert_eq!(twice.text("error"), "equal_intent_approved", "{}", twice.body);
    gate.act(&history.cancelled, "approve", &gate.api.reviewer).await.is(409);
    gate.report(&history.order, history.order.text("execution_token")).await.is(200);
    gate.archive().await;
    assert!(!gate.is_live(&history.paid));
    gate.act(&history.paid, "rollback", &gate.api.agent).await.is(200);

    let id = &history.restricted;
    gate.api.get(&format!("/v1/intents/{id}"), &gate.insider).await.is(200);
    let openings = format!("/v1/audit/entries?intent={id}&kind=intent_opened");
    assert_eq!(gate.api.get(&openings, &gate.insider).await.body["count"], 1);
}

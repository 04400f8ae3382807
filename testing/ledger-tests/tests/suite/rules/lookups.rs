//! The answers of look-ups: stored, committed to, erased, and read again after an approval.

use ledger::forms::table::Table;

use super::*;

const RULES: &str = "{require_approval_when: record.amount > 50}, \
    {require_approval_when: lookup.order.is_disputed}, {block_when: lookup.order.is_closed}, \
    {budgets: [{name: b, sum: record.amount, max: lookup.order.total, per: lookup.order.by, \
    within: 1d, over: block}]}";

fn order(changes: &Value) -> LookupResult {
    let mut order = json!({ "is_disputed": false, "is_closed": false, "total": 100, "by": "zoe" });
    order.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    LookupResult::Found(order.to_string())
}

fn scene() -> Scene {
    let mut scene = Scene::new(RULES);
    scene.node.records.insert("o1".into(), order(&json!({})));
    scene
}

#[test]
#[rustfmt::skip]
fn a_changed_verdict_needs_a_new_approval() {
    let cases = [
        // What the look-up finds before the run, and what another approval then leads to.
        (order(&json!({})), None),
        (order(&json!({ "note": "new", "total": 60 })), None),
        (order(&json!({ "is_disputed": true })), Some("approved")),
        (order(&json!({ "by": "somebody else" })), Some("approved")),
        (order(&json!({ "is_closed": true })), Some("refused: PolicyBlocks")),
        (order(&json!({ "total": 59 })), Some("refused: PolicyBlocks")),
    ];
    for (found, again) in cases {
        let mut scene = scene();
        let intent = scene.submit(&json!({ "order": "o1", "amount": 60 }));
        assert_eq!(scene.approve(intent), "approved");
        scene.node.records.insert("o1".into(), found.clone());
        scene.node.claim_order(scene.worker, intent, 1_000);
        let phase = if again.is_some() { "held" } else { "claimed" };
        assert_eq!(scene.phase(intent), phase, "{found:?}");
        let newest = query::lookups(&scene.node.state, NS, intent, None).unwrap().unwrap();
        assert_eq!(newest.answers[0].result, found);
        let Some(again) = again else { continue };
        assert_eq!(scene.approve(intent), again, "{found:?}");
        if again == "approved" {
            scene.run(intent, None);
        }
    }
}

#[test]
fn a_failing_look_up_is_no_way_around_a_budget_that_blocks() {
    let mut scene = scene();
    scene.submit(&json!({ "order": "o1", "amount": 50 }));
    scene.node.records.insert("o1".into(), LookupResult::Failed("down".into()));
    let intent = scene.submit(&json!({ "order": "o1", "amount": 60 }));
    for found in [LookupResult::Failed("still down".into()), order(&json!({}))] {
        assert_eq!(scene.approve(intent), "approved");
        scene.node.records.insert("o1".into(), found);
        scene.node.claim_order(scene.worker, intent, 1_000);
        assert_eq!(scene.phase(intent), "held");
    }
    assert_eq!(
        (scene.approve(intent), scene.used()),
        ("refused: PolicyBlocks".into(), "50".into())
    );
}

#[test]
fn what_policy_allowed_at_once_is_not_read_again() {
    let mut scene = scene();
    let intent = scene.submit(&json!({ "order": "o1", "amount": 5 }));
    scene.node.records.insert("o1".into(), order(&json!({ "is_closed": true })));
    scene.run(intent, None);
}

#[test]
fn answers_and_context_are_committed_to_and_erased_with_the_payload() {
    let mut scene = scene();
    let payload = json!({ "order": "o1", "amount": 500 });
    let request =
        json!({ "resource": "pay", "payload": payload, "context": { "reason": "zoe asked" } });
    let intent = accepted(&scene.node.submit(scene.agent, &request));
    let content = scene.content(intent);
    assert!(!scene.messages(intent).concat().contains("zoe"), "a looked-up key is in a reason");
    let row = query::lookups(&scene.node.state, NS, intent, content.decision.lookups());
    let row = row.unwrap().unwrap();
    let expected = LeafEvidence {
        reads: 1,
        lookups: answers_digest(&row.answers).map(|digest| content.salt.commit(&digest.0)),
        context: Some(content.salt.commit(br#"{"reason":"zoe asked"}"#)),
    };
    let trail = query::trail(&scene.node.state, NS, intent, None, 9).unwrap().entries;
    assert_eq!(
        (trail[1].0.sequence, &trail[1].0.body),
        (row.leaf, &LeafBody::Evidence(expected.into()))
    );
    let redact = Redact { intent, reason: "asked".into(), salt: Salt([9; 32]) };
    scene.node.send(Some(ADMIN), Command::Redact(redact));
    assert_eq!(scene.rows(&[Table::Lookups]), 0);
    assert!(!scene.node.state.0.values().any(|row| row.windows(3).any(|part| part == b"zoe")));
}

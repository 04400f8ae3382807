//! Revisions: the new payload is judged, votes start again, and windows follow the payload.

use ledger::forms::intents::RevisionFault;
use ledger::forms::{Command, Refusal, Reply};
use ledger::query;
use proptest::prelude::*;
use serde_json::{Value, json};
use types::limits::REVISIONS_MAX;
use types::*;

use crate::support::{ADMIN, NS, Node, accepted, replay, word};

const GATES: &str = "gates:
  - name: crm
    resource: crm
    policies:
      - require_approval_over: 1
      - require_approvals: 2
      - block_if_terms: [guarantee]
      - idempotency_key: { window_seconds: 60, key: lead, per_record: true }
";

struct Scene {
    node: Node,
    agent: KeyId,
    people: [KeyId; 2],
}

/// One record for each lead.
fn payload(leads: impl IntoIterator<Item = u64>) -> Value {
    let records: Vec<Value> = leads.into_iter().map(|lead| json!({ "lead": lead })).collect();
    json!({ "records": records })
}

impl Scene {
    fn new() -> Self {
        let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
        node.send(Some(ADMIN), Command::RaiseFeatureLevel(5));
        let agent = node.register("bot", Role::Agent, None);
        let people = ["rita", "ravi"].map(|name| node.register(name, Role::Reviewer, None));
        Self { node, agent, people }
    }

    fn submit(&mut self, payload: &Value) -> Reply {
        self.node.submit(self.agent, &json!({ "resource": "crm", "payload": payload }))
    }

    fn revise(&mut self, intent: IntentId, payload: &Value) -> Reply {
        self.node.revise(self.people[0], intent, payload)
    }

    fn approve(&mut self, person: usize, intent: IntentId) -> String {
        let digest = Some(self.node.head(intent).approval.digest);
        word(&self.node.approve(self.people[person], intent, digest))
    }

    fn stored(&self, intent: IntentId, revision: u32) -> Value {
        let bytes = query::payload(&self.node.state, NS, intent, revision).unwrap().unwrap();
        serde_json::from_slice(&bytes).unwrap()
    }
}

#[test]
fn votes_start_again_and_both_payloads_stay() {
    let mut scene = Scene::new();
    let (first, second) = (payload(0..400), payload(0..300));
    let intent = accepted(&scene.submit(&first));
    let seen = scene.node.head(intent).approval.digest;
    assert_eq!(scene.approve(1, intent), "vote 1 of 2");
    assert_eq!(word(&scene.revise(intent, &second)), "revision 2");
    for (digest, refusal) in [(Some(seen), "DigestMismatch"), (None, "DigestRequired")] {
        let reply = scene.node.approve(scene.people[0], intent, digest);
        assert_eq!(word(&reply), format!("refused: {refusal}"));
    }
    assert_eq!(scene.approve(0, intent), "vote 1 of 2");
    assert_eq!(word(&scene.revise(intent, &second)), "revision 2", "the same changes nothing");
    assert_eq!(scene.approve(1, intent), "approved");
    assert_eq!([scene.stored(intent, 1), scene.stored(intent, 2)], [first.clone(), second]);
    assert_eq!(word(&scene.revise(intent, &first)), "refused: NotHeld");
}

#[test]
fn what_policy_would_allow_still_needs_a_person() {
    let mut scene = Scene::new();
    let intent = accepted(&scene.submit(&payload([1, 2])));
    scene.revise(intent, &payload([1]));
    let content = query::content(&scene.node.state, NS, intent, 2).unwrap();
    assert_eq!(scene.node.head(intent).phase, Phase::Held);
    assert_eq!((content.record_count, &*content.decision.reasons[0].rule), (Some(1), "revised"));
}

#[test]
fn a_refused_revision_changes_nothing() {
    let mut scene = Scene::new();
    let other = accepted(&scene.submit(&payload([8, 9])));
    let intent = accepted(&scene.submit(&payload([1, 2])));
    scene.approve(0, intent);
    let before = scene.node.head(intent);
    let blocked = json!({ "records": [{ "lead": 1, "note": "we guarantee it" }] });
    for (payload, why) in [
        (blocked, RevisionFault::Blocked("block_if_terms".into())),
        (payload([1, 9]), RevisionFault::Duplicate(other)),
    ] {
        let expected = Reply::Refused(Refusal::NotRevised { id: intent, why });
        assert_eq!(scene.revise(intent, &payload), expected);
    }
    assert_eq!(word(&scene.node.revise(scene.agent, intent, &payload([1]))), "refused: Role");
    let mut stale = scene.node.revision(intent, &payload([1]));
    stale.digest = Some(Digest([1; 32]));
    let reply = scene.node.send(Some(scene.people[0]), Command::Revise(Box::new(stale)));
    assert_eq!(word(&reply), "refused: DigestMismatch");
    assert_eq!(scene.node.head(intent), before);
}

#[test]
fn revisions_are_limited() {
    let mut scene = Scene::new();
    let intent = accepted(&scene.submit(&payload([1, 2])));
    for lead in 0..u64::from(REVISIONS_MAX) {
        assert!(matches!(scene.revise(intent, &payload([lead])), Reply::Revised(_)));
    }
    let expected = Refusal::NotRevised { id: intent, why: RevisionFault::TooOften };
    assert_eq!(scene.revise(intent, &payload([99])), Reply::Refused(expected));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// Also across the number of windows that have a row of their own.
    #[test]
    fn an_intent_holds_the_windows_of_its_newest_payload_and_no_others(
        payloads in prop::collection::vec(prop::collection::btree_set(0_u64..30, 2..28), 2..5),
        is_rejected: bool,
    ) {
        let mut scene = Scene::new();
        let intent = accepted(&scene.submit(&payload(payloads[0].clone())));
        for leads in &payloads[1..] {
            let reply = scene.revise(intent, &payload(leads.clone()));
            prop_assert!(matches!(reply, Reply::Revised(_)), "{reply:?}");
        }
        if is_rejected {
            let digest = Some(scene.node.head(intent).approval.digest);
            let reject = crate::support::decisions::rejection(intent, digest, None);
            scene.node.send(Some(scene.people[0]), reject);
        }
        for lead in 0..30 {
            let is_held = !is_rejected && payloads.last().unwrap().contains(&lead);
            prop_assert_eq!(word(&scene.submit(&payload([lead]))) == "duplicate", is_held);
        }
        prop_assert_eq!(&replay(&scene.node.entries, 7).0, &scene.node.state.0);
    }
}

//! Feature level 18: a caller repeats a write in doubt under its target key.

use ledger::forms::execution::{IssueOrder, Resolve, Starter, SubmitClaim};
use ledger::forms::freezes::Freeze;
use ledger::forms::retention::Redact;
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::json;
use types::*;

use crate::admin::restore::{command, unfreeze};
use crate::support::phone::Scene;
use crate::support::worker::token;
use crate::support::{ADMIN, NS, accepted, word};

const HOUR_MS: u64 = 3_600_000;
const LEASE_MS: u64 = 5_000;
const FIRST: ExecutionId = ExecutionId(7_000);
const REFUSED: &str = "refused: NotAllowed";

/// A write whose submit has claimed it, and whose caller has fallen silent.
struct Doubt {
    scene: Scene,
    intent: IntentId,
}

impl Doubt {
    fn new(target_key: Option<&str>) -> Self {
        let mut scene = Scene::of(false);
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(18));
        scene.node.apply_destinations(Vec::new());
        let payload = json!({ "lead": 1, "records": [] });
        let request = json!({ "resource": "phone", "payload": payload, "expires_in_ms": HOUR_MS });
        let mut submit = scene.node.submission(&request);
        submit.claim = Some(Box::new(claim(target_key)));
        let intent = accepted(&scene.node.send(Some(scene.agent), Command::Submit(submit.into())));
        let mut doubt = Self { scene, intent };
        doubt.pass(LEASE_MS);
        assert_eq!(doubt.scene.phase(intent), "in_doubt");
        doubt
    }

    fn pass(&mut self, span_ms: u64) {
        self.scene.node.wait_ms(span_ms);
        self.scene.node.tick();
    }

    fn repeat(&mut self, key: &str) -> String {
        self.repeat_as(self.scene.agent, key)
    }

    fn repeat_as(&mut self, caller: KeyId, key: &str) -> String {
        let execution = ExecutionId(self.scene.node.draw());
        let issue = IssueOrder {
            intent: self.intent,
            execution,
            mode: "runner_exec".into(),
            token_hash: token(execution),
            token_sealed: vec![1],
            facts: None,
            lease_ms: Some(LEASE_MS),
            starter: Some(Box::new(starter(key))),
        };
        match self.scene.node.send(Some(caller), Command::IssueOrder(Box::new(issue))) {
            Reply::Order(order) => format!("attempt {}", order.attempt),
            other => word(&other),
        }
    }

    fn resolve(&mut self) -> String {
        let (intent, reason) = (self.intent, "It is not there.".into());
        let resolve = Resolve { intent, succeeded: false, effect: Some(Effect::None), reason };
        word(&self.scene.node.send(Some(self.scene.person), Command::Resolve(resolve)))
    }
}

fn claim(target_key: Option<&str>) -> SubmitClaim {
    SubmitClaim {
        execution: FIRST,
        token_hash: token(FIRST),
        token_sealed: vec![1],
        lease_ms: Some(LEASE_MS),
        nonce: Digest([2; 32]),
        target_key: target_key.map(Into::into),
    }
}

fn starter(key: &str) -> Starter {
    let repeat_within_ms = Some(24 * HOUR_MS);
    Starter { target_key: Some(key.into()), repeat_within_ms, ..Starter::default() }
}

#[test]
fn a_repeat_needs_the_first_key_and_the_first_caller() {
    assert_eq!(Doubt::new(None).repeat("k"), REFUSED);
    let mut doubt = Doubt::new(Some("k"));
    assert_eq!(doubt.repeat("other"), REFUSED);
    assert_eq!(doubt.repeat_as(ADMIN, "k"), REFUSED);
    assert_eq!(doubt.repeat("k"), "attempt 2");
    assert_eq!(doubt.repeat("k"), REFUSED, "one repeat runs at a time");
}

#[test]
fn the_time_for_repeats_runs_from_the_first_order_and_outlasts_the_expiry() {
    let mut doubt = Doubt::new(Some("k"));
    doubt.pass(23 * HOUR_MS);
    assert_eq!(doubt.repeat("k"), "attempt 2");
    doubt.pass(HOUR_MS);
    assert_eq!(doubt.scene.phase(doubt.intent), "in_doubt");
    assert_eq!(doubt.repeat("k"), REFUSED);
}

#[test]
fn a_write_has_32_attempts() {
    let mut doubt = Doubt::new(Some("k"));
    for attempt in 2..=32 {
        assert_eq!(doubt.repeat("k"), format!("attempt {attempt}"));
        doubt.pass(LEASE_MS);
    }
    assert_eq!(doubt.repeat("k"), REFUSED);
}

#[test]
fn a_repeat_waits_for_the_end_of_a_freeze() {
    let mut doubt = Doubt::new(Some("k"));
    let until = Some(doubt.scene.node.now.plus_ms(HOUR_MS));
    let (scope, salt) = (FreezeScope::Namespace, Salt([6; 32]));
    let freeze = Freeze { scope, reason: "outage".into(), until, salt };
    doubt.scene.node.send(Some(ADMIN), Command::Freeze(Box::new(freeze)));
    assert_eq!(doubt.repeat("k"), "refused: Frozen");
    doubt.pass(HOUR_MS);
    assert_eq!(doubt.repeat("k"), "attempt 2");
}

#[test]
fn nothing_from_before_a_restore_is_repeated() {
    let mut doubt = Doubt::new(Some("k"));
    doubt.scene.node.proposer = NodeId(9);
    let restore = Command::RestoreCluster(Box::new(command(9)));
    assert_eq!(doubt.scene.node.send(None, restore), Reply::Done);
    assert_eq!(unfreeze(&mut doubt.scene, ADMIN), "ended: true");
    assert_eq!(doubt.repeat("k"), REFUSED);
}

#[test]
fn a_resolved_write_is_not_repeated_and_its_key_can_be_erased() {
    let mut doubt = Doubt::new(Some("k"));
    assert_eq!(doubt.resolve(), "failed");
    assert_eq!(doubt.repeat("k"), REFUSED);
    let redact = Redact { intent: doubt.intent, reason: "on request".into(), salt: Salt([3; 32]) };
    doubt.scene.node.send(Some(ADMIN), Command::Redact(redact));
    let order = query::order(&doubt.scene.node.state, NS, FIRST).unwrap().unwrap();
    assert_eq!(order.target_key, None);
}

#[test]
fn neither_a_person_nor_the_first_order_ends_a_write_during_its_repeat() {
    let mut doubt = Doubt::new(Some("k"));
    assert_eq!(doubt.repeat("k"), "attempt 2");
    assert_eq!(doubt.resolve(), "refused: NotInDoubt");
    let node = &mut doubt.scene.node;
    assert_eq!(word(&node.report_order(None, FIRST, Some(token(FIRST)), false)), REFUSED);
    let second = node.head(doubt.intent).execution.unwrap();
    node.report_order(None, second, Some(token(second)), true);
    assert_eq!(doubt.scene.phase(doubt.intent), "succeeded");
}

#[test]
fn target_keys_keep_their_stored_form() {
    assert_eq!(codec::encode(&starter("k")), b"\x86\xf6\xf6\xf6\xf6\x61k\x1a\x05\x26\x5c\x00");
    let doubt = Doubt::new(Some("k"));
    let order = query::order(&doubt.scene.node.state, NS, FIRST).unwrap().unwrap();
    for bytes in [codec::encode(&claim(Some("k"))), codec::encode(&order)] {
        assert!(bytes.ends_with(b"\x02\x61k"), "the key follows the nonce: {bytes:?}");
    }
}

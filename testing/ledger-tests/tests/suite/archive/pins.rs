//! The pins that random histories do not reach, each on both sides of its end.

use ledger::forms::RequestKey;
use ledger::forms::retention::{LegalScope, LiftLegalHold, PlaceLegalHold};
use types::Notice;
use types::limits::REDACTION_ROWS_MAX;

use super::*;
use crate::support::{channel, word};

const HOLDING: &str = "gate: { default_policy: { require_approval: always } }";
const HEADER: RequestKey =
    RequestKey { digest: Digest([1; 32]), body: Digest([2; 32]), call: None };

impl Scene {
    fn moves(&mut self, intent: IntentId) -> bool {
        self.move_all();
        !self.is_live(intent)
    }

    /// Expired rows are still there when the intent moves, and the next tick has to cope.
    #[track_caller]
    fn assert_stays_for(&mut self, intent: IntentId, span_ms: u64) {
        self.seal();
        self.node.pass(span_ms - 1);
        assert!(!self.moves(intent), "it has moved too early");
        self.node.wait_ms(1);
        assert!(self.moves(intent), "it has stayed");
        self.node.pass(DAY_MS);
    }
}

#[test]
fn a_header_key_pins_for_a_day_even_after_a_redaction() {
    let mut scene = Scene::new(BLOCKING);
    let submit = Envelope { request_key: Some(HEADER), ..scene.submission(&request("zebulon")) };
    let intent = accepted(&scene.node.commit(&[submit])[0]);
    scene.redact(intent);
    scene.assert_stays_for(intent, DAY_MS);
}

#[test]
fn the_header_key_of_a_join_pins_too() {
    let mut scene = Scene::new(HOLDING);
    let request = json!({ "resource": "crm", "payload": {}, "join": true, "expires_in_ms": 9 });
    let intent = accepted(&scene.node.submit(scene.agent, &request));
    let join = Envelope { request_key: Some(HEADER), ..scene.submission(&request) };
    assert_eq!(word(&scene.node.commit(&[join])[0]), "joined held");
    scene.node.pass(9);
    scene.assert_stays_for(intent, DAY_MS);
}

#[test]
fn an_intent_from_before_level_16_stays_as_long_as_the_longest_window() {
    let mut scene = Scene::at_first_level(BLOCKING);
    let intent = scene.blocked();
    assert_eq!(scene.node.head(intent).binds_ms, None);
    scene.raise_level();
    scene.assert_stays_for(intent, 90 * DAY_MS);
}

#[test]
fn a_legal_hold_pins_the_intent_that_it_names() {
    let mut scene = Scene::new(BLOCKING);
    let (intent, salt) = (scene.blocked(), Salt([3; 32]));
    let scope = LegalScope { intent: Some(intent), ..LegalScope::default() };
    let place =
        Command::PlaceLegalHold(PlaceLegalHold { scope, reason: "case".into(), salt }.into());
    let Reply::LegalHold(hold) = scene.node.send(Some(ADMIN), place) else { panic!("no hold") };
    scene.seal();
    assert!(!scene.moves(intent));
    let lift = LiftLegalHold { hold: hold.id, reason: "closed".into(), salt };
    scene.node.send(Some(ADMIN), Command::LiftLegalHold(lift));
    assert!(!scene.moves(intent), "its newest leaf is not sealed");
    scene.seal();
    assert!(scene.moves(intent));
}

#[test]
fn a_notification_pins_its_intent() {
    let mut scene = Scene::new(HOLDING);
    let silent = accepted(&scene.node.submit(scene.agent, &request("one")));
    scene.node.apply_channels(vec![channel("team", &[Notice::Held], &[])]);
    let announced = accepted(&scene.node.submit(scene.agent, &request("other")));
    scene.node.pass(DAY_MS);
    scene.seal();
    assert_eq!([silent, announced].map(|id| scene.moves(id)), [true, false]);
}

#[test]
fn a_redacted_intent_stays_until_its_last_text_is_erased() {
    let mut scene = Scene::new(HOLDING);
    let request = json!({ "resource": "crm", "payload": {}, "join": true });
    let submit = Command::Submit(Box::new(scene.node.submission(&request)));
    let intent = accepted(&scene.node.send(Some(scene.agent), submit));
    let join = scene.submission(&request).command;
    let joins =
        (0..REDACTION_ROWS_MAX).map(|_| scene.node.envelope(Some(scene.agent), join.clone()));
    let joins: Vec<_> = joins.collect();
    scene.node.commit(&joins);
    scene.node.pass(DAY_MS);
    scene.redact(intent);
    scene.seal();
    assert!(!scene.moves(intent));
    scene.node.pass(0);
    assert!(scene.moves(intent));
}

//! Legal holds: what they cover cannot be erased by policy or people until they are lifted.

use ledger::forms::audit::{LeafBody, LeafRetention};
use ledger::forms::cluster::{CopyOf, NewNode, RestoreCluster};
use ledger::forms::retention::{LegalScope, LiftLegalHold, PlaceLegalHold, Redact, Redacted};
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::json;
use types::codec::encode;
use types::limits::{LEGAL_HOLDS_MAX, PRUNED_AT_ONCE_MAX, PRUNING_MS, PRUNING_REST_MS};
use types::*;

use crate::support::{ADMIN, NS, Node, accepted, replay, word};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Everything is blocked, so it has ended at once.
const GATES: &str = "gate:
  retain_payload_days: 30
  default_policy: { block_if_terms: [zebulon] }
";

struct Scene {
    node: Node,
    agents: [KeyId; 2],
}

impl Scene {
    fn new() -> Self {
        let mut node = Node::with_policies(&[("gate.yaml", GATES)]);
        let agents = ["one", "other"].map(|name| node.register(name, Role::Agent, None));
        Self { node, agents }
    }

    fn blocked(&mut self, agent: usize, resource: &str) -> IntentId {
        let request = json!({ "resource": resource, "payload": { "name": "zebulon" } });
        let reply = self.node.submit(self.agents[agent], &request);
        assert_eq!(word(&reply), "blocked");
        accepted(&reply)
    }

    fn place(&mut self, scope: LegalScope) -> LegalHoldId {
        let hold = PlaceLegalHold { scope, reason: "case 4711".into(), salt: Salt([3; 32]) };
        match self.node.send(Some(ADMIN), Command::PlaceLegalHold(Box::new(hold))) {
            Reply::LegalHold(hold) => hold.id,
            other => panic!("no legal hold: {other:?}"),
        }
    }

    fn lift(&mut self, hold: LegalHoldId) {
        let lift = LiftLegalHold { hold, reason: "closed".into(), salt: Salt([4; 32]) };
        let reply = self.node.send(Some(ADMIN), Command::LiftLegalHold(lift));
        assert!(matches!(reply, Reply::LegalHold(_)), "{reply:?}");
    }

    fn redact(&mut self, intent: IntentId) -> Result<Redacted, String> {
        let redact = Redact { intent, reason: "request 17".into(), salt: Salt([9; 32]) };
        match self.node.send(Some(ADMIN), Command::Redact(redact)) {
            Reply::Redacted(redacted) => Ok(*redacted),
            Reply::Refused(refusal) => Err(refusal.to_string()),
            other => panic!("{other:?}"),
        }
    }

    fn is_kept(&self, intent: IntentId) -> bool {
        query::payload(&self.node.state, NS, intent, 1).unwrap().is_some()
    }
}

#[test]
fn a_hold_keeps_what_it_names_and_nothing_else() {
    let mut scene = Scene::new();
    let early = scene.blocked(0, "crm.contacts");
    scene.node.wait_ms(1_000);
    let since = Some(scene.node.now);
    let same = scene.blocked(0, "crm.contacts");
    let others = [scene.blocked(1, "crm.contacts"), scene.blocked(0, "phone")];
    scene.node.wait_ms(1_000);
    let until = Some(scene.node.now);
    let late = scene.blocked(0, "crm.deals");
    let agent = Some(AgentId(scene.agents[0].0));
    let scope = LegalScope { agent, resource: Some("crm.*".into()), since, until, intent: None };
    scene.place(scope);
    scene.place(LegalScope { intent: Some(others[1]), ..LegalScope::default() });
    let all = [early, same, others[0], others[1], late];
    scene.node.pass(31 * DAY_MS);
    assert_eq!(all.map(|id| scene.is_kept(id)), [false, true, false, true, false]);
    assert_eq!(
        scene.node.kinds(others[1]),
        ["intent_submitted", "legal_hold_placed"],
        "one on a single intent is in its trail"
    );
}

#[test]
fn nobody_erases_what_is_under_a_hold_and_policy_makes_up_for_it_once_it_is_lifted() {
    let mut scene = Scene::new();
    let first = scene.blocked(0, "crm");
    let everything = LegalScope { resource: Some("*".into()), ..LegalScope::default() };
    let holds = [
        scene.place(everything),
        scene.place(LegalScope { intent: Some(first), ..LegalScope::default() }),
    ];
    let refused = scene.redact(first).unwrap_err();
    assert!(refused.contains(&format!("{first} is under legal hold {}", holds[0])), "{refused}");
    scene.node.pass(20 * DAY_MS);
    let second = scene.blocked(0, "crm");
    scene.node.pass(31 * DAY_MS);
    let kept = |scene: &Scene| [first, second].map(|id| scene.is_kept(id));
    assert_eq!(kept(&scene), [true, true]);
    scene.lift(holds[0]);
    scene.node.pass(0);
    assert_eq!(kept(&scene), [true, false], "the other one keeps it still");
    scene.lift(holds[1]);
    scene.node.pass(0);
    assert_eq!(kept(&scene), [false, false]);
    assert_eq!(
        scene.node.kinds(first),
        ["intent_submitted", "legal_hold_placed", "legal_hold_lifted", "intent_redacted"]
    );
    let third = scene.blocked(0, "crm");
    scene.node.pass(30 * DAY_MS + PRUNING_MS);
    assert!(!scene.is_kept(third), "pruning continues");
    for cut in [1, 3, usize::MAX] {
        assert!(replay(&scene.node.entries, cut) == scene.node.state, "cut {cut}");
    }
}

/// A hold may be active for years, and policies change every day.
#[test]
fn a_change_of_policy_does_not_go_through_all_that_ended_since_something_was_kept() {
    let mut scene = Scene::new();
    let first = scene.blocked(0, "crm");
    let hold = scene.place(LegalScope { intent: Some(first), ..LegalScope::default() });
    for _ in 0..PRUNED_AT_ONCE_MAX {
        scene.blocked(0, "phone");
    }
    scene.node.pass(31 * DAY_MS);
    scene.node.apply_policies(&[("gate.yaml", &format!("{GATES}# changed\n"))]);
    let before = scene.node.entries.len();
    scene.node.pass(0);
    assert_eq!(scene.node.entries.len() - before, 1, "one look finds nothing new");
    assert!(scene.is_kept(first));
    scene.lift(hold);
    scene.node.pass(0);
    assert!(!scene.is_kept(first), "it is still known where it was");
}

/// Another hold may keep something very old, and lifting one must not wait for it.
#[test]
fn a_hold_that_is_lifted_is_followed_by_a_look_at_what_it_has_kept_alone() {
    let mut scene = Scene::new();
    let of = |intent| LegalScope { intent: Some(intent), ..LegalScope::default() };
    let first = scene.blocked(0, "crm");
    let old = scene.place(of(first));
    let many = |scene: &mut Scene| {
        for _ in 0..2 * PRUNED_AT_ONCE_MAX {
            scene.blocked(0, "phone");
        }
    };
    many(&mut scene);
    let [second, third] = [scene.blocked(0, "crm"), scene.blocked(0, "crm")];
    let holds = [scene.place(of(second)), scene.place(of(third))];
    many(&mut scene);
    scene.node.pass(31 * DAY_MS);
    let kept = |scene: &Scene| [first, second, third].map(|id| scene.is_kept(id));
    assert_eq!(kept(&scene), [true; 3]);
    for (hold, expected) in
        [(holds[1], [true, true, false]), (old, [false, true, false]), (holds[0], [false; 3])]
    {
        scene.lift(hold);
        let before = scene.node.entries.len();
        scene.node.pass(0);
        assert_eq!(kept(&scene), expected);
        assert_eq!(scene.node.entries.len() - before, 2, "one for that, one for what is new");
    }
    let last = scene.blocked(0, "crm");
    scene.node.pass(31 * DAY_MS);
    assert!(!scene.is_kept(last), "pruning continues");
}

/// Two are lifted before the next pruning pass, and another one still covers what one of them did.
#[test]
fn holds_that_are_lifted_together_leave_nothing_behind() {
    let mut scene = Scene::new();
    let wide = LegalScope { resource: Some("crm".into()), ..LegalScope::default() };
    let of_agent = |scene: &Scene, agent: usize| {
        let agent = Some(AgentId(scene.agents[agent].0));
        LegalScope { agent, ..LegalScope::default() }
    };
    let scopes = [wide, of_agent(&scene, 0), of_agent(&scene, 1)];
    let holds = scopes.map(|scope| scene.place(scope));
    let intents = [(0, "crm"), (1, "phone"), (1, "crm"), (0, "phone")]
        .map(|(agent, resource)| scene.blocked(agent, resource));
    scene.node.pass(31 * DAY_MS);
    scene.lift(holds[0]);
    scene.lift(holds[2]);
    scene.node.pass(0);
    assert_eq!(intents.map(|id| scene.is_kept(id)), [true, false, false, true]);
    scene.lift(holds[1]);
    scene.node.pass(0);
    assert_eq!(intents.map(|id| scene.is_kept(id)), [false; 4]);
    for cut in [1, 3, usize::MAX] {
        assert!(replay(&scene.node.entries, cut) == scene.node.state, "cut {cut}");
    }
}

/// Holds that were placed after the copy was made are not in it.
#[test]
fn a_restored_cluster_erases_nothing_until_holds_can_be_placed_again() {
    let mut scene = Scene::new();
    let first = scene.blocked(0, "crm");
    scene.node.wait_ms(31 * DAY_MS);
    let begin = RestoreCluster {
        cluster_id: "d".repeat(32),
        node: NewNode { id: NodeId(4), incarnation: [9; 16] },
        from: CopyOf::Backup,
        last_index: LogIndex(9),
        by: "Ada".into(),
        reason: "the site burnt down".into(),
        salt: Salt([5; 32]),
        options: None,
    };
    assert_eq!(scene.node.send(None, Command::RestoreCluster(Box::new(begin))), Reply::Done);
    scene.node.pass(PRUNING_REST_MS - 1);
    assert!(scene.is_kept(first));
    scene.node.pass(1);
    assert!(!scene.is_kept(first));
}

#[test]
fn holds_are_counted_and_placed_once_and_by_admins() {
    let mut scene = Scene::new();
    let of_day = |day: usize| {
        let since = Some(LogTime(day as u64));
        LegalScope { since, ..LegalScope::default() }
    };
    let first = scene.place(of_day(0));
    assert_eq!(scene.place(of_day(0)), first);
    for day in 1..LEGAL_HOLDS_MAX {
        scene.place(of_day(day));
    }
    assert_eq!(query::legal_holds(&scene.node.state, NS).unwrap().len(), LEGAL_HOLDS_MAX);
    let scope = of_day(LEGAL_HOLDS_MAX);
    let one_more = PlaceLegalHold { scope, reason: "case 4712".into(), salt: Salt([3; 32]) };
    let one_more = Command::PlaceLegalHold(Box::new(one_more));
    for (key, expected) in [(ADMIN, "legal holds are active"), (scene.agents[0], "needs admin")] {
        let Reply::Refused(refusal) = scene.node.send(Some(key), one_more.clone()) else {
            panic!("not refused")
        };
        assert!(refusal.to_string().contains(expected), "{refusal}");
    }
}

/// Nobody could verify the tree if they were encoded differently.
#[test]
fn leaves_of_what_is_erased_and_kept_have_stable_bytes() {
    let (hold, reason) = (LegalHoldId(7), Digest([5; 32]));
    let (resource, until) = (Some("crm.*".into()), Some(LogTime(9)));
    let scope = LegalScope { resource, until, ..LegalScope::default() };
    let cases = [
        (LeafRetention::Redacted { reason: Some(reason) }, "820081"),
        (LeafRetention::HoldPlaced { hold, scope, reason }, "8201830785f6f66563726d2e2af609"),
        (LeafRetention::HoldLifted { hold, reason }, "82028207"),
    ];
    for (kept, form) in cases {
        let leaf = LeafBody::Retention(Box::new(kept));
        let expected = format!("82182e81{form}5820{}", "05".repeat(32));
        assert_eq!(hex(&encode(&leaf)), expected, "{leaf:?}");
    }
}

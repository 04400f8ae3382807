//! A claim in the log entry of its submit stores fewer rows, but behaves like any other claim.

use ledger::forms::Command;
use ledger::forms::execution::{AttemptEnd, Claim};
use ledger::query::{self, IntentFilter};
use proptest::prelude::*;
use serde_json::json;
use types::levels::FEATURE_LEVEL;
use types::*;

use crate::admin::restore;
use crate::support::phone::Scene;
use crate::support::{ADMIN, NS};

const EXPIRES_MS: u64 = 600_000;

#[derive(Debug, Clone, Copy)]
enum Step {
    Report(AttemptEnd),
    Claim,
    TakeOver,
    Pass(u64),
    Restore,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let ends = [AttemptEnd::Succeeded, AttemptEnd::NotStarted, AttemptEnd::InDoubt];
    let others = [Step::Claim, Step::TakeOver, Step::Restore];
    let waits = [EXPIRES_MS, limits::ORDER_MS - 1, 1];
    let all = [ends.map(Step::Report), others, waits.map(Step::Pass)].concat();
    prop::collection::vec(prop::sample::select(all), 0..8)
}

proptest! {
    #[test]
    fn an_early_claim_has_the_same_life_as_a_later_one(steps in steps(), is_idempotent: bool) {
        let [early, late] = [true, false].map(|is_early| life(is_early, is_idempotent, &steps));
        prop_assert_eq!(early, late);
    }
}

#[test]
fn an_early_claim_that_is_given_back_expires_once() {
    let steps = [Step::Report(AttemptEnd::NotStarted), Step::Pass(EXPIRES_MS)];
    let expected = [
        "listed as [Claimed]",
        "listed as [Allowed]",
        "listed as [Expired]",
        "intent_submitted by bot",
        "execution_requested by executor",
        "execution_given_back by nobody",
        "expired by system",
    ];
    assert_eq!(life(true, false, &steps), expected);
}

#[test]
fn an_early_claim_without_a_report_is_in_doubt_when_its_order_expires() {
    let in_time = life(true, false, &[Step::Pass(limits::ORDER_MS - 1), Step::Pass(1)]);
    assert_eq!(in_time[1..3], ["listed as [Claimed]", "listed as [InDoubt]"]);
    let late = life(true, false, &[Step::Pass(2 * limits::ORDER_MS)]);
    assert_eq!(late[1], "listed as [InDoubt]");
}

/// The lists that have an intent after its claim and after each step, and then its trail.
fn life(is_early: bool, is_idempotent: bool, steps: &[Step]) -> Vec<String> {
    let mut scene = Scene::of(is_idempotent);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(FEATURE_LEVEL));
    let intent = submit_and_claim(&mut scene, is_early);
    assert_eq!(scene.node.head(intent).has_early_claim.is_some(), is_early);
    let mut seen = vec![lists(&scene)];
    for (number, step) in (10..).zip(steps) {
        let execution = scene.node.head(intent).execution.unwrap();
        match *step {
            Step::Report(ended) => _ = scene.node.report_attempt(execution, ended),
            Step::Claim => _ = scene.claim(intent),
            Step::TakeOver => scene.epoch = scene.node.take_over(),
            Step::Pass(span) => scene.node.pass(span),
            Step::Restore => {
                scene.node.proposer = NodeId(number);
                scene.node.send(None, Command::RestoreCluster(restore::command(number).into()));
                scene.node.send(None, Command::DoubtAll);
            }
        }
        seen.push(lists(&scene));
    }
    let trail = query::trail(&scene.node.state, NS, intent, None, 100).unwrap().entries;
    let mut previous = None;
    for (leaf, detail) in trail {
        assert_eq!(leaf.previous, previous.replace(leaf.sequence));
        let actor = detail.actor_name.unwrap_or("nobody".into());
        seen.push(format!("{} by {actor}", leaf.body.kind()));
    }
    seen
}

fn submit_and_claim(scene: &mut Scene, is_early: bool) -> IntentId {
    let (node, epoch) = (&mut scene.node, scene.epoch);
    let request = json!({"resource": "phone", "payload": {"lead": 1}, "expires_in_ms": EXPIRES_MS});
    let submit = node.submission(&request);
    let (intent, execution) = (submit.intent, ExecutionId(node.draw()));
    let claim = Claim { intent, execution, epoch, facts: None };
    let commands = [
        node.envelope(Some(scene.agent), Command::Submit(submit.into())),
        node.envelope(None, Command::Claim(claim.into())),
    ];
    for entry in commands.chunks(if is_early { 2 } else { 1 }) {
        node.commit(entry);
    }
    intent
}

fn lists(scene: &Scene) -> String {
    let is_listed = |phase: &Phase| {
        let filter = IntentFilter { agent: None, phases: &[*phase], before: None, limit: 10 };
        !query::intents(&scene.node.state, NS, filter).unwrap().heads.is_empty()
    };
    format!("listed as {:?}", Vec::from_iter(Phase::ALL.into_iter().filter(is_listed)))
}

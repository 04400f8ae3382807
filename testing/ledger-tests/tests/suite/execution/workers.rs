//! Workers: who may claim what, oldest first; leases that heartbeats renew; one order and one
//! outcome for each intent, whatever is reported in whatever order.

use ledger::forms::execution::IssueOrder;
use ledger::forms::freezes::{Freeze, Unfreeze};
use ledger::forms::{Command, Reply};
use ledger::query;
use proptest::prelude::*;
use serde_json::json;
use types::limits::{EXPIRES_IN_MS_MAX, ORDER_MS};
use types::*;

use crate::support::crm::{GATES, request};
use crate::support::worker::token;
use crate::support::{ADMIN, NS, Node, accepted, http_destination, word};

const LEASE_MS: u64 = 60_000;

struct Scene {
    node: Node,
    agent: KeyId,
    worker: KeyId,
}

impl Scene {
    fn new() -> Self {
        let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
        let agent = node.register("bot", Role::Agent, None);
        let worker = node.register("hand", Role::Worker, None);
        Self { node, agent, worker }
    }

    /// An allowed intent of its own batch.
    fn allowed(&mut self, batch: u64) -> IntentId {
        accepted(&self.node.submit(self.agent, &request(1, batch)))
    }

    fn phase(&self, intent: IntentId) -> &'static str {
        self.node.head(intent).phase.name()
    }

    /// What any worker finds.
    fn found(&self) -> Option<IntentId> {
        self.node.offered(&[], &[])
    }

    fn status(&self, id: ExecutionId) -> &'static str {
        query::order(&self.node.state, NS, id).unwrap().unwrap().status.name()
    }
}

#[test]
#[rustfmt::skip]
fn workers_and_admins_claim_and_nobody_else() {
    let cases = [
        // role,          a claim is,      and a report under its key
        (Role::Agent,    "refused: Role", "refused: NotYours"),
        (Role::Reviewer, "refused: Role", "refused: NotYours"),
        (Role::Auditor,  "refused: Role", "refused: NotYours"),
        (Role::Operator, "refused: Role", "refused: NotYours"),
        (Role::Worker,   "order",         "refused: NotYours"),
        (Role::Admin,    "order",         "order"),
    ];
    for (role, claim, report) in cases {
        let mut scene = Scene::new();
        let who = scene.node.register("who", role, None);
        let intent = scene.allowed(1);
        assert_eq!(said(&scene.node.claim_order(who, intent, LEASE_MS)), claim, "{role}");
        let other = scene.allowed(2);
        let order = scene.node.order_for(scene.worker, other, LEASE_MS);
        let reported = scene.node.report_order(Some(who), order.id, None, true);
        assert_eq!(said(&reported), report, "{role}");
    }
}

/// A short name for an order; its details are checked separately.
fn said(reply: &Reply) -> String {
    if matches!(reply, Reply::Order(_)) { "order".into() } else { word(reply) }
}

#[test]
#[rustfmt::skip]
fn a_worker_gets_what_it_is_registered_for_and_asks_for() {
    let mut scene = Scene::new();
    let intent = scene.allowed(1);
    let cases: [(&[&str], &[&str], bool); 8] = [
        // asked for,        registered for,             found
        (&[],                &[],                        true),
        (&["crm.contacts"],  &[],                        true),
        (&["crm.*"],         &["crm.contacts", "mail"],  true),
        (&["mail", "*"],     &["crm.*"],                 true),
        (&["mail"],          &[],                        false),
        (&["crm"],           &[],                        false),
        (&[],                &["mail"],                  false),
        (&["crm.contacts"],  &["crm.deals"],             false),
    ];
    for (asked, allowed, found) in cases {
        let expected = found.then_some(intent);
        assert_eq!(scene.node.offered(asked, allowed), expected, "{asked:?} of {allowed:?}");
    }
    // The node's own check does not count: the ledger checks again.
    let first = ledger::forms::cluster::FirstKey {
        agent: AgentId(900),
        name: "mailer".into(),
        key: KeyId(900),
        key_hash: Digest::of(b"mailer"),
    };
    let register = |allowed: &str| {
        Command::RegisterAgent(Box::new(ledger::forms::access::RegisterAgent {
            first: first.clone(),
            owner: None,
            framework: None,
            risk_tier: "standard".into(),
            role: Role::Worker,
            allowed_policies: vec![],
            allowed_destinations: vec![allowed.into()],
            metadata: None,
            open: false,
verifies_users: None,
        }))
    };
    scene.node.send(Some(ADMIN), register("mail.*"));
    assert_eq!(word(&scene.node.claim_order(KeyId(900), intent, LEASE_MS)), "refused: Role");
    assert_eq!(scene.phase(intent), "allowed");
}

#[test]
fn the_oldest_comes_first_and_nobody_gets_what_another_has() {
    let mut scene = Scene::new();
    let other = scene.node.register("other hand", Role::Worker, None);
    let held = accepted(&scene.node.submit(scene.agent, &request(3, 9)));
    let intents = [1, 2].map(|batch| scene.allowed(batch));
    assert_eq!(scene.found(), Some(intents[0]));
    let order = scene.node.order_for(scene.worker, intents[0], LEASE_MS);
    assert_eq!(order.fence, LogIndex(scene.node.entries.len() as u64));
    assert_eq!(order.expires_at, scene.node.now.plus_ms(LEASE_MS));
    assert_eq!(order.last(), scene.node.now.plus_ms(ORDER_MS));
    assert_eq!(word(&scene.node.claim_order(other, intents[0], LEASE_MS)), "refused: NotAllowed");
    assert_eq!(scene.found(), Some(intents[1]));
    let person = scene.node.register("rita", Role::Reviewer, None);
    scene.node.approve(person, held, None);
    assert_eq!(scene.found(), Some(held), "it was asked for first");
    assert_eq!(scene.node.kinds(intents[0]), ["intent_submitted", "execution_requested"]);
}

#[test]
fn what_would_be_refused_is_not_found_and_holds_up_nothing() {
    let mut scene = Scene::new();
    let stopped = scene.node.register("stopped", Role::Agent, None);
    let first = accepted(&scene.node.submit(stopped, &request(1, 1)));
    let behind = scene.allowed(2);
    scene.node.set_status(stopped, AgentStatus::Suspended);
    assert_eq!(scene.found(), Some(behind));
    assert_eq!(
        word(&scene.node.claim_order(scene.worker, first, LEASE_MS)),
        "refused: SubmitterInactive"
    );
    scene.node.set_status(stopped, AgentStatus::Active);
    assert_eq!(scene.found(), Some(first));

    let (scope, reason) = (FreezeScope::Agent(AgentId(stopped.0)), String::from("odd"));
    let freeze = Freeze { scope, reason, until: None, salt: Salt([1; 32]) };
    let Reply::Freeze(row) = scene.node.send(Some(ADMIN), Command::Freeze(Box::new(freeze))) else {
        panic!("no freeze")
    };
    assert_eq!(scene.found(), Some(behind));
    assert_eq!(word(&scene.node.claim_order(scene.worker, first, LEASE_MS)), "refused: Frozen");
    let unfreeze = Unfreeze { freeze: row.id, reason: None, salt: Salt([1; 32]), who: None };
    scene.node.send(Some(ADMIN), Command::Unfreeze(unfreeze));
    assert_eq!(scene.found(), Some(first));

    let strict = GATES.replace("require_approval_over: 2", "require_approval: always");
    scene.node.apply_policies(&[("gates.yaml", &strict)]);
    assert_eq!(word(&scene.node.claim_order(scene.worker, first, LEASE_MS)), "policy changed");
    assert_eq!((scene.phase(first), scene.found()), ("held", Some(behind)));

    scene.node.wait_ms(90_000);
    assert_eq!(scene.found(), None, "its time is over, also before a tick says so");
}

#[test]
fn what_the_gate_runs_itself_is_not_for_workers() {
    for execute in [ExecuteWhen::OnApproval, ExecuteWhen::OnRequest] {
        let mut scene = Scene::new();
        let connector = Destination { execute, ..http_destination("crm.*", false) };
        scene.node.apply_destinations(vec![connector]);
        scene.node.take_over();
        let intent = scene.allowed(1);
        assert_eq!(scene.found(), None);
        let reply = scene.node.claim_order(scene.worker, intent, LEASE_MS);
        assert_eq!(word(&reply), "refused: RunByGate");
        let by_workers = Destination {
            connector: Connector::Worker,
            digest: Digest::of(b"worker"),
            ..http_destination("crm.*", false)
        };
        scene.node.apply_destinations(vec![by_workers]);
        assert_eq!(scene.found(), Some(intent));
    }
}

#[test]
fn heartbeats_renew_a_lease_up_to_the_end_of_the_order() {
    let mut scene = Scene::new();
    let intent = scene.allowed(1);
    let order = scene.node.order_for(scene.worker, intent, LEASE_MS);
    let leaves = scene.node.kinds(intent).len();
    let mut ends = order.expires_at;
    while ends < order.last() {
        scene.node.wait_ms(LEASE_MS - 1);
        scene.node.tick();
        let beat = scene.node.heartbeat(None, order.id, Some(token(order.id)));
        let Reply::Order(renewed) = beat else { panic!("{beat:?}") };
        assert_eq!(renewed.expires_at, scene.node.now.plus_ms(LEASE_MS).min(order.last()));
        ends = renewed.expires_at;
    }
    assert_eq!((scene.phase(intent), scene.node.kinds(intent).len()), ("claimed", leaves));
    scene.node.now = order.last();
    let late = scene.node.heartbeat(None, order.id, Some(token(order.id)));
    assert_eq!(word(&late), "refused: OrderOver", "before a tick says so");
    scene.node.tick();
    assert_eq!((scene.phase(intent), scene.status(order.id)), ("in_doubt", "expired"));
    scene.node.report_order(None, order.id, Some(token(order.id)), true);
    assert_eq!(scene.phase(intent), "succeeded", "its token counts once more");
}

#[test]
fn who_did_not_claim_an_order_neither_holds_nor_reports_it() {
    let mut scene = Scene::new();
    let other = scene.node.register("other hand", Role::Worker, None);
    let intents = [1, 2].map(|batch| scene.allowed(batch));
    let [order, foreign] =
        intents.map(|intent| scene.node.order_for(scene.worker, intent, LEASE_MS).id);
    #[rustfmt::skip]
    let cases = [
        // key,                token,                answer
        (None,                 Some(token(foreign)), "refused: InvalidKey"),
        (None,                 None,                 "refused: InvalidKey"),
        (Some(other),          None,                 "refused: NotYours"),
        (Some(scene.worker),   None,                 "order"),
        (Some(scene.agent),    None,                 "refused: NotYours"),
        (Some(ADMIN),          None,                 "order"),
        (None,                 Some(token(order)),   "order"),
    ];
    for (key, token, answer) in cases {
        assert_eq!(said(&scene.node.heartbeat(key, order, token)), answer, "{key:?}, {token:?}");
        if answer != "order" {
            assert_eq!(said(&scene.node.report_order(key, order, token, true)), answer, "{key:?}");
        }
    }
    let unknown = scene.node.heartbeat(None, ExecutionId(7), Some(token(order)));
    assert_eq!(word(&unknown), "refused: UnknownExecution");
    assert_eq!(said(&scene.node.report_order(Some(scene.worker), order, None, true)), "order");
    let used = scene.node.heartbeat(None, order, Some(token(order)));
    assert_eq!(word(&used), "refused: OrderOver");
    let again = scene.node.report_order(None, order, Some(token(order)), false);
    assert_eq!(word(&again), "refused: AlreadyReported");
}

#[test]
fn who_is_no_worker_any_more_holds_nothing() {
    let mut scene = Scene::new();
    let intent = scene.allowed(1);
    let order = scene.node.order_for(scene.worker, intent, LEASE_MS).id;
    let role =
        ledger::forms::access::SetRole { agent: AgentId(scene.worker.0), role: Role::Auditor };
    scene.node.send(Some(ADMIN), Command::SetRole(role));
    assert_eq!(word(&scene.node.heartbeat(Some(scene.worker), order, None)), "refused: NotYours");
    assert_eq!(said(&scene.node.heartbeat(None, order, Some(token(order)))), "order");
}

#[test]
fn an_order_that_was_asked_for_has_its_time_and_no_lease() {
    let mut scene = Scene::new();
    let intent = scene.allowed(1);
    let issue = IssueOrder {
        intent,
        execution: ExecutionId(5),
        mode: "runner_exec".into(),
        token_hash: token(ExecutionId(5)),
        token_sealed: vec![],
        facts: None,
        lease_ms: None,
        starter: None,
    };
    let reply = scene.node.send(Some(scene.agent), Command::IssueOrder(Box::new(issue)));
    let Reply::Order(order) = reply else { panic!("{reply:?}") };
    assert_eq!((order.lease, order.expires_at), (None, scene.node.now.plus_ms(ORDER_MS)));
    scene.node.wait_ms(ORDER_MS - 1);
    scene.node.tick();
    let beat = scene.node.heartbeat(None, order.id, Some(order.token_hash));
    let Reply::Order(same) = beat else { panic!("{beat:?}") };
    assert_eq!(same, order, "there is nothing to renew");
    scene.node.wait_ms(1);
    scene.node.tick();
    assert_eq!(scene.phase(intent), "in_doubt");
}

#[derive(Debug, Clone)]
enum Step {
    Submit,
    Claim { worker: usize, nth: usize, lease_ms: u64 },
    Heartbeat { nth: usize, own: bool },
    Report { nth: usize, own: bool, succeeded: bool },
    Wait { ms: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    let nth = 0..6_usize;
    prop_oneof![
        2 => Just(Step::Submit),
        4 => (0..2_usize, nth.clone(), 5_000..ORDER_MS)
            .prop_map(|(worker, nth, lease_ms)| Step::Claim { worker, nth, lease_ms }),
        4 => (nth.clone(), prop::bool::weighted(0.8))
            .prop_map(|(nth, own)| Step::Heartbeat { nth, own }),
        2 => (nth, prop::bool::weighted(0.8), any::<bool>())
            .prop_map(|(nth, own, succeeded)| Step::Report { nth, own, succeeded }),
        3 => (0..400_000_u64).prop_map(|ms| Step::Wait { ms }),
    ]
}

/// The reports on one intent: enough to compute its phase.
struct OrderModel {
    id: IntentId,
    order: Option<(ExecutionId, u64)>,
    claimed_at: LogTime,
    last_sign: LogTime,
    reported: Option<bool>,
}

impl OrderModel {
    fn phase(&self, now: LogTime) -> Phase {
        let Some((_, lease_ms)) = self.order else { return Phase::Allowed };
        let lease_ends = self.last_sign.plus_ms(lease_ms);
        match self.reported {
            Some(true) => Phase::Succeeded,
            Some(false) => Phase::Failed,
            None if now >= lease_ends || now >= self.claimed_at.plus_ms(ORDER_MS) => Phase::InDoubt,
            None => Phase::Claimed,
        }
    }
}

fn take(
    scene: &mut Scene,
    workers: [KeyId; 2],
    told: &mut Vec<OrderModel>,
    step: &Step,
) -> [bool; 2] {
    let (now, count) = (scene.node.now, told.len());
    match *step {
        Step::Submit => {
            let batch = count as u64;
            let mut request = request(1, batch);
            request["expires_in_ms"] = json!(EXPIRES_IN_MS_MAX);
            let id = accepted(&scene.node.submit(scene.agent, &request));
            let (claimed_at, last_sign) = (now, now);
            told.push(OrderModel { id, order: None, claimed_at, last_sign, reported: None });
            [true; 2]
        }
        Step::Wait { ms } => {
            scene.node.wait_ms(ms);
            scene.node.tick();
            [true; 2]
        }
        _ if count == 0 => [true; 2],
        Step::Claim { worker, nth, lease_ms } => {
            let intent = &mut told[nth % count];
            let free = intent.order.is_none();
            let reply = scene.node.claim_order(workers[worker], intent.id, lease_ms);
            if let Reply::Order(order) = &reply {
                intent.order = Some((order.id, lease_ms));
                (intent.claimed_at, intent.last_sign) = (now, now);
            }
            [matches!(reply, Reply::Order(_)), free]
        }
        Step::Heartbeat { nth, own } => {
            let intent = &mut told[nth % count];
            let Some((id, _)) = intent.order else { return [true; 2] };
            let runs = own && intent.phase(now) == Phase::Claimed;
            let token = if own { token(id) } else { Digest([9; 32]) };
            let reply = scene.node.heartbeat(None, id, Some(token));
            if runs {
                intent.last_sign = now;
            }
            [matches!(reply, Reply::Order(_)), runs]
        }
        Step::Report { nth, own, succeeded } => {
            let intent = &mut told[nth % count];
            let Some((id, _)) = intent.order else { return [true; 2] };
            let heard = own && intent.reported.is_none_or(|first| first == succeeded);
            let token = if own { token(id) } else { Digest([9; 32]) };
            let reply = scene.node.report_order(None, id, Some(token), succeeded);
            if heard {
                intent.reported = Some(succeeded);
            }
            [matches!(reply, Reply::Order(_)), heard]
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    /// One order at a time and one outcome, and a missing report always ends in doubt.
    #[test]
    fn an_intent_has_one_order_and_one_outcome(steps in prop::collection::vec(step(), 1..60)) {
        let mut scene = Scene::new();
        let workers = [scene.worker, scene.node.register("other hand", Role::Worker, None)];
        let mut told = Vec::new();
        for (number, step) in steps.iter().enumerate() {
            let [found, expected] = take(&mut scene, workers, &mut told, step);
            prop_assert_eq!(found, expected, "step {}: {:?}", number, step);
            for intent in &told {
                let (found, expected) =
                    (scene.node.head(intent.id).phase, intent.phase(scene.node.now));
                prop_assert_eq!(found, expected, "{} after step {}: {:?}", intent.id, number, step);
            }
        }
        scene.node.wait_ms(ORDER_MS);
        scene.node.tick();
        for intent in &told {
            prop_assert!(scene.node.head(intent.id).phase != Phase::Claimed);
            let kinds = scene.node.kinds(intent.id);
            let count = |wanted: &[&str]| kinds.iter().filter(|kind| wanted.contains(kind)).count();
            prop_assert!(count(&["execution_requested"]) <= 1, "{:?}", kinds);
            prop_assert!(count(&["execution_in_doubt"]) <= 1, "{:?}", kinds);
            prop_assert!(count(&["execution_succeeded", "execution_failed"]) <= 1, "{:?}", kinds);
        }
    }
}

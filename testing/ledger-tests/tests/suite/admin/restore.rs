//! A restored cluster: what is in doubt, what is held for people, and what readers of the audit
//! tree see of it.

use std::cell::Cell;

use ledger::forms::audit::{EndorseKey, LeafBody, LeafRestore, Lineage, origin};
use ledger::forms::cluster::{
    ChangeCluster, CopyOf, FirstKey, NewNode, RecordSuccessor, RestoreCluster, Successor,
};
use ledger::forms::execution::{AttemptEnd, Resolve};
use ledger::forms::freezes::{FreezeRow, Unfreeze};
use ledger::forms::intents::IssueLink;
use ledger::forms::outward::RegisterWebhook;
use ledger::forms::table::Table;
use ledger::forms::{BatchHeader, Command, Fault, Reply, encode_batch};
use ledger::query::{self, ClusterMode, Direction, MapState, Read, Visit};
use ledger::session::Session;
use serde_json::json;
use types::codec::{decode, encode};
use types::limits::TAKE_OVER_ROWS_MAX;
use types::*;

use crate::support::phone::{Scene, issue};
use crate::support::{ADMIN, NS, accepted, word};

/// The dedup window of the phone line.
const WINDOW_MS: u64 = 60_000;

fn new_node(id: u64) -> NewNode {
    NewNode { id: NodeId(id), incarnation: [9; 16] }
}

pub(crate) fn command(node: u64) -> RestoreCluster {
    RestoreCluster {
        cluster_id: "d".repeat(32),
        node: new_node(node),
        from: CopyOf::Backup,
        last_index: LogIndex(9),
        by: "Ada".into(),
        reason: "the site burnt down".into(),
        salt: Salt([5; 32]),
        options: None,
    }
}

fn restore_cluster(scene: &mut Scene, node: u64) -> String {
    scene.node.proposer = NodeId(node);
    word(&scene.node.send(None, Command::RestoreCluster(Box::new(command(node)))))
}

/// The same, with all allowed and claimed intents in doubt, and an executor of the new cluster.
fn restored_cluster(scene: &mut Scene) {
    assert_eq!(restore_cluster(scene, 4), "Done");
    assert_eq!(scene.node.send(None, Command::DoubtAll), Reply::Ticked { more: false });
    scene.epoch = scene.node.take_over();
}

fn only_freeze(scene: &Scene) -> FreezeRow {
    let mut rows = query::freezes(&scene.node.state, NS, scene.node.now).unwrap();
    assert_eq!(rows.len(), 1, "{rows:?}");
    rows.remove(0)
}

pub(crate) fn unfreeze(scene: &mut Scene, key: KeyId) -> String {
    let freeze = only_freeze(scene).id;
    let command = Unfreeze { freeze, reason: None, salt: Salt([4; 32]), who: None };
    match scene.node.send(Some(key), Command::Unfreeze(command)) {
        Reply::Unfreeze { ended, .. } => format!("ended: {ended}"),
        other => word(&other),
    }
}

#[test]
fn what_was_released_is_in_doubt_and_nothing_runs_until_a_person_says_so() {
    let mut scene = Scene::of(true);
    let claimed = scene.allowed(1);
    scene.claim(claimed).unwrap();
    let allowed = scene.allowed(2);
    let held = accepted(&scene.submit(3, 5));
    let done = scene.allowed(4);
    let order = scene.claim(done).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Succeeded);
    restored_cluster(&mut scene);
    let phases = [claimed, allowed, held, done].map(|intent| scene.phase(intent));
    assert_eq!(phases, ["in_doubt", "in_doubt", "held", "succeeded"]);
    assert_eq!(scene.node.kinds(allowed), ["intent_submitted", "execution_in_doubt"]);

    let freeze = only_freeze(&scene);
    assert_eq!((freeze.scope.name(), freeze.by, freeze.until), ("all", None, None));
    assert_eq!((freeze.name.as_str(), freeze.settled_at.is_some()), ("Ada", true));
    assert_eq!(scene.claim(claimed).unwrap_err(), "refused: Frozen");
    scene.node.wait_ms(1_000);
    scene.node.tick();
    let person = scene.person;
    assert_eq!(unfreeze(&mut scene, person), "refused: Role", "only who runs the cluster");
    assert_eq!(unfreeze(&mut scene, ADMIN), "ended: true");

    // The target is idempotent; what nobody had claimed is left to people.
    let again = scene.claim(claimed).unwrap();
    assert_eq!(again.attempt, 2);
    assert!(again.fence > order.fence);
    assert!(scene.runnable().is_empty(), "nothing else");
    let resolve =
        Resolve { intent: allowed, succeeded: true, effect: None, reason: "it rang".into() };
    let reply = scene.node.send(Some(scene.person), Command::Resolve(resolve));
    assert_eq!(word(&reply), "succeeded");
}

fn successor(since: LogTime) -> Command {
    let successor = Successor { cluster_id: "c1".into(), since };
    Command::RecordSuccessor(Box::new(RecordSuccessor { successor, salt: Salt([5; 32]) }))
}

fn mode_after(scene: &mut Scene, command: Command) -> ClusterMode {
    assert_eq!(scene.node.send(None, command), Reply::Done);
    query::cluster_mode(&scene.node.state).unwrap().unwrap()
}

#[test]
fn a_replaced_cluster_refuses_claims_until_it_takes_over_again() {
    let mut scene = Scene::of(true);
    // The successor's clock is ahead.
    let since = scene.node.now.plus_ms(3_600_000);
    assert_eq!(mode_after(&mut scene, successor(since)), ClusterMode::Production, "at level 1");
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Replacement.level()));
    let allowed = scene.allowed(1);
    for _ in 0..2 {
        assert_eq!(mode_after(&mut scene, successor(since)), ClusterMode::Replaced);
    }
    assert!(only_freeze(&scene).reason.starts_with("cluster c1 has replaced this one"));
    assert_eq!(scene.claim(allowed).unwrap_err(), "refused: Frozen");
    assert_eq!(word(&scene.node.send(Some(scene.agent), issue(allowed))), "refused: Frozen");

    let person = scene.person;
    assert_eq!(unfreeze(&mut scene, person), "refused: Role");
    assert_eq!(unfreeze(&mut scene, ADMIN), "ended: true");
    assert_eq!(mode_after(&mut scene, successor(since)), ClusterMode::Production);
    assert_eq!(mode_after(&mut scene, successor(since.plus_ms(2))), ClusterMode::Replaced);
    restored_cluster(&mut scene);
    assert_eq!(mode_after(&mut scene, successor(since.plus_ms(3))), ClusterMode::Standby);
}

#[test]
fn going_back_takes_the_precautions_of_a_restore() {
    let mut scene = Scene::of(true);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Replacement.level()));
    let (before, held) = (scene.allowed(1), accepted(&scene.submit(2, 5)));
    let since = scene.node.now;
    assert_eq!(mode_after(&mut scene, successor(since)), ClusterMode::Replaced);
    let meanwhile = scene.allowed(3);
    scene.node.wait_ms(1);
    assert_eq!(unfreeze(&mut scene, ADMIN), "ended: true");

    assert_eq!([scene.phase(before), scene.phase(meanwhile)], ["in_doubt"; 2]);
    assert!(scene.runnable().is_empty());
    let head = query::head(&scene.node.state, NS, held).unwrap().unwrap();
    let content = query::content(&scene.node.state, NS, held, head.revision).unwrap();
    let warning = &content.decision.reasons[0].message;
    assert!(warning.contains("Another cluster was in production"), "{warning}");
    let Reply::Submitted(head, content) = scene.submit(4, 1) else { panic!("it is new") };
    assert_eq!(head.phase, Phase::Held);
    assert!(content.decision.reasons[0].message.contains("lacks the writes of another"));
    scene.node.wait_ms(WINDOW_MS);
    let later = scene.allowed(5);
    scene.claim(later).unwrap();
}

#[test]
fn repeats_are_known_and_what_may_be_one_waits_for_people() {
    let mut scene = Scene::of(true);
    let first = scene.allowed(1);
    restored_cluster(&mut scene);
    let Reply::Duplicate(duplicate) = scene.submit(1, 1) else { panic!("its window is open") };
    assert_eq!(duplicate.first, first);

    scene.node.wait_ms(WINDOW_MS - 1);
    let Reply::Submitted(head, content) = scene.submit(2, 1) else { panic!("nobody knows it") };
    assert_eq!(head.phase, Phase::Held);
    let rules: Vec<&str> = content.decision.reasons.iter().map(|one| one.rule.as_str()).collect();
    assert_eq!(rules.last(), Some(&"unknown_windows"));
    scene.node.wait_ms(1);
    assert_eq!(word(&scene.submit(3, 1)), "allowed", "no window of that time is open any more");
    assert_eq!(scene.phase(head.id), "held", "time allows nothing");
}

#[test]
fn precaution_stays_in_view_after_a_revision_and_a_change_of_policy() {
    let safe = Feature::SafeDefaults.level();
    for (level, expected) in [(safe - 1, 0), (safe, 1)] {
        let mut scene = Scene::of(true);
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        restored_cluster(&mut scene);
        let (held, person) = (accepted(&scene.submit(1, 1)), scene.person);
        let precautions = |scene: &Scene| {
            let revision = scene.node.head(held).revision;
            let content = query::content(&scene.node.state, NS, held, revision).unwrap();
            content.decision.reasons.iter().filter(|one| one.rule == "unknown_windows").count()
        };
        let payload = |lead: u64| json!({ "lead": lead, "records": [{ "id": 0 }] });
        assert_eq!(word(&scene.node.revise(person, held, &payload(2))), "revision 2");
        assert_eq!(precautions(&scene), 1, "while the precaution lasts");

        scene.node.wait_ms(WINDOW_MS);
        assert_eq!(word(&scene.node.revise(person, held, &payload(3))), "revision 3");
        assert_eq!(precautions(&scene), expected, "revised at level {level}");

        let rules = "[{require_approval: always}, {require_approvals: 3}]";
        let gates = format!("gates: [{{name: calls, resource: phone, policies: {rules}}}]");
        scene.node.apply_policies(&[("gates.yaml", &gates)]);
        let seen = Some(scene.node.head(held).approval.digest);
        assert!(matches!(scene.node.approve(person, held, seen), Reply::PolicyChanged { .. }));
        assert_eq!(precautions(&scene), expected, "judged again at level {level}");
    }
}

#[test]
fn held_intent_needs_new_votes_with_a_warning_in_view() {
    let gates = |count: u32| {
        let rules = format!("[{{require_approval_over: 2}}, {{require_approvals: {count}}}]");
        format!("gates: [{{name: calls, resource: phone, policies: {rules}}}]")
    };
    let mut scene = Scene::of(true);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(16));
    scene.node.apply_policies(&[("gates.yaml", &gates(2))]);
    let (held, person) = (accepted(&scene.submit(1, 5)), scene.person);
    let assert_warns = |scene: &Scene| {
        let reasons = query::content(&scene.node.state, NS, held, 1).unwrap().decision.reasons;
        assert_eq!(reasons.iter().rposition(|one| one.rule == "held_before_restore"), Some(0));
        assert!(scene.node.head(held).approval.votes.is_empty());
    };
    for node in [4, 5] {
        let seen = Some(scene.node.head(held).approval.digest);
        assert!(matches!(scene.node.approve(person, held, seen), Reply::VoteRecorded { .. }));
        scene.node.wait_ms(1_000);
        assert_eq!(restore_cluster(&mut scene, node), "Done");
        scene.node.send(None, Command::DoubtAll);
        let kinds = scene.node.kinds(held);
        scene.node.send(None, Command::DoubtAll);
        assert_eq!(scene.node.kinds(held), kinds, "the next batch continues after it");
        assert_warns(&scene);
        assert_eq!(word(&scene.node.approve(ADMIN, held, seen)), "refused: DigestMismatch");
        assert_eq!(word(&scene.node.approve(ADMIN, held, None)), "refused: DigestRequired");
    }

    scene.node.apply_policies(&[("gates.yaml", &gates(3))]);
    let seen = Some(scene.node.head(held).approval.digest);
    assert!(matches!(scene.node.approve(person, held, seen), Reply::PolicyChanged { .. }));
    assert_warns(&scene);
}

#[test]
fn doubts_come_with_the_beginning_alone() {
    let mut scene = Scene::of(true);
    let before = scene.allowed(1);
    assert_eq!(scene.node.send(None, Command::DoubtAll), Reply::Ticked { more: false });
    assert_eq!(scene.phase(before), "allowed", "this cluster is not being restored");
    restored_cluster(&mut scene);
    scene.node.wait_ms(WINDOW_MS);
    let later = scene.allowed(2);
    scene.node.send(None, Command::DoubtAll);
    assert_eq!(scene.phase(later), "allowed");
}

/// State that counts which rows of the phases were read, also deleted ones.
struct Counting<'a>(&'a MapState, &'a Cell<usize>);

impl Read for Counting<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        self.0.get(key)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        self.0.scan(from, to, direction, &mut |key, row| {
            if key[4] == Table::IntentsByPhase as u8 {
                self.1.set(self.1.get() + 1);
            }
            visit(key, row)
        })
    }
}

#[test]
fn doubts_go_on_where_the_last_ones_stopped() {
    let mut scene = Scene::of(true);
    let count = 2 * TAKE_OVER_ROWS_MAX + 1;
    let intents: Vec<IntentId> = (0..count).map(|lead| scene.allowed(lead as u64)).collect();
    for claimed in [0, TAKE_OVER_ROWS_MAX, count - 1] {
        scene.claim(intents[claimed]).unwrap();
    }
    let begin = Command::RestoreCluster(Box::new(command(4)));
    let commands = [begin, Command::DoubtAll, Command::DoubtAll, Command::DoubtAll]
        .map(|command| encode(&scene.node.envelope(None, command)));
    let header = BatchHeader { level: 1, time: scene.node.now, proposer: NodeId(4) };

    // Rows that one batch deletes are still scanned by the next, as on a disk.
    let looks = Cell::new(0);
    let mut session = Session::open(Counting(&scene.node.state, &looks)).unwrap();
    let replies = session.apply(LogIndex(1 << 40), &encode_batch(&header, &commands)).unwrap();
    let ticked = |more| Reply::Ticked { more };
    assert_eq!(replies, [Reply::Done, ticked(true), ticked(true), ticked(false)]);
    assert!(looks.get() < count + 20, "{} rows for {count} intents", looks.get());
    let writes = session.finish().unwrap();
    scene.node.state.write(&writes);
    assert!(intents.iter().all(|intent| scene.phase(*intent) == "in_doubt"));
}

#[test]
fn the_next_leaf_says_whose_tree_continues() {
    let mut scene = Scene::of(true);
    scene.node.send(None, Command::EndorseKey(EndorseKey { public: [1; 32] }));
    let old = query::cluster(&scene.node.state).unwrap().unwrap();
    let (size, root) = query::tree(&scene.node.state).unwrap();
    restored_cluster(&mut scene);

    let (leaf, detail) = query::leaf(&scene.node.state, size).unwrap().unwrap();
    let LeafBody::Restored(restored) = &leaf.body else { panic!("{leaf:?}") };
    let salt = Salt([5; 32]);
    let expected = Lineage {
        cluster_id: old.id.clone(),
        size,
        root,
        last_index: LogIndex(9),
        from: CopyOf::Backup,
        next_cluster_id: "d".repeat(32),
        node: NodeId(4),
        by: salt.commit(b"Ada"),
        reason: salt.commit(b"the site burnt down"),
    };
    assert_eq!(**restored, LeafRestore::Lineage(expected));
    assert_eq!((leaf.body.kind(), leaf.actor), ("lineage", None));
    assert_eq!(detail.actor_name.as_deref(), Some("Ada"));

    // Keys of the lost cluster sign nothing any more, and are marked as its keys.
    let cluster = query::cluster(&scene.node.state).unwrap().unwrap();
    let keys = query::audit_keys(&scene.node.state).unwrap();
    let [key] = keys.as_slice() else { panic!("{keys:?}") };
    assert_eq!(key.until, Some(size));
    assert_eq!(key.verifier(&cluster).name, origin(&old));
    assert_ne!(origin(&cluster), origin(&old));
    assert_eq!(query::key_of(&scene.node.state, NodeId(1)).unwrap(), None);
}

/// Whoever restores a cluster has to know whether they have the right data key.
#[test]
fn whatever_is_sealed_is_found() {
    let sealed = |scene: &Scene| query::sealed(&scene.node.state).unwrap();
    let mut scene = Scene::of(true);
    let intent = scene.allowed(1);
    scene.claim(intent).unwrap();
    assert_eq!(sealed(&scene), None, "the executor's own orders have no token");

    // Without a destination an order goes to whoever asked, with a token.
    let mut with_order = Scene::on_request();
    with_order.node.apply_destinations(vec![]);
    let asked = with_order.allowed(1);
    assert_eq!(Some(with_order.ask(asked).token_sealed), sealed(&with_order));

    let held = accepted(&scene.submit(2, 5));
    let (webhook, url) = (WebhookId(7), "http://localhost/".to_owned());
    let command =
        RegisterWebhook { intent: held, webhook, url, secret_sealed: vec![7], events: None };
    scene.node.send(Some(scene.agent), Command::RegisterWebhook(command));
    assert_eq!(sealed(&scene), Some(vec![7]));

    let link =
        IssueLink { intent: held, token_hash: Digest([1; 32]), token_sealed: vec![8], who: None };
    scene.node.send(Some(scene.person), Command::IssueLink(Box::new(link)));
    assert_eq!(sealed(&scene), Some(vec![8]));
}

#[test]
fn no_node_of_the_lost_cluster_comes_back() {
    let mut scene = Scene::of(true);
    for id in [2, 3] {
        let admit = Command::ChangeCluster(ChangeCluster::Admit(new_node(id)));
        assert_eq!(word(&scene.node.send(None, admit)), "Done");
    }
    assert_eq!(restore_cluster(&mut scene, 3), "refused: NodeIdUsed");
    assert_eq!(restore_cluster(&mut scene, 4), "Done");
    for (id, expected) in [(2, "refused: NodeIdUsed"), (4, "Done"), (5, "Done")] {
        let admit = Command::ChangeCluster(ChangeCluster::Admit(new_node(id)));
        assert_eq!(word(&scene.node.send(None, admit)), expected, "node {id}");
    }
    assert_eq!(restore_cluster(&mut scene, 6), "Done", "a copy of the new one may be needed too");
}

#[test]
fn durable_forms_stay_as_they_are() {
    let bytes = |byte: &str| format!("5820{}", byte.repeat(32));
    let begin = RestoreCluster {
        cluster_id: "c1".into(),
        by: "a".into(),
        reason: "r".into(),
        ..command(4)
    };
    let node = format!("820450{}", "09".repeat(16));
    let lineage = Lineage {
        cluster_id: "c0".into(),
        size: 5,
        root: Digest([1; 32]),
        last_index: LogIndex(9),
        from: CopyOf::Node,
        next_cluster_id: "c1".into(),
        node: NodeId(4),
        by: Digest([2; 32]),
        reason: Digest([3; 32]),
    };
    let admin =
        FirstKey { agent: AgentId(1), name: "a".into(), key: KeyId(2), key_hash: Digest([5; 32]) };
    let commands = [
        (
            Command::RestoreCluster(Box::new(begin)),
            format!("8218328187626331{node}000961616172{}", bytes("05")),
        ),
        (successor(LogTime(7)), format!("8218a081828262633107{}", bytes("05"))),
        (Command::DoubtAll, "82183380".to_owned()),
        (Command::RecoverAdmin(NodeId(4), admin), format!("82185a82048401616102{}", bytes("05"))),
        (Command::ChangeCluster(ChangeCluster::BackUp(NodeId(2))), "8218198182068102".to_owned()),
    ];
    for (command, expected) in commands {
        assert_eq!(hex(&encode(&command)), expected, "{command:?}");
        assert_eq!(decode::<Command>(&encode(&command), "golden").unwrap(), command);
    }
    let [root, by, reason] = ["01", "02", "03"].map(bytes);
    let leaves = [
        (
            LeafRestore::Lineage(lineage),
            format!("821832818200818962633005{root}090162633104{by}{reason}"),
        ),
        (LeafRestore::OutcomeUnknown(Digest([1; 32])), format!("82183281820181{root}")),
    ];
    for (restored, expected) in leaves {
        let body = LeafBody::Restored(Box::new(restored));
        assert_eq!(hex(&encode(&body)), expected, "{body:?}");
        assert_eq!(decode::<LeafBody>(&encode(&body), "golden").unwrap(), body);
    }
}

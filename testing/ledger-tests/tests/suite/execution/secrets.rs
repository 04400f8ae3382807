//! The tokens of OAuth grants with their leases, and destinations that wait for a secret.

use ledger::forms::secrets::{ChangeTokens, ReportSecrets, TokenChange, TokenRow};
use ledger::forms::{Command, Reply};
use ledger::query;
use types::limits::{OAUTH_GRANTS_MAX, OAUTH_LEASE_MS, OAUTH_TOKENS_BYTES_MAX};
use types::{Digest, IntentId, LogIndex, NodeId};

use crate::support::phone::Scene;
use crate::support::{ADMIN, NS, Node, word};

const GRANT: Digest = Digest([7; 32]);

/// The additions of feature level 10.
pub(crate) fn golden_log() -> Node {
    let mut scene = Scene::of(true);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(10));
    let since = lease(&mut scene.node, 1, 0).lease.unwrap().since;
    change(&mut scene.node, 0, TokenChange::Release(since));
    store(&mut scene.node, 0, b"sealed");
    lease(&mut scene.node, 2, 1);
    scene.allowed(1);
    let epoch = scene.epoch;
    for are_available in [false, true, false] {
        report(&mut scene, epoch, are_available);
    }
    scene.node
}

fn send(node: &mut Node, command: ChangeTokens) -> Option<TokenRow> {
    let grant = command.grant;
    assert_eq!(node.send(None, Command::ChangeTokens(Box::new(command))), Reply::Done);
    query::oauth_tokens(&node.state, &grant).unwrap()
}

fn change(node: &mut Node, if_version: u64, change: TokenChange) -> TokenRow {
    send(node, ChangeTokens { grant: GRANT, secret: "crm".into(), if_version, change }).unwrap()
}

fn lease(node: &mut Node, by: u64, version: u64) -> TokenRow {
    change(node, version, TokenChange::Lease(NodeId(by)))
}

fn store(node: &mut Node, version: u64, sealed: &[u8]) -> TokenRow {
    change(node, version, TokenChange::Store(sealed.into()))
}

fn holder(row: &TokenRow) -> Option<u64> {
    row.lease.map(|lease| lease.node.0)
}

fn report(scene: &mut Scene, epoch: LogIndex, are_available: bool) -> Reply {
    let report = ReportSecrets { epoch, destination: "phone".into(), are_available };
    scene.node.send(None, Command::ReportSecrets(Box::new(report)))
}

#[test]
fn one_node_at_a_time_has_the_lease() {
    let mut node = Node::new();
    let first = lease(&mut node, 1, 0).lease.unwrap();
    node.wait_ms(OAUTH_LEASE_MS - 1);
    assert_eq!(lease(&mut node, 2, 0).lease, Some(first));
    node.wait_ms(1);
    let second = lease(&mut node, 2, 0).lease.unwrap();
    assert_eq!(second.node, NodeId(2));
    // A node that has restarted need not wait for its own lease.
    let third = lease(&mut node, 2, 0).lease.unwrap();
    assert!(third.since > second.since);
    for late in [first, second] {
        assert_eq!(change(&mut node, 0, TokenChange::Release(late.since)).lease, Some(third));
    }
    assert_eq!(change(&mut node, 0, TokenChange::Release(third.since)).lease, None);
    assert_eq!(holder(&lease(&mut node, 3, 0)), Some(3));
}

#[test]
fn tokens_are_replaced_only_by_their_successor() {
    let mut node = Node::new();
    let leaves = query::tree_size(&node.state).unwrap();
    lease(&mut node, 1, 0);
    let row = store(&mut node, 0, b"first");
    assert_eq!((row.version, &*row.sealed, row.lease), (1, &b"first"[..], None));
    assert_eq!(store(&mut node, 0, b"of a deposed leader"), row);
    assert_eq!(lease(&mut node, 2, 0), row, "the token of version 0 is spent");
    assert_eq!(store(&mut node, 1, &vec![0; OAUTH_TOKENS_BYTES_MAX + 1]), row);
    lease(&mut node, 2, 1);
    node.wait_ms(2 * OAUTH_LEASE_MS);
    assert_eq!(store(&mut node, 1, b"late, but the only one").version, 2);
    assert_eq!(query::tree_size(&node.state).unwrap(), leaves, "nothing enters the audit log");
}

#[test]
fn only_replaced_grants_make_room() {
    let mut node = Node::new();
    let id = |number: usize| Digest::of(&number.to_be_bytes());
    let add = |node: &mut Node, number: usize, secret: &str| {
        let (grant, change) = (id(number), TokenChange::Lease(NodeId(1)));
        send(node, ChangeTokens { grant, secret: secret.into(), if_version: 0, change }).is_some()
    };
    let has =
        |node: &Node, number| query::oauth_tokens(&node.state, &id(number)).unwrap().is_some();
    // The grants 1 and 2 belong to one secret.
    for number in 0..OAUTH_GRANTS_MAX {
        assert!(add(&mut node, number, &format!("s{}", if number == 2 { 1 } else { number })));
    }
    assert!(add(&mut node, 1_000, "new"));
    assert_eq!([0, 1, 2].map(|number| has(&node, number)), [true, false, true]);
    assert!(!add(&mut node, 1_001, "another"), "every grant is the newest of its secret");
    assert!(add(&mut node, 1_001, "s5"));
    assert_eq!([0, 5].map(|number| has(&node, number)), [true, false]);
}

#[test]
fn a_report_holds_back_the_intents_that_were_waiting() {
    let mut scene = Scene::of(true);
    let held_back = |scene: &Scene, intent: IntentId| {
        let head = scene.node.head(intent);
        query::holdup(&scene.node.state, NS, &head, scene.node.now).unwrap().reason
    };
    let (deposed, earlier, ordered) = (scene.epoch, scene.allowed(1), scene.allowed(2));
    scene.ask(ordered);
    let epoch = scene.node.take_over();
    assert_eq!(word(&report(&mut scene, deposed, false)), "refused: EpochOver");
    assert_eq!(held_back(&scene, earlier), None);
    report(&mut scene, epoch, false);
    let later = scene.allowed(3);
    let found = [earlier, ordered, later].map(|intent| held_back(&scene, intent));
    assert_eq!(found, [Some("secret_unavailable"), Some("secret_unavailable"), None]);
    report(&mut scene, epoch, true);
    assert_eq!(held_back(&scene, earlier), None);
}

//! Shared by the tests of a single node.
#![allow(dead_code, unreachable_pub, reason = "each test binary uses its part")]

pub mod cluster;
pub mod entrance;
pub mod peer;

use std::path::Path;
use std::sync::Arc;

use cluster_keys::seal::DataKey;
use cluster_log::{Committed, Log as _, Reach};
use ledger::forms::audit::{Checkpoint, EndorseKey, KeepCheckpoint, SigningKey, origin};
use ledger::forms::cluster::{Bootstrap, ChangeCluster, CreateNamespace, FirstKey};
use ledger::forms::{Command, Envelope, Reply, Writes, table};
use ledger::query;
use replica::raft::NodeAddress;
use replica::{Config, Replica};
use store::state::StateStore;
use types::codec::encode;
use types::{AgentId, Digest, KeyId, LogTime, NamespaceId, NodeId, Salt};

pub fn config(dir: &Path) -> Config {
    let address = NodeAddress {
        http: "h:1".into(),
        peer: "p:2".into(),
        region: "here".into(),
        ..NodeAddress::default()
    };
    Config::new(dir.to_owned(), NodeId(1), address, DataKey::draw())
}

pub async fn start(config: Config) -> Arc<Replica> {
    let replica = Replica::start(config, None).await.expect("start");
    let leader = replica.wait_for_leader(cluster::LONG).await;
    assert_eq!(leader, Ok(NodeId(1)));
    replica
}

fn first_key(number: u64) -> FirstKey {
    FirstKey {
        agent: AgentId(number),
        name: format!("agent {number}"),
        key: KeyId(number),
        key_hash: Digest::of(&number.to_be_bytes()),
    }
}

fn envelope(number: u64, credential: Option<KeyId>, command: Command) -> Vec<u8> {
    let mut request = [0; 16];
    request[..8].copy_from_slice(&number.to_be_bytes());
    let namespace = NamespaceId::DEFAULT;
    encode(&Envelope { request, credential, namespace, request_key: None, command })
}

pub fn tick(number: u64) -> Vec<u8> {
    envelope(number, None, Command::Tick)
}

pub fn bootstrap() -> Vec<u8> {
    let first =
        Bootstrap { cluster_id: "c".repeat(32), admin: first_key(1), node: None, level: None };
    envelope(1, None, Command::Bootstrap(first))
}

/// A change by the first admin, or by the cluster itself.
pub fn change_cluster(number: u64, change: ChangeCluster) -> Vec<u8> {
    let key = (!matches!(change, ChangeCluster::Admit(_))).then_some(KeyId(1));
    envelope(number, key, Command::ChangeCluster(change))
}

/// Raises the feature level to the newest one.
pub fn raise_level(number: u64) -> Vec<u8> {
    envelope(number, Some(KeyId(1)), Command::RaiseFeatureLevel(types::levels::FEATURE_LEVEL))
}

/// Ends the freeze of a restored or a replaced cluster.
pub async fn take_over(replica: &Replica) {
    let read = |view: &dyn query::Read, _| query::freezes(view, NamespaceId::DEFAULT, LogTime(0));
    let freeze = replica.state().with_view(read).expect("view").expect("read")[0].id;
    let command =
        ledger::forms::freezes::Unfreeze { freeze, reason: None, salt: Salt([1; 32]), who: None };
    let ended = propose(replica, envelope(freeze.0, Some(KeyId(1)), Command::Unfreeze(command)));
    assert!(matches!(ended.await.reply, Reply::Unfreeze { ended: true, .. }));
}

/// A command whose reply is its own number, in the order of the log.
pub fn create_namespace(number: u64) -> Vec<u8> {
    let made = CreateNamespace { name: format!("n{number}"), admin: first_key(number) };
    envelope(number, Some(KeyId(1)), Command::CreateNamespace(Box::new(made)))
}

/// The same with this many more bytes. All but the first are refused, but in the log anyway.
pub fn create_large_namespace(number: u64, bytes: usize) -> Vec<u8> {
    let admin = FirstKey { name: "x".repeat(bytes), ..first_key(number) };
    let made = CreateNamespace { name: "large".to_owned(), admin };
    envelope(number, Some(KeyId(1)), Command::CreateNamespace(Box::new(made)))
}

/// Signs the head of the audit tree, as the leader does. Another node may become the leader
/// meanwhile, with a key that is not known yet.
pub async fn sign_head(replica: &Replica) {
    let key = SigningKey::of_seed(&[7; 32]);
    let mut signed = false;
    while !signed {
        let endorse = Command::EndorseKey(EndorseKey { public: key.public() });
        propose(replica, envelope(9_001, None, endorse)).await;
        let mut head = None;
        let read = replica.with_state(&mut |view, _| {
            let cluster = query::cluster(view).expect("read").expect("made");
            head = Some((origin(&cluster), query::tree(view).expect("read")));
        });
        read.expect("view");
        let (origin, (size, root)) = head.expect("it was read");
        let text = Checkpoint { origin, size, root: root.0 }.text();
        let keep = KeepCheckpoint { size, root, signature: key.sign(&text) };
        let keep = Command::KeepCheckpoint(Box::new(keep));
        signed = propose(replica, envelope(9_002, None, keep)).await.reply == Reply::Done;
    }
}

/// Flips a bit of leaf 1 of a stopped node, so that the disk's own checksums match.
pub fn damage_leaf(dir: &Path) {
    let state = StateStore::open(dir, &store::MasterKey::new([7; 32])).expect("its state");
    let leaf = state.with_live(|rows| rows.get(&table::leaf(1)));
    let mut leaf = leaf.expect("read").expect("it is there");
    leaf[5] ^= 1;
    let mut writes = Writes::new();
    writes.insert(&table::leaf(1), Some(&leaf));
    state.write(&writes, &state.applied().expect("applied")).expect("written");
    state.flush().expect("flushed");
}

pub async fn propose(replica: &Replica, command: Vec<u8>) -> Committed {
    let receiver = replica.propose(command, Reach::Cluster).expect("queued");
    receiver.await.expect("answered").expect("committed")
}

pub fn namespace_of(committed: &Committed) -> u32 {
    match &committed.reply {
        Reply::Namespace(number) => number.0,
        other => panic!("no namespace: {other:?}"),
    }
}

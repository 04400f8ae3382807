//! Compares the nodes, the buckets and a restored node with the answers that the clients got.

use std::collections::{BTreeMap, BTreeSet};
use std::io::read_to_string;
use std::time::Duration;

use checker::audit::{self, NodeAuditLog};
use checker::history::TreeRead;
use flate2::read::MultiGzDecoder;
use ledger::forms::Fault;
use ledger::forms::archive::SEAL_ALIGNMENT;
use ledger::forms::audit::Checkpoint;
use ledger::query::{self, Read, archive as catalog};
use replica::CheckedBackup;
use serde_json::Value;
use tokio::time::sleep;
use types::codec::encode;
use types::ids::compose;
use types::{Digest, IntentId, NamespaceId, NodeId};

use crate::cluster::{NODES, RESTORED_NODE, now};
use crate::storage::clients::{Answered, Clients, Redaction, intent_id, payload};
use crate::{archiving, canary, judge, workload};

const RESTORE_EVERY: Duration = Duration::from_secs(6);
const POLL_EVERY: Duration = Duration::from_millis(300);
const SETTLES_WITHIN: Duration = Duration::from_secs(45);

/// Restores the oldest and the newest state again and again. Both must find their objects.
pub(super) async fn watch_backup(clients: &Clients) {
    let (backup, key) = (clients.backup(), &clients.cluster.data_key);
    loop {
        sleep(RESTORE_EVERY).await;
        for state in [backup.restore_oldest(key).await, backup.restore(key).await].iter().flatten()
        {
            remember_restore(clients, state);
        }
    }
}

/// Waits until the archive has done its work, and all nodes and the backup have the same state.
pub(super) async fn after_faults(clients: &Clients) {
    let ends = now() + SETTLES_WITHIN;
    while let Err(what) = compare_states(clients).await {
        assert!(now() < ends, "long after the last fault, {what}");
        sleep(POLL_EVERY).await;
    }
    let files = exported_entries(clients);
    let sealed_to = read_state(clients, 1, |state| Ok(catalog::state(state)?.sealed_to));
    assert_eq!(Ok(files.len() as u64), sealed_to, "the readable files lack or repeat entries");
}

/// Reads everything through the restored node, whose cache is empty, and redacts once more.
pub(super) async fn after_restore(clients: &Clients) {
    let held = clients.intents.borrow().keys().next().copied();
    for id in held.into_iter().chain(clients.old_intent()) {
        clients.read(id).await;
        clients.fetch_receipt(id).await;
        clients.redact_next(id).await;
    }
    let ends = now() + SETTLES_WITHIN;
    while read_state(clients, RESTORED_NODE, has_stale_copies) != Ok(false) {
        assert!(now() < ends, "the restored cluster does not rewrite a segment");
        sleep(POLL_EVERY).await;
    }
    check_objects(clients).await;
    check_list(clients).await;
    check_audit_log(clients).await;
}

fn remember_restore(clients: &Clients, state: &CheckedBackup) {
    remember_root(clients, state.tree_size, state.tree_root);
    clients.cluster.count(|counts| counts.restores += 1);
}

/// The final audit log must have had this root.
fn remember_root(clients: &Clients, leaves: u64, root: Digest) {
    let seen = TreeRead { began: now(), ended: now(), leaves, root: root.to_string() };
    clients.cluster.history.borrow_mut().seen.push(seen);
}

/// The error says what is still missing.
async fn compare_states(clients: &Clients) -> Result<(), String> {
    let counts = clients.archive().counts();
    if counts.rewrites > 0 && counts.deletions == 0 {
        return Err("no replaced object has been deleted".into());
    }
    if let Some(work) = read_state(clients, 1, |state| pending_work(clients, state))? {
        return Err(work);
    }
    let restored = clients.backup().restore(&clients.cluster.data_key).await;
    let restored = restored.ok_or("the backup has no usable base")?;
    for node in NODES {
        let replica = clients.archive().replica(node).ok_or("a node does not run")?;
        let (index, hash) = replica.state().state_hash().map_err(|error| error.to_string())?;
        if index != Some(restored.last_index.0) {
            return Err(format!("node {node} and the backup end at different entries"));
        }
        assert_eq!(hash, restored.state_hash, "node {node} and the backup have different states");
    }
    remember_restore(clients, &restored);
    Ok(())
}

fn pending_work(clients: &Clients, state: &dyn Read) -> Result<Option<String>, Fault> {
    let head = catalog::state(state)?;
    if head.sealed_to + SEAL_ALIGNMENT < query::tree_size(state)? {
        return Ok(Some(format!("only {} leaves are sealed", head.sealed_to)));
    }
    if head.exported_to < head.sealed_to {
        return Ok(Some(format!("only {} leaves are exported", head.exported_to)));
    }
    if has_stale_copies(state)? {
        return Ok(Some("a segment still has copies of recalled intents".into()));
    }
    // An id can be a little later than its leaf, and then waits for the next audit segment.
    let end = IntentId(compose(head.live_since.unwrap_or_default().0, NodeId(0), 0));
    for (id, intent) in clients.intents.borrow().range(..end).rev() {
        if must_move(intent, head.sealed_to)
            && query::head(state, NamespaceId::DEFAULT, *id)?.is_some()
        {
            return Ok(Some(format!("{id} has not moved to the archive")));
        }
    }
    Ok(None)
}

/// Whether the intent's only leaf is sealed.
fn must_move(intent: &Answered, sealed_to: u64) -> bool {
    intent.is_blocked
        && intent.redaction == Redaction::NotRequested
        && intent.first_leaf < sealed_to
}

fn has_stale_copies(state: &dyn Read) -> Result<bool, Fault> {
    Ok(!catalog::stale(state, 1)?.is_empty())
}

fn read_state<T>(
    clients: &Clients,
    node: u64,
    read: impl FnOnce(&dyn Read) -> Result<T, Fault>,
) -> Result<T, String> {
    let replica = clients.archive().replica(node).ok_or("a node does not run")?;
    let found = replica.state().with_view(|state, _| read(state));
    found.map_err(|error| error.to_string())?.map_err(|fault| fault.0)
}

/// Opens every object whose key the restored node has. None may contain redacted text.
async fn check_objects(clients: &Clients) {
    let (bucket, mut texts) = (clients.archive().bucket.reliable_copy(), BTreeSet::new());
    let objects = read_state(clients, RESTORED_NODE, archiving::objects);
    for object in objects.expect("the catalog can be read") {
        let loaded = archive::load(&bucket, &object).await;
        let loaded = loaded.unwrap_or_else(|error| panic!("the archive is damaged: {error}"));
        texts.extend(canary::find_all(&encode(&loaded)));
    }
    assert!(!texts.is_empty(), "the search finds no payload in the decrypted objects");
    for (id, Answered { text, redaction, .. }) in clients.intents.borrow().iter() {
        let has_survived = *redaction == Redaction::Confirmed && texts.contains(text);
        assert!(!has_survived, "a current key opens the redacted text of {id}");
    }
}

/// Every answered intent is listed once, with its payload's hash unless it was redacted.
async fn check_list(clients: &Clients) {
    let (admin, path) = (clients.cluster.admin_key.reveal(), "/v1/intents?archived=true");
    let rows = judge::rows(RESTORED_NODE, admin, path, "intents", "before").await;
    let rows = rows.expect("the restored node lists its intents");
    let (mut listed, mut hashes) = (BTreeMap::new(), BTreeSet::new());
    for row in &rows {
        let id = intent_id(&row["id"]).expect("a listed intent has an id");
        let hash = row["payload_hash"].as_str();
        assert!(listed.insert(id, hash).is_none(), "{id} is listed twice");
        assert!(hash.is_none_or(|hash| hashes.insert(hash)), "{id} repeats another intent");
    }
    for (id, Answered { text, redaction, .. }) in clients.intents.borrow().iter() {
        let sent = Digest::of(payload(text).to_string().as_bytes()).to_string();
        match listed.get(id) {
            Some(Some(hash)) if *hash == sent && *redaction != Redaction::Confirmed => {}
            Some(None) if *redaction != Redaction::NotRequested => {}
            Some(hash) => panic!("{id} has the hash {hash:?}, and its redaction is {redaction:?}"),
            None => panic!("{id} is lost"),
        }
    }
}

/// The audit log agrees with every receipt, every restored state and the readable files.
async fn check_audit_log(clients: &Clients) {
    let (node, admin) = (RESTORED_NODE, clients.cluster.admin_key.reveal());
    let head = workload::checkpoint(node, admin, "linearizable").await;
    let entries = judge::rows(node, admin, "/v1/audit/entries", "entries", "after").await;
    let ((size, root), entries) = head.zip(entries).expect("the restored node has an audit log");
    check_receipts(clients, &entries);
    let mut leaves = judge::leaves(&entries);
    leaves.retain(|(sequence, _)| *sequence < size);
    let exported = judge::leaves(&exported_entries(clients));
    assert!(leaves.starts_with(&exported), "the readable files differ from the audit log");
    let history = clients.cluster.history.borrow();
    let checked = audit::check(&[NodeAuditLog { node, root, leaves }], &history.seen);
    checked.unwrap_or_else(|why| panic!("{why}"));
}

/// Each receipt proves all entries that its intent had in the tree of its checkpoint.
fn check_receipts(clients: &Clients, entries: &[Value]) {
    let mut trails: BTreeMap<Option<IntentId>, Vec<u64>> = BTreeMap::new();
    for (sequence, entry) in (0..).zip(entries) {
        trails.entry(intent_id(&entry["intent_id"])).or_default().push(sequence);
    }
    for (id, receipt) in clients.receipts.borrow().iter() {
        let head = Checkpoint::parse(&receipt.note.text).expect("a receipt has a checkpoint");
        remember_root(clients, head.size, Digest(head.root));
        let proven = receipt.leaves.iter().map(|leaf| leaf.is_in(&head).then_some(leaf.sequence));
        let trail = trails.get(&Some(*id)).into_iter().flatten().copied();
        let expected = trail.filter(|sequence| *sequence < head.size).map(Some);
        assert!(proven.eq(expected), "a receipt of {id} does not prove its audit entries");
    }
}

/// The audit entries in the readable files, in the order of the files' names.
fn exported_entries(clients: &Clients) -> Vec<Value> {
    let mut files = clients.archive().bucket.objects();
    files.retain(|name, _| name.starts_with("readable/"));
    let mut entries: Vec<Value> = Vec::new();
    for (name, content) in files {
        let text = read_to_string(MultiGzDecoder::new(&content[..])).expect("a file is gzip");
        assert!(canary::find_all(text.as_bytes()).is_empty(), "{name} shows payload text");
        for line in text.lines() {
            entries.push(serde_json::from_str(line).expect("a line is JSON"));
        }
    }
    entries.retain(|line| line["sequence"].is_u64());
    entries
}

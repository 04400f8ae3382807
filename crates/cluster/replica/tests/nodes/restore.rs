//! Restoring a cluster on a disk: from a backup, and from the data of a node.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use cluster_keys::seal::DataKey;
use cluster_log::Log as _;
use ledger::forms::cluster::{ChangeCluster, NewNode};
use replica::clock::{MachineTime, Reading, TimeSource};
use replica::{
    Begin, Config, Replica, RestoreError, RestoreReason, Source, StartError, restore_cluster,
};
use store::StoreError;
use store::state::Backup;
use tempfile::TempDir;
use types::NodeId;

use crate::common::cluster::LONG;
use crate::common::{
    bootstrap, change_cluster, config, create_namespace, namespace_of, propose, start,
};

/// The id that the commands of these tests give the lost cluster.
const OLD_ID: char = 'c';

fn dirs<const N: usize>() -> [TempDir; N] {
    [(); N].map(|()| tempfile::tempdir().expect("dir"))
}

fn node(id: u64, dir: &Path) -> Config {
    let data_key = DataKey::from_hex(&"7".repeat(64)).expect("a key");
    Config { node: NodeId(id), begin: Begin::Resume, data_key, ..config(dir) }
}

fn words() -> RestoreReason {
    RestoreReason {
        by: "Ada".into(),
        reason: "the site burnt down".into(),
        ..RestoreReason::default()
    }
}

async fn started(config: Config) -> Arc<Replica> {
    let id = config.node;
    let replica = Replica::start(config, None).await.expect("start");
    assert_eq!(replica.wait_for_leader(LONG).await, Ok(id));
    replica
}

fn names(dir: &Path) -> usize {
    fs::read_dir(dir).expect("listed").count()
}

/// Starts again if an open database deletes a file meanwhile.
fn copy(from: &Path, to: &Path) {
    while let Err(error) = try_copy(from, to) {
        assert!(error.kind() == std::io::ErrorKind::NotFound && from.exists(), "{error}");
        fs::remove_dir_all(to).expect("removed");
    }
}

fn try_copy(from: &Path, to: &Path) -> std::io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let (path, name) = entry.map(|entry| (entry.path(), entry.file_name()))?;
        if path.is_dir() {
            try_copy(&path, &to.join(name))?;
        } else {
            fs::copy(&path, to.join(name))?;
        }
    }
    Ok(())
}

/// Copies a directory when it is first asked for the time: what a kill at that moment would leave.
struct Killed {
    dir: PathBuf,
    left: PathBuf,
}

impl TimeSource for Killed {
    fn read(&self) -> Reading {
        if !self.left.exists() {
            copy(&self.dir, &self.left);
        }
        MachineTime.read()
    }
}

/// A clock that is ahead by this many milliseconds.
struct Later(u64);

impl TimeSource for Later {
    fn read(&self) -> Reading {
        let now = MachineTime.read();
        Reading { wall_us: now.wall_us + self.0 * 1_000, ..now }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_becomes_a_cluster_of_its_own() {
    let [old, backups, new] = dirs();
    let replica = start(config(old.path())).await;
    propose(&replica, bootstrap()).await;
    for number in 2..20 {
        propose(&replica, create_namespace(number)).await;
    }
    let backup = replica.state().back_up(backups.path()).expect("a backup");
    assert_eq!(Backup::open(&backup.dir).expect("it is complete"), backup);
    assert_eq!(replica.state().back_up(backups.path()).expect("the same again"), backup);
    assert_eq!(names(backups.path()), 1, "nothing else is left");
    let mode = fs::metadata(&backup.dir).expect("it is there").permissions().mode();
    assert_eq!(mode & 0o077, 0, "nobody else reads payloads in it");
    let lost = propose(&replica, create_namespace(20)).await;
    replica.shutdown().await;
    drop(replica);

    let from = Source::Backup(backup.dir.clone());
    let begun = restore_cluster(&node(4, new.path()), &from, &words()).expect("a cluster");
    assert_eq!(begun.old_cluster_id, OLD_ID.to_string().repeat(32));
    assert_eq!((begun.last_index.0, begun.tree_size), (backup.manifest.index, 19));
    let again = restore_cluster(&node(5, new.path()), &from, &words());
    assert!(matches!(again, Err(RestoreError::NotEmpty { .. })), "{again:?}");
    assert_eq!(Backup::open(&backup.dir).expect("it was only read"), backup);

    for number in [21, 22] {
        let replica = started(node(4, new.path())).await;
        assert_eq!(replica.status().cluster_id, begun.cluster_id);
        let next = propose(&replica, create_namespace(number)).await;
        assert_eq!(u64::from(namespace_of(&next)), number - 1, "what was lost is not there");
        assert!(next.index.0 > lost.index.0 + 1_000_000, "no number is given out twice");
        assert!(next.term > lost.term);
        replica.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clusters_made_of_one_backup_give_out_no_number_twice() {
    const HOUR_MS: u64 = 3_600_000;
    let [old, backups, first, second] = dirs();
    let replica = start(config(old.path())).await;
    propose(&replica, bootstrap()).await;
    let backup = replica.state().back_up(backups.path()).expect("a backup");
    replica.shutdown().await;

    let from = Source::Backup(backup.dir);
    let mut begins = Vec::new();
    for (id, dir, later_ms) in [(4, &first, 0), (5, &second, HOUR_MS)] {
        let time = Arc::new(Later(later_ms));
        restore_cluster(&Config { time, ..node(id, dir.path()) }, &from, &words())
            .expect("a cluster");
        let replica = started(node(id, dir.path())).await;
        begins.push(propose(&replica, create_namespace(2)).await.index.0);
        replica.shutdown().await;
    }
    assert!(begins[1] - begins[0] > HOUR_MS / 2, "room for what the first one did: {begins:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_one_node_has_left_becomes_one_with_the_end_of_its_log() {
    let [old, kept, new] = dirs();
    let replica = start(config(old.path())).await;
    propose(&replica, bootstrap()).await;
    replica.shutdown().await;
    drop(replica);
    let state = old.path().join("state");
    copy(&state, &kept.path().join("state"));
    let replica = start(config(old.path())).await;
    for number in 2..30 {
        propose(&replica, create_namespace(number)).await;
    }
    replica.shutdown().await;
    drop(replica);
    // What a kill leaves: the state of an earlier flush with a longer log.
    fs::remove_dir_all(&state).expect("removed");
    copy(&kept.path().join("state"), &state);

    let from = Source::Node(old.path().to_owned());
    restore_cluster(&node(4, new.path()), &from, &words()).expect("a cluster");
    assert!(!new.path().join("copy").exists());
    let replica = started(node(4, new.path())).await;
    let next = propose(&replica, create_namespace(30)).await;
    assert_eq!(namespace_of(&next), 30, "all that was answered is there");
    replica.shutdown().await;
    drop(replica);
    let replica = start(config(old.path())).await;
    assert_eq!(namespace_of(&propose(&replica, create_namespace(30)).await), 30, "only read");
    replica.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn where_an_attempt_was_killed_no_node_starts() {
    let [old, backups, new, killed] = dirs();
    let replica = start(config(old.path())).await;
    propose(&replica, bootstrap()).await;
    let backup = replica.state().back_up(backups.path()).expect("a backup");
    replica.shutdown().await;

    let left = killed.path().join("data");
    let time = Arc::new(Killed { dir: new.path().to_owned(), left: left.clone() });
    let from = Source::Backup(backup.dir);
    restore_cluster(&Config { time, ..node(4, new.path()) }, &from, &words()).expect("a cluster");
    for begin in [Begin::Resume, Begin::Cluster] {
        let refused = Replica::start(Config { begin, ..node(4, &left) }, None).await.err();
        assert!(matches!(refused, Some(StartError::Unfinished(_))), "{refused:?}");
    }
    let again = restore_cluster(&node(4, &left), &from, &words());
    assert!(matches!(again, Err(RestoreError::NotEmpty { .. })), "{again:?}");
    let of_it =
        restore_cluster(&node(5, &killed.path().join("other")), &Source::Node(left), &words());
    let is_named = matches!(of_it, Err(RestoreError::Start(StartError::Unfinished(_))));
    assert!(is_named, "{of_it:?}");
    started(node(4, new.path())).await.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_refused_leaves_the_directory_empty() {
    let [old, backups, new] = dirs();
    let replica = start(config(old.path())).await;
    let nothing = replica.state().back_up(backups.path());
    assert!(nothing.is_err(), "no cluster is made yet: {nothing:?}");
    assert_eq!(names(backups.path()), 0);
    propose(&replica, bootstrap()).await;
    let four = NewNode { id: NodeId(4), incarnation: [4; 16] };
    propose(&replica, change_cluster(2, ChangeCluster::Admit(four))).await;
    let backup = replica.state().back_up(backups.path()).expect("a backup");
    replica.shutdown().await;

    let from = Source::Backup(backup.dir.clone());
    let used = restore_cluster(&node(4, new.path()), &from, &words());
    assert!(matches!(used, Err(RestoreError::IdUsed { node: NodeId(4), .. })), "{used:?}");
    assert_eq!(names(new.path()), 0);

    // One more byte in any of its files, or a changed manifest.
    let files = fs::read_dir(backup.dir.join("state")).expect("listed");
    let mut files: Vec<_> = files.map(|file| file.expect("a file").path()).collect();
    files.push(backup.dir.join("backup"));
    assert!(files.len() > 4, "{files:?}");
    for file in files {
        let bytes = fs::read(&file).expect("read");
        let mut changed = bytes.clone();
        changed.push(0);
        fs::write(&file, changed).expect("written");
        let refused = restore_cluster(&node(5, new.path()), &from, &words());
        let is_named = matches!(refused, Err(RestoreError::Store(StoreError::NotWhole { .. })));
        assert!(is_named, "{}: {refused:?}", file.display());
        assert_eq!(names(new.path()), 0);
        fs::write(&file, bytes).expect("put back");
    }
    restore_cluster(&node(5, new.path()), &from, &words()).expect("a cluster");
}

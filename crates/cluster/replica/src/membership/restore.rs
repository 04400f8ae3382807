//! Restoring a cluster: from a backup, a bucket, or the data of one node of a lost majority.
//!
//! The new cluster is written as files into an empty data directory, on which a node starts as on
//! its own. Promise: the source is only read; an interrupted restore leaves a directory on which no
//! node starts. Invariant: log entries, and with them fences and epochs, are numbered far beyond
//! all that the lost cluster can have used, so that targets never see a number twice.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::{fs, io};

use cluster_keys::seal::UnsealError;
use ledger::forms::cluster::{CopyOf, NewNode, RestoreCluster, RestoreOptions};
use ledger::forms::{BatchHeader, Command, Effect, Envelope, Fault, Reply};
use ledger::query::{self, Read, TreeFault};
use openraft::impls::leader_id_adv::LeaderId;
use store::StoreError;
use store::log::{LogStore, MetaKind};
use store::state::{Backup, StateStore};
use types::codec::encode;
use types::levels::{FEATURE_LEVEL, FIRST_FEATURE_LEVEL, OLDEST_SERVING_LEVEL};
use types::{LogIndex, LogTime, NamespaceId, NodeId, Salt};

use crate::backup::archive_objects::ArchiveObjects;
use crate::backup::error::BackupError;
use crate::backup::read::BucketSource;
use crate::config::Config;
use crate::health::service;
use crate::membership::begin;
use crate::membership::begin::{StartError, check_state};
use crate::raft::apply;
use crate::raft::apply::{Applied, ApplyError, Chunk, Outcome};
use crate::raft::codec;
use crate::raft::codec::Identity;
use crate::raft::types::{BatchBytes, Entry, LogId, NodeAddress, Payload, Vote};
use crate::replay;
use crate::replay::ReplayError;

/// Log indexes skipped after the copy, plus one for each millisecond of its age. A cluster that
/// writes a thousand entries per second takes two years for as many.
const LEFT_OUT: u64 = 1 << 36;

/// Created by the file system itself.
const NOT_OURS: &str = "lost+found";

/// Exists in the data directory until all else there is complete.
const UNFINISHED: &str = "unfinished";

/// What a cluster is restored from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// The directory of a backup.
    Backup(PathBuf),
    /// The data directory of a stopped node.
    Node(PathBuf),
}

/// Who restores the cluster, why, and how.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RestoreReason {
    /// Who.
    pub by: String,
    /// Why.
    pub reason: String,
    /// How.
    pub options: RestoreOptions,
}

/// A restored cluster. Its node has not started yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restored {
    /// Its id.
    pub cluster_id: String,
    /// The lost cluster whose state it has.
    pub old_cluster_id: String,
    /// When that cluster was created or restored.
    pub old_created_at: LogTime,
    /// The last entry of the lost cluster's log that it contains.
    pub last_index: LogIndex,
    /// The term of that entry: of two logs the one that ends in a higher term is newer, and only
    /// within one term the longer one.
    pub last_term: u64,
    /// The log time of that entry.
    pub last_time: LogTime,
    /// Number of leaves in its audit tree; the next one records the restore.
    pub tree_size: u64,
    /// Allowed intents that are in doubt now.
    pub in_doubt: u64,
    /// The names of the objects that it needs in the archive.
    pub archive_objects: Vec<String>,
}

/// Why a cluster was not restored.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The directory has other data, or the rest of an interrupted restore.
    #[error(
        "{dir} is not empty, it has {name}: name an empty data_dir, or delete what is there if an \
         earlier attempt was interrupted", dir = dir.display()
    )]
    NotEmpty {
        /// Where the data would go.
        dir: PathBuf,
        /// What is there.
        name: String,
    },
    /// A file or directory refused.
    #[error("{path}: {source}", path = path.display())]
    File {
        /// Which.
        path: PathBuf,
        /// What the system said.
        source: io::Error,
    },
    /// The disk, or the backup.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The node's certificate, or the source data.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The source data.
    #[error(transparent)]
    Replay(#[from] ReplayError),
    /// The backup in a bucket.
    #[error(transparent)]
    Bucket(#[from] BackupError),
    /// Node ids are never reused.
    #[error(
        "node {} has served in cluster {cluster_id}; ids are never reused, so give this node \
         one that no node ever had", node.0
    )]
    IdUsed {
        /// The node with that id.
        node: NodeId,
        /// Where it served.
        cluster_id: String,
    },
    /// The certificate is for the lost cluster.
    #[error(
        "the certificate is for {0}, the cluster that is lost; issue one for a new cluster id, so \
         that the nodes of the two clusters never accept each other"
    )]
    SameCluster(String),
    /// What is sealed in the state could never be opened.
    #[error("the data key differs from that of the lost cluster {0}; use that one")]
    OtherKey(String),
    /// The source has no cluster.
    #[error("the source contains no cluster to restore")]
    NoCluster,
    /// The node was taken out of service.
    #[error("that node was out of service ({0}); restore from another one, or from a backup")]
    Untrusted(String),
    /// The audit log does not match its signed head.
    #[error(transparent)]
    Audit(#[from] TreeFault),
    /// The state refused a command.
    #[error("cannot apply the restore to the state: {0}")]
    Apply(String),
}

impl From<ApplyError> for RestoreError {
    fn from(error: ApplyError) -> Self {
        Self::Apply(error.to_string())
    }
}

/// Creates a cluster of one node, `config`'s, with the state of another cluster. What belongs to
/// the node alone, such as addresses and certificate, is as configured.
///
/// # Errors
/// [`RestoreError`]; the data directory is left empty then.
pub fn restore_cluster(
    config: &Config,
    from: &Source,
    words: &RestoreReason,
) -> Result<Restored, RestoreError> {
    let dir = &config.data_dir;
    let attempt = Attempt::begin(dir)?;
    let (state, copy_of) = match from {
        Source::Backup(from) => {
            (Backup::open(from)?.unpack(dir, &config.master_key())?, CopyOf::Backup)
        }
        Source::Node(from) => (state_of(from, config)?, CopyOf::Node),
    };
    let restored = begun(config, state, copy_of, words)?;
    attempt.finish().map(|()| restored)
}

/// The same as [`restore_cluster`], from a continuous backup. It blocks its thread for long times.
///
/// # Errors
/// [`RestoreError`]; the data directory is left empty then.
pub async fn restore_from_bucket(
    config: &Config,
    from: &BucketSource<'_>,
    words: &RestoreReason,
) -> Result<Restored, RestoreError> {
    let attempt = Attempt::begin(&config.data_dir)?;
    let (state, _) = from.state(&config.data_dir, &config.master_key()).await?;
    let restored = begun(config, state, CopyOf::Backup, words)?;
    attempt.finish().map(|()| restored)
}

/// Whether a restore into a directory is running or was interrupted. No node starts there.
#[must_use]
pub fn is_unfinished(data_dir: &Path) -> bool {
    data_dir.join(UNFINISHED).exists()
}

/// A data directory that a restore is filling. It is emptied unless the restore finishes.
struct Attempt<'d> {
    dir: &'d Path,
    is_finished: bool,
}

impl<'d> Attempt<'d> {
    fn begin(dir: &'d Path) -> Result<Self, RestoreError> {
        if let Some(name) = others(dir)?.into_iter().next() {
            return Err(RestoreError::NotEmpty { dir: dir.to_owned(), name });
        }
        let failed = |source| RestoreError::File { path: dir.join(UNFINISHED), source };
        fs::create_dir_all(dir).map_err(failed)?;
        // Of two attempts at once one succeeds, and the other removes nothing.
        File::create_new(dir.join(UNFINISHED)).map_err(failed)?;
        let attempt = Self { dir, is_finished: false };
        sync(dir).map_err(failed)?;
        Ok(attempt)
    }

    fn finish(mut self) -> Result<(), RestoreError> {
        let path = self.dir.join(UNFINISHED);
        let removed = fs::remove_file(&path).and_then(|()| sync(self.dir));
        self.is_finished = removed.is_ok();
        removed.map_err(|source| RestoreError::File { path, source })
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        if !self.is_finished {
            clear(self.dir);
        }
    }
}

pub(super) fn begun(
    config: &Config,
    state: StateStore,
    copy_of: CopyOf,
    words: &RestoreReason,
) -> Result<Restored, RestoreError> {
    let identity = begin::first_of_a_cluster(config)?;
    let old = state.with_view(|view, _| SourceCluster::of(view, config))?;
    let old = old.map_err(ApplyError::Fault)?.ok_or(RestoreError::NoCluster)?;
    if old.knows_node {
        return Err(RestoreError::IdUsed { node: config.node, cluster_id: old.cluster_id });
    }
    if old.cluster_id == identity.cluster_id {
        return Err(RestoreError::SameCluster(old.cluster_id));
    }
    // An encrypted state has just proved the key. Its oldest tokens may be from a key before it.
    if !old.opens && !state.is_encrypted() {
        return Err(RestoreError::OtherKey(old.cluster_id));
    }
    let mut writer = Writer::behind(&state, config)?;
    let (last_index, last_time) = (writer.applied.index(), writer.applied.time);
    let last_term = writer.applied.log_id.map_or(0, |id| id.leader_id.term);
    writer.members(config, &identity)?;
    let mut salt = [0; 32];
    getrandom::fill(&mut salt).map_err(StartError::raft)?;
    writer.command(Command::RestoreCluster(Box::new(RestoreCluster {
        cluster_id: identity.cluster_id.clone(),
        node: NewNode { id: identity.node, incarnation: identity.incarnation },
        from: copy_of,
        last_index,
        by: words.by.clone(),
        reason: words.reason.clone(),
        salt: Salt(salt),
        options: Some(words.options.clone()),
    })))?;
    // Older levels put too little in doubt. The source is unchanged, so it remains a way back.
    let level = if config.holds_level { OLDEST_SERVING_LEVEL } else { FEATURE_LEVEL };
    writer.command(Command::RaiseFeatureLevel(level.max(old.feature_level)))?;
    while writer.command(Command::DoubtAll)? == (Reply::Ticked { more: true }) {}
    let (last, in_doubt) = (writer.applied.log_id.ok_or(RestoreError::NoCluster)?, writer.in_doubt);
    // Nodes that join get this snapshot, and nothing from before it.
    state.checkpoint()?;
    let archive_objects = ArchiveObjects::new(state)?.names_since(last_index)?;
    own(config, &identity, last)?;
    Ok(Restored {
        cluster_id: identity.cluster_id,
        old_cluster_id: old.cluster_id,
        old_created_at: old.created_at,
        last_index,
        last_term,
        last_time,
        tree_size: old.tree_size,
        in_doubt,
        archive_objects,
    })
}

/// What the copy says about the lost cluster.
struct SourceCluster {
    cluster_id: String,
    created_at: LogTime,
    tree_size: u64,
    feature_level: u32,
    knows_node: bool,
    /// The configured data key is its own, or nothing sealed shows otherwise.
    opens: bool,
}

impl SourceCluster {
    fn of(view: &dyn Read, config: &Config) -> Result<Option<Self>, Fault> {
        let Some(cluster) = query::cluster(view)? else { return Ok(None) };
        let (tree_size, _) = query::tree(view)?;
        let knows_node = query::node(view, config.node)?.is_some();
        let sealed = query::sealed(view)?;
        // Need not be opened: sealed data shows by itself that another key was used.
        let opens = sealed
            .is_none_or(|sealed| config.data_key.unseal("", &sealed) != Err(UnsealError::OtherKey));
        let feature_level = query::feature_level(view)?;
        let (cluster_id, created_at) = (cluster.id, cluster.created_at);
        Ok(Some(Self { cluster_id, created_at, tree_size, feature_level, knows_node, opens }))
    }
}

/// The state of a stopped node, with all entries of its log, also those not known to be committed,
/// as if it had become the leader.
fn state_of(dir: &Path, config: &Config) -> Result<StateStore, RestoreError> {
    if is_unfinished(dir) {
        return Err(StartError::Unfinished(dir.to_owned()).into());
    }
    let failed = |source| RestoreError::File { path: config.data_dir.clone(), source };
    let (copy, master) = (config.data_dir.join("copy"), config.master_key());
    let snapshot = {
        let _lock = replay::copied(dir, &copy)?;
        let log = LogStore::open(&copy, &config.log, &master)?;
        if let Some((_, why)) = service::remembered(&log)? {
            return Err(RestoreError::Untrusted(why));
        }
        let state = StateStore::open(&copy, &master)?;
        check_state(&log, &state)?;
        replay::finish(&log, &state)?;
        // Unreadable data is found now, and not by the new cluster.
        state.state_hash()?;
        state.checkpoint()?
    };
    let state = StateStore::open(&config.data_dir, &master)?;
    state.install(&snapshot.dir)?;
    fs::remove_dir_all(&copy).map_err(failed)?;
    Ok(state)
}

/// The log of the new cluster: empty, and starting after all entries of the state.
fn own(config: &Config, identity: &Identity, last: LogId) -> Result<(), RestoreError> {
    let log = LogStore::open(&config.data_dir, &config.log, &config.master_key())?;
    log.purge_through(last.index, &codec::encode_log_id(&last))?;
    let vote = Vote { leader_id: last.leader_id, committed: true };
    log.save_meta_wait(MetaKind::Vote, &codec::encode_vote(&vote))?;
    log.save_meta_wait(MetaKind::Node, &codec::encode_identity(identity))?;
    Ok(())
}

/// Applies entries to the state, as if a leader of the new cluster had committed them.
struct Writer<'s> {
    state: &'s StateStore,
    applied: Applied,
    next: LogId,
    header: BatchHeader,
    in_doubt: u64,
}

impl<'s> Writer<'s> {
    fn behind(state: &'s StateStore, config: &Config) -> Result<Self, RestoreError> {
        let applied = Applied::of(state)?;
        let before = applied.log_id.ok_or(RestoreError::NoCluster)?;
        let leader_id = LeaderId { term: before.leader_id.term + 1, node_id: config.node.0 };
        // All with one time, by which the ledger recognises the entries of the restore.
        let time = LogTime(config.time.read().wall_us / 1_000);
        let header = BatchHeader { level: FIRST_FEATURE_LEVEL, time, proposer: config.node };
        // Several clusters may be restored from one copy, one after the other: the earlier ones
        // also continued from where it ends.
        let age_ms = time.0.saturating_sub(applied.time.0);
        let next = LogId { leader_id, index: before.index + LEFT_OUT + age_ms };
        Ok(Self { state, applied, next, header, in_doubt: 0 })
    }

    /// Makes this node the only voter.
    fn members(&mut self, config: &Config, identity: &Identity) -> Result<(), RestoreError> {
        let address = NodeAddress {
            incarnation: identity.incarnation,
            shall_vote: true,
            ..config.address.clone()
        };
        let node = config.node.0;
        let (voters, nodes) = (vec![BTreeSet::from([node])], BTreeMap::from([(node, address)]));
        let members = openraft::Membership::new(voters, nodes).map_err(StartError::raft)?;
        self.entry(Payload::Membership(members)).map(drop)
    }

    fn command(&mut self, command: Command) -> Result<Reply, RestoreError> {
        let envelope = Envelope {
            request: cluster_keys::random(),
            credential: None,
            namespace: NamespaceId::DEFAULT,
            request_key: None,
            command,
        };
        let batch = ledger::forms::encode_batch(&self.header, &[encode(&envelope)]);
        let outcome = self.entry(Payload::Normal(BatchBytes(batch.into())))?;
        let moved = |effect: &&Effect| matches!(effect, Effect::PhaseChanged(_));
        self.in_doubt += outcome.effects.iter().filter(moved).count() as u64;
        match outcome.replies.into_iter().flatten().next() {
            Some(Reply::Refused(refusal)) => Err(RestoreError::Apply(refusal.to_string())),
            Some(reply) => Ok(reply),
            None => Err(RestoreError::Apply("a command without an answer".into())),
        }
    }

    fn entry(&mut self, payload: Payload) -> Result<Outcome, RestoreError> {
        let mut chunk = Chunk::default();
        _ = chunk.push(Entry { log_id: self.next, payload }, true);
        self.next.index += 1;
        Ok(apply::apply(self.state, &mut self.applied, chunk)?)
    }
}

/// The content of a directory, if it exists, except for what its file system created.
fn others(dir: &Path) -> Result<Vec<String>, RestoreError> {
    let failed = |source| RestoreError::File { path: dir.to_owned(), source };
    let listing = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        listing => listing.map_err(failed)?,
    };
    let mut names = Vec::new();
    for entry in listing {
        names.push(entry.map_err(failed)?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| name != NOT_OURS);
    Ok(names)
}

fn sync(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

/// Removes what an attempt has created, and last the file that marks it incomplete. The next
/// attempt reports what could not be removed.
fn clear(dir: &Path) {
    let mut names = others(dir).unwrap_or_default();
    names.sort_by_key(|name| name == UNFINISHED);
    for name in names {
        let path = dir.join(name);
        _ = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
    }
}

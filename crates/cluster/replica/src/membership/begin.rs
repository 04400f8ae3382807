//! How a node starts: whose data it has, and what it may do before it knows more.
//!
//! Promise: data of another node, of another cluster, or with a hole is refused, with the reason.
//! Invariant: an empty directory becomes a cluster only where the configuration says so.

use std::path::PathBuf;
use std::time::Duration;

use futures::future::join_all;
use proto::peer::JoinRequest;
use store::StoreError;
use store::log::{LogStore, MetaKind};
use store::state::StateStore;
use types::{NodeId, hex};

use crate::config::{Begin, Config};
use crate::peers::connections::{At, LocalNode, Peers, Purpose};
use crate::raft::codec;
use crate::raft::codec::Identity;

/// How long a node may take to answer that a cluster exists.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// Why a replica did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The disk.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The disk is full.
    #[error("{0}")]
    DiskFull(String),
    /// The data belongs to another node.
    #[error(
        "this data belongs to node {}, not to node {}; give each node its own data directory",
        found.0,
        configured.0
    )]
    OtherNode {
        /// The node that it belongs to.
        found: NodeId,
        /// The node that was started.
        configured: NodeId,
    },
    /// The certificate belongs to another node.
    #[error(
        "the certificate is for node {}, not for node {}; give this node its own",
        found.0,
        configured.0
    )]
    OthersCertificate {
        /// The node that it is for.
        found: NodeId,
        /// The node that was started.
        configured: NodeId,
    },
    /// The certificate is for another cluster.
    #[error(
        "the certificate is for cluster {certified}, but this node is in cluster {cluster_id}; \
         issue one for that cluster"
    )]
    OtherCluster {
        /// Cluster of the certificate.
        certified: String,
        /// Cluster of the data, or of the token.
        cluster_id: String,
    },
    /// The state exists and the log does not: the votes of this node are lost.
    #[error(
        "the log is lost, with the votes of this node; remove it from the cluster and let it join \
         under a new id with an empty directory"
    )]
    LogLost,
    /// Files of the log were lost while the node ran, as this marker file records.
    #[error(
        "files of the Raft log were deleted or replaced while this node ran; remove it from the \
         cluster and let it join under a new id. If the original files are back, and not a copy \
         of them, delete {marker} instead", marker = .0.display()
    )]
    FilesLost(PathBuf),
    /// A restore into this directory did not complete.
    #[error(
        "the data in {dir} is incomplete, because restoring a cluster there was interrupted; \
         delete it and run `qgate cluster restore` or `force-new` again", dir = .0.display()
    )]
    Unfinished(PathBuf),
    /// There is no data to resume with.
    #[error("this data directory belongs to no cluster yet; create a cluster or join one")]
    NoCluster,
    /// The log was purged beyond the end of the state.
    #[error(
        "the state ends at {applied}, but the log begins after {purged}: state is lost; remove \
         this node and let it join under a new id"
    )]
    StateLost {
        /// Last applied entry.
        applied: u64,
        /// Last purged entry.
        purged: u64,
    },
    /// This node was to create a cluster, and one exists.
    #[error(
        "node {node} at {peer} belongs to a cluster ({said}), so none is created; if this node \
         lost its data, remove it there and let it join under a new id \
         (docs/reference/cluster.md)"
    )]
    ClusterThere {
        /// Who answered.
        node: u64,
        /// Where it is.
        peer: String,
        /// What it answered.
        said: String,
    },
    /// Raft refused.
    #[error("raft did not start: {0}")]
    Raft(String),
}

impl StartError {
    /// Whether the disk is too full to start.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        match self {
            Self::DiskFull(_) => true,
            Self::Store(error) => error.is_disk_full(),
            _ => false,
        }
    }

    #[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error by value")]
    pub(crate) fn raft(error: impl ToString) -> Self {
        Self::Raft(error.to_string())
    }
}

/// The state must reach the beginning of the log.
pub(crate) fn check_state(log: &LogStore, state: &StateStore) -> Result<(), StartError> {
    let applied = state.applied().map(|applied| applied.index);
    match log.purged() {
        Some(purged) if applied < Some(purged) => {
            Err(StartError::StateLost { applied: applied.unwrap_or(0), purged })
        }
        _ => Ok(()),
    }
}

/// Identifies the owner of the data; new data becomes this node's. So does the directory of a node
/// that never got in, such as a lost one that was started under its old id: it has no entry and no
/// vote, so nothing was promised in its name.
pub(crate) fn identify(
    log: &LogStore,
    config: &Config,
    has_state: bool,
) -> Result<Identity, StartError> {
    let certified = certified(config)?;
    let stored = log.meta(MetaKind::Node)?;
    let stored = stored.map(|bytes| codec::decode_identity(&bytes));
    let mut stored = stored.transpose().map_err(StartError::raft)?;
    let has_log = log.last().is_some() || log.purged().is_some();
    if let Begin::Join(plan) = &config.begin
        && !(has_state || has_log || log.meta(MetaKind::Vote)?.is_some())
    {
        stored = stored.filter(|own| own.node == config.node && own.cluster_id == plan.cluster_id);
    }
    let is_new = stored.is_none();
    let identity = match stored {
        Some(identity) => {
            if identity.node != config.node {
                let found = identity.node;
                return Err(StartError::OtherNode { found, configured: config.node });
            }
            identity
        }
        None if has_state => return Err(StartError::LogLost),
        None => match &config.begin {
            Begin::Join(plan) => {
                let (node, cluster_id) = (config.node, plan.cluster_id.clone());
                Identity { node, cluster_id, incarnation: random()? }
            }
            Begin::Resume => return Err(StartError::NoCluster),
            Begin::Cluster => first_of_a_cluster(config)?,
        },
    };
    if let Some(certified) = certified
        && certified != identity.cluster_id
    {
        let cluster_id = identity.cluster_id;
        return Err(StartError::OtherCluster { certified, cluster_id });
    }
    if is_new {
        log.save_meta_wait(MetaKind::Node, &codec::encode_identity(&identity))?;
    }
    Ok(identity)
}

/// The identity of a node that creates a cluster: the one that its certificate is for, if it has
/// one.
pub(crate) fn first_of_a_cluster(config: &Config) -> Result<Identity, StartError> {
    let cluster_id = match certified(config)? {
        Some(cluster_id) => cluster_id,
        None => hex(&random()?),
    };
    Ok(Identity { node: config.node, cluster_id, incarnation: random()? })
}

/// The cluster that the node's certificate is for, if it has one; one for another node is refused.
fn certified(config: &Config) -> Result<Option<String>, StartError> {
    let Some(identity) = &config.identity else { return Ok(None) };
    let name = identity.name();
    if name.node() != config.node.0 {
        let found = NodeId(name.node());
        return Err(StartError::OthersCertificate { found, configured: config.node });
    }
    Ok(Some(name.cluster_id().to_owned()))
}

/// Asks the configured nodes whether a cluster exists. Whichever answers belongs to one: no node
/// starts without.
pub(crate) async fn must_be_first(config: &Config) -> Result<(), StartError> {
    let certified =
        config.identity.as_ref().map(|identity| identity.name().cluster_id().to_owned());
    // Plain text: the id of no cluster.
    let cluster_id = certified.unwrap_or_else(|| hex(&[0; 16]));
    let own = LocalNode { node: config.node, data: [0; 16] };
    let peers = Peers::new(cluster_id, own, config.identity.clone(), config.connect_wait());
    let others = config.ask_first.iter().filter(|(node, _)| **node != config.node.0);
    let asked = others.map(|(node, peer)| {
        let at = At { node: *node, address: peer, data: None };
        let client = peers.client(at, Purpose::Urgent);
        async move {
            let answer = async { client?.join(JoinRequest::default()).await };
            match tokio::time::timeout(ANSWER_WITHIN, answer).await {
                Ok(Ok(_)) => Some((*node, peer, "it serves".to_owned())),
                // An error that did not come from the other node was caused here.
                Ok(Err(status)) if std::error::Error::source(&status).is_none() => {
                    Some((*node, peer, status.message().to_owned()))
                }
                Ok(Err(_)) | Err(_) => None,
            }
        }
    });
    match join_all(asked).await.into_iter().flatten().next() {
        Some((node, peer, said)) => {
            Err(StartError::ClusterThere { node, peer: peer.clone(), said })
        }
        None => Ok(()),
    }
}

fn random() -> Result<[u8; 16], StartError> {
    let mut random = [0; 16];
    getrandom::fill(&mut random).map_err(StartError::raft)?;
    Ok(random)
}

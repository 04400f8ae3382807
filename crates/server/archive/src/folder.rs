//! The names of one cluster's objects.
//!
//! ```text
//! CLUSTER-CREATED/audit/GROUP/STEP-HASH      an audit segment
//! CLUSTER-CREATED/intents/GROUP/STEP-HASH    an intent segment
//! CLUSTER-CREATED/sealed/LEAF-HASH           a marker for the newest audit segment
//! CLUSTER-CREATED/continues/ANCESTOR         a marker of a restored cluster
//! ```

use ledger::forms::archive::AuditSegment;
use ledger::forms::cluster::ClusterRow;
use types::Digest;

/// Keeps directories small.
const STEPS_PER_GROUP: u64 = 1_024;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Folder(String);

impl Folder {
    /// The time tells apart two clusters that were created with the same certificates.
    pub(crate) fn new(cluster: &ClusterRow) -> Self {
        Self(format!("{}-{}", cluster.id, cluster.created_at.0))
    }

    /// `None` if this is not the name of a cluster's folder.
    pub(crate) fn parse(name: String) -> Option<Self> {
        let (_, created_at) = name.rsplit_once('-')?;
        created_at.parse::<u64>().ok()?;
        Some(Self(name))
    }

    /// Every upload has a random key and therefore its own hash, so no name is used twice.
    pub(crate) fn segment(&self, kind: &str, step: u64, hash: &Digest) -> String {
        format!("{}/{kind}/{:06}/{step:09}-{}", self.0, step / STEPS_PER_GROUP, short(hash))
    }

    pub(crate) fn seal_markers(&self) -> String {
        format!("{}/sealed", self.0)
    }

    pub(crate) fn seal_marker(&self, segment: &AuditSegment) -> String {
        format!("{}/{}-{}", self.seal_markers(), segment.from, short(&segment.object.hash))
    }

    pub(crate) fn restore_marker(&self, ancestor_id: &str) -> String {
        format!("{}/continues/{ancestor_id}", self.0)
    }

    /// The step of a segment, or the leaf of a marker. `None` for objects of other folders.
    pub(crate) fn number_in(&self, name: &str) -> Option<u64> {
        let (_, file) = name.strip_prefix(self.0.as_str())?.strip_prefix('/')?.rsplit_once('/')?;
        file.split_once('-')?.0.parse().ok()
    }
}

/// Whether a segment with this hash can have this name.
pub(crate) fn is_named_after(name: &str, hash: &Digest) -> bool {
    name.ends_with(&short(hash))
}

fn short(hash: &Digest) -> String {
    types::hex(&hash.0[..16])
}

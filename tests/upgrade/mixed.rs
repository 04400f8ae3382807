//! A cluster that the released build created, whose nodes change between it and this one.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;
use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::history::{Faults, KeyRecord};
use crate::support::load::{listed, send_again};
use crate::support::node::eventually;
use crate::support::operator::caught_up;
use crate::support::ports::base_port;

/// A release that clusters are upgraded from.
pub(crate) struct Release {
    pub(crate) commit: &'static str,
    feature_level: u32,
    /// What it says when it is started on the data of a raised level.
    pub(crate) refusal: &'static str,
}

static LATEST: Release = Release {
    commit: "f03a59e",
    feature_level: 17,
    refusal: "this build knows 17; run a newer one",
};

static LEVEL_16: Release = Release {
    commit: "ed34ae8",
    feature_level: 16,
    refusal: "this build knows 16; run a newer one",
};

static LEVEL_15: Release = Release {
    commit: "7f6b8c5",
    feature_level: 15,
    refusal: "this build knows 15; run a newer one",
};

static OLDER: [Release; 2] = [
    Release { commit: "a23f655", feature_level: 7, refusal: "a newer version wrote it" },
    Release { commit: "ec99861", feature_level: 1, refusal: "a newer version wrote it" },
];

/// The older release that `QGATE_UPGRADE_FROM` names, or else the first.
fn older_release() -> &'static Release {
    let Ok(commit) = std::env::var("QGATE_UPGRADE_FROM") else { return &OLDER[0] };
    let named = OLDER.iter().find(|release| release.commit == commit);
    named.expect("QGATE_UPGRADE_FROM names a23f655 or ec99861")
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// A release from before encryption at rest. Only nextest's `release` profile runs it.
    Older,
    /// The release with feature level 15. Only nextest's `release` profile runs it.
    Level15,
    /// The release with feature level 16. Only nextest's `release` profile runs it.
    Level16,
    /// The latest release.
    Released,
    Current,
}

impl Build {
    pub(crate) fn binary(self) -> PathBuf {
        let Some(Release { commit, .. }) = self.release() else {
            return env!("CARGO_BIN_EXE_qgate").into();
        };
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/build-commit");
        let built = Command::new(script).arg(commit).stderr(Stdio::inherit()).output().unwrap();
        assert!(built.status.success(), "commit {commit} cannot be built; the reason is above");
        String::from_utf8(built.stdout).unwrap().trim_end().into()
    }

    /// The newest that it supports.
    pub(crate) fn feature_level(self) -> u32 {
        self.release().map_or(types::levels::FEATURE_LEVEL, |release| release.feature_level)
    }

    /// `None` for the current build.
    pub(crate) fn release(self) -> Option<&'static Release> {
        match self {
            Self::Older => Some(older_release()),
            Self::Level15 => Some(&LEVEL_15),
            Self::Level16 => Some(&LEVEL_16),
            Self::Released => Some(&LATEST),
            Self::Current => None,
        }
    }
}

/// Three nodes of a released build.
pub(crate) fn released_cluster(home: &TempDir, old: Build) -> Cluster {
    Cluster::start(&old.binary(), home.path(), &fixture(""), 3, base_port())
}

/// Starts a stopped node with a build, and waits as docs/guides/operate/operations.md says.
pub(crate) async fn start_as(cluster: &mut Cluster, node: u64, build: Build) {
    cluster.use_gate(&build.binary());
    cluster.start_again(node);
    cluster.ready(node).await;
    caught_up(cluster, node).await;
    eventually(&format!("node {node} is healthy as {build:?}"), || async {
        let status = cluster.status(cluster.leader().await).await?;
        let row = status["nodes"].as_array()?.iter().find(|row| row["id"] == node)?;
        // The first release does not show levels.
        let level = row.get("feature_level").and_then(Value::as_u64);
        let is_known = level.is_none_or(|level| level == u64::from(build.feature_level()));
        (row["healthy"] == true && is_known).then_some(())
    })
    .await;
}

/// Repeats every key, and checks all answers against the intents of a resource's load.
pub(crate) async fn check(cluster: &Cluster, asked: &mut [KeyRecord], others: &[String]) {
    let clients: Vec<_> = (0..3).map(|first| cluster.client("/agent_key", first)).collect();
    send_again(&clients, asked).await;
    let mut found = listed(&cluster.client("/auditor_key", 0)).await;
    found.retain(|intent| !others.contains(&intent.id));
    let faults = Faults::of(asked, &found);
    assert!(faults.is_empty(), "{faults}");
    assert!(cluster.equal().await > 0);
}

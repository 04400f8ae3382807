//! Clusters whose nodes change between the previous release and this build.
//!
//! These tests build that release from the git history, so only `make test-release` runs them.

mod commands;
mod low_level;
mod rolling;
mod snapshots;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;
use types::levels::{FEATURE_LEVEL, OLDEST_SERVING_LEVEL};

use crate::sample::HOLD;
use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::history::{Faults, KeyRecord};
use crate::support::load::{listed, send_again};
use crate::support::node::eventually;
use crate::support::operator::caught_up;
use crate::support::ports::base_port;

/// The commit of the previous release.
const RELEASE: &str = "48072b32";

/// The only node that gets the key which holds the feature level.
const HOLDER: u64 = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Build {
    Released,
    Current,
    /// The current build, with the key that holds the feature level on [`HOLDER`].
    Held,
}

impl Build {
    fn binary(self) -> PathBuf {
        if self != Self::Released {
            return env!("CARGO_BIN_EXE_qgate").into();
        }
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/build-commit");
        let built = Command::new(script).arg(RELEASE).stderr(Stdio::inherit()).output().unwrap();
        assert!(built.status.success(), "commit {RELEASE} cannot be built; the reason is above");
        String::from_utf8(built.stdout).unwrap().trim_end().into()
    }

    /// The newest that it supports.
    fn feature_level(self) -> u32 {
        if self == Self::Released { OLDEST_SERVING_LEVEL } else { FEATURE_LEVEL }
    }
}

/// Three nodes of the previous release.
fn released_cluster(home: &TempDir) -> Cluster {
    Cluster::start(&Build::Released.binary(), home.path(), &fixture(""), 3, base_port())
}

/// Starts a stopped node with a build, and waits as docs/guides/operate/operations.md says.
async fn start_as(cluster: &mut Cluster, node: u64, build: Build) {
    let hold = format!("cluster:\n  {HOLD}\n");
    cluster.configure(node, |text| match text.replace(&hold, "cluster:\n") {
        text if build == Build::Held && node == HOLDER => text.replace("cluster:\n", &hold),
        text => text,
    });
    cluster.use_gate(&build.binary());
    cluster.start_again(node);
    cluster.ready(node).await;
    caught_up(cluster, node).await;
    eventually(&format!("node {node} is healthy as {build:?}"), || async {
        let status = cluster.status(cluster.leader().await).await?;
        let row = status["nodes"].as_array()?.iter().find(|row| row["id"] == node)?;
        (row["healthy"] == true && row["feature_level"] == build.feature_level()).then_some(())
    })
    .await;
}

/// Repeats every key, and checks all answers against the intents of a resource's load.
async fn check(cluster: &Cluster, asked: &mut [KeyRecord], others: &[String]) {
    let clients: Vec<_> = (0..3).map(|first| cluster.client("/agent_key", first)).collect();
    send_again(&clients, asked).await;
    let mut found = listed(&cluster.client("/auditor_key", 0)).await;
    found.retain(|intent| !others.contains(&intent.id));
    let faults = Faults::of(asked, &found);
    assert!(faults.is_empty(), "{faults}");
    assert!(cluster.equal().await > 0);
}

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

/// The commit, which the Makefile builds before the tests.
const RELEASED: &str = "ec99861";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    Released,
    Current,
}

impl Build {
    pub(crate) fn binary(self) -> PathBuf {
        if self == Self::Current {
            return env!("CARGO_BIN_EXE_qgate").into();
        }
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/build-commit");
        let built = Command::new(script).arg(RELEASED).stderr(Stdio::inherit()).output().unwrap();
        assert!(built.status.success(), "commit {RELEASED} cannot be built; the reason is above");
        String::from_utf8(built.stdout).unwrap().trim_end().into()
    }

    /// The newest that it supports.
    pub(crate) fn feature_level(self) -> u32 {
        match self {
            Self::Released => ledger::FIRST_FEATURE_LEVEL,
            Self::Current => ledger::FEATURE_LEVEL,
        }
    }
}

/// Three nodes of the released build.
pub(crate) fn released_cluster(home: &TempDir) -> Cluster {
    Cluster::start(&Build::Released.binary(), home.path(), &fixture(""), 3, base_port())
}

/// Starts a stopped node with a build, and waits as docs/operations.md says.
pub(crate) async fn start_as(cluster: &mut Cluster, node: u64, build: Build) {
    cluster.use_gate(&build.binary());
    cluster.start_again(node);
    cluster.ready(node).await;
    caught_up(cluster, node).await;
    eventually(&format!("node {node} is healthy as {build:?}"), || async {
        let status = cluster.status(cluster.leader().await).await?;
        let row = status["nodes"].as_array()?.iter().find(|row| row["id"] == node)?;
        // The released build does not show levels.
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

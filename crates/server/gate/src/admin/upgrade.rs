//! The end of an upgrade: the leader raises the feature level once every member runs this build.
//!
//! Invariant: the level is raised only while every member answers and can follow, because a node
//! stops at a level that it does not know, and cannot read what another data key has encrypted.

use std::sync::Arc;
use std::time::Duration;

use cluster_log::{PeerStatus, Status, Warning};
use ledger::forms::{Command, RequestKey};
use ledger::query;
use types::levels::{FEATURE_LEVEL, OLDEST_SERVING_LEVEL};
use types::{LogIndex, NamespaceId, NodeId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::{Caller, CommandReply};

/// The shortest pause between two looks at the members.
const PAUSE: Duration = Duration::from_millis(100);

impl Gate {
    /// Raises the feature level for an admin, who has asked [`Gate::level_to_raise_to`].
    ///
    /// # Errors
    /// [`GateError`]; refusals of the ledger are answers.
    pub async fn raise_feature_level(
        &self,
        caller: &Caller,
        level: u32,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, request_key, Command::RaiseFeatureLevel(level)).await
    }

    /// The wanted level, or by default the newest that every member supports.
    ///
    /// # Errors
    /// Why the level cannot be raised from `active`, and what to do.
    pub fn level_to_raise_to(&self, wanted: Option<u32>, active: u32) -> Result<u32, String> {
        let supported = supported_level(&self.log.status())?;
        // Without a wanted level, success says that something was gained or nothing is left.
        let least = wanted.unwrap_or_else(|| FEATURE_LEVEL.min(active + 1));
        if least > supported {
            return Err(format!(
                "a node supports no feature level above {supported}: upgrade every node first"
            ));
        }
        Ok(wanted.unwrap_or(supported))
    }

    /// What an upgrade that is under way waits for.
    #[must_use]
    pub fn upgrade_warnings(status: &Status, active: u32) -> Vec<Warning> {
        let mut warnings = Vec::from_iter(level_too_low(status, active));
        let advice = |code, node, message| Warning { code, is_only_advice: true, node, message };
        let is_held = holders(status).next().is_some() || active == FEATURE_LEVEL;
        let then = if is_held { "" } else { ", and then raises the level for good" };
        for (node, why) in awaited_nodes(status, active) {
            let message = format!("the upgrade waits for this node{then}; it {why}");
            warnings.push(advice("upgrade_waits", Some(node), message));
        }
        for node in holders(status).filter(|_| active < FEATURE_LEVEL) {
            let message = format!(
                "its `cluster.hold_feature_level` holds the feature level at {active}: once every \
                 node is upgraded and you will not go back, run `qgate cluster raise-level`"
            );
            warnings.push(advice("feature_level_behind", Some(node), message));
        }
        warnings
    }

    /// Runs until the cluster has this build's newest feature level.
    pub async fn run_upgrade(self: Arc<Self>) {
        let (mut wakeups, mut logged) = (self.wakeups(PAUSE), None);
        loop {
            let read = self.look(|state, _| {
                Ok(query::cluster(state)?.map(|_| query::feature_level(state)).transpose()?)
            });
            match read {
                Ok((Some(FEATURE_LEVEL), _)) => return,
                Ok((Some(active), _)) => {
                    if let Err(error) = self.advance_upgrade(active, &mut logged).await {
                        tracing::debug!(%error, "the upgrade got no reply, and is retried");
                    }
                }
                // A new cluster gets its level from its first command, and others report a fault.
                Ok((None, _)) | Err(_) => {}
            }
            wakeups.after_entry().await;
        }
    }

    async fn advance_upgrade(
        &self,
        active: u32,
        logged: &mut Option<Warning>,
    ) -> Result<(), GateError> {
        let status = self.log.status();
        let is_leader = self.leading_term().is_some();
        if supported_level(&status) == Ok(FEATURE_LEVEL) && holders(&status).next().is_none() {
            if is_leader {
                let raise = Command::RaiseFeatureLevel(FEATURE_LEVEL);
                self.without_key(NamespaceId::DEFAULT, raise).await?;
                tracing::info!(from = active, to = FEATURE_LEVEL, "raised the feature level");
            }
        } else if let Some(warning) = status.leader.and(level_too_low(&status, active)) {
            if logged.as_ref() != Some(&warning) {
                tracing::warn!(node = status.node.0, "{}", warning.message);
                *logged = Some(warning);
            }
            if is_leader {
                self.settle_without_executor().await?;
            }
        }
        Ok(())
    }

    /// A freeze waits for the claims that an earlier leader has left open, and no executor runs
    /// yet. A new epoch ends those claims, as the start of an executor would.
    async fn settle_without_executor(&self) -> Result<(), GateError> {
        if !self.unsettled_freezes(LogIndex(0))?.is_empty() {
            let epoch = self.take_over().await?;
            self.settle_freezes(epoch, self.unsettled_freezes(epoch)?, Vec::new()).await?;
        }
        Ok(())
    }
}

fn level_too_low(status: &Status, active: u32) -> Option<Warning> {
    if active >= OLDEST_SERVING_LEVEL {
        return None;
    }
    let next = if supported_level(status).is_ok_and(|level| level >= OLDEST_SERVING_LEVEL) {
        "raise the level first, with `qgate cluster raise-level`"
    } else {
        "to raise it, first do what the warnings `upgrade_waits` of the status say"
    };
    let message = format!(
        "it decides and sends nothing below feature level {OLDEST_SERVING_LEVEL}, and the cluster \
         has {active}: {next}"
    );
    let (code, node) = ("feature_level_too_low", Some(status.node));
    Some(Warning { code, is_only_advice: false, node, message })
}

/// The highest feature level that every member supports, or which member cannot follow a raise.
fn supported_level(status: &Status) -> Result<u32, String> {
    members(status).try_fold(FEATURE_LEVEL, |level, (node, seen)| {
        let seen = able_to_follow(seen).map_err(|why| format!("node {node} {why}"))?;
        Ok(level.min(seen.feature_level))
    })
}

/// The member's status, or why it could follow no raise, whichever build it runs.
fn able_to_follow(seen: Option<&PeerStatus>) -> Result<&PeerStatus, &'static str> {
    let seen = seen.ok_or("does not answer: start it, or remove it")?;
    if seen.has_other_data_key {
        return Err("has another data key: give every node the cluster's data.key, and restart it");
    }
    Ok(seen)
}

/// While an upgrade is under way, the members that it waits for, and why.
fn awaited_nodes(status: &Status, active: u32) -> Vec<(NodeId, String)> {
    let answering = || members(status).filter_map(|(_, seen)| seen);
    let Some(newest) = answering().max_by_key(|seen| build(seen)) else { return Vec::new() };
    let is_older = |seen: &PeerStatus| build(seen) < build(newest);
    if active >= newest.feature_level && !answering().any(is_older) {
        return Vec::new();
    }
    let named = |seen: &PeerStatus| {
        let version = seen.version.as_deref().unwrap_or("unknown");
        format!("version {version} (feature level {})", seen.feature_level)
    };
    let why = |seen| match able_to_follow(seen) {
        Err(why) => Some(why.to_owned()),
        Ok(seen) if !is_older(seen) => None,
        // It may be the last node that serves, and a silent one would then delay the raise.
        Ok(seen) if active < OLDEST_SERVING_LEVEL && seen.feature_level >= OLDEST_SERVING_LEVEL => {
            Some(format!("runs {}: raise the level before you upgrade it", named(seen)))
        }
        Ok(seen) => Some(format!("runs {}: restart it with {}", named(seen), named(newest))),
    };
    members(status).filter_map(|(node, seen)| Some((node, why(seen)?))).collect()
}

fn holders(status: &Status) -> impl Iterator<Item = NodeId> {
    members(status).filter_map(|(node, seen)| seen?.holds_level.then_some(node))
}

fn members(status: &Status) -> impl Iterator<Item = (NodeId, Option<&PeerStatus>)> {
    status.members.iter().map(|member| (member.node, status.seen(member)))
}

/// Orders builds: by feature level, then by the numbers of their versions.
fn build(seen: &PeerStatus) -> (u32, Vec<u64>) {
    let numbers = seen.version.iter().flat_map(|version| version.split(['.', '-', '+']).take(3));
    (seen.feature_level, numbers.filter_map(|number| number.parse().ok()).collect())
}

//! Recalls the archived intents whose retention period has ended. The ledger then prunes them like
//! any others, with its own checks of legal holds and pauses.

use std::collections::BTreeMap;

use gate::Gate;
use ledger::forms::Fault;
use ledger::forms::archive::IntentSegment;
use ledger::forms::retention::DAY_MS;
use ledger::query::archive::{self, View};
use ledger::query::{self, Read};
use types::ids::unix_ms_of;
use types::{IntentId, LegalHoldId, LogTime, NamespaceId};

use crate::error::ArchiveError;
use crate::leader::Leader;
use crate::moves::namespaces;
use crate::node::look;

const SEGMENTS_AT_ONCE: usize = 1_000;

/// Recalls leave this much of each disk free, or a tenth of a small one. A shortened period can
/// make years of intents due at once, and they must not take the space of new ones.
const FREE_BYTES_MIN: u64 = 4 * 1024 * 1024 * 1024;

/// Remembers segments with nothing to recall, so that a legal hold does not cause their download
/// in every pass.
#[derive(Default)]
pub(crate) struct Retention(BTreeMap<NamespaceId, Examined>);

#[derive(Default)]
struct Examined {
    rules: Rules,
    /// By a segment's last id: its version, and when its next intent is due.
    segments: BTreeMap<IntentId, (u64, LogTime)>,
}

/// What decides when the intents of a namespace are pruned.
#[derive(Default, PartialEq, Eq)]
struct Rules {
    days: Option<u32>,
    holds: Vec<LegalHoldId>,
}

impl Retention {
    pub(crate) async fn recall_due(&mut self, leader: &Leader<'_>) -> Result<(), ArchiveError> {
        if is_paused(&leader.node.gate)? {
            return Ok(());
        }
        let mut failure = None;
        for namespace in namespaces(leader).await? {
            let rules = leader.node.read_live(move |state| Rules::read(state, namespace)).await?;
            let Some(days) = rules.days else { continue };
            let examined = self.0.entry(namespace).or_default();
            if examined.rules != rules {
                *examined = Examined { rules, segments: BTreeMap::new() };
            }
            let cutoff = LogTime(leader.node.gate.now().0.saturating_sub(u64::from(days) * DAY_MS));
            let mut from = IntentId(0);
            while unix_ms_of(from.0) <= cutoff.0 {
                let page = leader.node.read_live(move |state| {
                    archive::intent_segments(state, namespace, from, SEGMENTS_AT_ONCE)
                });
                let mut page = page.await?;
                let Some(newest) = page.last() else { break };
                from = IntentId(newest.last.0 + 1);
                page.retain(|segment| segment.oldest_unredacted.is_some_and(|end| end <= cutoff));
                for segment in page {
                    let recalled = examined.recall(leader, &segment).await;
                    failure = leader.isolate(recalled).await?.or(failure);
                }
            }
        }
        failure.map_or(Ok(()), Err)
    }
}

/// Whether the time has jumped recently. A wrong date must not expire anything.
pub(crate) fn is_paused(gate: &Gate) -> Result<bool, ArchiveError> {
    let until = look(gate, |state| query::retention_paused_until(state))?;
    Ok(until.is_some_and(|until| gate.now() < until))
}

impl Examined {
    async fn recall(
        &mut self,
        leader: &Leader<'_>,
        segment: &IntentSegment,
    ) -> Result<(), ArchiveError> {
        let IntentSegment { namespace, last, version, .. } = *segment;
        let (node, now) = (leader.node, leader.node.gate.now());
        if self.segments.get(&last).is_some_and(|(known, due)| *known == version && now < *due) {
            return Ok(());
        }
        self.segments.remove(&last);
        let read = node.read_archived(move |view| {
            Ok((Rules::read(view, namespace)?, pruning_times(view, namespace, last)?))
        });
        let (rules, times) = read.await?;
        let due: Vec<_> = times.iter().filter(|(_, at)| *at <= now).map(|(id, _)| *id).collect();
        if !due.is_empty() {
            check_disks(&node.gate)?;
            node.gate.recall(namespace, &due).await?;
            node.meters.recalls.increment(1);
        } else if rules == self.rules {
            let next = times.iter().map(|(_, at)| *at).min().unwrap_or(LogTime(u64::MAX));
            self.segments.insert(last, (version, next));
        }
        Ok(())
    }
}

impl Rules {
    fn read(state: &dyn Read, namespace: NamespaceId) -> Result<Self, Fault> {
        Ok(Self {
            days: query::policy_set(state, namespace)?.retain_payload_days,
            holds: query::legal_holds(state, namespace)?.iter().map(|hold| hold.id).collect(),
        })
    }
}

/// The archived intents of a segment that will be pruned, and when.
fn pruning_times(
    view: &View<'_>,
    namespace: NamespaceId,
    last: IntentId,
) -> Result<Vec<(IntentId, LogTime)>, Fault> {
    let mut times = Vec::new();
    if let Some(segment) = archive::intent_segment(view, namespace, last)? {
        for bundle in archive::bundles(view, &segment)? {
            let due = archive::prune_at(query::live(view), namespace, &bundle)?;
            times.extend(due.map(|at| (bundle.intent, at)));
        }
    }
    Ok(times)
}

fn check_disks(gate: &Gate) -> Result<(), ArchiveError> {
    let status = gate.log().status();
    let others = status.members.iter().filter_map(|member| member.seen.as_ref());
    let has_room = others
        .chain(&status.own)
        .all(|node| node.disk_free_bytes >= FREE_BYTES_MIN.min(node.disk_size_bytes / 10));
    if has_room && gate.log().has_room() { Ok(()) } else { Err(ArchiveError::DiskNearlyFull) }
}

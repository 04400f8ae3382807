//! Restores a cluster from a copy of its state: from a backup, or from the data of one node after
//! the majority was permanently lost. Also freezes a cluster that such a copy has replaced, and
//! takes the same precautions if operators go back to it.
//!
//! The copy lacks what happened after it was made. So whatever was allowed or claimed is in doubt,
//! nothing runs until a person ends the freeze, and what may repeat a lost action is held for
//! people. Invariant: the first leaf after the copy records the restore, and names the tree that it
//! continues.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::codec::decode;
use types::limits::TAKE_OVER_ROWS_MAX;
use types::{Feature, IntentId, NamespaceId, Phase, Stamp};

use crate::decide::cluster::unknown_time::{self, Gap};
use crate::decide::execution::doubt;
use crate::decide::execution::doubt::Unknown;
use crate::decide::freezes;
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::audit::Leaf;
use crate::forms::cluster::{ClusterEvent, RecordSuccessor, RestoreCluster};
use crate::forms::freezes::FreezeRow;
use crate::forms::{Effect, Event, Fault, Refusal, Reply, Stop, elsewhere, table};
use crate::query::cluster::ClusterMode;
use crate::query::execution::claims::with_early_claims;
use crate::query::{Direction, Read, cluster, state};

/// Why an intent is in doubt that was allowed or claimed.
const OUTCOME_UNKNOWN: &str = "outcome unknown: the cluster was restored from a copy without it";

/// The same below feature level 4: it is stored, so all nodes must agree on it.
const OUTCOME_UNKNOWN_FORMERLY: &str =
    "the cluster began anew from a copy, which does not say what became of it";

/// The same after operators have gone back to a replaced cluster.
const OUTCOME_UNKNOWN_AFTER_RETURN: &str =
    "outcome unknown: another cluster was in production, and may have carried it out";

/// Another cluster continues with this state, frozen.
///
/// # Errors
/// Refused for a node id that was used before.
pub(crate) fn begin(
    ledger: &impl Read,
    stamp: Stamp,
    command: &RestoreCluster,
) -> Result<Transition, Stop> {
    let node = command.node.id;
    if let Some(row) = cluster::node(ledger, node)? {
        return Err(Refusal::NodeIdUsed { node, removed: row.removed_at.is_some() }.into());
    }
    let frozen = freezes::of_all(ledger, stamp, command)?;
    Ok(Transition {
        reply: Reply::Done,
        events: alloc::vec![Event::ClusterRestored(Box::new(command.clone())), frozen],
        effects: alloc::vec![Effect::PrincipalsChanged, Effect::FreezesChanged],
    })
}

/// Freezes a cluster in production, unless it has taken over since its successor did. Ending that
/// freeze is a take-over.
///
/// # Errors
/// Faults only.
pub(crate) fn record_successor(
    ledger: &impl Read,
    stamp: Stamp,
    command: &RecordSuccessor,
) -> Result<Transition, Stop> {
    let mut done = Transition::reply(Reply::Done);
    let took_over_at = cluster(ledger)?.and_then(|row| row.took_over_at);
    if state::has_feature(ledger, Feature::Replacement)?
        && cluster::cluster_mode(ledger)? == Some(ClusterMode::Production)
        && took_over_at < Some(command.successor.since)
    {
        done.events.push(Event::Cluster(ClusterEvent::Replaced(command.successor.clone())));
        done.events.push(freezes::of_replaced(ledger, stamp, command)?);
        done.effects.push(Effect::FreezesChanged);
    }
    Ok(done)
}

/// Marks allowed and claimed intents as in doubt, and asks again about held ones, a bounded number
/// at a time. Only during a restore: at any later time there is nothing to do.
///
/// # Errors
/// Faults only.
pub(crate) fn doubt_all(ledger: &impl Read, stamp: Stamp) -> Result<Transition, Stop> {
    let mut done = Transition::reply(Reply::Ticked { more: false });
    let begins = cluster(ledger)?.is_some_and(|row| row.unknown_until == Some(stamp.time));
    if !begins {
        return Ok(done);
    }
    let mut open = open_intents(ledger, last_marked(ledger)?, TAKE_OVER_ROWS_MAX)?;
    done.reply = Reply::Ticked { more: open.len() > TAKE_OVER_ROWS_MAX };
    open.truncate(TAKE_OVER_ROWS_MAX);
    mark(ledger, stamp, Gap::Restore, &open, &mut done)?;
    Ok(done)
}

/// Adds what follows from ending a freeze if that puts a replaced cluster back in production. Its
/// successor may have carried out or rejected any open intent. The API limits their number.
///
/// # Errors
/// Faults only.
pub(crate) fn go_back(
    ledger: &impl Read,
    stamp: Stamp,
    freeze: &FreezeRow,
    done: &mut Transition,
) -> Result<(), Stop> {
    if freeze.by.is_some() || cluster::cluster_mode(ledger)? != Some(ClusterMode::Replaced) {
        return Ok(());
    }
    mark(ledger, stamp, Gap::Return, &open_intents(ledger, None, usize::MAX)?, done)
}

/// Asks again about the held intents among these, and puts the others in doubt.
fn mark(
    ledger: &impl Read,
    stamp: Stamp,
    gap: Gap,
    open: &[(NamespaceId, IntentId)],
    done: &mut Transition,
) -> Result<(), Stop> {
    let why = match gap {
        Gap::Return => OUTCOME_UNKNOWN_AFTER_RETURN,
        Gap::Restore if state::has_feature(ledger, Feature::RestoreWording)? => OUTCOME_UNKNOWN,
        Gap::Restore => OUTCOME_UNKNOWN_FORMERLY,
    };
    for &(namespace, intent) in open {
        let head = state::expect_head(ledger, namespace, intent)?;
        if head.phase == Phase::Held {
            let content = state::content(ledger, namespace, intent, head.revision)?;
            let decision = unknown_time::with_warning(content.decision.clone(), gap, stamp.time);
            let rule = (head.approval.rule.clone(), head.approval.involved.clone());
            let asked = verdict::ask_again(namespace, &head, &content, decision, rule);
            // The restore counts the effects as intents in doubt, so this has none.
            done.events.extend(asked.events.into_iter().map(|event| elsewhere(namespace, event)));
            continue;
        }
        let order = match head.execution.filter(|_| head.phase == Phase::Claimed) {
            Some(execution) => state::order(ledger, namespace, execution)?,
            None => None,
        };
        let why = String::from(why);
        done.events.push(match order {
            Some(order) => {
                doubt::doubt(ledger, namespace, &order, Unknown { why: Some(why), account: None })?
            }
            None => elsewhere(namespace, Event::OutcomeUnknown { intent, why }),
        });
        done.effects.push(Effect::PhaseChanged(intent));
    }
    Ok(())
}

/// The intents to mark, at least one more than `rows_max` if there are that many. They follow the
/// one that was `seen` last, because a disk scans deleted rows as slowly as others.
fn open_intents(
    ledger: &impl Read,
    seen: Option<(NamespaceId, IntentId)>,
    rows_max: usize,
) -> Result<Vec<(NamespaceId, IntentId)>, Fault> {
    let marks_held = state::has_feature(ledger, Feature::Precaution)?;
    let (lists, mut open) = (with_early_claims(ledger)?, Vec::new());
    for namespace in state::namespaces(ledger)? {
        let from = match seen {
            Some((last, _)) if namespace.id < last => continue,
            Some((last, intent)) if namespace.id == last => intent,
            _ => IntentId(0),
        };
        if open.len() > rows_max {
            break;
        }
        let mut found = Vec::new();
        // A held intent keeps its phase, so the last one would be found again.
        let held = marks_held.then_some((Phase::Held, IntentId(from.0.saturating_add(1))));
        for (phase, from) in
            [(Phase::Claimed, from), (Phase::Allowed, from)].into_iter().chain(held)
        {
            let phase = table::phase_byte(phase);
            let from = table::intent_by_phase(namespace.id, phase, from);
            let to = table::intent_by_phase(namespace.id, phase, IntentId(u64::MAX));
            let enough = found.len().saturating_add(rows_max);
            lists.scan(&from, &to, Direction::Ascending, &mut |key, _| {
                found.push(IntentId(table::last_u64(key).unwrap_or_default()));
                state::go_on(found.len() <= enough)
            })?;
        }
        // In one order for all phases, so that the last one says where to continue.
        found.sort_unstable();
        open.extend(found.into_iter().map(|intent| (namespace.id, intent)));
    }
    Ok(open)
}

/// The intent of the newest leaf: during a restore, the last one that was marked.
fn last_marked(ledger: &impl Read) -> Result<Option<(NamespaceId, IntentId)>, Fault> {
    let (from, to) = (table::leaf(0), table::leaf(u64::MAX));
    let mut newest = None;
    ledger.scan(&from, &to, Direction::Descending, &mut |_, bytes| {
        newest = Some(decode::<Leaf>(bytes, "audit leaf"));
        state::go_on(false)
    })?;
    let newest = newest.transpose()?;
    Ok(newest.and_then(|leaf| leaf.intent.map(|intent| (leaf.namespace, intent))))
}

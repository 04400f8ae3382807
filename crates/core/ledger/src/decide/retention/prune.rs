//! Pruning: payloads are erased of intents that ended longer ago than policy keeps them.
//!
//! A namespace is scanned periodically, in the order in which its intents ended, which the audit
//! tree has. Invariant: every pass continues where the last one stopped, and erases a bounded
//! number.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use types::limits::{PRUNED_AT_ONCE_MAX, PRUNED_CHUNKS_MAX, PRUNED_STEPS_MAX, PRUNING_MS};
use types::{IntentId, LegalHoldId, LogTime, NamespaceId, Phase};

use crate::decide::retention::redact::still_needed;
use crate::decide::transition::Transition;
use crate::forms::audit::{Term, leaves_of};
use crate::forms::retention::{DAY_MS, Ends, LegalHold, PruningRow, RetentionEvent};
use crate::forms::{Event, Fault, elsewhere, missing, table};
use crate::query::audit::recent_terms::with_recent_terms;
use crate::query::audit::trail;
use crate::query::cluster::payloads_stay_until;
use crate::query::previews::previews;
use crate::query::retention::{self, pruning, retention_paused_until};
use crate::query::rules::policies::policy_in_force;
use crate::query::{Direction, Read, state};

/// Scans a namespace, unless another pass has replaced this one, or policy keeps payloads
/// permanently by now. Returns about how many rows it touches.
pub(crate) fn look(
    ledger: &impl Read,
    namespace: NamespaceId,
    number: u64,
    now: LogTime,
    done: &mut Transition,
) -> Result<usize, Fault> {
    let standing = pruning(ledger, namespace)?;
    let days = policy_in_force(ledger, namespace)?.set.retain_payload_days;
    let Some(days) = days.filter(|_| standing.look == number) else { return Ok(0) };
    let PruningRow { next_leaf, again, .. } = standing;
    let paused_until = payloads_stay_until(ledger)?.max(retention_paused_until(ledger)?);
    if let Some(next_look) = paused_until.filter(|until| now < *until) {
        let kept = BTreeMap::new();
        let event = RetentionEvent::Looked { look: number, next_leaf, again, kept, next_look };
        done.events.push(elsewhere(namespace, Event::Retention(event)));
        return Ok(1);
    }
    let kept_ms = u64::from(days).saturating_mul(DAY_MS);
    let holds = retention::legal_holds(ledger, namespace)?;
    let Ends { mut from, to } = again.unwrap_or(Ends { from: next_leaf, to: u64::MAX });
    let ends = ends_since(ledger, namespace, from)?;
    let count = ends.len();
    // The last leaves of a range may have been archived, and then no pass would reach its end.
    let sees_all = count < PRUNED_AT_ONCE_MAX || ends.last().is_some_and(|leaf| *leaf >= to);
    let last_live = ends.iter().rfind(|leaf| **leaf < to).copied();
    // What ends from now on is kept for as long.
    let mut next_look = if count >= PRUNED_AT_ONCE_MAX { now } else { now.plus_ms(kept_ms) };
    let (mut erased, mut chunks) = (0_usize, 0_u32);
    let mut kept: BTreeMap<LegalHoldId, Ends> = BTreeMap::new();
    for sequence in ends.into_iter().filter(|leaf| *leaf < to) {
        let (leaf, _) = trail::leaf(ledger, sequence)?.ok_or_else(|| missing("an audit leaf"))?;
        let kept_until = leaf.time.plus_ms(kept_ms);
        if now < kept_until {
            next_look = kept_until.max(now.plus_ms(PRUNING_MS));
            break;
        }
        let end = Ends { from: sequence, to: sequence.saturating_add(1) };
        from = end.to;
        let Some(intent) = leaf.intent else { continue };
        let (prunable, kept_by) = prunable(ledger, namespace, intent, &holds)?;
        for hold in kept_by {
            kept.insert(hold, end.with(kept.get(&hold).copied()));
        }
        for intent in prunable {
            let readings = previews(ledger, namespace, intent)?.into_iter();
            let stored = readings.filter_map(|row| row.rows).map(|rows| rows.chunks);
            chunks = stored.fold(chunks, u32::saturating_add);
            let event = RetentionEvent::Redacted { intent, by: None };
            done.events.push(elsewhere(namespace, Event::Retention(event)));
            erased = erased.saturating_add(1);
        }
        // They are large, and all other commands wait meanwhile.
        if chunks >= PRUNED_CHUNKS_MAX {
            next_look = now;
            break;
        }
    }
    let (next_leaf, again) = match again {
        None => (from, None),
        Some(_) if from < to && (!sees_all || Some(from) <= last_live) => {
            (next_leaf, Some(Ends { from, to }))
        }
        Some(_) => {
            // The next pass is for intents that ended later, and determines when that is due.
            next_look = now;
            (next_leaf, None)
        }
    };
    let event = RetentionEvent::Looked { look: number, next_leaf, again, kept, next_look };
    done.events.push(elsewhere(namespace, Event::Retention(event)));
    Ok(erased.saturating_mul(PRUNED_STEPS_MAX).saturating_add(count))
}

/// The first leaves, from a given one on, that ended an intent.
fn ends_since(ledger: &impl Read, namespace: NamespaceId, from: u64) -> Result<Vec<u64>, Fault> {
    let (ledger, mut ends) = (with_recent_terms(ledger)?, Vec::<u64>::new());
    for phase in Phase::ALL.into_iter().filter(|phase| phase.is_terminal()) {
        let term = Term::phase(phase);
        let to = table::end_of(&table::leaf_terms(namespace, &term));
        let first = ends.len();
        let rows = table::leaf_term(namespace, &term, from);
        ledger.scan(&rows, &to, Direction::Ascending, &mut |key, row| {
            ends.extend(leaves_of(key, row).filter(|leaf| *leaf >= from));
            state::go_on(ends.len() - first < PRUNED_AT_ONCE_MAX)
        })?;
    }
    ends.sort_unstable();
    ends.truncate(PRUNED_AT_ONCE_MAX);
    Ok(ends)
}

/// Intents whose payload is not needed any more since one has ended: that one, and the one that it
/// was to roll back, which had to wait for it. Also returns the legal holds that keep one of them.
fn prunable(
    ledger: &impl Read,
    namespace: NamespaceId,
    ended: IntentId,
    holds: &[LegalHold],
) -> Result<(Vec<IntentId>, Vec<LegalHoldId>), Fault> {
    let (mut found, mut kept_by, mut next) = (Vec::new(), Vec::new(), Some(ended));
    while let Some(id) = next.take() {
        // The write of a rollback may be archived, and is erased after its own recall.
        let Some(head) = state::head(ledger, namespace, id)? else { break };
        let content = state::content(ledger, namespace, id, head.revision)?;
        if id == ended {
            next = content.proposal.undoes;
        }
        if content.redacted.is_some() || still_needed(ledger, namespace, &head)?.is_some() {
            continue;
        }
        match retention::covering(holds, &head, &content) {
            Some(hold) => kept_by.push(hold),
            None => found.push(id),
        }
    }
    Ok((found, kept_by))
}

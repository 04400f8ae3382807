//! What a restored cluster holds and keeps, since it lacks what happened after its copy was made.
//! The same applies to a replaced cluster to which operators have gone back.
//!
//! Invariant: an intent is held for as long as a lost key, dedup window or booking could have
//! stopped it, unless an operator has ended this precaution.

use alloc::format;
use alloc::vec::Vec;

use policy::budgets::shown_time;
use policy::{PolicySet, RuleKind};
use types::{Feature, LogTime, Outcome, Reason};

use crate::decide::intents::judge::Judged;
use crate::decide::judgement::HeldIntent;
use crate::decide::release::context::Context;
use crate::forms::Fault;
use crate::forms::cluster::ClusterRow;
use crate::forms::intents::{Decision, HELD_BEFORE_RESTORE};
use crate::forms::table::{Meta, inline};
use crate::query::{Read, decoded, previews, state};

/// Why an intent is held that may repeat an action from the lost time.
pub(crate) const UNKNOWN_WINDOWS: &str = "unknown_windows";

/// The messages of the precaution end with this.
pub(crate) const END_COMMAND: &str = "`qgate cluster end-precaution`";

/// Why a cluster lacks some of its history.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Gap {
    /// It was restored from a copy.
    Restore,
    /// It was replaced, and has taken over again.
    Return,
}

impl Gap {
    /// The latest gap of a cluster that has one. A restore also creates the cluster.
    fn latest(cluster: &ClusterRow) -> Self {
        if cluster.unknown_until > Some(cluster.created_at) { Self::Return } else { Self::Restore }
    }
}

/// Whether a reason is one of the precaution that an operator can end. Intents from before the
/// restore have the same rule with another message.
#[must_use]
pub fn is_precaution(rule: &str, message: &str) -> bool {
    rule == UNKNOWN_WINDOWS && message.ends_with(END_COMMAND)
}

/// The decision of a held intent after a restore. Its warning becomes part of the approval digest.
pub(crate) fn with_warning(mut decision: Decision, gap: Gap, restored_at: LogTime) -> Decision {
    let at = shown_time(restored_at);
    let cause = match gap {
        Gap::Restore => {
            format!("The cluster was restored at {at} from a copy that lacks the latest decisions")
        }
        Gap::Return => {
            format!(
                "Another cluster was in production until {at}, and this one lacks its decisions"
            )
        }
    };
    let message = format!(
        "This may already have been carried out or rejected, so check its target first. {cause}"
    );
    decision.reasons.retain(|reason| reason.rule != HELD_BEFORE_RESTORE);
    put_first(previews::reason(HELD_BEFORE_RESTORE, message), &mut decision.reasons);
    Decision { outcome: decision.outcome.max(Outcome::Hold), at: restored_at, ..decision }
}

/// Carries that warning over to a new judgement of the same intent.
fn keep_warning(earlier: &Decision, judged: &mut Judged) {
    if let Some(reason) = earlier.restore_warning() {
        judged.outcome = judged.outcome.max(Outcome::Hold);
        put_first(reason.clone(), &mut judged.reasons);
    }
}

/// Carries that warning and the precaution over to a new round of approvals.
pub(crate) fn keep_reasons(
    ledger: &impl Read,
    earlier: &Decision,
    judged: &mut Judged,
) -> Result<(), Fault> {
    let is_missing = judged.reasons.iter().all(|one| one.rule != UNKNOWN_WINDOWS);
    if is_missing && state::has_feature(ledger, Feature::SafeDefaults)? {
        keep_precaution(earlier, judged);
    }
    keep_warning(earlier, judged);
    Ok(())
}

/// Carries the reason of the precaution over to a new judgement of the same intent.
pub(crate) fn keep_precaution(earlier: &Decision, judged: &mut Judged) {
    if let Some(reason) = earlier.reasons.iter().find(|one| one.rule == UNKNOWN_WINDOWS) {
        put_first(reason.clone(), &mut judged.reasons);
    }
}

/// Short views show only the first reasons. Those that block stay ahead.
fn put_first(reason: Reason, reasons: &mut Vec<Reason>) {
    let place = reasons.iter().take_while(|one| one.outcome == Outcome::Block).count();
    reasons.insert(place, reason);
}

/// Holds an intent whose judgement may depend on what happened in the lost time. `held` is the
/// intent if its payload was judged before. A new one may have keys that last `key_lifetime_ms`.
pub(crate) fn take_precaution(
    context: &Context<'_, impl Read>,
    set: &PolicySet,
    held: Option<HeldIntent<'_>>,
    key_lifetime_ms: Option<u64>,
    judged: &mut Judged,
) -> Result<(), Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let cluster = decoded::row::<ClusterRow>(ledger, &inline::meta(Meta::Cluster), "cluster")?;
    let Some(cluster) = cluster else { return Ok(()) };
    let Some(restored_at) = cluster.unknown_until else { return Ok(()) };
    let level = state::feature_level(ledger)?;
    let has_windows = held.map_or(!judged.windows.is_empty(), |held| held.head.has_windows);
    let windows_end = has_windows.then(|| restored_at.plus_ms(set.longest_window_ms()));
    let is_ahead = |end: &LogTime| stamp.time < *end;
    let message = match held.map(|held| (held.head, &held.content.decision)) {
        // Messages are stored, so all nodes must agree on them.
        _ if !Feature::Precaution.is_on_at(level) => windows_end.filter(is_ahead).map(|_| {
            let restored = if !Feature::RestoreWording.is_on_at(level) {
                "began anew"
            } else {
                "was restored"
            };
            format!(
                "The cluster {restored} from a copy, and this may have been done shortly before: \
                 look at its target, then decide"
            )
        }),
        Some((_, earlier)) if earlier.restore_warning().is_some() => {
            keep_warning(earlier, judged);
            None
        }
        Some((head, _)) if head.submitted_at < restored_at => Some(
            "The cluster was restored from a copy, and the old cluster may have carried this out \
             already. Check its target before you decide"
                .into(),
        ),
        Some((_, earlier))
            if let Some(reason) =
                earlier.reasons.iter().find(|one| one.rule == UNKNOWN_WINDOWS) =>
        {
            Some(reason.message.clone())
        }
        _ if cluster.has_ended_precaution => None,
        // A temporary namespace is for trials, and has no destinations.
        _ if state::namespace(ledger, namespace)?.is_some_and(|row| row.expires_at.is_some()) => {
            None
        }
        _ => {
            let keys_end = key_lifetime_ms.map(|ms| restored_at.plus_ms(ms));
            let end = windows_end.max(keys_end).max(bookings_end(set, judged, restored_at));
            let cause = match Gap::latest(&cluster) {
                Gap::Restore => "The cluster was restored from a copy that lacks the latest writes",
                Gap::Return => "This cluster lacks the writes of another that was in production",
            };
            end.filter(is_ahead).map(|end| {
                format!(
                    "{cause}, so this may repeat one or exceed a limit. Check its target before \
                     you decide. Such intents are held until {}, or until an operator runs \
                     {END_COMMAND}",
                    shown_time(end)
                )
            })
        }
    };
    if let Some(message) = message {
        judged.outcome = judged.outcome.max(Outcome::Hold);
        let reason = previews::reason(UNKNOWN_WINDOWS, message);
        // Level 17 also moved it to where short views show it.
        if !Feature::DerivedKeys.is_on_at(level) {
            judged.reasons.push(reason);
        } else {
            put_first(reason, &mut judged.reasons);
        }
    }
    Ok(())
}

/// When the last lost booking stops counting in the budgets and order rules of an intent.
fn bookings_end(set: &PolicySet, judged: &Judged, restored_at: LogTime) -> Option<LogTime> {
    let rules = judged.grounds.as_ref()?.stakes.iter().filter_map(|stake| stake.rule(set));
    let ends = rules.filter_map(|rule| match &rule.kind {
        RuleKind::Budget(budget) => {
            let span = budget.window.at(restored_at);
            Some(span.booked_at.plus_ms(span.keeps_ms))
        }
        RuleKind::Order(order) => Some(restored_at.plus_ms(order.within_ms)),
        _ => None,
    });
    ends.max()
}

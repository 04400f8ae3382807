//! Dedup windows: how long they stay open follows the phase of the intent that opened them.
//!
//! A window ends `window_ms` after the latest of acceptance, release by approval and last claim,
//! and never while the first intent is held, claimed or in doubt. It is released at once when the
//! first intent is blocked, rejected or failed without effect; by expiry or cancellation only if
//! the intent never was allowed, since an agent that was told "approved" may have acted.

use alloc::vec::Vec;

use failpoints::Bug;
use types::codec::decode;
use types::{Digest, IntentId, LogTime, NamespaceId, Phase};

use crate::forms::Fault;
use crate::forms::intents::Head;
use crate::forms::sameness::WindowRow;
use crate::forms::table::{self, inline};
use crate::query::read::Read;
use crate::query::{state, trial};

/// What a change of phase does to the windows of an intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    /// They stay open until the phase changes again.
    Pinned,
    /// The same for an intent that was allowed. A span that has run out does not begin again.
    HeldAgain,
    /// They stay open until the phase changes again; the span then runs from now.
    Claimed,
    /// The span restarts now.
    Restarted,
    /// The span continues from when it last began.
    Resumed,
    /// They are released.
    Released,
}

/// What entering `phase` does to the windows of an intent.
pub(crate) fn change(head: &Head, phase: Phase) -> Change {
    match phase {
        Phase::Held | Phase::InDoubt => Change::Pinned,
        Phase::Claimed => Change::Claimed,
        // A connector will still run it.
        Phase::Allowed if head.runs_by.is_some() => Change::Claimed,
        Phase::Allowed => Change::Restarted,
        Phase::Succeeded if Bug::WindowReleasedEarly.is_planted() => Change::Released,
        Phase::Succeeded | Phase::Delivered | Phase::Superseded => Change::Resumed,
        Phase::Blocked | Phase::Rejected => Change::Released,
        Phase::Expired | Phase::Cancelled if head.was_allowed => Change::Resumed,
        Phase::Expired | Phase::Cancelled => Change::Released,
        Phase::Failed if head.effect == Some(types::Effect::None) => Change::Released,
        Phase::Failed => Change::Resumed,
    }
}

/// The row after the change; `None` if the window is released.
pub(crate) fn changed(row: &WindowRow, change: Change, now: LogTime) -> Option<WindowRow> {
    let since = match change {
        Change::Restarted | Change::Claimed => now,
        Change::Pinned | Change::HeldAgain | Change::Resumed => row.since,
        Change::Released => return None,
    };
    let pinned = matches!(change, Change::Pinned | Change::HeldAgain | Change::Claimed);
    let ends_at = (!pinned).then(|| since.plus_ms(row.window_ms));
    Some(WindowRow { since, ends_at, ..row.clone() })
}

/// The row of an intent that holds its window again after that had expired and was deleted; `None`
/// where the change opens nothing.
pub(crate) fn reopened(
    first: IntentId,
    window_ms: u64,
    change: Change,
    now: LogTime,
) -> Option<WindowRow> {
    let over = WindowRow { first, window_ms, since: now, ends_at: None, removed_at: None };
    match change {
        Change::Pinned | Change::Claimed | Change::Restarted => changed(&over, change, now),
        Change::HeldAgain => {
            Some(WindowRow { since: LogTime(now.0.saturating_sub(window_ms)), ..over })
        }
        Change::Resumed | Change::Released => None,
    }
}

/// Whether a window refuses repeats now.
pub(crate) fn is_open(row: &WindowRow, now: LogTime) -> bool {
    row.ends_at.is_none_or(|ends_at| now < ends_at)
}

/// A dedup window, whether it is open or not.
pub(crate) fn window(
    ledger: &impl Read,
    namespace: NamespaceId,
    fingerprint: &Digest,
) -> Result<Option<WindowRow>, Fault> {
    state::row(ledger, &inline::window(namespace, fingerprint), |bytes| decode(bytes, "window"))
}

/// Another intent that holds one of the windows which this one had.
pub(crate) fn window_holder(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    now: LogTime,
) -> Result<Option<IntentId>, Fault> {
    for (fingerprint, _) in windows(ledger, namespace, head)? {
        let window = window(ledger, namespace, &fingerprint)?;
        let other = window.filter(|row| row.first != head.id && is_open(row, now));
        if let Some(row) = other {
            return Ok(Some(row.first));
        }
    }
    Ok(None)
}

/// How many windows an intent holds, with those of gates in shadow mode.
pub(crate) fn windows_of(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<usize, Fault> {
    let in_shadow = trial::share(ledger, namespace, head)?.map_or(0, |share| share.windows.len());
    Ok(windows(ledger, namespace, head)?.len().saturating_add(in_shadow))
}

/// The windows that an intent holds, with their lengths in milliseconds.
pub(crate) fn windows(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Vec<(Digest, u64)>, Fault> {
    if !head.has_windows {
        return Ok(Vec::new());
    }
    let kept = state::shared_row(ledger, namespace, head)?.windows.clone();
    if !kept.is_empty() {
        return Ok(kept);
    }
    let key = table::intent_windows(namespace, head.id);
    let many = state::row(ledger, &key, |b| decode(b, "intent windows"))?;
    Ok(many.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_follows_its_intent() {
        let row = WindowRow {
            first: IntentId(1),
            window_ms: 300,
            since: LogTime(1_000),
            ends_at: Some(LogTime(1_300)),
            removed_at: None,
        };
        let now = LogTime(1_200);
        let ends = |change| changed(&row, change, now).map(|row| row.ends_at);
        assert_eq!(ends(Change::Pinned), Some(None));
        assert_eq!(ends(Change::Restarted), Some(Some(LogTime(1_500))));
        assert_eq!(ends(Change::Claimed), Some(None));
        let claimed = changed(&row, Change::Claimed, now).unwrap();
        let resumed = changed(&claimed, Change::Resumed, LogTime(1_250)).unwrap();
        assert_eq!(resumed.ends_at, Some(LogTime(1_500)), "from the claim on");
        assert_eq!(ends(Change::Resumed), Some(Some(LogTime(1_300))));
        assert_eq!(ends(Change::Released), None);
    }

    #[test]
    fn a_window_is_over_at_its_end_and_not_before() {
        let open = |ends_at, now| {
            let row = WindowRow {
                first: IntentId(1),
                window_ms: 1,
                since: LogTime(0),
                ends_at,
                removed_at: None,
            };
            is_open(&row, LogTime(now))
        };
        assert!(open(None, u64::MAX));
        assert!(open(Some(LogTime(10)), 9));
        assert!(!open(Some(LogTime(10)), 10));
    }
}

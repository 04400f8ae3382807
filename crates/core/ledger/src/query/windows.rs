//! Queries on the dedup windows of an intent.

use alloc::vec::Vec;

use types::codec::decode;
use types::{Digest, IntentId, LogTime, NamespaceId};

use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::Head;
use crate::sameness::windows::{is_open, window};
use crate::table;
use crate::trial::shadow;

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
    let in_shadow = shadow::share(ledger, namespace, head)?.map_or(0, |share| share.windows.len());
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
    let kept = state::content_row(ledger, namespace, head.id, head.revision)?.windows;
    if !kept.is_empty() {
        return Ok(kept);
    }
    let key = table::intent_windows(namespace, head.id);
    let many = state::row(ledger, &key, |b| decode(b, "intent windows"))?;
    Ok(many.unwrap_or_default())
}

//! The results of calls in the audit log, as its readers get them.
//!
//! Invariant: only the erasable text next to a leaf is changed, so every proof stays valid.

use std::borrow::Cow;

use ledger::forms::audit::{Leaf, LeafBody, LeafDetail};

/// The name under which the gate's own calls appear in the audit log.
pub const EXECUTOR: &str = "executor";

/// The text next to a leaf. If it tells what a call returned, detected secrets are masked.
#[must_use]
pub fn shown_reason<'a>(leaf: &Leaf, detail: &'a LeafDetail) -> Option<Cow<'a, str>> {
    let reason = detail.reason.as_deref()?;
    Some(match leaf.body {
        LeafBody::Reported { .. } | LeafBody::ReportedLate(_) | LeafBody::DoubtBegan { .. } => {
            payloads::text::mask::stored(reason)
        }
        _ => reason.into(),
    })
}

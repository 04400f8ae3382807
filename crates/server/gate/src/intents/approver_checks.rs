//! What the leader remembers of its checks of the approvers from data.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use types::{Digest, IntentId, LogIndex, LogTime, NamespaceId};

pub(super) type Key = (NamespaceId, IntentId);

/// What earlier sweeps have found. A new leader checks every intent once.
#[derive(Default)]
pub(crate) struct ApproverChecks(pub(super) Mutex<BTreeMap<Key, Check>>);

/// The last check of one intent.
#[derive(Clone, Copy)]
pub(super) enum Check {
    /// It had the right approvers with these inputs.
    Current(Inputs),
    /// The same, but a new policy wanted look-ups that the intent does not keep. They are not read
    /// again for every change of people.
    CurrentWithReads(Inputs),
    /// A look-up met a passing fault.
    Postponed { pause: Duration, until: LogTime },
}

/// What the approvers of an intent depend on.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Inputs {
    pub(super) approval_digest: Digest,
    pub(super) policy_version: u64,
    /// The last change of people, groups or settings.
    pub(super) changed: LogIndex,
}

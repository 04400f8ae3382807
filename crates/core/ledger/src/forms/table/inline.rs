//! The keys that every submit needs, built without an allocation.
//!
//! Invariant: the functions of the same name in [`crate::forms::table`] return these keys as
//! vectors.

use core::borrow::Borrow;
use core::ops::Deref;

use types::{AgentId, Digest, IntentId, KeyId, NamespaceId};

use crate::forms::table::kinds::{Meta, Table};

/// Bytes of the longest of these keys: namespace, table and a digest.
const KEY_BYTES_MAX: usize = 4 + 1 + 32;

/// A key on the stack. The bytes beyond its length are zero, so keys sort as their slices do.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct InlineKey {
    bytes: [u8; KEY_BYTES_MAX],
    length: usize,
}

impl InlineKey {
    /// The start of every key of a table.
    #[inline]
    pub(crate) fn new(namespace: NamespaceId, table: Table) -> Self {
        let empty = Self { bytes: [0; KEY_BYTES_MAX], length: 0 };
        empty.with(namespace.0.to_be_bytes()).with([table as u8])
    }

    #[inline]
    fn with<const N: usize>(mut self, part: [u8; N]) -> Self {
        self.bytes[self.length..self.length + N].copy_from_slice(&part);
        self.length += N;
        self
    }
}

impl Deref for InlineKey {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        &self.bytes[..self.length]
    }
}

impl AsRef<[u8]> for InlineKey {
    #[inline]
    fn as_ref(&self) -> &[u8] {
        self
    }
}

impl Borrow<[u8]> for InlineKey {
    #[inline]
    fn borrow(&self) -> &[u8] {
        self
    }
}

#[inline]
pub(crate) fn meta(row: Meta) -> InlineKey {
    InlineKey::new(NamespaceId::CLUSTER, Table::Meta).with([row as u8])
}

#[inline]
pub(crate) fn namespace(id: NamespaceId) -> InlineKey {
    InlineKey::new(NamespaceId::CLUSTER, Table::Namespaces).with(id.0.to_be_bytes())
}

#[inline]
pub(crate) fn key(id: KeyId) -> InlineKey {
    InlineKey::new(NamespaceId::CLUSTER, Table::Keys).with(id.0.to_be_bytes())
}

#[inline]
pub(crate) fn reply(request: &[u8; 16]) -> InlineKey {
    InlineKey::new(NamespaceId::CLUSTER, Table::Replies).with(*request)
}

#[inline]
pub(crate) fn leaf(sequence: u64) -> InlineKey {
    InlineKey::new(NamespaceId::CLUSTER, Table::Leaves).with(sequence.to_be_bytes())
}

#[inline]
pub(crate) fn agent(namespace: NamespaceId, id: AgentId) -> InlineKey {
    InlineKey::new(namespace, Table::Agents).with(id.0.to_be_bytes())
}

#[inline]
pub(crate) fn submit_counter(namespace: NamespaceId, agent: AgentId) -> InlineKey {
    InlineKey::new(namespace, Table::SubmitCounters).with(agent.0.to_be_bytes())
}

#[inline]
pub(crate) fn policy_head(namespace: NamespaceId) -> InlineKey {
    InlineKey::new(namespace, Table::PolicyHead)
}

#[inline]
pub(crate) fn settings_head(namespace: NamespaceId) -> InlineKey {
    InlineKey::new(namespace, Table::SettingsHead)
}

#[inline]
pub(crate) fn intent(namespace: NamespaceId, id: IntentId) -> InlineKey {
    InlineKey::new(namespace, Table::Intents).with(id.0.to_be_bytes())
}

#[inline]
pub(crate) fn content(namespace: NamespaceId, id: IntentId, revision: u32) -> InlineKey {
    InlineKey::new(namespace, Table::Contents).with(id.0.to_be_bytes()).with(revision.to_be_bytes())
}

#[inline]
pub(crate) fn window(namespace: NamespaceId, fingerprint: &Digest) -> InlineKey {
    InlineKey::new(namespace, Table::Windows).with(fingerprint.0)
}

#[inline]
pub(crate) fn request_key(namespace: NamespaceId, digest: &Digest) -> InlineKey {
    InlineKey::new(namespace, Table::RequestKeys).with(digest.0)
}

#[inline]
pub(crate) fn intent_by_agent(namespace: NamespaceId, agent: AgentId, number: u64) -> InlineKey {
    InlineKey::new(namespace, Table::IntentsByAgent)
        .with(agent.0.to_be_bytes())
        .with(number.to_be_bytes())
}

#[inline]
pub(crate) fn intent_by_phase(namespace: NamespaceId, phase: u8, id: IntentId) -> InlineKey {
    InlineKey::new(namespace, Table::IntentsByPhase).with([phase]).with(id.0.to_be_bytes())
}

#[inline]
pub(crate) fn phase_count(namespace: NamespaceId, phase: u8) -> InlineKey {
    InlineKey::new(namespace, Table::PhaseCounts).with([phase])
}

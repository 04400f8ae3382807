//! The command, events and rows of quotas, which exist from feature level 6 on.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, Digest, LogTime, NamespaceId, Quota, QuotaSubject};

use crate::forms::table::inline::InlineKey;
use crate::forms::table::{Table, prefix};

/// See [`crate::forms::Command::SetQuota`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetQuota {
    /// The namespace of the subject; only an admin of `default` names another than its own.
    #[n(0)]
    pub namespace: NamespaceId,
    /// Whose, and which limits. Without any, it is removed.
    #[n(1)]
    pub row: QuotaRow,
}

/// A quota that an operator has set.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct QuotaRow {
    /// Whom it limits.
    #[n(0)]
    pub subject: QuotaSubject,
    /// Its limits.
    #[n(1)]
    pub quota: Quota,
}

/// What a subject has used on one day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct DailyUse {
    /// The end of that day, midnight UTC.
    #[n(0)]
    pub ends_at: LogTime,
    /// Recorded submits: blocked ones, duplicates and joins too.
    #[n(1)]
    pub intents: u64,
    /// Bytes of their stored payloads and metadata.
    #[n(2)]
    pub stored_bytes: u64,
}

/// A limit that refuses a request.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, thiserror::Error)]
#[error(
    "quota exceeded: {subject} has reached its `{name}` of {limit}, so nothing was stored; \
     retry in {} s, or ask an admin to raise it",
    self.wait_seconds()
)]
pub struct Exhausted {
    /// Whose.
    #[n(0)]
    pub subject: QuotaSubject,
    /// One of [`Quota::NAMES`].
    #[n(1)]
    pub name: String,
    /// Its value.
    #[n(2)]
    pub limit: u64,
    /// How long until it lets a request pass.
    #[n(3)]
    pub wait_ms: u64,
}

impl Exhausted {
    /// The wait, rounded up.
    #[must_use]
    pub fn wait_seconds(&self) -> u64 {
        self.wait_ms.div_ceil(1_000).max(1)
    }
}

/// See [`crate::forms::Event::Quota`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum QuotaEvent {
    /// An admin has set or removed a quota.
    Set(QuotaRow, AgentId),
    /// A submit was recorded for these subjects, and has stored so many bytes. No leaf.
    Used(Vec<QuotaSubject>, u64),
    /// An intent of an agent counts for the rate limits of these scopes. No leaf.
    Counted(AgentId, Vec<Digest>),
}

pub(crate) fn quota_key(namespace: NamespaceId, subject: &QuotaSubject) -> Vec<u8> {
    with_subject(prefix(namespace, Table::Quotas), subject)
}

pub(crate) fn use_key(namespace: NamespaceId, subject: &QuotaSubject) -> Vec<u8> {
    with_subject(prefix(namespace, Table::QuotaUse), subject)
}

/// The row of [`Table::QuotaUse`] without a subject has the number of quotas.
pub(crate) fn count_key(namespace: NamespaceId) -> InlineKey {
    InlineKey::new(namespace, Table::QuotaUse)
}

fn with_subject(mut key: Vec<u8>, subject: &QuotaSubject) -> Vec<u8> {
    match subject {
        QuotaSubject::Namespace => key.push(0),
        QuotaSubject::Owner(owner) => {
            key.push(1);
            key.extend_from_slice(&Digest::of(owner.as_bytes()).0);
        }
        QuotaSubject::Agent(id) => {
            key.push(2);
            key.extend_from_slice(&id.0.to_be_bytes());
        }
    }
    key
}

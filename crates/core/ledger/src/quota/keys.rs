//! Keys of the rows of quotas.

use alloc::vec::Vec;

use types::{Digest, NamespaceId, QuotaSubject};

use crate::table::inline::InlineKey;
use crate::table::{Table, prefix};

pub(super) fn quota_key(namespace: NamespaceId, subject: &QuotaSubject) -> Vec<u8> {
    with_subject(prefix(namespace, Table::Quotas), subject)
}

pub(super) fn use_key(namespace: NamespaceId, subject: &QuotaSubject) -> Vec<u8> {
    with_subject(prefix(namespace, Table::QuotaUse), subject)
}

/// The row of [`Table::QuotaUse`] without a subject has the number of quotas.
pub(super) fn count_key(namespace: NamespaceId) -> InlineKey {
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

//! What gates in shadow mode have said about an intent.

use alloc::vec::Vec;

use types::codec::decode;
use types::{IntentId, NamespaceId};

use crate::forms::Fault;
use crate::forms::intents::Head;
use crate::forms::table::{self, Table};
use crate::forms::trial::{ShadowVerdict, Share};
use crate::query::read::Read;
use crate::query::state;

/// What the gates in shadow mode said about an intent, if any matched it.
pub fn shadow_verdict(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<Option<ShadowVerdict>, Fault> {
    state::row(ledger, &verdict_key(namespace, intent), |bytes| decode(bytes, "shadow verdict"))
}

/// The intent's share in the counters of those gates.
pub(crate) fn share(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<Share>, Fault> {
    if head.counts_in_shadow.is_none() {
        return Ok(None);
    }
    state::row(ledger, &share_key(namespace, head.id), |bytes| decode(bytes, "shadow share"))
}

pub(crate) fn verdict_key(namespace: NamespaceId, intent: IntentId) -> Vec<u8> {
    table::with_u64(namespace, Table::ShadowVerdicts, intent.0)
}

pub(crate) fn share_key(namespace: NamespaceId, intent: IntentId) -> Vec<u8> {
    table::with_u64(namespace, Table::ShadowShares, intent.0)
}

//! Reading a bundle, which is a small ledger with one intent.

use alloc::borrow::Cow;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use twox_hash::XxHash3_128;
use types::codec::decode;
use types::{Digest, ExecutionId, IntentId, LogTime, NamespaceId, Phase};

use crate::forms::Fault;
use crate::forms::archive::Bundle;
use crate::forms::audit::{Leaf, LeafBody, LeafDetail};
use crate::forms::intents::{CallerAddress, Content, Head};
use crate::forms::retention::DAY_MS;
use crate::forms::table::{self, Table};
use crate::query::archive::sorted_rows::{between, find, visit_all};
use crate::query::cluster::payloads_stay_until;
use crate::query::read::{Direction, Read, Visit};
use crate::query::retention::{self, retention_paused_until};
use crate::query::rules::policies::policy_in_force;
use crate::query::state;

/// The decoded parts of a bundle.
pub(crate) struct Intent {
    pub(crate) head: Head,
    pub(crate) content: Content,
    /// Oldest first.
    pub(crate) trail: Vec<Leaf>,
    /// Its rollbacks, and the undos whose plans have it.
    pub(crate) undone_by: Vec<IntentId>,
    /// The leaves of its submit, joins and refused duplicates, with their addresses.
    pub(crate) addresses: Vec<(u64, CallerAddress)>,
}

/// A digest that shows whether bundles have changed since the leader read them. Every node hashes
/// every moved byte, and the leader is trusted, so the hash is fast and not cryptographic.
#[must_use]
pub fn digest(bundles: &[Bundle]) -> Digest {
    let mut hasher = XxHash3_128::new();
    for (key, value) in bundles.iter().flat_map(|bundle| &bundle.rows) {
        for part in [key.as_slice(), value.as_slice()] {
            hasher.write(&(part.len() as u64).to_le_bytes());
            hasher.write(part);
        }
    }
    Digest::of(&hasher.finish_128().to_be_bytes())
}

/// When retention erases an intent that is live then. `None` if it is redacted, if a legal hold
/// covers it, or if the policy keeps payloads permanently.
///
/// # Errors
/// [`Fault`] if the state or the bundle cannot be read.
pub fn prune_at(
    ledger: &dyn Read,
    namespace: NamespaceId,
    bundle: &Bundle,
) -> Result<Option<LogTime>, Fault> {
    let Some(days) = policy_in_force(ledger, namespace)?.set.retain_payload_days else {
        return Ok(None);
    };
    let intent = Intent::decode(namespace, bundle)?;
    let Some(end) = intent.unredacted_end() else { return Ok(None) };
    let holds = retention::legal_holds(ledger, namespace)?;
    if retention::covering(&holds, &intent.head, &intent.content).is_some() {
        return Ok(None);
    }
    let due = end.time.plus_ms(u64::from(days).saturating_mul(DAY_MS));
    Ok(Some(due).max(payloads_stay_until(&ledger)?).max(retention_paused_until(ledger)?))
}

impl Bundle {
    /// The size of its keys and values.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.rows.iter().map(|(key, value)| key.len() + value.len()).sum()
    }

    /// The sequence numbers of its leaves, in ascending order.
    pub fn leaves(&self) -> impl Iterator<Item = u64> + '_ {
        self.rows_in(Table::Leaves).filter_map(|(key, _)| table::last_u64(key))
    }

    /// When its intent ended, unless that is redacted.
    ///
    /// # Errors
    /// [`Fault`] if the bundle cannot be read.
    pub fn unredacted_since(&self, namespace: NamespaceId) -> Result<Option<LogTime>, Fault> {
        Ok(Intent::decode(namespace, self)?.unredacted_end().map(|leaf| leaf.time))
    }

    pub(crate) fn slices(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.rows.iter().map(|(key, value)| (key.as_slice(), value.as_slice()))
    }

    pub(crate) fn rows_in(&self, kind: Table) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.slices().filter(move |(key, _)| key.get(4) == Some(&(kind as u8)))
    }
}

impl Read for Bundle {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.get_borrowed(key)?.map(Cow::into_owned))
    }

    fn get_borrowed(&self, key: &[u8]) -> Result<Option<Cow<'_, [u8]>>, Fault> {
        Ok(find(&self.rows, key).map(Cow::Borrowed))
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        _ = visit_all(between(&self.rows, from, to), direction, visit);
        Ok(())
    }
}

impl Intent {
    pub(crate) fn decode(namespace: NamespaceId, bundle: &Bundle) -> Result<Self, Fault> {
        let head = state::expect_head(bundle, namespace, bundle.intent)?;
        let content = state::content(bundle, namespace, head.id, head.revision)?;
        let leaves = bundle.rows_in(Table::Leaves).map(|(_, leaf)| decode(leaf, "audit leaf"));
        let trail = leaves.collect::<Result<Vec<Leaf>, _>>()?;
        let rollbacks = trail.iter().filter_map(|leaf| match leaf.body {
            LeafBody::RollbackBegan(rollback) => Some(rollback),
            _ => None,
        });
        let undos = bundle.rows_in(Table::UndosOfWrites).filter_map(|row| table::last_u64(row.0));
        let undone_by = rollbacks.chain(undos.map(IntentId)).collect();
        let mut addresses = Vec::from_iter(Some(head.first_leaf).zip(content.address));
        for (key, row) in bundle.rows_in(Table::LeafDetails) {
            let detail: LeafDetail = decode(row, "audit detail")?;
            addresses.extend(table::last_u64(key).zip(detail.address));
        }
        Ok(Self { head, content, trail, undone_by, addresses })
    }

    pub(crate) fn orders(&self) -> BTreeSet<ExecutionId> {
        let issued = self.trail.iter().filter_map(|leaf| match leaf.body {
            LeafBody::OrderIssued { execution, .. } => Some(execution),
            _ => None,
        });
        issued.collect()
    }

    /// The leaf from which retention counts, unless there is nothing left to erase.
    pub(crate) fn unredacted_end(&self) -> Option<&Leaf> {
        let end = self.trail.iter().find(|leaf| leaf.body.phase().is_some_and(Phase::is_terminal));
        end.filter(|_| self.content.redacted.is_none())
    }
}

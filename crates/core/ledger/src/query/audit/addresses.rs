//! Narrows a search for the entries of a caller's address, by the index of live submits.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use types::NamespaceId;

use crate::forms::Fault;
use crate::forms::audit::Term;
use crate::forms::intents::{CallerAddress, Head};
use crate::query::audit::leaves::{LeafSearch, in_lists, leaf_at};
use crate::query::intents::submits::label_index;
use crate::query::read::{Direction, Read, live};
use crate::query::state::expect_head;

/// Where the submits from one address are in the audit log.
#[derive(Debug)]
pub enum AddressUse {
    /// They created, joined or duplicated these intents.
    Intents(Vec<Head>),
    /// They are too many to list, and begin with this leaf.
    Since(u64),
}

/// Finds the live submits from an address among the leaves before `to`.
pub fn address_use(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    address: CallerAddress,
    to: u64,
) -> Result<AddressUse, Fault> {
    let ledger = live(&ledger);
    let Some(index) = label_index(ledger, namespace)? else {
        return Ok(AddressUse::Intents(Vec::new()));
    };
    let (namespaces, terms) = (&[namespace], &[Term::address(&index, address)]);
    let (order, limit) = (Direction::Ascending, usize::MAX);
    let search = LeafSearch { namespaces, terms, intent: None, from: 0, to, order, limit };
    let (leaves, stopped_at) = in_lists(ledger, namespace, search, &[], None)?;
    if stopped_at.is_some() {
        return Ok(AddressUse::Since(leaves.first().copied().unwrap_or_default()));
    }
    let mut ids = BTreeSet::new();
    for leaf in leaves {
        ids.extend(leaf_at(ledger, leaf)?.0.intent);
    }
    let heads = ids.into_iter().map(|id| expect_head(ledger, namespace, id));
    Ok(AddressUse::Intents(heads.collect::<Result<_, _>>()?))
}

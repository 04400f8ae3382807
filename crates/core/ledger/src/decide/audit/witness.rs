//! Cosigned heads: cosignatures of outside witnesses on a signed head of the audit tree.
//!
//! Witnesses take longer than nodes. So the newest cosigned head has a row of its own, besides the
//! newest signed one. Like heads, cosignatures are no leaves.
//! Invariant: a stored head is one that this tree had, with valid cosignatures, one of each
//! witness, in the order in which a note has them.

use alloc::boxed::Box;

use types::limits::WITNESSES_MAX;

use crate::decide::audit::checkpoint::{done, root_of};
use crate::decide::transition::Transition;
use crate::forms::audit::{CosignedRow, TreeEvent};
use crate::forms::{Refusal, Reply, Stop, missing};
use crate::query::archive::catalog;
use crate::query::audit::checkpoints::{audit_keys, cosigned};
use crate::query::{Read, state};

/// Witnesses have cosigned a head. Cosignatures of the same head are merged.
///
/// # Errors
/// Refused for a head that this tree never had, or that no key of the cluster has signed. An
/// invalid cosignature is not stored.
pub(crate) fn keep(ledger: &impl Read, command: &CosignedRow) -> Result<Transition, Stop> {
    let CosignedRow { head, witnesses } = command;
    let before = cosigned(ledger)?;
    // The leaves that a sealed head needs may be archived.
    let is_sealed = (1..=catalog::state(ledger)?.sealed_to).contains(&head.size);
    if is_sealed || before.as_ref().is_some_and(|before| before.head.size > head.size) {
        return Ok(Transition::reply(Reply::Done));
    }
    let cluster = state::cluster(ledger)?.ok_or_else(|| missing("the cluster's row"))?;
    let (signer, note) = head.signed(&cluster);
    let mut keys = audit_keys(ledger)?.into_iter();
    let is_signed = keys.any(|key| key.signs(head)) && signer.has_signed(&note);
    if !is_signed || root_of(ledger, head.size)? != Some(head.root) {
        return Err(Refusal::ForeignTree { size: head.size }.into());
    }
    let before = before.filter(|before| before.head.size == head.size);
    let mut kept = before.map(|before| before.witnesses).unwrap_or_default();
    let held = witnesses.iter().take(WITNESSES_MAX).filter(|one| one.holds(&note, &signer.name));
    for one in held {
        match kept.binary_search_by(|other| other.place().cmp(&one.place())) {
            Ok(at) => kept[at] = one.clone(),
            Err(at) if kept.len() < WITNESSES_MAX => kept.insert(at, one.clone()),
            Err(_) => {}
        }
    }
    if kept.is_empty() {
        return Ok(Transition::reply(Reply::Done));
    }
    let row = CosignedRow { head: head.clone(), witnesses: kept };
    Ok(done(Reply::Done, TreeEvent::Cosigned(Box::new(row))))
}

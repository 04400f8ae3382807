//! Ordered execution: where a destination asks for it, intents with the same key are carried out
//! serially, in the order of the log.
//!
//! Those that policy or people have allowed wait in a list of their key; the one that is running,
//! or in doubt, has the key's turn until it ends.
//! Invariant: of one key at most one intent has the turn.

use types::codec::{decode, encode};
use types::{Digest, Feature, IntentId, NamespaceId, Phase};

use crate::query::state;
use crate::read::{Direction, Fault, Read};
use crate::record::Recorder;
use crate::reply::Effect;
use crate::rows::Head;
use crate::table;

/// The intent that must run before this one; `None` if it is its turn.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn before_it(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let Some(key) = head.order_key else { return Ok(None) };
    let other = |id: &IntentId| *id != head.id;
    if let Some(running) = running(ledger, namespace, &key)? {
        return Ok(Some(running).filter(other));
    }
    let (from, to) = (table::turn(namespace, &key, None), table::turn_end(namespace, &key));
    let mut first = None;
    ledger.scan(&from, &to, Direction::Ascending, &mut |_, bytes| {
        first = Some(decode::<IntentId>(bytes, "turn"));
        state::go_on(false)
    })?;
    // The list has only intents that run without a request.
    Ok(first.transpose()?.filter(|first| head.runs_by.is_some() && other(first)))
}

/// The intent that has the turn of a key.
pub(crate) fn running(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    key: &Digest,
) -> Result<Option<IntentId>, Fault> {
    match ledger.get(&table::turn_taken(namespace, key))? {
        Some(bytes) => Ok(Some(decode(&bytes, "turn")?)),
        None => Ok(None),
    }
}

impl<R: Read> Recorder<R> {
    /// An intent is running from now on, or its look-ups are being read for that.
    pub(crate) fn take_turn(&mut self, namespace: NamespaceId, head: &Head) {
        if let Some(key) = &head.order_key {
            self.ledger.put(table::turn_taken(namespace, key), encode(&head.id));
        }
    }

    /// An intent changes its phase: it waits for its turn, keeps it or releases it.
    pub(crate) fn change_turn(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
        phase: Phase,
    ) -> Result<(), Fault> {
        let Some(key) = &head.order_key else { return Ok(()) };
        // A restore puts intents in doubt that have not had their turn here.
        let is_restored = (head.phase, phase) == (Phase::Allowed, Phase::InDoubt)
            && state::has_feature(&self.ledger, Feature::ReleaseChecks)?;
        let waits = (phase == Phase::Allowed || is_restored) && head.runs_by.is_some();
        self.set_waiting(namespace, head, waits);
        let is_on_its_way = matches!(phase, Phase::Claimed | Phase::InDoubt);
        if !is_on_its_way && running(&self.ledger, namespace, key)? == Some(head.id) {
            self.ledger.delete(table::turn_taken(namespace, key));
        }
        Ok(())
    }

    /// Adds an intent to the list of its key, where later intents wait behind it, or removes it.
    pub(crate) fn set_waiting(&mut self, namespace: NamespaceId, head: &Head, waits: bool) {
        let Some(key) = &head.order_key else { return };
        let place = table::turn(namespace, key, Some(head.first_leaf));
        if waits {
            self.ledger.put(place, encode(&head.id));
        } else {
            self.ledger.delete(place);
        }
        // The next intent of the key may have its turn now.
        self.effects.push(Effect::WorkChanged(namespace, head.id));
    }
}

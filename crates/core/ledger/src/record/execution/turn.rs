//! Ordered execution: where a destination asks for it, intents with the same key are carried out
//! serially, in the order of the log.
//!
//! Those that policy or people have allowed wait in a list of their key; the one that is running,
//! or in doubt, has the key's turn until it ends.
//! Invariant: of one key at most one intent has the turn.

use types::codec::encode;
use types::{Feature, NamespaceId, Phase};

use crate::forms::intents::Head;
use crate::forms::{Effect, Fault, table};
use crate::query::execution::holdups::running;
use crate::query::undo::rollbacks::{restored_by, turn_key};
use crate::query::{Read, state};
use crate::record::Recorder;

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
        let keeps_place = (head.phase, phase) == (Phase::InDoubt, Phase::InDoubt)
            && state::has_feature(&self.ledger, Feature::RestoredQueues)?
            && self.ledger.get(&table::turn(namespace, key, Some(head.first_leaf)))?.is_some();
        let waits =
            keeps_place || ((phase == Phase::Allowed || is_restored) && head.runs_by.is_some());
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

    /// Records a claimed intent as the latest guarded rollback of its resource, if it is one.
    pub(crate) fn begin_restore(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<(), Fault> {
        let content = state::shared_content(&self.ledger, namespace, head)?;
        if restored_by(&self.ledger, namespace, &content.proposal)?.is_some() {
            let key = table::turn_taken(namespace, &turn_key(&content.proposal));
            self.ledger.put(key, encode(&head.id));
        }
        Ok(())
    }
}

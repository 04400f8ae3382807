//! Recording legal holds: placed, and lifted.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;

use types::codec::encode;
use types::{LegalHoldId, NamespaceId, Salt, Stamp};

use crate::forms::audit::{LeafBody, LeafDetail, LeafRetention};
use crate::forms::retention::{Ends, Justification, LegalHold};
use crate::forms::{Fault, table};
use crate::query::{Read, retention};
use crate::record::Recorder;
use crate::record::retention::redactions::said;

impl<R: Read> Recorder<R> {
    pub(crate) fn hold_placed(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        hold: &LegalHold,
        salt: Salt,
    ) -> Result<(), Fault> {
        self.ledger.put(table::legal_hold(namespace, hold.id), encode(hold));
        let body = LeafBody::Retention(Box::new(LeafRetention::HoldPlaced {
            hold: hold.id,
            scope: hold.scope.clone(),
            reason: salt.commit(hold.reason.as_bytes()),
        }));
        let detail = LeafDetail {
            actor_name: Some(hold.name.clone()),
            reason: Some(hold.reason.clone()),
            salt: Some(salt),
            ..LeafDetail::default()
        };
        // A hold on a single intent is in its trail.
        self.leaf(stamp, namespace, Some(hold.by), hold.scope.intent, body, &detail)
    }

    pub(crate) fn hold_lifted(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        hold: &LegalHold,
        by: &Justification,
    ) -> Result<(), Fault> {
        self.ledger.delete(table::legal_hold(namespace, hold.id));
        let reason = by.salt.commit(by.reason.as_bytes());
        let body = LeafRetention::HoldLifted { hold: hold.id, reason };
        let body = LeafBody::Retention(Box::new(body));
        let detail = said(Some(by));
        self.leaf(stamp, namespace, Some(by.agent), hold.scope.intent, body, &detail)?;
        match hold.kept {
            Some(kept) => self.look_back(stamp.time, namespace, kept),
            None => Ok(()),
        }
    }

    /// Each hold knows what to scan again once it is lifted.
    pub(crate) fn holds_kept(
        &mut self,
        namespace: NamespaceId,
        kept: &BTreeMap<LegalHoldId, Ends>,
    ) -> Result<(), Fault> {
        for (id, ends) in kept {
            if let Some(hold) = retention::legal_hold(&self.ledger, namespace, *id)? {
                let hold = LegalHold { kept: Some(ends.with(hold.kept)), ..hold };
                self.ledger.put(table::legal_hold(namespace, *id), encode(&hold));
            }
        }
        Ok(())
    }
}

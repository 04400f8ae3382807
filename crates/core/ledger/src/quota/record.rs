//! Recording quotas, their use, and the counts of rate limits.

use alloc::boxed::Box;

use types::codec::encode;
use types::{NamespaceId, Stamp};

use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::quota::forms::QuotaEvent;
use crate::quota::keys::{count_key, quota_key, use_key};
use crate::quota::rates::Counted;
use crate::quota::{set_for, used_today};
use crate::read::{Fault, Read};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_quota(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &QuotaEvent,
    ) -> Result<(), Fault> {
        match event {
            QuotaEvent::Set(row, by) => {
                let key = quota_key(namespace, &row.subject);
                if row.quota.is_empty() {
                    self.ledger.delete(key);
                    self.count(count_key(namespace), -1)?;
                } else {
                    if set_for(&self.ledger, namespace, &row.subject)?.is_empty() {
                        self.count(count_key(namespace), 1)?;
                    }
                    self.ledger.put(key, encode(row));
                }
                let body = LeafBody::QuotaSet(Box::new(row.clone()));
                self.leaf(stamp, namespace, Some(*by), None, body, &LeafDetail::default())?;
            }
            QuotaEvent::Used(subjects, bytes) => {
                for subject in subjects {
                    let mut used = used_today(&self.ledger, namespace, subject, stamp.time)?;
                    used.intents = used.intents.saturating_add(1);
                    used.stored_bytes = used.stored_bytes.saturating_add(*bytes);
                    self.ledger.put(use_key(namespace, subject), encode(&used));
                }
            }
            QuotaEvent::Counted(agent, scopes) => {
                for scope in scopes {
                    Counted::of(namespace, scope, *agent).add(&mut self.ledger, stamp.time)?;
                }
            }
        }
        Ok(())
    }
}

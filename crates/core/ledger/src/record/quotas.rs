//! Recording quotas, their use, and the counts of rate limits.

use alloc::boxed::Box;

use types::codec::encode;
use types::{LogTime, NamespaceId, Stamp};

use crate::forms::Fault;
use crate::forms::audit::{LeafBody, LeafDetail};
use crate::forms::quotas::{QuotaEvent, count_key, quota_key, use_key};
use crate::forms::retention::DAY_MS;
use crate::query::Read;
use crate::query::quotas::{Counted, set_for, used_today};
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    /// Adds the time of an intent. Times older than a day are deleted, faster than new ones come.
    pub(crate) fn add_rate(&mut self, counted: &Counted, now: LogTime) -> Result<(), Fault> {
        let ledger = &mut self.ledger;
        let (mut first, next) = counted.range(ledger)?;
        for _ in 0..2 {
            if counted.time(ledger, first)?.is_some_and(|time| now.since_ms(time) > DAY_MS) {
                ledger.delete(counted.key(first));
                first = first.saturating_add(1);
            }
        }
        ledger.put(counted.key(next), encode(&now));
        ledger.put(&counted.0, encode(&(first, next.saturating_add(1))));
        Ok(())
    }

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
                    self.add_rate(&Counted::of(namespace, scope, *agent), stamp.time)?;
                }
            }
        }
        Ok(())
    }
}

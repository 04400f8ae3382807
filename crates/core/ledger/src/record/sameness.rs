//! Removals: deadlines at which a tick deletes a dedup window or a request key without reading it.
//!
//! These rows have random keys, so in a large state reading one costs more than all the rest of its
//! expiry. A row with a removal states that time, and nothing else on the schedule deletes it.
//! Whoever replaces or deletes such a row marks the time as *changed*. The tick then reads the rows
//! that are due at that time, and deletes only those that still state it.
//!
//! Invariant: a removal at a time that is not marked finds the row that it was scheduled for.

use types::{Digest, Feature, LogTime, NamespaceId};

use crate::forms::Fault;
use crate::forms::sameness::{RequestKeyRow, StoredAnswer, WindowRow};
use crate::forms::table::due::{DueKind, Removal, changed_mark};
use crate::forms::table::inline;
use crate::query::sameness::keys;
use crate::query::sameness::windows::window;
use crate::query::{Read, state};
use crate::record::Recorder;

/// A key outlasts the end of its intent. Most intents end within this many milliseconds.
const USUAL_END_MS: u64 = 60_000;

impl<R: Read> Recorder<R> {
    /// Writes a dedup window, and puts its end on the schedule.
    pub(crate) fn put_window(
        &mut self,
        now: LogTime,
        namespace: NamespaceId,
        fingerprint: &Digest,
        row: &WindowRow,
    ) -> Result<(), Fault> {
        let has_removals = self.cancel_window_removal(namespace, fingerprint)?;
        let removed_at = row.ends_at.filter(|ends_at| has_removals && now < *ends_at);
        if let Some(at) = removed_at {
            self.schedule.add_removal(namespace, Removal::Window(*fingerprint), at, None);
        } else if let Some(ends_at) = row.ends_at {
            // Never before the time up to which the schedule was processed.
            self.schedule.add(ends_at.max(now), namespace, DueKind::WindowEnd, &fingerprint.0);
        }
        let row = WindowRow { removed_at, ..*row };
        self.ledger.put_encoded(inline::window(namespace, fingerprint), &row);
        Ok(())
    }

    /// Deletes a dedup window before its end.
    pub(crate) fn release_window(
        &mut self,
        namespace: NamespaceId,
        fingerprint: &Digest,
    ) -> Result<(), Fault> {
        self.cancel_window_removal(namespace, fingerprint)?;
        self.ledger.delete(inline::window(namespace, fingerprint));
        Ok(())
    }

    /// Puts the end of a new request key on the schedule, and returns the row to store.
    pub(crate) fn schedule_request_key(
        &mut self,
        namespace: NamespaceId,
        digest: Digest,
        row: RequestKeyRow,
        replaced: Option<&RequestKeyRow>,
    ) -> Result<RequestKeyRow, Fault> {
        let removal = Removal::Key(digest);
        self.cancel_removal(namespace, removal, replaced.and_then(|old| old.removed_at));
        match row.answer {
            StoredAnswer::Submitted(intent) if self.has_removals()? => {
                let at = row.kept_until.plus_ms(USUAL_END_MS);
                self.schedule.add_removal(namespace, removal, at, Some(intent));
                Ok(RequestKeyRow { removed_at: Some(at), ..row })
            }
            _ => {
                self.schedule.add(row.kept_until, namespace, DueKind::RequestKey, &digest.0);
                Ok(row)
            }
        }
    }

    /// A request key has outlasted its removal, and is on the schedule as one that is read.
    pub(crate) fn keep_request_key(
        &mut self,
        namespace: NamespaceId,
        digest: &Digest,
    ) -> Result<(), Fault> {
        let row = keys::stored_row(&self.ledger, namespace, digest)?;
        if let Some(row) = row.filter(|row| row.removed_at.is_some()) {
            let row = RequestKeyRow { removed_at: None, ..row };
            self.ledger.put_encoded(inline::request_key(namespace, digest), &row);
        }
        Ok(())
    }

    /// Returns whether the cluster has removals.
    fn cancel_window_removal(
        &mut self,
        namespace: NamespaceId,
        fingerprint: &Digest,
    ) -> Result<bool, Fault> {
        if !self.has_removals()? {
            return Ok(false);
        }
        let at = window(&self.ledger, namespace, fingerprint)?.and_then(|old| old.removed_at);
        self.cancel_removal(namespace, Removal::Window(*fingerprint), at);
        Ok(true)
    }

    fn cancel_removal(&mut self, namespace: NamespaceId, removal: Removal, at: Option<LogTime>) {
        // A removal of the running entry is not stored yet, and can still be dropped.
        if let Some(at) = at.filter(|_| !self.schedule.drop_removal(namespace, removal)) {
            self.ledger.put(changed_mark(at, namespace), [0]);
        }
    }

    fn has_removals(&self) -> Result<bool, Fault> {
        state::has_feature(&self.ledger, Feature::Removals)
    }
}

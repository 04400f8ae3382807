//! Applies the commands of the archive.
//!
//! Each names the state that it was prepared from. So a repeated command, one of a former leader,
//! and one whose intents have changed during the upload are all refused as outdated.

use alloc::vec::Vec;

use failpoints::Bug;
use types::codec::decode;
use types::{Digest, Feature, IntentId, LogTime, Stamp};

use crate::decide::archive::indexes::Indexes;
use crate::decide::archive::recall::recall;
use crate::decide::transition::Transition;
use crate::forms::Fault;
use crate::forms::archive::{
    ArchiveCommand, ArchiveEvent, ArchiveState, AuditSegment, Bundle, IntentSegment,
    SEAL_ALIGNMENT, retired_key,
};
use crate::forms::intents::ContentRow;
use crate::forms::table::{self, Meta, Table};
use crate::query::archive::bundle::{self, Intent};
use crate::query::archive::catalog::{self, intent_segment, intent_segments};
use crate::query::archive::collect::collect;
use crate::query::archive::pins::{Pins, is_permanent};
use crate::query::archive::scans::scan_numbers;
use crate::query::audit::checkpoints::checkpoint;
use crate::query::{Read, state};

/// Runs a command. Its only refusal is [`crate::forms::Refusal::ArchiveOutdated`].
pub(crate) fn run(
    ledger: &dyn Read,
    stamp: Stamp,
    command: &ArchiveCommand,
) -> Result<Transition, Fault> {
    if !state::has_feature(ledger, Feature::Archive)? {
        return Ok(ArchiveEvent::outdated(false));
    }
    let mut event = ArchiveEvent::default();
    match command {
        ArchiveCommand::Seal { step, segment, order_slots } => {
            seal(ledger, *step, segment, order_slots)
        }
        ArchiveCommand::Move { step, segment, intents, digest } => {
            Move { ledger, step: *step, segment, ids: intents, digest: *digest }.run(stamp)
        }
        ArchiveCommand::Recall { namespace, last, object, bundles } => {
            let segment = intent_segment(ledger, *namespace, *last)?;
            match segment.filter(|one| one.object.as_ref().map(|one| one.hash) == Some(*object)) {
                Some(segment) => recall(ledger, segment, bundles),
                None => Ok(ArchiveEvent::outdated(!can_stay_in_log(ledger, command)?)),
            }
        }
        ArchiveCommand::Exported { to } => {
            let before = catalog::state(ledger)?;
            if !(before.exported_to..=before.sealed_to).contains(to) {
                return Ok(ArchiveEvent::outdated(false));
            }
            event.put(table::meta(Meta::Archive), &ArchiveState { exported_to: *to, ..before });
            Ok(event.done())
        }
        ArchiveCommand::Forget { retired } => {
            retired.iter().for_each(|index| event.delete(retired_key(*index)));
            Ok(event.done())
        }
    }
}

/// Whether a command is known to have no redacted text, and no key that has been dropped.
pub(crate) fn can_stay_in_log(ledger: &dyn Read, command: &ArchiveCommand) -> Result<bool, Fault> {
    match command {
        ArchiveCommand::Move { segment, .. } => has_current_object(ledger, segment),
        ArchiveCommand::Recall { namespace, bundles, .. } => {
            for bundle in bundles {
                match state::head(ledger, *namespace, bundle.intent)? {
                    Some(head) if !state::is_redacted(ledger, *namespace, &head)? => {}
                    _ => return Ok(false),
                }
            }
            Ok(true)
        }
        ArchiveCommand::Seal { .. }
        | ArchiveCommand::Exported { .. }
        | ArchiveCommand::Forget { .. } => Ok(true),
    }
}

fn seal(
    ledger: &dyn Read,
    step: u64,
    segment: &AuditSegment,
    order_slots: &[u64],
) -> Result<Transition, Fault> {
    let before = catalog::state(ledger)?;
    // The newest signed leaf stays live, so that checkpoints and restores need no archive.
    let is_next = (step, segment.from) == (before.step, before.sealed_to)
        && segment.from < segment.end
        && segment.end.is_multiple_of(SEAL_ALIGNMENT)
        && checkpoint(ledger)?.is_some_and(|signed| segment.end < signed.size);
    if !is_next {
        return Ok(ArchiveEvent::outdated(false));
    }
    let mut event = ArchiveEvent::default();
    event.put(segment.key(), segment);
    order_slots.iter().for_each(|slot| event.put_empty(segment.key_in_slot(*slot)));
    let live_since = Some(segment.last_time.plus_ms(1));
    let after = ArchiveState { step: step + 1, sealed_to: segment.end, live_since, ..before };
    event.put(table::meta(Meta::Archive), &after);
    Ok(event.done())
}

/// See [`ArchiveCommand::Move`].
struct Move<'a> {
    ledger: &'a dyn Read,
    step: u64,
    segment: &'a IntentSegment,
    ids: &'a [IntentId],
    digest: Digest,
}

impl Move<'_> {
    fn run(&self, stamp: Stamp) -> Result<Transition, Fault> {
        let Self { ledger, step, segment, ids, .. } = *self;
        let IntentSegment { namespace, first, last, version, .. } = *segment;
        let before = catalog::state(ledger)?;
        let old = intent_segments(ledger, namespace, first, 1)?.pop();
        let fits = match &old {
            Some(old) => (old.first, old.last, old.version) == (first, last, version),
            None => version == 0 && first <= last && is_permanent(ledger, namespace)?,
        };
        // A replaced object is listed under the index of the entry, so an entry replaces only one.
        if !fits || step != before.step || ledger.get(&retired_key(stamp.index))?.is_some() {
            return self.refuse();
        }
        let Some(mut event) = self.drop_intents(stamp.time)? else { return self.refuse() };

        if let Some(old) = old {
            if old.has_stale_copies {
                event.delete(old.stale_key());
                event.needs_erasure = self.has_redacted_intent()?;
            }
            if let Some(object) = old.object.filter(|old| Some(old) != segment.object.as_ref()) {
                event.put(retired_key(stamp.index), &(stamp.index, stamp.time, object.name));
            }
        }
        let row =
            IntentSegment { version: version + 1, has_stale_copies: false, ..segment.clone() };
        event.put(row.key(), &row);
        let after = ArchiveState {
            step: step + 1,
            moved: before.moved.saturating_add(ids.len() as u64),
            highest_id: before.highest_id.max(ids.last().copied()),
            ..before
        };
        event.put(table::meta(Meta::Archive), &after);
        Ok(event.done())
    }

    /// Deletes the rows of the intents. Returns `None` if one of them has changed or must stay.
    fn drop_intents(&self, now: LogTime) -> Result<Option<ArchiveEvent>, Fault> {
        let Self { ledger, segment, ids, .. } = *self;
        let (namespace, mut event) = (segment.namespace, ArchiveEvent::default());
        if ids.is_empty() {
            return Ok(Some(event));
        }
        let range = segment.first.0..=segment.last.0;
        let mut found =
            collect(ledger, namespace, &range, |head| ids.binary_search(&head.id).is_ok())?;
        let ignores_changes = Bug::ArchiveIgnoresDigest.is_planted();
        if !ignores_changes {
            found = Pins::read(ledger, namespace, now)?.unpinned(found)?;
        }
        let (bundles, intents): (Vec<Bundle>, Vec<Intent>) = found.into_iter().unzip();
        let is_stored = segment.object.is_some()
            && bundles.iter().map(|bundle| &bundle.intent).eq(ids)
            && (ignores_changes || bundle::digest(&bundles) == self.digest);
        if !is_stored {
            return Ok(None);
        }
        Indexes { ledger, namespace, event: &mut event }.remove(&intents)?;
        for (key, _) in bundles.into_iter().flat_map(|bundle| bundle.rows) {
            event.delete(key.into());
        }
        Ok(Some(event))
    }

    /// The command has the key of its object, and may arrive after a redaction has purged the log.
    fn refuse(&self) -> Result<Transition, Fault> {
        let is_orphan = !has_current_object(self.ledger, self.segment)?;
        Ok(ArchiveEvent::outdated(is_orphan && self.has_redacted_intent()?))
    }

    fn has_redacted_intent(&self) -> Result<bool, Fault> {
        let IntentSegment { namespace, first, last, .. } = *self.segment;
        let mut is_redacted = false;
        scan_numbers(self.ledger, namespace, Table::Contents, &(first.0..=last.0), |_, _, row| {
            is_redacted = decode::<ContentRow>(row, "content")?.content.redacted.is_some();
            Ok(!is_redacted)
        })?;
        Ok(is_redacted)
    }
}

/// Whether the catalog has the segment's object, if it has any.
fn has_current_object(ledger: &dyn Read, segment: &IntentSegment) -> Result<bool, Fault> {
    let current = intent_segment(ledger, segment.namespace, segment.last)?;
    Ok(segment.object.is_none() || current.is_some_and(|row| row.object == segment.object))
}

//! The earlier writes of a run, as the ledger has them.

use std::collections::{BTreeSet, HashSet};

use calls::{Gate, Listed, Listing, Phase, Sent, Starts};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use payloads::http::{has_diverged, lasting_digest, lasting_metadata};
use payloads::json::canonical;
use serde_json::Value;
use types::Digest;

use super::after_errors::{Errors, PastWrite, after_errors};
use super::attempt::{Entry, State};
use super::starts::cannot_resume;
use crate::answer::Refusal;
use crate::limits::{JOURNAL_READS_MAX, RESUME_DAYS, RUN_INTENTS_MAX};

/// Equal for the writes that the ledger takes for one request when it joins them.
pub(crate) fn identity(resource: &str, action: &str, metadata: &Value, payload: &Value) -> Digest {
    let content = lasting_digest(payload, metadata)
        .unwrap_or_else(|| Digest::of(canonical(payload).as_bytes()));
    let place = lasting_metadata(metadata).unwrap_or_else(|| canonical(metadata));
    Digest::of_parts(&[resource.as_bytes(), action.as_bytes(), place.as_bytes(), &content.0])
}

/// The earlier writes of a run, oldest first.
pub(super) struct Journal {
    pub(super) entries: Vec<Entry>,
    /// The writes that the latest start has made after an error, and those of a failed start that
    /// a later one has left out. They may take back others.
    pub(super) after_errors: Vec<Listed>,
}

/// Lists the intents of a run. Returns `None` if there are too many.
pub(super) async fn list(
    gate: &Gate,
    run: &str,
    starts: Option<&Starts>,
) -> Result<Option<Listing>, client::Error> {
    gate.run(run, starts.map(|starts| starts.agent.as_str()), RUN_INTENTS_MAX).await
}

/// The intents of a listing, which is refused if it may lack some.
pub(super) fn require_complete(
    listing: Option<Listing>,
    starts: Option<&Starts>,
    is_job: bool,
) -> Result<Vec<Listed>, Refusal> {
    let refuse = |why: &str| {
        cannot_resume(&format!(
            "{why}. Check what it has written, and do the rest under a new name"
        ))
    };
    let Listing { intents, live_since_ms } =
        listing.ok_or_else(|| refuse(&format!("it has more than {RUN_INTENTS_MAX} writes")))?;
    if intents.first().is_some_and(|first| first.age.as_secs() > RESUME_DAYS * 24 * 60 * 60) {
        return Err(refuse(&format!("its first write is over {RESUME_DAYS} days old")));
    }
    if starts.is_some_and(|starts| starts.is_erased) {
        return Err(refuse("one of its writes was erased"));
    }
    let created_ms = starts.and_then(|starts| starts.created_ms);
    if is_job && created_ms.is_some() && created_ms < live_since_ms {
        return Err(refuse("its earlier writes may have moved to the archive"));
    }
    Ok(intents)
}

/// Whether the next start needs its user to accept any writes that followed an error.
pub(super) fn needs_acceptance(starts: Option<&Starts>, is_job: bool) -> bool {
    is_job || starts.is_some_and(|starts| starts.has_unfinished)
}

/// Reads the proxy's writes among the intents of a run.
pub(super) async fn read(
    gate: &Gate,
    listed: Vec<Listed>,
    starts: Option<&Starts>,
    is_job: bool,
) -> Result<Journal, Refusal> {
    let reads = stream::iter(listed).map(|row| async move {
        let sent = gate.sent(&row.id).await?;
        Ok::<_, client::Error>(sent.and_then(entry).map(|(entry, past)| (row, entry, past)))
    });
    let found: Vec<_> = reads.buffered(JOURNAL_READS_MAX).try_collect().await?;
    let (rows, mut entries, past): (Vec<_>, Vec<_>, Vec<_>) = found.into_iter().flatten().collect();
    if is_job && let Some(at) = past.iter().position(|write| write.phase == Phase::Undone) {
        let id = &rows[at].id;
        let why = format!("its write {id} was undone. To do the job again, give it a new name");
        return Err(cannot_resume(&why));
    }
    if let Some(accepted_ms) = starts.and_then(|starts| starts.accepted_ms) {
        for at in after_errors(&past, Errors::ALL) {
            entries[at].is_accepted = past[at].created_ms <= accepted_ms;
        }
    }
    let was_job = starts.is_some_and(|starts| starts.is_job);
    let since_ms = starts.and_then(|starts| starts.began_ms).unwrap_or_default();
    let errors = Errors { since_ms, holds: !was_job, failures: was_job || is_job };
    let mut found = BTreeSet::from_iter(after_errors(&past, errors));
    if let Some(Starts { failed_ms: Some(failed_ms), left_out_from_ms, optional_ms, .. }) = starts {
        for (at, (entry, write)) in entries.iter_mut().zip(&past).enumerate() {
            let ms = write.created_ms;
            if !write.has_effect || ms > *failed_ms {
                continue;
            }
            entry.is_accepted |= optional_ms.is_some_and(|(from, to)| (from..=to).contains(&ms));
            entry.suspect_ms = is_job.then_some(ms);
            if !entry.is_accepted && left_out_from_ms.is_some_and(|from| from <= ms) {
                found.insert(at);
            }
        }
    }
    let after_errors = found.into_iter().map(|at| rows[at].clone()).collect();
    Ok(Journal { entries, after_errors })
}

impl Journal {
    /// Lets the script leave out the writes that followed an error.
    pub(super) fn accept(&mut self) {
        let ids: HashSet<_> = self.after_errors.iter().map(|row| &row.id).collect();
        for entry in &mut self.entries {
            entry.is_accepted |= ids.contains(&entry.id);
        }
    }
}

fn entry(sent: Sent) -> Option<(Entry, PastWrite)> {
    let Sent { intent, action, arguments, created_ms, changed_ms } = sent;
    let http = intent.origin.get("http")?;
    let state = match intent.phase {
        Phase::Held | Phase::Allowed => State::Waiting,
        Phase::Failed if intent.changed_nothing => State::Refused,
        Phase::Blocked | Phase::Rejected | Phase::Cancelled => State::Stopped,
        Phase::Expired => State::Expired,
        _ => State::Started,
    };
    let identity = identity(&intent.tool, &action, &intent.origin, &arguments);
    let past = PastWrite {
        identity,
        phase: intent.phase,
        has_effect: state == State::Started,
        is_reviewed: intent.is_reviewed,
        created_ms,
        changed_ms,
    };
    let entry = Entry {
        identity,
        state,
        has_diverged: has_diverged(&intent.origin),
        // Git sends no push for refs that are up to date.
        may_be_skipped: http["format"] == "git",
        is_accepted: false,
        suspect_ms: None,
        id: intent.id,
    };
    Some((entry, past))
}

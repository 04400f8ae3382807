//! The earlier writes of a run, as the ledger has them.

use calls::{Gate, Phase, Sent};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use payloads::http::{DIVERGED, lasting_digest, lasting_metadata};
use payloads::json::canonical;
use serde_json::Value;
use types::Digest;

use super::attempt::{Entry, State};
use super::cannot_resume;
use crate::answer::Refusal;
use crate::limits::{JOURNAL_READS_MAX, RESUME_DAYS, RUN_INTENTS_MAX};

/// Equal for the writes that the ledger takes for one request when it joins them.
pub(crate) fn identity(resource: &str, action: &str, metadata: &Value, payload: &Value) -> Digest {
    let content = lasting_digest(payload, metadata)
        .unwrap_or_else(|| Digest::of(canonical(payload).as_bytes()));
    let place = lasting_metadata(metadata).unwrap_or_else(|| canonical(metadata));
    Digest::of_parts(&[resource.as_bytes(), action.as_bytes(), place.as_bytes(), &content.0])
}

/// The proxy's writes in a run, oldest first.
pub(super) async fn read(gate: &Gate, run: &str) -> Result<Vec<Entry>, Refusal> {
    let listed = gate.run(run, RUN_INTENTS_MAX).await?;
    let listed = listed
        .ok_or_else(|| cannot_resume(&format!("it has more than {RUN_INTENTS_MAX} writes")))?;
    if listed.first().is_some_and(|first| first.age.as_secs() > RESUME_DAYS * 24 * 60 * 60) {
        return Err(cannot_resume(&format!("its first write is over {RESUME_DAYS} days old")));
    }
    let reads = stream::iter(listed).map(|row| async move {
        Ok::<_, client::Error>(gate.sent(&row.id).await?.and_then(entry))
    });
    let entries: Vec<_> = reads.buffered(JOURNAL_READS_MAX).try_collect().await?;
    Ok(entries.into_iter().flatten().collect())
}

fn entry(Sent { intent, action, arguments }: Sent) -> Option<Entry> {
    let http = intent.origin.get("http")?;
    let state = match intent.phase {
        Phase::Held | Phase::Allowed => State::Waiting,
        Phase::Failed if intent.changed_nothing => State::Refused,
        Phase::Blocked | Phase::Rejected | Phase::Cancelled => State::Stopped,
        Phase::Expired => State::Expired,
        _ => State::Started,
    };
    Some(Entry {
        identity: identity(&intent.tool, &action, &intent.origin, &arguments),
        state,
        has_diverged: http[DIVERGED] == true,
        // Git sends no push for refs that are up to date.
        may_be_skipped: http["format"] == "git",
        id: intent.id,
    })
}

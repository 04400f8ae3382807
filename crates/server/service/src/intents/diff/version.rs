//! Which revision and which preview of an intent a diff shows.
//!
//! Invariant: if a preview is no longer stored, the request fails. It never shows other values.

use ledger::forms::intents::Head;
use ledger::forms::previews::PreviewRow;
use ledger::query::{self, Read};
use types::NamespaceId;

use crate::request::call::Call;
use crate::response::problem::Problem;

/// The parameters `revision` and `preview`.
#[derive(Clone, Copy)]
pub(super) enum Version {
    Current,
    /// The last preview of this revision.
    Revision(u64),
    Preview(u64),
}

impl Version {
    pub(super) fn from_call(call: &Call) -> Result<Self, Problem> {
        match (call.query_number("revision")?, call.query_number("preview")?) {
            (None, None) => Ok(Self::Current),
            (Some(number), None) => Ok(Self::Revision(number)),
            (None, Some(number)) => Ok(Self::Preview(number)),
            (Some(_), Some(_)) => {
                Err(Problem::field("preview", "cannot be combined with `revision`"))
            }
        }
    }

    /// The revision and the preview to show; `None` for the current ones.
    pub(super) fn find(
        self,
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<Option<(u32, Option<PreviewRow>)>, Problem> {
        let id = head.id;
        match self {
            Self::Current => Ok(None),
            Self::Revision(number) => {
                let revision = revision_of(head, number)?;
                if revision == head.revision {
                    return Ok(None);
                }
                let mut stored = query::previews(state, namespace, id)?.into_iter();
                let preview = stored.rfind(|row| row.revision == revision);
                let content = query::content(state, namespace, id, revision)?;
                let had_one = content.decision.rows.is_some() && content.redacted.is_none();
                if had_one && preview.is_none() {
                    return Err(not_found(format!(
                        "the preview of revision {revision} of {id} is no longer stored"
                    )));
                }
                Ok(Some((revision, preview)))
            }
            Self::Preview(number) => {
                let stored = query::previews(state, namespace, id)?;
                if let Some(row) = stored.iter().find(|row| u64::from(row.number) == number) {
                    let is_current = query::preview(state, namespace, id)?.as_ref() == Some(row);
                    return Ok((!is_current).then(|| (row.revision, Some(row.clone()))));
                }
                // The diff of a redacted intent says so, and has no values.
                if query::content(state, namespace, id, head.revision)?.redacted.is_some() {
                    return Ok(None);
                }
                let numbers: Vec<_> = stored.iter().map(|row| row.number.to_string()).collect();
                let numbers = if numbers.is_empty() { "none".into() } else { numbers.join(", ") };
                Err(not_found(format!("{id} has no preview {number}; stored previews: {numbers}")))
            }
        }
    }
}

/// The number, if the intent has such a revision.
pub(crate) fn revision_of(head: &Head, number: u64) -> Result<u32, Problem> {
    let Head { id, revision: newest, .. } = head;
    u32::try_from(number).ok().filter(|number| (1..=*newest).contains(number)).ok_or_else(|| {
        Problem::not_found("Revision not found", format!("{id} has revisions 1 to {newest}"))
    })
}

fn not_found(message: String) -> Problem {
    Problem::not_found("Preview not found", message)
}

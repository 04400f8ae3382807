//! Redactions: an admin erases the payload of an intent, and learns where copies remain.
//!
//! Promise: every view of an intent says whether it is redacted, when and by whom.

use api::{RequiredReason, field};
use axum::extract::State;
use ledger::{Redacted, Reply};
use types::Role;

use crate::intents::read::intent_id;
use crate::request::body::JsonBody;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::redaction::redaction_view;
use crate::response::refusals::{refused, unexpected};
use crate::server::state::App;

/// `POST /v1/intents/{id}/redact`.
pub(crate) async fn redact(
    State(app): State<App>,
    mut call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    call.need(Role::may_administer, "redacting an intent needs a key of role admin").await?;
    let id = intent_id(&call, "Intent not found")?;
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let reason = fields.words(field!(RequiredReason, reason))?;
    fields.nothing_else(&[])?;
    let missing =
        || Problem::invalid(field!(RequiredReason, reason), "required; it stays in the audit log");
    let reason = reason.ok_or_else(missing)?;
    let answer = app.gate.redact(&call.caller, id, reason, request_key).await?;
    let (reply, replayed) = answer.unwrapped();
    match reply {
        Reply::Redacted(found) => {
            let view = api::Redacted {
                intent_id: found.intent.to_string(),
                redacted: redaction_view(&found.redaction),
                still_in: still_in(found),
            };
            Ok(Success::ok(&view).committed(&answer).replayed(replayed))
        }
        Reply::Refused(refusal) => {
            Err(refused(refusal).instead_of_unknown("Intent not found").committed(&answer))
        }
        other => Err(unexpected(other)),
    }
}

/// Where unreachable copies of the erased bytes remain, and until when.
fn still_in(found: &Redacted) -> Vec<api::RemainingCopy> {
    let (first, last) = (found.since.0, found.redaction.index.0);
    let log = format!("entries {first} to {last} of the replicated log, on each node");
    let erased = "the node has rewritten its files, within 24 hours if it is running";
    let mut places = vec![
        place("log", &log, erased),
        place("state", "table files of the ledger, on each node", erased),
        place("snapshots", "the snapshots of each node", erased),
        place(
            "backups",
            "every copy of a node's data from before the node has rewritten its files",
            "it is deleted; after restoring one, redact again",
        ),
    ];
    if !found.copies.is_empty() {
        let ids: Vec<String> = found.copies.iter().map(ToString::to_string).collect();
        let what = "payloads of the intent's rollbacks, or of the intent that it rolls back";
        let mut intents = place("intents", what, "they are redacted as well");
        intents.intents = Some(ids);
        places.push(intents);
    }
    places
}

fn place(place: &str, what: &str, until: &str) -> api::RemainingCopy {
    api::RemainingCopy {
        place: place.into(),
        what: what.into(),
        until: until.into(),
        intents: None,
    }
}

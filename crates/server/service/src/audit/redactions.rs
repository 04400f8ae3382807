//! Redactions: an admin erases the payload of an intent, and learns where copies remain.
//!
//! Promise: every view of an intent says whether it is redacted, when and by whom.

use api::RequiredReason;
use gate::Freshness;
use ledger::forms::Reply;
use ledger::forms::retention::Redacted;
use ledger::query::archive;
use types::Role;

use crate::access::permission::{Permission, Scope};
use crate::intents::read::intent_id;
use crate::operation::{Operation, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::members::required_reason;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::redaction::redaction_view;
use crate::response::refusals::{refused, unexpected};

const REDACT: Permission =
    Permission::role(Role::may_administer, "redacting an intent needs a key of role admin")
        .on(Scope::IntentExistence);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("redactIntent", "/v1/intents/{id}/redact", REDACT, redact)
            .summary("Erase the payload of an intent"),
    ]
}

async fn redact(call: Authed, body: Json<RequiredReason>) -> Answered<api::Redacted> {
    let id = intent_id(&call, "Intent not found")?;
    let request_key = request_key(&call, &body.0)?;
    let reason = required_reason(body.read(&[])?.reason)?;
    let answer = call.app.gate.redact(&call.caller, id, reason, request_key).await?;
    match answer.unwrapped().0 {
        Reply::Redacted(found) => {
            let namespace = call.namespace();
            let read = call.app.gate.read(Freshness::LOCAL, |state, _| {
                Ok(archive::intent_segment(state, namespace, id)?.is_some())
            });
            let (may_be_in_archive, _) = read.await?;
            let view = api::Redacted {
                intent_id: found.intent.to_string(),
                redacted: redaction_view(&found.redaction),
                still_in: still_in(found, may_be_in_archive),
            };
            Ok(Answer::ok(&view).committed(&answer))
        }
        Reply::Refused(refusal) => {
            Err(refused(refusal).instead_of_unknown("Intent not found").committed(&answer))
        }
        other => Err(unexpected(other)),
    }
}

/// Where unreachable copies of the erased bytes remain, and until when.
fn still_in(found: &Redacted, may_be_in_archive: bool) -> Vec<api::RemainingCopy> {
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
    if may_be_in_archive {
        let until = "the leader has rewritten the segment, and no node or backup has its old key";
        places.push(place("archive", "an encrypted segment in the archive's bucket", until));
    }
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

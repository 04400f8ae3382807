//! Revisions: a reviewer replaces the payload of a held intent; every revision stays readable.
//!
//! Invariant: `dry_run` changes nothing, and a revision decides nothing.

use api::field;
use api::legacy::aliases::{OF_REVISIONS, REVISED_RECORD_COUNT};
use gate::{ErrorCode, Freshness, ReviseRequest};
use ledger::forms::intents::{Content, RevisionFault};
use ledger::forms::previews::PreviewRow;
use ledger::forms::{Refusal, Reply};
use ledger::query;
use payloads::Payload;
use payloads::http::Encoding;
use serde_json::{Map, Value};
use types::limits::RECORD_COUNT_CLAIM_MAX;
use types::{IntentId, Phase, Role};

use crate::access::permission::{Permission, Scope};
use crate::access::reader::Revision;
use crate::approvals::decide::parse_digest;
use crate::compat::spellings::respell_by;
use crate::intents::detail::payload_value;
use crate::intents::diff;
use crate::intents::payload_changes::{changes_between, stored_value};
use crate::intents::read::intent_id;
use crate::intents::submit::take_payload;
use crate::intents::view::reason_views;
use crate::operation::{Operation, READ, get, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::redaction::redaction_view;
use crate::response::refusals::not_accepted;

const UNKNOWN: &str = "Intent not found";

const REVISE: Permission =
    Permission::role(Role::may_decide, "revising needs a key of role reviewer or admin")
        .on(Scope::IntentContent);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get(
            "getRevision",
            "/v1/intents/{id}/revisions/{revision}",
            Permission::READ_INTENT,
            revision,
        )
        .summary("Read a payload revision")
        .query(READ)
        .section("Intents"),
        post("reviseIntent", "/v1/intents/{id}/revise", REVISE, revise)
            .summary("Replace the payload of a held intent")
            .or::<api::PayloadChanges>(200),
    ]
}

async fn revise(call: Authed, Json(body, _): Json<api::ReviseRequest>) -> Answered<api::Revised> {
    let intent = intent_id(&call, UNKNOWN)?;
    let (request_key, body_bytes) = (request_key(&call, &body)?, body.bytes);
    let mut fields = Fields::of(body.value);
    respell_by(&mut fields, &OF_REVISIONS)?;
    let payload =
        take_payload(&mut fields, field!(api::ReviseRequest, payload), body.dense_payload);
    let digest = fields.words(field!(api::ReviseRequest, digest))?.map(|text| parse_digest(&text));
    let reason = fields.words(field!(api::ReviseRequest, reason))?;
    let record_count = fields.whole(REVISED_RECORD_COUNT, RECORD_COUNT_CLAIM_MAX)?;
    let is_dry_run = fields.flag(field!(api::ReviseRequest, dry_run))?;
    fields.nothing_else(&[])?;
    let missing = || {
        Problem::invalid(field!(api::ReviseRequest, payload), "required: the complete new payload")
    };
    let payload = payload.ok_or_else(missing)?;
    require_sendable(&call, intent, &payload, body_bytes).await?;
    if is_dry_run {
        return dry_run(&call, intent, payload, body_bytes).await.map(Answer::alternative);
    }
    let request =
        ReviseRequest { intent, digest, payload, record_count, reason, request_key, body_bytes };
    let (answer, correction) = call.app.gate.revise(&call.caller, request).await?;
    if let Some(correction) = correction
        && let Reply::Refused(Refusal::NotRevised { why: RevisionFault::Blocked(_), .. }) =
            answer.unwrapped().0
    {
        let message = format!("{intent} was not revised. {correction}");
        return Err(Problem::new(ErrorCode::NotRevised, message).committed(&answer));
    }
    let Reply::Revised(open) = answer.unwrapped().0 else { return Err(not_accepted(&answer)) };
    let id = open.id.to_string();
    let view = api::Revised {
        intent_id: id.clone(),
        status: open.phase.status().into(),
        phase: open.phase.name().into(),
        revision: open.revision,
        approval_digest: open.approval_digest.to_string(),
        required_approvals: open.required_approvals,
        legacy: api::legacy::LegacyIntentId { intent_id: id },
    };
    Ok(Answer::ok(&view).committed(&answer))
}

/// Refuses a revision of a proxied request that would fail only after its approval.
async fn require_sendable(
    call: &Authed,
    id: IntentId,
    payload: &Payload,
    body_bytes: usize,
) -> Result<(), Problem> {
    let namespace = call.namespace();
    // The dispatcher has checked the caller's access, and this read discloses no value.
    let read = call.app.gate.read(Freshness::default(), |state, _| {
        let held = query::head(state, namespace, id)?.filter(|head| head.phase == Phase::Held);
        let Some(head) = held else { return Ok(None) };
        Ok(query::content(state, namespace, id, head.revision)?.proposal.metadata)
    });
    let (metadata, _) = read.await?;
    let Some(encoding) = metadata.as_deref().and_then(Encoding::from_metadata) else {
        return Ok(());
    };
    let payload = payload.clone();
    let encode = move || match payload {
        Payload::Dense(_) => Err("it has too many values to be checked".to_owned()),
        payload => encoding.body(&into_value(payload), Map::new()).map(drop),
    };
    call.app.gate.pool().run(body_bytes, encode).await?.map_err(|why| {
        let message = format!(
            "{id} was not revised. The proxy cannot send this payload: {why}. Correct the \
             payload, or reject the request."
        );
        Problem::new(ErrorCode::NotRevised, message)
    })
}

fn into_value(payload: Payload) -> Value {
    match payload {
        Payload::Json(value) => value,
        Payload::Text(text) | Payload::Dense(text) | Payload::Reference(text) => text.into(),
        Payload::Absent => Value::Null,
    }
}

/// What a payload would change in the present one.
async fn dry_run(
    call: &Authed,
    id: IntentId,
    payload: Payload,
    body_bytes: usize,
) -> Answered<api::PayloadChanges> {
    let read = call.read(|state, reader, _| {
        let head = reader.intent(state, id)?;
        Ok(query::content_and_payload(state, reader.namespace, id, head.revision)?)
    });
    let ((content, stored), point) = read.await?;
    let bytes = body_bytes.saturating_add(stored.as_ref().map_or(0, Vec::len));
    let compare = move || {
        let before = stored_value(content.proposal.payload_kind, stored.as_deref());
        changes_between(&before, &into_value(payload))
    };
    Ok(Answer::ok(&call.app.gate.pool().run(bytes, compare).await?).at(point))
}

async fn revision(call: Authed) -> Answered<api::Revision> {
    let (id, namespace) = (intent_id(&call, UNKNOWN)?, call.namespace());
    let number: u64 = call.path("revision").parse().unwrap_or(0);
    let read = call.read_aside(call.freshness()?, move |state, reader, _| {
        let head = reader.intent(state, id)?;
        let number = diff::revision_of(&head, number)?;
        let mut previews = query::previews(state, namespace, id)?;
        previews.retain(|row| row.revision == number);
        let Revision { content, payload, withheld, .. } = reader.revision(state, &head, number)?;
        previews.iter_mut().for_each(|row| withheld.filter_preview(row));
        Ok(Answer::ok(&revision_view(id, number, &content, payload.as_deref(), &previews)))
    });
    let (body, point) = read.await?;
    Ok(body.at(point))
}

fn revision_view(
    id: IntentId,
    revision: u32,
    content: &Content,
    payload: Option<&[u8]>,
    previews: &[PreviewRow],
) -> api::Revision {
    let stored = |row: &PreviewRow| api::StoredPreview {
        number: row.number,
        preview: diff::summary(Some(row)),
        voted_on: row.is_voted_on,
    };
    api::Revision {
        intent_id: id.to_string(),
        revision,
        payload: payload_value(content.proposal.payload_kind, payload),
        payload_hash: content.proposal.payload_digest.map(|digest| digest.to_string()),
        record_count: content.record_count,
        reasons: reason_views(&content.decision.reasons),
        previews: previews.iter().map(stored).collect(),
        redacted: content.redacted.as_ref().map(redaction_view),
    }
}

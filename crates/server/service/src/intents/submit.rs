//! Submitting: parses a body with field names of existing clients, or with ours.
//!
//! Invariant: an ambiguous or invalid field is a 400 that names it, never a guess.

use api::legacy::aliases::{DESTINATION, EXPIRES_IN, OF_INTENTS, OF_SUBMITS, RECORD_COUNT, RUN_ID};
use api::{Field, IntentFields, field};
use bytes::Bytes;
use gate::SubmitRequest;
use http::HeaderMap;
use ledger::forms::Reply;
use payloads::Payload;
use percent_encoding::percent_decode;
use serde_json::Value;
use tokio::time::Instant;
use types::limits::{
    CONTEXT_BYTES_MAX, EXPIRES_IN_MS_DEFAULT, METADATA_BYTES_MAX, RECORD_COUNT_CLAIM_MAX,
};
use types::{PayloadKind, Phase, Proposal, Role};

use crate::access::permission::Permission;
use crate::audit::proofs::proof_of;
use crate::compat::approval_asks::refuse_unmet;
use crate::compat::spellings::{refuse_misspelled, respell_by};
use crate::executions::runs::header_start;
use crate::executions::submit_claim::ClaimHeaders;
use crate::executions::work::Work;
use crate::intents::ended::{self, Ended};
use crate::intents::equals::notes_at;
use crate::intents::submitted::{AnswerForm, SubmitOutcome};
use crate::intents::told::told;
use crate::operation::{Operation, post};
use crate::request::admission::delayed;
use crate::request::body::{JsonBody, LateJson};
use crate::request::call::Authed;
use crate::request::fields::{Fields, check_name};
use crate::request::money::micros;
use crate::request::spans::{HOUR_MS, expires_in_ms};
use crate::request::submit_keys::{
    CONTEXT, INTENTS_ROUTE, KeySettings, PROPOSE_ROUTE, RUN, SubmitKeys, read_lifetime_ms,
};
use crate::request::trace;
use crate::response::answer::Answered;
use crate::response::problem::{Problem, uncovered};

pub(crate) const SUBMIT: Permission =
    Permission::role(Role::may_submit, "submitting needs a key of role agent or admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("submitIntent", "/v1/intents", SUBMIT, intents)
            .summary("Submit an intent")
            .or::<api::MinimalAnswer>(200)
            .or::<api::DuplicateAnswer>(409)
            .query(&["proof", "twins", "repeat_window", "repeat_key", "key_lifetime"]),
    ]
}

/// The route that was called: only the newer one accepts the aliases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Spelling {
    /// `POST /v1/intents`.
    Intents,
    /// `POST /v1/propose`.
    Propose,
}

impl Spelling {
    /// The route, as it is part of what an `Idempotency-Key` is bound to.
    pub(crate) fn route(self) -> &'static str {
        match self {
            Self::Intents => INTENTS_ROUTE,
            Self::Propose => PROPOSE_ROUTE,
        }
    }
}

fn intents(
    call: Authed,
    LateJson(body, _): LateJson<api::SubmitRequest>,
) -> impl Future<Output = Answered<api::SubmitAnswer>> {
    traced(call, body, Spelling::Intents)
}

pub(crate) fn propose(
    call: Authed,
    LateJson(body, _): LateJson<api::SubmitRequest>,
) -> impl Future<Output = Answered<api::SubmitAnswer>> {
    traced(call, body, Spelling::Propose)
}

async fn traced(call: Authed, body: Bytes, spelling: Spelling) -> Answered<api::SubmitAnswer> {
    let mut span = trace::begin("gate.submit", &call.caller, call.attempt.parent_trace());
    let context = span.context();
    let answer = traces::scope(context, submit(&call, body, spelling, &mut span)).await;
    answer.inspect_err(|problem| span.fail(problem.code().name()))
}

async fn submit(
    call: &Authed,
    body: Bytes,
    spelling: Spelling,
    span: &mut traces::Span,
) -> Answered<api::SubmitAnswer> {
    let (headers, ends) = (ClaimHeaders::new(&call.headers)?, ended::deadline(&call.headers)?);
    let mut turn = call.app.gate.turns().single(call.caller.who(), body.len()).await;
    let (mut request, extras) = read_request(call, body, spelling).await?;
    span.set(traces::RESOURCE, || request.proposal.destination.clone());
    request.run = request.run.take().or_else(|| header_run(&call.headers));
    request.run_start = header_start(call)?;
    request.claim = headers.claim(&call.app);
    let claimed_resource = headers.asks_for_claim().then(|| request.proposal.destination.clone());
    let answer = match call.app.gate.submit_in_turn(&call.caller, request, Some(&mut turn)).await {
        Ok(answer) => answer,
        Err(error) => {
            drop(turn);
            return Err(delayed(error).await);
        }
    };
    turn.answered();
    trace::describe_reply(span, answer.unwrapped().0);
    let is_full = extras.wants_proof || spelling == Spelling::Propose;
    let form = if is_full { AnswerForm::Full } else { AnswerForm::preferred(&call.headers) };
    let mut outcome =
        told(&call.app.gate, &call.caller, &answer, form)?.with_warning(extras.warning);
    let work = headers.work(&call.app, call.namespace(), answer.unwrapped().0)?;
    if let Some(resource) = claimed_resource.filter(|_| work.is_none()) {
        outcome.set_runs_on_approval(call.app.gate.runs_on_approval(call.namespace(), &resource)?);
    }
    let is_held = matches!(&answer.reply, Reply::Submitted(head, _) if head.phase == Phase::Held);
    let ends = ends.filter(|_| work.is_none());
    if work.is_none() && ends.is_none() && !is_held && !extras.wants_proof {
        return Ok(outcome.response(&answer));
    }
    // Boxed, so that the future of a submit stays small.
    Box::pin(with_extras(call, answer, outcome, work, extras.wants_proof, ends)).await
}

/// The run in the header `Gate-Run`, for intents that name none themselves.
pub(crate) fn header_run(headers: &HeaderMap) -> Option<String> {
    gate::run_name(&percent_decode(headers.get("gate-run")?.as_bytes()).decode_utf8_lossy())
}

/// What a request adds to its answer.
struct AnswerExtras {
    wants_proof: bool,
    warning: Option<api::FieldWarning>,
}

/// Checks the body and the query.
async fn read_request(
    call: &Authed,
    body: Bytes,
    spelling: Spelling,
) -> Result<(Box<SubmitRequest>, AnswerExtras), Problem> {
    let bytes = body.len();
    // The request key of a submit has a digest of its own.
    let body = JsonBody::from_bytes(&call.app.gate, body, false).await?;
    let wants_proof = match call.query("proof")? {
        None | Some("" | "0") => false,
        Some("1") => true,
        Some(_) => return Err(Problem::field("proof", "expected 1, or nothing")),
    };
    let refuses_twins = match call.query("twins")? {
        None => false,
        Some("refuse") => true,
        Some(_) => return Err(Problem::field("twins", "expected refuse")),
    };
    let repeats = read_repeats(call)?;
    let keys = KeySettings::read(call, spelling.route())?;
    let extras = AnswerExtras { wants_proof, warning: warning(&body.value) };
    let reading = move || {
        let request = read_named(&keys, body, spelling)?;
        let joins = request.joins || repeats.is_some();
        Ok::<_, Problem>(Box::new(SubmitRequest { refuses_twins, repeats, joins, ..request }))
    };
    Ok((call.app.gate.pool().run(bytes, reading).await??, extras))
}

pub(crate) fn read_repeats(
    call: &Authed,
) -> Result<Option<ledger::forms::intents::Repeats>, Problem> {
    let key = call.query("repeat_key")?;
    let Some(window_ms) = read_lifetime_ms(call, "repeat_window")? else {
        let missing =
            || Problem::field("repeat_window", "expected a duration, as `repeat_key` is sent");
        return key.map_or(Ok(None), |_| Err(missing()));
    };
    Ok(Some(ledger::forms::intents::Repeats {
        window_ms,
        key: key.map(|key| types::Digest::of(key.as_bytes())),
    }))
}

/// The response with the notes of a held intent, a proof, an order, or the intent's end.
async fn with_extras(
    call: &Authed,
    answer: gate::CommandReply,
    mut outcome: SubmitOutcome,
    work: Option<Box<Work>>,
    wants_proof: bool,
    waits_until: Option<Instant>,
) -> Answered<api::SubmitAnswer> {
    let (gate, (reply, replayed)) = (&call.app.gate, answer.unwrapped());
    if let (SubmitOutcome::Intent(body), Reply::Submitted(head, content)) = (&mut outcome, reply) {
        if !replayed {
            body.notes = notes_at(gate, call.namespace(), head, content, answer.index).await;
        }
        if wants_proof {
            body.audit_proof = Some(Box::pin(proof_of(call, head.first_leaf)).await);
        }
    }
    if let Some(ends) = waits_until
        && let Some(Ended { view, point, bytes }) = ended::wait(call, &answer, ends).await
    {
        let print = move || outcome.with_end(view).response(&answer).at(point);
        return Ok(gate.pool().run(bytes, print).await?);
    }
    let Some(work) = work else { return Ok(outcome.response(&answer)) };
    // The order has the payload, which may be too large to print on this thread.
    let bytes = work.bytes();
    let print = move || outcome.with_order(work.into_view()).response(&answer);
    Ok(gate.pool().run(bytes, print).await?)
}

/// What is wrong with a request that is accepted nevertheless.
pub(crate) fn warning(body: &Value) -> Option<api::FieldWarning> {
    let sent = |field: Field<_>| Some((field, field.value_in(body)?.as_str()?));
    let (field, text) = sent(EXPIRES_IN).or_else(|| sent(field!(IntentFields, expires_in)))?;
    let message = expires_in_ms(text, EXPIRES_IN_MS_DEFAULT)?.1?;
    Some(api::FieldWarning { field: field.path(), message: message.into() })
}

/// Reads a proposal and its keys.
///
/// # Errors
/// As [`read`], and 400 for an invalid request key.
pub(crate) fn read_named(
    keys: &KeySettings,
    mut body: JsonBody,
    spelling: Spelling,
) -> Result<SubmitRequest, Problem> {
    let SubmitKeys { request_key, body_as_sent, identity } = keys.take_keys(&mut body)?;
    Ok(SubmitRequest { request_key, identity, body_as_sent, ..read(body, spelling)? })
}

/// Reads the fields of a proposal.
///
/// # Errors
/// 400 for a field that is missing, of the wrong type, beyond its limit, or requires an unsupported
/// kind of approval.
pub(crate) fn read(body: JsonBody, spelling: Spelling) -> Result<SubmitRequest, Problem> {
    let body_bytes = body.bytes;
    let mut fields = Fields::of(body.value);
    let aliases = spelling == Spelling::Intents;
    respell_by(&mut fields, &OF_SUBMITS)?;
    respell_by(&mut fields, if aliases { &OF_INTENTS } else { &[] })?;
    let target = read_target(&mut fields, aliases)?;
    let policy = fields.name(field!(IntentFields, policy))?;
    let claim = fields.whole(RECORD_COUNT, RECORD_COUNT_CLAIM_MAX)?;
    let metadata = fields.object(field!(IntentFields, metadata))?.map(Value::Object);
    // The canonical form is never longer than what was sent, so small bodies need no check.
    if body_bytes > METADATA_BYTES_MAX
        && let Some(value) = &metadata
        && payloads::json::canonical(value).len() > METADATA_BYTES_MAX
    {
        let message = format!("longer than {METADATA_BYTES_MAX} bytes");
        return Err(Problem::invalid(field!(IntentFields, metadata), message));
    }
    fields.string(RUN_ID)?;
    fields.string(field!(IntentFields, request_key))?;
    refuse_unmet(&mut fields)?;
    let payload =
        take_payload(&mut fields, field!(api::SubmitRequest, payload), body.dense_payload)
            .unwrap_or(Payload::Absent);
    let joins = fields.flag(field!(IntentFields, join))?;
    let (on_behalf_of, on_behalf_of_verified) = read_user(&mut fields)?;
    let is_zehrava_form = target.peer_spelling && policy.is_some();
    let proposal = Proposal {
        destination: target.destination,
        action: target.action,
        trigger: target.trigger,
        policy,
        payload_kind: PayloadKind::Absent,
        payload_digest: None,
        payload_type: None,
        record_count_claim: claim.filter(|count| *count > 0),
        value_usd_micros: read_value(&mut fields)?,
        sensitivity_tags: fields.strings(field!(IntentFields, sensitivity_tags))?,
        idempotency_key: fields.words(field!(IntentFields, idempotency_key))?,
        on_behalf_of,
        on_behalf_of_verified,
        expires_in_ms: read_expires_in(&mut fields, is_zehrava_form)?,
        metadata: None,
        profile: fields.words(field!(IntentFields, profile))?,
        peer_spelling: target.peer_spelling,
        undoes: None,
    };
    let context = read_context(&mut fields)?;
    // The run only labels the intent, so no value of it is refused.
    let run = fields.value(RUN).and_then(|run| gate::run_name(run.as_str()?));
    refuse_misspelled(&fields)?;
    let (request_key, body_as_sent) = (None, None);
    Ok(SubmitRequest {
        proposal,
        payload,
        metadata,
        context,
        run,
        joins,
        claim: None,
        refuses_twins: false,
        continues: None,
        run_start: None,
        repeats: None,
        request_key,
        identity: ledger::forms::intents::SubmitIdentity::default(),
        body_as_sent,
        body_bytes,
    })
}

/// The payload as it was sent. `dense` is [`JsonBody::dense_payload`].
pub(crate) fn take_payload<T>(
    fields: &mut Fields,
    field: Field<T>,
    dense: Option<String>,
) -> Option<Payload> {
    match fields.value(field) {
        Some(Value::String(text)) => Some(Payload::of_text(text)),
        Some(value) => Some(Payload::Json(value)),
        None => dense.map(Payload::Dense),
    }
}

/// The target of the intent, and whether existing clients' field names were used.
struct Target {
    destination: String,
    action: String,
    trigger: Option<String>,
    peer_spelling: bool,
}

fn read_target(fields: &mut Fields, aliases: bool) -> Result<Target, Problem> {
    let named = fields.name(DESTINATION)?;
    let resource = fields.name(field!(IntentFields, resource))?;
    let action = fields.words(field!(IntentFields, action))?;
    let trigger = fields.name(field!(IntentFields, trigger))?;
    if trigger.as_deref() == Some(policy::coverage::ROLLBACK_TRIGGER) {
        let message = "reserved for rollbacks, which match every gate; use another";
        return Err(Problem::invalid(field!(IntentFields, trigger), message));
    }
    if let (Some(destination), Some(resource)) = (&named, &resource)
        && destination != resource
    {
        let message = format!("conflicts with {}; send one of them", DESTINATION.path());
        return Err(Problem::invalid(field!(IntentFields, resource), message));
    }
    let peer_spelling = resource.is_none() && trigger.is_none();
    let mut destination = named.or(resource);
    if let (None, Some(action), true) = (&destination, &action, aliases) {
        check_name(action, || fields.path(field!(IntentFields, action)))?;
        destination = Some(action.clone());
    }
    let destination = destination.ok_or_else(|| {
        uncovered("name a `destination` (or `resource`): what the agent wants to write to")
    })?;
    let action = action.unwrap_or_else(|| destination.clone());
    Ok(Target { destination, action, trigger, peer_spelling })
}

/// The context, unless it is empty. Programs have sent this member while the gate ignored it, so
/// one that is no object is still ignored, and similar names such as `content` are not refused.
fn read_context(fields: &mut Fields) -> Result<Option<Value>, Problem> {
    let has_members = |value: &Value| value.as_object().is_some_and(|members| !members.is_empty());
    let Some(context) = fields.value(CONTEXT).filter(has_members) else { return Ok(None) };
    if payloads::json::canonical(&context).len() > CONTEXT_BYTES_MAX {
        let message = format!("longer than {CONTEXT_BYTES_MAX} bytes; send only what rules need");
        return Err(Problem::field(fields.path(CONTEXT), message));
    }
    Ok(Some(context))
}

/// `on_behalf_of`, and the mark that the agent has verified it.
fn read_user(fields: &mut Fields) -> Result<(Option<String>, Option<bool>), Problem> {
    let user = fields.string(field!(IntentFields, on_behalf_of))?;
    let is_verified = fields.flag(field!(IntentFields, on_behalf_of_verified))?;
    if is_verified && user.as_deref().is_none_or(|user| user.trim().is_empty()) {
        let message = "name the verified user here, or leave out `on_behalf_of_verified`";
        return Err(Problem::invalid(field!(IntentFields, on_behalf_of), message));
    }
    Ok((user, is_verified.then_some(true)))
}

fn read_value(fields: &mut Fields) -> Result<Option<u64>, Problem> {
    let field = field!(IntentFields, estimated_value_usd);
    match fields.value(field) {
        None => Ok(None),
        Some(Value::Number(number)) => {
            let place = fields.path(field);
            let problem = || Problem::field(place, "expected an amount in dollars, 0 or more");
            micros(&number.to_string()).map(Some).ok_or_else(problem)
        }
        Some(other) => Err(fields.wrong_type(field, "a number", &other)),
    }
}

/// Programs that were written for Zehrava's gate expect its default.
fn read_expires_in(fields: &mut Fields, is_zehrava_form: bool) -> Result<u64, Problem> {
    let default_ms = if is_zehrava_form { HOUR_MS } else { EXPIRES_IN_MS_DEFAULT };
    match fields.string(EXPIRES_IN)? {
        None => Ok(default_ms),
        Some(text) => {
            let problem =
                || Problem::field(fields.path(EXPIRES_IN), "an intent waits at most 30 days");
            expires_in_ms(&text, default_ms).map(|(ms, _)| ms).ok_or_else(problem)
        }
    }
}

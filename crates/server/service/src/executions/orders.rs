//! Execution orders: issued to the intent's agent, reported with their token or a key, and resolved
//! by a person if their outcome is unknown.
//!
//! Invariant: a token is shown only to callers that may report without it: an admin, and the
//! intent's agent or, for an order that a worker has claimed, that worker.

use api::legacy::aliases::{IGNORED_IN_EXECUTIONS, OF_REPORTS};
use api::{ExecuteRequest, Field, OrderStatus, ResolveRequest, field};
use cluster_log::ReadPoint;
use gate::{ErrorCode, ReportRequest};
use ledger::decide::USUAL_MODE;
use ledger::forms::execution::{KeptStates, Resolve, Starter};
use ledger::forms::{Refusal, Reply};
use ledger::query;
use serde_json::Value;
use types::limits::{KEPT_STATE_BYTES_MAX, STRING_BYTES_MAX};
use types::{Effect, ExecutionId, Phase, Role};

use crate::access::permission::{Permission, Scope};
use crate::access::principal::{Principal, execution_id, unauthorized, unknown_order};
use crate::access::reader::Revision;
use crate::approvals::evidence::{EvidenceKey, evidence};
use crate::compat::spellings::respell_by;
use crate::executions::runs::header_start;
use crate::executions::target_key::{read_repeat_within_ms, read_target_key};
use crate::executions::work::{Work, order_view, read_lease};
use crate::intents::read::intent_id;
use crate::intents::submit::{header_run, read_repeats};
use crate::operation::{Operation, READ, get, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::{Fields, Text};
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::{not_accepted, refused, unexpected};
use crate::response::times::read_ms;
use crate::state::App;

const UNKNOWN_INTENT: &str = "Intent not found";
/// Characters of a reported error that the reason of a doubt repeats.
const DOUBT_ERROR_CHARS_MAX: usize = 300;

const EXECUTE: Permission =
    Permission::CHANGE_INTENT.note("It must be that of the submitting agent or an admin.");
const READ_ORDER: Permission = Permission::READ_INTENT.on(Scope::Order);
const RESOLVE: Permission =
    Permission::role(Role::may_decide, "Reviewer API key required to resolve a doubt")
        .on(Scope::IntentContent)
        .note("Nobody can decide an intent that they submitted.");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("executeIntent", "/v1/intents/{id}/execute", EXECUTE, execute)
            .summary("Issue an intent's execution order")
            .query(&["repeat_window", "repeat_key"])
            .statuses(&[201]),
        get("getOrder", "/v1/executions/{id}", READ_ORDER, order)
            .summary("Read an execution order")
            .query(READ),
        post("reportOutcome", "/v1/executions/{id}/report", Permission::REPORT, report)
            .summary("Report the outcome of an order"),
        post("resolveIntent", "/v1/intents/{id}/resolve", RESOLVE, resolve)
            .summary("Record the outcome of an intent in doubt"),
    ]
}

async fn execute(call: Authed, Json(body, _): Json<ExecuteRequest>) -> Answered<api::ClaimedOrder> {
    let intent = intent_id(&call, UNKNOWN_INTENT)?;
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let mode = fields.words(field!(ExecuteRequest, mode))?.unwrap_or_else(|| USUAL_MODE.into());
    let lease_ms = read_lease(&mut fields, field!(ExecuteRequest, lease))?;
    // A caller that sends a digest, for example, must not assume that the order is bound to it.
    fields.nothing_else(&IGNORED_IN_EXECUTIONS)?;
    let starter = Starter {
        run: header_run(&call.headers),
        repeats: read_repeats(&call)?,
        run_start: header_start(&call)?,
        target_key: read_target_key(&call.headers)?,
        repeat_within_ms: read_repeat_within_ms(&call.headers)?,
    };
    let issued = call
        .app
        .gate
        .issue_order(&call.caller, intent, mode, lease_ms, &starter, request_key)
        .await?;
    let order = match issued.answer.unwrapped().0 {
        Reply::Order(order) => order,
        Reply::Refused(refusal) => return Err(not_issued(refusal).committed(&issued.answer)),
        Reply::PolicyChanged { digest, .. } => {
            let message = "policies, destinations or the answers of look-ups changed since this \
                           was allowed, or an order rule objects now, and it is held again; \
                           read the intent for the reasons";
            return Err(Problem::new(ErrorCode::PolicyChanged, message)
                .with(|body| &mut body.status, Phase::Held.status())
                .with(|body| &mut body.approval_digest, digest.to_string())
                .committed(&issued.answer));
        }
        reply => return Err(unexpected(reply)),
    };
    let fresh = gate::Freshness::including(issued.answer.index);
    let read = call.read_at(fresh, |state, reader, _| {
        let head = reader.intent(state, order.intent)?;
        let stored = reader.revision(state, &head, head.revision)?;
        Ok((head, stored))
    });
    let ((head, Revision { content, payload, .. }), _) = read.await?;
    let evidence = evidence(&EvidenceKey::of(&call.app.gate), &head, &content, Some(order));
    let view = order_view(order, &content, issued.token.as_deref(), evidence);
    let work = Work { view, revision: head.revision, content, payload };
    Ok(work.answer(&call.app).await?.committed(&issued.answer))
}

async fn order(call: Authed) -> Answered<api::Order> {
    let (view, point) = read_order(&call, execution_id(&call)?, call.freshness()?).await?;
    Ok(Answer::ok(&view).at(point))
}

/// An order as this caller may see it.
pub(crate) async fn read_order(
    call: &Authed,
    id: ExecutionId,
    freshness: gate::Freshness,
) -> Result<(api::Order, ReadPoint), Problem> {
    let key = EvidenceKey::of(&call.app.gate);
    let read = call.read_at(freshness, |state, reader, _| {
        let (mut order, head) = reader.find_order(state, id)?.ok_or_else(unknown_order)?;
        let may_report = order.belongs_to(reader, &head);
        let (content, withheld) = reader.content(state, &head, head.revision)?;
        withheld.filter_order(&mut order);
        let evidence = evidence(&key, &head, &content, Some(&order));
        let is_own = reader.id == head.agent || reader.id == order.issued_to;
        Ok((order, content, evidence, may_report, is_own))
    });
    let ((order, content, evidence, may_report, is_own), point) = read.await?;
    // A used token is no longer valid, and is not shown.
    let is_open = order.report.is_none();
    let token = if may_report && is_open { call.app.gate.token_of(&order) } else { None };
    let mut view = order_view(&order, &content, token.as_deref(), evidence);
    // The agent needs its result unchanged, because a repeated call returns it.
    if let Some(result) = view.result.as_mut().filter(|_| !is_own) {
        payloads::text::mask::value(result);
    }
    Ok((view, point))
}

/// Under the order's token or an API key.
async fn report(
    reporter: Principal,
    Json(body, _): Json<api::ReportRequest>,
) -> Answered<api::Order> {
    let app = reporter.app.clone();
    let answer = match reporter {
        Principal::OrderToken(call, token) => {
            let request = read_report(execution_id(&call)?, body.value)?;
            app.gate.report_by_token(&token, request).await?
        }
        Principal::Key(call) => {
            let request_key = request_key(&call, &body)?;
            let request = read_report(execution_id(&call)?, body.value)?;
            app.gate.report_by_key(&call.caller, request, request_key).await?
        }
        _ => return Err(unauthorized()),
    };
    reported(&app, &answer).await
}

async fn resolve(call: Authed, Json(body, _): Json<ResolveRequest>) -> Answered<api::Resolved> {
    let intent = intent_id(&call, UNKNOWN_INTENT)?;
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let outcome = fields.words(field!(ResolveRequest, outcome))?;
    let succeeded = match outcome.as_deref().map(OrderStatus::from) {
        Some(OrderStatus::Succeeded) => true,
        Some(OrderStatus::Failed) => false,
        _ => {
            let message = "expected succeeded or failed";
            return Err(Problem::invalid(field!(ResolveRequest, outcome), message));
        }
    };
    let effect = match (succeeded, effect(&mut fields, field!(ResolveRequest, effect))?) {
        (true, None) => None,
        (true, Some(_)) => {
            let message = "only a failure has one; a partial success is a failure";
            return Err(Problem::invalid(field!(ResolveRequest, effect), message));
        }
        (false, said) => Some(said.unwrap_or(Effect::Unknown)),
    };
    let missing = || {
        Problem::invalid(field!(ResolveRequest, reason), "required: how the outcome was determined")
    };
    let reason = fields.words(field!(ResolveRequest, reason))?.ok_or_else(missing)?;
    fields.nothing_else(&IGNORED_IN_EXECUTIONS)?;
    let command = Resolve { intent, succeeded, effect, reason };
    let answer = call.app.gate.resolve(&call.caller, command, request_key).await?;
    let Reply::Ended { intent, phase, reason } = answer.unwrapped().0 else {
        return Err(not_accepted(&answer));
    };
    let view = api::Resolved {
        intent_id: intent.to_string(),
        status: phase.status().into(),
        phase: phase.name().into(),
        effect: effect.map(Effect::name).map(Into::into),
        reason: reason.clone(),
    };
    Ok(Answer::ok(&view).committed(&answer))
}

fn effect(fields: &mut Fields, field: Field<impl Text>) -> Result<Option<Effect>, Problem> {
    let Some(word) = fields.words(field)? else { return Ok(None) };
    let known = [Effect::None, Effect::Partial, Effect::Unknown];
    let found = known.into_iter().find(|effect| effect.name() == word);
    let wrong = || Problem::invalid(field, "expected none, partial or unknown");
    found.map(Some).ok_or_else(wrong)
}

fn read_report(execution: ExecutionId, body: Value) -> Result<ReportRequest, Problem> {
    let mut fields = Fields::of(body);
    respell_by(&mut fields, &OF_REPORTS)?;
    let status = fields.words(field!(api::ReportRequest, status))?;
    let (succeeded, is_in_doubt) = match status.as_deref().map(OrderStatus::from) {
        Some(OrderStatus::Succeeded) => (true, false),
        Some(OrderStatus::Failed) => (false, false),
        Some(OrderStatus::InDoubt) => (false, true),
        _ => {
            let message = "expected succeeded, failed or in_doubt";
            let problem = Problem::invalid(field!(api::ReportRequest, status), message);
            return Err(problem.says("status must be succeeded or failed"));
        }
    };
    let effect = effect(&mut fields, field!(api::ReportRequest, effect))?;
    let result = fields.object(field!(api::ReportRequest, result))?.map(Value::Object);
    let executed_at = match fields.value(field!(api::ReportRequest, executed_at)) {
        None => None,
        Some(value) => {
            let at = read_ms(&value).and_then(|ms| u64::try_from(ms).ok());
            let wrong = || {
                let message = "expected a time in ISO 8601";
                Problem::invalid(field!(api::ReportRequest, executed_at), message)
            };
            Some(at.ok_or_else(wrong)?)
        }
    };
    // Unknown fields are ignored: refusing the report of an execution would leave it in doubt.
    fields.nothing_misspelled()?;
    let doubt = is_in_doubt.then(|| why_in_doubt(result.as_ref()));
    let result = result.as_ref().map(payloads::json::canonical);
    let states = read_states(&mut fields)?;
    Ok(ReportRequest { execution, succeeded, effect, result, executed_at, doubt, states })
}

/// An `undo` of another form is ignored, because a refused report would leave the write in doubt.
fn read_states(fields: &mut Fields) -> Result<Option<Box<KeptStates>>, Problem> {
    let field = field!(api::ReportRequest, undo);
    let sent = fields.value(field).unwrap_or_default();
    let state = |name: &str| sent.get(name).map(payloads::json::canonical);
    let (Some(function), Some(before), Some(after)) =
        (sent["function"].as_str(), state("before"), state("after"))
    else {
        return Ok(None);
    };
    if function.len() > STRING_BYTES_MAX || before.len().max(after.len()) > KEPT_STATE_BYTES_MAX {
        let message = format!(
            "`function` can have {STRING_BYTES_MAX} bytes, and each state \
             {KEPT_STATE_BYTES_MAX}; report again without `undo`"
        );
        return Err(Problem::invalid(field, message));
    }
    Ok(Some(Box::new(KeptStates { function: function.to_owned(), before, after })))
}

/// The reason for people and channels; the whole result stays with the order.
fn why_in_doubt(result: Option<&Value>) -> String {
    let reported = "the outcome was reported as unknown";
    match result.and_then(|result| result["error"].as_str()).map(payloads::text::mask::text) {
        Some(error) => format!("{reported}: {error:.DOUBT_ERROR_CHARS_MAX$}"),
        None => reported.into(),
    }
}

async fn reported(app: &App, answer: &gate::CommandReply) -> Answered<api::Order> {
    let order = match answer.unwrapped().0 {
        Reply::Order(order) => order,
        Reply::Refused(Refusal::InvalidKey) => return Err(unauthorized().committed(answer)),
        _ => return Err(not_accepted(answer)),
    };
    traces::logs::note_intent(order.intent);
    let fresh = gate::Freshness::including(answer.index);
    let read = app.gate.read(fresh, |state, _| {
        let Some((namespace, order)) = query::find_order(state, order.id)? else {
            return Ok(None);
        };
        let Some(head) = query::head(state, namespace, order.intent)? else { return Ok(None) };
        let content = query::content(state, namespace, order.intent, head.revision)?;
        Ok(Some((head, content)))
    });
    let (found, _) = read.await?;
    let (head, content) = found.ok_or_else(Problem::internal)?;
    let evidence = evidence(&EvidenceKey::of(&app.gate), &head, &content, Some(order));
    let view = order_view(order, &content, None, evidence);
    Ok(Answer::ok(&view).committed(answer))
}

fn not_issued(refusal: &Refusal) -> Problem {
    match refusal {
        Refusal::UnknownIntent { .. } => refused(refusal).says(UNKNOWN_INTENT),
        Refusal::Expired { .. } => refused(refusal)
            .says("Intent expired")
            .with(|body| &mut body.status, Phase::Expired.status()),
        Refusal::NotAllowed { phase, .. } => {
            let status = phase.status();
            let says = format!("Intent cannot be executed — current status: {status}");
            let problem = refused(refusal).says(says).with(|body| &mut body.status, status);
            if *phase == Phase::Held {
                problem.with(|body| &mut body.legacy.hint, "approve the intent first")
            } else {
                problem
            }
        }
        refusal => refused(refusal),
    }
}

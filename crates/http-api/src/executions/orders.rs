//! Execution orders: issued to the intent's agent, reported with their token or a key, and resolved
//! by a person if their outcome is unknown.
//!
//! Invariant: a token is shown only to callers that may report without it: an admin, and the
//! intent's agent or, for an order that a worker has claimed, that worker.

use api::legacy::aliases::{IGNORED_IN_EXECUTIONS, OF_REPORTS};
use api::{ExecuteRequest, Field, ResolveRequest, field};
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use gate::{ErrorCode, ReportRequest, TOKEN_PREFIX};
use ledger::{Head, OrderRow, Read, Refusal, Reply, Resolve, USUAL_MODE, query};
use serde_json::Value;
use types::{Effect, ExecutionId, NamespaceId, Phase, Role};

use crate::approvals::evidence::{EvidenceKey, evidence};
use crate::compat::spellings::respell_by;
use crate::executions::work::{Work, order_view, read_lease};
use crate::intents::read::intent_id;
use crate::request::body::JsonBody;
use crate::request::call::{Authed, Call, bounded};
use crate::request::fields::{Fields, Text};
use crate::request::request_key::request_key;
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::refusals::{refused, unexpected};
use crate::response::times::read_ms;
use crate::server::state::App;

const UNKNOWN_INTENT: &str = "Intent not found";
const UNKNOWN: &str = "Execution not found";
/// Characters of a reported error that the reason of a doubt repeats.
const DOUBT_ERROR_CHARS_MAX: usize = 300;

/// `POST /v1/intents/{id}/execute`.
pub(crate) async fn execute(
    State(app): State<App>,
    call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    let intent = intent_id(&call, UNKNOWN_INTENT)?;
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let mode = fields.words(field!(ExecuteRequest, mode))?.unwrap_or_else(|| USUAL_MODE.into());
    let lease_ms = read_lease(&mut fields, field!(ExecuteRequest, lease))?;
    // A caller that sends a digest, for example, must not assume that the order is bound to it.
    fields.nothing_else(&IGNORED_IN_EXECUTIONS)?;
    let issued = app.gate.issue_order(&call.caller, intent, mode, lease_ms, request_key).await?;
    let (reply, replayed) = issued.answer.unwrapped();
    let order = match reply {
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
    let fresh = gate::Freshness {
        consistency: cluster_log::Consistency::Stale,
        min_index: issued.answer.index,
    };
    let namespace = call.namespace();
    let ((head, (content, payload)), _) = call
        .read_at(fresh, |state, _, _| {
            let head = head_of(state, namespace, order)?;
            let stored = query::content_and_payload(state, namespace, head.id, head.revision)?;
            Ok((head, stored))
        })
        .await?;
    let evidence = evidence(&EvidenceKey::of(&app.gate), &head, &content, Some(order));
    let view = order_view(order, &content, issued.token.as_deref(), evidence);
    let work = Work { view, revision: head.revision, content, payload };
    Ok(work.answer(&app).await?.committed(&issued.answer).replayed(replayed))
}

/// `GET /v1/executions/{id}`.
pub(crate) async fn order(State(app): State<App>, call: Authed) -> Result<Success, Problem> {
    let id = execution_id(&call)?;
    let namespace = call.namespace();
    let key = EvidenceKey::of(&app.gate);
    let ((order, content, evidence, may_report, is_own), point) = call
        .read(|state, reader, _| {
            let unknown = || Problem::not_found(UNKNOWN, "no such order");
            let order = query::order(state, namespace, id)?.ok_or_else(unknown)?;
            traces::logs::note_intent(order.intent);
            let head = head_of(state, namespace, &order)?;
            let may_report = order.belongs_to(reader, &head);
            if !may_report && reader.id != head.agent && !reader.role.may_read_all() {
                return Err(Problem::forbidden("Cannot access intents from other agents"));
            }
            let content = query::content(state, namespace, order.intent, head.revision)?;
            let evidence = evidence(&key, &head, &content, Some(&order));
            let is_own = reader.id == head.agent || reader.id == order.issued_to;
            Ok((order, content, evidence, may_report, is_own))
        })
        .await?;
    // A used token is no longer valid, and is not shown.
    let is_open = order.report.is_none();
    let token = if may_report && is_open { app.gate.token_of(&order) } else { None };
    let mut view = order_view(&order, &content, token.as_deref(), evidence);
    // The agent needs its result unchanged, because a repeated call returns it.
    if let Some(result) = view.result.as_mut().filter(|_| !is_own) {
        payloads::text::mask::value(result);
    }
    Ok(Success::ok(&view).at(point))
}

/// The authenticated reporter, determined before the body is read.
pub(crate) enum Reporter {
    /// The order's token, which matches the order in this node's state.
    Token { call: Box<Call>, token: String },
    /// An API key.
    Key(Authed),
}

impl FromRequestParts<App> for Reporter {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self, Problem> {
        let call = Call::from_request_parts(parts, app).await?;
        let bearer = call.bearer_in_any_case().unwrap_or_default().to_owned();
        if !bearer.starts_with(TOKEN_PREFIX) {
            return call.authenticate().await.map(Self::Key).map_err(not_authorized);
        }
        let id = execution_id(&call)?;
        let hash = gate::keys::hash(&bearer);
        if app.gate.is_token_of_submit(id, hash)? {
            return Ok(Self::Token { call: Box::new(call), token: bearer });
        }
        let fresh = gate::Freshness::default();
        let (fits, _) = bounded(app.gate.read(fresh, |state, _| {
            let found = query::find_order(state, id)?;
            Ok(found.map(|(_, order)| order.token_hash == hash))
        }))
        .await?;
        match fits {
            Some(true) => Ok(Self::Token { call: Box::new(call), token: bearer }),
            Some(false) => Err(unauthorized()),
            None => Err(Problem::not_found(UNKNOWN, "no such order")),
        }
    }
}

/// `POST /v1/executions/{id}/report`, under the order's token or an API key.
pub(crate) async fn report(
    State(app): State<App>,
    reporter: Reporter,
    body: JsonBody,
) -> Result<Success, Problem> {
    let answer = match reporter {
        Reporter::Token { call, token } => {
            let request = read_report(execution_id(&call)?, body.value)?;
            app.gate.report_by_token(&token, request).await?
        }
        Reporter::Key(call) => {
            let request_key = request_key(&call, &body)?;
            let request = read_report(execution_id(&call)?, body.value)?;
            app.gate.report_by_key(&call.caller, request, request_key).await?
        }
    };
    reported(&app, &answer).await
}

/// `POST /v1/intents/{id}/resolve`.
pub(crate) async fn resolve(
    State(app): State<App>,
    mut call: Authed,
    body: JsonBody,
) -> Result<Success, Problem> {
    call.need(Role::may_decide, "Reviewer API key required to resolve a doubt").await?;
    let intent = intent_id(&call, UNKNOWN_INTENT)?;
    let request_key = request_key(&call, &body)?;
    let mut fields = Fields::of(body.value);
    let succeeded = match fields.words(field!(ResolveRequest, outcome))?.as_deref() {
        Some("succeeded") => true,
        Some("failed") => false,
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
    let answer = app.gate.resolve(&call.caller, command, request_key).await?;
    let (reply, replayed) = answer.unwrapped();
    match reply {
        Reply::Ended { intent, phase, reason } => {
            let view = api::Resolved {
                intent_id: intent.to_string(),
                status: phase.status().into(),
                phase: phase.name().into(),
                effect: effect.map(Effect::name).map(Into::into),
                reason: reason.clone(),
            };
            Ok(Success::ok(&view).committed(&answer).replayed(replayed))
        }
        Reply::Refused(refusal) => Err(refused(refusal).committed(&answer)),
        reply => Err(unexpected(reply)),
    }
}

pub(crate) fn execution_id(call: &Call) -> Result<ExecutionId, Problem> {
    let unknown = |_| Problem::not_found(UNKNOWN, "no such order");
    call.path("id").parse().map_err(unknown)
}

fn head_of(state: &dyn Read, namespace: NamespaceId, order: &OrderRow) -> Result<Head, Problem> {
    let unknown = || Problem::not_found(UNKNOWN, "no such order");
    query::head(state, namespace, order.intent)?.ok_or_else(unknown)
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
    let (succeeded, is_in_doubt) = match status.as_deref() {
        Some("succeeded") => (true, false),
        Some("failed") => (false, false),
        Some("in_doubt") => (false, true),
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
    Ok(ReportRequest { execution, succeeded, effect, result, executed_at, doubt })
}

/// The reason for people and channels; the whole result stays with the order.
fn why_in_doubt(result: Option<&Value>) -> String {
    let reported = "the outcome was reported as unknown";
    match result.and_then(|result| result["error"].as_str()).map(payloads::text::mask::text) {
        Some(error) => format!("{reported}: {error:.DOUBT_ERROR_CHARS_MAX$}"),
        None => reported.into(),
    }
}

async fn reported(app: &App, answer: &gate::CommandReply) -> Result<Success, Problem> {
    let (reply, replayed) = answer.unwrapped();
    let order = match reply {
        Reply::Order(order) => order,
        Reply::Refused(Refusal::InvalidKey) => return Err(unauthorized().committed(answer)),
        Reply::Refused(refusal) => return Err(refused(refusal).committed(answer)),
        reply => return Err(unexpected(reply)),
    };
    traces::logs::note_intent(order.intent);
    let fresh =
        gate::Freshness { consistency: cluster_log::Consistency::Stale, min_index: answer.index };
    let (found, _) = app
        .gate
        .read(fresh, |state, _| {
            let Some((namespace, order)) = query::find_order(state, order.id)? else {
                return Ok(None);
            };
            let Some(head) = query::head(state, namespace, order.intent)? else { return Ok(None) };
            let content = query::content(state, namespace, order.intent, head.revision)?;
            Ok(Some((head, content)))
        })
        .await?;
    let (head, content) = found.ok_or_else(Problem::internal)?;
    let evidence = evidence(&EvidenceKey::of(&app.gate), &head, &content, Some(order));
    let view = order_view(order, &content, None, evidence);
    Ok(Success::ok(&view).committed(answer).replayed(replayed))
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

pub(crate) fn unauthorized() -> Problem {
    Problem::unknown_key().says("Invalid execution token or API key")
}

/// A missing or unknown credential with the message of this route; other problems unchanged.
fn not_authorized(problem: Problem) -> Problem {
    if problem.is_unauthorized() { unauthorized() } else { problem }
}

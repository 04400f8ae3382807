//! Reading one intent, at once or by a long poll.

use std::time::Duration;

use cluster_log::ReadPoint;
use gate::{Freshness, Until};
use http::StatusCode;
use ledger::decide;
use ledger::forms::Fault;
use ledger::forms::intents::Head;
use ledger::query::{self, Holdup, Read};
use tokio::time::Instant;
use types::limits::PAGE_ROWS_MAX;
use types::{Connector, Destination, IntentId, NamespaceId, Phase, Role};

use crate::access::permission::Permission;
use crate::access::reader::Revision;
use crate::admin::setting_view::carried_out_by;
use crate::approvals::evidence::{EvidenceKey, read_evidence};
use crate::intents::detail::Rows;
use crate::intents::grounds::GroundsRows;
use crate::intents::rejections::rejected_before;
use crate::intents::rollback_result::Ran;
use crate::intents::status::read_status;
use crate::intents::{equals, waiting};
use crate::operation::{Operation, get};
use crate::people::progress as people;
use crate::request::call::{Authed, read_problem};
use crate::request::spans::wait_ms;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;

const COMMITMENTS: Permission =
    Permission::role(Role::may_read_all, "this view needs role reviewer, auditor or admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getIntent", "/v1/intents/{id}", Permission::READ_INTENT, one)
            .summary("Read an intent, or wait until it is decided")
            .or::<api::IntentStatus>(200)
            .or::<api::Commitments>(200)
            .query(&["wait", "until", "view", "consistency", "min_index"]),
    ]
}

/// How much of an intent is shown.
#[derive(Clone, Copy, PartialEq, Eq)]
enum View {
    Full,
    Status,
    Commitments,
}

pub(crate) async fn one(call: Authed) -> Answered<api::Intent> {
    let id = intent_id(&call, "Proposal not found")?;
    let until = match call.query("until")? {
        None | Some("decided") => Until::Decided,
        Some("done") => Until::Done,
        Some(_) => return Err(Problem::field("until", "expected decided or done")),
    };
    let wait = wait_of(&call)?;
    let freshness = call.freshness()?;
    let view = match call.query("view")? {
        None | Some("full") => View::Full,
        Some("status") => View::Status,
        Some("commitments") => View::Commitments,
        Some(_) => return Err(Problem::field("view", "expected full, status or commitments")),
    };
    // The rarer paths are boxed, so that the future of a plain read stays small.
    let freshness = match wait {
        0 => freshness,
        _ => Box::pin(wait_for(&call, id, until, wait, freshness)).await?,
    };
    match view {
        View::Full => full(&call, id, freshness).await,
        View::Status => Ok(Box::pin(status(&call, id, freshness)).await?.alternative()),
        View::Commitments => Ok(Box::pin(commitments(&call, id, freshness)).await?.alternative()),
    }
}

/// The long poll. Returns the freshness with which its answer must be read.
async fn wait_for(
    call: &Authed,
    id: IntentId,
    until: Until,
    wait_ms: u64,
    freshness: Freshness,
) -> Result<Freshness, Problem> {
    let read = call.read_at(freshness, |state, reader, _| reader.intent(state, id).map(|_| ()));
    let ((), point) = read.await?;
    let is_reached =
        waited(call, id, until, Instant::now() + Duration::from_millis(wait_ms)).await?;
    // A node that was cut off during the wait must not say that nothing has happened.
    Ok(if is_reached { Freshness::including(point.index) } else { freshness })
}

/// As [`gate::Gate::wait_for`], but also ends when the server stops.
pub(super) async fn waited(
    call: &Authed,
    id: IntentId,
    until: Until,
    ends: Instant,
) -> Result<bool, Problem> {
    tokio::select! {
        found = call.app.gate.wait_for(call.namespace(), id, until, ends) => {
            found.map_err(read_problem)
        }
        () = call.app.stopped() => Ok(false),
    }
}

/// The time limit of a long poll, in milliseconds.
pub(crate) fn wait_of(call: &Authed) -> Result<u64, Problem> {
    let problem = || Problem::field("wait", "expected a span up to 60s, such as 30s");
    call.query("wait")?.map_or(Ok(0), |text| wait_ms(text).ok_or_else(problem))
}

async fn status(call: &Authed, id: IntentId, freshness: Freshness) -> Answered<api::IntentStatus> {
    let read = call.read_at(freshness, |state, reader, progress| {
        let head = reader.intent(state, id)?;
        let waiting_for = call.app.gate.waiting_for(state, progress, reader.namespace, &head)?;
        let waiting_for = waiting_for.map(|found| waiting::view(&found, reader.role));
        read_status(state, reader.namespace, &head, waiting_for, progress.time)
    });
    read.await.map(|(status, point)| Answer::ok(&status).at(point))
}

/// What an auditor needs to compute the commitments in the intent's leaves.
async fn commitments(
    call: &Authed,
    id: IntentId,
    freshness: Freshness,
) -> Answered<api::Commitments> {
    let namespace = call.namespace();
    let read = call.read_at(freshness, |state, reader, progress| {
        reader.require(&COMMITMENTS)?;
        let head = reader.intent(state, id)?;
        let content = query::content(state, namespace, id, head.revision)?;
        let limit = usize::try_from(PAGE_ROWS_MAX).unwrap_or(usize::MAX);
        let trail = query::trail_of(state, namespace, &head, None, limit)?;
        let rows = GroundsRows::read(state, namespace, progress.time, &head, &content, &trail)?;
        Ok((head, content, rows))
    });
    let ((head, content, rows), point) = read.await?;
    let (bytes, print) = (rows.bytes(), move || Answer::ok(&rows.commitments(&head, &content)));
    Ok(call.print(bytes, print).await?.at(point))
}

async fn full(call: &Authed, id: IntentId, freshness: Freshness) -> Answered<api::Intent> {
    let (rows, point) = read_rows(call, id, freshness).await?;
    let bytes = rows.bytes();
    let body = call.print(bytes, move || rows.print()).await?;
    Ok(Answer::bytes(StatusCode::OK, body).at(point))
}

/// What the full view of an intent shows to this caller.
pub(super) async fn read_rows(
    call: &Authed,
    id: IntentId,
    freshness: Freshness,
) -> Result<(Box<Rows>, ReadPoint), Problem> {
    let (namespace, key) = (call.namespace(), EvidenceKey::of(&call.app.gate));
    let now = call.app.gate.now();
    let read = call.read_at(freshness, |state, reader, progress| {
        let head = reader.intent(state, id)?;
        let mut revision = reader.revision(state, &head, head.revision)?;
        let rollback = Ran::read(state, namespace, &head, &mut revision)?;
        let Revision { content, payload, withheld, .. } = revision;
        // Equal intents are found by a digest, which is withheld with its payload.
        let stored = withheld.payload.then(|| query::content(state, namespace, id, head.revision));
        let stored = stored.transpose()?;
        let compared = stored.as_ref().unwrap_or(&content);
        let equal = call.app.gate.equals().of(state, namespace, (&head, compared))?;
        let rejected =
            rejected_before(state, namespace, progress.time, reader.id, &head, compared)?;
        let payload = if head.is_undo() { payload.map(gate::undo::Plan::masked) } else { payload };
        let original = head.revised.map(|_| reader.revision(state, &head, 1));
        let limit = usize::try_from(PAGE_ROWS_MAX).unwrap_or(usize::MAX);
        let trail = reader.trail(state, &head, withheld, None, limit)?;
        let preview = reader.preview(state, id, withheld)?;
        let evidence = read_evidence(state, &key, namespace, &head, &content)?;
        let void_votes = decide::void_votes(state, namespace, &head, progress.time)?;
        let resource = &content.proposal.destination;
        let holdup = query::holdup(state, namespace, &head, progress.time)?;
        let waiting_for = call.app.gate.waiting_for(state, progress, namespace, &head)?;
        let (gate, waiting) = (&call.app.gate, waiting_for.as_ref());
        let too_few = equals::too_few(gate, state, progress, namespace, &head, &content, waiting)?;
        let serving = query::serving(state, namespace, resource)?;
        let writer = serving.as_ref().filter(|it| it.has_connector() && !head.phase.is_terminal());
        let runs_on_approval = writer.is_some_and(|it| it.runs_on_approval());
        let runs_on_request = writer.is_some() && !runs_on_approval;
        let pause_reason = pause_reason(state, namespace, holdup, serving.as_deref(), reader.role)?;
        let serving = serving.filter(|_| reader.role.may_read_all());
        let (approval, why_not) =
            people::for_reader(state, &call.caller, reader.role, &head, &content, progress.time)?;
        let decider = decider_by_link(state, namespace, &head)?;
        let (now, reads_all) = (now.max(progress.time), reader.role.may_read_all());
        let grounds =
            reads_all.then(|| GroundsRows::read(state, namespace, now, &head, &content, &trail));
        let kind = decide::KindOf::stored(head.agent, &content, None);
        let is_sample = head.phase == Phase::Held
            && call.app.gate.has_current_rules(state, namespace, &content)?;
        Ok(Box::new(Rows {
            is_paused_halfway: query::paused_order(state, namespace, &head)?.is_some(),
            shows_context: reads_all || reader.id == head.agent,
            grounds: grounds.transpose()?,
            approval,
            why_not,
            may_request_changes: head.phase == Phase::Held && reader.role.may_decide(),
            may_be_coverable: is_sample && kind.needs_people().is_none(),
            may_be_run_coverable: is_sample && kind.needs_people_in_run().is_none(),
            decider,
            rejected_before: rejected,
            judged_by: gate::judging_policies(state, namespace, &content)?,
            rolled_back_by: query::rolled_back_by(state, namespace, &head)?,
            undone_by: query::undone_by(state, namespace, &head)?,
            head,
            content,
            payload,
            policies: query::policy_set(state, namespace)?,
            original: original.transpose()?.map(|first| (first.content, first.payload)),
            trail,
            evidence,
            preview,
            rollback,
            equal,
            void_votes,
            too_few,
            holdup,
            waiting_for: waiting_for.map(|found| waiting::view(&found, reader.role)),
            pause_reason,
            carried_out_by: serving.map(|found| carried_out_by(&found)),
            runs_on_approval,
            runs_on_request,
        }))
    });
    read.await
}

/// The name of who decided, where an approval link may stand in its place.
fn decider_by_link(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<String>, Problem> {
    match head.link.and(head.decided.as_ref()).and_then(|decided| decided.by) {
        Some(id) => Ok(query::agent(state, namespace, id)?.map(|row| row.name)),
        None => Ok(None),
    }
}

/// The intent that the path names; an invalid id is not found.
pub(crate) fn intent_id(call: &Authed, unknown: &'static str) -> Result<IntentId, Problem> {
    let problem = |_| Problem::not_found(unknown, "no such intent");
    let id = call.path("id").parse().map_err(problem)?;
    traces::logs::note_intent(id);
    Ok(id)
}

/// Why the circuit breaker of a paused destination is open. The failure of an HTTP call may be
/// about another agent's intent, but that of a database is about the server or the login.
fn pause_reason(
    state: &dyn Read,
    namespace: NamespaceId,
    holdup: Holdup,
    serving: Option<&Destination>,
    role: Role,
) -> Result<Option<String>, Fault> {
    let paused = serving.filter(|_| holdup.reason == Some("destination_paused"));
    let is_shown = |found: &&Destination| {
        role.may_read_all() || matches!(found.connector, Connector::Postgres(_))
    };
    let Some(destination) = paused.filter(is_shown) else { return Ok(None) };
    Ok(query::breaker(state, namespace, destination)?.map(|breaker| breaker.why))
}

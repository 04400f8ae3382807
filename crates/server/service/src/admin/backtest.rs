//! `POST /v1/policies/backtest`: judges past intents by other policies, as server-sent events.
//!
//! The stream has a `progress` event every second, and ends with `result` or `error`. The backtest
//! stops when the client disconnects.
//! Invariant: it changes nothing, and every step checks the caller's key and role again.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use api::{BacktestRequest, Field, field};
use futures::{FutureExt as _, TryFutureExt as _, stream};
use gate::backtest::{Backtest, Change, ChangeKind, Example, Period, Report, Waiting, waiting};
use gate::{Freshness, GateError, MissingMembers};
use parking_lot::Mutex;
use policy::PolicySet;
use tokio::time::timeout;
use types::limits::{BACKTEST_LAST_MAX, BACKTEST_ROWS_MAX};
use types::{LogTime, Outcome, Role};

use crate::access::permission::Permission;
use crate::admin::policy_changes::documents;
use crate::operation::content::Events;
use crate::operation::{Operation, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::response::answer::Answered;
use crate::response::events::{event_stream, write_event};
use crate::response::problem::{Problem, places};
use crate::response::times::{iso, read_time};
use crate::state::App;

const PERIOD_MS_DEFAULT: u64 = 30 * 24 * 60 * 60 * 1_000;
const PROGRESS_EVERY: Duration = Duration::from_secs(1);

const BACKTEST: Permission = Permission::role(
    |role| matches!(role, Role::Auditor | Role::Admin),
    "a backtest needs a key of role auditor or admin",
);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("backtestPolicies", "/v1/policies/backtest", BACKTEST, run)
            .summary("Judge past intents by other policies")
            .or::<Events<api::Backtest>>(200)
            .or::<Events<api::Problem>>(200),
    ]
}

async fn run(
    call: Authed,
    Json(body, _): Json<BacktestRequest>,
) -> Answered<Events<api::BacktestProgress>> {
    let app = call.app.clone();
    let request_id = call.attempt.request_id().clone();
    let mut fields = Fields::of(body.value);
    let policies = field!(BacktestRequest, policies);
    let files = documents(&mut fields, policies)?;
    let files = files.ok_or_else(|| Problem::invalid(policies, "required: all documents"))?;
    // After this read, the node has applied everything that was answered before the request.
    let read = call.read(|state, reader, progress| {
        reader.require_all_intents(state)?;
        Ok(progress.time)
    });
    let (applied, _) = read.await?;
    let period = period(&mut fields, app.gate.now().max(applied).plus_ms(1))?;
    fields.nothing_else(&[])?;
    let compiled = app.gate.pool().large(move || policy_compiler::compile(&files)).await?;
    let mut compiled = compiled.map_err(GateError::InvalidPolicy)?;
    let (problems, losses) =
        app.gate.review_policies(call.namespace(), &mut compiled, MissingMembers::Refuse).await?;
    let (problems, warnings) = (places(&problems), places(&compiled.warnings));

    let progress = Arc::new(Mutex::new(api::BacktestProgress::default()));
    let work = replay(call, compiled.set, period, progress.clone());
    let work = work.map_ok(|result| api::Backtest { problems, warnings, losses, ..result }).boxed();
    let pages = stream::unfold(Some(work), move |work| {
        let (app, progress, request_id) = (app.clone(), progress.clone(), request_id.clone());
        async move {
            let (mut work, mut page) = (work?, Vec::new());
            let ended = tokio::select! {
                ended = timeout(PROGRESS_EVERY, &mut work) => ended.ok(),
                () = app.stopped() => return None,
            };
            match &ended {
                None => write_event(&mut page, Some("progress"), None, &*progress.lock()),
                Some(Ok(result)) => write_event(&mut page, Some("result"), None, result),
                Some(Err(problem)) => {
                    write_event(&mut page, Some("error"), None, &problem.body(request_id.text()));
                }
            }
            Some((page, ended.is_none().then_some(work)))
        }
    });
    Ok(event_stream(pages))
}

fn period(fields: &mut Fields, now: LogTime) -> Result<Period, Problem> {
    let until = time(fields, field!(BacktestRequest, until))?.map_or(now, |until| until.min(now));
    let since = time(fields, field!(BacktestRequest, since))?;
    let since = since.unwrap_or(LogTime(until.0.saturating_sub(PERIOD_MS_DEFAULT)));
    if since >= until {
        let message = "the period is empty: expected a time in the past, before `until`";
        return Err(Problem::invalid(field!(BacktestRequest, since), message));
    }
    let last = fields.whole(field!(BacktestRequest, last), BACKTEST_LAST_MAX)?;
    if last == Some(0) {
        return Err(Problem::invalid(field!(BacktestRequest, last), "expected at least 1"));
    }
    Ok(Period { since, until, last: last.and_then(|last| usize::try_from(last).ok()) })
}

fn time(fields: &mut Fields, field: Field<Option<String>>) -> Result<Option<LogTime>, Problem> {
    let Some(text) = fields.string(field)? else { return Ok(None) };
    read_time(&text).map(Some).map_err(|error| Problem::invalid(field, error.to_string()))
}

async fn replay(
    call: Authed,
    set: PolicySet,
    period: Period,
    progress: Arc<Mutex<api::BacktestProgress>>,
) -> Result<api::Backtest, Problem> {
    let _turn = call.app.backtest_turn.lock().await;
    let here = Freshness::LOCAL;
    let (set, now) = (Arc::new(set), call.app.gate.now());
    let begin = call.read_live(here, move |state, reader, progress| {
        let waiting = waiting(state, reader.namespace, set.clone(), now.max(progress.time))?;
        Ok((Box::new(Backtest::begin(state, reader.namespace, set, period)?), waiting))
    });
    let ((mut backtest, Waiting { judged, stopped, not_judged }), _) = begin.await?;
    let waiting = Some(api::BacktestWaiting { judged, stopped, not_judged });
    while !backtest.is_done() {
        let (entries_done, total) = backtest.progress();
        *progress.lock() = api::BacktestProgress { entries_done, entries_total: Some(total) };
        let step = call.read_live(here, move |state, _, _| {
            if backtest.is_overtaken(state)? {
                let message = "the start of the period has just been archived; run it again";
                return Err(Problem::overloaded(message));
            }
            backtest.step(state)?;
            if backtest.is_too_large() { Err(too_large()) } else { Ok(backtest) }
        });
        (backtest, _) = step.await?;
    }
    let live_since = backtest.live_since().map(iso);
    // Freeing the counters takes time too.
    let (period, report) = call.app.gate.pool().large(move || backtest.finish()).await?;
    Ok(api::Backtest { live_since, waiting, ..view(&call.app, period, report) })
}

fn too_large() -> Problem {
    let message = format!(
        "the backtest needs more than {BACKTEST_ROWS_MAX} counters at once; choose a shorter \
         period, or shorten the longest windows of the policies"
    );
    Problem::invalid(field!(BacktestRequest, policies), message)
}

fn view(app: &App, period: Period, report: Report) -> api::Backtest {
    let Report { judged, not_judged, refused_duplicates, changes, unmatched } = report;
    let mut changes: Vec<_> = changes.into_iter().map(change_view).collect();
    changes.sort_by_key(|change| Reverse(change.intents));
    let status = app.gate.log().status();
    api::Backtest {
        since: iso(period.since),
        until: iso(period.until),
        node_id: status.node.0,
        on_leader: status.leader == Some(status.node) && status.members.len() > 1,
        judged,
        changed: changes.iter().map(|change| change.intents).sum(),
        not_judged: api::BacktestNotJudged {
            redacted: not_judged.redacted,
            missing_lookup: not_judged.missing_lookup,
            missing_preview: not_judged.missing_preview,
            incomplete_counters: not_judged.incomplete_counters,
        },
        refused_duplicates,
        changes,
        problems: Vec::new(),
        warnings: Vec::new(),
        losses: Vec::new(),
        unmatched: places(&unmatched),
        live_since: None,
        waiting: None,
    }
}

fn change_view((kind, change): (ChangeKind, Change)) -> api::BacktestChange {
    let ChangeKind { before, after, approvals, gate, policy, rule, place } = kind;
    let Change { intents, people, examples } = change;
    let ((approvals_before, approvals_after), (file, line)) = (approvals.unzip(), place.unzip());
    api::BacktestChange {
        before: before.name().into(),
        after: after.name().into(),
        approvals_before,
        approvals_after,
        is_earlier_rule: after < before,
        gate,
        policy,
        rule,
        file,
        line,
        intents,
        people: (before == Outcome::Hold).then_some(api::BacktestPeople {
            approved: people.approved,
            confirmed: Some(people.confirmed).filter(|count| *count > 0),
            standing_approval: people.standing_approval,
            rejected: people.rejected,
            undecided: people.undecided,
            waiting: people.waiting,
        }),
        examples: examples.into_iter().map(example_view).collect(),
    }
}

fn example_view(example: Example) -> api::BacktestExample {
    api::BacktestExample {
        intent_id: example.intent.to_string(),
        submitted_at: iso(example.submitted_at),
        agent_name: example.agent,
        resource: example.resource,
        phase: example.phase.name().into(),
        message: example.message,
    }
}

//! Freezes: stop the execution of allowed intents.
//!
//! Promise: `PUT` answers only once nothing that the freeze covers can start any more, and lists
//! what is still running.

use api::field;
use gate::{FreezeRequest, Freshness, KnownResources};
use http::StatusCode;
use ledger::forms::freezes::{FreezeRow, Running};
use ledger::forms::intents::Vote;
use ledger::forms::{Refusal, Reply};
use ledger::query::{self, Read};
use serde_json::Value;
use types::limits::{
    DESTINATION_NAME_CHARS_MAX, ENVIRONMENT_CHARS_MAX, FREEZE_MS_MAX, PAGE_LOOKS_MAX, PAGE_ROWS_MAX,
};
use types::{AgentId, FREEZE_SCOPES, FreezeId, FreezeScope, LogTime, NamespaceId, Role};

use crate::access::permission::Permission;
use crate::admin::take_over;
use crate::operation::{Operation, READ, get, post, put};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::{Fields, nearest};
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::response::times::{iso, read_ms};

const UNKNOWN: &str = "Freeze not found";

const FREEZE: Permission =
    Permission::role(Role::may_freeze, "a freeze needs a key of role reviewer, operator or admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listFreezes", "/v1/freezes", Permission::ANY_KEY, list)
            .summary("List active freezes")
            .at_any_level()
            .query(READ),
        put("createFreeze", "/v1/freezes", FREEZE, set)
            .summary("Freeze the execution of allowed intents")
            .at_any_level()
            .statuses(&[200, 201]),
        get("getFreeze", "/v1/freezes/{id}", Permission::ANY_KEY, one)
            .summary("Read a freeze and list the orders still running")
            .at_any_level()
            .query(READ),
        post("unfreeze", "/v1/freezes/{id}/unfreeze", FREEZE, unfreeze)
            .summary("End a freeze")
            .at_any_level()
            .statuses(&[200, 202]),
    ]
}

async fn set(call: Authed, Json(body, _): Json<api::FreezeRequest>) -> Answered<api::Freeze> {
    let now = call.app.gate.now();
    let request = read_freeze(Fields::of(body.value), now)?;
    let made = call.app.gate.freeze(&call.caller, request, None).await?;
    match (&made.row, &made.answer.reply) {
        (Some(row), _) => {
            let min_index = made.answer.index;
            // Only operators of the cluster may use scope `all`, so no namespace is hidden.
            let seen = call.read_at(Freshness::including(min_index), |state, _, _| {
                let warning = warning(state, row)?;
                Ok(api::Freeze { warning, ..with_running(row, &running(state, row, None)?) })
            });
            // The freeze is in force and settled, so a failed read of its details is no error.
            let body = match seen.await {
                Ok((body, _)) => body,
                Err(_) => with_running(row, &(row.running.clone(), true)),
            };
            let is_new = row.index == made.answer.index;
            let status = if is_new { StatusCode::CREATED } else { StatusCode::OK };
            Ok(Answer::new(status, &body).committed(&made.answer))
        }
        (None, Reply::Refused(refusal @ Refusal::FreezeOver)) => {
            Err(Problem::invalid(field!(api::FreezeRequest, until), refusal.to_string())
                .committed(&made.answer))
        }
        _ => Err(not_accepted(&made.answer)),
    }
}

/// A misspelled name stops nothing. The freeze is made anyway, since the name may be a new one.
fn warning(state: &dyn Read, row: &FreezeRow) -> Result<Option<String>, Problem> {
    let (FreezeScope::Resource(pattern) | FreezeScope::Destination(pattern)) = &row.scope else {
        return Ok(None);
    };
    let known = KnownResources::in_force(state, row.namespace)?;
    let unknown = known.find_unknown(state, std::slice::from_ref(pattern))?;
    Ok(unknown.map(|unknown| format!("the freeze is active, but may stop nothing: {unknown}")))
}

fn read_freeze(mut fields: Fields, now: LogTime) -> Result<FreezeRequest, Problem> {
    let scope = fields.words(field!(api::FreezeRequest, scope))?;
    let matches = fields.name(field!(api::FreezeRequest, r#match))?;
    let reason = fields.words(field!(api::FreezeRequest, reason))?;
    let until = fields.value(field!(api::FreezeRequest, until));
    fields.nothing_else(&[])?;
    let scope = read_scope(scope.as_deref(), matches)?;
    let reason = reason.ok_or_else(|| {
        Problem::invalid(field!(api::FreezeRequest, reason), "required; those it stops see it")
    })?;
    let until = match until {
        None | Some(Value::Null) => None,
        Some(value) => Some(read_until(&value, now)?),
    };
    Ok(FreezeRequest { scope, reason, until })
}

fn read_scope(scope: Option<&str>, matches: Option<String>) -> Result<FreezeScope, Problem> {
    let expected = || {
        let message = format!("expected one of {}", FREEZE_SCOPES.join(", "));
        let near = scope.and_then(|word| nearest(word, FREEZE_SCOPES.into_iter()));
        Problem::invalid(
            field!(api::FreezeRequest, scope),
            match near {
                Some(near) => format!("{message}; did you mean {near}?"),
                None => message,
            },
        )
    };
    let scope = scope.ok_or_else(expected)?;
    if matches!(scope, "all" | "namespace") {
        return match matches {
            Some(_) => {
                let message = format!("not supported for scope {scope}; leave it out");
                Err(Problem::invalid(field!(api::FreezeRequest, r#match), message))
            }
            None if scope == "all" => Ok(FreezeScope::All),
            None => Ok(FreezeScope::Namespace),
        };
    }
    if !FREEZE_SCOPES.contains(&scope) {
        return Err(expected());
    }
    let say = |message: String| Problem::invalid(field!(api::FreezeRequest, r#match), message);
    let matches = matches.ok_or_else(|| say(format!("required for scope {scope}")))?;
    let short = |max: usize| {
        let fits = matches.chars().count() <= max;
        fits.then(|| matches.clone()).ok_or_else(|| say(format!("at most {max} characters")))
    };
    match scope {
        "agent" => match matches.parse::<AgentId>() {
            Ok(id) => Ok(FreezeScope::Agent(id)),
            Err(error) => Err(say(error.to_string())),
        },
        "resource" => Ok(FreezeScope::Resource(short(DESTINATION_NAME_CHARS_MAX)?)),
        "destination" => Ok(FreezeScope::Destination(short(DESTINATION_NAME_CHARS_MAX)?)),
        _ => Ok(FreezeScope::Environment(short(ENVIRONMENT_CHARS_MAX)?)),
    }
}

fn read_until(value: &Value, now: LogTime) -> Result<LogTime, Problem> {
    let ms = read_ms(value).and_then(|ms| u64::try_from(ms).ok());
    let latest = now.plus_ms(FREEZE_MS_MAX).0;
    match ms {
        Some(ms) if ms <= latest => Ok(LogTime(ms)),
        Some(_) => {
            let days = FREEZE_MS_MAX / (24 * 60 * 60 * 1_000);
            let message = format!("at most {days} days from now; null for no end");
            Err(Problem::invalid(field!(api::FreezeRequest, until), message))
        }
        None => {
            let message = "expected a time with its zone, such as 2026-11-27T18:00:00Z, or null";
            Err(Problem::invalid(field!(api::FreezeRequest, until), message))
        }
    }
}

async fn list(call: Authed) -> Answered<api::FreezeList> {
    call.answer(|state, reader, progress| {
        let rows = query::freezes(state, reader.namespace, progress.time)?;
        let freezes: Vec<_> = rows.iter().map(view).collect();
        Ok(api::FreezeList { freezes, count: rows.len() })
    })
    .await
}

async fn one(call: Authed) -> Answered<api::Freeze> {
    let namespace = call.namespace();
    let id = freeze_id(&call)?;
    call.answer(|state, reader, progress| {
        let row = query::freeze(state, namespace, id)?;
        let row = row.filter(|row| row.stands(progress.time)).ok_or_else(unknown)?;
        if !(reader.role.may_read_all() || reader.role.may_freeze()) {
            return Ok(view(&row));
        }
        // Intents of other namespaces are shown only to operators of the cluster.
        let runs_the_cluster = namespace == NamespaceId::DEFAULT && reader.role.may_operate();
        let only = (!runs_the_cluster).then_some(namespace);
        let (waiting, waiting_more) = waiting(state, namespace, id, progress.time)?;
        let found = running(state, &row, only)?;
        let mut body = api::Freeze { waiting, waiting_more, ..with_running(&row, &found) };
        for (shown, call) in body.running.iter_mut().flatten().zip(&found.0) {
            shown.resumes = query::may_resume(state, call.execution, id, progress.time)?;
        }
        Ok(body)
    })
    .await
}

async fn unfreeze(call: Authed, body: Json<api::UnfreezeRequest>) -> Answered<api::Freeze> {
    let id = freeze_id(&call)?;
    let request_key = request_key(&call, &body.0)?;
    let api::UnfreezeRequest { reason, even_if_old_cluster_runs } = body.read(&[])?;
    take_over::check(&call, id, even_if_old_cluster_runs == Some(true)).await?;
    let reason = reason.filter(|reason| !reason.is_empty());
    let answer = call.app.gate.unfreeze(&call.caller, id, reason, request_key).await?;
    let Reply::Unfreeze { row, needed, ended } = answer.unwrapped().0 else {
        return Err(not_accepted(&answer));
    };
    let body = api::Freeze { persons_to_unfreeze: *needed, ended: Some(*ended), ..view(row) };
    let status = if *ended { StatusCode::OK } else { StatusCode::ACCEPTED };
    Ok(Answer::new(status, &body).committed(&answer))
}

/// What was running when the freeze began and is not over, and whether there may be more.
fn running(
    state: &dyn Read,
    row: &FreezeRow,
    only: Option<NamespaceId>,
) -> Result<(Vec<Running>, bool), Problem> {
    let rows = usize::try_from(PAGE_ROWS_MAX).unwrap_or(usize::MAX);
    Ok(query::running_under(state, row, only, rows, PAGE_LOOKS_MAX)?)
}

/// The allowed intents that only this freeze holds back, most first, and whether there may be more.
fn waiting(
    state: &dyn Read,
    namespace: NamespaceId,
    freeze: FreezeId,
    now: LogTime,
) -> Result<(Vec<api::WaitingIntents>, bool), Problem> {
    let phases = &[types::Phase::Allowed];
    let filter = query::IntentFilter { phases, limit: PAGE_LOOKS_MAX, ..Default::default() };
    let page = query::intents(state, namespace, filter)?;
    let mut counts = std::collections::BTreeMap::<_, u64>::new();
    let standing = query::freezes(state, namespace, now)?;
    for head in page.heads.iter().filter(|head| head.expires_at > now) {
        let covering = query::freezes_over(state, &standing, namespace, head)?;
        if matches!(covering[..], [only] if only.id == freeze) {
            let content = query::content(state, namespace, head.id, head.revision)?;
            *counts.entry((head.agent, content.proposal.destination)).or_default() += 1;
        }
    }
    let mut groups = Vec::new();
    for ((agent, resource), intents) in counts {
        let agent_name = query::agent(state, namespace, agent)?.map(|row| row.name);
        let (agent_id, agent_name) = (agent.to_string(), agent_name.unwrap_or_default());
        groups.push(api::WaitingIntents { agent_id, agent_name, resource, intents });
    }
    groups.sort_by_key(|group| std::cmp::Reverse(group.intents));
    Ok((groups, page.next.is_some()))
}

fn with_running(row: &FreezeRow, (running, more): &(Vec<Running>, bool)) -> api::Freeze {
    let call = |call: &Running| api::RunningOrder {
        execution_id: call.execution.to_string(),
        intent_id: call.intent.to_string(),
        resumes: false,
    };
    api::Freeze {
        running: Some(running.iter().map(call).collect()),
        running_more: Some(*more),
        ..view(row)
    }
}

/// A freeze as everybody in its namespace may see it.
fn view(row: &FreezeRow) -> api::Freeze {
    let vote = |vote: &Vote| {
        let (agent, at) = (vote.agent.to_string(), iso(vote.at));
        api::UnfreezeVote { agent_id: agent, name: vote.name.clone(), at }
    };
    api::Freeze {
        id: row.id.to_string(),
        scope: row.scope.name().into(),
        matches: row.scope.matches(),
        reason: row.reason.clone(),
        by: row.by.map(|by| by.to_string()),
        by_name: row.name.clone(),
        since: iso(row.since),
        until: row.until.map(iso),
        index: row.index.0,
        settled: row.settled_at.is_some(),
        persons_to_unfreeze: row.persons,
        votes: row.votes.iter().map(vote).collect(),
        running: None,
        running_more: None,
        waiting: Vec::new(),
        waiting_more: false,
        ended: None,
        warning: None,
    }
}

fn freeze_id(call: &Authed) -> Result<FreezeId, Problem> {
    call.path("id").parse().map_err(|_| unknown())
}

fn unknown() -> Problem {
    Problem::not_found(UNKNOWN, "no such active freeze; `GET /v1/freezes` lists them")
}

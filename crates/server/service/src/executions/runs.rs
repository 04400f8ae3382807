//! The starts of a run, by which `qgate proxy run` keeps two starts from both writing.
//!
//! Invariant: a caller reaches only its own runs.

use api::{RunRequest, field};
use ledger::forms::Reply;
use ledger::forms::runs::{RunAction, RunRow, StartId};
use ledger::query;
use types::{AgentId, LogTime, Role};

use crate::access::permission::Permission;
use crate::operation::{Operation, READ, get, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::response::times::iso;

const OWN_RUNS: Permission =
    Permission::role(Role::may_submit, "only a key of role agent or admin has runs");
/// The end of the year 9998, which every reader of a time accepts.
const TIME_MS_MAX: u64 = 253_370_764_799_999;
const EXPECTED_START: &str = "expected the `start` of the run, as the gate has sent it";

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getRun", "/v1/runs/{name}", OWN_RUNS, read)
            .summary("Read the starts of one of your runs")
            .query(READ),
        post("changeRun", "/v1/runs/{name}", OWN_RUNS, change)
            .summary("Record that a program begins or ends in one of your runs"),
    ]
}

/// The start in the header `Gate-Run-Start`.
pub(crate) fn header_start(call: &Authed) -> Result<Option<StartId>, Problem> {
    let Some(sent) = call.headers.get("gate-run-start") else { return Ok(None) };
    let start = sent.to_str().ok().and_then(parse_start);
    start.ok_or_else(|| Problem::field("Gate-Run-Start", EXPECTED_START)).map(Some)
}

async fn read(call: Authed) -> Answered<api::Run> {
    let name = run_name(&call)?;
    call.answer(|state, reader, _| {
        let row = query::run(state, reader.namespace, reader.id, &name)?;
        if row.created_at.is_none() {
            let message = "the gate remembers no start of this run by this agent";
            return Err(Problem::not_found("Run not found", message));
        }
        Ok(view(reader.id, &row))
    })
    .await
}

async fn change(call: Authed, Json(body, _): Json<RunRequest>) -> Answered<api::Run> {
    let (gate, name, request_key) = (&call.app.gate, run_name(&call)?, request_key(&call, &body)?);
    let mut fields = Fields::of(body.value);
    let action = fields.string(field!(RunRequest, action))?;
    let start = fields.string(field!(RunRequest, start))?.as_deref().and_then(parse_start);
    let start = start.ok_or_else(|| Problem::invalid(field!(RunRequest, start), EXPECTED_START));
    let is_job = fields.flag(field!(RunRequest, job))?;
    let reports_exit = fields.flag(field!(RunRequest, reports_exit))?;
    let accepts_writes = fields.flag(field!(RunRequest, accepts_writes))?;
    let left_out_from = fields.whole(field!(RunRequest, left_out_from_ms), TIME_MS_MAX)?;
    fields.nothing_else(&[])?;
    let action = match action.as_deref() {
        Some("join") => RunAction::Join,
        Some("supersede") => RunAction::Supersede(gate.new_start_id()),
        Some("begin") => RunAction::Begin { start: start?, is_job, reports_exit, accepts_writes },
        Some("succeed") => RunAction::Succeed { start: start?, is_job },
        Some("fail") => {
            RunAction::Fail { start: start?, left_out_from: left_out_from.map(LogTime) }
        }
        _ => {
            let message = "expected join, supersede, begin, succeed or fail";
            return Err(Problem::invalid(field!(RunRequest, action), message));
        }
    };
    let answer = gate.change_run(&call.caller, &name, action, request_key).await?;
    let Reply::Run(row) = answer.unwrapped().0 else { return Err(not_accepted(&answer)) };
    Ok(Answer::ok(&view(call.caller.agent.id, row)).committed(&answer))
}

fn run_name(call: &Authed) -> Result<String, Problem> {
    gate::run_name(call.path("name"))
        .ok_or_else(|| Problem::field("name", "expected the name of a run"))
}

fn parse_start(text: &str) -> Option<StartId> {
    u64::from_str_radix(text, 16).ok().map(StartId)
}

fn view(agent: AgentId, row: &RunRow) -> api::Run {
    api::Run {
        agent_id: agent.to_string(),
        start: format!("{:016x}", row.start.0),
        created_at: row.created_at.map(iso),
        began_at: row.began_at.map(iso),
        job: row.is_job,
        unfinished: row.unfinished,
        accepted_at: row.accepted_at.map(iso),
        finished_at: row.finished_at.map(iso),
        erased: row.is_erased,
        failed_at: row.failed_at.map(iso),
        left_out_from: row.left_out_from.map(iso),
        optional_from: row.optional_writes.map(|(from, _)| iso(from)),
        optional_until: row.optional_writes.map(|(_, until)| iso(until)),
    }
}

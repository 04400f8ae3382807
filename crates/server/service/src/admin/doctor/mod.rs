//! The route of `qgate doctor`, which tries what a namespace's configuration promises.
//!
//! Invariant: a request names stored documents, and never an address.

mod reviewers;

use api::{CheckResult, DoctorCheck, DoctorRequest, field};
use futures::future::BoxFuture;
use gate::Freshness;
use serde::{Deserialize, Serialize};
use types::{NodeId, Role};

use crate::access::permission::Permission;
use crate::operation::{Operation, post};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::response::answer::{Answer, Answered};

const EXAMINE: Permission =
    Permission::role(Role::may_operate, "running doctor needs a key of role operator or admin");

/// The kinds of checks, in the order of a report.
const KINDS: [&str; 6] = ["cluster", "destination", "channel", "sink", "policies", "backup"];

/// Runs the checks whose results depend on a node.
pub trait Doctor: Send + Sync {
    /// Returns the results of these nodes. One that gives none has a result that says so.
    fn examine_nodes<'a>(
        &'a self,
        nodes: &'a [NodeId],
        run: &'a DoctorRun,
    ) -> BoxFuture<'a, Vec<DoctorCheck>>;
}

/// One run of the checks. Nodes of different releases send it to each other as JSON.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DoctorRun {
    /// The id of the caller's namespace.
    pub namespace: u32,
    /// The log entry that a node must have applied before it reads the documents.
    pub index: u64,
    /// The caller's name, for test messages.
    pub caller: String,
    /// The one voter that sends test messages, if the request asks for them.
    pub sender: u64,
    /// What to check.
    pub request: DoctorRequest,
}

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("runDoctor", "/v1/doctor", EXAMINE, examine)
            .summary("Try the configuration from every voter"),
    ]
}

async fn examine(call: Authed, Json(body, _): Json<DoctorRequest>) -> Answered<api::DoctorReport> {
    let mut fields = Fields::of(body.value);
    let request = DoctorRequest {
        destinations: fields.strings(field!(DoctorRequest, destinations))?,
        channels: fields.strings(field!(DoctorRequest, channels))?,
        sinks: fields.strings(field!(DoctorRequest, sinks))?,
        lookups: Some(fields.flag(field!(DoctorRequest, lookups))?),
        reviewers: Some(fields.flag(field!(DoctorRequest, reviewers))?),
        send_test: Some(fields.flag(field!(DoctorRequest, send_test))?),
    };
    fields.nothing_else(&[])?;
    // This confirms the caller's role before anything leaves a node.
    let ((), point) = call.read_at(Freshness::default(), |_, _, _| Ok(())).await?;
    let counts = reviewers::check(&call, &request).await?;

    let status = call.app.gate.log().status();
    let voters = Vec::from_iter(status.members.iter().filter(|one| one.voter).map(|one| one.node));
    let is_voter = voters.contains(&status.node);
    let sender = if is_voter { None } else { status.leader.or(voters.first().copied()) };
    let run = DoctorRun {
        namespace: call.namespace().0,
        index: point.index.0,
        caller: call.caller.agent.name.clone(),
        sender: sender.unwrap_or(status.node).0,
        request,
    };
    let mut checks = match &call.app.outside.doctor {
        Some(doctor) => doctor.examine_nodes(&voters, &run).await,
        None => {
            let why = "this server makes no outbound connections";
            vec![DoctorCheck::new("cluster", None, "voters", CheckResult::NotTried, why)]
        }
    };
    checks.extend(counts);
    let position = |one: &DoctorCheck| KINDS.iter().position(|kind| *kind == one.kind);
    checks.sort_by(|one, other| (position(one), &one.name).cmp(&(position(other), &other.name)));
    let count = |result| checks.iter().filter(|one| one.result == result).count();
    let [problems, warnings, not_tried] =
        [CheckResult::Problem, CheckResult::Warning, CheckResult::NotTried].map(count);
    let voters = voters.iter().map(|node| node.0).collect();
    Ok(Answer::ok(&api::DoctorReport { voters, checks, problems, warnings, not_tried }).at(point))
}

//! Simulation: evaluates policy for an intent without storing anything.
//!
//! Uses the same facts and judgement as for a real intent, and lists the checks that it skips.
//! Invariant: look-ups are read only for the policies in force. A caller's own documents could
//! otherwise run any query at a destination. A simulation leaves no record, so it reads nothing
//! about intents that would be hidden from its caller. An agent learns nothing from the rules of a
//! resource that it may not use.

use std::sync::Arc;

use api::{SimulateRequest, field};
use gate::{Asker, Candidates, ErrorCode, History, Nominator, SubmitRequest, Withheld, agent_view};
use ledger::decide::{self, Simulated, Simulation};
use ledger::forms::Refusal;
use ledger::forms::access::AgentRow;
use ledger::forms::rules::{Grounds, Stake};
use ledger::query::{self, MapState, Read, Sight};
use payloads::http::twins;
use payloads::{Inputs, Subject};
use policy::{Applies, Facts};
use policy_compiler::Engine;
use serde_json::Value;
use types::{
    Destination, IntentId, LogTime, LookupAnswer, NamespaceId, Outcome, Phase, Proposal, Reason,
    Role,
};
use yaml_reader::Problem as PolicyProblem;

use crate::access::permission::Permission;
use crate::admin::policy_changes::documents;
use crate::intents::submit::{Spelling, read};
use crate::intents::view::{reason_views, score};
use crate::operation::{Operation, post};
use crate::people::named::named_approvals;
use crate::request::body::{JsonBody, LateJson};
use crate::request::call::Authed;
use crate::request::fields::{Fields, misspelled, nearest};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::{Problem, places};
use crate::response::refusals::refused;

const OUT_OF_SCOPE_NOTE: &str = "simulated: nothing was stored; no rule was consulted, because the \
                                 agent's own scope forbids this intent";

const LOOKUPS_NOTE: &str = "; look-ups were not read, because only the policies in force may read \
                            destinations";

const RESTRICTED_LOOKUPS_NOTE: &str = "; look-ups were not read, because the intent is restricted";

const SIMULATE: Permission = Permission::role(
    |role| role.may_submit() || role.may_read_all(),
    "simulating needs a key that may submit or read all",
);
const TRY_POLICIES: Permission = Permission::role(
    Role::may_read_all,
    "trying other policies needs a key of role reviewer, auditor or admin",
);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("simulateIntent", "/v1/policies/simulate", SIMULATE, simulate)
            .summary("Evaluate an intent without storing it"),
    ]
}

/// The input of a simulation, and the agent to simulate.
struct Trial {
    namespace: NamespaceId,
    agent: Arc<AgentRow>,
    /// The value of `now` in expressions.
    now: LogTime,
    request: SubmitRequest,
    /// The destination of the resource, or else of one that it resembles.
    destination: Option<Destination>,
    /// The kind of destination that would execute it, and when. Agents may see only this; details
    /// of the destination need a role that may read all.
    carried_out: Option<api::SimulatedExecution>,
}

/// The policies that a simulation judges with.
struct Rules {
    engine: Arc<Engine>,
    /// `None` for the caller's own documents.
    version: Option<u64>,
    warnings: Vec<PolicyProblem>,
}

async fn simulate(
    call: Authed,
    LateJson(body, _): LateJson<SimulateRequest>,
) -> Answered<api::Simulation> {
    let _turn = call.app.gate.turns().single(call.caller.who(), body.len()).await;
    let body = JsonBody::from_bytes(&call.app.gate, body, false).await?;
    let (body, candidate) = split(body)?;
    if candidate.is_some() {
        call.require(&TRY_POLICIES).await?;
    }
    let bytes = body.bytes;
    let reading = call.app.gate.pool().run(bytes, move || read(body, Spelling::Intents));
    let request = reading.await??;
    let namespace = call.namespace();
    let resource = request.proposal.destination.clone();
    let read = call.read(|state, reader, progress| {
        let engine = call.app.gate.engine_in_view(state, namespace)?;
        let serving = query::serving(state, namespace, &resource)?;
        let carried_out = serving.as_ref().map(|found| {
            let execute = found.has_connector().then(|| found.execute.name());
            api::SimulatedExecution {
                kind: found.writer().kind().into(),
                execute: execute.map(Into::into),
            }
        });
        let mut resembles = engine.resembled(&resource, request.metadata.as_ref());
        let mut destination = serving;
        for name in &resembles {
            destination = destination.or(query::serving(state, namespace, name)?);
        }
        // A twin lends its rules, but not its destination.
        resembles.extend(twins(request.metadata.as_ref()).map(str::to_owned));
        let is_limited = reader.viewer(state)?.is_limited();
        let destination = destination.as_deref().cloned();
        Ok((engine, (destination, resembles), carried_out, progress.time, is_limited))
    });
    let ((engine, (destination, resembles), carried_out, applied, is_limited), point) =
        read.await?;
    let (agent, now) = (call.caller.agent.clone(), call.app.gate.now());
    let mut trial = Trial { namespace, agent, now, request, destination, carried_out };
    // The policies in force cost what they cost a submit. The caller's own may cost anything.
    let cost = if candidate.is_some() { usize::MAX } else { bytes };
    let prepare = move || {
        trial.request.describe_payload();
        Ok::<_, Problem>(Arc::new((trial, rules(candidate, engine)?)))
    };
    let both = call.app.gate.pool().run(cost, prepare).await??;
    let forbidden = decide::scope_reasons(&call.caller.agent, &both.0.request.proposal, &resembles);
    if !forbidden.is_empty() && !call.caller.agent.role.may_read_all() {
        let answer = move || Answer::ok(&out_of_scope(&both.0, &both.1, &forbidden));
        return Ok(call.app.gate.pool().run(cost, answer).await?.at(point));
    }
    let mut lookups = call.app.gate.lookups(namespace)?;
    let Trial { agent, request, .. } = &both.0;
    let asker = Asker { intent: IntentId(0), agent: Some(agent), proposal: &request.proposal };
    let is_in_force = both.1.version.is_some();
    let mut facts = loop {
        let (own, answers) = (both.clone(), lookups.answers());
        let extract = move || Box::new(facts(&own.0, &own.1, &answers));
        let facts = call.app.gate.pool().run(cost.saturating_add(lookups.bytes()), extract).await?;
        let may_read = is_in_force
            && !(is_limited && is_hidden(&call, &both.0.request.proposal, &both.1, &facts).await?);
        if !may_read || !lookups.read(asker, facts.wanted()).await {
            break facts;
        }
    };
    let now = call.app.gate.now().max(applied);
    let grounds = Grounds::from_facts(&facts);
    let needs_state = grounds.is_some() || facts.nominations().next().is_some();
    let hidden = match grounds.filter(|_| is_limited) {
        Some(grounds) => hidden_stakes(&call, &both.1, &grounds.stakes).await?,
        None => Vec::new(),
    };
    if !needs_state {
        let judge =
            move || judged(None, now, &both.0, &both.1, &facts, &[]).map(|one| Answer::ok(&one));
        return Ok(call.app.gate.pool().run(cost, judge).await??.at(point));
    }
    let judged = call.app.gate.read_aside(call.caller.reader(), move |_, state, progress| {
        let (trial, rules) = &*both;
        let (set, proposal) = (rules.engine.set(), &trial.request.proposal);
        let intent = Nominator { agent: trial.agent.id, proposal, history: &History::default() };
        Candidates::new(namespace).complete(state, set, intent, &mut facts)?;
        Ok(judged(Some(state), now.max(progress.time), trial, rules, &facts, &hidden))
    });
    Ok(Answer::ok(&judged.await??).at(point))
}

/// The budgets and order rules that may count intents which the caller cannot see.
async fn hidden_stakes(
    call: &Authed,
    rules: &Rules,
    stakes: &[Stake],
) -> Result<Vec<Stake>, Problem> {
    let read = call.read(|state, reader, _| {
        let (viewer, mut hidden) = (reader.viewer(state)?, Vec::new());
        for stake in stakes {
            // The caller's own documents could name the budgets of any gate.
            if rules.version.is_none() || !viewer.sees_history(rules.engine.set(), stake)? {
                hidden.push(stake.clone());
            }
        }
        Ok(hidden)
    });
    Ok(read.await?.0)
}

/// Whether such a write by somebody else would be hidden from the caller. If so, it fails for a
/// caller who cannot submit. A `when` that still lacks a look-up counts as true.
async fn is_hidden(
    call: &Authed,
    proposal: &Proposal,
    rules: &Rules,
    facts: &Facts,
) -> Result<bool, Problem> {
    let applying = facts.findings.iter().filter(|one| one.applies != Some(Applies::No));
    let restrictions: Vec<_> =
        applying.filter_map(|one| rules.engine.set().gate(one.scope)?.restriction()).collect();
    let (resource, trigger) = (&proposal.destination, proposal.trigger.as_deref());
    let read = call.read(|state, reader, _| {
        Ok(reader.viewer(state)?.sight_of_write(&restrictions, resource, trigger)?)
    });
    let (Sight::Hidden(by), _) = read.await? else { return Ok(false) };
    if call.caller.agent.role.may_submit() {
        return Ok(true);
    }
    Err(Problem::new(ErrorCode::IntentRestricted, format!("such an intent is {by}")))
}

/// The intent, without the documents to evaluate.
fn split(
    mut body: JsonBody,
) -> Result<(JsonBody, Option<Vec<policy_compiler::SourceFile>>), Problem> {
    let field = field!(SimulateRequest, policies);
    let documents = match body.take(field) {
        Some(policies) => {
            documents(&mut Fields::of(Value::from_iter([(field.name(), policies)])), field)?
        }
        None => None,
    };
    // If misspelled documents were ignored, the active ones would be silently used instead.
    let names = body.value.as_object().into_iter().flat_map(|members| members.keys());
    for name in names {
        if let Some(meant) = nearest(name, [field.name()].into_iter()) {
            return Err(misspelled(name, meant));
        }
    }
    Ok((body, documents))
}

/// The caller's documents if it sent some, and otherwise the policies in force.
fn rules(
    candidate: Option<Vec<policy_compiler::SourceFile>>,
    in_force: Arc<Engine>,
) -> Result<Rules, Problem> {
    let Some(files) = candidate else {
        let version = Some(in_force.version());
        return Ok(Rules { engine: in_force, version, warnings: Vec::new() });
    };
    let compiled = policy_compiler::compile(&files).map_err(gate::GateError::InvalidPolicy)?;
    let engine = Arc::new(Engine::new(Arc::new(compiled.set), 0));
    Ok(Rules { engine, version: None, warnings: compiled.warnings })
}

fn facts(trial: &Trial, rules: &Rules, answers: &[LookupAnswer]) -> Facts {
    let SubmitRequest { proposal, payload, metadata, context, .. } = &trial.request;
    let (agent, context) = (Some(agent_view(&trial.agent)), context.as_ref());
    let destination = trial.destination.as_ref();
    let target = destination.filter(|found| found.reads_rows()).map(|found| found.name.as_str());
    let subject = Subject {
        namespace: trial.namespace,
        proposal,
        payload,
        metadata: metadata.as_ref(),
        has_rows: false,
        inputs: Inputs {
            now: trial.now,
            agent,
            context,
            answers,
            has_destination: destination.is_some(),
            target,
            ..Inputs::default()
        },
    };
    rules.engine.facts_in(&subject, destination.and_then(|found| found.environment.as_deref()))
}

/// The answer for an intent that the agent's registration blocks for these reasons.
fn out_of_scope(trial: &Trial, rules: &Rules, reasons: &[Reason]) -> api::Simulation {
    let Facts { record_count, risk, .. } = facts(trial, rules, &[]);
    let first = reasons.first().map(|reason| reason.message.clone());
    api::Simulation {
        outcome: Outcome::Block.name().into(),
        status: Phase::Blocked.status().into(),
        phase: Phase::Blocked.name().into(),
        reasons: reason_views(reasons),
        reason_detail: first.clone(),
        block_reason: first,
        required_approvals: 0,
        named_approvals: Vec::new(),
        owner_may_confirm: None,
        covered: false,
        record_count,
        counted: None,
        carried_out: None,
        policy_version: rules.version,
        policy_digest: rules.engine.set().digest.to_string(),
        windows_it_would_open: 0,
        risk_score: score(&risk),
        risk_level: risk.level.name().into(),
        warnings: Vec::new(),
        stored: false,
        not_consulted: ["rules", "idempotency_keys", "quotas"].map(Into::into).into(),
        note: OUT_OF_SCOPE_NOTE.into(),
    }
}

/// The answer: what the rules say of the facts, with budgets and order rules as they are now.
/// Only an intent that has grounds, or approvers from data, needs the state.
fn judged(
    state: Option<&dyn Read>,
    now: LogTime,
    trial: &Trial,
    rules: &Rules,
    facts: &Facts,
    hidden: &[Stake],
) -> Result<api::Simulation, Problem> {
    if let Some(fault) = &facts.profile_fault {
        return Err(refused(&Refusal::Profile(fault.clone())));
    }
    let (namespace, set) = (trial.namespace, rules.engine.set());
    let simulation = Simulation { namespace, agent: trial.agent.id, set, facts, hidden };
    let Simulated { outcome, phase, mut reasons, approvals, windows, mut not_consulted, mut note } =
        simulation.run(state.unwrap_or(&MapState::default()), now)?;
    let has_lookups = Grounds::from_facts(facts).is_some_and(|one| one.lookups.is_some());
    Withheld::in_simulation(trial.agent.role)
        .with_lookups(has_lookups)
        .filter_reasons(&mut reasons);
    if !facts.wanted().is_empty() {
        not_consulted.push("lookups");
        note.push_str(if rules.version.is_none() { LOOKUPS_NOTE } else { RESTRICTED_LOOKUPS_NOTE });
    }
    // The names are data of look-ups, which agents do not get. Unread ones name nobody yet.
    let shows_names =
        phase == Phase::Held && trial.agent.role.may_read_all() && facts.wanted().is_empty();
    let named = state.filter(|_| shows_names);
    let named = named.map(|state| named_approvals(state, namespace, &approvals));
    let first = reasons.first().map(|reason| reason.message.as_str());
    Ok(api::Simulation {
        outcome: outcome.name().into(),
        status: phase.status().into(),
        phase: phase.name().into(),
        reasons: reason_views(&reasons),
        reason_detail: first.map(Into::into),
        block_reason: first.filter(|_| phase != Phase::Allowed).map(Into::into),
        required_approvals: approvals.count,
        named_approvals: named.transpose()?.unwrap_or_default(),
        owner_may_confirm: approvals.owner_may_confirm.then_some(true),
        covered: facts.covered,
        record_count: facts.record_count,
        counted: facts.counted.clone(),
        carried_out: trial.carried_out.clone(),
        policy_version: rules.version,
        policy_digest: set.digest.to_string(),
        windows_it_would_open: windows,
        risk_score: score(&facts.risk),
        risk_level: facts.risk.level.name().into(),
        warnings: places(&rules.warnings),
        stored: false,
        not_consulted: not_consulted.into_iter().map(Into::into).collect(),
        note: format!("simulated: {note}"),
    })
}

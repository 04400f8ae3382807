//! `qgate policy simulate`: what policy would say about an intent, and why. Nothing is stored.
//!
//! With `--policies` it works offline, with the parser and the engine of the gate and an empty
//! world: no window is open, no rate or budget is used up, and no look-up is read.

use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use client::{Request, TypedBody, Verdict};
use gate::SubmitRequest;
use gate::ids::unix_ms;
use ledger::decide::{Simulated, Simulation};
use ledger::forms::Refusal;
use ledger::forms::rules::Grounds;
use ledger::query::MapState;
use payloads::{AgentView, Inputs, Subject};
use policy::approvers::{NamedApprovers, Nominees};
use policy::{Facts, Finding, GroupNeed};
use policy_compiler::Engine;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::Global;
use qgate_terminal::output::{Column, Output, cell, harmless, note};
use serde_json::{Map, Value, json};
use service::read_intent;
use types::{AgentId, LogTime, NamespaceId, Phase, Reason, RuleSource};

use crate::common::{read_json, reasons};
use crate::intent::view::{OWNER_MAY_CONFIRM, approvers};
use crate::policy::checked;
use crate::policy::sources::{Sources, shown};

const DESTINATIONS_NOTE: &str = "; the environment of a destination is not known";
const LOOKUPS_NOTE: &str = "; look-ups were not read, and `qgate policy test` can answer them";
const ACCOUNTS_NOTE: &str = "; budgets and order rules saw no earlier intents";
const NAMES_NOTE: &str = "; every name was taken for somebody who may approve";

/// The agent that expressions see offline.
const AGENT: AgentView<'static> = AgentView {
    id: AgentId(0),
    name: "simulated",
    owner: None,
    framework: None,
    risk_tier: "standard",
    metadata: None,
};

/// The part of an [`api::Simulation`] that an offline simulation has too.
#[derive(serde::Deserialize)]
struct Decision {
    outcome: api::Outcome,
    status: api::Status,
    required_approvals: u32,
    #[serde(default)]
    named_approvals: Vec<NamedApproval>,
    owner_may_confirm: Option<bool>,
    record_count: Option<u64>,
    counted: Option<String>,
    reasons: Vec<api::Reason>,
    note: String,
}

/// The JSON output of an offline simulation. Its members are a subset of [`api::Simulation`].
#[derive(serde::Serialize)]
struct OfflineSimulation<'a> {
    outcome: &'a str,
    status: api::Status,
    required_approvals: u32,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    named_approvals: Vec<NamedApproval>,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner_may_confirm: Option<bool>,
    record_count: Option<u64>,
    counted: Option<&'a str>,
    covered: bool,
    reasons: Vec<OfflineReason<'a>>,
    not_consulted: Vec<&'a str>,
    note: String,
}

/// The part of an [`api::NamedApproval`] that is known without people.
#[derive(serde::Serialize, serde::Deserialize)]
struct NamedApproval {
    count: u32,
    label: String,
    fallback: bool,
}

/// An [`api::Reason`] that omits an unknown `file` and `line`, where the gate sends null.
#[derive(serde::Serialize)]
struct OfflineReason<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    gate: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    policy: Option<&'a str>,
    rule: &'a str,
    outcome: &'a str,
    message: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    line: Option<u32>,
    hits: Vec<api::Hit>,
    hits_total: u64,
}

const DECISION: &[Column<Decision>] = &[
    ("decision", |row| cell(&row.outcome)),
    ("status", |row| cell(&row.status)),
    ("approvals", |row| cell(&row.required_approvals)),
    ("approvers", |row| {
        let need = |one: &NamedApproval| {
            format!("{} of {}", one.count, approvers(&one.label, one.fallback))
        };
        let needs: Vec<_> = row.named_approvals.iter().map(need).collect();
        (!needs.is_empty()).then(|| needs.join(", "))
    }),
    ("confirmation", |row| row.owner_may_confirm.map(|_| OWNER_MAY_CONFIRM.into())),
    ("records", |row| cell(&row.record_count)),
    ("counted", |row| cell(&row.counted)),
];

/// Show how the policies would decide an intent, without submitting it.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate policy simulate intent.json --policies policies     offline\n  \
    qgate policy simulate intent.json                         with the active policies")]
pub(crate) struct SimulateArgs {
    /// JSON file with the intent, or `-` for standard input, e.g. intent.json
    #[arg(value_name = "INTENT.json")]
    intent: PathBuf,
    /// Evaluate the intent offline against the policies in this directory, instead of the gate's
    /// active policies, e.g. ./policies
    #[arg(long, value_name = "DIR")]
    policies: Option<PathBuf>,
    /// Exit with 10 if the intent would be held, or 11 if it would be blocked. A simulation does
    /// not detect duplicates
    #[arg(long)]
    exit_decision: bool,
}

/// Runs `qgate policy simulate`.
pub(crate) async fn run(global: &Global, args: SimulateArgs) -> Outcome {
    let Value::Object(intent) = read_json(&args.intent)? else {
        return Err(Failure::usage(format!("{}: not a JSON object", args.intent.display()))
            .next("write it as `qgate intent submit` takes it"));
    };
    let body = match &args.policies {
        Some(directory) => judge(&Sources::from_path(directory)?, intent)?,
        None => {
            let request = Request::post(&["v1", "policies", "simulate"], &Value::Object(intent));
            global.client()?.fetch::<api::Simulation>(request).await?.body
        }
    };
    let answer = TypedBody { data: client::decode(&body)?, body };
    print(global.output(), &answer);
    exit_of(&answer.data.outcome, args.exit_decision)
}

fn exit_of(said: &api::Outcome, exit_decision: bool) -> Outcome {
    let verdict = match said {
        api::Outcome::Allow => Verdict::Allowed,
        api::Outcome::Hold => Verdict::Held,
        api::Outcome::Block => Verdict::Blocked,
        api::Outcome::Duplicate => Verdict::Duplicate,
        api::Outcome::Other(other) => {
            let what = format!("the gate answered with an unknown outcome: {other:?}");
            return Err(Failure::refused(what).next("use qgate in the version of the gate"));
        }
    };
    Ok(Exit::of_verdict(verdict, exit_decision))
}

fn print(output: Output, answer: &TypedBody<Decision>) {
    output.answer(answer, DECISION);
    reasons(output, &answer.data.reasons);
    output.remark(&harmless(&answer.data.note));
}

/// Judges an intent with policies from disk.
fn judge(sources: &Sources, intent: Map<String, Value>) -> Result<Value, Failure> {
    let mut request = read_intent(intent)
        .map_err(|what| Failure::usage(what).next("write it as `qgate intent submit` takes it"))?;
    let compiled = checked(sources)?;
    compiled.warnings.iter().for_each(|warning| note(&format!("warning: {}", shown(warning))));
    let engine = Engine::new(Arc::new(compiled.set), 1);
    request.describe_payload();
    let SubmitRequest { proposal, payload, metadata, context, .. } = request;
    let now = LogTime(unix_ms());
    let mut facts = engine.facts(&Subject {
        namespace: NamespaceId::DEFAULT,
        proposal: &proposal,
        payload: &payload,
        metadata: metadata.as_ref(),
        has_rows: false,
        inputs: Inputs { now, agent: Some(AGENT), context: context.as_ref(), ..Inputs::default() },
    });
    if let Some(fault) = &facts.profile_fault {
        return Err(Failure::refused(Refusal::Profile(fault.clone()).to_string()));
    }
    trust_names(&mut facts);
    let (namespace, set) = (NamespaceId::DEFAULT, engine.set());
    let simulation = Simulation { namespace, agent: AGENT.id, set, facts: &facts, hidden: &[] };
    let simulated = simulation.run(&MapState::default(), now);
    let Simulated { outcome, phase, reasons, approvals, mut not_consulted, note, .. } =
        simulated.map_err(|fault| Failure::refused(fault.to_string()))?;
    not_consulted.push("destinations");
    let mut note = format!("simulated offline: {note}{DESTINATIONS_NOTE}");
    if !facts.wanted().is_empty() {
        not_consulted.push("lookups");
        note.push_str(LOOKUPS_NOTE);
    }
    if Grounds::from_facts(&facts).is_some_and(|all| !all.stakes.is_empty()) {
        note.push_str(ACCOUNTS_NOTE);
    }
    let is_held = phase == Phase::Held;
    // A look-up that was not read names nobody yet.
    let needs = approvals.all_of.iter().filter(|_| is_held && facts.wanted().is_empty());
    let named_approvals: Vec<_> = needs.filter_map(named_approval).collect();
    if named_approvals.iter().any(|one| !one.fallback) {
        not_consulted.push("people");
        note.push_str(NAMES_NOTE);
    }
    Ok(json!(OfflineSimulation {
        outcome: outcome.name(),
        status: phase.status().into(),
        required_approvals: approvals.count,
        named_approvals,
        owner_may_confirm: approvals.owner_may_confirm.then_some(true),
        record_count: facts.count(),
        counted: facts.counted.as_deref(),
        covered: facts.covered,
        reasons: reasons.iter().map(reason).collect(),
        not_consulted,
        note,
    }))
}

/// There are no people offline, so each name stands for a group of its own.
fn trust_names(facts: &mut Facts) {
    for finding in facts.findings.iter_mut().flat_map(|scope| &mut scope.findings) {
        let Finding::Nominations(all) = finding else { continue };
        for one in all.iter_mut().filter(|one| !one.names.is_empty()) {
            let approvers = NamedApprovers { groups: one.names.clone(), ..Default::default() };
            one.found = Some(Nominees { label: one.names.join(" or "), approvers });
        }
    }
}

fn named_approval(need: &GroupNeed) -> Option<NamedApproval> {
    let fallback = need.named.as_ref()?.is_fallback;
    Some(NamedApproval { count: need.count, label: need.group.clone(), fallback })
}

fn reason(reason: &Reason) -> OfflineReason<'_> {
    let (gate, policy) = match &reason.source {
        RuleSource::Gate(name) => (Some(name.as_str()), None),
        RuleSource::Policy(id) => (None, Some(id.as_str())),
        RuleSource::Default => (None, Some("default_policy")),
        RuleSource::System => (None, None),
    };
    let place = (reason.place.line > 0).then_some(&reason.place);
    let hits = reason.hits.iter();
    let hits = hits.map(|hit| api::Hit { path: hit.path.clone(), excerpt: hit.excerpt.clone() });
    OfflineReason {
        gate,
        policy,
        rule: &reason.rule,
        outcome: reason.outcome.name(),
        message: &reason.message,
        file: place.map(|place| place.file.as_str()),
        line: place.map(|place| place.line),
        hits: hits.collect(),
        hits_total: reason.hits_total,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn fixture(name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/fixtures/incident").join(name)
    }

    fn judged(intent: &str) -> Value {
        let sources = Sources::of_paths(&[fixture("gates.yaml")]).unwrap();
        let Value::Object(intent) = read_json(&fixture(intent)).unwrap() else { panic!() };
        judge(&sources[0], intent).unwrap()
    }

    #[test]
    fn the_incidents_are_judged_offline() {
        let cases = [
            ("bulk-overwrite.json", "hold", 847, "crm-enrichment-guard require_approval_over"),
            ("duplicate-call.json", "allow", 1, "- -"),
            (
                "broken-template.json",
                "hold",
                312,
                "email-template-guard require_approval_if_template_error",
            ),
        ];
        for (file, outcome, records, by) in cases {
            let body = judged(file);
            assert_eq!(body["outcome"], outcome, "{file}: {body}");
            assert_eq!(body["record_count"], records, "{file}");
            let first = |name: &str| body["reasons"][0][name].as_str().unwrap_or("-");
            assert_eq!(format!("{} {}", first("gate"), first("rule")), by, "{file}");
        }
    }

    #[test]
    fn an_uncovered_resource_is_held_and_no_resource_is_a_usage_error() {
        let sources = Sources::of_paths(&[fixture("gates.yaml")]).unwrap();
        let intent = |value: Value| value.as_object().cloned().unwrap();
        let body = judge(&sources[0], intent(json!({"resource": "unknown"}))).unwrap();
        assert_eq!((&body["outcome"], &body["covered"]), (&json!("hold"), &json!(false)));
        let failure = judge(&sources[0], intent(json!({"payload": 1}))).unwrap_err();
        assert_eq!(failure.exit, Exit::Usage);
        for name in ["recordCount", "record_count", "estimated_records"] {
            let ask = json!({"resource": "crm.contacts", "trigger": "write", name: 847});
            let body = judge(&sources[0], intent(ask)).unwrap();
            assert_eq!((&body["outcome"], &body["record_count"]), (&json!("hold"), &json!(847)));
            assert!(body["note"].as_str().unwrap().contains("dedup windows"));
        }
    }

    #[test]
    #[rustfmt::skip]
    fn what_the_gate_refuses_is_refused_offline_by_its_field() {
        let sources = Sources::of_paths(&[fixture("gates.yaml")]).unwrap();
        let cases = [
            (json!({"recordCount": 1, "record_count": 2}),   "$.record_count: conflicts with"),
            (json!({"record_count": -1}),                    "$.record_count: expected a whole"),
            (json!({"recordCout": 900}),                     "did you mean `recordCount`?"),
            (json!({"metadata": "none"}),                    "$.metadata: expected an object"),
            (json!({"trigger": 7}),                          "$.trigger: expected a string"),
            (json!({"approval_provider": "sms"}),            "$.approval_provider: unsupported"),
            (json!({"assurance": {"required_factors": ["otp"]}}), "$.assurance.required_factors"),
            (json!({"sensitivity_tags": "pii"}),             "$.sensitivity_tags: expected a list"),
        ];
        for (more, expected) in cases {
            let mut ask = json!({"resource": "crm.contacts"}).as_object().cloned().unwrap();
            ask.extend(more.as_object().cloned().unwrap());
            let failure = judge(&sources[0], ask).unwrap_err();
            assert_eq!(failure.exit, Exit::Usage, "{more}");
            assert!(failure.what.contains(expected), "{more}: {}", failure.what);
        }
    }

    #[test]
    fn a_profile_is_checked_as_the_gate_checks_it() {
        let sources = Sources::of_paths(&[fixture("gates.yaml")]).unwrap();
        let intent = |metadata: Value| {
            let body = json!({
                "resource": "crm.contacts", "trigger": "write", "profile": "crm.import.v1",
                "payload": {"id": 1}, "metadata": metadata,
            });
            body.as_object().cloned().unwrap()
        };
        let failure = judge(&sources[0], intent(json!({"object_type": "lead"}))).unwrap_err();
        assert_eq!(failure.exit, Exit::Refused);
        assert!(failure.what.contains("metadata.record_count"), "{}", failure.what);
        let fits = intent(json!({"object_type": "lead", "record_count": 1}));
        assert_eq!(judge(&sources[0], fits).unwrap()["outcome"], "allow");
    }

    #[test]
    fn decisions_become_exit_codes_only_when_asked() {
        for (said, code) in [("allow", 0), ("hold", 10), ("block", 11), ("duplicate", 12)] {
            assert_eq!(exit_of(&said.into(), true).unwrap() as u8, code);
            assert_eq!(exit_of(&said.into(), false).unwrap() as u8, 0);
        }
        assert!(exit_of(&"maybe".into(), false).is_err());
    }
}

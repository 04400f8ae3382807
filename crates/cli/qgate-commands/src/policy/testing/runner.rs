//! Runs the steps of one test, and compares what happened with what was expected.
//!
//! Invariant: a test passes only if every step was carried out. A look-up without an answer and a
//! refusal that was not expected are failures.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use gate::{SubmitRequest, agent_view};
use ledger::forms::access::AgentRow;
use ledger::forms::execution::{IssueOrder, ReportOrder};
use ledger::forms::intents::{Approve, Head, Reject, Submit};
use ledger::forms::{Command, Duplicate, Refusal, Reply};
use ledger::query;
use payloads::{Inputs, Subject};
use policy::{Facts, GroupNeed, RuleKind};
use policy_compiler::Engine;
use policy_compiler::test_file::{
    Action, Ending, Expectation, LookupTable, State, Step, Submission, Test,
};
use types::{
    Digest, Effect, ExecutionId, IntentId, LogTime, LookupAnswer, LookupRequest, Outcome, Phase,
    Reason, Role, RuleSource, Salt, SourceLocation,
};

use super::coverage::{Reached, applying};
use super::sandbox::{NAMESPACE, Sandbox, StepError, unexpected};
use super::yaml;

/// The step at which a test failed.
#[derive(Debug)]
pub(super) struct StepFailure {
    pub(super) line: u32,
    /// What went wrong, in one line.
    pub(super) message: String,
    /// What was expected and what happened, if the step was carried out.
    pub(super) comparison: Option<(String, Observed)>,
}

/// What a step has led to.
#[derive(Debug)]
pub(super) struct Observed {
    pub(super) state: State,
    /// The approvals that it needs in all; 0 unless policy held it.
    pub(super) approvals: u32,
    /// The people and groups of whom it needs them.
    approvers: BTreeSet<String>,
    is_confirmable: bool,
    pub(super) reasons: Vec<Reason>,
    /// The step was refused, or the intent was held again instead.
    was_stopped: bool,
}

/// An intent as it was sent. Its facts are extracted from this.
struct Sent {
    request: SubmitRequest,
    agent: AgentRow,
    at: LogTime,
}

struct Runner<'a> {
    engine: &'a Engine,
    test: &'a Test,
    reached: &'a mut Reached,
    sandbox: Sandbox,
    /// Later tables take precedence.
    lookups: Vec<&'a LookupTable>,
    /// The look-ups that the current step has read.
    requests: RefCell<Vec<LookupRequest>>,
    sent: BTreeMap<IntentId, Sent>,
    /// By name, and the last one under `None`. A submit that was refused leaves no intent.
    intents: BTreeMap<Option<&'a str>, Option<IntentId>>,
}

/// Runs a test on a new ledger, up to its first failure.
pub(super) fn run(engine: &Engine, test: &Test, reached: &mut Reached) -> Option<StepFailure> {
    let start = test.steps.first()?.at;
    let sandbox = match Sandbox::new(engine.set(), &test.cast, start) {
        Ok(sandbox) => sandbox,
        Err(StepError(message)) => {
            return Some(StepFailure { line: test.line, message, comparison: None });
        }
    };
    let (lookups, sent, intents) =
        (test.lookups.iter().collect(), BTreeMap::new(), BTreeMap::new());
    let mut runner = Runner {
        engine,
        test,
        reached,
        sandbox,
        lookups,
        requests: RefCell::default(),
        sent,
        intents,
    };
    test.steps.iter().find_map(|step| runner.check(step))
}

impl<'a> Runner<'a> {
    fn check(&mut self, step: &'a Step) -> Option<StepFailure> {
        self.lookups.push(&step.lookups);
        let repeat =
            if let Action::Submit(submission) = &step.action { submission.repeat } else { 1 };
        (1..=repeat).find_map(|round| {
            let (mut message, comparison) = match self.perform(step) {
                Err(StepError(message)) => (message, None),
                Ok(observed) => {
                    let observed = observed?;
                    let expected = match &step.expect {
                        Some(expect) if !observed.meets(expect) => expect.to_string(),
                        None if observed.was_stopped => "that the step is carried out".into(),
                        _ => return None,
                    };
                    let message = format!("expected {expected}; got {}", observed.summary());
                    (message, Some((expected, observed)))
                }
            };
            if repeat > 1 {
                message = format!("submit {round} of {repeat}: {message}");
            }
            Some(StepFailure { line: step.line, message, comparison })
        })
    }

    /// `None` for a step that only lets time pass.
    fn perform(&mut self, step: &'a Step) -> Result<Option<Observed>, StepError> {
        self.sandbox.advance(step.at)?;
        self.requests.get_mut().clear();
        let intent = self.intents.get(&step.intent.as_deref()).copied().flatten();
        let intent =
            intent.ok_or_else(|| StepError("the submit of this intent was refused".into()));
        let observed = match &step.action {
            Action::Wait if step.expect.is_none() => return Ok(None),
            Action::Wait => self.observe(intent?, &Reply::Done)?,
            Action::Submit(submission) => self.submit(submission)?,
            Action::Approve(names) => self.approve(intent?, names)?,
            Action::Reject(name) => {
                let (intent, by) = (intent?, self.sandbox.principal(name, Role::Reviewer)?.id);
                let digest = Some(self.head(intent)?.approval.digest);
                let reject = Reject {
                    intent,
                    digest,
                    reason: None,
                    guard: None,
                    channel: None,
                    requests_changes: None,
                };
                let reply = self.sandbox.send(Some(by), Command::Reject(reject))?;
                self.observe(intent, &reply)?
            }
            Action::Report(ending) => self.report(intent?, *ending)?,
        };
        self.reached.add_reasons(&observed.reasons);
        step.expect.iter().try_for_each(|expect| self.check_paths(expect))?;
        Ok(Some(observed))
    }

    fn check_paths(&self, expect: &Expectation) -> Result<(), StepError> {
        let requests = self.requests.borrow();
        for (name, expected) in &expect.paths {
            let own = requests.iter().filter(|request| request.name == *name);
            let paths = own.map(executor::lookups::path).collect::<Result<BTreeSet<_>, _>>();
            let paths = paths.map_err(|why| StepError(format!("the look-up `{name}`: {why}")))?;
            if paths != *expected {
                let [expected, paths] = [expected, &paths].map(Vec::from_iter);
                return Err(StepError(format!(
                    "expected the look-up `{name}` to request {expected:?}; got {paths:?}"
                )));
            }
        }
        Ok(())
    }

    fn submit(&mut self, submission: &'a Submission) -> Result<Observed, StepError> {
        let mut request = service::read_intent(submission.body.clone()).map_err(StepError)?;
        let payload = request.describe_payload();
        let agent = self.sandbox.principal(&submission.agent, Role::Agent)?;
        let sent = Sent { request, agent, at: self.sandbox.now() };
        let (mut facts, id) = (self.facts(&sent)?, IntentId(self.sandbox.new_id()));
        let (set, proposal) = (self.engine.set(), &sent.request.proposal);
        self.sandbox.find_approvers(set, sent.agent.id, proposal, &mut facts)?;
        let command = Command::Submit(Box::new(Submit {
            intent: id,
            request_digest: Digest::of(&id.0.to_be_bytes()),
            salt: Salt([0; 32]),
            proposal: sent.request.proposal.clone(),
            payload,
            facts: facts.clone(),
            joins: sent.request.joins.then_some(true),
            claim: None,
            refuses_twins: None,
            continues: None,
            run_start: None,
            repeats: None,
            shadow: None,
            trace: None,
            labels: None,
            identity: None,
            address: None,
            context: sent.request.context.as_ref().map(payloads::json::canonical),
        }));
        let reply = self.sandbox.send(Some(sent.agent.id), command)?;
        let (intent, observed) = match &reply {
            Reply::Submitted(..) => {
                self.sent.insert(id, sent);
                (Some(id), self.observe(id, &reply)?)
            }
            Reply::Duplicate(found) => (Some(found.first), self.duplicate(found, &facts)),
            Reply::Joined(open) => (Some(open.id), Observed::new(State::Duplicate, Vec::new())),
            Reply::Refused(refusal) => (None, Observed::refused(refusal.to_string())),
            other => return Err(unexpected(other)),
        };
        let is_held = observed.state == State::Phase(Phase::Held);
        self.reached.add_applying(self.engine.set(), &facts, |kind| match kind {
            RuleKind::RequireApprovals(_)
            | RuleKind::ExpiresAfter(_)
            | RuleKind::ReviserMayApprove(_)
            | RuleKind::RequireDigest(_) => is_held,
            RuleKind::RequireProfile(_) => matches!(reply, Reply::Refused(Refusal::Profile(_))),
            _ => false,
        });
        self.intents.insert(None, intent);
        self.intents.insert(submission.name.as_deref(), intent);
        Ok(observed)
    }

    /// The reply names the rule that found the duplicate, but not its line.
    fn duplicate(&self, found: &Duplicate, facts: &Facts) -> Observed {
        // A gate can have several dedup rules, which only the message tells apart.
        let is_named = |kind: &RuleKind| match kind {
            RuleKind::IdempotencyKey(rule) => found.message.contains(&rule.message_start()),
            _ => false,
        };
        let place = applying(self.engine.set(), facts)
            .find(|(gate, _, kind)| found.gate.as_deref() == Some(*gate) && is_named(kind))
            .map(|(_, place, _)| place);
        let reason = Reason {
            source: found.gate.clone().map_or(RuleSource::System, RuleSource::Gate),
            place: place.unwrap_or_default(),
            ..own_reason(&found.rule, Outcome::Duplicate, found.message.clone())
        };
        Observed::new(State::Duplicate, vec![reason])
    }

    fn approve(&mut self, intent: IntentId, names: &[String]) -> Result<Observed, StepError> {
        let mut reply = Reply::Done;
        for name in names {
            let (by, head) = (self.sandbox.principal(name, Role::Reviewer)?, self.head(intent)?);
            let mut groups = head.approval.rule.all_of.iter().flat_map(GroupNeed::groups);
            if let Some(group) = groups.find(|group| !self.test.cast.groups.contains_key(*group)) {
                return Err(StepError(format!(
                    "the intent needs an approval from the group `{group}`; list its members, as \
                     in `groups: {{ {group}: [{}] }}`",
                    yaml::string(name)
                )));
            }
            let who = self.sandbox.identities(by.id, intent)?;
            reply = self.send_with_facts(&by, intent, |facts| {
                Command::Approve(Box::new(Approve {
                    intent,
                    digest: Some(head.approval.digest),
                    facts,
                    reason: None,
                    guard: None,
                    on_behalf_of: None,
                    who: Some(who.clone()),
                    channel: None,
                }))
            })?;
            match &reply {
                Reply::Approved { already: true, .. } => {
                    let why = format!("the intent is already allowed, so `{name}` cannot approve");
                    return Ok(Observed::refused(why));
                }
                Reply::Approved { .. } | Reply::VoteRecorded { .. } => {}
                _ => break,
            }
        }
        self.observe(intent, &reply)
    }

    /// The agent claims the intent and reports, as a guarded function does. An intent in doubt gets
    /// the late report of its attempt.
    fn report(&mut self, intent: IntentId, ending: Ending) -> Result<Observed, StepError> {
        let (head, agent) = (self.head(intent)?, self.sent(intent)?.agent.clone());
        let open = head.execution.filter(|_| head.phase == Phase::InDoubt);
        let execution = open.unwrap_or_else(|| ExecutionId(self.sandbox.new_id()));
        if open.is_none() {
            let reply = self.send_with_facts(&agent, intent, |facts| {
                Command::IssueOrder(Box::new(IssueOrder {
                    intent,
                    execution,
                    mode: "runner_exec".into(),
                    token_hash: Digest::of(&execution.0.to_be_bytes()),
                    token_sealed: Vec::new(),
                    facts,
                    lease_ms: None,
                    starter: None,
                }))
            })?;
            if !matches!(reply, Reply::Order(_)) {
                return Ok(Observed { was_stopped: true, ..self.observe(intent, &reply)? });
            }
        }
        let report = ReportOrder {
            execution,
            token: None,
            succeeded: ending == Ending::Succeeded,
            effect: match ending {
                Ending::Failed => Some(Effect::None),
                Ending::Partial => Some(Effect::Partial),
                Ending::Succeeded | Ending::InDoubt => None,
            },
            result: None,
            executed_at: None,
            doubt: (ending == Ending::InDoubt).then(|| "the test reported `in_doubt`".into()),
            states: None,
        };
        let reply = self.sandbox.send(Some(agent.id), Command::ReportOrder(Box::new(report)))?;
        self.observe(intent, &reply)
    }

    /// Sends a command, and sends it again with new facts if the ledger asks for them.
    fn send_with_facts(
        &mut self,
        by: &AgentRow,
        intent: IntentId,
        command: impl Fn(Option<Facts>) -> Command,
    ) -> Result<Reply, StepError> {
        let reply = self.sandbox.send(Some(by.id), command(None))?;
        if !matches!(reply, Reply::FactsNeeded { .. }) {
            return Ok(reply);
        }
        let sent = self.sent.get(&intent).ok_or_else(not_stored)?;
        let (mut facts, proposal) = (self.facts(sent)?, &sent.request.proposal);
        self.sandbox.find_approvers(self.engine.set(), sent.agent.id, proposal, &mut facts)?;
        self.sandbox.send(Some(by.id), command(Some(facts)))
    }

    /// Extracts facts with the answers that the test gives at this step. It ends because every
    /// round adds an answer, and the engine limits the reads of one intent.
    fn facts(&self, Sent { request, agent, at }: &Sent) -> Result<Facts, StepError> {
        let (mut answers, write_time) = (Vec::new(), Some(self.sandbox.now()));
        loop {
            let (agent, context) = (Some(agent_view(agent)), request.context.as_ref());
            let facts = self.engine.facts(&Subject {
                namespace: NAMESPACE,
                proposal: &request.proposal,
                payload: &request.payload,
                metadata: request.metadata.as_ref(),
                has_rows: false,
                inputs: Inputs {
                    now: *at,
                    agent,
                    context,
                    answers: &answers,
                    write_time,
                    ..Inputs::default()
                },
            });
            if facts.wanted().is_empty() {
                return Ok(facts);
            }
            for request in facts.wanted() {
                let found = self.lookups.iter().rev().find_map(|table| table.answer(request));
                let Some(result) = found.cloned() else {
                    let key = yaml::string(&LookupTable::spelling(&request.keys));
                    return Err(StepError(format!(
                        "the look-up `{0}` has no answer for the key {key}; add `lookups: {{ {0}: \
                         {{ {key}: RECORD }} }}`, with `null` as RECORD if there is none",
                        request.name
                    )));
                };
                self.requests.borrow_mut().push(request.clone());
                answers.push(LookupAnswer { request: request.clone(), result });
            }
        }
    }

    fn observe(&self, intent: IntentId, reply: &Reply) -> Result<Observed, StepError> {
        if let Reply::Refused(refusal) = reply {
            return Ok(Observed::refused(refusal.to_string()));
        }
        let head = self.head(intent)?;
        let content = query::content(&self.sandbox.state, NAMESPACE, intent, head.revision)?;
        let was_held = content.decision.outcome == Outcome::Hold;
        let needs = head.approval.rule.all_of.iter().filter(|_| was_held);
        Ok(Observed {
            state: State::Phase(head.phase),
            approvers: needs.flat_map(|need| self.sandbox.names_in(need)).collect(),
            is_confirmable: head.is_confirmable(&content.decision),
            approvals: if was_held { head.approval.rule.count.max(1) } else { 0 },
            reasons: content.decision.reasons,
            was_stopped: matches!(reply, Reply::PolicyChanged { .. }),
        })
    }

    fn head(&self, intent: IntentId) -> Result<Head, StepError> {
        query::head(&self.sandbox.state, NAMESPACE, intent)?.ok_or_else(not_stored)
    }

    fn sent(&self, intent: IntentId) -> Result<&Sent, StepError> {
        self.sent.get(&intent).ok_or_else(not_stored)
    }
}

impl Observed {
    fn new(state: State, reasons: Vec<Reason>) -> Self {
        let (approvers, was_stopped) = (BTreeSet::new(), state == State::Refused);
        Self { state, approvals: 0, approvers, is_confirmable: false, reasons, was_stopped }
    }

    fn refused(why: String) -> Self {
        Self::new(State::Refused, vec![own_reason("refused", Outcome::Block, why)])
    }

    /// The state in the words of an expectation.
    pub(super) fn summary(&self) -> String {
        let mut parts = vec![self.state.word().to_owned()];
        if self.state == State::Phase(Phase::Held) {
            parts.push(format!("{} approval(s)", self.approvals));
            let names = Vec::from_iter(&self.approvers);
            parts.extend((!names.is_empty()).then(|| format!("approvers {names:?}")));
            parts.extend(self.is_confirmable.then(|| "confirmable".into()));
        }
        parts.join(", ")
    }

    fn meets(&self, expect: &Expectation) -> bool {
        let Expectation { state, rule, gate, message, approvals, approvers, confirmable, .. } =
            expect;
        let fits = |reason: &Reason| {
            rule.as_ref().is_none_or(|rule| *rule == reason.rule)
                && gate.as_deref().is_none_or(|gate| Some(gate) == gate_of(reason))
                && message.as_ref().is_none_or(|part| reason.message.contains(part))
        };
        let names_reason = rule.is_some() || gate.is_some() || message.is_some();
        *state == self.state
            && approvals.is_none_or(|count| count == u64::from(self.approvals))
            && approvers.as_ref().is_none_or(|names| *names == self.approvers)
            && confirmable.is_none_or(|expected| expected == self.is_confirmable)
            && (!names_reason || self.reasons.iter().any(fits))
    }
}

/// The name of the gate or the policy that gave a reason.
pub(super) fn gate_of(reason: &Reason) -> Option<&str> {
    match &reason.source {
        RuleSource::Gate(name) | RuleSource::Policy(name) => Some(name),
        RuleSource::Default => Some("default_policy"),
        RuleSource::System => None,
    }
}

fn own_reason(rule: &str, outcome: Outcome, message: String) -> Reason {
    let (source, place) = (RuleSource::System, SourceLocation::default());
    Reason {
        source,
        rule: rule.into(),
        outcome,
        message,
        place,
        hits: Vec::new(),
        hits_total: 0,
        identity: None,
    }
}

fn not_stored() -> StepError {
    StepError("the intent is no longer stored".into())
}

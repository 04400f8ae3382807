//! What a judgement finds, and the digest by which people approve it.

use alloc::boxed::Box;
use alloc::vec::Vec;

use policy::{ApprovalRule, DuplicateOf, Facts, PolicySet, WindowToOpen};
use types::codec::encode;
use types::{
    AgentId, Destination, Digest, Feature, IntentId, LogTime, NamespaceId, Outcome, Phase, Reason,
};

use crate::decide::judgement::history::{History, HistoryView};
use crate::decide::people::standing_use::Cover;
use crate::decide::previews::needed;
use crate::decide::release::context::Context;
use crate::decide::rules::check::{self, Checker, Pending};
use crate::forms::intents::Involved;
use crate::forms::intents::{Content, Decided, Decision, Ended, Head};
use crate::forms::rules::Grounds;
use crate::forms::{Event, Fault};
use crate::query::previews::pending_reason;
use crate::query::rules::accounts::Accounts;
use crate::query::rules::policies::PolicyInForce;
use crate::query::{Read, state};

/// What the steps of a [judgement](crate::decide::judgement) have found.
pub(crate) struct Judged {
    pub(crate) outcome: Outcome,
    pub(crate) reasons: Vec<Reason>,
    /// The reasons of blocking rules that could not be evaluated.
    pub(crate) unchecked: Vec<Reason>,
    pub(crate) windows: Vec<WindowToOpen>,
    pub(crate) approvals: ApprovalRule,
    /// Who had a hand in a held intent whose `approvals` replace its earlier ones.
    pub(crate) involved: Option<Involved>,
    /// How long it waits for people if it is held; `None` leaves it to the agent.
    pub(crate) expires_after_ms: Option<u64>,
    pub(crate) duplicate: Option<DuplicateOf>,
    /// Intents for the same destination with the same key are carried out serially.
    pub(crate) order_key: Option<Digest>,
    /// Scopes whose rate limits count it.
    pub(crate) counted_in: Vec<Digest>,
    pub(crate) rate_limit_ends_at: Option<LogTime>,
    pub(crate) grounds: Option<Box<Grounds>>,
    /// Whether the agent's scope has blocked it without a look at the rules.
    pub(crate) skips_rules: bool,
    /// Whether its target is read before anybody decides.
    pub(crate) reads_rows: bool,
    pub(crate) cover: Cover,
    /// The checks that a simulation has left out: the name of each, and the words for people.
    pub(crate) skipped: Vec<(&'static str, &'static str)>,
    pub(crate) policy_version: u64,
    pub(crate) policy_digest: Option<Digest>,
    pub(crate) rules_digest: Digest,
    pub(crate) at: LogTime,
}

impl Judged {
    /// A judgement before its first step.
    pub(crate) fn new(policy: &PolicyInForce, facts: &Facts, at: LogTime) -> Self {
        Self {
            outcome: Outcome::Allow,
            reasons: Vec::new(),
            unchecked: Vec::new(),
            windows: Vec::new(),
            approvals: ApprovalRule::default(),
            involved: None,
            expires_after_ms: None,
            duplicate: None,
            order_key: None,
            counted_in: Vec::new(),
            rate_limit_ends_at: None,
            grounds: None,
            skips_rules: false,
            reads_rows: false,
            cover: Cover::None,
            skipped: Vec::new(),
            policy_version: policy.version,
            policy_digest: policy.digest,
            rules_digest: facts.rules_digest,
            at,
        }
    }

    /// The decision to store, with no rows in view.
    pub(crate) fn decision(&self, serving: Option<&Destination>) -> Decision {
        Decision {
            outcome: self.outcome,
            reasons: self.reasons.clone(),
            policy_version: self.policy_version,
            policy_digest: self.policy_digest,
            rules_digest: self.rules_digest,
            at: self.at,
            destination: serving.map(|found| found.digest),
            rows: None,
            rate_limit_ends_at: self.rate_limit_ends_at,
            grounds: self.grounds.clone(),
        }
    }

    /// Takes over what the rules say.
    pub(crate) fn evaluate(
        &mut self,
        set: &PolicySet,
        facts: &Facts,
        view: &HistoryView<'_, impl Read>,
    ) -> Result<(), Fault> {
        let context = policy::Context { now: self.at, agent: view.agent };
        policy::Judgement {
            outcome: self.outcome,
            reasons: self.reasons,
            unchecked: self.unchecked,
            windows: self.windows,
            approvals: self.approvals,
            expires_after_ms: self.expires_after_ms,
            duplicate: self.duplicate,
            counted_in: self.counted_in,
            rate_limit_ends_at: self.rate_limit_ends_at,
        } = policy::judge(facts, set, &context, view)?;
        self.order_key = facts.order_key;
        self.grounds = Grounds::from_facts(facts);
        Ok(())
    }

    /// Adds what an enforced decision has from feature level 16 on.
    pub(crate) fn enforce(&mut self, ledger: &impl Read, facts: &Facts) -> Result<(), Fault> {
        if self.unchecked.is_empty() && facts.answers().is_empty() {
            return Ok(());
        }
        if !state::has_feature(ledger, Feature::ReleaseChecks)? {
            self.unchecked.clear();
            return Ok(());
        }
        if self.outcome == Outcome::Hold {
            let holding = self.reasons.partition_point(|reason| reason.outcome > Outcome::Allow);
            self.reasons.splice(holding..holding, self.unchecked.clone());
        }
        if let Some((grounds, evidence)) = self.grounds.as_mut().zip(facts.evidence.as_ref()) {
            grounds.bindings.clone_from(&evidence.bindings);
        }
        Ok(())
    }

    /// Adds what budgets and order rules say, and whom they ask. A duplicate is not checked: the
    /// first intent may be what has used the budget up.
    pub(crate) fn add_objections(
        &mut self,
        context: &Context<'_, impl Read>,
        set: &PolicySet,
        pending: &Pending,
    ) -> Result<(), Fault> {
        let Context { ledger, namespace, stamp } = *context;
        let Self { outcome, reasons, approvals, grounds: Some(grounds), .. } = self else {
            return Ok(());
        };
        let checker =
            Checker { accounts: Accounts { ledger, namespace }, now: stamp.time, pending };
        if *outcome != Outcome::Duplicate {
            check::show(checker.objections(set, grounds)?, grounds, outcome, reasons);
            grounds.add_approvers(set, &grounds.objections, approvals);
        }
        Ok(())
    }

    /// Holds the intent if its target must be read first.
    pub(crate) fn wait_for_preview(&mut self, serving: Option<&Destination>, facts: &Facts) {
        self.reads_rows = needed::comes_first(serving, self.outcome, facts);
        if self.reads_rows {
            self.outcome = self.outcome.max(Outcome::Hold);
            self.reasons.push(pending_reason());
        }
    }

    pub(crate) fn skip(&mut self, name: &'static str, words: &'static str) {
        self.skipped.push((name, words));
    }
}

/// What the rules say of a stored intent, for the votes and claims of feature levels up to 16.
pub(crate) fn judge_again(
    ledger: &impl Read,
    agent: AgentId,
    now: LogTime,
    policy: &PolicyInForce,
    facts: &Facts,
) -> Result<Judged, Fault> {
    // Without a history, no row of a namespace is read.
    let context = &Context::at(ledger, NamespaceId::CLUSTER, now);
    let mut judged = Judged::new(policy, facts, now);
    judged.evaluate(&policy.set, facts, &HistoryView { context, agent, history: History::None })?;
    judged.enforce(ledger, facts)?;
    Ok(judged)
}

pub(crate) fn by_policy(at: LogTime) -> Decided {
    Decided { at, by: None, name: "system".into(), reason: None, rejection: None }
}

/// The end of a held intent that a new decision blocks.
pub(crate) fn blocked_by_policy(intent: IntentId, decision: &Decision, now: LogTime) -> Event {
    let reason = decision.reasons.first().map(|reason| reason.message.clone());
    let decided = Decided { reason, ..by_policy(now) };
    Event::Ended(Ended { intent, phase: Phase::Blocked, decided })
}

/// What people approve: payload, destination and its document, the target's rows, the rules that
/// matched with the set's version, the approval rule, the requester and the expiry; also the
/// agent's context, the look-ups, and the objections of budgets. Any change of these is another
/// digest. The salt prevents that a small payload is guessed from it after the payload was erased.
pub(crate) fn approval_digest(
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
    decision: &Decision,
) -> Digest {
    approval_digest_with(namespace, head, content, &encode(&content.proposal), decision)
}

/// The same for a caller that has encoded the content's proposal already.
pub(crate) fn approval_digest_with(
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
    proposal: &[u8],
    decision: &Decision,
) -> Digest {
    let rule = encode(&head.approval.rule);
    let numbers = [head.id.0.to_be_bytes(), decision.policy_version.to_be_bytes()];
    let (namespace, revision) = (namespace.0.to_be_bytes(), head.revision.to_be_bytes());
    let (agent, expires_at) = (head.agent.0.to_be_bytes(), head.expires_at.0.to_be_bytes());
    let mut parts: Vec<&[u8]> = alloc::vec![
        b"quorum-gate approval v2",
        &content.salt.0,
        &namespace,
        &numbers[0],
        &revision,
        proposal,
        &decision.rules_digest.0,
        &numbers[1],
        &rule,
        &agent,
        &expires_at,
    ];
    if let Some(destination) = &decision.destination {
        parts.push(&destination.0);
    }
    if let Some(rows) = &decision.rows {
        parts.extend([b"rows".as_slice(), &rows.0]);
    }
    if let Some(context) = &content.context {
        parts.extend([b"context".as_slice(), context.as_bytes()]);
    }
    if let Some(grounds) = &decision.grounds {
        parts.extend(grounds.lookups.iter().flat_map(|digest| [b"lookups".as_slice(), &digest.0]));
        parts.extend(grounds.objections.iter().map(|objection| objection.0.as_slice()));
    }
    if let Some(warning) = decision.restore_warning() {
        parts.extend([b"restored".as_slice(), warning.message.as_bytes()]);
    }
    Digest::of_parts(&parts)
}

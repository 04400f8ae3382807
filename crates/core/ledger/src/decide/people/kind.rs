//! The kind of a held intent: what is equal in intents that people may decide together, and that
//! one standing approval covers.
//!
//! Invariant: an intent that another rule holds, that has other fields, operations or targets, or
//! that would clear a field or miss a record where others would not, is of another kind.

use alloc::vec;
use alloc::vec::Vec;

use policy::Shape;
use policy::budgets::{HOLD_AFTER, REQUIRE_EARLIER};
use policy::declared::REQUIRE_APPROVAL_WHEN;
use types::codec::encode;
use types::{AgentId, Digest, Feature, Outcome, Proposal, Reason, RuleSource};

use crate::decide::sameness::submission::Submission;
use crate::forms::intents::Submit;
use crate::forms::intents::{Content, Decision};
use crate::forms::previews::DiffCounts;

/// Why no standing approval covers a payload.
pub(crate) const UNCOUNTED: &str = "its payload does not list its records with named fields";

/// Why no standing approval covers a command line.
pub(crate) const HIDDEN_TARGET: &str = "its command line does not show what it acts on; write out \
    each host, path, namespace and branch, without variables";

/// What the kind of an intent follows from, besides the shape of its payload.
#[derive(Debug, Clone, Copy)]
pub struct KindOf<'k> {
    /// Who submitted it.
    pub agent: AgentId,
    /// What they ask.
    pub proposal: &'k Proposal,
    /// The environment that they name.
    pub environment: Option<&'k str>,
    /// The records that were counted in its payload.
    pub records: Option<u64>,
    /// Why it is held.
    pub decision: &'k Decision,
    /// What it would change, if its target was read.
    pub counts: Option<DiffCounts>,
    /// The run that its agent has named. It is no part of the kind.
    pub run: Option<&'k str>,
}

impl<'k> KindOf<'k> {
    /// That of a stored intent.
    #[must_use]
    pub fn stored(agent: AgentId, content: &'k Content, counts: Option<DiffCounts>) -> Self {
        let Content { proposal, decision, environment, .. } = content;
        Self {
            agent,
            proposal,
            environment: environment.as_deref(),
            records: content.record_count,
            decision,
            counts,
            run: content.labels.as_ref().and_then(|labels| labels.run.as_deref()),
        }
    }

    /// That of an intent which is about to be stored with this decision.
    pub(crate) fn submitted(sent: &Submission<'k>, decision: &'k Decision) -> Self {
        let Submit { proposal, facts, labels, .. } = sent.command;
        let (agent, environment) = (sent.agent.id, facts.environment.as_deref());
        let run = labels.as_ref().and_then(|labels| labels.run.as_deref());
        Self {
            agent,
            proposal,
            environment,
            records: facts.record_count,
            decision,
            counts: None,
            run,
        }
    }

    /// Equal for intents of one kind.
    #[must_use]
    pub fn digest(&self, shape: Shape) -> Digest {
        self.digest_with(shape, by_identity)
    }

    fn digest_with(&self, shape: Shape, name_condition: fn(&Reason) -> Vec<u8>) -> Digest {
        let mut all = self.encode_with(shape, self.holding());
        // A gate may have many conditions under one key. Each is a kind of its own.
        for condition in self.holding().filter(|reason| reason.rule == REQUIRE_APPROVAL_WHEN) {
            all.extend(name_condition(condition));
        }
        // An exceeded budget or an error is not like an intent that only a threshold holds.
        if self.decision.grounds.as_ref().is_some_and(|grounds| grounds.needs_people()) {
            all.push(1);
        }
        Digest::of(&all)
    }

    fn encode_with(&self, shape: Shape, reasons: impl Iterator<Item = &'k Reason>) -> Vec<u8> {
        let Proposal { destination, action, trigger, policy, profile, undoes, .. } = self.proposal;
        let asked =
            (destination, action, trigger, policy, profile, undoes.is_some(), self.environment);
        let rules: Vec<_> = reasons.map(|reason| (&reason.source, &reason.rule)).collect();
        let judged = (self.decision.rules_digest, self.decision.destination, rules);
        let loses = self.counts.map(|counts| (counts.cleared_fields > 0, counts.unknown > 0));
        let shape =
            Shape { operations: shape.operations.filter(|_| shape.targets.is_none()), ..shape };
        encode(&(self.agent, asked, judged, shape, self.records.is_some(), loses))
    }

    /// The reasons that hold it.
    pub fn holding(&self) -> impl Iterator<Item = &'k Reason> + use<'k> {
        self.decision.reasons.iter().filter(|reason| reason.outcome > Outcome::Allow)
    }

    /// What a standing approval covers: the kind, for the same person, who never approves.
    ///
    /// Operations count from [`types::Feature::Review`] on. A standing approval from before was
    /// given without them, so from then on it covers no intent that has any.
    pub(crate) fn scope(&self, shape: Shape, level: u32) -> Digest {
        self.scope_with(shape, level, by_identity)
    }

    /// The scopes of all standing approvals that can cover it.
    ///
    /// One that was given before [`types::Feature::Actions`] has no targets, and one whose sample
    /// was held before reasons had an identity names its conditions by their messages.
    pub(crate) fn scopes(&self, shape: Shape, level: u32) -> Vec<Digest> {
        let mut all = vec![self.scope_in_run(shape)];
        for shape in [shape, without_targets(shape)] {
            all.extend([self.scope(shape, level), self.scope_with(shape, level, by_message)]);
        }
        all
    }

    fn scope_with(
        &self,
        shape: Shape,
        level: u32,
        name_condition: fn(&Reason) -> Vec<u8>,
    ) -> Digest {
        let shape = if Feature::Actions.is_on_at(level) { shape } else { without_targets(shape) };
        let shape = Shape {
            operations: shape.operations.filter(|_| Feature::Review.is_on_at(level)),
            ..shape
        };
        let mut scope =
            encode(&(self.digest_with(shape, name_condition), &self.proposal.on_behalf_of));
        // What was granted for a verified user does not cover an intent that only names them.
        scope.extend(self.proposal.on_behalf_of_verified.map(u8::from));
        Digest::of(&scope)
    }

    /// The scope of a standing approval that is bound to a run. It leaves out the reasons, because
    /// such an approval also covers an intent that only some of its [objections](Self::objections)
    /// hold.
    pub(crate) fn scope_in_run(&self, shape: Shape) -> Digest {
        let Proposal { on_behalf_of, on_behalf_of_verified, .. } = self.proposal;
        let user = encode(&(on_behalf_of, on_behalf_of_verified));
        Digest::of_parts(&[b"run", &self.encode_with(shape, [].into_iter()), &user])
    }

    /// Identifies each rule that holds it, and each total of a budget that it exceeds. Sorted.
    pub(crate) fn objections(&self) -> Vec<Digest> {
        let rule = |reason: &Reason| {
            let condition = (reason.rule == REQUIRE_APPROVAL_WHEN).then(|| by_identity(reason));
            // A gate may have several rules with one key.
            let definition = reason.identity.map(|identity| identity.rule);
            Digest::of(&encode(&(&reason.source, &reason.rule, definition, condition)))
        };
        let totals = self.decision.grounds.iter().flat_map(|grounds| &grounds.objections);
        let mut all: Vec<_> = self.holding().map(rule).chain(totals.copied()).collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Why people must see each intent of this kind, whatever its payload.
    #[must_use]
    pub fn needs_people(&self) -> Option<&'static str> {
        let is_unfit = self.decision.grounds.as_ref().is_some_and(|grounds| grounds.needs_people());
        let why = "it exceeds a budget, breaks an order rule, or a rule could not be evaluated";
        self.why_uncovered(is_unfit.then_some(why))
    }

    /// The same for a standing approval that is bound to its run, which may exceed a budget.
    #[must_use]
    pub fn needs_people_in_run(&self) -> Option<&'static str> {
        if self.run.is_none() {
            return Some("it belongs to no run");
        }
        let is_order = |reason: &Reason| [REQUIRE_EARLIER, HOLD_AFTER].contains(&&*reason.rule);
        let is_unfit = self.decision.grounds.as_ref().is_some_and(|grounds| grounds.has_failed)
            || self.holding().any(is_order);
        let why = "it breaks an order rule, or a rule could not be evaluated";
        self.why_uncovered(is_unfit.then_some(why))
    }

    fn why_uncovered(&self, by_grounds: Option<&'static str>) -> Option<&'static str> {
        if self.proposal.undoes.is_some() {
            Some("it is a rollback")
        } else if self.decision.outcome != Outcome::Hold {
            Some("policy does not hold it")
        } else if self.records.is_none() {
            Some(UNCOUNTED)
        } else if by_grounds.is_some() {
            by_grounds
        } else if self.holding().any(|reason| reason.source == RuleSource::System) {
            Some("the gate holds it for a reason of its own, not only by a rule of policy")
        } else {
            None
        }
    }
}

fn without_targets(shape: Shape) -> Shape {
    Shape { targets: None, hides_target: false, ..shape }
}

fn by_identity(condition: &Reason) -> Vec<u8> {
    condition.identity.as_ref().map_or_else(|| by_message(condition), encode)
}

fn by_message(condition: &Reason) -> Vec<u8> {
    encode(&condition.message)
}

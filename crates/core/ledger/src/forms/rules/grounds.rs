//! What a decision keeps of its facts, so that the ledger can check and book the intent later
//! without its payload.

use alloc::boxed::Box;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::bindings::Binding;
use policy::budgets::{Charge, Mark};
use policy::rules::RequireApprovals;
use policy::{ApprovalRule, Facts, Finding, PolicySet, Rule, ScopeRef};
use types::codec::encode;
use types::{Digest, LogTime, LookupAnswer, LookupResult, SourceLocation};

/// What a decision rests on besides the payload.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Grounds {
    /// The version of the policy whose rules the stakes name.
    #[n(0)]
    pub policy_version: u64,
    /// The value of `now` in expressions.
    #[n(1)]
    pub now: LogTime,
    /// What the intent asks of each budget and order rule.
    #[n(2)]
    pub stakes: Vec<Stake>,
    /// Whether an expression could not be evaluated, or the values of a statement are unknown.
    #[n(3)]
    pub has_failed: bool,
    /// The [digest](answers_digest) of the look-ups that it was judged with, if there were any.
    #[n(4)]
    pub lookups: Option<Digest>,
    /// What the intent leaves behind for order rules.
    #[cbor(n(5), skip_if = "Vec::is_empty")]
    pub marks: Vec<Mark>,
    /// The objections of budgets and order rules that the reasons show, sorted. An approval
    /// overrules these and no others. They include the id of the `approvers` of
    /// each such rule, and the intent's approval rule then includes those approvers.
    #[cbor(n(6), skip_if = "Vec::is_empty")]
    pub objections: Vec<Digest>,
    /// Whether a look-up failed, so that reading it again may complete the stakes.
    #[cbor(n(7), skip_if = "types::codec::is_false")]
    pub has_failed_lookup: bool,
    /// The looked-up values that an approval may be bound to; from feature level 16 on.
    #[cbor(n(8), skip_if = "Vec::is_empty")]
    pub bindings: Vec<Binding>,
    /// The digest of the look-ups of the decision that this one replaced, if they differed;
    /// from feature level 16 on.
    #[n(9)]
    pub previous_lookups: Option<Digest>,
    /// Whether its reasons get an identity; see [`Facts::has_present_rules`].
    #[cbor(n(10), skip_if = "types::codec::is_false")]
    pub identifies_reasons: bool,
    /// See [`policy::Evidence::is_volatile`].
    #[cbor(n(11), skip_if = "types::codec::is_false")]
    pub is_volatile: bool,
}

/// What an intent asks of one rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Stake {
    /// The rule's scope.
    #[n(0)]
    pub scope: ScopeRef,
    /// The environment in force there.
    #[n(1)]
    pub environment: Option<u32>,
    /// The rule's index among those in force.
    #[n(2)]
    pub rule: u32,
    /// False if the gate's `when` could not be evaluated.
    #[n(3)]
    pub may_block: bool,
    /// One for each key.
    #[n(4)]
    pub charges: Vec<Charge>,
    /// False if an amount, a key or a limit could not be evaluated.
    #[n(5)]
    pub is_complete: bool,
    /// See [`policy::ScopeFacts::new_order_rules`] and [`policy::ScopeFacts::is_twin`].
    #[cbor(n(6), skip_if = "types::codec::is_false")]
    pub only_holds: bool,
}

impl Grounds {
    /// `None` unless a rule of feature level 8 applies.
    #[must_use]
    pub fn from_facts(facts: &Facts) -> Option<Box<Self>> {
        let evidence = facts.evidence.as_ref()?;
        let mut stakes = Vec::new();
        for scope in &facts.findings {
            for (rule, finding) in (0..).zip(&scope.findings) {
                let Finding::Charges(charges, error) = finding else { continue };
                stakes.push(Stake {
                    scope: scope.scope,
                    environment: scope.environment,
                    rule,
                    may_block: scope.applies.is_none(),
                    charges: charges.clone(),
                    is_complete: error.is_none(),
                    only_holds: scope.new_order_rules.contains(&rule)
                        || (scope.is_twin && (error.is_some() || scope.applies.is_some())),
                });
            }
        }
        Some(Box::new(Self {
            policy_version: facts.policy_version,
            now: evidence.now,
            stakes,
            has_failed: evidence.has_failed,
            lookups: answers_digest(&evidence.answers),
            marks: evidence.marks.clone(),
            objections: Vec::new(),
            bindings: Vec::new(),
            previous_lookups: None,
            identifies_reasons: facts.has_present_rules,
            is_volatile: evidence.is_volatile,
            has_failed_lookup: evidence
                .answers
                .iter()
                .any(|one| matches!(one.result, LookupResult::Failed(_))),
        }))
    }

    /// The grounds of newer facts, with the answers and objections that people had in view.
    pub(crate) fn replacing(shown: Option<&Self>, facts: &Facts) -> Option<Box<Self>> {
        let mut grounds = Self::from_facts(facts)?;
        grounds.lookups = shown.and_then(|shown| shown.lookups);
        grounds.objections = shown.map(|shown| shown.objections.clone()).unwrap_or_default();
        grounds.bindings = shown.map(|shown| shown.bindings.clone()).unwrap_or_default();
        grounds.previous_lookups = shown.and_then(|shown| shown.previous_lookups);
        Some(grounds)
    }

    /// Whether people must see this very intent. A standing approval ignores values, so it never
    /// covers an error or a broken order, and an exceeded budget only if it is bound to a run.
    pub(crate) fn needs_people(&self) -> bool {
        self.has_failed || !self.objections.is_empty()
    }

    /// The place of a rule that blocks and could not be checked. An approval cannot stand in for
    /// that check, or a failing look-up would be a way around a limit that nobody may pass.
    pub(crate) fn unchecked(&self, set: &PolicySet) -> Option<SourceLocation> {
        let stake = self.stakes.iter().find(|stake| !stake.is_complete && stake.blocks(set))?;
        Some(set.place(set.list(stake.scope)?.document, stake.rule(set)?.line))
    }

    /// Adds to a rule those `approvers` of its stakes that are among the `shown` objections.
    pub(crate) fn add_approvers(&self, set: &PolicySet, shown: &[Digest], rule: &mut ApprovalRule) {
        for approvers in self.stakes.iter().filter_map(|stake| stake.rule(set)?.approvers.as_ref())
        {
            if shown.binary_search(&approvers_id(approvers)).is_ok() {
                rule.add(approvers.count, &approvers.all_of);
            }
        }
    }

    /// Whether allowing the intent may touch an account.
    pub(crate) fn touches_accounts(&self) -> bool {
        !self.stakes.is_empty() || !self.marks.is_empty()
    }

    /// Whether the intent must be judged again to see all bookings of its keys.
    #[must_use]
    pub fn lacks_accounts(&self) -> bool {
        self.stakes.iter().flat_map(|stake| &stake.charges).any(Charge::lacks_accounts)
    }

    /// How many rows booking it may write.
    pub(crate) fn rows(&self) -> usize {
        let charges = self.stakes.iter().flat_map(|stake| &stake.charges);
        charges.map(|charge| 1 + charge.values.len()).sum::<usize>() + self.marks.len()
    }
}

impl Stake {
    /// Whether its rule blocks instead of holding.
    pub(crate) fn blocks(&self, set: &PolicySet) -> bool {
        !self.only_holds && self.rule(set).is_some_and(|rule| rule.kind.blocks())
    }

    /// Its rule in the set of [`Grounds::policy_version`].
    pub(crate) fn rule<'s>(&self, set: &'s PolicySet) -> Option<&'s Rule> {
        set.list(self.scope)?.in_force(self.environment)?.get(self.rule as usize)
    }
}

/// The id that the `approvers` of a budget or an order rule add to each of its objections. An
/// objection is therefore new until those approvers were asked, even if others have approved it.
pub(crate) fn approvers_id(approvers: &RequireApprovals) -> Digest {
    Digest::of_parts(&[b"approvers", &encode(approvers)])
}

/// The digest of look-ups with their answers; `None` if there are none.
#[must_use]
pub fn answers_digest(answers: &[LookupAnswer]) -> Option<Digest> {
    (!answers.is_empty()).then(|| Digest::of(&encode(&answers)))
}

//! The rules, one file each: the durable form of a rule and how it decides. The file of the same
//! name in `policy-compiler` parses it, extracts its facts and has its tests.
//!
//! Invariant: a rule's durable number never changes, and a finding that does not belong to a rule
//! holds.

mod allowed_recipients;
mod allowed_types;
mod auto_approve_under;
mod block_if_pii;
mod block_if_terms;
mod destinations;
pub mod environments;
mod expires_after;
mod field_checks;
mod hold_during;
mod idempotency_key;
mod rate_limits;
mod require_approval;
mod require_approval_for;
mod require_approval_if_changes_over;
mod require_approval_if_clears;
mod require_approval_if_template_error;
mod require_approval_over;
mod require_approvals;
mod require_profile;
mod result;
mod threshold;

use alloc::boxed::Box;

use minicbor::{Decode, Encode};
use types::Outcome;

pub use allowed_recipients::AllowedRecipients;
pub use allowed_types::AllowedTypes;
pub use auto_approve_under::AutoApproveUnder;
pub use block_if_pii::{BlockIfPii, Detector};
pub use block_if_terms::BlockIfTerms;
pub use destinations::Destinations;
pub use expires_after::ExpiresAfter;
pub use field_checks::{FieldCheck, FieldChecks};
pub use hold_during::{HoldDuring, Period};
pub use idempotency_key::{IdempotencyKey, Normalize};
pub use rate_limits::RateLimits;
pub use require_approval::RequireApproval;
pub use require_approval_for::RequireApprovalFor;
pub use require_approval_if_changes_over::RequireApprovalIfChangesOver;
pub use require_approval_if_clears::RequireApprovalIfClears;
pub use require_approval_if_template_error::RequireApprovalIfTemplateError;
pub use require_approval_over::RequireApprovalOver;
pub use require_approvals::{APPROVERS, REQUIRE_DIGEST, REVISER_MAY_APPROVE, RequireApprovals};
pub use require_profile::RequireProfile;
pub(crate) use result::RuleResult;
pub use threshold::Threshold;

use crate::budgets::{BUDGETS, Budget, Order};
use crate::declared::Condition;
use crate::facts::Finding;
use crate::judge::{Evaluation, LedgerView, RulePlace};

/// What one rule asks for.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum RuleKind {
    /// A person decides, always.
    #[n(0)]
    RequireApproval(#[n(0)] RequireApproval),
    /// A person decides above a number of records.
    #[n(1)]
    RequireApprovalOver(#[n(0)] RequireApprovalOver),
    /// Nobody needs to decide up to a number of records.
    #[n(2)]
    AutoApproveUnder(#[n(0)] AutoApproveUnder),
    /// A person decides what is published to the whole organisation.
    #[n(3)]
    RequireApprovalFor(#[n(0)] RequireApprovalFor),
    /// How many people decide.
    #[n(4)]
    RequireApprovals(#[n(0)] RequireApprovals),
    /// The only destinations allowed.
    #[n(5)]
    Destinations(#[n(0)] Destinations),
    /// The only payload types allowed.
    #[n(6)]
    AllowedTypes(#[n(0)] AllowedTypes),
    /// Fields must be there and within bounds.
    #[n(7)]
    FieldChecks(#[n(0)] FieldChecks),
    /// Words that must not occur.
    #[n(8)]
    BlockIfTerms(#[n(0)] BlockIfTerms),
    /// How many intents an agent may submit.
    #[n(9)]
    RateLimits(#[n(0)] RateLimits),
    /// One intent per key and window.
    #[n(10)]
    IdempotencyKey(#[n(0)] IdempotencyKey),
    /// A person decides where a template was not filled in.
    #[n(11)]
    RequireApprovalIfTemplateError(#[n(0)] RequireApprovalIfTemplateError),
    /// A person decides where values would be cleared.
    #[n(12)]
    RequireApprovalIfClears(#[n(0)] RequireApprovalIfClears),
    /// Only intents of this typed profile.
    #[n(13)]
    RequireProfile(#[n(0)] RequireProfile),
    /// A person decides where a number would change by much.
    #[n(14)]
    RequireApprovalIfChangesOver(#[n(0)] RequireApprovalIfChangesOver),
    /// How long a held intent waits for people; from feature level 3 on.
    #[n(15)]
    ExpiresAfter(#[n(0)] ExpiresAfter),
    /// An expression holds or blocks; from feature level 8 on, as all that follow.
    #[n(16)]
    Condition(#[n(0)] Condition),
    /// A total over many intents has a limit.
    #[n(17)]
    Budget(#[n(0)] Box<Budget>),
    /// Another intent must have come first, or must not have.
    #[n(18)]
    Order(#[n(0)] Order),
    /// A person decides at certain times.
    #[n(19)]
    HoldDuring(#[n(0)] HoldDuring),
    /// The only recipients of mail that are allowed.
    #[n(20)]
    AllowedRecipients(#[n(0)] AllowedRecipients),
    /// Card numbers, account numbers and keys must not occur.
    #[n(21)]
    BlockIfPii(#[n(0)] BlockIfPii),
    /// Whether a person who revised an intent may approve it; from feature level 11 on.
    #[n(22)]
    ReviserMayApprove(#[n(0)] bool),
    /// Whether every approval must name the digest; from feature level 11 on.
    #[n(23)]
    RequireDigest(#[n(0)] bool),
}

impl RuleKind {
    /// The rule's key in a document.
    #[must_use]
    pub fn key(&self) -> &'static str {
        match self {
            Self::RequireApproval(_) => RequireApproval::KEY,
            Self::RequireApprovalOver(_) => RequireApprovalOver::KEY,
            Self::AutoApproveUnder(_) => AutoApproveUnder::KEY,
            Self::RequireApprovalFor(_) => RequireApprovalFor::KEY,
            Self::RequireApprovals(_) => RequireApprovals::KEY,
            Self::Destinations(_) => Destinations::KEY,
            Self::AllowedTypes(_) => AllowedTypes::KEY,
            Self::FieldChecks(_) => FieldChecks::KEY,
            Self::BlockIfTerms(_) => BlockIfTerms::KEY,
            Self::RateLimits(_) => RateLimits::KEY,
            Self::IdempotencyKey(_) => IdempotencyKey::KEY,
            Self::RequireApprovalIfTemplateError(_) => RequireApprovalIfTemplateError::KEY,
            Self::RequireApprovalIfClears(_) => RequireApprovalIfClears::KEY,
            Self::RequireApprovalIfChangesOver(_) => RequireApprovalIfChangesOver::KEY,
            Self::RequireProfile(_) => RequireProfile::KEY,
            Self::ExpiresAfter(_) => ExpiresAfter::KEY,
            Self::Condition(rule) => rule.key(),
            Self::Budget(rule) if rule.is_short_form => RequireApprovalOver::KEY,
            Self::Budget(_) => BUDGETS,
            Self::Order(rule) => rule.key(),
            Self::HoldDuring(_) => HoldDuring::KEY,
            Self::AllowedRecipients(_) => AllowedRecipients::KEY,
            Self::BlockIfPii(_) => BlockIfPii::KEY,
            Self::ReviserMayApprove(_) => REVISER_MAY_APPROVE,
            Self::RequireDigest(_) => REQUIRE_DIGEST,
        }
    }

    /// See [`crate::set::Rule::needs_evidence`].
    pub(crate) fn needs_evidence(&self) -> bool {
        match self {
            Self::RequireApprovals(rule) => !rule.from.is_empty(),
            Self::RequireApprovalIfClears(rule) => rule.except.is_some(),
            Self::FieldChecks(rule) => rule.has_messages(),
            Self::Condition(_)
            | Self::Budget(_)
            | Self::Order(_)
            | Self::HoldDuring(_)
            | Self::AllowedRecipients(_)
            | Self::BlockIfPii(_)
            | Self::ReviserMayApprove(_)
            | Self::RequireDigest(_) => true,
            Self::RequireApproval(_)
            | Self::RequireApprovalOver(_)
            | Self::AutoApproveUnder(_)
            | Self::RequireApprovalFor(_)
            | Self::Destinations(_)
            | Self::AllowedTypes(_)
            | Self::BlockIfTerms(_)
            | Self::RateLimits(_)
            | Self::IdempotencyKey(_)
            | Self::RequireApprovalIfTemplateError(_)
            | Self::RequireApprovalIfChangesOver(_)
            | Self::RequireProfile(_)
            | Self::ExpiresAfter(_) => false,
        }
    }

    /// Whether it blocks an intent that breaks it, so that no approval can overrule it.
    #[must_use]
    pub fn blocks(&self) -> bool {
        match self {
            Self::Condition(rule) => rule.blocks,
            Self::Budget(rule) => rule.blocks,
            Self::Order(rule) => rule.blocks,
            Self::Destinations(_)
            | Self::AllowedTypes(_)
            | Self::FieldChecks(_)
            | Self::BlockIfTerms(_)
            | Self::RateLimits(_)
            | Self::RequireProfile(_)
            | Self::AllowedRecipients(_)
            | Self::BlockIfPii(_) => true,
            Self::RequireApproval(_)
            | Self::RequireApprovalOver(_)
            | Self::AutoApproveUnder(_)
            | Self::RequireApprovalFor(_)
            | Self::RequireApprovals(_)
            | Self::IdempotencyKey(_)
            | Self::RequireApprovalIfTemplateError(_)
            | Self::RequireApprovalIfClears(_)
            | Self::RequireApprovalIfChangesOver(_)
            | Self::ExpiresAfter(_)
            | Self::HoldDuring(_)
            | Self::ReviserMayApprove(_)
            | Self::RequireDigest(_) => false,
        }
    }

    /// Whether it is meant to send intents to reviewers.
    #[must_use]
    pub fn holds(&self) -> bool {
        !self.blocks()
            && !matches!(
                self,
                Self::RequireApprovals(_)
                    | Self::ExpiresAfter(_)
                    | Self::ReviserMayApprove(_)
                    | Self::RequireDigest(_)
                    | Self::IdempotencyKey(_)
            )
    }

    /// It depends on the target's current values.
    #[must_use]
    pub fn wants_rows(&self) -> bool {
        matches!(self, Self::RequireApprovalIfClears(_) | Self::RequireApprovalIfChangesOver(_))
    }

    /// Position among the steps of a named policy, of which the first that applies ends the rest;
    /// `None` for newer rules, which are evaluated in any case.
    #[must_use]
    pub fn step(&self) -> Option<u8> {
        match self {
            Self::Destinations(_) => Some(2),
            Self::AllowedTypes(_) => Some(3),
            Self::RateLimits(_) => Some(5),
            Self::FieldChecks(_) => Some(6),
            Self::BlockIfTerms(_) => Some(7),
            Self::RequireApproval(_) => Some(8),
            Self::RequireApprovalOver(_) => Some(9),
            Self::AutoApproveUnder(_) => Some(10),
            Self::RequireApprovalFor(_) => Some(11),
            Self::RequireApprovals(_)
            | Self::IdempotencyKey(_)
            | Self::RequireApprovalIfTemplateError(_)
            | Self::RequireApprovalIfClears(_)
            | Self::RequireApprovalIfChangesOver(_)
            | Self::RequireProfile(_)
            | Self::ExpiresAfter(_)
            | Self::Condition(_)
            | Self::Budget(_)
            | Self::Order(_)
            | Self::HoldDuring(_)
            | Self::AllowedRecipients(_)
            | Self::BlockIfPii(_)
            | Self::ReviserMayApprove(_)
            | Self::RequireDigest(_) => None,
        }
    }

    pub(crate) fn is_step(&self) -> bool {
        self.step().is_some()
    }

    /// For a rule about the record count: the path it names, if any.
    pub fn count_path(&self) -> Option<Option<&str>> {
        match self {
            Self::RequireApprovalOver(rule) => Some(rule.threshold.count.as_deref()),
            Self::AutoApproveUnder(rule) => Some(rule.threshold.count.as_deref()),
            Self::Budget(rule) if rule.is_short_form => Some(None),
            _ => None,
        }
    }

    /// The rule's result for its finding. A finding of another rule's kind holds.
    pub(crate) fn judge<W: LedgerView>(
        &self,
        evaluation: &mut Evaluation<'_, W>,
        rule_place: RulePlace<'_>,
        finding: &Finding,
    ) -> Result<Option<RuleResult>, W::Error> {
        match (self, finding) {
            (Self::RequireApprovalOver(rule), Finding::Silent | Finding::Count(_)) => {
                Ok(rule.judge(evaluation.facts, rule_place.is_named(), finding))
            }
            (Self::AutoApproveUnder(rule), Finding::Silent | Finding::Count(_)) => {
                Ok(rule.judge(evaluation.facts, rule_place.is_named(), finding))
            }
            (Self::RequireApproval(rule), Finding::Silent) => Ok(Some(rule.judge())),
            (Self::RateLimits(rule), Finding::Silent) => rule.judge(evaluation, rule_place),
            (Self::IdempotencyKey(rule), Finding::Keys(keys, missing)) => {
                rule.judge(evaluation, rule_place, keys, missing.as_deref())
            }
            (Self::RequireApprovalIfClears(rule), Finding::Cleared(found)) => Ok(rule.judge(found)),
            (Self::Condition(rule), Finding::Found(found)) => {
                let outcome = if rule.blocks { Outcome::Block } else { Outcome::Hold };
                Ok(Some(RuleResult::found(outcome, found)))
            }
            // The ledger checks the accounts themselves.
            (Self::Budget(_) | Self::Order(_), Finding::Charges(_, error)) => {
                Ok(error.clone().map(|why| RuleResult::new(Outcome::Hold, why)))
            }
            (
                Self::Destinations(_)
                | Self::AllowedRecipients(_)
                | Self::BlockIfPii(_)
                | Self::AllowedTypes(_)
                | Self::FieldChecks(_)
                | Self::BlockIfTerms(_)
                | Self::RequireProfile(_),
                Finding::Found(found),
            ) => Ok(Some(RuleResult::found(Outcome::Block, found))),
            (
                Self::RequireApprovalFor(_)
                | Self::HoldDuring(_)
                | Self::RequireApprovalIfTemplateError(_)
                | Self::RequireApprovalIfChangesOver(_),
                Finding::Found(found),
            ) => Ok(Some(RuleResult::found(Outcome::Hold, found))),
            (Self::RequireApprovals(_), Finding::Nominations(_))
            | (
                Self::RequireApprovals(_)
                | Self::ExpiresAfter(_)
                | Self::ReviserMayApprove(_)
                | Self::RequireDigest(_),
                Finding::Silent,
            ) => Ok(None),
            (
                Self::Destinations(_)
                | Self::AllowedTypes(_)
                | Self::FieldChecks(_)
                | Self::BlockIfTerms(_)
                | Self::RequireApprovalFor(_)
                | Self::RequireApprovalIfTemplateError(_)
                | Self::RequireApprovalIfClears(_)
                | Self::RequireApprovalIfChangesOver(_)
                | Self::RequireProfile(_)
                | Self::Condition(_)
                | Self::HoldDuring(_)
                | Self::AllowedRecipients(_)
                | Self::BlockIfPii(_),
                Finding::Silent,
            ) => Ok(None),
            _ => {
                evaluation.misfit();
                Ok(None)
            }
        }
    }
}

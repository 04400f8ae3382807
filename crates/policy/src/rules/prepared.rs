//! Dispatch to every rule's code of the feature `parse`: parsing, and extracting facts.
//!
//! Patterns are compiled once per set, here; a pattern that does not compile on this node makes its
//! rule hold, never silent.

use super::block_if_terms::FoldedTerms;
use super::field_checks::Patterns;
use super::require_approvals::{REQUIRE_DIGEST, REVISER_MAY_APPROVE};
use super::{
    AllowedRecipients, AllowedTypes, AutoApproveUnder, BlockIfPii, BlockIfTerms, Destinations,
    ExpiresAfter, FieldChecks, HoldDuring, IdempotencyKey, RateLimits, RequireApproval,
    RequireApprovalFor, RequireApprovalIfChangesOver, RequireApprovalIfClears,
    RequireApprovalIfTemplateError, RequireApprovalOver, RequireApprovals, RequireProfile,
    RuleKind,
};
use crate::budgets::{BUDGETS, HOLD_AFTER, REQUIRE_EARLIER};
use crate::compile::node::Node;
use crate::compile::report::{Report, Site};
use crate::declared::{BLOCK_WHEN, REQUIRE_APPROVAL_WHEN};
use crate::facts::{Finding, ScopeRef};
use crate::payload::View;
use crate::text::tokens::Scanner;

/// The place of a rule while its facts are extracted.
#[derive(Clone, Copy)]
pub(crate) struct RuleScope<'a> {
    pub(crate) scope: ScopeRef,
    pub(crate) name: &'a str,
}

impl RuleScope<'_> {
    fn is_named(self) -> bool {
        matches!(self.scope, ScopeRef::Named(_))
    }
}

/// What a rule precomputes in addition to its durable form.
pub(crate) enum Prepared {
    /// Nothing.
    Plain,
    Terms(FoldedTerms),
    Fields(Patterns),
    Template(Box<Scanner>),
    /// A pattern of the set does not compile in this build.
    Unusable,
}

impl Prepared {
    pub(crate) fn of(kind: &RuleKind) -> Self {
        match kind {
            RuleKind::BlockIfTerms(rule) => Self::Terms(rule.prepare()),
            RuleKind::FieldChecks(rule) => rule.prepare().map_or(Self::Unusable, Self::Fields),
            RuleKind::RequireApprovalIfTemplateError(rule) => {
                let scanner = rule.prepare().map(Box::new);
                scanner.map_or(Self::Unusable, Self::Template)
            }
            _ => Self::Plain,
        }
    }

    /// What the rule finds in the intent.
    pub(crate) fn facts(&self, kind: &RuleKind, view: &View<'_>, place: RuleScope<'_>) -> Finding {
        match (kind, self) {
            (RuleKind::BlockIfTerms(rule), Self::Terms(terms)) => {
                rule.facts(terms, view, place.is_named())
            }
            (RuleKind::FieldChecks(rule), Self::Fields(patterns)) => {
                rule.facts(patterns, view, place.is_named())
            }
            (RuleKind::RequireApprovalIfTemplateError(rule), Self::Template(scanner)) => {
                rule.facts(scanner, view)
            }
            (RuleKind::RequireApprovalOver(rule), _) => {
                rule.threshold.facts(view, place.is_named())
            }
            (RuleKind::AutoApproveUnder(rule), _) => rule.facts(view, place.is_named()),
            (RuleKind::RequireApprovalFor(_), _) => RequireApprovalFor::facts(view),
            (RuleKind::Destinations(rule), _) => rule.facts(view),
            (RuleKind::AllowedTypes(rule), _) => rule.facts(view),
            (RuleKind::IdempotencyKey(rule), _) => rule.facts(view, place),
            (RuleKind::RequireApprovalIfClears(rule), _) => rule.facts(view),
            (RuleKind::RequireApprovalIfChangesOver(rule), _) => rule.facts(view),
            (RuleKind::RequireProfile(rule), _) => rule.facts(view),
            (RuleKind::HoldDuring(rule), _) => rule.facts(view),
            (RuleKind::AllowedRecipients(rule), _) => rule.facts(view),
            (RuleKind::BlockIfPii(rule), _) => rule.facts(view),
            (RuleKind::Condition(_) | RuleKind::Budget(_) | RuleKind::Order(_), _) => {
                unreachable!("the engine evaluates rules with expressions itself")
            }
            (
                RuleKind::RequireApproval(_)
                | RuleKind::RequireApprovals(_)
                | RuleKind::ExpiresAfter(_)
                | RuleKind::ReviserMayApprove(_)
                | RuleKind::RequireDigest(_)
                | RuleKind::RateLimits(_),
                _,
            ) => Finding::Silent,
            (
                RuleKind::BlockIfTerms(_)
                | RuleKind::FieldChecks(_)
                | RuleKind::RequireApprovalIfTemplateError(_),
                _,
            ) => Finding::Failed("a pattern of this rule does not compile on this node".into()),
        }
    }
}

/// Every rule that documents may use, for error messages too.
pub(crate) const RULE_KEYS: [&str; 26] = [
    RequireApprovalOver::KEY,
    AutoApproveUnder::KEY,
    RequireApproval::KEY,
    RequireApprovalFor::KEY,
    RequireApprovals::KEY,
    IdempotencyKey::KEY,
    RequireApprovalIfTemplateError::KEY,
    RequireApprovalIfClears::KEY,
    RequireApprovalIfChangesOver::KEY,
    BlockIfTerms::KEY,
    Destinations::KEY,
    AllowedTypes::KEY,
    FieldChecks::KEY,
    RateLimits::KEY,
    RequireProfile::KEY,
    ExpiresAfter::KEY,
    REQUIRE_APPROVAL_WHEN,
    BLOCK_WHEN,
    BUDGETS,
    REQUIRE_EARLIER,
    HOLD_AFTER,
    HoldDuring::KEY,
    AllowedRecipients::KEY,
    BlockIfPii::KEY,
    REVISER_MAY_APPROVE,
    REQUIRE_DIGEST,
];

/// Reads one rule without expressions. `None` where the report says why, or where the rule is
/// switched off.
pub(crate) fn parse_rule(
    key: &str,
    node: &Node,
    site: Site,
    report: &mut Report<'_>,
) -> Option<RuleKind> {
    match key {
        RequireApprovalOver::KEY => {
            RequireApprovalOver::parse(node, site, report).map(RuleKind::RequireApprovalOver)
        }
        AutoApproveUnder::KEY => {
            AutoApproveUnder::parse(node, site, report).map(RuleKind::AutoApproveUnder)
        }
        RequireApproval::KEY => RequireApproval::parse(node, report).map(RuleKind::RequireApproval),
        RequireApprovalFor::KEY => {
            RequireApprovalFor::parse(node, report).map(RuleKind::RequireApprovalFor)
        }
        RequireApprovals::KEY => {
            RequireApprovals::parse(node, report).map(RuleKind::RequireApprovals)
        }
        IdempotencyKey::KEY => IdempotencyKey::parse(node, report).map(RuleKind::IdempotencyKey),
        RequireApprovalIfTemplateError::KEY => RequireApprovalIfTemplateError::parse(node, report)
            .map(RuleKind::RequireApprovalIfTemplateError),
        RequireApprovalIfClears::KEY => {
            RequireApprovalIfClears::parse(node, report).map(RuleKind::RequireApprovalIfClears)
        }
        RequireApprovalIfChangesOver::KEY => RequireApprovalIfChangesOver::parse(node, report)
            .map(RuleKind::RequireApprovalIfChangesOver),
        BlockIfTerms::KEY => BlockIfTerms::parse(node, report).map(RuleKind::BlockIfTerms),
        Destinations::KEY => Destinations::parse(node, report).map(RuleKind::Destinations),
        AllowedTypes::KEY => AllowedTypes::parse(node, report).map(RuleKind::AllowedTypes),
        FieldChecks::KEY => FieldChecks::parse(node, report).map(RuleKind::FieldChecks),
        RateLimits::KEY => RateLimits::parse(node, report).map(RuleKind::RateLimits),
        RequireProfile::KEY => RequireProfile::parse(node, report).map(RuleKind::RequireProfile),
        ExpiresAfter::KEY => ExpiresAfter::parse(node, report).map(RuleKind::ExpiresAfter),
        HoldDuring::KEY => HoldDuring::parse(node, report).map(RuleKind::HoldDuring),
        AllowedRecipients::KEY => {
            AllowedRecipients::parse(node, report).map(RuleKind::AllowedRecipients)
        }
        BlockIfPii::KEY => BlockIfPii::parse(node, report).map(RuleKind::BlockIfPii),
        REVISER_MAY_APPROVE => report.flag(node).map(RuleKind::ReviserMayApprove),
        REQUIRE_DIGEST => report.flag(node).map(RuleKind::RequireDigest),
        _ => None,
    }
}

/// The options of a rule, for documents that write them next to the rule instead of below it.
pub(crate) fn options_of(key: &str) -> &'static [&'static str] {
    match key {
        IdempotencyKey::KEY => &IdempotencyKey::OPTIONS,
        RequireApprovalIfTemplateError::KEY => &RequireApprovalIfTemplateError::OPTIONS,
        RequireApprovalIfClears::KEY => &["over", "fields"],
        RequireApprovalIfChangesOver::KEY => &RequireApprovalIfChangesOver::OPTIONS,
        _ => &[],
    }
}

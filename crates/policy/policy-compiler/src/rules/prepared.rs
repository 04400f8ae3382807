//! Dispatch to every rule's code: parsing, and extracting facts.
//!
//! Patterns are compiled once per set, here; a pattern that does not compile on this node makes its
//! rule hold, never silent.

use payloads::View;
use payloads::text::tokens::Scanner;
use policy::budgets::{BUDGETS, HOLD_AFTER, REQUIRE_EARLIER};
use policy::declared::{BLOCK_WHEN, REQUIRE_APPROVAL_WHEN};
use policy::facts::{Finding, ScopeRef};
use policy::rules::{
    AllowedRecipients, AllowedTypes, AutoApproveUnder, BlockIfPii, BlockIfTerms, Destinations,
    ExpiresAfter, FieldChecks, HoldDuring, IdempotencyKey, REQUIRE_DIGEST, REVISER_MAY_APPROVE,
    RateLimits, RequireApproval, RequireApprovalFor, RequireApprovalIfChangesOver,
    RequireApprovalIfClears, RequireApprovalIfTemplateError, RequireApprovalOver, RequireApprovals,
    RequireProfile, RuleKind,
};
use yaml_reader::{Node, Report};

use super::block_if_terms::{self, FoldedTerms};
use super::field_checks::{self, Patterns};
use super::{
    allowed_recipients, allowed_types, auto_approve_under, block_if_pii, destinations,
    expires_after, hold_during, idempotency_key, rate_limits, require_approval,
    require_approval_for, require_approval_if_changes_over, require_approval_if_clears,
    require_approval_if_template_error, require_approval_over, require_approvals, require_profile,
    threshold,
};
use crate::rules::Site;

/// The place of a rule while its facts are extracted.
#[derive(Clone, Copy)]
pub(crate) struct RuleScope<'a> {
    pub(crate) scope: ScopeRef,
    pub(crate) history_name: &'a str,
    /// For a near miss, the resource whose dedup windows it shares.
    pub(crate) resembled: Option<&'a str>,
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
            RuleKind::BlockIfTerms(rule) => Self::Terms(block_if_terms::prepare(rule)),
            RuleKind::FieldChecks(rule) => {
                field_checks::prepare(rule).map_or(Self::Unusable, Self::Fields)
            }
            RuleKind::RequireApprovalIfTemplateError(rule) => {
                let scanner = require_approval_if_template_error::prepare(rule).map(Box::new);
                scanner.map_or(Self::Unusable, Self::Template)
            }
            _ => Self::Plain,
        }
    }

    /// What the rule finds in the intent.
    pub(crate) fn facts(&self, kind: &RuleKind, view: &View<'_>, place: RuleScope<'_>) -> Finding {
        match (kind, self) {
            (RuleKind::BlockIfTerms(rule), Self::Terms(terms)) => {
                block_if_terms::facts(rule, terms, view, place.is_named())
            }
            (RuleKind::FieldChecks(rule), Self::Fields(patterns)) => {
                field_checks::facts(rule, patterns, view, place.is_named())
            }
            (RuleKind::RequireApprovalIfTemplateError(rule), Self::Template(scanner)) => {
                require_approval_if_template_error::facts(rule, scanner, view)
            }
            (RuleKind::RequireApprovalOver(rule), _) => {
                threshold::facts(&rule.threshold, view, place.is_named())
            }
            (RuleKind::AutoApproveUnder(rule), _) => {
                auto_approve_under::facts(rule, view, place.is_named())
            }
            (RuleKind::RequireApprovalFor(_), _) => require_approval_for::facts(view),
            (RuleKind::Destinations(rule), _) => destinations::facts(rule, view),
            (RuleKind::AllowedTypes(rule), _) => allowed_types::facts(rule, view),
            (RuleKind::IdempotencyKey(rule), _) => idempotency_key::facts(rule, view, place),
            (RuleKind::RequireApprovalIfClears(rule), _) => {
                require_approval_if_clears::facts(rule, view)
            }
            (RuleKind::RequireApprovalIfChangesOver(rule), _) => {
                require_approval_if_changes_over::facts(rule, view)
            }
            (RuleKind::RequireProfile(rule), _) => require_profile::facts(rule, view),
            (RuleKind::HoldDuring(rule), _) => hold_during::facts(rule, view),
            (RuleKind::AllowedRecipients(rule), _) => allowed_recipients::facts(rule, view),
            (RuleKind::BlockIfPii(rule), _) => block_if_pii::facts(rule, view),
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
            require_approval_over::parse(node, site, report).map(RuleKind::RequireApprovalOver)
        }
        AutoApproveUnder::KEY => {
            auto_approve_under::parse(node, site, report).map(RuleKind::AutoApproveUnder)
        }
        RequireApproval::KEY => {
            require_approval::parse(node, report).map(RuleKind::RequireApproval)
        }
        RequireApprovalFor::KEY => {
            require_approval_for::parse(node, report).map(RuleKind::RequireApprovalFor)
        }
        RequireApprovals::KEY => {
            require_approvals::parse(node, report).map(RuleKind::RequireApprovals)
        }
        IdempotencyKey::KEY => idempotency_key::parse(node, report).map(RuleKind::IdempotencyKey),
        RequireApprovalIfTemplateError::KEY => {
            require_approval_if_template_error::parse(node, report)
                .map(RuleKind::RequireApprovalIfTemplateError)
        }
        RequireApprovalIfClears::KEY => {
            require_approval_if_clears::parse(node, report).map(RuleKind::RequireApprovalIfClears)
        }
        RequireApprovalIfChangesOver::KEY => require_approval_if_changes_over::parse(node, report)
            .map(RuleKind::RequireApprovalIfChangesOver),
        BlockIfTerms::KEY => block_if_terms::parse(node, report).map(RuleKind::BlockIfTerms),
        Destinations::KEY => destinations::parse(node, report).map(RuleKind::Destinations),
        AllowedTypes::KEY => allowed_types::parse(node, report).map(RuleKind::AllowedTypes),
        FieldChecks::KEY => field_checks::parse(node, report).map(RuleKind::FieldChecks),
        RateLimits::KEY => rate_limits::parse(node, report).map(RuleKind::RateLimits),
        RequireProfile::KEY => require_profile::parse(node, report).map(RuleKind::RequireProfile),
        ExpiresAfter::KEY => expires_after::parse(node, report).map(RuleKind::ExpiresAfter),
        HoldDuring::KEY => hold_during::parse(node, report).map(RuleKind::HoldDuring),
        AllowedRecipients::KEY => {
            allowed_recipients::parse(node, report).map(RuleKind::AllowedRecipients)
        }
        BlockIfPii::KEY => block_if_pii::parse(node, report).map(RuleKind::BlockIfPii),
        REVISER_MAY_APPROVE => report.flag(node).map(RuleKind::ReviserMayApprove),
        REQUIRE_DIGEST => report.flag(node).map(RuleKind::RequireDigest),
        _ => None,
    }
}

/// The options of a rule, for documents that write them next to the rule instead of below it.
pub(crate) fn options_of(key: &str) -> &'static [&'static str] {
    match key {
        IdempotencyKey::KEY => &idempotency_key::OPTIONS,
        RequireApprovalIfTemplateError::KEY => &require_approval_if_template_error::OPTIONS,
        RequireApprovalIfClears::KEY => &["over", "fields"],
        RequireApprovalIfChangesOver::KEY => &require_approval_if_changes_over::OPTIONS,
        _ => &[],
    }
}

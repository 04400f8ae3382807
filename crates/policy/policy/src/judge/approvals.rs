//! Collects what the rules that apply to an intent ask of its approvers.

use alloc::vec::Vec;

use types::codec::encode;
use types::{Digest, Outcome, Reason};

use crate::approvals::ApprovalRule;
use crate::facts::Finding;
use crate::rules::RequireApprovals;

/// The approval rule of an intent, while its rules are evaluated.
#[derive(Default)]
pub(super) struct Approvals {
    pub(super) rule: ApprovalRule,
    /// One digest for each `require_approvals` and `approvers`; see [`ApprovalRule::asked`].
    asked: Vec<Digest>,
    has_data: bool,
}

impl Approvals {
    pub(super) fn require(&mut self, needed: &RequireApprovals, finding: &Finding) {
        let nominations = finding.nominations();
        self.rule.add(needed.count, &needed.needs(nominations));
        let fallbacks: Vec<_> = needed.from.iter().map(|from| &from.fallback).collect();
        let names: Vec<_> = nominations.iter().map(|one| (one.entry, &one.names)).collect();
        self.asked.push(Digest::of(&encode(&(needed.count, &needed.all_of, fallbacks, names))));
        self.has_data |= !needed.from.is_empty();
    }

    /// The rule of an intent with these reasons. A confirmation satisfies only the rules that
    /// permit it, so any other objection and any `require_approvals` calls for a reviewer.
    pub(super) fn finish(mut self, outcome: Outcome, reasons: &[Reason]) -> ApprovalRule {
        self.asked.sort_unstable();
        ApprovalRule {
            asked: self.has_data.then(|| Digest::of(&encode(&self.asked))),
            owner_may_confirm: outcome == Outcome::Hold
                && self.asked.is_empty()
                && reasons.iter().all(Reason::permits_confirmation),
            ..self.rule
        }
    }
}

//! People who had a hand in a held intent, so that their approval of it does not count.
//!
//! Invariant: from feature level 11 on, nobody approves an intent whose rule they lowered, through
//! a group that they joined by their own change while it was held, or, where the rule says so, that
//! they revised.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::Decode;
use policy::ApprovalRule;
use policy::visibility::Restriction;
use types::codec::decode;
use types::limits::{LOWERING_VERSIONS_MAX, REVISER_LEAVES_MAX};
use types::{AgentId, Feature, NamespaceId};

use crate::forms::access::AgentRow;
use crate::forms::audit::LeafBody;
use crate::forms::intents::{Decision, Exclusion, Head, Involved};
use crate::forms::people::Addition;
use crate::forms::rules::PolicyHead;
use crate::forms::{Fault, table};
use crate::query::audit::trail;
use crate::query::people::grants::stored_group;
use crate::query::{Read, state};

/// Finds excluded people in one view of a namespace; each group is read once.
pub struct Exclusions<'l, R: ?Sized> {
    ledger: &'l R,
    namespace: NamespaceId,
    additions: BTreeMap<String, Vec<Addition>>,
}

/// The start of a [`crate::forms::rules::PolicySourceRow`], without its documents.
#[derive(Decode)]
struct PolicySourceHead {
    #[n(0)]
    head: PolicyHead,
}

impl<'l, R: Read + ?Sized> Exclusions<'l, R> {
    /// Nothing is read yet.
    pub fn new(ledger: &'l R, namespace: NamespaceId) -> Self {
        Self { ledger, namespace, additions: BTreeMap::new() }
    }

    /// The principals who must not be the person behind this voter, each with the reason.
    pub fn for_voter(
        &mut self,
        head: &Head,
        voter: &AgentRow,
    ) -> Result<Vec<(AgentId, Exclusion)>, Fault> {
        let mut found: Vec<_> = head.approval.excluded().collect();
        for need in &head.approval.rule.all_of {
            for group in need.groups().iter().chain(need.escalation.iter().map(|to| &to.to)) {
                if !self.additions.contains_key(group) {
                    let stored = stored_group(self.ledger, self.namespace, group)?;
                    let additions = stored.map(|row| row.additions).unwrap_or_default();
                    self.additions.insert(group.clone(), additions);
                }
                let own = self.additions[group]
                    .iter()
                    .filter(|added| added.sequence > head.first_leaf && added.entry.admits(voter));
                found.extend(own.map(|added| (added.by, Exclusion::JoinedGroup)));
            }
        }
        Ok(found)
    }
}

/// The rule that a held intent gets when a new decision replaces the standing one, and who is
/// involved then. If the rule asks for less, everybody who changed one of its inputs since the
/// standing decision has lowered it: the policies or the payload. Where the ledger cannot tell who
/// that was, as for a changed destination, the rule is not lowered.
pub(crate) fn replace_rule(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    standing: &Decision,
    new: &Decision,
    mut rule: ApprovalRule,
    reviser: Option<AgentId>,
) -> Result<(ApprovalRule, Option<Involved>), Fault> {
    if !state::has_feature(ledger, Feature::Review)? {
        return Ok((rule, None));
    }
    let mut involved = head.approval.involved.clone().unwrap_or_default();
    if head.revised.is_some() && involved.revisers.is_empty() {
        // It was revised before the level was raised, so only the audit log knows by whom.
        let trail = trail::trail_of(ledger, namespace, head, None, REVISER_LEAVES_MAX)?;
        let leaves = trail.entries.iter().map(|(leaf, _)| leaf);
        let revisions = leaves.filter(|leaf| matches!(leaf.body, LeafBody::Revised(_)));
        involved.revisers.extend(revisions.filter_map(|leaf| leaf.actor));
    }
    involved.revisers.extend(reviser);
    // A revised payload always needs a reviewer.
    rule.owner_may_confirm &= involved.revisers.is_empty();
    let before = &head.approval.rule;
    let versions = new.policy_version.saturating_sub(standing.policy_version);
    // Only the same policy, on the same payload, can find that a gate does not apply after all.
    let has_other_inputs = reviser.is_some() || versions > 0;
    let kept = before.restrictions.iter().filter(|one| has_other_inputs || !one.is_provisional);
    rule.restrict(kept.map(Restriction::settled));
    if versions > LOWERING_VERSIONS_MAX || new.destination != standing.destination {
        rule.add(before.count, &before.all_of);
        rule.excludes_revisers |= before.excludes_revisers;
        rule.owner_may_confirm &= before.owner_may_confirm;
    }
    if rule.asks_less_than(before) {
        let oldest = new.policy_version.saturating_sub(LOWERING_VERSIONS_MAX);
        for version in oldest.max(standing.policy_version).saturating_add(1)..=new.policy_version {
            if let Some(bytes) = ledger.get(&table::policy_source(namespace, version))? {
                let source: PolicySourceHead = decode(&bytes, "policy source")?;
                involved.lowered_by.push(source.head.by);
            }
        }
        involved.lowered_by.extend(reviser);
        involved.lowered_by.sort_unstable();
        involved.lowered_by.dedup();
    }
    Ok((rule, Some(involved).filter(|involved| *involved != Involved::default())))
}

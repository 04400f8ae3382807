//! People who had a hand in a held intent, so that their approval of it does not count.
//!
//! Invariant: from feature level 11 on, nobody approves an intent whose rule they lowered, through
//! a group that they joined by their own change while it was held, or, where the rule says so, that
//! they revised.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::ApprovalRule;
use policy::visibility::Restriction;
use types::codec::decode;
use types::limits::{LOWERING_VERSIONS_MAX, REVISER_LEAVES_MAX};
use types::{AgentId, Feature, NamespaceId};

use crate::audit::LeafBody;
use crate::intents::involved::{Exclusion, Involved};
use crate::people::keys::group_key;
use crate::people::rows::GroupRow;
use crate::query::{audit, state};
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::rows::{AgentRow, Decision, Head};
use crate::table;

/// Finds excluded people in one view of a namespace; each group is read once.
pub struct Exclusions<'l, R: ?Sized> {
    ledger: &'l R,
    namespace: NamespaceId,
    additions: BTreeMap<String, Vec<Addition>>,
}

/// A group as it is stored: the fields of [`GroupRow`], and who added its entries.
#[derive(Encode, Decode)]
struct StoredGroup {
    #[n(0)]
    name: String,
    #[n(1)]
    members: Vec<AgentId>,
    #[n(2)]
    claims: Vec<String>,
    #[cbor(n(3), skip_if = "Vec::is_empty")]
    additions: Vec<Addition>,
    #[n(4)]
    claims_max_age_seconds: Option<u64>,
}

/// Who added a present member or claim to a group, and at which audit sequence.
#[derive(Clone, Encode, Decode)]
struct Addition {
    #[n(0)]
    entry: GroupEntry,
    #[n(1)]
    by: AgentId,
    #[n(2)]
    sequence: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
enum GroupEntry {
    #[n(0)]
    Member(#[n(0)] AgentId),
    #[n(1)]
    Claim(#[n(0)] String),
}

/// The start of a [`crate::PolicySourceRow`], without its documents.
#[derive(Decode)]
struct PolicySourceHead {
    #[n(0)]
    head: crate::rows::PolicyHead,
}

impl<'l, R: Read + ?Sized> Exclusions<'l, R> {
    /// Nothing is read yet.
    pub fn new(ledger: &'l R, namespace: NamespaceId) -> Self {
        Self { ledger, namespace, additions: BTreeMap::new() }
    }

    /// The principals who must not be the person behind this voter, each with the reason.
    ///
    /// # Errors
    /// [`Fault`] if state cannot be read.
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

impl GroupEntry {
    fn all(members: &[AgentId], claims: &[String]) -> impl Iterator<Item = Self> {
        members.iter().copied().map(Self::Member).chain(claims.iter().cloned().map(Self::Claim))
    }

    fn admits(&self, person: &AgentRow) -> bool {
        match self {
            Self::Member(id) => *id == person.id,
            Self::Claim(claim) => person.identity.iter().any(|one| one.groups.contains(claim)),
        }
    }
}

/// The rule that a held intent gets when a new decision replaces the standing one, and who is
/// involved then. If the rule asks for less, everybody who changed one of its inputs since the
/// standing decision has lowered it: the policies or the payload. Where the ledger cannot tell who
/// that was, as for a changed destination, the rule is not lowered.
pub(crate) fn replace_rule(
    ledger: &impl Read,
    (namespace, head): (NamespaceId, &Head),
    (standing, new): (&Decision, &Decision),
    mut rule: ApprovalRule,
    reviser: Option<AgentId>,
) -> Result<(ApprovalRule, Option<Involved>), Fault> {
    if !state::has_feature(ledger, Feature::Review)? {
        return Ok((rule, None));
    }
    let mut involved = head.approval.involved.clone().unwrap_or_default();
    if head.revised.is_some() && involved.revisers.is_empty() {
        // It was revised before the level was raised, so only the audit log knows by whom.
        let trail = audit::trail_of(ledger, namespace, head, None, REVISER_LEAVES_MAX)?;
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

impl<R: Read> Recorder<R> {
    /// Stores a group. From feature level 11 on, the row also says who added each entry.
    pub(crate) fn put_group(
        &mut self,
        namespace: NamespaceId,
        row: &GroupRow,
        by: AgentId,
    ) -> Result<(), Fault> {
        let GroupRow { name, members, claims, claims_max_age_seconds } = row.clone();
        let mut additions = Vec::new();
        if state::has_feature(&self.ledger, Feature::Review)? {
            let mut earlier = BTreeMap::new();
            if let Some(old) = stored_group(&self.ledger, namespace, &name)? {
                earlier.extend(GroupEntry::all(&old.members, &old.claims).map(|one| (one, None)));
                earlier.extend(old.additions.into_iter().map(|one| (one.entry.clone(), Some(one))));
            }
            let sequence = self.next_leaf();
            additions.extend(GroupEntry::all(&members, &claims).filter_map(|entry| {
                earlier.get(&entry).cloned().unwrap_or(Some(Addition { entry, by, sequence }))
            }));
        }
        let key = group_key(namespace, &name);
        let stored = StoredGroup { name, members, claims, additions, claims_max_age_seconds };
        self.ledger.put_encoded(key, &stored);
        Ok(())
    }
}

fn stored_group(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    name: &str,
) -> Result<Option<StoredGroup>, Fault> {
    let bytes = ledger.get(&group_key(namespace, name))?;
    Ok(bytes.map(|bytes| decode(&bytes, "group")).transpose()?)
}

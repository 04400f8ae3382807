//! Approval rules: how many people approve, from which groups, and whether some people are enough.
//!
//! A rule is a number of seats, some of them reserved for groups. Invariant: a person takes one
//! seat, whatever their groups; who is seated first never decides whether a rule can be met.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::codec::is_false;
use types::{AgentId, Digest};

use crate::approvers::NamedApprovers;
use crate::visibility::Restriction;

/// Whose approval allows a held intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ApprovalRule {
    /// Distinct approvers, at least 1, those of `all_of` included.
    #[n(0)]
    pub count: u32,
    /// Approvers required per group, sorted by group.
    #[n(1)]
    pub all_of: Vec<GroupNeed>,
    /// Whoever revised the intent counts as having asked for it; from feature level 11 on.
    #[cbor(n(2), skip_if = "is_false")]
    pub excludes_revisers: bool,
    /// Every approval must name the intent's digest; from feature level 11 on.
    #[cbor(n(3), skip_if = "is_false")]
    pub requires_digest: bool,
    /// Who can see the intent, and so approve it; from feature level 16 on.
    #[cbor(n(4), skip_if = "Vec::is_empty")]
    pub restrictions: Vec<Restriction>,
    /// If approvers come from data, a digest of what the rules and the data ask for, before names
    /// became people; from feature level 17 on.
    #[n(5)]
    pub asked: Option<Digest>,
    /// Whether policy lets the agent's owner confirm the intent alone; from feature level 17 on.
    #[cbor(n(6), skip_if = "is_false")]
    pub owner_may_confirm: bool,
}

/// Approvers required from one group.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct GroupNeed {
    /// The group's name. If approvers are `named`, it only describes them.
    #[n(0)]
    pub group: String,
    /// Distinct approvers out of it.
    #[n(1)]
    pub count: u32,
    /// Who may stand in for them after a while.
    #[n(2)]
    pub escalation: Option<Escalation>,
    /// The approvers that data has named; from feature level 17 on.
    #[n(3)]
    pub named: Option<NamedApprovers>,
}

impl GroupNeed {
    /// The groups whose members count before any escalation.
    #[must_use]
    pub fn groups(&self) -> &[String] {
        self.named.as_ref().map_or(core::slice::from_ref(&self.group), |named| &named.groups)
    }

    /// The principals who count whatever their groups.
    #[must_use]
    pub fn people(&self) -> &[AgentId] {
        self.named.as_ref().map_or(&[], |named| &named.people)
    }

    /// Equal for needs that ask the same people.
    pub(crate) fn key(&self) -> (&str, Option<&NamedApprovers>) {
        (&self.group, self.named.as_ref())
    }
}

/// Widens who may approve; it never lowers how many must.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Escalation {
    /// From the submit on.
    #[n(0)]
    pub after_ms: u64,
    /// The group whose members count too from then on.
    #[n(1)]
    pub to: String,
}

impl Default for ApprovalRule {
    /// Any one person approves.
    fn default() -> Self {
        Self {
            count: 1,
            all_of: Vec::new(),
            excludes_revisers: false,
            requires_digest: false,
            restrictions: Vec::new(),
            asked: None,
            owner_may_confirm: false,
        }
    }
}

impl ApprovalRule {
    /// Whether it asks for less than another rule in any respect: fewer people in all or from a
    /// group, a new or earlier escalation, no exclusion of revisers, or only a confirmation.
    #[must_use]
    pub fn asks_less_than(&self, other: &Self) -> bool {
        let is_kept = |old: &GroupNeed| {
            let escalates_no_sooner = |new: &Escalation| {
                let old = old.escalation.as_ref();
                old.is_some_and(|old| old.to == new.to && old.after_ms <= new.after_ms)
            };
            self.all_of.iter().any(|new| {
                new.key() == old.key()
                    && new.count >= old.count
                    && new.escalation.as_ref().is_none_or(escalates_no_sooner)
            })
        };
        self.count < other.count
            || (other.excludes_revisers && !self.excludes_revisers)
            || (self.owner_may_confirm && !other.owner_may_confirm)
            || !other.all_of.iter().all(is_kept)
    }

    /// Adds what another rule asks for: the larger number of each group, and in all. A group keeps
    /// its escalation only if both rules escalate it to the same group, and then at the later time.
    pub fn add(&mut self, count: u32, all_of: &[GroupNeed]) {
        for need in all_of {
            match self.all_of.binary_search_by(|known| known.key().cmp(&need.key())) {
                Err(at) => self.all_of.insert(at, need.clone()),
                Ok(at) => {
                    let known = &mut self.all_of[at];
                    known.count = known.count.max(need.count);
                    known.escalation = match (known.escalation.take(), &need.escalation) {
                        (Some(Escalation { after_ms, to }), Some(other)) if to == other.to => {
                            Some(Escalation { after_ms: after_ms.max(other.after_ms), to })
                        }
                        _ => None,
                    };
                }
            }
        }
        self.count = self.count.max(count).max(self.reserved());
    }

    /// Adds restrictions. Where it has one of the same gate already, it keeps that one's groups.
    pub fn restrict(&mut self, restrictions: impl IntoIterator<Item = Restriction>) {
        for new in restrictions {
            match self.restrictions.iter_mut().find(|known| known.gate == new.gate) {
                Some(known) => known.is_provisional &= new.is_provisional,
                None => self.restrictions.push(new),
            }
        }
    }

    /// Whether it has a restriction that another rule lacks.
    #[must_use]
    pub fn restricts_more_than(&self, other: &Self) -> bool {
        self.restrictions.iter().any(|own| {
            other.restrictions.iter().all(|old| old.gate != own.gate && old.groups != own.groups)
        })
    }

    /// The rule for an intent that waits this long: without the escalations that would begin later.
    #[must_use]
    pub fn within(&self, span_ms: u64) -> Self {
        let mut rule = self.clone();
        for need in &mut rule.all_of {
            need.escalation.take_if(|escalation| escalation.after_ms >= span_ms);
        }
        rule
    }

    fn reserved(&self) -> u32 {
        self.all_of.iter().map(|need| need.count).fold(0, u32::saturating_add)
    }
}

/// The seats of a rule, and who has taken them: a maximum matching of people to groups.
#[derive(Debug, Clone)]
pub struct Seats {
    /// Free seats of each group, and last of those that anybody may take.
    free: Vec<u32>,
    /// For each person the group of their seat, and the groups that they count for.
    seated: Vec<(usize, Vec<bool>)>,
}

impl Seats {
    /// Nobody is seated.
    #[must_use]
    pub fn of(rule: &ApprovalRule) -> Self {
        let open = rule.count.max(1).saturating_sub(rule.reserved());
        let free = rule.all_of.iter().map(|need| need.count).chain([open]).collect();
        Self { free, seated: Vec::new() }
    }

    /// Seats a person who counts for these entries of `all_of`, moving others if that makes room.
    /// False, and nothing changes, if the person brings the rule no closer to being met.
    pub fn take(&mut self, counts_for: Vec<bool>) -> bool {
        let found = self.room(&counts_for, &mut alloc::vec![false; self.free.len()]);
        self.seated.extend(found.map(|group| (group, counts_for)));
        found.is_some()
    }

    /// Reserves a seat in one of these groups, and says in which.
    fn room(&mut self, counts_for: &[bool], tried: &mut [bool]) -> Option<usize> {
        let fits = |group: &usize| counts_for.get(*group).copied().unwrap_or(true);
        if let Some(group) = (0..self.free.len()).filter(fits).find(|at| self.free[*at] > 0) {
            self.free[group] -= 1;
            return Some(group);
        }
        for group in (0..self.free.len()).filter(fits) {
            if core::mem::replace(&mut tried[group], true) {
                continue;
            }
            for other in 0..self.seated.len() {
                if self.seated[other].0 == group
                    && let Some(moved_to) = self.room(&self.seated[other].1.clone(), tried)
                {
                    self.seated[other].0 = moved_to;
                    return Some(group);
                }
            }
        }
        None
    }

    /// How many people are seated.
    #[must_use]
    pub fn taken(&self) -> u32 {
        u32::try_from(self.seated.len()).unwrap_or(u32::MAX)
    }

    /// How many approvals this entry of `all_of` still needs.
    #[must_use]
    pub fn free_in(&self, need: usize) -> u32 {
        self.free.get(need).copied().unwrap_or(0)
    }

    /// Whether the rule is met.
    #[must_use]
    pub fn are_full(&self) -> bool {
        self.free.iter().all(|free| *free == 0)
    }
}

//! Approvers that come from data: `require_approvals: {from: lookup.centre.owner, fallback: g}`.
//!
//! The node reads the names, and finds the people and groups that they stand for. Invariant: where
//! it finds too few, the rule's fallback group takes their place, so the approval is never open to
//! anybody.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::AgentId;
use types::codec::is_false;

use crate::approvals::GroupNeed;

/// The most names in one value, and the most distinct values that one `from` has in one intent.
pub const NAMES_MAX: usize = 32;

/// An entry of `require_approvals` whose approvers come from data.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ApproversFrom {
    /// The expression of the look-up, or of the table's key.
    #[n(0)]
    pub source: String,
    /// How its value leads to names.
    #[n(1)]
    pub names: NamesAt,
    /// The fallback group. Its count and its escalation also apply to those who are named.
    #[n(2)]
    pub fallback: GroupNeed,
}

/// Where the names of approvers are.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum NamesAt {
    /// At this path in the answer of a look-up.
    #[n(0)]
    Path(#[n(0)] Vec<String>),
    /// In a table of the policy, which is sorted by its keys.
    #[n(1)]
    Table(#[n(0)] Vec<(String, Vec<String>)>),
}

/// One value that a `from` has in an intent. Any of those whom it names can approve.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Nomination {
    /// The position of the entry among those of its rule that have `from`.
    #[n(0)]
    pub entry: u32,
    /// The names as the data has them, sorted. There are none if the value is empty or unknown.
    #[n(1)]
    pub names: Vec<String>,
    /// Whom they stand for, if enough of those may approve.
    #[n(2)]
    pub found: Option<Nominees>,
}

/// The people and groups that a node has found for some names.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Nominees {
    /// Their names, for people to read.
    #[n(0)]
    pub label: String,
    /// Who they are.
    #[n(1)]
    pub approvers: NamedApprovers,
}

/// Who may give an approval that data has assigned.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct NamedApprovers {
    /// These principals, sorted.
    #[n(0)]
    pub people: Vec<AgentId>,
    /// And the members of these groups, sorted.
    #[n(1)]
    pub groups: Vec<String>,
    /// Whether the data named too few who may approve, so that this is the fallback group.
    #[cbor(n(2), skip_if = "is_false")]
    pub is_fallback: bool,
}

impl NamedApprovers {
    /// Whether these are some, but not all, of the others. Their approval then serves for both.
    #[must_use]
    pub fn are_part_of(&self, others: &Self) -> bool {
        self != others
            && !self.is_fallback
            && !others.is_fallback
            && self.people.iter().all(|person| others.people.contains(person))
            && self.groups.iter().all(|group| others.groups.contains(group))
    }
}

impl ApproversFrom {
    /// The approvals that are required of these nominees, or else of the fallback group.
    #[must_use]
    pub fn need(&self, nominees: Option<&Nominees>) -> GroupNeed {
        let (group, named) = match nominees {
            Some(Nominees { label, approvers }) => (label.clone(), approvers.clone()),
            None => {
                let group = self.fallback.group.clone();
                let groups = alloc::vec![group.clone()];
                (group, NamedApprovers { people: Vec::new(), groups, is_fallback: true })
            }
        };
        GroupNeed { group, named: Some(named), ..self.fallback.clone() }
    }
}

//! `require_approvals`: how many distinct people must approve a held intent, as a number or by
//! group: `{all_of: [{group: security, count: 2, escalate: {after: 4h, to: leads}}]}`. An entry can
//! also take its approvers [from data](crate::approvers).
//!
//! Everything that matched counts ([`crate::ApprovalRule::add`]). It never holds by itself, and no
//! form of it approves anything when time runs out. Two flags go with it: `reviser_may_approve` and
//! `require_digest`. Of several that matched, the strictest counts.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};

use crate::approvals::GroupNeed;
use crate::approvers::{ApproversFrom, NamedApprovers, Nomination};

/// The key with which a rule names who must approve the intents that it holds.
pub const APPROVERS: &str = "approvers";
/// The key that says whether a person who revised an intent may approve it.
pub const REVISER_MAY_APPROVE: &str = "reviser_may_approve";
/// The key that says whether every approval must name the digest.
pub const REQUIRE_DIGEST: &str = "require_digest";

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireApprovals {
    /// Distinct approvers, 1 to [`types::limits::APPROVALS_MAX`].
    #[n(0)]
    pub count: u32,
    /// From which groups, sorted by name; from feature level 7 on.
    #[cbor(n(1), skip_if = "Vec::is_empty")]
    pub all_of: Vec<GroupNeed>,
    /// The entries with `from`, which `count` leaves out; from feature level 17 on.
    #[cbor(n(2), skip_if = "Vec::is_empty")]
    pub from: Vec<ApproversFrom>,
}

impl RequireApprovals {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_approvals";

    /// Whose approvals it requires of an intent with these nominations. An entry without any goes
    /// to its fallback group. So does one whose people an earlier entry asks already, because each
    /// entry stands for another approval.
    #[must_use]
    pub fn needs(&self, nominations: &[Nomination]) -> Vec<GroupNeed> {
        let mut needs = self.all_of.clone();
        for (entry, from) in (0..).zip(&self.from) {
            let is_new = |need: &GroupNeed| needs.iter().all(|other| other.key() != need.key());
            let own = nominations.iter().filter(|one| one.entry == entry);
            let own = own.map(|one| from.need(one.found.as_ref()));
            let mut own: Vec<_> =
                own.map(|need| if is_new(&need) { need } else { from.need(None) }).collect();
            if own.is_empty() {
                own.push(from.need(None));
            }
            own.sort_by(|one, other| one.key().cmp(&other.key()));
            own.dedup();
            let named: Vec<_> = own.iter().filter_map(|need| need.named.clone()).collect();
            let is_implied = |wide: &NamedApprovers| named.iter().any(|one| one.are_part_of(wide));
            own.retain(|need| !need.named.as_ref().is_some_and(is_implied));
            for need in own {
                match needs.iter_mut().find(|known| known.key() == need.key()) {
                    Some(known) => {
                        known.count = known.count.saturating_add(need.count);
                        known.escalation.take_if(|own| Some(&*own) != need.escalation.as_ref());
                    }
                    None => needs.push(need),
                }
            }
        }
        needs
    }
}

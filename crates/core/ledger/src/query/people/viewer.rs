//! Who can see the content of an intent, and act on it.
//!
//! [`Viewer::sight`] decides this for every read and every command. It only narrows what a role
//! permits: callers check the role first. Invariant: the decision uses the present members of
//! groups, so a person who leaves a group loses its earlier intents too.

use alloc::string::String;
use alloc::sync::Arc;
use core::cell::RefCell;

use policy::visibility::Restriction;
use policy::{PolicySet, RuleKind};
use types::{Feature, IntentId, LogTime, NamespaceId, Role, glob};

use crate::forms::access::AgentRow;
use crate::forms::audit::{Leaf, LeafBody};
use crate::forms::intents::Head;
use crate::forms::people::{HiddenBy, LeafPeople, PeopleRefusal};
use crate::forms::rules::Stake;
use crate::forms::undo::UndoRow;
use crate::forms::{Fault, Refusal, Stop, table};
use crate::query::people::grants::standing_approvals;
use crate::query::people::roster::Roster;
use crate::query::read::Read;
use crate::query::rules::policies::policy_set;
use crate::query::state;
use crate::query::undo::undos::undo_row;

/// What a principal can see of an intent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sight {
    /// Everything, because it is not restricted, or because they submitted or execute it.
    Open,
    /// Everything, although it is restricted. The audit log records that they open it.
    Admitted,
    /// Only that it exists.
    Hidden(HiddenBy),
}

/// One principal in one view of a namespace.
pub struct Viewer<'l, R: ?Sized> {
    ledger: &'l R,
    namespace: NamespaceId,
    person: &'l AgentRow,
    now: LogTime,
    /// The policy in force, if any version of it has had `visible_to`.
    policy: Option<Arc<PolicySet>>,
    roster: RefCell<Roster<'l, R>>,
}

impl Sight {
    /// Whether it includes the content.
    #[must_use]
    pub fn has_content(&self) -> bool {
        !matches!(self, Self::Hidden(_))
    }
}

impl<'l, R: Read + ?Sized> Viewer<'l, R> {
    /// Group claims that are too old at `now` do not count.
    pub fn new(
        ledger: &'l R,
        namespace: NamespaceId,
        person: &'l AgentRow,
        now: LogTime,
    ) -> Result<Self, Fault> {
        let marker = ledger.get(&table::uses_restrictions(namespace))?;
        let policy = marker.map(|_| policy_set(ledger, namespace)).transpose()?;
        let roster = RefCell::new(Roster::new(ledger, namespace));
        Ok(Self { ledger, namespace, person, now, policy, roster })
    }

    /// Whether any intent could be hidden from them. If not, a list needs no filter.
    #[must_use]
    pub fn is_limited(&self) -> bool {
        has_destinations(self.person)
            || (self.policy.is_some() && !self.person.role.sees_restricted())
    }

    /// What they can see of a stored intent.
    pub fn sight(&self, head: &Head) -> Result<Sight, Fault> {
        if self.policy.is_none() && !has_destinations(self.person) {
            return Ok(Sight::Open);
        }
        let content = state::shared_content(self.ledger, self.namespace, head)?;
        self.sight_with(head, &content.proposal.destination, content.proposal.trigger.as_deref())
    }

    /// The same for a caller that knows the intent's resource and trigger.
    pub fn sight_with(
        &self,
        head: &Head,
        resource: &str,
        trigger: Option<&str>,
    ) -> Result<Sight, Fault> {
        // A reviewer who requests a rollback has not supplied its content.
        let is_submitter = head.agent == self.person.id && !is_reviewer_or_auditor(self.person);
        if is_submitter || self.executes(head)? {
            return Ok(Sight::Open);
        }
        let restrictions = &head.approval.rule.restrictions;
        if head.is_undo() {
            return self
                .sight_of_undo(restrictions, &undo_row(self.ledger, self.namespace, head.id)?);
        }
        self.sight_of_write(restrictions, resource, trigger)
    }

    /// An undo is hidden if a write to any of its resources would be.
    pub(crate) fn sight_of_undo(
        &self,
        restrictions: &[Restriction],
        row: &UndoRow,
    ) -> Result<Sight, Fault> {
        let mut sight = Sight::Open;
        for target in &row.targets {
            match self.sight_of_write(restrictions, &target.resource, None)? {
                Sight::Open => {}
                Sight::Admitted => sight = Sight::Admitted,
                hidden @ Sight::Hidden(_) => return Ok(hidden),
            }
        }
        Ok(sight)
    }

    /// What they could see of somebody else's write that is judged with these restrictions.
    pub fn sight_of_write(
        &self,
        restrictions: &[Restriction],
        resource: &str,
        trigger: Option<&str>,
    ) -> Result<Sight, Fault> {
        if !is_within_destinations(self.person, resource) {
            return Ok(Sight::Hidden(HiddenBy::AllowedDestinations));
        }
        let Some(policy) = &self.policy else { return Ok(Sight::Open) };
        let audiences = policy.audiences(restrictions, resource, trigger);
        for groups in &audiences {
            if !self.is_admitted(groups)? {
                return Ok(Sight::Hidden(HiddenBy::VisibleTo(groups.join(" or "))));
            }
        }
        Ok(if audiences.is_empty() { Sight::Open } else { Sight::Admitted })
    }

    /// Whether the policy in force hides nothing from them for any of these names or patterns.
    pub fn sees_all_of(&self, resources: &[&str]) -> Result<bool, Fault> {
        for gate in self.policy.iter().flat_map(|policy| &policy.gates) {
            if let Some(visible_to) = &gate.visible_to
                && resources.iter().any(|pattern| gate.overlaps(pattern))
                && !self.is_admitted(&visible_to.groups)?
            {
                return Ok(false);
            }
        }
        Ok(resources.iter().all(|pattern| is_within_destinations(self.person, pattern)))
    }

    /// Whether they can see the intents that a budget or an order rule of this set remembers.
    pub fn sees_history(&self, set: &PolicySet, stake: &Stake) -> Result<bool, Fault> {
        self.sees_all_of(&match stake.rule(set).map(|rule| &rule.kind) {
            Some(RuleKind::Order(order)) => order.resources().collect(),
            _ => set.resources_of(stake.scope),
        })
    }

    /// Whether a `visible_to` with these groups admits them.
    pub fn is_admitted(&self, groups: &[String]) -> Result<bool, Fault> {
        self.roster.borrow_mut().is_admitted(self.person.id, groups, self.now)
    }

    /// Whether the content of the intent with this id is not hidden from them.
    pub fn sees(&self, id: IntentId) -> Result<bool, Fault> {
        if !self.is_limited() {
            return Ok(true);
        }
        match state::head(self.ledger, self.namespace, id)? {
            Some(head) => Ok(self.sight(&head)?.has_content()),
            None => Ok(true),
        }
    }

    /// Whether they may read an audit entry. The entries of an intent say which rules it broke, and
    /// the reason for a standing approval may describe the intent that it was made from.
    pub fn sees_leaf(&self, leaf: &Leaf) -> Result<bool, Fault> {
        let sample = match &leaf.body {
            LeafBody::People(people) => match **people {
                LeafPeople::StandingCreated { like, .. } => Some(like),
                LeafPeople::StandingRevoked(id, Some(_)) if self.is_limited() => {
                    let all = standing_approvals(self.ledger, self.namespace, None)?;
                    let Some(row) = all.iter().find(|row| row.id == id) else { return Ok(false) };
                    Some(row.like)
                }
                _ => None,
            },
            _ => None,
        };
        leaf.intent.or(sample).map_or(Ok(true), |id| self.sees(id))
    }

    fn executes(&self, head: &Head) -> Result<bool, Fault> {
        let Some(id) = head.execution.filter(|_| self.person.role == Role::Worker) else {
            return Ok(false);
        };
        let order = state::order(self.ledger, self.namespace, id)?;
        Ok(order.is_some_and(|order| order.belongs_to(self.person, head)))
    }
}

fn is_reviewer_or_auditor(person: &AgentRow) -> bool {
    matches!(person.role, Role::Reviewer | Role::Auditor)
}

/// For other roles, `allowed_destinations` limits what they submit and claim.
fn has_destinations(person: &AgentRow) -> bool {
    is_reviewer_or_auditor(person) && !person.allowed_destinations.is_empty()
}

/// `resource` may be a pattern, since only a star matches a star.
fn is_within_destinations(person: &AgentRow, resource: &str) -> bool {
    !has_destinations(person)
        || person.allowed_destinations.iter().any(|pattern| glob::matches(pattern, resource))
}

/// Checks that a person may let the writes to these resources continue. None stands for all.
///
/// # Errors
/// Refused if any of them is outside the person's `allowed_destinations`.
pub(crate) fn check_may_resume(
    ledger: &impl Read,
    person: &AgentRow,
    resources: &[String],
) -> Result<(), Stop> {
    let is_within = match resources {
        [] => is_within_destinations(person, "*"),
        _ => resources.iter().all(|pattern| is_within_destinations(person, pattern)),
    };
    if is_within || !state::has_feature(ledger, Feature::Privacy)? {
        return Ok(());
    }
    Err(PeopleRefusal::ResumesOtherResources.into())
}

/// Reads the intent that a person wants to act on.
///
/// # Errors
/// Refused if there is no such intent, or if it is hidden from the person.
pub(crate) fn head_for(
    ledger: &impl Read,
    namespace: NamespaceId,
    person: &AgentRow,
    id: IntentId,
    now: LogTime,
) -> Result<Head, Stop> {
    let head = state::head(ledger, namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
    match Viewer::new(ledger, namespace, person, now)?.sight(&head)? {
        Sight::Hidden(by) if state::has_feature(ledger, Feature::Privacy)? => {
            Err(PeopleRefusal::Hidden(id, by).into())
        }
        _ => Ok(head),
    }
}

//! The life cycles of intents, as their leaves record them: nothing runs that was not allowed, by
//! as many people as required, and every claim has at most one end.
//!
//! Invariant: a life cycle that began before the first leaf is not checked, since its reasons are
//! missing.

use std::collections::{BTreeMap, BTreeSet};

use ledger::forms::audit::{Leaf, LeafBody, LeafRestore, LeafRetention, LeafRevision};
use ledger::forms::people::{LeafApprovers, LeafPeople};
use ledger::forms::undo::LeafUndo;
use types::{AgentId, Digest, ExecutionId, IntentId, LogIndex, LogTime, Outcome, Phase};

use crate::delegations::Delegations;
use crate::fault::Fault;
use crate::standing::StandingApprovals;

/// Open life cycles, and the intents whose life cycle has ended.
#[derive(Default)]
pub(crate) struct Lifecycles {
    open: BTreeMap<IntentId, Lifecycle>,
    ended: BTreeSet<IntentId>,
    /// The newest leaf of each.
    last: BTreeMap<IntentId, u64>,
    /// Dedup windows that were opened, by the first bytes of their commitment: duplicates are
    /// refused for one of these, also after the first intent has ended.
    windows: BTreeSet<(IntentId, u64)>,
    /// Their salts are erased, so later leaves cannot be compared with earlier ones.
    redacted: BTreeSet<IntentId>,
    /// The newest leaf of a submit or a revision: the next leaf may continue it.
    submitted: Option<u64>,
    standing: StandingApprovals,
    delegations: Delegations,
    /// The intents that a standing approval allowed with too few votes, below feature level 16.
    short_of_votes: Vec<IntentId>,
    begun: u64,
    /// Every life cycle begins here: no earlier leaf was left out.
    is_whole: bool,
}

/// One life cycle.
struct Lifecycle {
    /// The submitter.
    agent: Option<AgentId>,
    /// The submitter and the revisers.
    authors: Vec<AgentId>,
    /// The number of required approvals, once a leaf has stated it.
    needed: Option<u32>,
    /// That number at the submit.
    first_needed: u32,
    /// The digest that people approve, once a leaf has it unsalted: the first leaf has a
    /// commitment.
    digest: Option<Digest>,
    /// Who approved that digest, and their owners.
    approvers: BTreeMap<AgentId, Option<Digest>>,
    /// For each delegate who approved it, or is about to, the delegator.
    delegators: BTreeMap<AgentId, AgentId>,
    /// The approvals that data requires for that digest.
    named: Vec<LeafApprovers>,
    /// Policy alone allows it.
    is_free: bool,
    is_released: bool,
    fence: LogIndex,
    claim: Option<ExecutionId>,
    /// The last claim may have had an effect.
    is_in_doubt: bool,
    /// It is an undo, which its submitter may approve and nobody claims.
    is_undo: bool,
}

impl Lifecycles {
    /// For a log, or a receipt, that begins with their first leaves.
    pub(crate) fn from_the_beginning() -> Self {
        Self { is_whole: true, ..Self::default() }
    }

    pub(crate) fn begun(&self) -> u64 {
        self.begun
    }

    /// What older builds did wrong. Their logs are genuine, so they still verify.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.short_of_votes.iter().map(|id| {
            format!(
                "{id} was allowed by a standing approval with fewer approvals than its own rule \
                 required, which feature levels below 16 permit; check that write"
            )
        })
    }

    /// Continues the life cycle that a leaf belongs to.
    pub(crate) fn take(&mut self, leaf: &Leaf) -> Result<(), Fault> {
        if let LeafBody::People(people) = &leaf.body {
            let taken = self.standing.take(people, leaf.actor, leaf.time);
            taken.map_err(|what| Fault::Meaning(leaf.sequence, what))?;
        }
        let life = leaf.intent.and_then(|id| self.open.get(&id));
        let taken = self.delegations.take(leaf, life.map_or(&[], |life| &life.authors));
        taken.map_err(|what| Fault::Meaning(leaf.sequence, what))?;
        let Some(id) = leaf.intent else { return Ok(()) };
        let wrong = |what: &str| Fault::Meaning(leaf.sequence, format!("{id}: {what}"));
        let before = self.last.insert(id, leaf.sequence);
        if (before.is_some() || self.is_whole) && leaf.previous != before {
            let what = match leaf.previous {
                Some(previous) => format!("leaf {previous} of {id} is missing before it"),
                None => format!("it claims to be the first of {id}, and is not"),
            };
            return Err(Fault::Leaf(Some(leaf.sequence), what));
        }
        if let LeafBody::Retention(kept) = &leaf.body
            && let LeafRetention::Redacted { .. } = **kept
        {
            self.redacted.insert(id);
            let is_over = !self.open.contains_key(&id);
            return if is_over { Ok(()) } else { Err(wrong("redacted before its end")) };
        }
        if let LeafBody::DuplicateRefused { gate: Some(_), fingerprint, .. } = &leaf.body
            && self.is_whole
            && !self.redacted.contains(&id)
            && !self.windows.contains(&(id, beginning(fingerprint)))
        {
            return Err(wrong("a duplicate was refused for a window that it never opened"));
        }
        if let LeafBody::SubmissionContinued(lists) = &leaf.body {
            // No window is opened later.
            if self.is_whole && (before.is_none() || before != self.submitted) {
                return Err(wrong("it continues a submit that is complete"));
            }
            self.submitted = Some(leaf.sequence);
            self.windows.extend(lists.windows.iter().map(|window| (id, beginning(window))));
            return Ok(());
        }
        if let LeafBody::Submitted { phase, approvals_needed, windows, .. } = &leaf.body {
            self.begun += 1;
            self.submitted = Some(leaf.sequence);
            self.windows.extend(windows.iter().map(|window| (id, beginning(window))));
            if *phase == Phase::Blocked {
                return match self.ended.insert(id) {
                    true => Ok(()),
                    false => Err(wrong("submitted twice")),
                };
            }
            let is_free = *phase == Phase::Allowed;
            let life = Lifecycle {
                agent: leaf.actor,
                authors: Vec::from_iter(leaf.actor),
                needed: Some((*approvals_needed).max(1)),
                first_needed: *approvals_needed,
                digest: None,
                approvers: BTreeMap::new(),
                delegators: BTreeMap::new(),
                named: Vec::new(),
                is_free,
                is_released: is_free,
                fence: LogIndex(0),
                claim: None,
                is_in_doubt: false,
                is_undo: false,
            };
            let is_second = self.ended.contains(&id) || self.open.insert(id, life).is_some();
            return if is_second { Err(wrong("submitted twice")) } else { Ok(()) };
        }
        if let LeafBody::Revised(revised) = &leaf.body {
            self.submitted = Some(leaf.sequence);
            self.windows.extend(revised.lists.windows.iter().map(|window| (id, beginning(window))));
        }
        // The receipt of a step has no leaves of its undo.
        if let LeafBody::Undo(LeafUndo::StepOf(undo)) = &leaf.body
            && (self.ended.contains(undo)
                || self.open.get(undo).is_some_and(|life| !life.is_undo || !life.is_released))
        {
            return Err(wrong("a step of an undo that is not allowed"));
        }
        if self.ended.contains(&id) && is_a_step(&leaf.body) {
            return Err(wrong("an event after its end"));
        }
        let Some(life) = self.open.get_mut(&id) else {
            let is_missing = self.is_whole && is_a_step(&leaf.body);
            return if is_missing { Err(wrong("never submitted")) } else { Ok(()) };
        };
        if let LeafBody::People(people) = &leaf.body
            && let LeafPeople::StandingApplied(standing, _, _, required) = **people
            && let Some(votes) = self.standing.votes(standing)
            && votes < life.needed.max(required).unwrap_or(life.first_needed)
        {
            if required.is_some() {
                return Err(wrong("its standing approval has fewer approvals than it requires"));
            }
            self.short_of_votes.push(id);
        }
        if let LeafBody::People(people) = &leaf.body
            && let LeafPeople::StandingApplied(standing, ..) = **people
            && let Some(voters) = self.standing.voters(standing)
            // A standing approval gains nothing from an escalation.
            && !life.has_named_approvers(voters, LogTime(0))
        {
            return Err(wrong("its standing approval lacks an approver that its data named"));
        }
        match life.step(leaf) {
            Ok(true) => Ok(()),
            Ok(false) => {
                self.open.remove(&id);
                self.ended.insert(id);
                Ok(())
            }
            Err(what) => Err(wrong(what)),
        }
    }
}

impl Lifecycle {
    /// Applies one leaf; false if no other may follow. A late report on a doubt still may.
    fn step(&mut self, leaf: &Leaf) -> Result<bool, &'static str> {
        match &leaf.body {
            LeafBody::Approved { digest, votes, required, owner, origin, .. } => {
                let by = leaf.actor.ok_or("an approval without an approver")?;
                let needs_reviewer = *required > 1 || self.is_undo || !self.named.is_empty();
                if origin.is_some_and(|origin| origin.is_confirmation)
                    && (needs_reviewer || self.delegators.contains_key(&by))
                {
                    return Err("confirmed, but it needs a reviewer's approval");
                }
                if self.agent == Some(by) && !self.is_undo {
                    return Err("approved by its submitter");
                }
                if *self.needed.get_or_insert(*required) != *required {
                    return Err("another number of approvals is required than before");
                }
                if self.is_released {
                    return Err("approved after it was allowed");
                }
                if *self.digest.get_or_insert(*digest) != *digest {
                    return Err("an approval of another digest");
                }
                let is_known = owner.is_some() && self.approvers.values().any(|one| one == owner);
                let has_delegated = self.delegators.values().any(|from| *from == by);
                if is_known || has_delegated || self.approvers.insert(by, *owner).is_some() {
                    return Err("approved twice by one person");
                }
                if usize::try_from(*votes) != Ok(self.approvers.len()) {
                    return Err("its number of approvals is wrong");
                }
                // The last required approval is followed by the leaf that allows the intent.
                self.is_free = leaf_is_enough(&leaf.body);
                let counts_as = |voter| *self.delegators.get(voter).unwrap_or(voter);
                let voters = self.approvers.keys().map(counts_as).collect();
                if self.is_free && !self.has_named_approvers(&voters, leaf.time) {
                    return Err("approved without an approver that its data named");
                }
            }
            LeafBody::People(people) => match people.as_ref() {
                LeafPeople::ApproversNamed(named) => self.named.push(named.clone()),
                LeafPeople::ApproversReplaced(digest) => self.approvers_replaced(*digest)?,
                other => self.delegated(leaf.actor, other)?,
            },
            LeafBody::ApprovalVoided(by) => {
                self.delegators.remove(by);
                let stood = self.approvers.remove(by).is_some();
                if self.is_released || !stood {
                    return Err("an approval was voided that does not exist");
                }
            }
            LeafBody::Allowed => {
                if !self.is_free || self.is_released {
                    return Err("allowed without the required approvals");
                }
                self.is_released = true;
            }
            LeafBody::RowsRead(rows) => {
                let digest = rows.approval_digest;
                self.judged(digest, rows.outcome);
            }
            LeafBody::PolicyChanged { approval_digest, outcome, is_retry: Some(true), .. } => {
                if self.is_released || !self.approvers.is_empty() {
                    return Err("its look-ups were retried after it was approved or allowed");
                }
                self.judged(Some(*approval_digest), Some(*outcome));
            }
            LeafBody::PolicyChanged { approval_digest, outcome, .. } => {
                self.is_released = false;
                self.judged(Some(*approval_digest), Some(*outcome));
                // The digest stays the same if only `before` or `write_time` has changed.
                self.forget_approvals();
                // After a change of policy people decide.
                self.is_free = false;
            }
            LeafBody::Undo(LeafUndo::Started { .. }) if self.is_released => {
                return Err("an undo that needed no approval");
            }
            LeafBody::Undo(LeafUndo::Started { .. }) => self.is_undo = true,
            LeafBody::Undo(LeafUndo::Finished(_)) => {
                let has_run = self.is_undo && self.is_released;
                return if has_run { Ok(false) } else { Err("finished, but not an allowed undo") };
            }
            LeafBody::OrderIssued { .. } if self.is_undo => return Err("an undo was claimed"),
            LeafBody::Revised(revised) => self.revised(leaf.actor, revised)?,
            LeafBody::OrderIssued { execution, fence, .. } => {
                if !self.is_released {
                    return Err("claimed, but not allowed");
                }
                if self.claim.is_some() && !self.is_in_doubt {
                    return Err("claimed twice");
                }
                if *fence <= self.fence {
                    return Err("a claim with an older fence");
                }
                (self.fence, self.claim) = (*fence, Some(*execution));
                self.is_in_doubt = false;
            }
            LeafBody::ExecutionClaimed { execution, .. }
                if self.claim != Some(*execution) || self.is_in_doubt =>
            {
                return Err("started without a claim");
            }
            LeafBody::GivenBack { execution, .. } => self.ends(*execution)?,
            LeafBody::Drifted(execution, _) => {
                self.ends(*execution)?;
                self.is_released = false;
                self.is_free = false;
                self.forget_approvals();
            }
            LeafBody::DoubtBegan { execution, .. } => {
                if self.claim != Some(*execution) {
                    return Err("in doubt about a claim that does not exist");
                }
                self.is_in_doubt = true;
            }
            LeafBody::Restored(restored)
                if matches!(**restored, LeafRestore::OutcomeUnknown(_)) =>
            {
                if !self.is_released || self.claim.is_some() {
                    return Err("in doubt after a restore, but not allowed, or claimed");
                }
                self.is_in_doubt = true;
            }
            LeafBody::Reported { execution, .. } => {
                self.ends(*execution)?;
                return Ok(false);
            }
            LeafBody::Resolved { .. } => {
                return if self.is_in_doubt { Ok(false) } else { Err("resolved, not in doubt") };
            }
            LeafBody::Ended { .. } => {
                return match self.claim {
                    Some(_) => Err("ended while it was claimed"),
                    None => Ok(false),
                };
            }
            _ => {}
        }
        Ok(true)
    }

    /// Whether enough of these voters are among the people that data has named. A receipt does not
    /// show who is in a group, so approvals that a group may give are not checked.
    fn has_named_approvers(&self, voters: &BTreeSet<AgentId>, at: LogTime) -> bool {
        self.named.iter().all(|LeafApprovers { count, approvers, escalates_at }| {
            let given = approvers.people.iter().filter(|id| voters.contains(id)).count();
            given >= *count as usize
                || !approvers.groups.is_empty()
                || escalates_at.is_some_and(|begins| begins <= at)
        })
    }

    /// The leaves that follow name other approvers. The approvals so far count for the new digest.
    fn approvers_replaced(&mut self, digest: Digest) -> Result<(), &'static str> {
        if self.is_free || self.is_released {
            return Err("its approvers were replaced after it was approved or allowed");
        }
        self.named.clear();
        (self.digest, self.needed) = (Some(digest), None);
        Ok(())
    }

    /// The next approval takes the place of a delegator too.
    fn delegated(&mut self, by: Option<AgentId>, leaf: &LeafPeople) -> Result<(), &'static str> {
        let (Some(by), LeafPeople::DelegationUsed(_, from)) = (by, leaf) else { return Ok(()) };
        if self.agent == Some(*from) && !self.is_undo {
            return Err("approved in the place of its submitter");
        }
        if self.approvers.contains_key(from) || self.delegators.values().any(|known| known == from)
        {
            return Err("approved twice by one person");
        }
        self.delegators.insert(by, *from);
        Ok(())
    }

    /// A claim ends, once.
    fn ends(&mut self, execution: ExecutionId) -> Result<(), &'static str> {
        match self.claim.take_if(|claim| *claim == execution) {
            Some(_) => {
                self.is_in_doubt = false;
                Ok(())
            }
            None => Err("the end of a claim that does not exist, or has ended"),
        }
    }

    /// A person has replaced the payload: it needs all approvals again.
    fn revised(&mut self, by: Option<AgentId>, revised: &LeafRevision) -> Result<(), &'static str> {
        if self.is_released {
            return Err("revised after it was allowed");
        }
        self.authors.extend(by);
        self.forget_approvals();
        self.named.clear();
        self.digest = Some(revised.approval_digest);
        self.needed = Some(revised.approvals_needed.max(1));
        self.is_free = false;
        Ok(())
    }

    fn forget_approvals(&mut self) {
        self.approvers.clear();
        self.delegators.clear();
    }

    /// Policy has judged the intent again: approvals of another digest do not count.
    fn judged(&mut self, digest: Option<Digest>, outcome: Option<Outcome>) {
        if digest.is_some() {
            // The leaves that follow name the approvers again.
            self.named.clear();
        }
        if digest.is_some() && digest != self.digest {
            self.digest = digest;
            self.needed = None;
            self.forget_approvals();
        }
        if let Some(outcome) = outcome {
            self.is_free = outcome == Outcome::Allow;
        }
    }
}

fn beginning(digest: &Digest) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = digest.0;
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

/// Events of the life cycle; notifications may follow after its end.
fn is_a_step(body: &LeafBody) -> bool {
    matches!(
        body,
        LeafBody::Approved { .. }
            | LeafBody::ApprovalVoided(_)
            | LeafBody::Joined(_)
            | LeafBody::Revised(_)
            | LeafBody::Allowed
            | LeafBody::Ended { .. }
            | LeafBody::OrderIssued { .. }
            | LeafBody::ExecutionClaimed { .. }
            | LeafBody::Reported { .. }
            | LeafBody::DoubtBegan { .. }
            | LeafBody::Resolved { .. }
            | LeafBody::GivenBack { .. }
            | LeafBody::Drifted(..)
            | LeafBody::Undo(LeafUndo::Started { .. } | LeafUndo::Finished(_))
            | LeafBody::Restored(_)
    )
}

/// An approval that is the last one required.
fn leaf_is_enough(body: &LeafBody) -> bool {
    matches!(body, LeafBody::Approved { votes, required, .. } if votes >= required)
}

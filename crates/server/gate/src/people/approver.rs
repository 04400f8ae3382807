//! One person as an approver: which principals they are, what they asked for, and what their vote
//! would count for. Commands carry the first two; the ledger decides.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_log::ProposeError;
use ledger::decide::{self, Exclusions};
use ledger::forms::Refusal;
use ledger::forms::access::KeyRow;
use ledger::forms::intents::{Approve, Head, Identities, Vote};
use ledger::forms::people::{DelegationRow, StandingRow};
use ledger::query::{self, Ballot, Read, Roster, Tally, Viewer};
use types::limits::READ_WAIT_MS_MAX;
use types::{AgentId, DelegationId, IntentId, KeyId, LogTime, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::Acting;
use crate::people::delegates::has_involved_arranger;
use crate::people::key_holders::{excluded_holders, key_holders};
use crate::people::persons::{Asker, Persons, owns};
use crate::read::Freshness;

/// Maximum number of other principals in a command; those who may decide come first.
const SAME_MAX: usize = 1_000;

/// A person with a key, in one view of the state.
pub struct Approver<'l> {
    /// The people and groups of that view.
    pub roster: Roster<'l, dyn Read + 'l>,
    state: &'l dyn Read,
    namespace: NamespaceId,
    exclusions: Exclusions<'l, dyn Read + 'l>,
    persons: Persons,
    id: AgentId,
    key: Option<KeyRow>,
    /// Answers so far: an agent submits many intents.
    is_asker: BTreeMap<(Asker, [Option<AgentId>; 3]), bool>,
}

/// What a person has to do with some votes.
#[derive(Debug, Clone)]
pub struct Part {
    /// The votes, counted.
    pub tally: Tally,
    /// One of them is theirs.
    pub has_approved: bool,
    /// Their vote would count now.
    pub may_approve: bool,
    /// Their vote would be the confirmation of the agent's owner.
    pub may_confirm: bool,
}

/// How a person stands to one intent; see [`Identities`].
#[derive(Debug, Clone, Default)]
pub(crate) struct Relation {
    pub(crate) asked: bool,
    pub(crate) may_confirm: bool,
    pub(crate) arranged: Vec<DelegationId>,
}

impl<'l> Approver<'l> {
    /// Reads the principals of the namespace.
    ///
    /// # Errors
    /// [`GateError::Fault`]; so for every function here.
    pub fn new(
        state: &'l dyn Read,
        namespace: NamespaceId,
        id: AgentId,
        key: KeyId,
    ) -> Result<Self, GateError> {
        let persons = Persons::of(&query::agents(state, namespace, None, usize::MAX)?);
        let (roster, key) = (Roster::new(state, namespace), query::key(state, key)?);
        let exclusions = Exclusions::new(state, namespace);
        Ok(Self {
            state,
            namespace,
            exclusions,
            roster,
            persons,
            id,
            key,
            is_asker: BTreeMap::new(),
        })
    }

    /// The person's part in a held intent that was submitted on behalf of `for_whom`: for
    /// themselves, or in the place of a delegator.
    ///
    /// # Errors
    /// See [`Approver::new`].
    pub fn part(
        &mut self,
        (head, for_whom): (&Head, Option<&str>),
        delegator: Option<AgentId>,
        now: LogTime,
    ) -> Result<Part, GateError> {
        let ballot = Ballot::of(head);
        let tally = self.roster.tally(ballot, now)?;
        let has_approved = self.has_voted(&tally.counted, self.id);
        let Relation { asked, may_confirm, .. } = self.relation(head, for_whom, delegator)?;
        let may_approve = !has_approved
            && self.persons.decides(self.id)
            && !delegator.is_some_and(|from| self.has_voted(&tally.counted, from))
            && (!asked || may_confirm)
            && self.is_seen_by(delegator, head.id, now)?
            && tally.seats.clone().take(self.roster.counts_for(
                ballot,
                delegator.unwrap_or(self.id),
                now,
            )?);
        Ok(Part { tally, has_approved, may_approve, may_confirm: may_approve && may_confirm })
    }

    /// Whether the delegator, if there is one, can see an intent.
    fn is_seen_by(
        &mut self,
        delegator: Option<AgentId>,
        intent: IntentId,
        now: LogTime,
    ) -> Result<bool, GateError> {
        let Some(delegator) = delegator else { return Ok(true) };
        let Some(person) = self.roster.person(delegator)? else { return Ok(false) };
        Ok(Viewer::new(self.state, self.namespace, person, now)?.sees(intent)?)
    }

    /// Whether the person's approval of a standing approval that is still pending would count.
    ///
    /// # Errors
    /// See [`Approver::new`].
    pub fn may_approve_standing(
        &mut self,
        row: &StandingRow,
        now: LogTime,
    ) -> Result<bool, GateError> {
        let sample = query::head(self.state, self.namespace, row.like)?;
        let is_intact =
            |head: &Head| head.revision == row.revision && head.phase != Phase::Rejected;
        let Some(sample) = sample.filter(is_intact) else { return Ok(false) };
        let content = query::content(self.state, self.namespace, sample.id, sample.revision)?;
        let ballot = Ballot { rule: &row.rule, since: None, votes: &row.votes };
        let mut tally = self.roster.tally(ballot, now)?;
        Ok(content.redacted.is_none()
            && self.persons.decides(self.id)
            && !self.has_voted(&tally.counted, self.id)
            && !self.asked(&sample, content.proposal.on_behalf_of.as_deref(), None)?
            && tally.seats.take(self.roster.counts_for(ballot, self.id, now)?))
    }

    /// The delegators in whose place the person may approve a held intent for a resource, by id and
    /// with their names.
    ///
    /// # Errors
    /// See [`Approver::new`].
    pub fn delegators(
        &mut self,
        delegations: &[DelegationRow],
        (about, resource): ((&Head, Option<&str>), &str),
        now: LogTime,
    ) -> Result<BTreeMap<AgentId, String>, GateError> {
        let mut delegators = BTreeMap::new();
        for row in delegations {
            let from = self.roster.delegator(row, resource, now)?;
            let Some(name) = from.map(|from| from.name.clone()) else { continue };
            if !self.is_barred(row, about) && self.part(about, Some(row.from), now)?.may_approve {
                delegators.insert(row.from, name);
            }
        }
        Ok(delegators)
    }

    /// The refusal that the person's approval of a held intent would get from the ledger now.
    ///
    /// # Errors
    /// See [`Approver::new`].
    pub fn objection(
        &mut self,
        (head, for_whom): (&Head, Option<&str>),
        delegator: Option<AgentId>,
        now: LogTime,
    ) -> Result<Option<Refusal>, GateError> {
        let Relation { asked, may_confirm, arranged } = self.relation(head, for_whom, delegator)?;
        let (Some(person), Some(key)) = (self.roster.person(self.id)?.cloned(), &self.key) else {
            return Ok(Some(Refusal::InvalidKey));
        };
        let approve = Approve {
            intent: head.id,
            digest: Some(head.approval.digest),
            facts: None,
            reason: None,
            guard: None,
            on_behalf_of: delegator.map(|id| id.to_string()),
            who: Some(Identities { same: self.same(delegator), asked, may_confirm, arranged }),
            channel: None,
        };
        Ok(decide::approval_objection(&self.state, self.namespace, now, person, key.id, &approve)?)
    }

    /// Whether a principal's person has cast one of these votes, or delegated to who did.
    #[must_use]
    pub fn has_voted(&self, votes: &[Vote], one: AgentId) -> bool {
        let mut voters = votes.iter().flat_map(|vote| [vote.agent, vote.counts_as()]);
        voters.any(|voter| self.persons.are_same(one, voter))
    }

    fn relation(
        &mut self,
        head: &Head,
        for_whom: Option<&str>,
        delegator: Option<AgentId>,
    ) -> Result<Relation, GateError> {
        let asked = self.asked(head, for_whom, delegator)?;
        let may_confirm = asked && delegator.is_none() && self.may_confirm(head)?;
        let mut arranged = Vec::new();
        if let Some(delegator) = delegator {
            let mut given = query::delegations(self.state, self.namespace, Some(self.id))?;
            given.retain(|row| row.from == delegator && row.arranged_by.is_some());
            let usable = given.iter().filter(|row| !self.is_barred(row, (head, for_whom)));
            arranged.extend(usable.map(|row| row.id));
        }
        Ok(Relation { asked, may_confirm, arranged })
    }

    /// Whether the admin who has arranged a delegation has a hand in the intent or in the key.
    fn is_barred(&self, row: &DelegationRow, (head, for_whom): (&Head, Option<&str>)) -> bool {
        let makers = self.key.iter().flat_map(KeyRow::makers);
        has_involved_arranger(&self.persons, row, head, &Asker::of(head, for_whom), makers)
    }

    /// Whether the person owns the agent of an intent that awaits a confirmation, and uses no key
    /// that the agent has used or made.
    fn may_confirm(&mut self, head: &Head) -> Result<bool, GateError> {
        if !head.approval.rule.owner_may_confirm {
            return Ok(false);
        }
        let agent = self.roster.person(head.agent)?.cloned();
        let is_owner = self.roster.person(self.id)?.zip(agent.as_ref());
        let is_owner = is_owner.is_some_and(|(person, agent)| owns(person, agent));
        let agent_holds_key = self.key.as_ref().is_some_and(|key| {
            key.id == head.credential || key.makers().any(|maker| maker == head.agent)
        });
        if !is_owner || agent_holds_key {
            return Ok(false);
        }
        let content = query::content(self.state, self.namespace, head.id, head.revision)?;
        Ok(head.is_confirmable(&content.decision) && !self.is_excluded(head, None)?)
    }

    /// Whether the person or the delegator requested an intent or had it requested, or the key is
    /// one that such a person may hold: one that they created, or one that was created with it
    /// since the request. Excluded people count as well.
    fn asked(
        &mut self,
        head: &Head,
        for_whom: Option<&str>,
        delegator: Option<AgentId>,
    ) -> Result<bool, GateError> {
        let holders = key_holders(self.key.as_ref(), head);
        let question = (Asker::of(head, for_whom), [delegator, holders[0], holders[1]]);
        let asked = *self.is_asker.entry(question).or_insert_with_key(|(asker, others)| {
            others.iter().flatten().chain([&self.id]).any(|one| asker.is(&self.persons, *one))
        });
        Ok((asked && !head.submitter_may_approve()) || self.is_excluded(head, delegator)?)
    }

    /// Whether an excluded person is the voter or the delegator, or may hold the key.
    fn is_excluded(&mut self, head: &Head, delegator: Option<AgentId>) -> Result<bool, GateError> {
        let voters = [Some(self.id), delegator];
        for voter in voters.into_iter().flatten() {
            let Some(voter) = self.roster.person(voter)? else { continue };
            for (excluded, why) in self.exclusions.for_voter(head, voter)? {
                let holders = excluded_holders(self.key.as_ref(), head, why);
                let mut behind = voters.iter().chain(&holders).flatten();
                if behind.any(|one| self.persons.are_same(*one, excluded)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// The other principals of the person, and those of the delegator.
    fn same(&self, delegator: Option<AgentId>) -> Vec<AgentId> {
        let both = [self.id].into_iter().chain(delegator);
        let mut same: Vec<AgentId> = both.flat_map(|one| self.persons.same_as(one)).collect();
        same.sort_by_key(|other| !self.persons.decides(*other));
        same.truncate(SAME_MAX);
        same
    }
}

impl Gate {
    /// The other principals of the same person, and whether that person requested the intent.
    pub(crate) async fn who(
        &self,
        namespace: NamespaceId,
        person: AgentId,
        key: KeyId,
        intent: Option<IntentId>,
    ) -> Result<Identities, GateError> {
        let acting = Acting { namespace, person, key, delegator: None };
        self.who_acts(acting, intent, Freshness::default()).await
    }

    /// The same, for a person who may act for a delegator.
    pub(crate) async fn who_acts(
        &self,
        acting: Acting,
        intent: Option<IntentId>,
        freshness: Freshness,
    ) -> Result<Identities, GateError> {
        self.before_deciding_at(freshness, |state| acting.who(state, intent)).await
    }

    /// A linearizable read, since this node may not have applied an intent or its requester yet.
    pub(crate) async fn before_deciding<T>(
        &self,
        read: impl Fn(&dyn Read) -> Result<T, GateError>,
    ) -> Result<T, GateError> {
        self.before_deciding_at(Freshness::default(), read).await
    }

    /// The same with this freshness.
    pub(crate) async fn before_deciding_at<T>(
        &self,
        freshness: Freshness,
        read: impl Fn(&dyn Read) -> Result<T, GateError>,
    ) -> Result<T, GateError> {
        let read = self.read(freshness, move |state, _| read(state));
        match tokio::time::timeout(Duration::from_millis(READ_WAIT_MS_MAX), read).await {
            Ok(Ok((found, _))) => Ok(found),
            // Nothing was sent to the log yet, so the outcome is known: nothing happened.
            Err(_) | Ok(Err(GateError::Log(ProposeError::Unknown))) => {
                Err(GateError::Log(ProposeError::NoLeader))
            }
            Ok(Err(error)) => Err(error),
        }
    }
}

impl Acting {
    /// What a command must say about the person, so that the ledger can refuse a requester's
    /// approval and count each person once.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn who(self, state: &dyn Read, intent: Option<IntentId>) -> Result<Identities, GateError> {
        let (same, relations) = self.identities(state, intent.as_slice())?;
        let Relation { asked, may_confirm, arranged } =
            relations.into_iter().next().unwrap_or_default();
        Ok(Identities { same, asked, may_confirm, arranged })
    }

    /// The other principals of the person, and how the person stands to each intent.
    pub(crate) fn identities(
        self,
        state: &dyn Read,
        intents: &[IntentId],
    ) -> Result<(Vec<AgentId>, Vec<Relation>), GateError> {
        let mut approver = Approver::new(state, self.namespace, self.person, self.key)?;
        let mut relations = Vec::with_capacity(intents.len());
        for id in intents.iter().copied() {
            relations.push(match query::head(state, self.namespace, id)? {
                Some(head) => {
                    let proposal =
                        query::content(state, self.namespace, id, head.revision)?.proposal;
                    approver.relation(&head, proposal.on_behalf_of.as_deref(), self.delegator)?
                }
                None => Relation::default(),
            });
        }
        Ok((approver.same(self.delegator), relations))
    }
}

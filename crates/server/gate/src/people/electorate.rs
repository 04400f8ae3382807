//! Who could approve one held intent, before anybody tries.
//!
//! Invariant: the ledger makes the same checks by ids and owners. Here names are compared too.

use ledger::decide::Exclusions;
use ledger::forms::access::{AgentRow, KeyRow};
use ledger::forms::intents::{Content, Exclusion, Head};
use ledger::query::{self, Read, Viewer};
use types::{AgentId, LogTime, NamespaceId};

use crate::errors::GateError;
use crate::people::key_holders::{excluded_holders, key_holders};
use crate::people::persons::{Asker, Persons, owns};

/// The people of one view of a namespace, in their relation to a held intent.
pub(super) struct Electorate<'v> {
    state: &'v dyn Read,
    namespace: NamespaceId,
    persons: &'v Persons,
    head: &'v Head,
    content: &'v Content,
    pub(super) asker: Asker,
    /// The intent's agent, if its owner may confirm the intent.
    confirmable: Option<AgentRow>,
    exclusions: Exclusions<'v, dyn Read + 'v>,
}

/// A person who may approve, unless the API key in use is excluded.
struct Voter {
    account: AgentRow,
    may_be_asker: bool,
    excluded: Vec<(AgentId, Exclusion)>,
}

impl<'v> Electorate<'v> {
    pub(super) fn new(
        state: &'v dyn Read,
        namespace: NamespaceId,
        persons: &'v Persons,
        head: &'v Head,
        content: &'v Content,
    ) -> Result<Self, GateError> {
        let asker = Asker::of(head, content.proposal.on_behalf_of.as_deref());
        let confirmable = match head.is_confirmable(&content.decision) {
            true => query::agent(state, namespace, head.agent)?,
            false => None,
        };
        let exclusions = Exclusions::new(state, namespace);
        Ok(Self { state, namespace, persons, head, content, asker, confirmable, exclusions })
    }

    /// Whether a vote could count for this account, as that of a delegate does.
    pub(super) fn is_eligible(&mut self, id: AgentId) -> Result<bool, GateError> {
        Ok(self.voter(id)?.is_some())
    }

    /// Whether the account is eligible, and has a way to sign in that is not excluded.
    pub(super) fn can_vote(&mut self, id: AgentId) -> Result<bool, GateError> {
        let Some(voter) = self.voter(id)? else { return Ok(false) };
        // Whoever signs in at the identity provider gets a key that nobody else has seen.
        let mut has_key = voter.account.identity.is_some();
        for key in &voter.account.keys {
            has_key = has_key || self.may_use(&voter, query::key(self.state, *key)?.as_ref());
        }
        Ok(has_key)
    }

    fn voter(&mut self, id: AgentId) -> Result<Option<Voter>, GateError> {
        let Self { state, namespace, head, content, .. } = *self;
        let account = query::agent(state, namespace, id)?.filter(AgentRow::may_decide);
        let Some(account) = account else { return Ok(None) };
        // Old group claims count here, since the person can renew them by signing in.
        let viewer = Viewer::new(state, namespace, &account, LogTime(0))?;
        let proposal = &content.proposal;
        let sight = viewer.sight_with(head, &proposal.destination, proposal.trigger.as_deref())?;
        let may_be_asker = head.submitter_may_approve()
            || self.confirmable.as_ref().is_some_and(|agent| owns(&account, agent));
        let excluded = self.exclusions.for_voter(head, &account)?;
        let voter = Voter { account, may_be_asker, excluded };
        Ok(Some(voter).filter(|voter| sight.has_content() && self.may_use(voter, None)))
    }

    fn may_use(&self, voter: &Voter, key: Option<&KeyRow>) -> bool {
        let Self { persons, head, .. } = *self;
        let with_voter = |holders: [_; 2]| holders.into_iter().flatten().chain([voter.account.id]);
        let is_asker = with_voter(key_holders(key, head)).any(|one| self.asker.is(persons, one));
        let is_excluded = |&(excluded, why)| {
            with_voter(excluded_holders(key, head, why)).any(|one| persons.are_same(one, excluded))
        };
        (voter.may_be_asker || !is_asker) && !voter.excluded.iter().any(is_excluded)
    }
}

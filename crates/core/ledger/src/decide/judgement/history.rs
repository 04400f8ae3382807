//! The earlier intents that dedup windows and rate limits see.

use policy::{LedgerView, OpenWindow};
use types::{AgentId, Digest, IntentId, LogTime, Proposal};

use crate::decide::release::context::Context;
use crate::forms::Fault;
use crate::query::Read;
use crate::query::intents::lists;
use crate::query::quotas::Counted;
use crate::query::sameness::windows;

/// The scope under which a backtest counts all submits of an agent.
pub(crate) const ALL_SUBMITS: Digest = Digest([0; 32]);

/// Which earlier intents count against the one that is judged.
#[derive(Clone, Copy)]
pub(crate) enum History {
    /// All windows and submits.
    All,
    /// None, as for a stored intent, which its own windows and submit would stop.
    None,
    /// The windows of other intents than this one, and no submits.
    WindowsExcept(IntentId),
    /// The windows of other intents than this one, and the submits that a backtest has counted.
    Backtest(IntentId),
}

/// A history as the rules read it.
pub(crate) struct HistoryView<'v, R> {
    pub(crate) context: &'v Context<'v, R>,
    pub(crate) agent: AgentId,
    pub(crate) history: History,
}

impl History {
    /// No window and no rate limit stops a rollback.
    pub(crate) fn for_submit(proposal: &Proposal) -> Self {
        if proposal.undoes.is_some() { Self::None } else { Self::All }
    }
}

impl<R: Read> LedgerView for HistoryView<'_, R> {
    type Error = Fault;

    fn nth_last_submit(&self, n: u64) -> Result<Option<LogTime>, Fault> {
        let Context { ledger, namespace, .. } = *self.context;
        match self.history {
            History::None | History::WindowsExcept(_) => Ok(None),
            History::Backtest(_) => self.nth_last_in(&ALL_SUBMITS, n),
            History::All => {
                let submits = lists::submits(ledger, namespace, self.agent)?;
                let Some(number) = submits.checked_sub(n) else { return Ok(None) };
                Ok(lists::agent_submit(ledger, namespace, self.agent, number)?.map(|row| row.at))
            }
        }
    }

    fn nth_last_in(&self, scope: &Digest, n: u64) -> Result<Option<LogTime>, Fault> {
        let Context { ledger, namespace, .. } = *self.context;
        match self.history {
            History::None | History::WindowsExcept(_) => Ok(None),
            History::All | History::Backtest(_) => {
                Counted::of(namespace, scope, self.agent).nth_last(ledger, n)
            }
        }
    }

    fn window(&self, fingerprint: &Digest) -> Result<Option<OpenWindow>, Fault> {
        let Context { ledger, namespace, stamp } = *self.context;
        let own = match self.history {
            History::None => return Ok(None),
            History::All => None,
            History::WindowsExcept(own) | History::Backtest(own) => Some(own),
        };
        let row = windows::window(ledger, namespace, fingerprint)?;
        let open = row.filter(|row| windows::is_open(row, stamp.time) && Some(row.first) != own);
        Ok(open.map(|row| OpenWindow { first: row.first, ends_at: row.ends_at }))
    }
}

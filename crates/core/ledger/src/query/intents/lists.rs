//! Lists of live intents.
//!
//! Invariant: one page reads a bounded number of rows, however few match its filter; where it
//! stopped is its cursor.

use alloc::vec::Vec;
use core::ops::Range;

use types::codec::decode;
use types::limits::PAGE_LOOKS_MAX;
use types::{AgentId, IntentId, NamespaceId, Phase};

use crate::forms::intents::{AgentSubmit, Head};
use crate::forms::table::{self, Table, inline, phase_byte};
use crate::forms::{Fault, missing};
use crate::query::audit::bisect::bisect;
use crate::query::execution::claims::with_early_claims;
use crate::query::read::{Direction, Read, live};
use crate::query::state::{go_on, head, row};

/// Which intents a list shows, newest first.
#[derive(Debug, Clone, Copy, Default)]
pub struct IntentFilter<'p> {
    /// Only this agent's.
    pub agent: Option<AgentId>,
    /// Only in these phases; empty means all.
    pub phases: &'p [Phase],
    /// Only older than this one.
    pub before: Option<IntentId>,
    /// At most so many.
    pub limit: usize,
}

/// One page of a list of intents.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct IntentPage {
    /// Newest first; may be fewer than the limit, even none, while there is a `next`.
    pub heads: Vec<Head>,
    /// The next page has intents before this one; `None` at the end of the list.
    pub next: Option<IntentId>,
}

/// Heads of intents, newest first.
pub fn intents(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    filter: IntentFilter<'_>,
) -> Result<IntentPage, Fault> {
    let ledger = live(&ledger);
    if filter.limit == 0 {
        return Ok(IntentPage::default());
    }
    // So that the scan of one phase never stops with fewer than a page and its cursor needs.
    let limit = filter.limit.min(PAGE_LOOKS_MAX.saturating_sub(1));
    let filter = IntentFilter { limit, ..filter };
    let mut found = ScanResult::default();
    match filter.agent {
        // Every row by phase is part of the list, so no row is read in vain.
        None if !filter.phases.is_empty() => {
            for phase in filter.phases {
                let mut prefix = table::prefix(namespace, Table::IntentsByPhase);
                prefix.push(phase_byte(*phase));
                if *phase == Phase::Claimed {
                    found.add(&with_early_claims(ledger)?, namespace, &prefix, filter)?;
                } else {
                    found.add(ledger, namespace, &prefix, filter)?;
                }
            }
        }
        None => {
            let prefix = table::prefix(namespace, Table::Intents);
            found.add(ledger, namespace, &prefix, filter)?;
        }
        Some(agent) => {
            found.add_of(ledger, namespace, agent, filter)?;
        }
    }
    let ScanResult { mut heads, stopped_at } = found;
    if filter.agent.is_none() {
        heads.sort_by_key(|head| core::cmp::Reverse(head.id));
    }
    if heads.len() <= filter.limit {
        return Ok(IntentPage { heads, next: stopped_at });
    }
    heads.truncate(filter.limit);
    let next = heads.last().map(|head| head.id);
    Ok(IntentPage { heads, next })
}

/// The ids of held intents below an id, at most this many; ascending is oldest first.
pub fn held(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    below: Option<IntentId>,
    order: Direction,
    limit: usize,
) -> Result<Vec<IntentId>, Fault> {
    let mut prefix = table::prefix(namespace, Table::IntentsByPhase);
    prefix.push(phase_byte(Phase::Held));
    let mut ids = Vec::new();
    ledger.scan(&prefix, &end_before(&prefix, below), order, &mut |key, _| {
        ids.extend(table::last_u64(key).map(IntentId));
        go_on(ids.len() < limit)
    })?;
    Ok(ids)
}

/// Where a list of ids ends, before one of them or after all.
fn end_before(prefix: &[u8], id: Option<IntentId>) -> Vec<u8> {
    id.map_or_else(|| table::end_of(prefix), |id| [prefix, &id.0.to_be_bytes()].concat())
}

/// The ids of an agent's newest intents, at most this many, oldest first.
pub fn newest_of(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    agent: AgentId,
    limit: u64,
) -> Result<Vec<IntentId>, Fault> {
    let end = submits(ledger, namespace, agent)?;
    let [from, to] = [end.saturating_sub(limit), end]
        .map(|number| table::intent_by_agent(namespace, agent, number));
    let mut rows = Vec::new();
    ledger.scan(&from, &to, Direction::Ascending, &mut |_, row| {
        rows.push(decode::<AgentSubmit>(row, "submit"));
        go_on(true)
    })?;
    rows.into_iter().map(|row| Ok(row?.intent)).collect()
}

/// How many intents an agent ever submitted, blocked ones among them.
pub(crate) fn submits(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    agent: AgentId,
) -> Result<u64, Fault> {
    let key = inline::submit_counter(namespace, agent);
    Ok(row(ledger, &key, |bytes| decode(bytes, "submit counter"))?.unwrap_or_default())
}

/// The one of an agent's submits with this number, counted from 0.
pub(crate) fn agent_submit(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    agent: AgentId,
    number: u64,
) -> Result<Option<AgentSubmit>, Fault> {
    let key = table::intent_by_agent(namespace, agent, number);
    row(ledger, &key, |bytes| decode(bytes, "submit"))
}

/// The number of an agent's first submit that is not older than an intent. An intent of another
/// agent has its place by its id; ids follow the log except for those that different nodes gave in
/// one moment.
fn first_not_older(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    agent: AgentId,
    id: IntentId,
) -> Result<u64, Fault> {
    if let Some(own) = head(ledger, namespace, id)?.filter(|head| head.agent == agent) {
        return Ok(own.number);
    }
    // Archived intents leave gaps in the numbers.
    bisect(0..submits(ledger, namespace, agent)?, |number| {
        let [from, to] = [number, u64::MAX].map(|at| table::intent_by_agent(namespace, agent, at));
        let mut next = None;
        ledger.scan(&from, &to, Direction::Ascending, &mut |_, row| {
            next = Some(decode::<AgentSubmit>(row, "submit"));
            go_on(false)
        })?;
        Ok(next.transpose()?.is_some_and(|submit| submit.intent < id))
    })
}

/// What scans found so far.
#[derive(Default)]
struct ScanResult {
    heads: Vec<Head>,
    /// The row at which the last scan stopped, with nothing before it left out.
    stopped_at: Option<IntentId>,
}

impl ScanResult {
    /// Adds up to one more than the limit, to see whether there is a next page.
    fn add(
        &mut self,
        ledger: &(impl Read + ?Sized),
        namespace: NamespaceId,
        prefix: &[u8],
        filter: IntentFilter<'_>,
    ) -> Result<(), Fault> {
        let to = end_before(prefix, filter.before);
        let id_of = |key: &[u8], _: &[u8]| Ok(IntentId(table::last_u64(key).unwrap_or_default()));
        self.scan(ledger, namespace, prefix..&to, id_of, filter)
    }

    /// The same of one agent's, in the order in which they were accepted.
    fn add_of(
        &mut self,
        ledger: &(impl Read + ?Sized),
        namespace: NamespaceId,
        agent: AgentId,
        filter: IntentFilter<'_>,
    ) -> Result<(), Fault> {
        let end = match filter.before {
            Some(id) => first_not_older(ledger, namespace, agent, id)?,
            None => u64::MAX,
        };
        let from = table::intent_by_agent(namespace, agent, 0);
        let to = table::intent_by_agent(namespace, agent, end);
        let id_of = |_: &[u8], row: &[u8]| Ok(decode::<AgentSubmit>(row, "submit")?.intent);
        self.scan(ledger, namespace, &from..&to, id_of, filter)
    }

    fn scan(
        &mut self,
        ledger: &(impl Read + ?Sized),
        namespace: NamespaceId,
        keys: Range<&[u8]>,
        id_of: impl Fn(&[u8], &[u8]) -> Result<IntentId, Fault>,
        filter: IntentFilter<'_>,
    ) -> Result<(), Fault> {
        let (mut looks, mut matches) = (0_usize, 0_usize);
        let mut broken = None;
        ledger.scan(keys.start, keys.end, Direction::Descending, &mut |key, row| {
            looks += 1;
            let found = id_of(key, row).and_then(|id| {
                let head = head(ledger, namespace, id)?.ok_or_else(|| missing("an intent"))?;
                Ok((id, head))
            });
            match found {
                Ok((id, head)) => {
                    if filter.phases.is_empty() || filter.phases.contains(&head.phase) {
                        matches += 1;
                        self.heads.push(head);
                    }
                    if looks >= PAGE_LOOKS_MAX {
                        self.stopped_at = Some(id);
                    }
                }
                Err(fault) => broken = Some(fault),
            }
            go_on(broken.is_none() && matches <= filter.limit && looks < PAGE_LOOKS_MAX)
        })?;
        broken.map_or(Ok(()), Err)
    }
}

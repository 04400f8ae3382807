//! The leader's sweep over the open intents. It counts what they wait for, and announces that
//! nobody can approve one, or that somebody new can.
//!
//! Promise: however many intents wait, it takes a part of one thread, and each of its commands
//! is short.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster_log::Progress;
use ledger::forms::Command;
use ledger::forms::intents::{Announcement, Head, Impasse, WaitingFor};
use ledger::forms::people::DelegationRow;
use ledger::query::{self, Ballot, IntentFilter, Read, Roster};
use tokio::time::Instant;
use types::{IntentId, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::approvers::{ApproverSweep, follows_data};

/// The intents of one read, and so the most announcements of one command.
const PAGE_INTENTS: usize = 100;
/// The shortest pause between two sweeps.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The longest one, so that a long queue does not delay a notification by more than its sweep.
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// Otherwise a pause lasts this many times as long as the reads of the sweep before it.
const PAUSE_FACTOR: u32 = 20;
const OPEN: [Phase; 4] = [Phase::Held, Phase::Allowed, Phase::Claimed, Phase::InDoubt];

/// What one sweep has found.
#[derive(Debug, Default)]
pub struct Swept {
    /// The number of open intents, by [`WaitingFor::kind`].
    pub counts: BTreeMap<&'static str, u64>,
    /// Whether a look-up of approvers has to be retried.
    has_postponed: bool,
    /// The time that its reads took.
    busy: Duration,
}

#[derive(Default)]
struct Page {
    kinds: Vec<&'static str>,
    announcements: Vec<Announcement>,
    /// The intents whose approvers come from data.
    named: Vec<Head>,
    next: Option<IntentId>,
    busy: Duration,
}

/// One view of a namespace.
struct View<'v> {
    gate: &'v Gate,
    state: &'v dyn Read,
    progress: Progress,
    namespace: NamespaceId,
    delegations: Vec<DelegationRow>,
}

/// Sweeps after changes of the ledger while this node leads. It runs until it is dropped.
pub async fn run_sweeps(gate: Arc<Gate>) {
    let gauges = WaitingFor::KINDS.map(|kind| (kind, telemetry::INTENTS_WAITING.gauge(&[kind])));
    let mut progress = gate.log.progress();
    loop {
        progress.mark_unchanged();
        let swept = match gate.leading_term() {
            Some(_) => gate.sweep().await,
            None => Ok(Swept::default()),
        };
        let swept = match swept {
            Ok(swept) => swept,
            Err(error) => {
                tracing::debug!(%error, "a sweep over the open intents failed, retrying");
                tokio::time::sleep(PAUSE_MIN).await;
                continue;
            }
        };
        for (kind, gauge) in &gauges {
            gauge.set(telemetry::number(swept.counts.get(kind).copied().unwrap_or(0)));
        }
        tokio::time::sleep((swept.busy * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
        if !swept.has_postponed && progress.changed().await.is_err() {
            return;
        }
    }
}

impl Gate {
    /// Looks at every open intent once, and commits the announcements that are due.
    ///
    /// # Errors
    /// [`GateError`] if the state cannot be read, or this node does not lead.
    pub async fn sweep(self: &Arc<Self>) -> Result<Swept, GateError> {
        let mut swept = Swept::default();
        let mut approvers = ApproverSweep::new(self);
        let (namespaces, _) = self.look(|state, _| Ok(query::namespaces(state)?))?;
        for namespace in namespaces.into_iter().map(|row| row.id) {
            let mut before = None;
            loop {
                let read = move |gate: &Gate, state: &dyn Read, progress| {
                    let delegations = query::delegations(state, namespace, None)?;
                    View { gate, state, progress, namespace, delegations }.page(before)
                };
                let page = self.read_aside((namespace, None), read).await?;
                page.kinds.iter().for_each(|kind| *swept.counts.entry(kind).or_default() += 1);
                swept.busy += page.busy;
                // This comes first, so that nothing is announced about approvers who are replaced.
                approvers.follow(namespace, &page.named).await?;
                if !page.announcements.is_empty() {
                    self.without_key(namespace, Command::Announce(page.announcements)).await?;
                }
                before = page.next;
                if before.is_none() {
                    break;
                }
            }
        }
        swept.has_postponed = approvers.has_postponed;
        swept.busy += approvers.busy;
        approvers.finish();
        Ok(swept)
    }
}

impl View<'_> {
    fn page(&self, before: Option<IntentId>) -> Result<Page, GateError> {
        let (Self { gate, state, progress, namespace, .. }, began) = (self, Instant::now());
        let filter = IntentFilter { phases: &OPEN, before, limit: PAGE_INTENTS, agent: None };
        let listed = query::intents(*state, *namespace, filter)?;
        let mut page = Page { next: listed.next, ..Page::default() };
        for head in &listed.heads {
            let Some(waiting) = gate.waiting_for(*state, *progress, *namespace, head)? else {
                continue;
            };
            page.kinds.push(waiting.kind());
            page.named.extend(follows_data(head, &waiting).then(|| head.clone()));
            if head.phase == Phase::Held {
                page.announcements.extend(self.announcement(head, &waiting)?);
            }
        }
        page.busy = began.elapsed();
        Ok(page)
    }

    /// What people have to be told about a held intent, if they do not know it yet.
    fn announcement(
        &self,
        head: &Head,
        waiting: &WaitingFor,
    ) -> Result<Option<Announcement>, GateError> {
        let (digest, impasse) = (head.approval.digest, waiting.impasse());
        let last = head.announced.as_deref().filter(|last| last.digest == digest);
        let is_due = match waiting {
            WaitingFor::Read(_) => false,
            _ if impasse != last.and_then(|last| last.impasse) => true,
            _ => impasse.is_none() && self.has_new_delegate(head)?,
        };
        // The notification of a hold says what the intent waits for when it is sent.
        let was_said = last.is_none()
            && head.approval.votes.is_empty()
            && impasse.is_some_and(|impasse| impasse != Impasse::LimitReached)
            && self.gate.log.cache_version().changed <= head.changed_index;
        Ok(is_due.then_some(Announcement { intent: head.id, digest, impasse, notifies: !was_said }))
    }

    /// Whether somebody whose approval is asked by name has a delegate since people were last told.
    fn has_new_delegate(&self, head: &Head) -> Result<bool, GateError> {
        let Self { gate, state, progress, namespace, .. } = *self;
        let stand_ins = gate.stand_ins(state, progress, namespace, head, &self.delegations)?;
        if stand_ins.is_empty() {
            return Ok(false);
        }
        let decided_at = query::content(state, namespace, head.id, head.revision)?.decision.at;
        let told_at = head.announced.as_ref().map_or(decided_at, |last| last.at.max(decided_at));
        let tally = Roster::new(state, namespace).tally(Ballot::of(head), progress.time)?;
        let has_voted =
            |id| tally.counted.iter().any(|vote| [vote.agent, vote.counts_as()].contains(&id));
        let needs = head.approval.rule.all_of.iter().enumerate();
        let open = needs.filter(|(at, _)| tally.seats.free_in(*at) > 0);
        let awaited: Vec<_> = open.flat_map(|(_, need)| need.people()).collect();
        Ok(stand_ins.iter().any(|row| {
            row.start() > told_at
                && awaited.contains(&&row.from)
                && !has_voted(row.from)
                && !has_voted(row.to)
        }))
    }
}

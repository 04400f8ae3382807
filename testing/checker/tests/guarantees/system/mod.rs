//! The system under test: the real gate, policy compiler and ledger, over a log in memory.
//!
//! It plays everybody around the gate, turns each [`Step`] into their calls, and reports what they
//! saw as [`Event`]s. It checks nothing itself. Its methods return `None` for a step that does not
//! apply or changes nothing, and they panic if the gate fails instead of answering.

mod admin;
mod agents;
mod audit;
mod cluster;
mod execution;
mod json;
mod positions;
mod reviewers;
mod runs;
mod setup;
mod undo;
mod views;
mod yaml;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use gate::{Caller, CommandReply, GateError, LookupRead, LookupReader};
use ledger::forms::audit::Leaf;
use ledger::forms::intents::Head;
use ledger::forms::{Reply, decode_batch};
use ledger::query::MapState;
use memory_log::MemoryLog;
use parking_lot::Mutex;
use types::{
    DelegationId, Destination, Digest, ExecutionId, FreezeId, IntentId, LogIndex, LogTime,
    LookupRequest, LookupResult, NamespaceId, StandingId,
};

use crate::inventory;
use crate::scenario::*;
pub(crate) use memory_log::Entry;
pub(crate) use positions::Position;
pub(crate) use setup::Snapshot;

const NS: NamespaceId = NamespaceId::DEFAULT;

pub(crate) struct System {
    gate: Arc<gate::Gate>,
    log: Arc<MemoryLog>,
    /// The kinds of commands and rules that have passed through earlier logs.
    earlier_kinds: BTreeSet<&'static str>,
    target: Arc<Target>,
    principals: Arc<Principals>,
    policy: Policy,
    epoch: LogIndex,
    intents: BTreeMap<Name, Submitted>,
    /// Each with the time at which it ends.
    standing: BTreeMap<Name, (StandingId, LogTime)>,
    delegations: Vec<DelegationId>,
    freeze: Option<FreezeId>,
    backup: Option<cluster::Backup>,
    /// The size of the audit log at the start of the history.
    first_leaf: u64,
    /// The entries of the audit log from there on that have been read.
    audit: Vec<Leaf>,
    /// The events of the current step.
    events: Vec<Event>,
}

#[derive(Clone)]
struct Principals {
    admin: Caller,
    worker: Caller,
    agents: Vec<Caller>,
    reviewers: Vec<Caller>,
}

#[derive(Clone)]
struct Submitted {
    id: IntentId,
    request: Request,
    first_digest: Digest,
    /// The digest and the number of the last round of approvals that the model was told of.
    round: (Digest, u32),
    /// The mode of the latest submit that created or joined it. That call makes the claim.
    mode: SubmitMode,
    /// Its last claim before a restore, if nobody is left who could report on that.
    orphaned: Option<ExecutionId>,
}

/// The bank as the gate's look-ups reach it.
#[derive(Default)]
struct Target {
    bank: Mutex<Bank>,
    was_read: Mutex<bool>,
    has_met_passing_fault: Mutex<bool>,
}

impl Submitted {
    fn new(head: &Head, request: Request, mode: SubmitMode) -> Self {
        let (id, first_digest) = (head.id, head.approval.digest);
        let round = (first_digest, head.approval.digests);
        Self { id, request, first_digest, round, mode, orphaned: None }
    }
}

impl LookupReader for Target {
    fn read<'a>(
        &'a self,
        _: NamespaceId,
        _: &'a Destination,
        request: &'a LookupRequest,
        _: gate::Asker<'a>,
    ) -> BoxFuture<'a, LookupRead> {
        *self.was_read.lock() = true;
        let account = request.keys[0].parse().expect("the key is the number of an account");
        Box::pin(ready(match json::lookup(request, self.bank.lock().look_up(account)) {
            LookupResult::Failed(why) if Bank::has_passing_faults(account) => {
                *self.has_met_passing_fault.lock() = true;
                LookupRead::PassingFault(why)
            }
            result => LookupRead::Final(result),
        }))
    }
}

impl System {
    pub(crate) async fn perform(&mut self, step: &Step) -> Vec<Event> {
        *self.target.was_read.lock() = false;
        *self.target.has_met_passing_fault.lock() = false;
        match *step {
            Step::Submit(name, request, mode) => self.submit(name, request, mode).await,
            Step::SubmitBatch(ref requests) => self.submit_batch(requests).await,
            Step::Supersede(agent) => self.supersede(agent).await,
            Step::SubmitSuperseded(request) => self.submit_superseded(request).await,
            Step::ClaimSuperseded(name) => self.claim_superseded(name).await,
            Step::RepeatLost { intent, has_same_key } => {
                self.repeat_lost(intent, has_same_key).await
            }
            Step::RollBack { original, rollback } => self.roll_back(original, rollback).await,
            Step::StartUndo(name) => self.start_undo(name).await,
            Step::UndoCall { undo, call } => self.undo_call(undo, call).await,
            Step::AdvanceUndo { undo, step } => self.advance_undo(undo, step).await,
            Step::Approve(name, vote, channel) => self.approve(name, vote, channel).await,
            Step::ApproveMany(ref names, vote) => self.approve_many(names, vote).await,
            Step::Revise(name, by, fields) => self.revise(name, by, fields).await,
            Step::End(name, ending) => self.end(name, ending).await,
            Step::Preview(name) => self.preview(name).await,
            Step::Retry(name, ref other) => self.retry(name, other.as_deref()).await,
            Step::Sweep => self.sweep().await,
            Step::Claim(name) => self.claim(name).await,
            Step::Pull(name) => self.pull(name).await,
            Step::Report(name, attempt) => self.report(name, attempt).await,
            Step::Resolve { intent, succeeded } => self.resolve(intent, succeeded).await,
            Step::Redact(name) => self.redact(name).await,
            Step::CreateStanding { standing, sample, by, limits } => {
                self.create_standing(standing, sample, by, limits).await
            }
            Step::ApproveStanding(name, by) => self.approve_standing(name, by).await,
            Step::RevokeStanding(name) => self.revoke_standing(name).await,
            Step::ChangePeople(ref change) => self.change_people(change).await,
            Step::RotateKey(agent) => self.rotate_key(agent).await,
            Step::ChangeBank { account, change } => {
                self.at_bank(|bank| bank.change(account, change))
            }
            Step::EditPolicy { gate, edit } => self.apply(self.policy.edited(gate, edit)).await,
            Step::Freeze(scope) => self.freeze(scope).await,
            Step::Unfreeze => self.unfreeze().await,
            Step::ReplaceExecutor => self.replace_executor().await,
            Step::Wait(seconds) => self.wait(seconds),
            Step::Operate(operation) => self.operate(operation).await,
        };
        self.read_audit_log();
        std::mem::take(&mut self.events)
    }

    /// The kinds of commands and rules that the ledger has received.
    pub(crate) fn kinds(&self) -> BTreeSet<&'static str> {
        &self.earlier_kinds | &kinds_in(&self.log)
    }

    pub(crate) fn rows(&self) -> MapState {
        self.log.state.read().rows.clone()
    }

    /// The log entries since the start of the history.
    pub(crate) fn into_entries(self) -> Vec<Entry> {
        std::mem::take(&mut *self.log.entries.lock())
    }

    /// The epoch of the executor. A restored cluster has none until it takes over.
    fn executor(&self) -> Option<LogIndex> {
        self.gate.is_in_production().then_some(self.epoch)
    }

    fn at_bank(&mut self, change: impl FnOnce(&mut Bank)) -> Option<()> {
        change(&mut self.target.bank.lock());
        let bank = *self.target.bank.lock();
        self.emit(Event::BankChanged(bank))
    }

    fn emit(&mut self, event: Event) -> Option<()> {
        self.events.push(event);
        Some(())
    }

    fn reviewer(&self, who: Reviewer) -> &Caller {
        &self.principals.reviewers[who as usize]
    }

    fn time_in(&self, seconds: Seconds) -> LogTime {
        self.log.state.read().now.plus_ms(seconds * 1_000)
    }
}

/// The kinds of commands and rules that have passed through a log.
fn kinds_in(log: &MemoryLog) -> BTreeSet<&'static str> {
    let mut kinds = BTreeSet::new();
    for entry in log.entries.lock().iter() {
        let (_, envelopes) = decode_batch(&entry.batch).expect("the entry was applied");
        kinds.extend(inventory::kinds_in(&envelopes[0].command));
    }
    kinds
}

#[track_caller]
fn answered<T>(result: Result<T, GateError>) -> T {
    result.expect("the gate answers")
}

/// The ledger's reply, unless it is a refusal.
#[track_caller]
fn accepted(result: Result<CommandReply, GateError>) -> Option<Reply> {
    Some(answered(result).reply).filter(|reply| !matches!(reply, Reply::Refused(_)))
}

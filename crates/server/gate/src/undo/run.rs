//! The leader submits the steps of approved undos, each after the one before has ended.
//!
//! Invariant: the ledger has all progress, so a new leader continues where the last one stopped.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use ledger::forms::intents::Head;
use ledger::forms::undo::{AdvanceUndo, UndoAction, UndoRow};
use ledger::forms::{Command, Refusal, Reply};
use ledger::query::{self, Read};
use tokio::time::Instant;
use types::{IntentId, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::candidate::Candidate;
use crate::intents::retry_schedule::next_pause;
use crate::intents::watch::Until;
use crate::people::caller::Caller;
use crate::undo::course::{Course, Next};
use crate::undo::plan::{Cause, Plan, Step, Work, ids};

/// How often at most the leader looks for undos, and whether one has been stopped.
const POLL_EVERY: Duration = Duration::from_millis(100);
/// The pause after an error.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The result of an attempt to advance an undo.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Advance {
    /// The next attempt can follow at once.
    Continues,
    /// This intent must change first.
    Waits(IntentId),
    /// A look-up of the next step has met a passing fault. Try again after a back-off.
    Unread,
    /// No more steps follow.
    Finished,
}

/// Runs undos while this node leads. It runs until it is dropped.
pub async fn run_undos(gate: Arc<Gate>) {
    let mut wakeups = gate.wakeups(POLL_EVERY);
    let (mut running, mut runs) = (BTreeSet::new(), FuturesUnordered::new());
    loop {
        tokio::select! {
            biased;
            Some(ended) = runs.next() => {
                running.remove(&ended);
                continue;
            }
            () = wakeups.after_entry() => {}
        }
        let due = decided(&gate).inspect_err(|error| tracing::warn!(%error, "cannot list undos"));
        for (namespace, undo) in due.unwrap_or_default() {
            if running.insert((namespace, undo)) {
                let gate = gate.clone();
                runs.push(async move {
                    if let Err(error) = run(&gate, namespace, undo).await {
                        tracing::warn!(%error, %undo, "an undo was interrupted, retrying");
                        tokio::time::sleep(RETRY_AFTER).await;
                    }
                    (namespace, undo)
                });
            }
        }
    }
}

/// The intent that an undo waits for: its last step, or before the first one a selected write that
/// is still running and might change the same records.
///
/// # Errors
/// [`GateError::Fault`].
pub fn awaited(
    state: &dyn Read,
    namespace: NamespaceId,
    row: &UndoRow,
    plan: &Plan,
) -> Result<Option<Head>, GateError> {
    let omitted = plan.omitted.iter().take_while(|_| row.next == 0 && row.steps > 0);
    let running = omitted.filter(|one| one.cause == Cause::Running);
    for id in running.filter_map(|one| one.intent.parse::<IntentId>().ok()).chain(row.last) {
        // A write that was given back may be frozen for good.
        if let Some(head) = query::head(state, namespace, id)?
            && (head.phase != Phase::Allowed || row.last == Some(id))
            && query::is_under_way(state, namespace, &head)?
        {
            return Ok(Some(head));
        }
    }
    Ok(None)
}

/// The unfinished undos that are no longer held. A follower has none.
fn decided(gate: &Gate) -> Result<Vec<(NamespaceId, IntentId)>, GateError> {
    let mut found = Vec::new();
    if gate.leading_term().is_some() {
        gate.look(|state, _| {
            for (namespace, id) in query::unfinished_undos(state)? {
                if head(state, namespace, id)?.phase != Phase::Held {
                    found.push((namespace, id));
                }
            }
            Ok(())
        })?;
    }
    Ok(found)
}

async fn run(gate: &Arc<Gate>, namespace: NamespaceId, undo: IntentId) -> Result<(), GateError> {
    let reading = gate.read_aside((namespace, None), move |_, state, _| {
        Plan::read(state, namespace, &head(state, namespace, undo)?)
    });
    let mut course = Course::new(reading.await?.unwrap_or_default());
    let mut pause = Duration::ZERO;
    while gate.leading_term().is_some() {
        match gate.advance_undo(namespace, undo, &mut course).await? {
            Advance::Continues => pause = Duration::ZERO,
            Advance::Unread => {
                pause = next_pause(pause);
                gate.wait_for(namespace, undo, Until::Done, Instant::now() + pause).await?;
            }
            Advance::Finished => break,
            Advance::Waits(id) => {
                gate.wait_for(namespace, id, Until::Done, Instant::now() + POLL_EVERY).await?;
                let read = gate.read_local(|state, _| Ok(query::head(state, namespace, id)?));
                if read.await?.0.is_some_and(|head| head.phase == Phase::InDoubt) {
                    tokio::time::sleep(POLL_EVERY).await;
                }
            }
        }
    }
    Ok(())
}

impl Gate {
    /// Submits the next step of an undo, or finishes the undo, if it is time to.
    ///
    /// # Errors
    /// [`GateError`] if this node does not lead, or cannot read its state.
    pub async fn advance_undo(
        &self,
        namespace: NamespaceId,
        id: IntentId,
        course: &mut Course,
    ) -> Result<Advance, GateError> {
        let ((undo, number, waits_for, last), _) = self.look(|state, _| {
            let row = query::undo_row(state, namespace, id)?;
            // A step that has ended may be archived.
            let last = row.last.map_or(Ok(None), |step| query::head(state, namespace, step))?;
            Ok((
                head(state, namespace, id)?,
                row.next,
                awaited(state, namespace, &row, &course.plan)?,
                last,
            ))
        })?;
        let is_stopped = !matches!(undo.phase, Phase::Held | Phase::Allowed);
        if let Some(other) = waits_for.filter(|_| !is_stopped) {
            return Ok(Advance::Waits(other.id));
        }
        // A step in doubt keeps its turn, so later ones would wait until a person resolves it.
        let is_stuck =
            last.is_some_and(|one| one.phase == Phase::InDoubt && one.order_key.is_some());
        let next = if is_stopped || is_stuck {
            // After the first pass, the ledger's count would include repeated steps.
            Next::End((number > course.plan.steps.len() as u64 && !is_stopped).then_some(false))
        } else {
            self.look(|state, _| course.catch_up(state, namespace, id, number))?;
            course.next(number)
        };
        let action = match next {
            Next::End(verdict) => verdict.map_or(UndoAction::Finish, UndoAction::Conclude),
            Next::Step { number: turn, index, only } => {
                let step = &course.plan.steps[index];
                match self.action(namespace, &undo, step, only.as_deref()).await? {
                    first if turn == index as u64 => first,
                    UndoAction::RestoreRecords(submit, writes) => {
                        UndoAction::RepeatRecords(submit, writes, turn)
                    }
                    _ => UndoAction::Conclude(false),
                }
            }
        };
        let is_last = matches!(action, UndoAction::Finish | UndoAction::Conclude(_));
        let advance = if is_last { Advance::Finished } else { Advance::Continues };
        let command = Command::AdvanceUndo(Box::new(AdvanceUndo { undo: id, number, action }));
        Ok(match self.without_key(namespace, command).await?.reply {
            Reply::Refused(Refusal::LookupUnavailable(_)) => Advance::Unread,
            Reply::Refused(_) => Advance::Waits(id),
            _ => advance,
        })
    }

    /// Builds the rollback of a step in the starter's name, and reads its look-ups.
    async fn action(
        &self,
        namespace: NamespaceId,
        undo: &Head,
        step: &Step,
        only: Option<&[usize]>,
    ) -> Result<UndoAction, GateError> {
        if only.is_some_and(<[_]>::is_empty) {
            return Ok(UndoAction::Skip);
        }
        let (found, _) = self.look(|state, _| {
            let request = step.request(state, namespace, only)?;
            Ok(query::agent(state, namespace, undo.agent)?.zip(request))
        })?;
        let Some(((agent, mut request), write)) = found.zip(step.undoes()) else {
            return Ok(UndoAction::Skip);
        };
        request.body_bytes = request.body_bytes.max(step.bytes());
        let starter = Caller {
            namespace,
            agent: agent.into(),
            key: undo.credential,
            quotas: Arc::default(),
            address: None,
        };
        let now = self.known_time().await?;
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        let (id, from, bytes) = (IntentId(self.ids.next()), starter.clone(), request.body_bytes);
        let make = move || Box::new(Candidate::new(id, &from, request, &in_force, None, now));
        let candidate = self.pool().run(bytes, make).await?;
        let (candidate, _) = self.with_lookups(&starter, (candidate, Vec::new())).await?;
        let submit = candidate.submit().clone();
        Ok(match step.work {
            Work::Records { .. } => UndoAction::RestoreRecords(submit, ids(&step.writes).collect()),
            Work::Call { .. } => UndoAction::RestoreCall(submit, write),
        })
    }
}

fn head(state: &dyn Read, namespace: NamespaceId, id: IntentId) -> Result<Head, GateError> {
    query::head(state, namespace, id)?.ok_or(GateError::NotFound("the intent"))
}

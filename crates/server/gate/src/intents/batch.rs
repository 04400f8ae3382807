//! Batches of submits: pipelined to the log in order, answered in order.
//!
//! A batch is parsed and prepared in pieces off the threads that serve requests, so that the first
//! commands are sent while the next are prepared. Items to retry (the policy changed, an id was in
//! use) are sent again once all others are answered, in their order: they may be judged after items
//! that come later in the batch.
//! Invariant: an answer leaves after its command is applied, and after the answers before it.

use std::collections::VecDeque;

use futures::future::join_all;
use tokio::sync::mpsc;
use types::IntentId;
use types::limits::INTENT_PIECE_LINES_MAX;

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::attempts::TRIES_MAX;
use crate::intents::candidate::{Candidate, SubmitRequest};
use crate::intents::engines::InForce;
use crate::intents::submit::Turn;
use crate::people::caller::{Caller, CommandReply, Queued};

/// Items that are parsed and prepared together.
#[derive(Debug, Clone)]
pub struct Piece<P> {
    /// Number of items.
    pub items: usize,
    /// Their size as received, in bytes.
    pub bytes: usize,
    /// The unparsed items.
    pub content: P,
}

/// Why an item has no answer of the ledger.
#[derive(Debug, Clone)]
pub enum NotJudged<E> {
    /// It could not be parsed.
    Unread(E),
    /// The gate failed.
    Failed(GateError),
}

/// The result of an item.
pub type Judged<E> = Result<CommandReply, NotJudged<E>>;

/// An item that is ready for the queue, with its encoded command; or its error.
type Ready<E> = Result<(Box<Candidate>, Vec<u8>), NotJudged<E>>;

/// An item that waits for its answer; or its error.
type Waiting<E> = Result<(Box<Candidate>, Queued), NotJudged<E>>;

/// The caller of the batch has disconnected.
struct Disconnected;

/// Sends answers in order: later ones wait for the first that is missing.
struct InOrder<'a, E> {
    out: &'a mpsc::Sender<Judged<E>>,
    parked: Vec<Turn<Judged<E>>>,
}

impl<E> InOrder<'_, E> {
    async fn take(&mut self, turn: Turn<Judged<E>>) -> Result<(), Disconnected> {
        match turn {
            Turn::Done(judged) if self.parked.is_empty() => {
                self.out.send(judged).await.map_err(|_| Disconnected)
            }
            turn => {
                self.parked.push(turn);
                Ok(())
            }
        }
    }
}

impl Gate {
    /// Submits the items of some pieces. Their results go to `out`, in order; once its receiver is
    /// dropped, nothing more is queued. `read` runs off the request threads, unless all is small.
    pub async fn submit_batch<P, E, R>(
        &self,
        caller: &Caller,
        pieces: Vec<Piece<P>>,
        read: R,
        out: &mpsc::Sender<Judged<E>>,
    ) where
        P: Send + 'static,
        E: Send + 'static,
        R: Fn(P) -> Vec<Result<SubmitRequest, E>> + Clone + Send + 'static,
    {
        let one_piece = pieces.len() == 1;
        let (queue, mut queued) = mpsc::channel(pieces.len().max(1));
        let queueing = async move {
            for piece in pieces {
                if out.is_closed() {
                    return;
                }
                let (items, bytes) = (piece.items, piece.bytes);
                let mut turn = self.turns().piece(caller.who(), items, bytes).await;
                let cost = if one_piece { piece.bytes } else { usize::MAX };
                let mut ready = self.make_ready(caller, piece, read.clone(), cost).await;
                if wants_lookups(&ready) {
                    turn.leave();
                    ready = self.all_with_lookups(caller, ready).await;
                    turn = self.turns().piece(caller.who(), items, bytes).await;
                }
                // The channel has room for all pieces, so this fails only if the receiver is gone.
                if queue.send((self.queue_all(caller, ready), turn)).await.is_err() {
                    return;
                }
            }
        };
        let answering = async move {
            let mut order = InOrder { out, parked: Vec::new() };
            while let Some((waiting, _turn)) = queued.recv().await {
                for item in waiting {
                    order.take(self.turn_of(item).await).await?;
                }
            }
            drop(queued);
            self.again(caller, order).await
        };
        // After a disconnect nothing more is queued; commands in the queue are still committed.
        let (_, Ok(()) | Err(Disconnected)) = tokio::join!(queueing, answering);
    }

    /// Parses the items of a piece and builds their commands.
    async fn make_ready<P, E, R>(
        &self,
        caller: &Caller,
        piece: Piece<P>,
        read: R,
        cost: usize,
    ) -> Vec<Ready<E>>
    where
        P: Send + 'static,
        E: Send + 'static,
        R: Fn(P) -> Vec<Result<SubmitRequest, E>> + Send + 'static,
    {
        let items = piece.items;
        let now = match self.known_time().await {
            Ok(now) => now,
            Err(error) => return all_failed(items, &error),
        };
        let in_force = match self.engines.in_force(self.log.as_ref(), caller.namespace) {
            Ok(in_force) => in_force,
            Err(error) => return all_failed(items, &error),
        };
        let (ids, caller, trace) = (self.ids.clone(), caller.clone(), traces::current());
        let work = move || {
            let ready = |request: Result<SubmitRequest, E>| {
                let request = request.map_err(NotJudged::Unread)?;
                let id = IntentId(ids.next());
                checked(Candidate::new(id, &caller, request, &in_force, trace, now).into())
            };
            read(piece.content).into_iter().map(ready).collect()
        };
        match self.pool().run(cost, work).await {
            Ok(ready) => ready,
            Err(panicked) => all_failed(items, &panicked.into()),
        }
    }

    /// Reads the look-ups of the items, those of one piece at a time. The order stays.
    async fn all_with_lookups<E>(&self, caller: &Caller, ready: Vec<Ready<E>>) -> Vec<Ready<E>> {
        let (mut rest, mut all) = (ready.into_iter().peekable(), Vec::new());
        while rest.peek().is_some() {
            let reading = rest.by_ref().take(INTENT_PIECE_LINES_MAX).map(|item| async move {
                self.with_lookups(caller, item?).await.map_err(NotJudged::Failed)
            });
            all.extend(join_all(reading.collect::<Vec<_>>()).await);
        }
        all
    }

    fn queue_all<E>(&self, caller: &Caller, ready: Vec<Ready<E>>) -> VecDeque<Waiting<E>> {
        let queue = |item: Ready<E>| {
            let (candidate, bytes) = item?;
            let request_key = candidate.envelope().request_key.as_ref();
            let identity = candidate.submit().identity.as_deref();
            self.check_daily_quotas(caller, request_key, identity).map_err(NotJudged::Failed)?;
            let queued = self.queue(candidate.envelope(), || bytes);
            Ok((candidate, queued))
        };
        ready.into_iter().map(queue).collect()
    }

    async fn turn_of<E>(&self, item: Waiting<E>) -> Turn<Judged<E>> {
        match item {
            Ok((candidate, queued)) => match self.turn(candidate, queued).await {
                Turn::Done(answer) => Turn::Done(answer.map_err(NotJudged::Failed)),
                Turn::Again(candidate) => Turn::Again(candidate),
            },
            Err(end) => Turn::Done(Err(end)),
        }
    }

    /// Retries the items that are not judged yet, in rounds.
    async fn again<E>(&self, caller: &Caller, mut order: InOrder<'_, E>) -> Result<(), Disconnected>
    where
        E: Send + 'static,
    {
        for _ in 1..TRIES_MAX {
            let mut open = Vec::new();
            let parked: Vec<Option<Judged<E>>> = std::mem::take(&mut order.parked)
                .into_iter()
                .map(|turn| match turn {
                    Turn::Done(judged) => Some(judged),
                    Turn::Again(candidate) => {
                        open.push(candidate);
                        None
                    }
                })
                .collect();
            if open.is_empty() {
                return Ok(());
            }
            let (items, cost) = (open.len(), open.iter().map(|candidate| candidate.bytes).sum());
            let ready = match self.engines.in_force(self.log.as_ref(), caller.namespace) {
                Ok(in_force) => match self.pool().run(cost, made_again(open, in_force)).await {
                    Ok(ready) => ready,
                    Err(panicked) => all_failed(items, &panicked.into()),
                },
                Err(error) => all_failed(items, &error),
            };
            let ready = self.all_with_lookups(caller, ready).await;
            let mut waiting = self.queue_all(caller, ready);
            for place in parked {
                let turn = match place {
                    Some(judged) => Turn::Done(judged),
                    None => match waiting.pop_front() {
                        Some(item) => self.turn_of(item).await,
                        None => Turn::Done(Err(NotJudged::Failed(GateError::PolicyMoving))),
                    },
                };
                order.take(turn).await?;
            }
        }
        for turn in std::mem::take(&mut order.parked) {
            let judged = match turn {
                Turn::Done(judged) => judged,
                Turn::Again(_) => Err(NotJudged::Failed(GateError::PolicyMoving)),
            };
            order.take(Turn::Done(judged)).await?;
        }
        Ok(())
    }
}

fn made_again<E>(
    open: impl IntoIterator<Item = Box<Candidate>> + Send + 'static,
    in_force: InForce,
) -> impl FnOnce() -> Vec<Ready<E>> + Send + 'static
where
    E: 'static,
{
    move || {
        let again = |candidate: Box<Candidate>| checked(candidate.made_again(&in_force));
        open.into_iter().map(again).collect()
    }
}

fn wants_lookups<E>(ready: &[Ready<E>]) -> bool {
    ready.iter().flatten().any(|(candidate, _)| candidate.is_incomplete())
}

fn checked<E>(candidate: Box<Candidate>) -> Ready<E> {
    candidate.check().map_err(NotJudged::Failed)?;
    Ok(candidate.encoded())
}

fn all_failed<E>(items: usize, error: &GateError) -> Vec<Ready<E>> {
    (0..items).map(|_| Err(NotJudged::Failed(error.clone()))).collect()
}

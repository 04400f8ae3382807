//! The rounds: the newest signed head is sent to all witnesses in parallel, and their answers are
//! stored together.
//!
//! A witness gets one request at a time. One that has not cosigned is retried with exponential
//! back-off, and a round no longer waits for it: its late answer is added.

use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use gate::{CommandReply, Gate, NewestHead};
use ledger::forms::Reply;
use ledger::forms::audit::{CosignedRow, WitnessRow};
use outbound::Client;
use tlog::{Cosignature, WitnessKey};
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior};
use types::limits::{WITNESS_MS, WITNESS_REST_MS_MAX};

use crate::ask::{WitnessError, ask};
use crate::meters::WitnessMeters;

/// How often the leader polls for a new head.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The interval between heads that witnesses are sent.
const ROUND_EVERY: Duration = Duration::from_millis(WITNESS_MS);

/// An outside observer of the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Witness {
    /// The key that verifies its cosignatures.
    pub key: WitnessKey,
    /// Where it accepts checkpoints, without `/add-checkpoint`.
    pub url: String,
}

/// What asking needs.
pub struct Context {
    /// What reaches them.
    pub client: Client,
    /// Who is asked.
    pub witnesses: Vec<Witness>,
}

/// Asks while this node leads, until the stop signal.
pub fn run(
    gate: Arc<Gate>,
    context: Arc<Context>,
    stopping: watch::Receiver<bool>,
) -> BoxFuture<'static, ()> {
    Box::pin(run_until_stopped(gate, context, stopping))
}

async fn run_until_stopped(
    gate: Arc<Gate>,
    context: Arc<Context>,
    mut stopping: watch::Receiver<bool>,
) {
    let mut round = Round::new(gate, context);
    let mut clock = tokio::time::interval(LOOK_EVERY);
    clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            _ = stopping.wait_for(|stop| *stop) => return,
            _ = clock.tick(), if !round.places.is_empty() => round.look(),
            Some(ended) = round.asked.next() => round.ended(ended),
        }
        if !round.has_news() {
            continue;
        }
        tokio::select! {
            _ = stopping.wait_for(|stop| *stop) => return,
            () = round.keep() => {}
        }
    }
}

/// The answer of one witness, by its place, about a head.
type CosignResult = (usize, Arc<NewestHead>, Result<Cosignature, WitnessError>);

/// The head that witnesses are asked about now.
struct Round {
    gate: Arc<Gate>,
    context: Arc<Context>,
    meters: WitnessMeters,
    places: Vec<WitnessState>,
    asked: FuturesUnordered<BoxFuture<'static, CosignResult>>,
    head: Option<Arc<NewestHead>>,
    next_at: Instant,
    /// Answers about it that are not stored yet.
    news: Vec<WitnessRow>,
}

/// The state of one witness.
struct WitnessState {
    /// Leaves of the head that it cosigned last; 0 if unknown.
    last: u64,
    /// Leaves of the last head that it need not be asked about again.
    said: u64,
    is_asked: bool,
    /// Consecutive failures to cosign.
    faults: u32,
    again_at: Instant,
}

impl WitnessState {
    fn new(now: Instant) -> Self {
        Self { last: 0, said: 0, is_asked: false, faults: 0, again_at: now }
    }

    /// Whether its answer belongs to the round.
    fn is_waited_for(&self) -> bool {
        self.is_asked && self.faults == 0
    }
}

impl Round {
    fn new(gate: Arc<Gate>, context: Arc<Context>) -> Self {
        let now = Instant::now();
        Self {
            gate,
            meters: WitnessMeters::default(),
            places: context.witnesses.iter().map(|_| WitnessState::new(now)).collect(),
            context,
            asked: FuturesUnordered::new(),
            head: None,
            next_at: now,
            news: Vec::new(),
        }
    }

    /// Asks all that have not cosigned the newest head yet, once the previous round is over.
    fn look(&mut self) {
        if self.places.iter().any(WitnessState::is_waited_for) || self.gate.may_be_replaced() {
            return;
        }
        let newest = match self.gate.newest_head() {
            Ok(Some(newest)) => newest,
            Ok(None) => return,
            Err(error) => {
                tracing::warn!(%error, "the signed head of the audit tree cannot be read");
                return;
            }
        };
        let (now, size) = (Instant::now(), newest.row.size);
        let head = match &self.head {
            Some(head) if head.row.size == size => head.clone(),
            _ if now < self.next_at => return,
            _ => {
                self.next_at = now + ROUND_EVERY;
                Arc::new(newest)
            }
        };
        self.head = Some(head.clone());
        for (at, place) in self.places.iter_mut().enumerate() {
            if place.is_asked || place.said == size || now < place.again_at {
                continue;
            }
            place.is_asked = true;
            let (gate, context, head) = (self.gate.clone(), self.context.clone(), head.clone());
            let last = place.last.min(size);
            self.asked.push(Box::pin(async move {
                let said = ask(&gate, &context.client, &context.witnesses[at], &head, last).await;
                (at, head, said)
            }));
        }
    }

    fn ended(&mut self, (at, head, said): CosignResult) {
        let (witness, place) = (&self.context.witnesses[at], &mut self.places[at]);
        let (name, size) = (&witness.key.name, head.row.size);
        place.is_asked = false;
        match said {
            Ok(cosignature) => {
                self.meters.cosigned.increment(1);
                if take(&mut place.faults) > 0 {
                    tracing::info!(witness = %name, "a witness cosigns again");
                }
                (place.last, place.said) = (size, size);
                // A late answer about an earlier head is useless.
                if self.head.as_ref().is_some_and(|asked| asked.row.size == size) {
                    self.news.push(WitnessRow::of(&witness.key, &cosignature));
                }
            }
            Err(unsaid) => {
                match &unsaid {
                    WitnessError::Refused(_) => self.meters.refused.increment(1),
                    WitnessError::Lost(_) | WitnessError::Unproved(_) => {
                        self.meters.failed.increment(1);
                    }
                }
                place.faults = place.faults.saturating_add(1);
                let rest = rest_after(place.faults);
                place.again_at = Instant::now() + rest;
                let rest_s = rest.as_secs();
                tracing::warn!(witness = %name, size, why = %unsaid, rest_s, "not cosigned");
            }
        }
    }

    /// Whether answers are to be stored, and no others are waited for.
    fn has_news(&self) -> bool {
        !self.news.is_empty() && !self.places.iter().any(WitnessState::is_waited_for)
    }

    async fn keep(&mut self) {
        let Some(head) = &self.head else { return };
        let row = CosignedRow { head: head.row.clone(), witnesses: take(&mut self.news) };
        let why = match self.gate.keep_cosigned(row).await {
            Ok(CommandReply { reply: Reply::Refused(refusal), .. }) => refusal.to_string(),
            Ok(_) => return,
            Err(error) => error.to_string(),
        };
        tracing::warn!(why, "cosignatures were not stored; asking the witnesses again");
        let again_at = Instant::now() + ROUND_EVERY;
        for place in &mut self.places {
            place.said = 0;
            place.again_at = place.again_at.max(again_at);
        }
    }
}

/// The back-off of a witness after so many consecutive failures.
fn rest_after(faults: u32) -> Duration {
    backoff::exponential(Duration::from_millis(WITNESS_MS), faults.saturating_sub(1))
        .min(Duration::from_millis(WITNESS_REST_MS_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_witness_that_is_silent_gets_a_growing_back_off() {
        let seconds = [1, 2, 3, 9, 10, 1_000, u32::MAX].map(|faults| rest_after(faults).as_secs());
        assert_eq!(seconds, [1, 2, 4, 256, 300, 300, 300]);
    }
}

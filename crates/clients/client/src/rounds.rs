//! The rounds in which a request or a stream asks the endpoints: their time limits, their pauses,
//! and what a failed attempt says about its node.

use std::time::Duration;

use tokio::time::Instant;

use crate::backoff::Backoff;
use crate::nodes::{Health, Node, Nodes};
use crate::schedule::Schedule;

pub(crate) struct Rounds<'n> {
    nodes: &'n Nodes,
    patience: Duration,
    schedule: Schedule,
    backoff: Backoff,
    attempt_began: Instant,
    /// Whether a node has said in this round that it is busy.
    was_answered: bool,
}

impl<'n> Rounds<'n> {
    pub(crate) fn new(nodes: &'n Nodes, deadline: Option<Duration>, patience: Duration) -> Self {
        Self {
            nodes,
            patience,
            schedule: Schedule::new(deadline, patience, nodes.count()),
            backoff: Backoff::default(),
            attempt_began: Instant::now(),
            was_answered: false,
        }
    }

    /// Makes an attempt, which gets its time-out. After the deadline, it makes none.
    pub(crate) async fn attempt<F: Future>(
        &mut self,
        node: &Node,
        start: impl FnOnce(Duration) -> F,
    ) -> Option<F::Output> {
        self.attempt_began = Instant::now();
        let within = self.schedule.attempt()?;
        Some(self.nodes.watch(node, self.patience, start(within)).await)
    }

    /// Records that the last attempt has failed, and returns how long it took.
    pub(crate) fn failed(&mut self, node: &Node, health: Health) -> Duration {
        let took = self.attempt_began.elapsed();
        node.failed(health);
        self.schedule.failed(took);
        self.was_answered |= health == Health::Busy;
        took
    }

    /// Ends a round, and returns the pause before the next.
    pub(crate) fn end(&mut self, asked_to_wait: Duration) -> Duration {
        let pause = self.backoff.pause().max(asked_to_wait);
        self.schedule.end_round(std::mem::take(&mut self.was_answered), pause);
        pause
    }

    /// The number of rounds that have ended.
    pub(crate) fn count(&self) -> u32 {
        self.backoff.rounds()
    }

    /// Whether the deadline has passed after this wait.
    pub(crate) fn are_over_after(&self, wait: Duration) -> bool {
        Instant::now() + wait >= self.schedule.ends
    }
}

//! Turns between agents: a busy one uses what the quiet ones leave.
//!
//! A quiet agent's submit passes at once. Those of busy agents, and all batches, share a window of
//! bytes between parsing and their answer, and enter it by start-time fair queueing. The window
//! applies only while a quiet agent is active. It shrinks while its work takes much longer than
//! the fastest lately, as in LEDBAT (RFC 6817), so it fits any disk and any distance.
//!
//! Invariant: the waiting work of one agent enters in its order; an empty window admits any size.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout};
use types::limits::INTENT_PIECE_LINES_MAX;
use types::{AgentId, NamespaceId};

/// What a submit costs besides its body, in bytes of a body.
const SUBMIT_COST: u64 = 4 * 1024;
/// An agent is busy beyond this cost per second, some 60 small submits, and a burst of half of it.
const QUIET_RATE: u64 = 256 * 1024;
/// How long an agent counts as active after a submit.
const ACTIVE: Duration = Duration::from_secs(2);
const WINDOW_MIN: u64 = 4 * SUBMIT_COST;
const WINDOW_MAX: u64 = 16 * 1024 * 1024;
/// The delay that is tolerated on top of one and a half times the shortest.
const DELAY: Duration = Duration::from_millis(1);
/// The pause after late work, as a multiple of its delay, and the longest one.
const REST_FACTOR: u32 = 4;
const REST_MAX: Duration = Duration::from_millis(100);
/// The shortest time of an answer is that of this period and the one before.
const PERIOD: Duration = Duration::from_secs(10);
/// Without an answer for so long there is no leader, and nobody is helped by waiting here.
const STALLED: Duration = Duration::from_secs(1);

/// A principal among all namespaces.
pub(crate) type Who = (NamespaceId, AgentId);

/// The turns of one node.
#[derive(Clone)]
pub struct Turns(Arc<Mutex<State>>);

/// Permission for some work, until it is dropped.
pub struct Turn {
    turns: Turns,
    /// Its part of the window; 0 for a quiet agent.
    cost: u64,
    began: Instant,
}

struct State {
    agents: BTreeMap<Who, Agent>,
    /// The last two agents that were quiet, and when.
    quiet: [Option<(Who, Instant)>; 2],
    /// By virtual start time, then by arrival.
    waiting: BTreeMap<(u64, u64), (u64, oneshot::Sender<Turn>)>,
    arrivals: u64,
    virtual_time: u64,
    window: u64,
    in_window: u64,
    /// When the window last admitted or released something.
    moved_at: Instant,
    shortest: [Duration; 2],
    period_ends: Instant,
}

struct Agent {
    /// When what it has sent is worked off at [`QUIET_RATE`].
    drained_at: Instant,
    virtual_finish: u64,
}

impl Default for Turns {
    fn default() -> Self {
        let now = Instant::now();
        Self(Arc::new(Mutex::new(State {
            agents: BTreeMap::new(),
            quiet: [None; 2],
            waiting: BTreeMap::new(),
            arrivals: 0,
            virtual_time: 0,
            window: WINDOW_MIN,
            in_window: 0,
            moved_at: now,
            shortest: [PERIOD; 2],
            period_ends: now + PERIOD,
        })))
    }
}

impl Turns {
    /// Waits for the turn of one submit of this many bytes.
    pub async fn single(&self, who: Who, bytes: usize) -> Turn {
        self.take(who, SUBMIT_COST + bytes as u64, true).await
    }

    /// Waits for the turn of some lines of a batch.
    pub(crate) async fn piece(&self, who: Who, lines: usize, bytes: usize) -> Turn {
        self.take(who, SUBMIT_COST * lines as u64 + bytes as u64, false).await
    }

    /// How many lines of this agent's batch should be sent together.
    #[must_use]
    pub fn piece_lines(&self, who: Who) -> usize {
        let mut state = self.0.lock();
        state.note_busy(who);
        let lines = state.limit(Instant::now()) / SUBMIT_COST;
        usize::try_from(lines).unwrap_or(usize::MAX).min(INTENT_PIECE_LINES_MAX)
    }

    async fn take(&self, who: Who, cost: u64, may_be_quiet: bool) -> Turn {
        let mut granted = {
            let (mut state, now) = (self.0.lock(), Instant::now());
            let Some(start) = state.arrive(who, cost, may_be_quiet, now) else {
                return Turn { turns: self.clone(), cost: 0, began: now };
            };
            if state.waiting.is_empty() && state.has_room(cost, now) {
                return self.enter(&mut state, start, cost, now);
            }
            let (grant, granted) = oneshot::channel();
            state.arrivals += 1;
            let place = (start, state.arrivals);
            state.waiting.insert(place, (cost, grant));
            granted
        };
        loop {
            self.admit();
            if let Ok(turn) = timeout(STALLED, &mut granted).await {
                return turn.expect("a waiting place is only removed by its grant");
            }
        }
    }

    fn enter(&self, state: &mut State, start: u64, cost: u64, now: Instant) -> Turn {
        state.virtual_time = state.virtual_time.max(start);
        if state.in_window == 0 {
            state.moved_at = now;
        }
        state.in_window += cost;
        Turn { turns: self.clone(), cost, began: now }
    }

    fn release(&self, cost: u64) {
        let mut state = self.0.lock();
        (state.in_window, state.moved_at) = (state.in_window - cost, Instant::now());
        drop(state);
        self.admit();
    }

    /// Lets waiting work in while there is room.
    fn admit(&self) {
        let (mut state, now) = (self.0.lock(), Instant::now());
        while let Some((_, (cost, _))) = state.waiting.first_key_value()
            && state.has_room(*cost, now)
            && let Some(((start, _), (cost, grant))) = state.waiting.pop_first()
        {
            if let Err(mut unwanted) = grant.send(self.enter(&mut state, start, cost, now)) {
                // Its caller is gone. Dropped as it is, it would take the lock again.
                state.in_window -= std::mem::take(&mut unwanted.cost);
            }
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if self.cost == 0 {
            return;
        }
        let (turns, cost) = (self.turns.clone(), self.cost);
        let rest = turns.0.lock().adapt(cost, self.began.elapsed());
        match Handle::try_current() {
            Ok(runtime) if !rest.is_zero() => drop(runtime.spawn(async move {
                sleep(rest).await;
                turns.release(cost);
            })),
            _ => turns.release(cost),
        }
    }
}

impl Turn {
    /// Leaves the window, for work that is about to wait for another system. That wait says nothing
    /// about the cluster, and must not keep the submits of other agents out.
    pub(crate) fn leave(&mut self) {
        if self.cost > 0 {
            self.turns.release(std::mem::take(&mut self.cost));
        }
    }

    /// The work was answered by the log, so its time says how fast the cluster is.
    pub fn answered(self) {
        let mut state = self.turns.0.lock();
        state.shortest[0] = state.shortest[0].min(self.began.elapsed());
    }
}

impl State {
    /// The virtual start time of the work; `None` if its agent is quiet.
    fn arrive(&mut self, who: Who, cost: u64, may_be_quiet: bool, now: Instant) -> Option<u64> {
        let virtual_time = self.virtual_time;
        if now >= self.period_ends {
            (self.shortest, self.period_ends) = ([PERIOD, self.shortest[0]], now + PERIOD);
            self.agents.retain(|_, agent| agent.drained_at + PERIOD > now);
        }
        let agent = self.agents.entry(who).or_insert(Agent { drained_at: now, virtual_finish: 0 });
        let is_quiet = may_be_quiet && agent.drained_at <= now + Duration::from_millis(500);
        let drains = Duration::from_micros(cost * 1_000_000 / QUIET_RATE);
        agent.drained_at = (agent.drained_at.max(now) + drains).min(now + ACTIVE);
        if is_quiet {
            if self.quiet[0].is_some_and(|(last, _)| last != who) {
                self.quiet[1] = self.quiet[0];
            }
            self.quiet[0] = Some((who, now));
            return None;
        }
        let start = agent.virtual_finish.max(virtual_time);
        agent.virtual_finish = start + cost;
        self.note_busy(who);
        Some(start)
    }

    /// What it sent while it was quiet is no reason to hold anybody back.
    fn note_busy(&mut self, who: Who) {
        self.quiet = self.quiet.map(|seen| seen.filter(|(quiet, _)| *quiet != who));
    }

    fn limit(&self, now: Instant) -> u64 {
        let is_shared = self.quiet.iter().flatten().any(|(_, at)| now < *at + ACTIVE);
        if is_shared { self.window } else { u64::MAX }
    }

    fn has_room(&self, cost: u64, now: Instant) -> bool {
        self.in_window == 0
            || self.in_window + cost <= self.limit(now)
            || now >= self.moved_at + STALLED
    }

    /// Adapts the window to the time that some work took. Returns how much longer the work keeps
    /// its place: the smallest window can only be slowed down by pauses.
    fn adapt(&mut self, cost: u64, took: Duration) -> Duration {
        let shortest = self.shortest[0].min(self.shortest[1]).min(took);
        let late = took.saturating_sub(shortest * 3 / 2 + DELAY);
        // For each full window: less by half, or more by an eighth.
        if !late.is_zero() {
            self.window = self.window.saturating_sub(cost / 2).max(WINDOW_MIN);
        } else if 2 * self.in_window >= self.window {
            self.window = (self.window + cost.min(self.window) / 8).min(WINDOW_MAX);
        }
        let is_smallest = self.limit(Instant::now()) == WINDOW_MIN;
        if is_smallest { (late * REST_FACTOR).min(REST_MAX) } else { Duration::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use futures::future::BoxFuture;
    use tokio::time::advance;

    use super::*;

    const LARGE: usize = 100 * 1024;

    fn agent(number: u64) -> Who {
        (NamespaceId::DEFAULT, AgentId(number))
    }

    fn quiet(turns: &Turns) -> Turn {
        turns.single(agent(0), 100).now_or_never().expect("a quiet agent never waits")
    }

    /// A piece that has taken its place in the queue.
    fn waiting(turns: &Turns, number: u64, bytes: usize) -> BoxFuture<'_, Turn> {
        let mut turn = turns.piece(agent(number), 1, bytes).boxed();
        assert!((&mut turn).now_or_never().is_none(), "the window is full");
        turn
    }

    #[tokio::test(start_paused = true)]
    async fn an_agent_that_is_alone_never_waits() {
        let turns = Turns::default();
        let all: Option<Vec<Turn>> =
            (0..1_000).map(|_| turns.single(agent(1), LARGE).now_or_never()).collect();
        assert!(all.is_some());
        assert_eq!(turns.piece_lines(agent(1)), INTENT_PIECE_LINES_MAX);
    }

    #[tokio::test(start_paused = true)]
    async fn a_busy_agent_waits_while_a_quiet_one_is_active_and_no_longer() {
        let turns = Turns::default();
        drop(quiet(&turns));
        let passed: Vec<Turn> =
            (0..50).map_while(|_| turns.single(agent(1), LARGE).now_or_never()).collect();
        assert_eq!(passed.len(), 3, "its burst, and one in the window");
        drop((quiet(&turns), passed));
        assert_eq!(turns.piece_lines(agent(2)), 4);
        advance(ACTIVE).await;
        assert_eq!(turns.piece_lines(agent(2)), INTENT_PIECE_LINES_MAX);
        assert_eq!(turns.0.lock().in_window, 0, "callers that left hold nothing");
    }

    #[tokio::test(start_paused = true)]
    async fn busy_agents_get_equal_bytes_whoever_came_first() {
        let turns = Turns::default();
        drop(quiet(&turns));
        let mut current = turns.piece(agent(9), 1, LARGE).await;
        let large = (0..3).map(|_| ('L', waiting(&turns, 1, 4 * LARGE)));
        let mut all: Vec<_> =
            large.chain((0..8).map(|_| ('s', waiting(&turns, 2, LARGE)))).collect();
        let mut order = String::new();
        while !all.is_empty() {
            drop(current);
            let mut polled = all.iter_mut().enumerate();
            let next = polled.find_map(|(at, (_, turn))| Some((at, turn.now_or_never()?)));
            let at;
            (at, current) = next.expect("one has its turn");
            order.push(all.remove(at).0);
        }
        assert_eq!(order, "LssssLssssL");
    }

    #[tokio::test(start_paused = true)]
    async fn the_window_grows_on_a_long_way_and_shrinks_when_work_queues() {
        let turns = Turns::default();
        let round = async |ms| {
            let own = quiet(&turns);
            let all: Vec<Turn> =
                (0..10_000).map_while(|_| turns.piece(agent(1), 1, 0).now_or_never()).collect();
            advance(Duration::from_millis(ms)).await;
            own.answered();
            let width = all.len();
            drop(all);
            sleep(2 * REST_MAX).await;
            width
        };
        let mut width = 0;
        for _ in 0..60 {
            width = round(40).await;
        }
        assert!(width > 64, "{width}");
        for _ in 0..12 {
            width = round(80).await;
        }
        assert_eq!(width, 4);
    }

    #[tokio::test(start_paused = true)]
    async fn work_that_waits_for_look_ups_holds_nobody() {
        let turns = Turns::default();
        drop(quiet(&turns));
        let mut reading = turns.piece(agent(1), 1, LARGE).await;
        let mut other = waiting(&turns, 2, LARGE);
        assert!((&mut other).now_or_never().is_none());
        reading.leave();
        assert!(other.now_or_never().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn work_that_is_never_answered_holds_others_for_a_second() {
        let (turns, began) = (Turns::default(), Instant::now());
        drop(quiet(&turns));
        let _stuck = turns.piece(agent(1), 1, LARGE).await;
        waiting(&turns, 2, LARGE).await;
        assert_eq!(began.elapsed(), STALLED);
    }
}

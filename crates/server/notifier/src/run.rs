//! The loop: what is due is sent, a bounded number at a time, while this node leads.
//!
//! A receiver that does not answer blocks no other: each has its own share. Hints only wake it;
//! what is due is always read from the ledger, so a lost hint costs a moment and no notification.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
use gate::{Dispatch, Gate, GateError, woken};
use ledger::forms::Effect;
use ledger::forms::outward::{DeliveryOutcome, DeliveryRow, Receiver, ReportDelivery};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};
use types::limits::{
    DELIVERIES_AT_A_TIME_MAX, DELIVERY_ATTEMPTS_MAX, DRAIN_MS_MAX, ERROR_CHARS_MAX,
};
use types::words::shortened;
use types::{DeliveryId, LogTime, NamespaceId};

use crate::context::Context;
use crate::meters::NotifierMeters;
use crate::pace::{Pace, SLACK_PAUSE, is_outdated, may_share_message};
use crate::send;
use crate::undelivered::Undelivered;

/// A channel's `Retry-After` is followed for so long; after that each answer is an attempt.
const PATIENCE_MS: u64 = 60 * 60 * 1_000;
/// The longest pause that a channel may ask for at a time.
const ASKED_MAX: Duration = Duration::from_secs(600);
/// Deliveries of one message that are reported to the ledger at a time.
const REPORTS_AT_A_TIME: usize = 32;
/// Rows that are read in one round, and so events of one message.
const ROUND_ROWS_MAX: usize = 4_096;
/// Rows that are read now and then, to reach those behind the backlog of a slow receiver.
const FAR_ROWS_MAX: usize = 8 * ROUND_ROWS_MAX;
const FAR_ROUND_EVERY: Duration = Duration::from_secs(2);
/// The longest pause between two rounds.
const REST_MAX: Duration = Duration::from_secs(1);
/// How long after its time stamp a row may become visible, in milliseconds.
const LATE_MS: u64 = 60_000;
/// Back-off before an unacknowledged report is sent again.
const REPORT_AGAIN_AFTER: Duration = Duration::from_millis(200);

/// Sends what is due until the stop signal; running deliveries then get a moment to complete.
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
    let mut effects = gate.effects();
    let mut round = Round {
        gate,
        context,
        meters: Arc::default(),
        on_its_way: HashMap::new(),
        rests: HashMap::new(),
        tasks: JoinSet::new(),
        since: LogTime(0),
        far_round_at: Instant::now(),
    };
    loop {
        let rest = round.begin_due().min(REST_MAX);
        round.meters.running(round.tasks.len());
        tokio::select! {
            _ = stopping.wait_for(|stop| *stop) => break,
            () = woken(&mut effects, &[Effect::DeliveryDue]) => {}
            () = tokio::time::sleep(rest) => {}
            Some(ended) = round.tasks.join_next() => round.ended(ended),
        }
    }
    drain(round.tasks).await;
}

/// Gives running deliveries a moment to complete; the rest is still due at the next start.
async fn drain<T: 'static>(mut tasks: JoinSet<T>) {
    let ends = Instant::now() + Duration::from_millis(DRAIN_MS_MAX);
    while let Ok(Some(ended)) = timeout_at(ends, tasks.join_next()).await {
        if let Err(error) = ended {
            tracing::error!(%error, "a delivery ended without reporting its result");
        }
    }
    tasks.shutdown().await;
}

/// A receiver by its namespace and its name.
type ReceiverKey = (NamespaceId, String);

/// The result of a message: the deliveries in it, and how long its receiver asks to wait.
struct DeliveryResult {
    ids: Vec<DeliveryId>,
    to: ReceiverKey,
    wait: Option<Duration>,
}

/// Running deliveries, by receiver.
struct Round {
    gate: Arc<Gate>,
    context: Arc<Context>,
    meters: Arc<NotifierMeters>,
    on_its_way: HashMap<DeliveryId, ReceiverKey>,
    /// Receivers that are sent nothing before a time.
    rests: HashMap<ReceiverKey, Instant>,
    tasks: JoinSet<DeliveryResult>,
    /// Nothing is due before: a scan can skip what is older.
    since: LogTime,
    far_round_at: Instant,
}

impl Round {
    /// Starts what is due and has a slot; returns the time until the next is due.
    fn begin_due(&mut self) -> Duration {
        match self.try_begin_due() {
            Ok(rest) => rest,
            Err(error) => {
                tracing::warn!(%error, "due notifications cannot be read; retrying");
                REST_MAX
            }
        }
    }

    fn try_begin_due(&mut self) -> Result<Duration, GateError> {
        let now = self.gate.leader_time().filter(|_| !self.gate.may_be_replaced());
        let Some(now) = now else { return Ok(REST_MAX) };
        self.rests.retain(|_, until| *until > Instant::now());
        // How many are on their way to each receiver, and how many may be.
        let mut shares: HashMap<ReceiverKey, (usize, usize)> = HashMap::new();
        for to in self.on_its_way.values() {
            shares.entry(to.clone()).or_insert((0, usize::MAX)).0 += 1;
        }
        // The events of each message, with their channel.
        let mut together: Vec<(ReceiverKey, Vec<Dispatch>)> = Vec::new();
        let mut outdated = Vec::new();
        let mut rest = REST_MAX;
        let rows = self.rows_of_this_round();
        let due = self.gate.deliveries_due(self.since, rows)?;
        let first = due.first().map_or(now, |(at, ..)| *at);
        self.since = LogTime(first.0.min(now.0.saturating_sub(LATE_MS)));
        for (at, namespace, id) in due {
            if at > now {
                rest = Duration::from_millis(at.since_ms(now));
                break;
            }
            if self.tasks.len() >= DELIVERIES_AT_A_TIME_MAX {
                break;
            }
            if self.on_its_way.contains_key(&id) {
                continue;
            }
            let Some(row) = self.gate.delivery(namespace, id)? else { continue };
            let to = (namespace, receiver_name(&row));
            let (running, share) = shares.entry(to.clone()).or_insert((0, usize::MAX));
            if running >= share || self.rests.contains_key(&to) {
                continue;
            }
            let Some(dispatch) = self.gate.dispatch(namespace, id)? else { continue };
            let pace = Pace::of(&dispatch);
            *share = pace.share;
            if running >= share {
                continue;
            }
            if is_outdated(&dispatch) {
                outdated.push(dispatch);
            } else if pace.together_min.is_none() {
                *running += 1;
                self.begin(to, vec![dispatch]);
            } else {
                let mut messages = together.iter_mut().filter(|(other, _)| *other == to);
                match messages.find(|(_, all)| may_share_message(&all[0], &dispatch)) {
                    Some((_, all)) if all.len() >= ROUND_ROWS_MAX => *running = usize::MAX,
                    Some((_, all)) => all.push(dispatch),
                    None => together.push((to, vec![dispatch])),
                }
            }
        }
        self.begin_in_turn(together);
        self.give_up(outdated);
        let rested = self.rests.values().map(|until| until.duration_since(Instant::now()));
        Ok(rested.fold(rest, Duration::min))
    }

    /// Sends the first message of each channel whose readers are not resting.
    fn begin_in_turn(&mut self, messages: Vec<(ReceiverKey, Vec<Dispatch>)>) {
        let mut begun = HashSet::new();
        for (to, all) in messages {
            if !self.rests.contains_key(&readers(&to, &all[0])) && begun.insert(to.clone()) {
                self.begin(to, all);
            }
        }
    }

    fn rows_of_this_round(&mut self) -> usize {
        if Instant::now() < self.far_round_at {
            return ROUND_ROWS_MAX;
        }
        self.far_round_at = Instant::now() + FAR_ROUND_EVERY;
        FAR_ROWS_MAX
    }

    /// Sends one message: of all these events if they are enough, else of the first.
    fn begin(&mut self, to: ReceiverKey, mut all: Vec<Dispatch>) {
        let Some(pace) = all.first().map(Pace::of) else { return };
        if pace.together_min.is_none_or(|least| all.len() < least) {
            all.truncate(1);
        }
        if !pace.pause.is_zero() {
            self.rests.insert(readers(&to, &all[0]), Instant::now() + pace.pause);
        }
        let ids = self.take(&to, &all);
        let (gate, context) = (self.gate.clone(), self.context.clone());
        let meters = self.meters.clone();
        self.tasks.spawn(async move {
            let wait = deliver(&gate, &context, &meters, all).await;
            DeliveryResult { ids, to, wait }
        });
    }

    /// Ends deliveries without sending them. No receiver has failed, so no metric counts them.
    fn give_up(&mut self, all: Vec<Dispatch>) {
        if all.is_empty() {
            return;
        }
        let to = (NamespaceId::CLUSTER, "nobody".to_owned());
        let (ids, gate) = (self.take(&to, &all), self.gate.clone());
        self.tasks.spawn(async move {
            let why = "not sent: the intent has another phase by now".to_owned();
            report_all(&gate, all, Some(why), Some(DeliveryOutcome::Final)).await;
            DeliveryResult { ids, to, wait: None }
        });
    }

    /// Marks deliveries as on their way.
    fn take(&mut self, to: &ReceiverKey, all: &[Dispatch]) -> Vec<DeliveryId> {
        let ids: Vec<DeliveryId> = all.iter().map(|dispatch| dispatch.row.id).collect();
        self.on_its_way.extend(ids.iter().map(|id| (*id, to.clone())));
        ids
    }

    fn ended(&mut self, ended: Result<DeliveryResult, tokio::task::JoinError>) {
        match ended {
            Ok(DeliveryResult { ids, to, wait }) => {
                ids.iter().for_each(|id| drop(self.on_its_way.remove(id)));
                if let Some(wait) = wait {
                    self.rests.insert(to, Instant::now() + wait.clamp(SLACK_PAUSE, ASKED_MAX));
                }
            }
            Err(error) => {
                // Its row is still due, and the next start or another leader retries it.
                tracing::error!(%error, "a delivery ended without reporting its result");
            }
        }
    }
}

/// Webhooks share one name: agents choose their urls, so that none gets more by using many. Slack
/// limits updates apart from new messages.
fn receiver_name(row: &DeliveryRow) -> String {
    match &row.to {
        Receiver::Channel(name) if row.updates.is_some() => format!("updates {name}"),
        Receiver::Channel(name) => format!("channel {name}"),
        Receiver::Webhook(_) => "webhooks".into(),
    }
}

/// Who rests after a message. One person's mails do not delay those of another.
fn readers((namespace, name): &ReceiverKey, dispatch: &Dispatch) -> ReceiverKey {
    let addresses = dispatch.addresses.as_ref().map(|all| format!(" to {all:?}"));
    (*namespace, format!("{name}{}", addresses.unwrap_or_default()))
}

/// Sends one message and reports the result, unless its channel asks to wait: then that is not an
/// attempt, and the time is returned.
async fn deliver(
    gate: &Gate,
    context: &Context,
    meters: &NotifierMeters,
    mut all: Vec<Dispatch>,
) -> Option<Duration> {
    // A message about several intents has no room for values, so a flood reads no payloads.
    if let [only] = all.as_mut_slice() {
        only.values = gate.values_for(only).unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot read the values of an intent; sending none");
            None
        });
    }
    let (dispatch, others) = all.split_first()?;
    let attempt = dispatch.row.attempts.saturating_add(1);
    let began = std::time::Instant::now();
    let (outcome, error) = match send::attempted(context, dispatch, others, attempt).await {
        Ok(posted) => (posted.map(|posted| DeliveryOutcome::Posted(Box::new(posted))), None),
        Err(error) => (error.is_final.then_some(DeliveryOutcome::Final), Some(error)),
    };
    let is_fresh = gate.now().since_ms(dispatch.row.fired_at) < PATIENCE_MS;
    let wait = error.as_ref().and_then(|error| error.wait);
    if wait.is_some() && is_fresh && matches!(dispatch.row.to, Receiver::Channel(_)) {
        return wait;
    }
    // The alert is due after the usual attempts, even if the ledger asks for more.
    let is_last = attempt == DELIVERY_ATTEMPTS_MAX
        || (attempt < DELIVERY_ATTEMPTS_MAX && outcome == Some(DeliveryOutcome::Final));
    meters.attempted(&dispatch.row.to, is_last, error.is_none(), began.elapsed());
    if let Some(Undelivered { why, detail, wants_secret, .. }) = &error {
        let (delivery, intent) = (dispatch.row.id, dispatch.row.intent);
        tracing::info!(%delivery, %intent, attempt, why, detail, "not delivered");
        if *wants_secret {
            meters.secret_unavailable();
        }
    }
    let error = error.map(|error| shortened(&error.why, ERROR_CHARS_MAX));
    report_all(gate, all, error, outcome).await;
    None
}

async fn report_all(
    gate: &Gate,
    all: Vec<Dispatch>,
    error: Option<String>,
    outcome: Option<DeliveryOutcome>,
) {
    let reports = all.into_iter().map(|Dispatch { row, namespace, .. }| {
        let (delivery, attempt) = (row.id, row.attempts.saturating_add(1));
        let (error, outcome) = (error.clone(), outcome.clone());
        report(gate, namespace, ReportDelivery { delivery, attempt, error, outcome })
    });
    stream::iter(reports).buffer_unordered(REPORTS_AT_A_TIME).collect::<()>().await;
}

/// Without a report it would be sent again; after a while another leader may have to report it.
async fn report(gate: &Gate, namespace: NamespaceId, report: ReportDelivery) {
    let delivery = report.delivery;
    for _ in 0..50 {
        match gate.report_delivery(namespace, report.clone()).await {
            Ok(_) => return,
            Err(error) => tracing::debug!(%delivery, %error, "a report got no answer"),
        }
        tokio::time::sleep(REPORT_AGAIN_AFTER).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_delivery_that_never_ends_does_not_hold_up_a_stop() {
        let mut tasks = JoinSet::new();
        tasks.spawn(async { DeliveryId(1) });
        tasks.spawn(std::future::pending());
        let an_hour = Duration::from_secs(3_600);
        tokio::time::timeout(an_hour, drain(tasks)).await.unwrap();
    }
}

//! The loop: what is due is sent, a bounded number at a time, while this node leads.
//!
//! A receiver that does not answer blocks no other: each has its own share. Hints only wake it;
//! what is due is always read from the ledger, so a lost hint costs a moment and no notification.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use gate::ids::unix_ms;
use gate::{Dispatch, Gate, GateError, Target, woken};
use ledger::{DeliveryRow, Effect, Receiver};
use outbound::{Client, Secrets};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};
use types::limits::{DELIVERIES_AT_A_TIME_MAX, DRAIN_MS_MAX, ERROR_CHARS_MAX};
use types::{ChannelKind, DeliveryId, LogTime, NamespaceId, Notice};

use crate::message::cut;
use crate::meters::NotifierMeters;
use crate::send::{self, Undelivered};

/// Deliveries to one receiver at a time.
const RECEIVER_SHARE: usize = DELIVERIES_AT_A_TIME_MAX / 4;
/// Slack takes a message a second for each channel
/// (docs.slack.dev/apis/web-api/rate-limits).
const SLACK_PACE: Duration = Duration::from_secs(1);
/// From so many on, equal events for one Slack channel become one message.
const TOGETHER_MIN: usize = 4;
const TOGETHER_MAX: usize = 1_000;
/// A channel's `Retry-After` is followed for so long; after that each answer is an attempt.
const PATIENCE_MS: u64 = 60 * 60 * 1_000;
/// The longest pause that a channel may ask for at a time.
const ASKED_MAX: Duration = Duration::from_secs(600);
/// Deliveries of one message that are reported to the ledger at a time.
const REPORTS_AT_A_TIME: usize = 32;
/// Rows that are read in one round.
const ROUND_ROWS_MAX: usize = 4_096;
/// The longest pause between two rounds.
const REST_MAX: Duration = Duration::from_secs(1);
/// How long after its time stamp a row may become visible, in milliseconds.
const LATE_MS: u64 = 60_000;
/// Back-off before an unacknowledged report is sent again.
const REPORT_AGAIN_AFTER: Duration = Duration::from_millis(200);

/// What sending needs.
pub struct Context {
    /// For channels, which admins wrote.
    pub client: Client,
    /// For webhooks, whose urls agents choose: it reaches no more than they may.
    pub webhooks: Client,
    /// What channels refer to by name.
    pub secrets: Secrets,
    /// Where people open the review page, without a `/` at its end.
    pub page: Option<String>,
}

/// Sends what is due until the stop signal; running deliveries then get a moment to complete.
pub async fn run(gate: Arc<Gate>, context: Arc<Context>, mut stopping: watch::Receiver<bool>) {
    let mut effects = gate.effects();
    let mut round = Round {
        gate,
        context,
        meters: Arc::default(),
        on_its_way: HashMap::new(),
        rests: HashMap::new(),
        tasks: JoinSet::new(),
        since: LogTime(0),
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
        let Some(now) = self.gate.leader_time() else { return Ok(REST_MAX) };
        self.rests.retain(|_, until| *until > Instant::now());
        let mut full: HashSet<ReceiverKey> = HashSet::new();
        // The events of one message, by channel and event.
        let mut together: Vec<(ReceiverKey, Notice, Vec<Dispatch>)> = Vec::new();
        let mut rest = REST_MAX;
        let due = self.gate.deliveries_due(self.since, ROUND_ROWS_MAX)?;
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
            let Some(dispatch) = self.gate.dispatch(namespace, id)? else { continue };
            let to = (namespace, receiver_name(&dispatch.row.to));
            if full.contains(&to) || self.rests.contains_key(&to) {
                continue;
            }
            let share = self.on_its_way.values().filter(|other| **other == to).count();
            let is_slack = matches!(&dispatch.to, Some(Target::Channel(channel))
                if channel.kind == ChannelKind::Slack);
            if share >= if is_slack { 1 } else { RECEIVER_SHARE } {
                full.insert(to);
                continue;
            }
            if !is_slack {
                self.begin(to, vec![dispatch]);
                continue;
            }
            let notice = dispatch.row.notice;
            let same =
                together.iter_mut().find(|(other, event, _)| (other, *event) == (&to, notice));
            match same {
                Some((.., all)) if all.len() < TOGETHER_MAX => all.push(dispatch),
                Some(_) => {}
                None => together.push((to, notice, vec![dispatch])),
            }
        }
        for (to, _, mut all) in together {
            if self.rests.contains_key(&to) {
                continue;
            }
            if all.len() < TOGETHER_MIN {
                all.truncate(1);
            }
            self.rests.insert(to.clone(), Instant::now() + SLACK_PACE);
            self.begin(to, all);
        }
        Ok(rest)
    }

    /// Sends one message, which may contain several events.
    fn begin(&mut self, to: ReceiverKey, all: Vec<Dispatch>) {
        let ids: Vec<DeliveryId> = all.iter().map(|dispatch| dispatch.row.id).collect();
        self.on_its_way.extend(ids.iter().map(|id| (*id, to.clone())));
        let (gate, context) = (self.gate.clone(), self.context.clone());
        let meters = self.meters.clone();
        self.tasks.spawn(async move {
            let wait = deliver(&gate, &context, &meters, all).await;
            DeliveryResult { ids, to, wait }
        });
    }

    fn ended(&mut self, ended: Result<DeliveryResult, tokio::task::JoinError>) {
        match ended {
            Ok(DeliveryResult { ids, to, wait }) => {
                ids.iter().for_each(|id| drop(self.on_its_way.remove(id)));
                if let Some(wait) = wait {
                    self.rests.insert(to, Instant::now() + wait.clamp(SLACK_PACE, ASKED_MAX));
                }
            }
            Err(error) => {
                // Its row is still due, and the next start or another leader retries it.
                tracing::error!(%error, "a delivery ended without reporting its result");
            }
        }
    }
}

/// Webhooks share one name: agents choose their urls, so that none gets more by using many.
fn receiver_name(to: &Receiver) -> String {
    match to {
        Receiver::Channel(name) => format!("channel {name}"),
        Receiver::Webhook(_) => "webhooks".into(),
    }
}

/// Sends one message and reports the result, unless its channel asks to wait: then that is not an
/// attempt, and the time is returned.
async fn deliver(
    gate: &Gate,
    context: &Context,
    meters: &NotifierMeters,
    all: Vec<Dispatch>,
) -> Option<Duration> {
    let (dispatch, others) = all.split_first()?;
    let attempt = dispatch.row.attempts.saturating_add(1);
    let began = std::time::Instant::now();
    let error = send::attempted(context, dispatch, others, attempt).await.err();
    let is_fresh = unix_ms().saturating_sub(dispatch.row.fired_at.0) < PATIENCE_MS;
    let wait = error.as_ref().and_then(|error| error.wait);
    if wait.is_some() && is_fresh && matches!(dispatch.row.to, Receiver::Channel(_)) {
        return wait;
    }
    meters.attempted(&dispatch.row.to, attempt, error.is_none(), began.elapsed());
    if let Some(Undelivered { why, detail, wants_secret, .. }) = &error {
        let (delivery, intent) = (dispatch.row.id, dispatch.row.intent);
        tracing::info!(%delivery, %intent, attempt, why, detail, "not delivered");
        if *wants_secret {
            meters.secret_unavailable();
        }
    }
    let error = error.map(|error| cut(&error.why, ERROR_CHARS_MAX));
    let reports = all
        .into_iter()
        .map(|dispatch| report(gate, dispatch.row, dispatch.namespace, error.clone()));
    stream::iter(reports).buffer_unordered(REPORTS_AT_A_TIME).collect::<()>().await;
    None
}

/// Without a report it would be sent again; after a while another leader may have to report it.
async fn report(gate: &Gate, row: DeliveryRow, namespace: NamespaceId, error: Option<String>) {
    let (delivery, attempt) = (row.id, row.attempts.saturating_add(1));
    for _ in 0..50 {
        match gate.report_delivery(namespace, delivery, attempt, error.clone()).await {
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

//! Sinks: the audit log as it grows, sent in its order and at least once while this node leads.
//!
//! Leaves are read from the ledger after each sink's cursor, so nothing waits in memory for a sink
//! that is down, and nothing else waits for it. The cursor is stored in the ledger once a second;
//! the next leader continues from there, and a receiver recognises a repeat by its sequence.
//! Invariant: a sink gets no leaf before it has accepted all earlier ones.

mod file;
mod lines;
mod otlp;
mod send;
mod state;
mod syslog;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use gate::{Gate, GateError, woken};
use ledger::forms::Effect;
use ledger::forms::audit::ReportSink;
use outbound::{Client, Secrets};
use tokio::sync::watch;
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;
use types::limits::{ERROR_CHARS_MAX, SINKS_AT_A_TIME_MAX};
use types::words::shortened;
use types::{LogIndex, NamespaceId};

use send::Part;
use state::SinkState;

use crate::meters::SinkMeters;
use crate::undelivered::Undelivered;

/// How often new leaves are polled for.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// What sending to sinks needs.
pub struct SinkContext {
    /// Checks every address.
    pub client: Client,
    /// What sinks refer to by name.
    pub secrets: Secrets,
    /// Files of this node, by the names of a namespace and of a sink.
    pub files: BTreeMap<(String, String), PathBuf>,
}

/// A sink by its namespace and its name.
type Key = (NamespaceId, String);

/// Sends the audit log to sinks until the stop signal. The next leader sends unfinished parts
/// again.
pub fn run_sinks(
    gate: Arc<Gate>,
    context: Arc<SinkContext>,
    stopping: watch::Receiver<bool>,
) -> BoxFuture<'static, ()> {
    Box::pin(run_until_stopped(gate, context, stopping))
}

async fn run_until_stopped(
    gate: Arc<Gate>,
    context: Arc<SinkContext>,
    mut stopping: watch::Receiver<bool>,
) {
    let (mut effects, mut wakeups) = (gate.effects(), gate.wakeups(LOOK_EVERY));
    let mut round = Round {
        gate,
        context,
        meters: SinkMeters::default(),
        sinks: BTreeMap::new(),
        is_listed: false,
        other_led: false,
        tasks: JoinSet::new(),
    };
    loop {
        if let Err(error) = round.go_on() {
            tracing::warn!(%error, "the state of the sinks cannot be read; retrying");
        }
        let wait = if round.is_idle() { Duration::MAX } else { LOOK_EVERY };
        tokio::select! {
            _ = stopping.wait_for(|stop| *stop) => break,
            () = woken(&mut effects, &[Effect::SettingsChanged]) => round.is_listed = false,
            () = wakeups.after_entry_or(wait) => {}
            Some(ended) = round.tasks.join_next() => round.ended(ended),
        }
    }
    round.tasks.shutdown().await;
}

fn may_send(gate: &Gate) -> bool {
    gate.holds_lease() && !gate.may_be_replaced()
}

/// The result of a task.
enum SinkTaskResult {
    /// A part was accepted up to a leaf, or there was none.
    Sent { sink: Key, since: LogIndex, taken: Result<Option<(&'static str, u64)>, Failure> },
    /// The cursor was stored, or that is unknown.
    Reported { sink: Key, heard: Option<ReportSink> },
}

/// Why a part was not accepted, by a sink of which kind if that is known.
struct Failure {
    kind: Option<&'static str>,
    why: Undelivered,
}

/// All sinks of the cluster.
struct Round {
    gate: Arc<Gate>,
    context: Arc<SinkContext>,
    meters: SinkMeters,
    sinks: BTreeMap<Key, SinkState>,
    /// They are the same as in the ledger.
    is_listed: bool,
    /// Another node may have led since they were listed.
    other_led: bool,
    tasks: JoinSet<SinkTaskResult>,
}

impl Round {
    /// Whether only a new log entry can bring work.
    fn is_idle(&self) -> bool {
        self.gate.leading_term().is_none() || (self.is_listed && self.sinks.is_empty())
    }

    /// Starts what is due and has a slot.
    fn go_on(&mut self) -> Result<(), GateError> {
        // A node that wrongly believes that it leads would repeat what another one sent long ago,
        // and no receiver could distinguish such a repeat from a change.
        if !may_send(&self.gate) {
            (self.is_listed, self.other_led) = (false, true);
            return Ok(());
        }
        let now = Instant::now();
        if !self.is_listed {
            self.list(now)?;
        }
        if self.sinks.is_empty() {
            return Ok(());
        }
        self.report(now);
        self.send(self.gate.signed_leaves()?, now);
        Ok(())
    }

    /// Sends signed leaves, as far as there are slots. Failing sinks may use half of them, so that
    /// others never wait for their time-outs.
    fn send(&mut self, signed: u64, now: Instant) {
        let busy = || self.sinks.values().filter(|sink| sink.is_sent_to);
        let mut places = SINKS_AT_A_TIME_MAX.saturating_sub(busy().count());
        let failing = busy().filter(|sink| sink.is_failing()).count();
        let mut of_failing = (SINKS_AT_A_TIME_MAX / 2).saturating_sub(failing);
        let due = self.sinks.iter_mut();
        let due = due.filter_map(|(key, sink)| Some((key, sink.wants(signed, now)?, sink)));
        let mut due: Vec<_> = due.collect();
        // The one that has waited longest is first.
        due.sort_by_key(|(.., sink)| sink.waits_since);
        for (key, span, sink) in due {
            if places == 0 || (sink.is_failing() && of_failing == 0) {
                continue;
            }
            places -= 1;
            of_failing -= usize::from(sink.is_failing());
            sink.is_sent_to = true;
            let since = sink.since();
            let (gate, context, sink) = (self.gate.clone(), self.context.clone(), key.clone());
            self.tasks.spawn(async move {
                let taken = attempt(&gate, &context, &sink, span).await;
                SinkTaskResult::Sent { sink, since, taken }
            });
        }
    }

    /// Reads the sinks and their cursors from the ledger.
    fn list(&mut self, now: Instant) -> Result<(), GateError> {
        let rows = self.gate.sinks()?;
        let mut before = std::mem::take(&mut self.sinks);
        for (namespace, name, row) in rows {
            let key = (namespace, name);
            let standing = match before.remove(&key) {
                Some(mut standing) => {
                    standing.renew(row, self.other_led, now);
                    standing
                }
                None => SinkState::new(row, now),
            };
            self.sinks.insert(key, standing);
        }
        (self.is_listed, self.other_led) = (true, false);
        Ok(())
    }

    fn report(&mut self, now: Instant) {
        for (key, sink) in &mut self.sinks {
            let Some(report) = sink.report(&key.1, now) else { continue };
            let (gate, sink) = (self.gate.clone(), key.clone());
            self.tasks.spawn(async move {
                let heard = gate.report_sink(sink.0, report.clone()).await;
                let heard = heard.inspect_err(|error| {
                    tracing::debug!(%error, "a sink's cursor was not acknowledged; retrying");
                });
                SinkTaskResult::Reported { sink, heard: heard.is_ok().then_some(report) }
            });
        }
    }

    fn ended(&mut self, ended: Result<SinkTaskResult, JoinError>) {
        let (key, since, taken) = match ended {
            Ok(SinkTaskResult::Sent { sink, since, taken }) => (sink, since, taken),
            Ok(SinkTaskResult::Reported { sink, heard }) => {
                if let Some(standing) = self.sinks.get_mut(&sink) {
                    standing.reported(heard);
                }
                return;
            }
            Err(error) => {
                // It is not known which sink it was: all start again from the ledger's cursors.
                tracing::error!(%error, "sending to a sink failed with an internal error");
                self.sinks.clear();
                self.is_listed = false;
                return;
            }
        };
        let (kind, is_taken) = match &taken {
            Ok(taken) => (taken.map(|(kind, _)| kind), true),
            Err(failure) => (failure.kind, false),
        };
        if let Some(kind) = kind {
            self.meters.sent(kind, is_taken);
        }
        // A newer sink of the same name has nothing to do with it.
        let standing = self.sinks.get_mut(&key).filter(|standing| standing.since() == since);
        let Some(standing) = standing else { return };
        let (now, (namespace, sink)) = (Instant::now(), key);
        match taken {
            Ok(taken) => {
                let next = taken.map_or(0, |(_, next)| next);
                if standing.took(next, now) {
                    tracing::info!(namespace = namespace.0, sink, "the sink accepts the log again");
                }
            }
            Err(Failure { why: Undelivered { why, detail, wants_secret, wait, .. }, .. }) => {
                if wants_secret {
                    self.meters.secret_unavailable();
                }
                let [drawn] = cluster_keys::random();
                if standing.failed(shortened(&why, ERROR_CHARS_MAX), (drawn, wait), now) {
                    let namespace = namespace.0;
                    tracing::warn!(namespace, sink, why, detail, "a sink failed; retrying");
                }
            }
        }
    }
}

/// Reads a part of the log and sends it; returns the kind of the sink and the first leaf after it.
async fn attempt(
    gate: &Arc<Gate>,
    context: &Arc<SinkContext>,
    (namespace, name): &Key,
    span: (u64, u64),
) -> Result<Option<(&'static str, u64)>, Failure> {
    let made = gate.sink_part(*namespace, name.clone(), span.0..span.1, Part::of).await;
    let unread = |error: GateError| Failure {
        kind: None,
        why: Undelivered {
            detail: Some(error.to_string()),
            ..Undelivered::because("the leader cannot read the log")
        },
    };
    let Some(part) = made.map_err(unread)? else { return Ok(None) };
    let kind = part.sink.target.kind();
    match send::send(context, &part, &|| may_send(gate)).await {
        Ok(()) => Ok(Some((kind, part.next))),
        Err(why) => Err(Failure { kind: Some(kind), why }),
    }
}

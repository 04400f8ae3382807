//! One attempt at an intent: all its records are read, and then written in their order.

use std::collections::HashMap;
use std::time::Duration;

use outbound::{NotSent, OutboundAnswer, Redactor, SendError};
use serde_json::{Value, json};
use templates::data::TemplateData;
use tokio::time::sleep;
use types::limits::{ANSWER_BYTES_MAX, REST_TRIES_MAX};
use types::{Effect, IntentId, RestTarget};

use super::RestContext;
use super::reading::{FetchedRecord, Reading, TOO_MANY, holds_secret};
use super::remaining::RemainingWrite;
use super::results::refused;
use super::settle::verify;
use super::tally::{State, Stopped, Tally, Terms};
use super::versions::if_match;
use crate::connectors::answer::{self, denial};
use crate::connectors::records::{Differences, Fault, Fields, Record, expect, place, records};
use crate::connectors::request::{Rendered, Transport, Unanswered, own_headers, shown};
use crate::connectors::retry::{CallGuard, PAUSE_MAX, RetryPolicy, Steps, pause_after};
use crate::connectors::{Order, Outcome, failed, short};
use crate::context::Context;
use crate::expected::Expected;

/// The record has another version than the write was made for (RFC 9110, 15.5.13).
const PRECONDITION_FAILED: u16 = 412;
/// The target still processes a request with the same `Idempotency-Key`.
const CONFLICT: u16 = 409;
/// Refusals that concern the caller, and so all records.
pub(super) const OF_ALL: [u16; 3] = [401, 403, 405];

/// Writes the records of an intent if that is still wanted right before the first is written, and
/// as long as it stays wanted. An attempt after the first continues where that stopped.
pub(super) async fn execute(
    target: &RestTarget,
    context: &Context,
    order: &Order<'_>,
    wanted: &dyn CallGuard,
) -> Outcome {
    let Context { client, secrets, retries, .. } = context;
    let Order { namespace, intent, attempt, material, expected, account, .. } = *order;
    let before = earlier(account);
    // What earlier claims wrote stays known, however little this one achieves.
    let nothing_done = |why: String| Outcome::Failed {
        effect: Effect::None,
        why: short(why),
        answer: before.clone(),
    };
    let records = match read(material, expected) {
        Ok(records) => records,
        Err(why) => return nothing_done(why),
    };
    if attempt > 1 {
        // What an earlier claim wrote may become visible only now.
        sleep(Duration::from_millis(u64::from(target.reads_late_ms))).await;
    }
    let reading =
        Reading::of_place(RestContext { client, secrets, target, namespace, intent, material });
    let seen = match reading.look_with(&records, *retries, wanted).await {
        Ok(seen) => seen,
        Err(Fault::NotReady { why } | Fault::NoSecret { why }) => return Outcome::NotReady { why },
        Err(Fault::OverQuota { why, retry_after }) => {
            return Outcome::Unavailable { why, retry_after };
        }
        // The rest of an interrupted list keeps waiting.
        Err(Fault::Down { why } | Fault::Later { why }) if attempt > 1 && !target.may_repeat() => {
            return Outcome::Unavailable { why: short(why), retry_after: Duration::ZERO };
        }
        Err(Fault::Refused(refused)) => return nothing_done(refused.why),
        Err(Fault::Down { why }) => {
            return Outcome::Unreachable { why: short(why), answer: before };
        }
        Err(Fault::Later { why } | Fault::Doubt { why }) => return nothing_done(why),
    };
    let leaves = *expected == Expected::OwnWords;
    let is_first = attempt == 1;
    if is_first && let Some(outcome) = obstacle(&records, &seen, leaves) {
        return outcome;
    }
    let steps = Steps::of(wanted);
    let writing = Writing { target, order, reading, retries: *retries, steps: &steps, leaves };
    if let Err(why) = writing.check(&records).await {
        return nothing_done(why);
    }
    let mut tally = Tally::new(records.len());
    if let Some(before) = &before {
        tally.resume(before, &records);
    }
    if !is_first {
        // What an earlier claim wrote is counted, however far this one comes.
        let all = Chunk { first: 0, records: &records, seen };
        _ = writing.open(&all, &mut tally);
        return writing.ended(&records, all.seen, tally).await;
    }
    writing.ended(&records, seen, tally).await
}

/// What earlier claims reported of the records, if anything.
fn earlier(account: Option<&str>) -> Option<Value> {
    let mut account: Value = serde_json::from_str(account?).ok()?;
    account.get_mut("answer").map(Value::take).filter(|answer| !answer.is_null())
}

/// The records, with what their target must still hold.
fn read(material: &TemplateData, expected: &Expected) -> Result<Vec<Record>, String> {
    if let Expected::Refused(why) = expected {
        return Err(format!("the records could not be read: {why}"));
    }
    let mut records = records(&material.payload)?;
    super::check_updates(&records)?;
    expect(&mut records, expected)?;
    let mut places = HashMap::with_capacity(records.len());
    for (at, record) in records.iter().enumerate() {
        if let Some(first) = places.insert(&record.id, at) {
            let first = place(first, &records[first]);
            return Err(format!("{first} and payload.records[{at}] are the same record"));
        }
    }
    Ok(records)
}

/// What prevents an intent from being written at all: nothing of it was.
fn obstacle(records: &[Record], seen: &[FetchedRecord], leaves: bool) -> Option<Outcome> {
    if leaves {
        return None;
    }
    let mut differences = Differences::default();
    for (at, (record, seen)) in records.iter().zip(seen).enumerate() {
        // Only this record is refused, when its turn comes.
        if !seen.answered_as.is_empty() {
            continue;
        }
        if !seen.current.found {
            return Some(failed(format!("{}: the target has no such record", place(at, record))));
        }
        for field in RemainingWrite::of(record, &seen.current, false).differing {
            differences.add(&record.id, &field);
        }
    }
    (differences.count > 0).then(|| Outcome::Drifted { why: short(differences.refusal().why) })
}

/// A running write.
pub(super) struct Writing<'a> {
    pub(super) target: &'a RestTarget,
    order: &'a Order<'a>,
    pub(super) reading: Reading<'a>,
    pub(super) retries: RetryPolicy,
    steps: &'a Steps<'a>,
    /// What others have changed is left, and the rest of a record written.
    pub(super) leaves: bool,
}

/// A request's records: those that are written together.
pub(super) struct Chunk<'r> {
    /// Place of the first among all.
    pub(super) first: usize,
    pub(super) records: &'r [Record],
    pub(super) seen: Vec<FetchedRecord>,
}

/// A target's answer to a write.
pub(super) enum WriteResponse {
    /// It accepted it, and perhaps shows the record, or says which ones it refused: by their places
    /// among those that were sent.
    Taken { shown: Option<Value>, refused: Vec<(usize, Value)> },
    /// The record was changed by others meanwhile.
    Changed,
    /// It has no capacity now, or still processes it for another request.
    Busy { pause: Duration, is_conflict: bool },
    /// It refuses it.
    Refused { status: u16, answer: Value },
    /// The outcome is unknown.
    Lost(String),
}

impl Writing<'_> {
    fn at_a_time(&self) -> usize {
        usize::try_from(self.target.written_at_a_time.max(1)).unwrap_or(1)
    }

    /// Builds every request once before the first is sent: one that cannot be built stops them all.
    async fn check(&self, records: &[Record]) -> Result<(), String> {
        let target = self.target;
        for (number, some) in records.chunks(self.at_a_time()).enumerate() {
            let named: Vec<_> = some.iter().map(|record| (&*record.id, &record.set)).collect();
            let context = self.reading.context(&named, target.written_at_a_time);
            let made = Rendered::of("write", &target.write, &context);
            made.map_err(|why| format!("{}: {why}", place(number * self.at_a_time(), &some[0])))?;
            // Other tasks may run in between.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    async fn ended(
        &self,
        records: &[Record],
        seen: Vec<FetchedRecord>,
        mut tally: Tally,
    ) -> Outcome {
        let stopped = self.write_all(records, seen, &mut tally).await.err();
        let (leaves, is_first) = (self.leaves, self.order.attempt == 1);
        tally.outcome(stopped, Terms { may_repeat: self.target.may_repeat(), leaves, is_first })
    }

    async fn write_all(
        &self,
        records: &[Record],
        seen: Vec<FetchedRecord>,
        tally: &mut Tally,
    ) -> Result<(), Stopped> {
        let at_a_time = self.at_a_time();
        // Where no version is sure to detect a stale write, and there were others to read, the
        // record is read again right before it.
        let looks_again = !self.target.has_versions && records.len() > at_a_time;
        let mut seen = seen.into_iter();
        for (number, records) in records.chunks(at_a_time).enumerate() {
            let seen: Vec<FetchedRecord> = seen.by_ref().take(records.len()).collect();
            let mut chunk = Chunk { first: number * at_a_time, records, seen };
            let has_more = !self.open(&chunk, tally).is_empty();
            if has_more && looks_again {
                chunk.seen = self.look(records).await?;
            }
            if has_more {
                self.write(chunk, tally).await?;
            }
        }
        Ok(())
    }

    async fn look(&self, records: &[Record]) -> Result<Vec<FetchedRecord>, Stopped> {
        self.reading.look_with(records, self.retries, self.steps).await.map_err(of_fault)
    }

    /// Writes the open fields of some records, until none is left or the target refuses them.
    async fn write(&self, mut chunk: Chunk<'_>, tally: &mut Tally) -> Result<(), Stopped> {
        let mut last = WriteResponse::Changed;
        let mut refused_version = None;
        for tries in 0..REST_TRIES_MAX {
            let open = self.open(&chunk, tally);
            if self.order.attempt == 1 && !self.leaves && tally.is_untouched_and_changed() {
                return Err(Stopped::ForGood("somebody changed a record meanwhile".into()));
            }
            if open.is_empty() {
                return Ok(());
            }
            if self.reading.is_over() {
                return Err(Stopped::Cancelled("the time-out of one claim was reached".into()));
            }
            let version = if_match(self.target, &chunk.seen[open[0].0], refused_version.as_deref());
            last = self.send(&chunk, &open, version.as_deref(), tries).await?;
            match last {
                WriteResponse::Changed => {
                    if refused_version.is_none() {
                        // The change that caused the refusal may not be visible yet.
                        sleep(Duration::from_millis(u64::from(self.target.reads_late_ms))).await;
                    }
                    refused_version = version;
                    chunk.seen = self.look(chunk.records).await?;
                }
                WriteResponse::Busy { pause, .. } => {
                    sleep(pause).await;
                    chunk.seen = self.look(chunk.records).await?;
                }
                WriteResponse::Taken { .. }
                | WriteResponse::Refused { .. }
                | WriteResponse::Lost(_) => {
                    return self.settle(chunk, &open, last, tally).await;
                }
            }
        }
        if let WriteResponse::Busy { is_conflict: false, .. } = last {
            let why = format!(
                "the target answered 429 Too Many Requests to a write {REST_TRIES_MAX} times"
            );
            return Err(Stopped::ForNow(why));
        }
        for (at, _) in self.open(&chunk, tally) {
            tally.set(chunk.first + at, State::Refused);
        }
        tally.because(|| match last {
            WriteResponse::Busy { .. } => {
                "the target kept answering 409 Conflict: it still works on an \
                                   earlier request with the same `Idempotency-Key`"
                    .into()
            }
            _ => "the target kept answering 412 Precondition Failed: the record keeps changing, \
                  or its reads are stale (set `reads_late`), or the target cannot compare its \
                  own `ETag`s (set `precondition: ignore_etags`)"
                .into(),
        });
        Ok(())
    }

    /// The open fields of some records, by place among them. Notes what is written and what others
    /// have changed.
    fn open(&self, chunk: &Chunk<'_>, tally: &mut Tally) -> Vec<(usize, RemainingWrite)> {
        let mut open = Vec::with_capacity(chunk.records.len());
        for (at, (record, seen)) in chunk.records.iter().zip(&chunk.seen).enumerate() {
            let place = chunk.first + at;
            if tally.is_written(place) {
                continue;
            }
            if tally.is_unverified(place) {
                verify(record, seen, place, tally);
                continue;
            }
            let mut remaining = RemainingWrite::of(record, &seen.current, true);
            let mut differing = std::mem::take(&mut remaining.differing);
            if !seen.current.found {
                if !self.leaves {
                    tally.not_found(place, &record.id, &seen.answered_as);
                    continue;
                }
                remaining.open.0.clear();
                differing = record.set.0.keys().cloned().collect();
            }
            let is_whole = differing.is_empty();
            let is_changed = differing.len() == record.set.0.len();
            tally.differs(place, &record.id, differing);
            if !is_whole && !self.leaves {
                // The rest of it is not what was approved.
                tally.set(place, State::Changed);
                tally.because(|| "somebody changed a record meanwhile".into());
            } else if !remaining.open.0.is_empty() {
                tally.set(place, State::NotWritten);
                open.push((at, remaining));
            } else {
                tally.set(place, if is_changed { State::Changed } else { State::Written });
            }
        }
        open
    }

    /// Makes one request for the open fields of some records.
    async fn send(
        &self,
        chunk: &Chunk<'_>,
        open: &[(usize, RemainingWrite)],
        version: Option<&str>,
        tries: u32,
    ) -> Result<WriteResponse, Stopped> {
        let RestContext { client, secrets, target, namespace, intent, .. } = self.reading.place;
        let honours_key = target.write.honours_idempotency_key;
        // A record is sent completely, so that a target that replaces it drops nothing.
        let set = |at: usize, left: &'_ RemainingWrite| match self.leaves {
            true => {
                let resent = chunk.seen[at].current.resent.0.clone();
                Fields(resent.into_iter().chain(left.open.0.clone()).collect())
            }
            false => chunk.records[at].set.clone(),
        };
        let sets: Vec<(&str, Fields)> =
            open.iter().map(|(at, left)| (&*chunk.records[*at].id, set(*at, left))).collect();
        let named: Vec<_> = sets.iter().map(|(id, set)| (*id, set)).collect();
        let context = self.reading.context(&named, target.written_at_a_time);
        let rendered = Rendered::of("write", &target.write, &context).map_err(Stopped::ForGood)?;
        let key = honours_key.then(|| key_of(intent, chunk.first + open[0].0, &named, self.leaves));
        let mut own = own_headers(intent, self.order.fence, key);
        own.extend(version.map(|version| ("If-Match".into(), version.into())));
        let mut redactor = Redactor::new();
        self.steps.wait_for_the_lead().await;
        let retries = Some((self.retries, self.steps as &dyn CallGuard));
        let way = Transport { client, secrets, namespace, retries, keeps: ANSWER_BYTES_MAX };
        match rendered.send(&own, &way, &mut redactor).await {
            Ok(answer) => {
                let is_retried = answer.status == TOO_MANY;
                if let Some((why, retry_after)) =
                    answer::throttled(&answer, &target.write, is_retried, PAUSE_MAX)
                {
                    return Err(Stopped::OverQuota(why, retry_after));
                }
                if answer.status == PRECONDITION_FAILED && version.is_some() {
                    return Ok(WriteResponse::Changed);
                }
                let sent: Vec<&str> = named.iter().map(|(id, _)| *id).collect();
                Ok(self.heard(&answer, &redactor, tries, &sent))
            }
            Err(Unanswered::Secret(error)) => {
                tracing::warn!(%intent, %error, "secret unavailable");
                Err(Stopped::NoSecret(error.code().into()))
            }
            Err(Unanswered::Unfit(why)) => Err(Stopped::ForGood(redactor.text(&why))),
            Err(Unanswered::Send(error)) => {
                // Hosts and addresses are for this log alone: what is kept is shown to agents.
                let why = short(redactor.text(&error.public()));
                let shown = redactor.text(&error.to_string());
                tracing::info!(%intent, record = chunk.first + 1, error = shown, "request failed");
                match error {
                    SendError::Lost(_) => Ok(WriteResponse::Lost(why)),
                    SendError::NotSent(NotSent::Cancelled) => Err(Stopped::Cancelled(why)),
                    SendError::NotConnected { .. } => Err(Stopped::ForNow(why)),
                    SendError::NotSent(_) => Err(Stopped::ForGood(why)),
                }
            }
        }
    }

    /// What an answer means. One of a proxy in between (5xx) proves nothing.
    fn heard(
        &self,
        answer: &OutboundAnswer,
        redactor: &Redactor,
        tries: u32,
        sent: &[&str],
    ) -> WriteResponse {
        let honours_key = self.target.write.honours_idempotency_key;
        match answer.status {
            // Of several records the target's current values prove more.
            200..=299 if self.at_a_time() > 1 => {
                let results = self.target.results.as_ref().zip(answer::json(answer));
                let refused = results.and_then(|(results, body)| refused(results, &body, sent));
                let of = |(place, words): (usize, Value)| {
                    let words = redactor.json(words);
                    (place, json!({ "http_status": answer.status, "body": words }))
                };
                let refused = refused.unwrap_or_default().into_iter().map(of).collect();
                WriteResponse::Taken { shown: None, refused }
            }
            200..=299 => match denial(answer, &self.target.write.success, None) {
                None => {
                    // What a record holds is kept for a rollback.
                    let shown = answer::json(answer).filter(|_| !holds_secret(answer, redactor));
                    WriteResponse::Taken { shown, refused: Vec::new() }
                }
                Some(why) => WriteResponse::Lost(short(
                    redactor
                        .text(&format!("the target answered {}, but {why}", answer.status_line())),
                )),
            },
            status if status == TOO_MANY || (status == CONFLICT && honours_key) => {
                let pause = pause_after(answer, self.retries.first_pause, tries);
                WriteResponse::Busy { pause, is_conflict: status == CONFLICT }
            }
            status @ 400..=499 => {
                WriteResponse::Refused { status, answer: shown(answer, redactor) }
            }
            _ => WriteResponse::Lost(format!(
                "the target answered {}, which does not say whether it was done",
                answer.status_line()
            )),
        }
    }
}

/// The key of a request: the same for the same request, and for no other one.
fn key_of(intent: IntentId, first: usize, named: &[(&str, &Fields)], leaves: bool) -> String {
    let place = first + 1;
    if named.len() == 1 && !leaves {
        return format!("{intent}:{place}");
    }
    // Which records are left, and which of their fields, differs after each claim.
    let texts: Vec<String> =
        named.iter().map(|(id, set)| format!("{id}\n{}", set.text())).collect();
    let parts: Vec<&[u8]> = texts.iter().map(String::as_bytes).collect();
    format!("{intent}:{place}:{}", types::hex(&types::Digest::of_parts(&parts).0[..8]))
}

pub(super) fn of_fault(fault: Fault) -> Stopped {
    match fault {
        Fault::Refused(refused) => Stopped::ForGood(refused.why),
        Fault::NotReady { why } => Stopped::Cancelled(why),
        Fault::NoSecret { why } => Stopped::NoSecret(why),
        Fault::OverQuota { why, retry_after } => Stopped::OverQuota(why, retry_after),
        Fault::Later { why } | Fault::Down { why } | Fault::Doubt { why } => Stopped::ForNow(why),
    }
}

//! Finding out the outcome of a write: by its answer, and by the target's values afterwards.

use std::time::Duration;

use gate::rollbacks::Hints;
use parking_lot::Mutex;
use serde_json::json;
use tokio::time::{Instant, sleep};
use types::limits::REST_TRIES_MAX;

use super::call::{Chunk, OF_ALL, Writing, of_fault};
use super::current::{lacks_fields, reactions, unrestored};
use super::reading::FetchedRecord;
use super::remaining::{RemainingWrite, WriteDeviation};
use super::sending::WriteResponse;
use super::tally::{State, Stopped, Tally};
use crate::connectors::records::{Current, Fields, Record, shown as shown_id};
use crate::connectors::retry::pause;
use crate::connectors::short;

impl Writing<'_> {
    /// Finds out the outcome of a write that was sent.
    pub(super) async fn settle(
        &self,
        mut chunk: Chunk<'_>,
        sent: &[(usize, RemainingWrite)],
        mut heard: WriteResponse,
        shared: &Mutex<Tally>,
    ) -> Result<(), Stopped> {
        let is_taken = matches!(heard, WriteResponse::Taken { .. });
        let mut places = unsettled(&chunk, sent, &mut heard, &mut shared.lock());
        if places.is_empty() {
            return Ok(());
        }
        let looks = if is_taken { REST_TRIES_MAX } else { 1 };
        let late = Duration::from_millis(u64::from(self.target.reads_late_ms));
        let shows_by = Instant::now() + late;
        let before = chunk.seen.clone();
        let mut shown = match &heard {
            WriteResponse::Taken { shown: Some(shown), .. } if places.len() == 1 => {
                self.shown(&chunk.records[places[0]], &before[places[0]].current, shown)
            }
            _ => None,
        };
        let has_shown = shown.is_some();
        for tries in 0.. {
            let is_answer = shown.is_some();
            match shown.take() {
                Some(current) => chunk.seen[places[0]].current = current,
                None => {
                    if tries > u32::from(has_shown) {
                        let left = shows_by.saturating_duration_since(Instant::now());
                        let pause = pause(self.retries.first_pause, tries);
                        sleep(if left.is_zero() { pause } else { pause.clamp(left / 8, left) })
                            .await;
                    }
                    // What was sent is settled, also once nothing more is to be written.
                    let look = self.reading.look_with(chunk.records, self.retries, &|| true);
                    chunk.seen = look.await.map_err(of_fault).inspect_err(|stopped| {
                        if is_taken && stopped.passes() {
                            places.iter().for_each(|at| shared.lock().unverified(chunk.first + at));
                        }
                    })?;
                    if let Some(why) = chunk.seen.iter().find_map(|seen| seen.unreadable.clone()) {
                        shared.lock().because(|| why);
                        return Ok(());
                    }
                }
            }
            let tally = &mut *shared.lock();
            places.retain(|at| {
                let (record, now) = (&chunk.records[*at], &chunk.seen[*at].current);
                let is_written = if is_taken {
                    let set = self.set_of(record, sent, *at);
                    let made = WriteDeviation::of(set, &before[*at].current, now);
                    // Both the answer and a read show that a part of it is unchanged.
                    let is_sure = has_shown && !is_answer && Instant::now() >= shows_by;
                    let is_whole = made.ignored.is_empty();
                    let is_written = is_whole || is_sure && made.ignored.len() < set.0.len();
                    if is_written {
                        tally.made(record, &made);
                    }
                    if is_written && !is_whole {
                        tally.because(|| ignored(record, &made.ignored));
                    }
                    is_written
                } else {
                    let now = RemainingWrite::of_fields(record, now, true);
                    now.open.0.is_empty() && now.differing.is_empty()
                };
                if is_written {
                    tally.touched();
                    tally.set(chunk.first + at, State::Written);
                    self.measure(record, &before[*at].current, now, tally);
                }
                !is_written
            });
            if places.is_empty() {
                return Ok(());
            }
            if Instant::now() < shows_by {
                continue;
            }
            if is_taken && has_shown && !is_answer {
                let record = &chunk.records[places[0]];
                tally.set(chunk.first + places[0], State::Refused);
                let why = ignored(record, self.set_of(record, sent, places[0]).0.keys());
                tally.answered(chunk.first + places[0], &json!({ "error": why }));
                tally.because(|| why);
                return Ok(());
            }
            if tries + 1 >= looks {
                break;
            }
        }
        let mut tally = shared.lock();
        match heard {
            WriteResponse::Refused { status, answer } => {
                places.iter().for_each(|at| tally.set(chunk.first + at, State::Refused));
                tally.answered(chunk.first + places[0], &answer);
                let why = format!("the target refused a write with {status}");
                if OF_ALL.contains(&status) {
                    return Err(Stopped::ForGood(why));
                }
                tally.because(|| why);
                Ok(())
            }
            WriteResponse::Lost(why) => Err(Stopped::ForNow(why)),
            WriteResponse::Taken { .. } | WriteResponse::Changed | WriteResponse::Busy { .. } => {
                let (at, record) = (places[0], &chunk.records[places[0]]);
                let (set, now) = (self.set_of(record, sent, at), &chunk.seen[at].current);
                let unchanged = WriteDeviation::of(set, &before[at].current, now).ignored;
                tally.because(|| not_shown(record, &unchanged));
                Ok(())
            }
        }
    }

    /// The record in the answer to its write, unless only a read can tell what has become of it.
    fn shown(
        &self,
        record: &Record,
        before: &Current,
        answer: &serde_json::Value,
    ) -> Option<Current> {
        let mut shown = self.reading.shown_in(record, answer)?;
        let is_watched = Hints::needs_resending(self.target) || record.hints().reactions.is_some();
        if is_watched && lacks_fields(before, &shown) {
            return None;
        }
        // An answer may have other fields than a read.
        let known = before.others.iter().map(|(name, value)| {
            (name.clone(), shown.others.swap_remove(name).unwrap_or_else(|| value.clone()))
        });
        let mut others: serde_json::Map<_, _> = known.collect();
        if Hints::needs_resending(self.target) {
            others.append(&mut shown.others);
        }
        Some(Current { others, ..shown })
    }

    /// Notes what a write has done to the other fields of a record.
    fn measure(&self, record: &Record, before: &Current, now: &Current, tally: &mut Tally) {
        tally.images.extend(reactions(self.target, before, now).filter(|_| now.found));
        for field in unrestored(record, before, now) {
            tally.unrestored.add(&record.id, &field);
        }
    }

    /// What was sent of a record: where others' changes are left, only the rest of it.
    fn set_of<'f>(
        &self,
        record: &'f Record,
        sent: &'f [(usize, RemainingWrite)],
        at: usize,
    ) -> &'f Fields {
        let open = sent.iter().find(|(place, _)| *place == at).map(|(_, left)| &left.open);
        open.filter(|_| self.leaves).unwrap_or(&record.set)
    }
}

/// Notes that a write was sent, and the records that its answer refuses. Returns the places of the
/// others in their chunk.
fn unsettled(
    chunk: &Chunk<'_>,
    sent: &[(usize, RemainingWrite)],
    heard: &mut WriteResponse,
    tally: &mut Tally,
) -> Vec<usize> {
    let mut places: Vec<usize> = sent.iter().map(|(at, _)| *at).collect();
    if !matches!(heard, WriteResponse::Refused { .. }) {
        tally.touched();
    }
    // The target's values prove more than its status; until they are read the outcome is unknown.
    // It may show an accepted write only after a while.
    places.iter().for_each(|at| tally.set(chunk.first + at, State::InDoubt));
    if let WriteResponse::Taken { refused, .. } = heard {
        for (nth, words) in refused.drain(..) {
            let at = sent[nth].0;
            places.retain(|place| *place != at);
            tally.set(chunk.first + at, State::Refused);
            tally.answered(chunk.first + at, &words);
            let id = shown_id(&chunk.records[at].id);
            tally.because(|| format!("the target refused {id}: {}", words["body"]));
        }
    }
    places
}

/// Settles a write that an earlier claim got acknowledged and could not read back. It is never sent
/// again; other values than its own may be the target's conversion, or a later change by others.
pub(super) fn verify(record: &Record, seen: &FetchedRecord, place: usize, tally: &mut Tally) {
    let now = RemainingWrite::of_fields(record, &seen.current, true);
    let other: Vec<String> = now.open.0.into_keys().chain(now.differing).collect();
    if other.is_empty() {
        tally.set(place, State::Written);
    } else {
        let (id, fields) = (shown_id(&record.id), named(&other));
        tally.because(|| {
            format!("the target accepted the write of {id}, and has other values of {fields}")
        });
    }
}

fn ignored<'a>(record: &Record, fields: impl IntoIterator<Item = &'a String>) -> String {
    let id = shown_id(&record.id);
    short(format!("the target accepted the write of {id} and ignored {}", named(fields)))
}

fn not_shown(record: &Record, fields: &[String]) -> String {
    let id = shown_id(&record.id);
    short(format!(
        "the target accepted the write of {id}, and does not show the new values of {}; if its \
         reads are late, `reads_late` tells the gate how long to wait",
        named(fields)
    ))
}

fn named<'a>(fields: impl IntoIterator<Item = &'a String>) -> String {
    let fields: Vec<String> = fields.into_iter().map(|field| format!("`{field}`")).collect();
    fields.join(", ")
}

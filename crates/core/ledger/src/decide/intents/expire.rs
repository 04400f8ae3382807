//! Expiry: a tick processes what is due, in order, with a limit on the rows of the schedule and on
//! all rows that it touches.
//!
//! Every command compares log time with deadlines itself; the tick only records what has expired,
//! and deletes expired rows. A time-out never approves anything.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use types::codec::decode;
use types::limits::{LINK_KEPT_MS, REDACTION_ROWS_MAX, TICK_ROWS_MAX, TICK_WORK_MAX};
use types::{
    DeliveryId, Digest, ExecutionId, FreezeId, IntentId, LogTime, NamespaceId, Notice, Phase, Stamp,
};

use crate::decide::cluster::namespaces;
use crate::decide::execution::{orders, workers};
use crate::decide::freezes;
use crate::decide::intents::expired::expired;
use crate::decide::outward::deliveries;
use crate::decide::people::escalation;
use crate::decide::retention::{prune, redact};
use crate::decide::sameness::repeats;
use crate::decide::transition::Transition;
use crate::forms::intents::{LinkRow, OpenEvent};
use crate::forms::outward::OutwardEvent;
use crate::forms::rules::RulesEvent;
use crate::forms::runs::run_key;
use crate::forms::sameness::{IdempotencyKeyRow, ReplyRow, RequestKeyRow, WindowRow};
use crate::forms::table::due::{DueKind, changed_mark};
use crate::forms::{Effect, Event, Fault, Reply, Stop, elsewhere, table};
use crate::query::sameness::windows::{self, is_open, window};
use crate::query::sameness::{keys, rejections};
use crate::query::{Direction, Read, outward, runs, state};

/// Answers that are kept longer are due at whole seconds, so that they share rows of the schedule.
const DUE_AGAIN_GRID_MS: u64 = 1_000;

/// The times at which rows with a removal have changed.
struct Marks {
    /// Those among the rows of this tick.
    found: BTreeSet<Vec<u8>>,
    /// The time at which the tick stopped reading the schedule, perhaps before a mark.
    unknown_at: Option<LogTime>,
}

/// One thing on the schedule whose time has come.
#[derive(Clone, Copy)]
struct Due<'s> {
    at: LogTime,
    namespace: NamespaceId,
    kind: DueKind,
    subject: &'s [u8],
}

/// Processes what is due.
///
/// # Errors
/// Faults only.
pub(crate) fn tick(ledger: &impl Read, stamp: Stamp) -> Result<Transition, Stop> {
    let (from, to) = table::due_range(state::swept_to(ledger)?, stamp.time);
    let (mut due, mut subjects, mut more) = (Vec::new(), 0_usize, false);
    ledger.scan(&from, &to, Direction::Ascending, &mut |key, row| {
        more = subjects >= TICK_ROWS_MAX;
        if !more {
            subjects = subjects.saturating_add(count(key, row));
            due.push((key.to_vec(), row.to_vec()));
        }
        state::go_on(!more)
    })?;
    let mut done = Transition::reply(Reply::Done);
    let (mut work, mut last) = (0_usize, LogTime::default());
    let marks = Marks::new(&due, more);
    for (key, row) in due {
        if work >= TICK_WORK_MAX {
            more = true;
            break;
        }
        last = table::parse_due(&key).map_or(last, |(at, ..)| at);
        more |= work_off(ledger, stamp.time, &marks, key, &row, &mut work, &mut done)?;
    }
    done.reply = Reply::Ticked { more };
    let up_to = if more { last } else { stamp.time };
    done.events.push(Event::SweptTo { time: up_to });
    Ok(done)
}

/// How many subjects a row of the schedule names.
fn count(key: &[u8], row: &[u8]) -> usize {
    table::parse_due(key).map_or(1, |(.., kind)| row.len() / kind.subject_bytes())
}

/// Processes one row, until enough rows were touched, windows among them. Returns whether something
/// is left of it.
fn work_off(
    ledger: &impl Read,
    now: LogTime,
    marks: &Marks,
    due: Vec<u8>,
    subjects: &[u8],
    work: &mut usize,
    done: &mut Transition,
) -> Result<bool, Fault> {
    let (at, namespace, kind) =
        table::parse_due(&due).ok_or_else(|| Fault("a due row without a known form".into()))?;
    let (mut left, mut rows) = (subjects, Vec::new());
    *work = work.saturating_add(1);
    if state::is_removed(ledger, namespace)? {
        // Its removal deletes all of its rows.
        left = &[];
    }
    let is_removal = matches!(kind, DueKind::WindowRemoval | DueKind::KeyRemoval);
    let has_changed = is_removal && marks.contains(ledger, at, namespace)?;
    while !left.is_empty() && *work < TICK_WORK_MAX {
        let (subject, rest) = left.split_at(kind.subject_bytes().min(left.len()));
        let one = Due { at, namespace, kind, subject };
        let (row, windows) = if has_changed && !is_still_due(ledger, one)? {
            (None, 0)
        } else {
            end_of(ledger, now, one, done)?
        };
        rows.extend(row);
        *work = work.saturating_add(1).saturating_add(windows);
        left = rest;
    }
    done.events.push(Event::Swept { due, rows, left: left.to_vec() });
    Ok(!left.is_empty())
}

impl Marks {
    fn new(due: &[(Vec<u8>, Vec<u8>)], is_cut_short: bool) -> Self {
        let keys = || due.iter().map(|(key, _)| key);
        let is_mark =
            |key: &&Vec<u8>| matches!(table::parse_due(key), Some((.., DueKind::Changed)));
        let last = keys().next_back().and_then(|key| table::parse_due(key));
        let unknown_at = last.filter(|_| is_cut_short).map(|(at, ..)| at);
        Self { found: keys().filter(is_mark).cloned().collect(), unknown_at }
    }

    fn contains(
        &self,
        ledger: &impl Read,
        at: LogTime,
        namespace: NamespaceId,
    ) -> Result<bool, Fault> {
        let mark = changed_mark(at, namespace);
        Ok(self.found.contains(&mark)
            || (self.unknown_at == Some(at) && ledger.get(&mark)?.is_some()))
    }
}

/// Whether the row that a removal names still states its time.
fn is_still_due(ledger: &impl Read, due: Due<'_>) -> Result<bool, Fault> {
    let Due { at, namespace, kind, subject } = due;
    let removed_at = if kind == DueKind::WindowRemoval {
        window(ledger, namespace, &digest(subject))?.and_then(|row| row.removed_at)
    } else {
        keys::stored_row(ledger, namespace, &digest(subject))?.and_then(|row| row.removed_at)
    };
    Ok(removed_at == Some(at))
}

/// Ends what is due: returns the row to delete, and how many windows that touches.
fn end_of(
    ledger: &impl Read,
    now: LogTime,
    due: Due<'_>,
    done: &mut Transition,
) -> Result<(Option<Vec<u8>>, usize), Fault> {
    let Due { at, namespace, kind, subject } = due;
    let number = || table::last_u64(subject).unwrap_or_default();
    let row = match kind {
        DueKind::IntentExpiry => {
            let id = IntentId(number());
            return Ok((None, expire_intent(ledger, namespace, id, now, done)?));
        }
        DueKind::OrderEnd => {
            let id = ExecutionId(number());
            return Ok((None, orders::order_over(ledger, namespace, id, at, now, done)?));
        }
        DueKind::Words => {
            done.events.push(redact::continued(namespace, subject));
            return Ok((None, REDACTION_ROWS_MAX));
        }
        DueKind::Pruning => {
            return Ok((None, prune::look(ledger, namespace, number(), now, done)?));
        }
        DueKind::NamespaceEnd | DueKind::NamespaceRows => {
            return Ok((None, namespaces::due(kind, number(), done)?));
        }
        DueKind::Account | DueKind::AccountValue => {
            done.events.push(account_due(namespace, kind, digest(subject)));
            return Ok((None, 1));
        }
        DueKind::Expiring => {
            remind(ledger, namespace, IntentId(number()), now, done)?;
            None
        }
        DueKind::Escalation => {
            done.events.extend(escalation::due(ledger, namespace, IntentId(number()), at, now)?);
            None
        }
        DueKind::DelegationStart => None,
        DueKind::Rejection => {
            done.events.extend(rejections::forget(ledger, namespace, IntentId(number()))?);
            None
        }
        DueKind::FreezeEnd => {
            freezes::over(ledger, namespace, FreezeId(number()), now, done)?;
            None
        }
        DueKind::DeliveryEnd => deliveries::over(ledger, namespace, DeliveryId(number()), now)?,
        DueKind::WindowEnd => over(ledger, window_key(namespace, subject), |bytes| {
            let row: WindowRow = decode(bytes, "window")?;
            Ok(row.removed_at.is_none() && !is_open(&row, now))
        })?,
        DueKind::WindowRemoval => Some(window_key(namespace, subject)),
        DueKind::KeyRemoval => {
            let (key, until) =
                (digest(subject), keys::needed_until(ledger, now, namespace, IntentId(number()))?);
            if now < until {
                done.events.push(kept_longer(namespace, DueKind::RequestKey, &key.0, until));
            }
            (now >= until).then(|| table::request_key(namespace, &key))
        }
        DueKind::EarlyClaims => {
            done.events.extend(workers::check_early_claims(ledger, at, now)?);
            None
        }
        DueKind::RunEnd => match runs::stored(ledger, namespace, &digest(subject))? {
            Some(row) if now < row.kept_until => {
                done.events.push(kept_longer(namespace, kind, subject, row.kept_until));
                None
            }
            row => row.map(|_| run_key(namespace, &digest(subject))),
        },
        DueKind::Changed => None,
        DueKind::Reply => over(ledger, reply_key(subject), |bytes| {
            Ok(now >= decode::<ReplyRow>(bytes, "kept reply")?.kept_until)
        })?,
        DueKind::RequestKey | DueKind::FirstAnswer | DueKind::IdempotencyKey => {
            answer_over(ledger, now, due, done)?
        }
        DueKind::NonceEnd => over(ledger, table::used_nonce(&digest(subject)), |bytes| {
            Ok(now >= decode::<LogTime>(bytes, "used nonce")?)
        })?,
        DueKind::LinkEnd => over(ledger, table::link(&digest(subject)), |bytes| {
            let ends_at = decode::<LinkRow>(bytes, "approval link")?.expires_at;
            Ok(now >= ends_at.plus_ms(LINK_KEPT_MS))
        })?,
    };
    Ok((row, 0))
}

fn account_due(namespace: NamespaceId, kind: DueKind, subject: Digest) -> Event {
    let due = if kind == DueKind::Account { RulesEvent::AccountDue } else { RulesEvent::ValueDue };
    elsewhere(namespace, Event::Rules(due(subject).into()))
}

/// The key of a kept answer that is not needed any more. One that its intent keeps is due again.
fn answer_over(
    ledger: &impl Read,
    now: LogTime,
    due: Due<'_>,
    done: &mut Transition,
) -> Result<Option<Vec<u8>>, Fault> {
    let Due { namespace, kind, subject, .. } = due;
    let intent = IntentId(table::last_u64(subject).unwrap_or_default());
    let key = match kind {
        DueKind::FirstAnswer => table::first_answer(namespace, intent),
        DueKind::IdempotencyKey => table::idempotency_key(namespace, &digest(subject)),
        _ => table::request_key(namespace, &digest(subject)),
    };
    let Some(bytes) = ledger.get(&key)? else { return Ok(None) };
    let until = if kind == DueKind::FirstAnswer {
        keys::needed_until(ledger, now, namespace, intent)?
    } else if kind == DueKind::IdempotencyKey {
        let row: IdempotencyKeyRow = decode(&bytes, "idempotency key")?;
        if now < row.bound_until {
            return Ok(None);
        }
        let Some(window_ms) = row.window_ms else { return Ok(Some(key)) };
        // The namespace may be in the middle of its removal.
        let head = state::head(ledger, namespace, row.first)?;
        head.map_or(now, |head| repeats::kept_until(&head, window_ms, now))
    } else {
        let row: RequestKeyRow = decode(&bytes, "request key")?;
        if now < row.kept_until || row.removed_at.is_some() {
            // The key was used again, and is on the schedule for that.
            return Ok(None);
        }
        keys::kept_until(ledger, now, namespace, &row)?
    };
    if now >= until {
        return Ok(Some(key));
    }
    done.events.push(kept_longer(namespace, kind, subject, until));
    Ok(None)
}

fn kept_longer(namespace: NamespaceId, kind: DueKind, subject: &[u8], until: LogTime) -> Event {
    let until = LogTime(until.0.checked_next_multiple_of(DUE_AGAIN_GRID_MS).unwrap_or(until.0));
    let event = OpenEvent::KeptLonger { kind, subject: subject.to_vec(), until };
    elsewhere(namespace, Event::Open(event))
}

/// The key, if its row exists and has expired.
fn over(
    ledger: &impl Read,
    key: Vec<u8>,
    is_over: impl Fn(&[u8]) -> Result<bool, Fault>,
) -> Result<Option<Vec<u8>>, Fault> {
    match ledger.get(&key)? {
        Some(bytes) if is_over(&bytes)? => Ok(Some(key)),
        _ => Ok(None),
    }
}

fn digest(subject: &[u8]) -> Digest {
    Digest(subject.first_chunk().copied().unwrap_or_default())
}

fn window_key(namespace: NamespaceId, subject: &[u8]) -> Vec<u8> {
    table::window(namespace, &digest(subject))
}

fn reply_key(subject: &[u8]) -> Vec<u8> {
    table::reply(&subject.try_into().unwrap_or([0; 16]))
}

fn expire_intent(
    ledger: &impl Read,
    namespace: NamespaceId,
    id: IntentId,
    now: LogTime,
    done: &mut Transition,
) -> Result<usize, Fault> {
    let Some(head) = state::head(ledger, namespace, id)? else { return Ok(0) };
    let waits = matches!(head.phase, Phase::Held | Phase::Allowed);
    if !waits || now < head.expires_at {
        return Ok(0);
    }
    done.events.push(expired(namespace, &head, now));
    done.effects.push(Effect::PhaseChanged(id));
    windows::windows_of(ledger, namespace, &head)
}

/// Sends reminders of an undecided intent that expires soon.
fn remind(
    ledger: &impl Read,
    namespace: NamespaceId,
    id: IntentId,
    now: LogTime,
    done: &mut Transition,
) -> Result<(), Fault> {
    let Some(head) = state::head(ledger, namespace, id)? else { return Ok(()) };
    let waits = head.phase == Phase::Held && now < head.expires_at;
    if waits && !outward::listening(ledger, namespace, &head, Notice::Expiring)?.is_empty() {
        let event = alloc::boxed::Box::new(Event::Outward(OutwardEvent::Expiring { intent: id }));
        done.events.push(Event::Elsewhere { namespace, event });
    }
    Ok(())
}

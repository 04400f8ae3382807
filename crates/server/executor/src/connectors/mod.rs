//! Connectors: one file for each kind of destination, behind one trait.
//!
//! Invariant: only [`of`] and [`check`] distinguish kinds.

pub mod postgres;
pub mod records;

pub(crate) mod answer;
pub(crate) mod measurement;
pub(crate) mod request;
pub(crate) mod retry;
pub(crate) mod transport;
pub(crate) mod url;

mod batch;
mod http;
mod rest;
mod smtp;
mod worker;

use std::future;
use std::time::Duration;

use futures::future::BoxFuture;
use ledger::forms::previews::TargetRows;
use outbound::{SecretError, Secrets};
use serde_json::Value;
use templates::data::TemplateData;
use types::{Destination, Effect, IntentId, LogIndex, limits};

use crate::connectors::measurement::EffectStore;
use crate::connectors::records::{Current, Fault, Fields, Record, refused};
use crate::connectors::retry::CallGuard;
use crate::context::Context;
use crate::expected::Expected;
use crate::slots::Slots;

/// What the gate does with one kind of destination; implemented for what a document says of it.
///
/// Restoring previous values is not an operation of its own: a rollback is an ordinary write whose
/// records say in `before` what they expect. [`Self::execute`] gets it with [`Expected::OwnWords`],
/// and leaves alone what somebody has changed since.
pub trait Connector: Sync {
    /// Checks the document as far as possible without an intent. By default there is nothing that
    /// its parser has not checked.
    ///
    /// # Errors
    /// Which part is wrong, and how; it begins with the field.
    fn check(&self) -> Result<(), String> {
        Ok(())
    }

    /// Checks whether its secrets may go to the hosts that it names.
    ///
    /// # Errors
    /// Which one may not.
    fn check_secrets(&self, secrets: &Secrets) -> Result<(), String>;

    /// Whether every secret is available on this node now; nothing is sent. The error says which
    /// one is not, and why.
    fn ready<'a>(
        &'a self,
        namespace: &'a str,
        secrets: &'a Secrets,
    ) -> BoxFuture<'a, Result<(), SecretError>>;

    /// Starts to read what these records of an intent would change. The error is never a doubt. By
    /// default a target has no rows.
    fn preview<'a>(
        &'a self,
        _context: &'a Context,
        _reader: Reader<'a>,
        _records: &'a [Record],
    ) -> BoxFuture<'a, Result<Box<dyn Rows + 'a>, Fault>> {
        // The document changed: there is nothing to read any more.
        Box::pin(future::ready(Err(refused("its destination has no rows any more"))))
    }

    /// Counts the rows that an intent's SQL statement would affect, and reads a sample; `measured`
    /// is from an earlier [`Outcome::OverCeiling`]. `None` unless the target takes statements.
    fn preview_statement<'a>(
        &'a self,
        _context: &'a Context,
        (_namespace, _material): (&'a str, &'a TemplateData),
        _measured: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Option<TargetRows>, Fault>> {
        Box::pin(future::ready(Ok(None)))
    }

    /// Makes one attempt, if it is still wanted right before it is written.
    fn execute<'a>(
        &'a self,
        context: &'a Context,
        order: &'a Order<'a>,
        wanted: &'a dyn CallGuard,
    ) -> BoxFuture<'a, Outcome>;

    /// Finds out the outcome of earlier attempts, or makes them impossible, after this one has
    /// failed without effect, for this reason and with this answer. By default the target keeps
    /// nothing that would tell, and the doubt remains.
    fn probe<'a>(
        &'a self,
        _context: &'a Context,
        _order: &'a Order<'a>,
        (why, answer): (String, Option<Value>),
    ) -> BoxFuture<'a, Outcome> {
        Box::pin(future::ready(Outcome::Failed { effect: Effect::None, why, answer }))
    }
}

/// For whom records are read.
#[derive(Clone, Copy)]
pub struct Reader<'a> {
    /// Whose secrets may be used.
    pub namespace: &'a str,
    /// The intent that the records are read for.
    pub intent: IntentId,
    /// What templates are filled from.
    pub material: &'a TemplateData,
    /// Those of the destination. The reader has taken one, and may borrow others.
    pub slots: &'a Slots,
}

/// What a target holds now, read for one intent.
pub trait Rows: Send + Sync {
    /// The current values of some records, in their order. The error is never a doubt.
    fn of<'a>(&'a self, records: &'a [Record]) -> BoxFuture<'a, Result<Vec<Current>, Fault>>;

    /// The same for the last records, after which nothing more may be read.
    fn of_last<'a>(&'a self, records: &'a [Record]) -> BoxFuture<'a, Result<Vec<Current>, Fault>> {
        self.of(records)
    }

    /// Some fields of the records with these ids, in their order; `None` for a missing record. A
    /// field that the target does not have is left out. Nothing more may be read afterwards.
    fn fields<'a>(
        &'a self,
        ids: &'a [String],
        names: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<Option<Fields>>, Fault>>;
}

/// The connector of a destination. A new kind is a file of its own and a line here.
#[must_use]
pub fn of(connector: &types::Connector) -> &dyn Connector {
    match connector {
        types::Connector::Worker => &worker::Worker,
        types::Connector::Http(target) => &**target,
        types::Connector::Postgres(target) => &**target,
        types::Connector::Rest(target) => &**target,
        types::Connector::Smtp(target) => &**target,
    }
}

/// Checks the templates of a destination as far as possible without an intent.
///
/// # Errors
/// Which part is wrong, and how; it begins with the field.
pub fn check(destination: &Destination) -> Result<(), String> {
    match &destination.connector {
        types::Connector::Http(target) if destination.read_only => request::check_read_only(target),
        connector => of(connector).check(),
    }
}

/// The outcome of a call. No text and no answer in it holds a secret.
#[derive(Debug, Clone, PartialEq)]
pub enum Outcome {
    /// The target says it is done.
    Succeeded {
        /// Of the answer; 0 where the target has none.
        status: u16,
        /// What the target answered.
        answer: Value,
    },
    /// It was not done.
    Failed {
        /// What is known to have happened nevertheless.
        effect: Effect,
        /// What went wrong.
        why: String,
        /// What the target answered, if it did.
        answer: Option<Value>,
    },
    /// No connection was established in time, or the target had none: nothing was done.
    Unreachable {
        /// What went wrong.
        why: String,
        /// What the target answered, or a report where there were several things to do.
        answer: Option<Value>,
    },
    /// It was not done, by this attempt or any before it, and none of them can do it any more. Only
    /// a target that records what was carried out makes that certain.
    RuledOut {
        /// What went wrong last.
        why: String,
        /// What the target answered, if it did.
        answer: Option<Value>,
    },
    /// The target no longer holds what was read before the decision: nothing was done.
    Drifted {
        /// What differs.
        why: String,
    },
    /// A statement affected more or other rows than were approved, and was rolled back.
    OverCeiling {
        /// In which table, and by how much.
        why: String,
        /// The affected rows by table.
        measured: Value,
    },
    /// It is unknown whether it was done.
    Doubt {
        /// What is missing to know.
        why: String,
        /// What the target answered, if it did.
        answer: Option<Value>,
    },
    /// This node cannot make the call now: a secret is unavailable, or the call was cancelled.
    /// Nothing was sent, so it may be made later or elsewhere.
    NotReady {
        /// What is missing.
        why: String,
    },
    /// The target accepts no calls for longer than this one can wait: its quota is exceeded, or it
    /// is a database without a primary. Nothing was done, its circuit breaker opens at once, and
    /// the intent waits.
    Unavailable {
        /// How it says so.
        why: String,
        /// Its `Retry-After`; zero if it has none.
        retry_after: Duration,
    },
    /// A list was stopped between two requests by what passes, such as a quota or a freeze. The
    /// account has every request that was sent, so the next claim writes the rest.
    Interrupted {
        /// What stopped it.
        why: String,
        /// The account of all records.
        answer: Value,
        /// As for [`Self::Unavailable`]; `None` if the target is not the cause.
        retry_after: Option<Duration>,
    },
}

/// What is carried out, and for whom.
#[derive(Clone, Copy)]
pub struct Order<'a> {
    /// Whose secrets may be used.
    pub namespace: &'a str,
    /// The intent that is carried out.
    pub intent: IntentId,
    /// The idempotency key that the target gets instead of the intent's id.
    pub derived_key: Option<&'a str>,
    /// The log index of the claim: the fencing token.
    pub fence: LogIndex,
    /// Which claim of the intent this is, from 1: one after the first follows a doubt.
    pub attempt: u32,
    /// What was approved, and what templates are filled from.
    pub material: &'a TemplateData,
    /// What the target must still hold.
    pub expected: &'a Expected,
    /// What an earlier claim reported of what it did, if there was one.
    pub account: Option<&'a str>,
    /// Where the effect of the write is kept; without a store it is not measured.
    pub effects: Option<&'a dyn EffectStore>,
    /// Those of the destination. The call has taken one, and may borrow others.
    pub slots: &'a Slots,
}

/// Carries out an order if that is still wanted right before it is written.
pub async fn call(
    connector: &dyn Connector,
    context: &Context,
    order: &Order<'_>,
    wanted: &dyn CallGuard,
) -> Outcome {
    match connector.execute(context, order, wanted).await {
        // That this attempt did nothing proves nothing of those before it.
        Outcome::Failed { effect: Effect::None, why, answer } if order.attempt > 1 => {
            connector.probe(context, order, (why, answer)).await
        }
        outcome => outcome,
    }
}

/// Nothing was done, for a reason that callers may read.
fn failed(why: String) -> Outcome {
    Outcome::Failed { effect: Effect::None, why: short(why), answer: None }
}

/// As much of a reason as is kept.
pub(crate) fn short(why: String) -> String {
    match why.char_indices().nth(limits::ERROR_CHARS_MAX) {
        Some((at, _)) => why[..at].to_owned(),
        None => why,
    }
}

/// Ascending positions as pairs of a first and a last one.
fn ranges(positions: &[usize]) -> Vec<[usize; 2]> {
    let mut ranges: Vec<[usize; 2]> = Vec::new();
    for position in positions {
        match ranges.last_mut() {
            Some([_, last]) if *last + 1 == *position => *last = *position,
            _ => ranges.push([*position; 2]),
        }
    }
    ranges
}

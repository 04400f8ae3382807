//! The outcome of each record of an intent.
//!
//! Invariant: every record is in exactly one of the lists of a report, however many there are.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use types::{Effect, limits};

use super::remaining::WriteDeviation;
use crate::connectors::records::Differences;
use crate::connectors::{Outcome, ranges, short};

/// The state of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    /// Nothing was sent for it, or what was sent was not accepted.
    NotWritten,
    /// It holds all its new values, or those that were to be written.
    Written,
    /// The target refused it.
    Refused,
    /// It has unexpected values, and was left as it is.
    Changed,
    /// A write got no answer, and the target does not show it.
    InDoubt,
}

/// Why no further record is written, as a text that callers may read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Stopped {
    /// A retry changes nothing.
    ForGood(String),
    /// The target may accept the rest later.
    ForNow(String),
    /// The target's quota is exceeded for long.
    OverQuota(String),
    /// This node may not continue, or cannot.
    Cancelled(String),
}

impl Stopped {
    fn into_why(self) -> String {
        match self {
            Self::ForGood(why)
            | Self::ForNow(why)
            | Self::OverQuota(why)
            | Self::Cancelled(why) => why,
        }
    }
}

/// All records by their places.
pub(super) struct Tally {
    states: Vec<State>,
    answers: Vec<Value>,
    why: Option<String>,
    /// A request was sent that may have changed something.
    is_touched: bool,
    /// Fields that the target ignored in records of which it wrote others.
    ignored: Differences,
    /// Values that the target converted, by record, as many as are kept.
    own: Vec<Value>,
    own_bytes: usize,
    /// Fields that others have changed, by place, with the record's id.
    differing: BTreeMap<usize, (String, Vec<String>)>,
}

/// What the overall outcome depends on.
#[derive(Debug, Clone, Copy)]
pub(super) struct Terms {
    /// A write that got no answer may be made again.
    pub(super) may_repeat: bool,
    /// What others changed was to be left: that is not a failure.
    pub(super) leaves: bool,
    /// No earlier attempt is in doubt.
    pub(super) is_first: bool,
}

impl Tally {
    pub(super) fn new(records: usize) -> Self {
        Self {
            states: vec![State::NotWritten; records],
            answers: Vec::new(),
            why: None,
            is_touched: false,
            ignored: Differences::default(),
            own: Vec::new(),
            own_bytes: 0,
            differing: BTreeMap::new(),
        }
    }

    pub(super) fn set(&mut self, place: usize, state: State) {
        self.states[place] = state;
    }

    /// These fields of a record have unexpected values.
    pub(super) fn differs(&mut self, place: usize, id: &str, fields: Vec<String>) {
        if fields.is_empty() {
            self.differing.remove(&place);
        } else {
            self.differing.insert(place, (id.to_owned(), fields));
        }
    }

    /// What the target converted in a record that it has written.
    pub(super) fn made(&mut self, id: &str, made: &WriteDeviation) {
        for field in &made.ignored {
            self.ignored.add(id, field);
        }
        let text = made.own.text();
        if !made.own.0.is_empty() && self.own_bytes + text.len() <= limits::REST_OWN_BYTES_MAX {
            self.own_bytes += text.len();
            let fields: Value = serde_json::from_str(&text).unwrap_or_default();
            self.own.push(json!({ "id": id, "fields": fields }));
        }
    }

    /// A request was sent that may have changed something.
    pub(super) fn touched(&mut self) {
        self.is_touched = true;
    }

    /// Somebody has changed a record, and none is written or may be.
    pub(super) fn is_untouched_and_changed(&self) -> bool {
        if self.is_touched {
            return false;
        }
        let harmless = |state: &State| !matches!(state, State::Refused | State::InDoubt);
        self.states.contains(&State::Changed) && self.states.iter().all(harmless)
    }

    /// An earlier claim has written it, by its own report.
    pub(super) fn is_written(&self, place: usize) -> bool {
        self.states[place] == State::Written
    }

    /// Keeps the answer of a target that refused something, of the first ones.
    pub(super) fn answered(&mut self, place: usize, answer: &Value) {
        if self.answers.len() < limits::REST_ANSWERS_MAX {
            let mut kept = json!({ "record": place + 1 });
            if let (Some(kept), Some(answer)) = (kept.as_object_mut(), answer.as_object()) {
                kept.extend(answer.clone());
            }
            self.answers.push(kept);
        }
    }

    /// The first error is the one that is reported.
    pub(super) fn because(&mut self, why: impl FnOnce() -> String) {
        self.why.get_or_insert_with(why);
    }

    fn places(&self, state: State) -> Vec<usize> {
        let of_state = |(at, found): (usize, &State)| (*found == state).then_some(at + 1);
        self.states.iter().enumerate().filter_map(of_state).collect()
    }

    /// The overall outcome.
    pub(super) fn outcome(self, stopped: Option<Stopped>, terms: Terms) -> Outcome {
        let untouched = self.is_untouched_and_changed();
        let [written, refused, changed, in_doubt, not_written] =
            [State::Written, State::Refused, State::Changed, State::InDoubt, State::NotWritten]
                .map(|state| self.places(state));
        let mut left = Differences::default();
        for (id, fields) in self.differing.values() {
            fields.iter().for_each(|field| left.add(id, field));
        }
        if terms.is_first && !terms.leaves && untouched {
            return Outcome::Drifted { why: short(left.refusal().why) };
        }
        let nothing_done = !self.is_touched && refused.is_empty() && in_doubt.is_empty();
        let stopped = match stopped {
            Some(Stopped::Cancelled(why)) if nothing_done => return Outcome::NotReady { why },
            Some(Stopped::OverQuota(why)) if nothing_done => return Outcome::Unavailable { why },
            stopped => stopped,
        };
        let mut answer = json!({
            "records": self.states.len(),
            "written": ranges(&written),
            "refused": ranges(&refused),
            "changed_by_others": ranges(&changed),
            "in_doubt": ranges(&in_doubt),
            "not_written": ranges(&not_written),
            "answers": self.answers,
        });
        if left.count > 0 {
            answer["left"] = left.shown();
        }
        if !self.own.is_empty() {
            answer["kept_as"] = self.own.into();
        }
        if self.ignored.count > 0 {
            answer["ignored"] = self.ignored.shown();
        }
        let is_left = terms.leaves || changed.is_empty();
        let is_whole = self.ignored.count == 0;
        if refused.is_empty()
            && in_doubt.is_empty()
            && not_written.is_empty()
            && is_left
            && is_whole
        {
            return Outcome::Succeeded { status: 0, answer };
        }
        let has_more = match &stopped {
            Some(Stopped::Cancelled(_)) => true,
            // A target that did nothing at all may be down for long.
            Some(Stopped::ForNow(_) | Stopped::OverQuota(_)) => !written.is_empty(),
            Some(Stopped::ForGood(_)) | None => false,
        };
        let why = stopped.map(Stopped::into_why).or(self.why).unwrap_or_default();
        let why = short(format!(
            "of {} records {} were written, {} refused, {} left as others changed them, {} are in \
             doubt, {} not written: {why}",
            self.states.len(),
            written.len(),
            refused.len(),
            changed.len(),
            in_doubt.len(),
            not_written.len(),
        ));
        // The next claim writes the rest: it reads first how far this one came. What an earlier one
        // left in doubt stays so until every record was reached.
        let continues = terms.may_repeat && has_more;
        let is_open = !terms.is_first && !not_written.is_empty();
        if !in_doubt.is_empty() || continues || is_open {
            return Outcome::Doubt { why, answer: Some(answer) };
        }
        let effect = if written.is_empty() { Effect::None } else { Effect::Partial };
        Outcome::Failed { effect, why, answer: Some(answer) }
    }
}

//! What the expressions of one rule have read of look-ups.

use std::collections::BTreeSet;
use std::rc::Rc;

use expression::Reads;
use policy::declared::Lookup;
use serde_json::Value;

use super::bindings::{BoundValues, Part};

/// The look-ups that were reached, and what was read inside them.
#[derive(Default)]
pub(super) struct Trace<'a> {
    pub(super) reads: Reads,
    /// A limit ended an evaluation, which might have read any value of its look-ups.
    pub(super) is_cut_short: bool,
    /// Keeping the values alive keeps the addresses in `reads` valid.
    reached: Vec<(&'a Lookup, Rc<Value>)>,
    /// The same for `before`, with the id of each record.
    records: Vec<(String, Rc<Value>)>,
    known: Reads,
}

impl<'a> Trace<'a> {
    /// Notes that an expression has reached the variable of a look-up.
    pub(super) fn reach(&mut self, lookup: &'a Lookup, value: &Rc<Value>) {
        if self.known.insert(value) {
            self.reached.push((lookup, value.clone()));
        }
    }

    /// Notes that an expression has reached the looked-up `before` of a record.
    pub(super) fn reach_before(&mut self, id: &str, value: &Rc<Value>) {
        if self.known.insert(value) {
            self.records.push((id.to_owned(), value.clone()));
        }
    }

    /// The names of the look-ups that were reached.
    pub(super) fn names(&self) -> BTreeSet<&'a str> {
        self.reached.iter().map(|(lookup, _)| lookup.name.as_str()).collect()
    }

    /// The values that were read.
    pub(super) fn values(&self) -> BoundValues {
        let mut values = BoundValues::default();
        let part = if self.is_cut_short { Part::Pinned("") } else { Part::Read(&self.reads) };
        self.records.iter().for_each(|(id, value)| values.add_before(id, value, part));
        for (lookup, value) in &self.reached {
            match value.as_array().filter(|_| lookup.for_each.is_some()) {
                None => values.add_answer(&lookup.name, value, part),
                Some(answers) => {
                    let is_read =
                        |answer: &&Value| self.is_cut_short || self.reads.contains(answer);
                    for answer in answers.iter().filter(is_read) {
                        values.add_answer(&lookup.name, answer, part);
                    }
                }
            }
        }
        values
    }
}

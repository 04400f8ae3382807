//! What all records of an intent change, field by field.
//!
//! Invariant: the counts agree with those of the preview, so records that the target does not have
//! and fields that a rollback leaves change nothing. Fields that lose values are listed first.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use super::records::Record;

/// Fields that a summary names; `fields_total` counts all that are tallied.
const SUMMARY_FIELDS_MAX: usize = 100;
/// Different fields that are tallied by name. Further ones count only in the sums.
const TALLIED_FIELDS_MAX: usize = 50_000;

/// Counts of the records so far.
#[derive(Default)]
pub(super) struct Totals {
    sums: api::DiffSummary,
    fields: HashMap<String, FieldTotals>,
}

#[derive(Default)]
struct FieldTotals {
    changed: usize,
    cleared: usize,
    unfilled: usize,
    values: DefaultHasher,
}

impl Totals {
    pub(super) fn add(&mut self, record: &Record) {
        let (mut changed, mut cleared) = (0, 0);
        for field in record.changes() {
            changed += 1;
            cleared += usize::from(field.clears);
            if self.fields.len() >= TALLIED_FIELDS_MAX && !self.fields.contains_key(&field.name) {
                continue;
            }
            let totals = self.fields.entry(field.name.clone()).or_default();
            totals.changed += 1;
            totals.cleared += usize::from(field.clears);
            totals.unfilled += usize::from(!field.unfilled.is_empty());
            (&record.id, &field.before, &field.after).hash(&mut totals.values);
        }
        self.sums.records += 1;
        self.sums.changed_records += usize::from(changed > 0);
        self.sums.cleared_records += usize::from(cleared > 0);
        self.sums.missing_records += usize::from(record.is_missing());
        self.sums.unfilled_records += usize::from(record.is_unfilled());
        self.sums.changed_fields += changed;
        self.sums.cleared_fields += cleared;
    }

    /// The `summary` of a diff. A field's `checksum` differs once one of its values does.
    pub(super) fn print(&self, has_checksums: bool) -> api::DiffSummary {
        let mut fields: Vec<_> = self.fields.iter().collect();
        let rank = |of: &FieldTotals| Reverse((of.cleared, of.unfilled, of.changed));
        let order = |one: &(&String, &FieldTotals), other: &(&String, &FieldTotals)| {
            (rank(one.1), one.0).cmp(&(rank(other.1), other.0))
        };
        if fields.len() > SUMMARY_FIELDS_MAX {
            fields.select_nth_unstable_by(SUMMARY_FIELDS_MAX, order);
            fields.truncate(SUMMARY_FIELDS_MAX);
        }
        fields.sort_unstable_by(order);
        let field = |(name, totals): (&String, &FieldTotals)| {
            let FieldTotals { changed, cleared, unfilled, values } = totals;
            api::FieldSummary {
                field: name.clone(),
                changed: *changed,
                cleared: *cleared,
                unfilled: *unfilled,
                checksum: has_checksums.then(|| format!("{:016x}", values.finish())),
            }
        };
        api::DiffSummary {
            fields: fields.into_iter().map(field).collect(),
            fields_total: self.fields.len(),
            ..self.sums
        }
    }
}

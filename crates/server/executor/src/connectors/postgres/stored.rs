//! What a table has stored of the records that were written to it.
//!
//! Types and triggers change values. A rollback must expect the stored ones, or it would take them
//! for somebody else's edit.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::atomic::AtomicUsize;

use gate::is_same;
use gate::rollbacks::RecordValues;
use serde_json::{Map, Value, json};
use tokio_postgres::types::Type;
use types::limits::KEPT_AS_BYTES_MAX;
use types::{IntentId, Operation};

use super::pieces::{Piece, pieces};
use super::pipeline::{both, each};
use super::session::Session;
use super::sql::quoted;
use super::table::Table;
use crate::connectors::records::{Differences, Fault, Record};

pub(super) type Row = Map<String, Value>;

/// How the written rows differ from their records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stored {
    /// The values that differ from those that were sent.
    pub kept_as: Vec<RecordValues>,
    /// What new rows have in the columns that they did not set, unless `generated` says otherwise.
    pub defaults: Map<String, Value>,
    /// What the table stored in columns that were not set.
    pub generated: Vec<RecordValues>,
    /// What updated rows had in those columns before.
    pub replaced: Vec<RecordValues>,
    /// The SQL text of overwritten values that JSON does not express.
    pub literals: Vec<RecordValues>,
}

/// Reads rows after a write.
#[derive(Clone, Copy)]
pub(super) struct ReadBack<'a> {
    pub(super) session: &'a Session,
    pub(super) table: &'a Table<'a>,
}

impl ReadBack<'_> {
    /// Reports the [`Self::differing`] values of records, apart from what was `left` to others.
    pub(super) async fn stored(
        &self,
        records: &[(usize, &Record)],
        differing: &HashMap<usize, Row>,
        left: &Differences,
    ) -> Result<Stored, Fault> {
        let left: HashSet<(&str, &str)> = left.all().map(|one| (&*one.id, &*one.field)).collect();
        let mut written = records.to_vec();
        written.retain(|(_, record)| {
            record.operation != Operation::Delete
                && !left.contains(&(record.id.as_str(), self.table.target.key.as_str()))
        });
        let (mut stored, mut bytes) = (Stored::default(), 0);
        for (at, record) in &written {
            let mut fields = differing.get(at).cloned().unwrap_or_default();
            fields.retain(|field, _| !left.contains(&(record.id.as_str(), field.as_str())));
            stored.kept_as.extend(self.entry(&record.id, &fields, &mut bytes));
        }
        self.add_defaults(&written, &mut stored).await?;
        Ok(stored)
    }

    /// An entry of a list in [`Stored`], unless it is empty or the list has too many `bytes`.
    pub(super) fn entry(&self, id: &str, fields: &Row, bytes: &mut usize) -> Option<RecordValues> {
        if fields.is_empty() {
            return None;
        }
        let entry = self.session.redactor.json(json!({ "id": id, "fields": fields }));
        *bytes += entry.to_string().len();
        serde_json::from_value(entry).ok().filter(|_| *bytes <= KEPT_AS_BYTES_MAX)
    }

    /// Reads the values that are about to be lost, where JSON does not express them.
    pub(super) async fn literals(&self, pieces: &[Piece<'_>]) -> Result<Vec<RecordValues>, Fault> {
        let may_need = |record: &Record, column: &str| {
            self.table.may_need_literal(record.expected.as_ref(), column)
        };
        let reads = pieces.iter().map(|piece| self.table.literals(self.session, piece, &may_need));
        let rows: BTreeMap<String, Row> =
            each(reads.collect()).await?.into_iter().flatten().collect();
        let mut bytes = 0;
        Ok(rows.iter().filter_map(|(id, fields)| self.entry(id, fields, &mut bytes)).collect())
    }

    /// The same for an intent that an earlier attempt has committed. Only rows that nobody has
    /// written since can tell what it stored.
    pub(super) async fn stored_earlier(
        &self,
        intent: IntentId,
        records: &[(usize, &Record)],
    ) -> Result<Stored, Fault> {
        let query = format!(
            "SELECT w.id FROM unnest($1::text[]) AS w(id) JOIN {} AS t ON {} \
             JOIN {} AS e ON e.intent = $2 WHERE t.xmin = e.xmin",
            quoted(&self.table.target.table),
            self.table.rows.matches,
            quoted(&self.table.target.effects),
        );
        let ids: Vec<&str> = records.iter().map(|(_, record)| record.id.as_str()).collect();
        let intent = intent.to_string();
        let found =
            self.session.texts(&query, &[(&ids, Type::TEXT_ARRAY), (&intent, Type::TEXT)]).await?;
        let found: HashSet<String> = found.into_iter().collect();
        let mut untouched = records.to_vec();
        untouched.retain(|(_, record)| found.contains(&record.id));
        let differing = self.differing(&untouched).await?;
        let mut stored = self.stored(&untouched, &differing, &Differences::default()).await?;
        if untouched.len() < records.len() && self.table.target.allows(Operation::Insert) {
            self.expect_nulls(&mut stored);
        }
        Ok(stored)
    }

    /// What the records of a rollback ask for, and the table does not have. The key stands for a
    /// whole row.
    pub(super) async fn unrestored(
        &self,
        records: &[(usize, &Record)],
    ) -> Result<Differences, Fault> {
        let (rows, mut left) = (self.differing(records).await?, Differences::default());
        for (at, record) in records {
            let row = rows.get(at);
            match record.operation {
                Operation::Update => {
                    for field in record.set.0.keys() {
                        if row.is_none_or(|differing| differing.contains_key(field)) {
                            left.add(&record.id, field);
                        }
                    }
                }
                Operation::Insert if row.is_some_and(Map::is_empty) => {}
                Operation::Delete if row.is_none() => {}
                Operation::Insert | Operation::Delete => {
                    left.add(&record.id, &self.table.target.key);
                }
            }
        }
        Ok(left)
    }

    /// Removes from what a rollback has `skipped` whatever somebody had restored already.
    pub(super) async fn still_left(
        &self,
        records: &[(usize, &Record)],
        skipped: &Differences,
    ) -> Result<Differences, Fault> {
        let ids: HashSet<&str> = skipped.all().map(|one| &*one.id).collect();
        let mut affected = records.to_vec();
        affected.retain(|(_, record)| ids.contains(record.id.as_str()));
        let open = self.unrestored(&affected).await?;
        let open: HashSet<(&str, &str)> = open.all().map(|one| (&*one.id, &*one.field)).collect();
        let mut left = Differences::default();
        for one in skipped.all() {
            let is_open = |field: &str| open.contains(&(one.id.as_str(), field));
            if is_open(&one.field) || is_open(&self.table.target.key) {
                left.add(&one.id, &one.field);
            }
        }
        Ok(left)
    }

    /// For each record that has a row, by position, the values that are not those of its `set`.
    pub(super) async fn differing(
        &self,
        records: &[(usize, &Record)],
    ) -> Result<HashMap<usize, Row>, Fault> {
        let pieces = pieces(records);
        let reads = pieces.iter().map(|piece| self.differing_in(piece));
        Ok(each(reads.collect()).await?.into_iter().flatten().collect())
    }

    async fn differing_in(&self, piece: &Piece<'_>) -> Result<Vec<(usize, Row)>, Fault> {
        let (Self { session, table, .. }, bytes) = (*self, AtomicUsize::new(0));
        let may_need = |record: &Record, column: &str| {
            table.may_need_literal(record.is_rollback.then_some(&record.set), column)
        };
        let literals = table.literals(session, piece, &may_need);
        let (literals, rows) = both(literals, table.current(session, piece, &bytes)).await?;
        let by_position: HashMap<usize, &Record> = piece.records.iter().copied().collect();
        let differing = rows.into_iter().map(|(at, text)| {
            let record = by_position[&at];
            let (sent, hints) = (record.set.values(), record.hints());
            let differs = |(field, value): &(String, Value)| {
                let wanted = hints.literals.get(field).map(String::as_str);
                let found = literals.get(&record.id).and_then(|row| row.get(field)?.as_str());
                sent.get(field).is_some_and(|sent| !is_same(sent, value))
                    || (wanted.is_some() || value.is_null()) && wanted != found
            };
            (at, parse(&text).into_iter().filter(differs).collect())
        });
        Ok(differing.collect())
    }
}

pub(super) fn parse(row: &str) -> Row {
    serde_json::from_str(row).unwrap_or_default()
}

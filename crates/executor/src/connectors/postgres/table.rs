//! A table as the server describes it, and the operations on its rows within one transaction.
//!
//! Invariant: rows are locked in the order of their keys before anything else is done with them.

use std::collections::{BTreeMap, HashMap};
use std::pin::pin;

use futures::TryStreamExt as _;
use serde_json::{Map, Value as Json};
use tokio_postgres::Error;
use tokio_postgres::types::Type;
use types::limits::SQL_READ_BYTES_MAX;
use types::{Digest, PostgresTarget};

use super::blame::FailedStatement;
use super::pieces::Piece;
use super::session::{Session, Value};
use super::sql::{COLUMNS, KeyColumn, Rows, STORED_COLUMNS, Spelling, misfit, name, quoted};
use super::{Differing, values};
use crate::connectors::records::{Differences, Fault, Fields, Record, only_alike, place, refused};

const ROWS_SKIPPED: &str = "a trigger or a policy of the table left rows unchanged";

/// A table, its key and the types of its columns.
pub(super) struct Table<'t> {
    target: &'t PostgresTarget,
    pub(super) rows: Rows,
    /// By column.
    types: BTreeMap<String, String>,
    spellings: BTreeMap<String, Spelling>,
}

impl<'t> Table<'t> {
    /// Reads the catalogue, within a transaction.
    pub(super) async fn of(session: &Session, target: &'t PostgresTarget) -> Result<Self, Fault> {
        let table = quoted(&target.table);
        let columns = session.rows(COLUMNS, &[(&table, Type::TEXT)]).await;
        let (mut types, mut spellings, mut keys) =
            (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for row in columns.map_err(|error| session.fault(&error))? {
            let mut read = || {
                let column: String = row.try_get(0)?;
                let (kind, is_generated) = (row.try_get(2)?, row.try_get(3)?);
                keys.insert(column.clone(), KeyColumn { name: name(&column), kind, is_generated });
                spellings.insert(column.clone(), Spelling::from_name(row.try_get(4)?));
                types.insert(column, row.try_get(1)?);
                Ok(())
            };
            read().map_err(|error| session.fault(&error))?;
        }
        let key = target.key_columns().iter().map(|column| {
            keys.remove(column)
                .ok_or_else(|| refused(format!("{} has no column `{column}`", target.table)))
        });
        let rows = Rows::new(table, key.collect::<Result<_, _>>()?);
        Ok(Self { target, rows, types, spellings })
    }

    pub(super) fn spelling(&self, column: &str) -> Spelling {
        self.spellings.get(column).copied().unwrap_or(Spelling::Plain)
    }

    /// The type of a column, if the table has it.
    pub(super) fn kind(&self, column: &str) -> Option<&str> {
        self.types.get(column).map(String::as_str)
    }

    /// The column of this name, or else the only one that has it in another letter case.
    pub(super) fn column_like(&self, name: &str) -> Option<&str> {
        let found = self.types.get_key_value(name).or_else(|| only_alike(&self.types, name));
        found.map(|(column, _)| column.as_str())
    }

    /// Whether the columns of all records exist.
    pub(super) fn check(&self, records: &[Record]) -> Result<(), Fault> {
        for (at, record) in records.iter().enumerate() {
            let mut columns = record.set.0.keys();
            if let Some(column) = columns.find(|column| !self.types.contains_key(*column)) {
                let table = &self.target.table;
                let why = format!("{}: {table} has no column `{column}`", place(at, record));
                return Err(refused(why));
            }
        }
        Ok(())
    }

    /// Locks the rows of some records; returns the places of those that have none, in order. No
    /// record has two rows, and no row has two records.
    pub(super) async fn lock(
        &self,
        session: &Session,
        records: &[(usize, &Record)],
    ) -> Result<Vec<usize>, Fault> {
        // Locking needs a privilege that a user who only inserts may lack.
        if records.is_empty() {
            return Ok(Vec::new());
        }
        let table = &self.target.table;
        let ids: Vec<&str> = records.iter().map(|(_, record)| record.id.as_str()).collect();
        let mut found = vec![false; records.len()];
        let statement = self.rows.lock();
        let again = match locked(session, &statement, &ids, &mut found).await {
            Ok(again) => again,
            Err(error) => {
                let given = FailedStatement { statement: &statement, records, columns: None };
                return Err(given.blame(session, self.target, &error).await);
            }
        };
        if let Some((first, again)) = again {
            let [one, other] = [records[first], records[again]].map(|(at, one)| place(at, one));
            return Err(refused(if first == again {
                format!("{one}: {table} has several such rows; its `key` has to be unique")
            } else {
                format!("{one} and {other} are the same row of {table}")
            }));
        }
        let missing = records.iter().zip(found).filter(|(_, found)| !found);
        Ok(missing.map(|((at, _), _)| *at).collect())
    }

    /// The columns that a deleted row is restored from, apart from its key.
    pub(super) async fn stored_columns(&self, session: &Session) -> Result<Vec<&str>, Fault> {
        let rows = session.rows(STORED_COLUMNS, &[(&self.rows.table, Type::TEXT)]).await;
        let mut columns = Vec::new();
        for row in rows.map_err(|error| session.fault(&error))? {
            let column: &str = row.try_get(0).map_err(|error| session.fault(&error))?;
            let Some((column, _)) = self.types.get_key_value(column) else {
                return Err(Fault::Later { why: "the table is being altered".into() });
            };
            if !self.target.key_columns().contains(column) {
                columns.push(column.as_str());
            }
        }
        Ok(columns)
    }

    /// The current values of the columns that a piece touches, by place; missing rows are left out.
    /// `bytes` counts what was read.
    pub(super) async fn current(
        &self,
        session: &Session,
        piece: &Piece<'_>,
        bytes: &mut usize,
    ) -> Result<Vec<(usize, String)>, Fault> {
        let ids: Vec<&str> = piece.records.iter().map(|(_, record)| record.id.as_str()).collect();
        let statement = self.rows.current(&piece.columns);
        let read = async {
            let mut found = Vec::with_capacity(ids.len());
            let mut rows = pin!(session.stream(&statement, &[(&ids, Type::TEXT_ARRAY)]).await?);
            while let Some(row) = rows.try_next().await? {
                let (at, values) = (position(row.try_get(0)?), row.try_get::<_, String>(1)?);
                *bytes += values.len();
                if *bytes > SQL_READ_BYTES_MAX {
                    return Ok(Err(piece.records[at]));
                }
                found.push((piece.records[at].0, values));
            }
            Ok::<_, Error>(Ok(found))
        };
        match read.await {
            Ok(Ok(found)) => Ok(found),
            Ok(Err((at, record))) => Err(refused(format!(
                "{}: the rows up to this one hold more than {SQL_READ_BYTES_MAX} bytes",
                place(at, record)
            ))),
            Err(error) => {
                let records = &piece.records;
                let given = FailedStatement { statement: &statement, records, columns: None };
                Err(given.blame(session, self.target, &error).await)
            }
        }
    }

    /// The SQL text of the values of a piece that JSON does not express, by id and column. It reads
    /// only those among the `known` fields of each of the piece's records that may need it.
    pub(super) async fn literals(
        &self,
        session: &Session,
        piece: &Piece<'_>,
        known: &[Option<&Fields>],
    ) -> Result<BTreeMap<String, Map<String, Json>>, Fault> {
        let mut rows: BTreeMap<String, Map<String, Json>> = BTreeMap::new();
        for &column in &piece.columns {
            let spelling = self.spelling(column);
            let Some(literal) = spelling.literal(column) else { continue };
            let mut ids: Vec<&str> = Vec::new();
            for (index, (_, record)) in piece.records.iter().enumerate() {
                let value = known[index].and_then(|fields| fields.0.get(column));
                if value.is_some_and(|value| spelling != Spelling::Jsonb || value.get() == "null") {
                    ids.push(&record.id);
                }
            }
            if ids.is_empty() {
                continue;
            }
            let query = self.rows.literals(&literal);
            for pair in session.texts(&query, &[(&ids, Type::TEXT_ARRAY)]).await? {
                if let Ok((id, text)) = serde_json::from_str::<(String, Json)>(&pair) {
                    rows.entry(id).or_default().insert(column.to_owned(), text);
                }
            }
        }
        Ok(rows)
    }

    /// Digests of everything that the gate may write in the rows of a piece, by place.
    pub(super) async fn whole(
        &self,
        session: &Session,
        piece: &Piece<'_>,
    ) -> Result<Vec<(usize, Digest)>, Fault> {
        let columns: Vec<&str> = match self.target.columns.as_slice() {
            [] => self.types.keys().map(String::as_str).collect(),
            some => some.iter().map(String::as_str).collect(),
        };
        let all = Piece { columns, records: piece.records.clone() };
        // None of these values is kept.
        let found = self.current(session, &all, &mut 0).await?;
        Ok(found.into_iter().map(|(at, text)| (at, Digest::of(text.as_bytes()))).collect())
    }

    /// Compares the rows of a piece with what is expected of them; returns the columns that differ,
    /// by place in the piece.
    pub(super) async fn differing(
        &self,
        session: &Session,
        piece: &Piece<'_>,
        (differences, differing): (&mut Differences, Differing),
    ) -> Result<HashMap<usize, Vec<String>>, Fault> {
        let ids: Vec<&str> = piece.records.iter().map(|(_, record)| record.id.as_str()).collect();
        let mut columns = self.typed(piece);
        // These cannot be converted back from JSON, so they are compared as JSON.
        for (column, kind) in &mut columns {
            if self.spelling(column) == Spelling::Opaque {
                *kind = "jsonb";
            }
        }
        let expected: Vec<String> =
            piece.records.iter().map(|(_, record)| expected_of(record, &columns)).collect();
        let values: [Value<'_>; 2] = [(&ids, Type::TEXT_ARRAY), (&expected, Type::TEXT_ARRAY)];
        // Only a rollback leaves what differs, and expects what was written, in its spelling then.
        let statement = self.rows.differing(&columns, differing == Differing::Leave);
        let rows = session.rows(&statement, &values).await;
        let mut found: HashMap<usize, Vec<String>> = HashMap::new();
        for row in rows.map_err(|error| session.fault(&error))? {
            let read = || Ok((row.try_get(0)?, row.try_get(1)?));
            let (at, field): (i64, String) = read().map_err(|error| session.fault(&error))?;
            let at = position(at);
            differences.add(&piece.records[at].1.id, &field);
            found.entry(at).or_default().push(field);
        }
        Ok(found)
    }

    /// The columns of a piece with their types.
    pub(super) fn typed<'c>(&'c self, piece: &Piece<'c>) -> Vec<(&'c str, &'c str)> {
        piece.columns.iter().map(|column| (*column, self.types[*column].as_str())).collect()
    }

    /// Writes a piece, whose rows are locked.
    pub(super) async fn update(&self, session: &Session, piece: &Piece<'_>) -> Result<(), Fault> {
        let is_rollback = piece.records.iter().all(|(_, record)| record.is_rollback);
        self.write(session, piece, &self.rows.update(&self.typed(piece), is_rollback)).await
    }

    /// Adds the rows of a piece.
    pub(super) async fn insert(&self, session: &Session, piece: &Piece<'_>) -> Result<(), Fault> {
        let is_rollback = piece.records.iter().all(|(_, record)| record.is_rollback);
        self.write(session, piece, &self.rows.insert(&self.typed(piece), is_rollback)).await
    }

    /// Refuses to delete a row that a rollback, which has it as JSON, would not restore as it is.
    /// Below feature level 17, it could not tell the JSON value `null` from SQL's `NULL`.
    pub(super) async fn check_restorable(
        &self,
        session: &Session,
        piece: &Piece<'_>,
    ) -> Result<(), Fault> {
        if piece.columns.is_empty() {
            return Ok(());
        }
        let ids: Vec<&str> = piece.records.iter().map(|(_, record)| record.id.as_str()).collect();
        let statement = self.rows.unrestorable(&self.typed(piece));
        let read = async {
            let rows = session.rows(&statement, &[(&ids, Type::TEXT_ARRAY)]).await?;
            let positions = |row: &tokio_postgres::Row| Ok((row.try_get(0)?, row.try_get(1)?));
            rows.first().map(positions).transpose()
        };
        let Some((row, column)) = read.await.map_err(|error| session.fault(&error))? else {
            return Ok(());
        };
        let (at, record) = piece.records[position(row)];
        Err(refused(format!(
            "{}, `{}`: a rollback could not restore this value exactly; change it first, or delete \
             the row with a SQL statement",
            place(at, record),
            piece.columns[position(column)]
        )))
    }

    /// Removes the rows of some records, which are locked.
    pub(super) async fn delete(
        &self,
        session: &Session,
        records: &[(usize, &Record)],
    ) -> Result<(), Fault> {
        let ids: Vec<&str> = records.iter().map(|(_, record)| record.id.as_str()).collect();
        let statement = self.rows.delete();
        match session.change(&statement, &[(&ids, Type::TEXT_ARRAY)]).await {
            Ok(deleted) if deleted == records.len() as u64 => Ok(()),
            Ok(_) => Err(refused(ROWS_SKIPPED)),
            Err(error) => {
                let given = FailedStatement { statement: &statement, records, columns: None };
                Err(given.blame(session, self.target, &error).await)
            }
        }
    }

    /// Runs a statement that takes the ids and the values of a piece, and writes one row for each.
    async fn write(
        &self,
        session: &Session,
        piece: &Piece<'_>,
        statement: &str,
    ) -> Result<(), Fault> {
        let columns = self.typed(piece);
        let ids: Vec<&str> = piece.records.iter().map(|(_, record)| record.id.as_str()).collect();
        let fields: Vec<String> =
            piece.records.iter().map(|(_, record)| values::to_write(record, &columns)).collect();
        let values: [Value<'_>; 2] = [(&ids, Type::TEXT_ARRAY), (&fields, Type::TEXT_ARRAY)];
        match session.change(statement, &values).await {
            Ok(changed) if changed == piece.records.len() as u64 => return Ok(()),
            Ok(_) if columns.is_empty() => return Err(refused(ROWS_SKIPPED)),
            Ok(_) => {}
            Err(error) => {
                let (records, columns) = (&piece.records, Some(columns.as_slice()));
                let given = FailedStatement { statement, records, columns };
                return Err(given.blame(session, self.target, &error).await);
            }
        }
        let rounded = session.rows(&misfit(&columns), &[(&fields, Type::TEXT_ARRAY)]).await;
        let rounded = rounded.map_err(|error| session.fault(&error))?;
        let Some(row) = rounded.first() else {
            return Err(refused(ROWS_SKIPPED));
        };
        let read = || Ok((row.try_get(0)?, row.try_get(1)?));
        let (at, field): (i64, String) = read().map_err(|error| session.fault(&error))?;
        let (at, record) = piece.records[position(at)];
        let kind = &self.types[&field];
        let loses = match values::is_zoneless(kind) {
            true => "would drop the zone of a time: write it in UTC",
            false => "would round the number",
        };
        Err(refused(format!("{}, `{field}`: {kind} {loses}", place(at, record))))
    }
}

/// Locks rows and notes which ids have one; stops at a row or an id that occurs twice, and returns
/// the places of both.
async fn locked(
    session: &Session,
    statement: &str,
    ids: &[&str],
    found: &mut [bool],
) -> Result<Option<(usize, usize)>, Error> {
    // By the key as the server writes it: two texts may be the same key.
    let mut keys: HashMap<String, usize> = HashMap::with_capacity(ids.len());
    let mut rows = pin!(session.stream(statement, &[(&ids, Type::TEXT_ARRAY)]).await?);
    while let Some(row) = rows.try_next().await? {
        let (at, key) = (position(row.try_get(0)?), row.try_get::<_, String>(1)?);
        if std::mem::replace(&mut found[at], true) {
            return Ok(Some((at, at)));
        }
        if let Some(first) = keys.insert(key, at) {
            return Ok(Some((first, at)));
        }
    }
    Ok(None)
}

/// What is expected of the columns that a record touches.
fn expected_of(record: &Record, columns: &[(&str, &str)]) -> String {
    let all = record.expected.iter().flat_map(|fields| &fields.0);
    let touched = all.filter(|(column, _)| columns.iter().any(|(name, _)| name == column));
    let touched = touched.map(|(column, value)| (column.clone(), value.clone()));
    values::text(&Fields(touched.collect()), columns)
}

/// The server counts from 1.
pub(super) fn position(ordinality: i64) -> usize {
    usize::try_from(ordinality - 1).expect("the place of what the server was given")
}

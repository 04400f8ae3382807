//! Reading: the current values of the fields that records would change.
//!
//! Invariant: one [`Reading`] is a consistent snapshot, however many pieces are read.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use futures::future::BoxFuture;
use gate::rollbacks::TableFacts;
use serde_json::json;
use tokio_postgres::types::Type;
use types::Operation;

use super::changes::WITH_STORAGE;
use super::pieces::{Piece, pieces, pieces_of, placed};
use super::pipeline::{both, each, pipeline};
use super::session::{Session, SessionContext};
use super::sql::{quoted, reading};
use super::table::Table;
use crate::connectors::Rows;
use crate::connectors::records::{Current, Fault, Fields, Record, shows_a_secret};

/// A transaction that reads.
pub struct Reading<'t> {
    session: Arc<Session>,
    table: Table<'t>,
}

impl<'t> Reading<'t> {
    /// Starts to read; what is committed from now on is not seen.
    ///
    /// # Errors
    /// See [`Fault`]; never a doubt.
    pub async fn begin(place: &SessionContext<'t>) -> Result<Self, Fault> {
        let target = place.target;
        let describe =
            move |session: Arc<Session>| async move { Table::read(&session, target).await };
        let (session, table) = Session::begin(place, &reading(target), describe).await?;
        Ok(Self { session, table })
    }

    /// See [`Table::current`].
    async fn current(
        &self,
        piece: &Piece<'_>,
        bytes: &AtomicUsize,
    ) -> Result<Vec<(usize, Fields)>, Fault> {
        let parse = |(at, values): (usize, String)| {
            if self.session.redactor.text(&values) != values {
                return Err(shows_a_secret());
            }
            let fields = serde_json::from_str(&values);
            Ok((at, fields.expect("the server writes JSON, and each column once")))
        };
        self.table.current(&self.session, piece, bytes).await?.into_iter().map(parse).collect()
    }
}

impl Rows for Reading<'_> {
    /// A server that waits longer for the next records than a statement may take ends the session.
    /// The error is a column that is not there, an id that is none, or values of more than
    /// [`types::limits::SQL_READ_BYTES_MAX`] bytes in all.
    fn of<'a>(&'a self, records: &'a [Record]) -> BoxFuture<'a, Result<Vec<Current>, Fault>> {
        Box::pin(async move {
            let (Self { session, table }, bytes) = (self, AtomicUsize::new(0));
            table.check(records)?;
            let mut all_pieces = pieces(&placed(records, Operation::Update));
            all_pieces.extend(pieces(&placed(records, Operation::Insert)));
            let (deletes, stored) = (placed(records, Operation::Delete), table.stored_columns());
            all_pieces.extend(pieces_of(deletes.into_iter().map(|one| (stored.clone(), one))));
            let digested = all_pieces.iter().filter(|_| table.target.whole_rows);
            let (found, wholes, literals) = pipeline!(
                each(all_pieces.iter().map(|piece| self.current(piece, &bytes)).collect()),
                each(digested.map(|piece| table.whole(session, piece)).collect()),
                // The write reads these too, but its report is lost with the answer to its COMMIT.
                each(
                    all_pieces
                        .iter()
                        .map(|piece| table.literals(session, piece, &|_, _| true))
                        .collect()
                ),
            )
            .await?;
            let mut all: Vec<Current> = records.iter().map(Current::missing).collect();
            for (at, values) in found.into_iter().flatten() {
                (all[at].before, all[at].found) = (values, true);
            }
            for (at, whole) in wholes.into_iter().flatten() {
                all[at].whole = Some(whole);
            }
            for (piece, literals) in all_pieces.iter().zip(literals) {
                for (at, record) in &piece.records {
                    all[*at].literals = literals.get(&record.id).map(|row| json!(row).to_string());
                }
            }
            Ok(all)
        })
    }

    fn of_last<'a>(&'a self, records: &'a [Record]) -> BoxFuture<'a, Result<Vec<Current>, Fault>> {
        Box::pin(self.session.roll_back_after(self.of(records)))
    }

    fn fields<'a>(
        &'a self,
        ids: &'a [String],
        names: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<Option<Fields>>, Fault>> {
        Box::pin(async move {
            let column = |name: &'a String| Some((name, self.table.column_like(name)?));
            let named: Vec<_> = names.iter().filter_map(column).collect();
            let columns: BTreeSet<&str> = named.iter().map(|(_, column)| *column).collect();
            let records: Vec<_> = ids.iter().map(|id| Record::naming(id, &[])).collect();
            let wanted =
                records.iter().enumerate().map(|one| (Vec::from_iter(columns.clone()), one));
            let (pieces, bytes) = (pieces_of(wanted), AtomicUsize::new(0));
            let reads = each(pieces.iter().map(|piece| self.current(piece, &bytes)).collect());
            let mut all = vec![None; ids.len()];
            for (at, row) in self.session.roll_back_after(reads).await?.into_iter().flatten() {
                let value = |(name, column): &(&String, &str)| {
                    Some(((*name).clone(), row.0.get(*column)?.clone()))
                };
                all[at] = Some(Fields(named.iter().filter_map(value).collect()));
            }
            Ok(all)
        })
    }
}

/// Reads from the catalogue how a destination's table is related to others.
pub(crate) async fn table_facts(place: &SessionContext<'_>) -> Result<TableFacts, Fault> {
    // A server has many addresses, so they are left out.
    let storage = format!("{WITH_STORAGE} SELECT current_database() || '/' || id FROM stored");
    let query = format!(
        "{WITH_STORAGE}, reached(id) AS (SELECT id FROM stored UNION SELECT k.confrelid \
         FROM reached AS r JOIN pg_catalog.pg_constraint AS k ON k.conrelid = r.id \
         WHERE k.contype = 'f') SELECT '' FROM reached JOIN pg_catalog.pg_class AS c \
         ON c.oid = id WHERE c.relkind <> 'v' AND NOT c.relispartition"
    );
    let (session, ()) = Session::begin(place, &reading(place.target), |_| async { Ok(()) }).await?;
    let table = quoted(&place.target.table);
    let values = [(&table as _, Type::TEXT)];
    let reads = both(session.texts(&query, &values), session.texts(&storage, &values));
    let (reached, storage) = session.roll_back_after(reads).await?;
    Ok(TableFacts { depth: u32::try_from(reached.len()).unwrap_or(u32::MAX), storage })
}

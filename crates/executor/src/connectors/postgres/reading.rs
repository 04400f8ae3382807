//! Reading: the current values of the fields that records would change.
//!
//! Invariant: one [`Reading`] is a consistent snapshot, however many pieces are read.

use std::collections::BTreeSet;

use futures::future::BoxFuture;
use gate::restore::TableFacts;
use serde_json::json;
use tokio_postgres::types::Type;
use types::Operation;

use super::changes::WITH_STORAGE;
use super::pieces::{Piece, pieces, pieces_of, placed};
use super::session::{Session, SessionContext};
use super::sql::{quoted, reading};
use super::table::Table;
use crate::connectors::Rows;
use crate::connectors::records::{Current, Fault, Fields, Record, shows_a_secret};

/// A transaction that reads.
pub struct Reading<'t> {
    session: Session,
    table: Table<'t>,
    whole_rows: bool,
}

impl<'t> Reading<'t> {
    /// Starts to read; what is committed from now on is not seen.
    ///
    /// # Errors
    /// See [`Fault`]; never a doubt.
    pub async fn begin(place: &SessionContext<'t>) -> Result<Self, Fault> {
        let session = Session::begin(place).await?;
        let begun = session.run(&reading(place.target)).await;
        begun.map_err(|error| session.fault(&error))?;
        let table = Table::of(&session, place.target).await?;
        Ok(Self { session, table, whole_rows: place.target.whole_rows })
    }

    /// See [`Table::current`].
    async fn current(
        &self,
        piece: &Piece<'_>,
        bytes: &mut usize,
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
            self.table.check(records)?;
            let mut all: Vec<Current> = records.iter().map(Current::missing).collect();
            let mut bytes = 0;
            let mut all_pieces = pieces(&placed(records, Operation::Update));
            all_pieces.extend(pieces(&placed(records, Operation::Insert)));
            let deletes = placed(records, Operation::Delete);
            if !deletes.is_empty() {
                let columns = self.table.stored_columns(&self.session).await?;
                all_pieces.extend(pieces_of(deletes.into_iter().map(|one| (columns.clone(), one))));
            }
            for piece in &all_pieces {
                for (at, values) in self.current(piece, &mut bytes).await? {
                    (all[at].before, all[at].found) = (values, true);
                }
                if self.whole_rows {
                    for (at, whole) in self.table.whole(&self.session, piece).await? {
                        all[at].whole = Some(whole);
                    }
                }
            }
            // The write reads these too, but its report is lost with the answer to its COMMIT.
            for piece in &all_pieces {
                let known: Vec<_> =
                    piece.records.iter().map(|one| Some(&all[one.0].before)).collect();
                let literals = self.table.literals(&self.session, piece, &known).await?;
                for (at, record) in &piece.records {
                    all[*at].literals = literals.get(&record.id).map(|row| json!(row).to_string());
                }
            }
            Ok(all)
        })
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
            let (mut all, mut bytes) = (vec![None; ids.len()], 0);
            for piece in pieces_of(wanted) {
                for (at, row) in self.current(&piece, &mut bytes).await? {
                    let value = |(name, column): &(&String, &str)| {
                        Some(((*name).clone(), row.0.get(*column)?.clone()))
                    };
                    all[at] = Some(Fields(named.iter().filter_map(value).collect()));
                }
            }
            Ok(all)
        })
    }

    fn end<'a>(self: Box<Self>) -> BoxFuture<'a, ()>
    where
        Self: 'a,
    {
        Box::pin(self.session.end())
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
    let session = Session::begin(place).await?;
    let table = quoted(&place.target.table);
    let depth = session.texts(&query, &[(&table, Type::TEXT)]).await?.len();
    let storage = session.texts(&storage, &[(&table, Type::TEXT)]).await?;
    session.end().await;
    Ok(TableFacts { depth: u32::try_from(depth).unwrap_or(u32::MAX), storage })
}

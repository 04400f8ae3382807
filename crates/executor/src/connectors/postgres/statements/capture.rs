//! Takes the images of the rows that a statement writes.
//!
//! The statement returns its keys. A cursor that was opened before it still sees the old rows, and
//! is read once the keys are known. Both images are read in UTC, like those of records.
//! Invariant: the old image is the version that the statement replaced, because the transaction has
//! one snapshot or has locked the row before it opened the cursor.

use std::collections::HashSet;

use ledger::TargetRow;
use tokio_postgres::Error;
use tokio_postgres::types::Type;
use types::limits::RECORDS_MAX;
use types::{Operation, PostgresTarget};

use super::checked::Checked;
use super::outline::RowSource;
use super::undoable::{CHANGES_KEY, Undoable, too_large};
use crate::connectors::postgres::images::{self, IMAGE_BYTES_MAX, Image, target_row};
use crate::connectors::postgres::table::Table;
use crate::connectors::records::{Fault, refused};

/// A cursor cannot get parameters after it was opened, but it can read a setting.
const IDS: &str = "pg_catalog.current_setting('gate.ids')::text[]";
const SET_IDS: &str = "SELECT length(pg_catalog.set_config('gate.ids', $1::text[]::text, true)), \
     pg_catalog.set_config('TimeZone', 'UTC', true)";

/// The images of a statement that is about to run.
pub(super) struct Capture<'c> {
    checked: &'c Checked<'c>,
    undoable: &'c Undoable,
    /// The expression for the id of a written row.
    id: String,
    /// The query for the images of the rows in [`IDS`].
    query: String,
    /// The ids of the rows that were locked, unless the transaction has one snapshot.
    locked: Option<HashSet<String>>,
}

/// The images of all written rows, or why there are none.
pub(super) type Captured = Result<Vec<TargetRow>, String>;

impl<'c> Capture<'c> {
    /// After an error, the transaction must be rolled back.
    pub(super) async fn begin(
        checked: &'c Checked<'c>,
        target: &PostgresTarget,
        undoable: &'c Undoable,
        has_snapshot: bool,
    ) -> Result<Self, Fault> {
        let Checked { session, outline, .. } = checked;
        let target = undoable.target(target);
        let table = Table::of(session, &target).await?;
        let id = table.rows.id(&outline.alias);
        let columns: Vec<&str> = undoable.columns.iter().map(String::as_str).collect();
        let query = table.image_query(IDS, &columns);
        let returning = format!("{} RETURNING {id}", outline.body);
        session.parameter_types(&returning).await.map_err(|error| session.fault(&error))?;
        let mut locked = None;
        if let RowSource::Table(from) = &outline.rows
            && !has_snapshot
        {
            let lock = format!("SELECT {id} FROM {from} LIMIT {RECORDS_MAX} FOR NO KEY UPDATE");
            locked = Some(checked.query(&lock).await?.into_iter().collect());
        }
        let capture = Self { checked, undoable, id, query, locked };
        if capture.has_old_rows() {
            let open = format!(
                "SET LOCAL gate.ids = '{{}}'; DECLARE old_rows NO SCROLL CURSOR FOR {}",
                capture.query
            );
            session.run(&open).await.map_err(|error| session.fault(&error))?;
        }
        Ok(capture)
    }

    fn has_old_rows(&self) -> bool {
        self.checked.outline.operation != Operation::Insert || self.checked.outline.is_upsert
    }

    /// Runs the statement. Returns the number of its rows, and the ids of those that can be kept.
    pub(super) async fn execute(&self) -> Result<(u64, Vec<String>), Error> {
        let most = usize::try_from(RECORDS_MAX).unwrap_or(usize::MAX);
        self.checked.execute_returning(&self.id, most).await
    }

    /// Reads the images of the rows with these ids. The server has counted `inserted` new rows.
    /// After an error, the transaction must be rolled back.
    pub(super) async fn finish(&self, ids: &[String], inserted: u64) -> Result<Captured, Fault> {
        let Checked { session, outline, .. } = self.checked;
        if self.undoable.changes_key {
            return Ok(Err(CHANGES_KEY.into()));
        }
        if self.locked.as_ref().is_some_and(|locked| ids.iter().any(|id| !locked.contains(id))) {
            return Err(refused("the statement wrote other rows than those that were locked"));
        }
        let set = session.rows(SET_IDS, &[(&ids, Type::TEXT_ARRAY)]).await;
        set.map_err(|error| session.fault(&error))?;
        let queries = [
            self.has_old_rows().then_some("FETCH ALL FROM old_rows"),
            (outline.operation != Operation::Delete).then_some(self.query.as_str()),
        ];
        let mut all: Vec<[Option<Image>; 2]> = ids.iter().map(|_| [None, None]).collect();
        for (side, query) in queries.into_iter().enumerate() {
            let (Some(query), mut room) = (query, IMAGE_BYTES_MAX) else { continue };
            let Some(found) = images::read(session, query, &[], &mut room).await? else {
                return Ok(Err(too_large()));
            };
            found.into_iter().for_each(|(at, image)| all[at][side] = Some(image));
        }
        let new = all.iter().filter(|[before, after]| before.is_none() && after.is_some()).count();
        // A row that got another key looks like a new one.
        if new as u64 > if outline.operation == Operation::Insert { inserted } else { 0 } {
            return Ok(Err(CHANGES_KEY.into()));
        }
        let rows: Vec<_> = all.into_iter().filter_map(|images| self.row(images)).collect();
        if rows.iter().any(|row| session.holds_secret(row)) {
            return Ok(Err("the rows of the statement contain a secret of this gate".into()));
        }
        Ok(Ok(rows))
    }

    /// Of an update, only the assigned and the changed columns are kept.
    fn row(&self, images: [Option<Image>; 2]) -> Option<TargetRow> {
        let Undoable { effect, columns, .. } = self.undoable;
        let [before, after] = match images {
            [Some(before), Some(after)] if columns.len() != effect.assigned.len() => {
                before.differences(&after, &effect.assigned)?.map(Some)
            }
            images => images,
        };
        let id = before.as_ref().or(after.as_ref())?.id.clone();
        Some(target_row(id, before, after))
    }
}

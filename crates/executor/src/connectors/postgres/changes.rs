//! The rows that a transaction has changed so far, table by table, cascades and triggers included.
//!
//! The server counts them for its statistics (`pg_stat_xact_all_tables`), also in subtransactions
//! that were rolled back, so a number may be too high. Partitions count as their root table.
//! Invariant: a change that these counters miss is refused, never taken for zero.

use std::collections::BTreeMap;

use tokio_postgres::types::Type;
use tokio_postgres::{Error, Row};
use types::TableName;

use super::session::Session;
use super::sql::quoted;
use crate::connectors::records::{Fault, refused};

/// Why the counters cannot be trusted: they are off, or a foreign table is being written.
const UNCOUNTED: &str = "SELECT NOT pg_catalog.current_setting('track_counts')::boolean, \
     (SELECT min(c.relname::text) FROM pg_catalog.pg_locks AS l \
     JOIN pg_catalog.pg_class AS c ON c.oid = l.relation \
     WHERE l.pid = pg_catalog.pg_backend_pid() AND l.mode = 'RowExclusiveLock' \
     AND c.relkind = 'f')";

/// Changed rows by table. The counters may include earlier transactions of the session, so only
/// the difference of two readings means anything.
pub(super) struct Counters(BTreeMap<String, u64>);

/// The tables in which deleting from one table changes rows through a foreign key.
pub(super) struct Cascades {
    own: String,
    referencing: Vec<String>,
    before: Counters,
}

impl Counters {
    /// Reads them, within a transaction.
    pub(super) async fn read(session: &Session) -> Result<Self, Fault> {
        check_counted(session).await?;
        let statement = format!(
            "SELECT {}, sum(s.changed)::bigint FROM (SELECT oid, \
             pg_catalog.pg_stat_get_xact_tuples_inserted(oid) \
             + pg_catalog.pg_stat_get_xact_tuples_updated(oid) \
             + pg_catalog.pg_stat_get_xact_tuples_deleted(oid) \
             FROM pg_catalog.pg_class WHERE relkind IN ('r', 'm')) AS s(id, changed) \
             WHERE s.changed > 0 GROUP BY 1",
            root_name("s.id")
        );
        let read = async {
            let entry = |row: &Row| Ok((row.try_get(0)?, row.try_get::<_, i64>(1)?.unsigned_abs()));
            session.rows(&statement, &[]).await?.iter().map(entry).collect::<Result<_, Error>>()
        };
        Ok(Self(read.await.map_err(|error| session.fault(&error))?))
    }

    /// The rows that were changed since these counters were read.
    pub(super) async fn since(&self, session: &Session) -> Result<BTreeMap<String, u64>, Fault> {
        let Self(mut changed) = Self::read(session).await?;
        changed.retain(|table, rows| {
            *rows = rows.saturating_sub(self.0.get(table).copied().unwrap_or_default());
            *rows > 0
        });
        // TRUNCATE counts no rows, but like all DDL it writes to the catalogue.
        if changed.keys().any(|table| table.starts_with("pg_catalog.")) {
            return Err(refused(
                "a trigger or function changed the system catalogue, as TRUNCATE and DDL do, so \
                 the affected rows cannot be counted",
            ));
        }
        Ok(changed)
    }
}

impl Cascades {
    /// Starts to count, unless no foreign key acts on a delete from this table.
    pub(super) async fn watch(session: &Session, table: &TableName) -> Result<Option<Self>, Fault> {
        let statement = format!(
            "SELECT DISTINCT {} FROM pg_catalog.pg_constraint AS k WHERE k.contype = 'f' \
             AND k.confdeltype IN ('c', 'n', 'd') AND {} = $1",
            root_name("k.conrelid"),
            root_name("k.confrelid")
        );
        let own = counted_name(session, &quoted(table)).await?;
        let read = async {
            let rows = session.rows(&statement, &[(&own, Type::TEXT)]).await?;
            rows.iter().map(|row| row.try_get(0)).collect::<Result<Vec<String>, Error>>()
        };
        let referencing = read.await.map_err(|error| session.fault(&error))?;
        if referencing.is_empty() {
            return Ok(None);
        }
        Ok(Some(Self { own, referencing, before: Counters::read(session).await? }))
    }

    /// Refuses deletes that have reached further rows: nobody saw those, and no rollback would
    /// restore them.
    pub(super) async fn check(&self, session: &Session, deleted: u64) -> Result<(), Fault> {
        for (table, rows) in self.before.since(session).await? {
            let others = rows.saturating_sub(if table == self.own { deleted } else { 0 });
            if others > 0 && self.referencing.contains(&table) {
                return Err(refused(format!(
                    "the deletes would cascade to {others} rows of {table}, which a rollback \
                     cannot restore; delete those first"
                )));
            }
        }
        Ok(())
    }
}

/// The name under which the rows of a table are counted. `table` is spelled as in a statement.
pub(super) async fn counted_name(session: &Session, table: &str) -> Result<String, Fault> {
    let statement = format!("SELECT {}", root_name("$1::text::regclass"));
    let read = async {
        let rows = session.rows(&statement, &[(&table, Type::TEXT)]).await?;
        rows.first().map_or(Ok(String::new()), |row| row.try_get(0))
    };
    read.await.map_err(|error| session.fault(&error))
}

/// Refuses a transaction whose changes the server does not count.
pub(super) async fn check_counted(session: &Session) -> Result<(), Fault> {
    let fault = |error: Error| session.fault(&error);
    for row in session.rows(UNCOUNTED, &[]).await.map_err(fault)? {
        if row.try_get::<_, bool>(0).map_err(fault)? {
            return Err(refused("affected rows cannot be counted while `track_counts` is off"));
        }
        if let Some(table) = row.try_get::<_, Option<&str>>(1).map_err(fault)? {
            let why = format!("affected rows cannot be counted in the foreign table {table}");
            return Err(refused(why));
        }
    }
    Ok(())
}

/// An expression for `schema.table` of a relation, or of the table that it is a partition of.
fn root_name(oid: &str) -> String {
    format!(
        "(SELECT pg_catalog.format('%I.%I', n.nspname, r.relname) FROM pg_catalog.pg_class AS r \
         JOIN pg_catalog.pg_namespace AS n ON n.oid = r.relnamespace \
         WHERE r.oid = coalesce(pg_catalog.pg_partition_root({oid})::oid, {oid}::oid))"
    )
}

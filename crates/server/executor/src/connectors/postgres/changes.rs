//! The rows that a transaction has changed so far, table by table, cascades and triggers included.
//!
//! The server counts them for its statistics (`pg_stat_xact_all_tables`), also in subtransactions
//! that were rolled back, so a number may be too high. Partitions count as their root table.
//! Invariant: a change that these counters miss is refused, never taken for zero.

use std::collections::BTreeMap;

use ledger::forms::previews::SideEffect;
use tokio_postgres::types::Type;
use tokio_postgres::{Error, Row};

use super::pipeline::both;
use super::session::Session;
use crate::connectors::records::{Fault, invalid, refused};

/// Why the counters cannot be trusted: they are off, or a foreign table is being written.
const UNCOUNTED: &str = "SELECT NOT pg_catalog.current_setting('track_counts')::boolean, \
     (SELECT min(c.relname::text) FROM pg_catalog.pg_locks AS l \
     JOIN pg_catalog.pg_class AS c ON c.oid = l.relation \
     WHERE l.pid = pg_catalog.pg_backend_pid() AND l.mode = 'RowExclusiveLock' \
     AND c.relkind = 'f')";

/// Begins a query with `stored(id)`: a relation, the relations that it is a view of, and their
/// partitions and children. `$1`: the relation's name or OID.
pub(super) const WITH_STORAGE: &str = "WITH RECURSIVE stored(id) AS (\
     SELECT pg_catalog.regclassin($1::text::cstring)::oid \
     UNION SELECT b.id FROM stored AS s, LATERAL (\
     SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = s.id UNION ALL \
     SELECT d.refobjid FROM pg_catalog.pg_rewrite AS w JOIN pg_catalog.pg_depend AS d \
     ON d.classid = 'pg_catalog.pg_rewrite'::regclass AND d.objid = w.oid \
     WHERE w.ev_class = s.id AND w.ev_type = '1' \
     AND d.refclassid = 'pg_catalog.pg_class'::regclass) AS b(id))";

/// Numbers of rows by what happened to them.
#[derive(Clone, Copy, Default)]
pub(super) struct Changes {
    pub(super) inserted: u64,
    pub(super) updated: u64,
    pub(super) deleted: u64,
}

/// Changed rows by table. The counters may include earlier transactions of the session, so only
/// the difference of two readings means anything.
pub(super) struct Counters {
    tables: BTreeMap<String, Changes>,
    /// Why they cannot be trusted.
    uncounted: Option<Fault>,
}

impl Changes {
    pub(super) fn total(self) -> u64 {
        self.inserted + self.updated + self.deleted
    }

    /// What exceeds `other`.
    pub(super) fn beyond(self, other: Self) -> Self {
        Self {
            inserted: self.inserted.saturating_sub(other.inserted),
            updated: self.updated.saturating_sub(other.updated),
            deleted: self.deleted.saturating_sub(other.deleted),
        }
    }

    /// Takes the rows that were `written` out of the changes of the table that stores them, and
    /// leaves in `written` what this table does not account for.
    pub(super) fn besides(self, written: &mut Self) -> Self {
        let rest = self.beyond(*written);
        *written = written.beyond(self);
        // An update that moves a row to another partition is a delete and an insert.
        let moved = rest.deleted.min(rest.inserted).min(written.updated);
        rest.beyond(Self { inserted: moved, updated: 0, deleted: moved })
    }
}

/// Adds up further changes by table, and leaves out tables that have none.
pub(super) fn side_effects(all: impl IntoIterator<Item = (String, Changes)>) -> Vec<SideEffect> {
    let mut sums: BTreeMap<String, SideEffect> = BTreeMap::new();
    for (table, changes) in all.into_iter().filter(|(_, changes)| changes.total() > 0) {
        let sum = sums.entry(table.clone()).or_insert(SideEffect { table, ..Default::default() });
        sum.inserted += changes.inserted;
        sum.updated += changes.updated;
        sum.deleted += changes.deleted;
    }
    sums.into_values().collect()
}

impl Counters {
    /// Reads them, within a transaction.
    pub(super) async fn read(session: &Session) -> Result<Self, Fault> {
        let statement = format!(
            "SELECT {}, sum(s.i)::bigint, sum(s.u)::bigint, sum(s.d)::bigint FROM (SELECT oid, \
             pg_catalog.pg_stat_get_xact_tuples_inserted(oid), \
             pg_catalog.pg_stat_get_xact_tuples_updated(oid), \
             pg_catalog.pg_stat_get_xact_tuples_deleted(oid) \
             FROM pg_catalog.pg_class WHERE relkind IN ('r', 'm')) AS s(id, i, u, d) \
             WHERE s.i + s.u + s.d > 0 GROUP BY 1",
            root_name("s.id")
        );
        let entry = |row: &Row| {
            let count = |at: usize| row.try_get(at).map(i64::unsigned_abs);
            Ok((
                row.try_get(0)?,
                Changes { inserted: count(1)?, updated: count(2)?, deleted: count(3)? },
            ))
        };
        let tables = async {
            let rows = session.rows(&statement, &[]).await;
            let tables = rows.and_then(|rows| rows.iter().map(entry).collect());
            tables.map_err(|error| session.fault(&error))
        };
        let (uncounted, tables) = both(uncounted(session), tables).await?;
        Ok(Self { tables, uncounted })
    }

    /// Refuses a transaction whose changes the server does not count.
    pub(super) fn check(&self) -> Result<(), Fault> {
        self.uncounted.clone().map_or(Ok(()), Err)
    }

    /// The rows that were changed since the counters `before` were read.
    pub(super) fn since(self, before: &Self) -> Result<BTreeMap<String, Changes>, Fault> {
        before.check().and(self.check())?;
        let mut changed = self.tables;
        changed.retain(|table, rows| {
            *rows = rows.beyond(before.tables.get(table).copied().unwrap_or_default());
            rows.total() > 0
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

/// The OIDs of the tables that a relation's rows come from, each with the names under which it and
/// its children are counted. A view has several if it joins them. Tables that it only consults, in
/// a condition or for a computed column, are left out.
///
/// The catalogue does not tell these apart, but a locking clause reaches only the former. Parsing
/// one locks no rows and needs no privileges. Call this before writing, since the checks of foreign
/// keys take the same lock.
pub(super) async fn row_sources(
    session: &Session,
    table: &str,
) -> Result<BTreeMap<String, Vec<String>>, Fault> {
    let locking = format!("SELECT FROM {table} FOR KEY SHARE");
    let statement = format!(
        "{WITH_STORAGE}, below(source, id) AS (\
         SELECT id, id FROM stored JOIN pg_catalog.pg_class AS c ON c.oid = id \
         WHERE c.relkind <> 'v' AND id IN (SELECT relation FROM pg_catalog.pg_locks \
         WHERE pid = pg_catalog.pg_backend_pid() AND mode = 'RowShareLock') \
         AND NOT EXISTS (SELECT FROM pg_catalog.pg_inherits \
         WHERE inhrelid = id AND inhparent IN (TABLE stored)) \
         UNION SELECT source, inhrelid FROM below JOIN pg_catalog.pg_inherits ON inhparent = id) \
         SELECT source::text, array_agg(DISTINCT {}) FROM below GROUP BY source",
        root_name("id")
    );
    let values = [(&table as _, Type::TEXT)];
    let found = both(session.parameter_types(&locking), session.rows(&statement, &values)).await;
    let entry = |row: &Row| Ok((row.try_get(0)?, row.try_get(1)?));
    let sources = found.and_then(|(_, rows)| rows.iter().map(entry).collect());
    sources.map_err(|error| session.fault(&error))
}

/// The name under which the rows of a table are counted. `table` is spelled as in a statement.
pub(super) async fn counted_name(session: &Session, table: &str) -> Result<String, Fault> {
    let statement = format!("SELECT {}", root_name("$1::text::regclass"));
    Ok(session.texts(&statement, &[(&table, Type::TEXT)]).await?.pop().unwrap_or_default())
}

/// Why the server does not count the changes of this transaction, if it does not.
pub(super) async fn uncounted(session: &Session) -> Result<Option<Fault>, Fault> {
    let fault = |error: Error| session.fault(&error);
    for row in session.rows(UNCOUNTED, &[]).await.map_err(fault)? {
        if row.try_get::<_, bool>(0).map_err(fault)? {
            return Ok(Some(refused(
                "affected rows cannot be counted while `track_counts` is off",
            )));
        }
        if let Some(table) = row.try_get::<_, Option<&str>>(1).map_err(fault)? {
            let why = format!("affected rows cannot be counted in the foreign table {table}");
            return Ok(Some(invalid(why)));
        }
    }
    Ok(None)
}

/// An expression for `schema.table` of a relation, or of the table that it is a partition of.
pub(super) fn root_name(oid: &str) -> String {
    format!(
        "(SELECT pg_catalog.format('%I.%I', n.nspname, r.relname) FROM pg_catalog.pg_class AS r \
         JOIN pg_catalog.pg_namespace AS n ON n.oid = r.relnamespace \
         WHERE r.oid = coalesce(pg_catalog.pg_partition_root({oid})::oid, {oid}::oid))"
    )
}

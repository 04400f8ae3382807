//! What triggers, rules and cascades change when records are written.
//!
//! Nobody has seen those rows, and a rollback does not restore them. Bookkeeping that grows with
//! the records, such as a history or a total, is permitted.
//! Invariant: unless the destination declares its table, no row is deleted but those of records.
//! A rollback's delete never cascades, whatever the destination declares.

use tokio_postgres::types::Type;
use types::{Operation, PostgresTarget};

use super::changes::{Changes, Counters, WITH_STORAGE, root_name, row_sources, storage};
use super::session::Session;
use super::sql::quoted;
use crate::connectors::records::{Fault, Record, refused};

/// Returns a row if a write to `stored` may reach further. Foreign keys act through triggers too.
const REACTIONS: &str = "SELECT '' FROM stored WHERE EXISTS (\
     SELECT FROM pg_catalog.pg_trigger WHERE tgrelid = id AND NOT tgisinternal UNION ALL \
     SELECT FROM pg_catalog.pg_rewrite WHERE ev_class = id AND ev_type <> '1' UNION ALL \
     SELECT FROM pg_catalog.pg_constraint WHERE confrelid = id \
     AND (confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd'))) LIMIT 1";

/// The values of `confdeltype` for `SET NULL` and `SET DEFAULT`.
const DETACHES: &str = "'n', 'd'";
/// The same, and `CASCADE`.
const CASCADES: &str = "'c', 'n', 'd'";

/// Returns a row if `$1` is a view.
const IS_VIEW: &str =
    "SELECT '' FROM pg_catalog.pg_class WHERE oid = $1::text::regclass AND relkind = 'v'";

/// Names as the counters spell them. `$1`: each as `schema.table`.
const COUNTED_NAMES: &str = "SELECT pg_catalog.format('%I.%I', split_part(t, '.', 1), \
     split_part(t, '.', 2)) FROM unnest($1::text[]) AS t";

/// The measurement of one transaction.
pub(super) struct SideEffects<'s> {
    session: &'s Session,
    target: &'s PostgresTarget,
    /// The tables in which the records may be stored.
    own: Vec<String>,
    /// For a rollback that deletes: the tables that its deletes would cascade to.
    protected: Vec<String>,
    before: Counters,
}

impl<'s> SideEffects<'s> {
    /// Starts to count, unless nothing reacts to a write or the destination permits everything.
    pub(super) async fn watch(
        session: &'s Session,
        target: &'s PostgresTarget,
        records: &[Record],
    ) -> Result<Option<Self>, Fault> {
        let undoes_insert = |one: &Record| one.is_rollback && one.operation == Operation::Delete;
        let protected = if records.iter().any(undoes_insert) {
            referring(session, target, CASCADES).await?
        } else {
            Vec::new()
        };
        let (query, table) = (format!("{WITH_STORAGE} {REACTIONS}"), quoted(&target.table));
        if (permits_everything(target) && protected.is_empty())
            || session.texts(&query, &[(&table, Type::TEXT)]).await?.is_empty()
        {
            return Ok(None);
        }
        let mut own = Vec::new();
        for source in row_sources(session, &table).await? {
            own.extend(storage(session, &source).await?);
        }
        let before = Counters::read(session).await.map_err(|fault| advised(fault, &protected))?;
        Ok(Some(Self { session, target, own, protected, before }))
    }

    /// Forgets the changes so far.
    pub(super) async fn restart(&mut self) -> Result<(), Fault> {
        let counters = Counters::read(self.session).await;
        self.before = counters.map_err(|fault| advised(fault, &self.protected))?;
        Ok(())
    }

    /// Refuses changes that are out of proportion to the `written` records, which set this many
    /// `fields`.
    pub(super) async fn check(&self, written: Changes, fields: u64) -> Result<(), Fault> {
        let Self { session, target, own, protected, before } = self;
        let changed = before.since(session).await.map_err(|fault| advised(fault, protected))?;
        let mut changed = Vec::from_iter(changed);
        // Of a join's tables, the one with the fewest changes is taken to hold the records.
        changed.sort_by_key(|(_, changes)| changes.total());
        let name = quoted(&target.table);
        let declared = if target.also_changes.is_empty() {
            Vec::new()
        } else {
            session.texts(COUNTED_NAMES, &[(&target.also_changes, Type::TEXT_ARRAY)]).await?
        };
        let detached = if written.deleted > 0 {
            referring(session, target, DETACHES).await?
        } else {
            Vec::new()
        };
        let updates_view = written.updated > 0
            && !session.texts(IS_VIEW, &[(&name, Type::TEXT)]).await?.is_empty();
        let mut unmatched = written;
        for (table, mut changes) in changed {
            let is_declared = permits_everything(target) || declared.contains(&table);
            let is_protected = written.deleted > 0 && protected.contains(&table);
            if is_declared && !is_protected {
                continue;
            }
            // Further updates behind a view overwrite more records than were counted.
            let is_behind_view = updates_view && own.contains(&table) && unmatched.updated > 0;
            if own.contains(&table) {
                (changes, unmatched) = (changes.beyond(unmatched), unmatched.beyond(changes));
                // An update that moves a row to another partition is a delete and an insert.
                let moved = changes.deleted.min(changes.inserted).min(unmatched.updated);
                changes = changes.beyond(Changes { inserted: moved, updated: 0, deleted: moved });
            }
            let reached =
                changes.deleted + if detached.contains(&table) { changes.updated } else { 0 };
            if is_protected && reached > 0 {
                return Err(refused(format!(
                    "deleting it would cascade to {reached} rows of {table}; delete or change \
                     those first, and then repeat"
                )));
            }
            // A history may have a row for each field, and an update may move an amount between
            // two totals.
            let bookkeeping = Changes {
                inserted: written.total() + fields,
                updated: if is_behind_view || detached.contains(&table) {
                    0
                } else {
                    written.total() + written.updated
                },
                deleted: 0,
            };
            if !is_declared && changes.beyond(bookkeeping).total() > 0 {
                return Err(refused(format!(
                    "the write would cascade to {} rows of {table}, which a rollback cannot \
                     restore; change those first, or list the table in the destination's \
                     `also_changes`",
                    changes.total()
                )));
            }
        }
        Ok(())
    }
}

fn permits_everything(target: &PostgresTarget) -> bool {
    target.also_changes.iter().any(|name| name == PostgresTarget::ANY_TABLE)
}

/// The tables whose foreign keys have one of these actions when a record is deleted.
async fn referring(
    session: &Session,
    target: &PostgresTarget,
    actions: &str,
) -> Result<Vec<String>, Fault> {
    let query = format!(
        "{WITH_STORAGE} SELECT DISTINCT {} FROM stored JOIN pg_catalog.pg_constraint AS k \
         ON k.confrelid = id WHERE k.confdeltype IN ({actions})",
        root_name("k.conrelid")
    );
    session.texts(&query, &[(&quoted(&target.table), Type::TEXT)]).await
}

/// Adds the remedy to a refusal to count.
fn advised(fault: Fault, protected: &[String]) -> Fault {
    let Fault::Refused(refusal) = fault else { return fault };
    let remedy = if protected.is_empty() {
        "to write without counting, set `also_changes: [\"*\"]`"
    } else {
        "a delete could cascade unnoticed, so delete the inserted rows by hand"
    };
    refused(format!("{}; {remedy}", refusal.why))
}

//! Checks a statement at the server without running it.
//!
//! Invariant: a preview and a run make the same checks, under the same settings.

use std::pin::pin;
use std::sync::Arc;

use futures::TryStreamExt as _;
use tokio_postgres::Error;
use tokio_postgres::types::Type;
use types::PostgresTarget;

use super::outline::{GENERATORS, Outline, RowSource};
use super::payload::Statement;
use super::undoable::Undoable;
use crate::connectors::postgres::changes::{counted_name, uncounted};
use crate::connectors::postgres::columns::Columns;
use crate::connectors::postgres::pipeline::{both, pipeline};
use crate::connectors::postgres::session::{Session, TextParameter, Value};
use crate::connectors::postgres::sql;
use crate::connectors::postgres::style::Style;
use crate::connectors::postgres::table::Table;
use crate::connectors::records::{Fault, invalid};

pub(super) const CHANGES_EFFECTS: &str = "a statement may not change the gate's table of effects";

/// The server must end quoted texts where the outline did. A subquery with `LIMIT` but no order
/// must find the same rows in a query as in the statement, so tables are scanned from their start.
const SETTINGS: &str = "SET LOCAL standard_conforming_strings = on; \
     SET LOCAL synchronize_seqscans = off; SET LOCAL max_parallel_workers_per_gather = 0";

/// The first of the names `$1` that belongs to a function which may have side effects. Functions
/// that the statement cannot call do not count: `$2` has the schemas that it may name. Nor do the
/// generators `$3`, if they are compiled code of the server or of an extension.
const VOLATILE: &str = "SELECT p.proname::text FROM pg_catalog.pg_proc AS p \
     JOIN pg_catalog.pg_namespace AS n ON n.oid = p.pronamespace \
     JOIN pg_catalog.pg_language AS l ON l.oid = p.prolang \
     WHERE p.proname = ANY ($1::text[]::name[]) AND p.provolatile = 'v' \
     AND p.prorettype <> 'pg_catalog.trigger'::regtype \
     AND NOT 'pg_catalog.internal'::regtype::oid = ANY (p.proargtypes) \
     AND n.nspname = ANY (pg_catalog.current_schemas(true) || $2::text[]::name[]) \
     AND NOT (l.lanname IN ('internal', 'c') AND p.proname = ANY ($3::text[]::name[])) \
     ORDER BY 1 LIMIT 1";

/// Returns a row if both name the same table. The second one need not exist yet.
const SAME_TABLE: &str = "SELECT '' WHERE $1::text::regclass = pg_catalog.to_regclass($2)";

/// The columns that tell the rows of a table apart: its primary key, or else all of them. A view
/// has none, because it may leave them out. `$1`: the table.
const IDENTITY: &str = "SELECT a.attname::text FROM pg_catalog.pg_class AS c \
     JOIN pg_catalog.pg_attribute AS a ON a.attrelid = c.oid \
     LEFT JOIN pg_catalog.pg_constraint AS k ON k.conrelid = c.oid AND k.contype = 'p' \
     WHERE c.oid = $1::text::regclass AND c.relkind IN ('r', 'p') AND a.attnum > 0 \
     AND NOT a.attisdropped AND (k.oid IS NULL OR a.attnum = ANY (k.conkey))";

/// A statement that the server has parsed and the gate accepts, with the catalogue of its table.
pub(super) struct Checked<'s> {
    pub(super) session: Arc<Session>,
    pub(super) target: &'s PostgresTarget,
    pub(super) outline: &'s Outline,
    /// Queries for them must begin with the `WITH` of the outline.
    pub(super) rows: RowSource,
    pub(super) style: Style,
    /// The name under which the rows of its own table are counted.
    pub(super) table: String,
    pub(super) columns: Columns,
    /// See [`IDENTITY`].
    pub(super) identity: Vec<String>,
    pub(super) undoable: Undoable,
    sql: &'s str,
    types: Vec<Type>,
    texts: Vec<Option<String>>,
}

impl<'s> Checked<'s> {
    /// Refuses what cannot be parsed or cannot be bounded. It runs nothing of the statement, so it
    /// may be pipelined behind BEGIN. [`Self::plan`] must be the next step.
    pub(super) async fn new(
        session: Arc<Session>,
        target: &'s PostgresTarget,
        statement: &'s Statement,
    ) -> Result<Self, Fault> {
        let (outline, sql) = (&statement.outline, statement.sql.as_str());
        let own = [(&outline.table as _, Type::TEXT)];
        let (((), style), (), types, (), table, columns, identity, undoable) = pipeline!(
            both(apply_settings(&session), Style::read(&session)),
            check_calls(&session, outline),
            parameter_types(&session, statement),
            check_table(&session, target, outline),
            counted_name(&session, &outline.table),
            Columns::read(&session, &outline.table),
            session.texts(IDENTITY, &own),
            Undoable::read(&session, outline),
        )
        .await?;
        let texts = statement.texts(&types);
        let rows = outline.rows(&sql::name(&undoable.effect.table.schema));
        Ok(Self {
            session,
            target,
            outline,
            rows,
            style,
            table,
            columns,
            identity,
            undoable,
            sql,
            types,
            texts,
        })
    }

    /// An expression for the id of a row that goes by this name. The table must have a key.
    pub(super) fn id(&self, row: &str) -> Result<String, Fault> {
        let target = self.undoable.target(self.target);
        Ok(self.style.spelled(&Table::new(&target, self.columns.clone())?.rows.id(row)))
    }

    /// Planning checks privileges and the values of parameters, which parsing does not.
    pub(super) async fn plan(&self) -> Result<(), Fault> {
        self.query(&format!("EXPLAIN {}", self.sql)).await.map(drop)
    }

    /// The first column, which is text, of a query with the statement's parameters.
    pub(super) async fn query(&self, query: &str) -> Result<Vec<String>, Fault> {
        let rows = self.session.rows(query, &self.bind(&self.parameters())).await;
        let texts = rows.and_then(|rows| rows.iter().map(|row| row.try_get(0)).collect());
        texts.map_err(|error| self.session.fault_of_statement(&error))
    }

    /// The same for a query that the gate can do without. It is `None` if the server refuses it.
    pub(super) async fn optional(&self, query: &str) -> Result<Option<Vec<String>>, Fault> {
        let found = async {
            match self.query(query).await {
                Err(Fault::Refused(_)) => Ok(None),
                found => found.map(Some),
            }
        };
        let undone = self.session.perform("ROLLBACK TO optional; RELEASE optional");
        // The planner overestimates a recursive query, and would take half a second to compile it.
        let begun = self.session.perform("SAVEPOINT optional; SET LOCAL jit = off");
        Ok(pipeline!(begun, found, undone).await?.1)
    }

    /// Runs the statement, and returns the number of rows that the server reports.
    pub(super) async fn execute(&self) -> Result<u64, Error> {
        self.session.change(self.sql, &self.bind(&self.parameters())).await
    }

    /// Passes on the text in each row of a query or a write, and returns the number of rows.
    pub(super) async fn for_each_text(
        &self,
        statement: &str,
        mut take: impl FnMut(&str),
    ) -> Result<u64, Error> {
        let parameters = self.parameters();
        let mut rows = pin!(self.session.stream(statement, &self.bind(&parameters)).await?);
        let mut count = 0;
        while let Some(row) = rows.try_next().await? {
            count += 1;
            take(row.try_get(0)?);
        }
        Ok(count)
    }

    fn parameters(&self) -> Vec<Option<TextParameter<'_>>> {
        self.texts.iter().map(|text| text.as_deref().map(TextParameter)).collect()
    }

    /// The types are stated, because the query of a preview may not use every parameter.
    fn bind<'p>(&self, parameters: &'p [Option<TextParameter<'_>>]) -> Vec<Value<'p>> {
        parameters.iter().zip(&self.types).map(|(text, kind)| (text as _, kind.clone())).collect()
    }
}

/// Prepares the current transaction for a statement and the queries for its rows.
pub(super) async fn apply_settings(session: &Session) -> Result<(), Fault> {
    session.perform(SETTINGS).await
}

async fn check_calls(session: &Session, outline: &Outline) -> Result<(), Fault> {
    let generators = GENERATORS.map(|(name, _)| name.to_owned()).to_vec();
    let names: [Value<'_>; 3] =
        [&outline.calls, &outline.names, &generators].map(|list| (list as _, Type::TEXT_ARRAY));
    let Some(name) = session.texts(VOLATILE, &names).await?.pop() else { return Ok(()) };
    Err(invalid(format!(
        "the function `{name}` is volatile, so its effects cannot be previewed or bounded"
    )))
}

async fn parameter_types(session: &Session, statement: &Statement) -> Result<Vec<Type>, Fault> {
    let types = session.parameter_types(&statement.sql).await;
    let types = types.map_err(|error| session.fault_of_parsing(&error))?;
    if types.len() != statement.outline.parameters {
        return Err(invalid("the server finds other parameters in the statement than the gate"));
    }
    Ok(types)
}

/// Parsing has locked the statement's table, so a foreign one shows already.
async fn check_table(
    session: &Session,
    target: &PostgresTarget,
    outline: &Outline,
) -> Result<(), Fault> {
    let effects = sql::quoted(&target.effects);
    let tables: [Value<'_>; 2] = [(&outline.table, Type::TEXT), (&effects, Type::TEXT)];
    let (uncounted, same) =
        pipeline!(uncounted(session), session.texts(SAME_TABLE, &tables)).await?;
    uncounted.or(same.first().map(|_| invalid(CHANGES_EFFECTS))).map_or(Ok(()), Err)
}

//! Checks a statement at the server without running it.
//!
//! Invariant: a preview and a run make the same checks, under the same settings.

use std::pin::pin;

use futures::TryStreamExt as _;
use tokio_postgres::Error;
use tokio_postgres::types::Type;
use types::PostgresTarget;

use super::outline::{GENERATORS, Outline};
use super::payload::Statement;
use crate::connectors::postgres::changes::{check_counted, counted_name};
use crate::connectors::postgres::session::{Session, TextParameter, Value};
use crate::connectors::postgres::sql;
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

/// A statement that the server has planned and the gate accepts.
pub(super) struct Checked<'s> {
    pub(super) session: &'s Session,
    pub(super) outline: &'s Outline,
    /// The name under which the rows of its own table are counted.
    pub(super) table: String,
    types: Vec<Type>,
    texts: Vec<Option<String>>,
}

impl<'s> Checked<'s> {
    /// Refuses what cannot run or cannot be bounded, within a transaction.
    pub(super) async fn new(
        session: &'s Session,
        target: &PostgresTarget,
        statement: &'s Statement,
    ) -> Result<Self, Fault> {
        let fault = |error: Error| session.fault_of_statement(&error);
        let outline = &statement.outline;
        apply_settings(session).await?;
        let generators = GENERATORS.map(|(name, _)| name.to_owned()).to_vec();
        let names: [Value<'_>; 3] =
            [&outline.calls, &outline.names, &generators].map(|list| (list as _, Type::TEXT_ARRAY));
        if let Some(name) = session.texts(VOLATILE, &names).await?.first() {
            return Err(invalid(format!(
                "the function `{name}` is volatile, so its effects cannot be previewed or bounded"
            )));
        }
        let types = session.parameter_types(&statement.sql).await.map_err(fault)?;
        if types.len() != outline.parameters {
            return Err(invalid(
                "the server finds other parameters in the statement than the gate",
            ));
        }
        // Parsing has locked the statement's table, so a foreign one shows already.
        check_counted(session).await?;
        let effects = sql::quoted(&target.effects);
        let tables: [Value<'_>; 2] = [(&outline.table, Type::TEXT), (&effects, Type::TEXT)];
        if !session.texts(SAME_TABLE, &tables).await?.is_empty() {
            return Err(invalid(CHANGES_EFFECTS));
        }
        let table = counted_name(session, &outline.table).await?;
        let checked = Self { session, outline, table, texts: statement.texts(&types), types };
        // Planning checks privileges and the values of parameters, which parsing does not.
        checked.query(&format!("EXPLAIN {}", statement.sql)).await?;
        Ok(checked)
    }

    /// The first column, which is text, of a query with the statement's parameters.
    pub(super) async fn query(&self, query: &str) -> Result<Vec<String>, Fault> {
        let rows = self.session.rows(query, &self.bind(&self.parameters())).await;
        let texts = rows.and_then(|rows| rows.iter().map(|row| row.try_get(0)).collect());
        texts.map_err(|error| self.session.fault_of_statement(&error))
    }

    /// Runs the statement, and returns the number of rows that the server reports.
    pub(super) async fn execute(&self, statement: &Statement) -> Result<u64, Error> {
        self.session.change(&statement.sql, &self.bind(&self.parameters())).await
    }

    /// Runs it so that it returns a text for each row. Returns their number, and the first `most`.
    pub(super) async fn execute_returning(
        &self,
        text: &str,
        most: usize,
    ) -> Result<(u64, Vec<String>), Error> {
        let statement = format!("{} RETURNING {text}", self.outline.body);
        let parameters = self.parameters();
        let mut rows = pin!(self.session.stream(&statement, &self.bind(&parameters)).await?);
        let (mut count, mut texts) = (0, Vec::new());
        while let Some(row) = rows.try_next().await? {
            count += 1;
            if texts.len() < most {
                texts.push(row.try_get(0)?);
            }
        }
        Ok((count, texts))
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
    let settings = format!("{SETTINGS}; {}", sql::DATABASE_TIME_ZONE);
    session.run(&settings).await.map_err(|error| session.fault(&error))
}

//! The columns of a table, as the catalogue describes them.

use std::collections::BTreeMap;

use tokio_postgres::types::Type;
use tokio_postgres::{Error, Row};

use super::session::Session;
use super::sql::Spelling;
use crate::connectors::records::Fault;

/// The name of each column, and the members of [`Column`] in their order. For the spelling, domains
/// and arrays are followed to their base types. `$1`: the table.
const COLUMNS: &str = "SELECT a.attname::text, a.attnum, \
     pg_catalog.format_type(a.atttypid, a.atttypmod), pg_catalog.format_type(a.atttypid, -1), \
     (WITH RECURSIVE parts(id) AS (SELECT a.atttypid UNION \
     SELECT CASE y.typtype WHEN 'd' THEN y.typbasetype ELSE y.typelem END FROM parts \
     JOIN pg_catalog.pg_type AS y ON y.oid = id WHERE y.typtype = 'd' OR y.typcategory = 'A') \
     SELECT CASE WHEN bool_or(id = 'pg_catalog.json'::regtype OR y.typtype = 'c' \
     OR id <> 'pg_catalog.jsonb'::regtype AND EXISTS (SELECT FROM pg_catalog.pg_cast \
     WHERE castsource = id AND casttarget = 'pg_catalog.json'::regtype)) \
     OR bool_or(y.typcategory = 'A') AND bool_or(id = 'pg_catalog.jsonb'::regtype) THEN 'opaque' \
     WHEN bool_or(y.typcategory = 'A') THEN 'array' \
     WHEN bool_or(id = 'pg_catalog.jsonb'::regtype) THEN 'jsonb' \
     WHEN bool_or(y.typcategory = 'D') THEN 'time' ELSE 'plain' END \
     FROM parts JOIN pg_catalog.pg_type AS y ON y.oid = id), \
     a.attgenerated <> '', a.attidentity = 'a', \
     pg_catalog.pg_column_is_updatable(a.attrelid, a.attnum, true), \
     pg_catalog.has_column_privilege(a.attrelid, a.attnum, 'SELECT'), \
     pg_catalog.has_column_privilege(a.attrelid, a.attnum, 'UPDATE') \
     FROM pg_catalog.pg_attribute AS a \
     WHERE a.attrelid = $1::text::regclass AND a.attnum > 0 AND NOT a.attisdropped";

/// All columns, by name.
#[derive(Clone, PartialEq)]
pub(super) struct Columns(pub(super) BTreeMap<String, Column>);

#[derive(Clone, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "the catalogue has these independent facts")]
pub(super) struct Column {
    number: i16,
    /// Its type.
    pub(super) kind: String,
    /// The same without a length.
    pub(super) bare_kind: String,
    pub(super) spelling: Spelling,
    pub(super) is_generated: bool,
    /// It is `GENERATED ALWAYS AS IDENTITY`.
    is_identity: bool,
    /// False for what a view computes.
    pub(super) is_updatable: bool,
    pub(super) may_read: bool,
    pub(super) may_update: bool,
}

impl Columns {
    /// `table` is spelled as in a statement.
    pub(super) async fn read(session: &Session, table: &str) -> Result<Self, Fault> {
        let rows = session.rows(COLUMNS, &[(&table, Type::TEXT)]).await;
        let columns = rows.and_then(|rows| rows.iter().map(Column::from_row).collect());
        columns.map(Self).map_err(|error| session.fault(&error))
    }

    /// The names of some columns, in the table's order.
    pub(super) fn names(&self, is_wanted: impl Fn(&Column) -> bool) -> Vec<&str> {
        let mut wanted: Vec<_> = self.0.iter().filter(|(_, column)| is_wanted(column)).collect();
        wanted.sort_by_key(|(_, column)| column.number);
        wanted.into_iter().map(|(name, _)| name.as_str()).collect()
    }
}

impl Column {
    fn from_row(row: &Row) -> Result<(String, Self), Error> {
        let column = Self {
            number: row.try_get(1)?,
            kind: row.try_get(2)?,
            bare_kind: row.try_get(3)?,
            spelling: Spelling::from_name(row.try_get(4)?),
            is_generated: row.try_get(5)?,
            is_identity: row.try_get(6)?,
            is_updatable: row.try_get(7)?,
            may_read: row.try_get(8)?,
            may_update: row.try_get(9)?,
        };
        Ok((row.try_get(0)?, column))
    }

    /// Whether its values can come from others than the server.
    pub(super) fn takes_values(&self) -> bool {
        !self.is_generated && !self.is_identity
    }
}

//! The statements, made for one table and its columns.
//!
//! Names are quoted, values are never part of a statement, and types are those of the catalogue. A
//! statement names only the key and the columns that are touched, so the gate's user needs no other
//! privileges. Those that write are to be run through [`style::unpinned`].

use types::{PostgresTarget, TableName};

use super::{style, values};

/// Makes a transaction read-only if a new session would be. `ALTER DATABASE` and `ALTER ROLE` do
/// not reach open sessions, which the gate and poolers keep. The most specific setting counts.
const FOLLOW_READ_ONLY: &str = "SELECT pg_catalog.set_config('transaction_read_only', 'on', true) \
     WHERE (SELECT option_value::boolean \
     FROM pg_catalog.pg_db_role_setting, pg_catalog.pg_options_to_table(setconfig) \
     WHERE option_name = 'default_transaction_read_only' \
     AND setrole IN (0, pg_catalog.quote_ident(session_user)::regrole::oid) \
     AND setdatabase IN (0, (SELECT oid FROM pg_catalog.pg_database \
     WHERE datname = pg_catalog.current_database())) \
     ORDER BY setrole DESC, setdatabase DESC LIMIT 1)";

/// The columns of a table that the user may read. `$1`: the table.
pub(crate) const READABLE_COLUMNS: &str = "SELECT attname::text FROM pg_catalog.pg_attribute \
     WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped \
     AND pg_catalog.has_column_privilege(attrelid, attnum, 'SELECT')";

/// A condition that is true only within a transaction that [`opening`] has begun.
pub(super) const IS_WRITING: &str = "pg_catalog.current_setting('gate.writing', true) = 'on'";

/// What a transaction that writes sees of concurrent ones.
#[derive(Clone, Copy)]
pub(super) enum Isolation {
    ReadCommitted,
    /// It sees one snapshot, and fails instead of writing a row that has changed since.
    RepeatableRead,
}

/// Begins a transaction that writes. A server with `synchronous_commit = off` waits for its disk
/// here: what is reported as done must stay done. Triggers can read the trace context.
///
/// It does not ask for `READ WRITE`, which would override a server that was retired as read-only.
pub(super) fn opening(target: &PostgresTarget, isolation: Isolation) -> String {
    let level = match isolation {
        Isolation::ReadCommitted => "READ COMMITTED",
        Isolation::RepeatableRead => "REPEATABLE READ",
    };
    let trace = traces::current().map(|trace| format!("SET LOCAL gate.traceparent = '{trace}'; "));
    let spelling = if target.takes_statements { String::new() } else { style::noted_and_pinned() };
    format!(
        "BEGIN ISOLATION LEVEL {level}; SET LOCAL gate.writing = 'on'; \
         {}; {FOLLOW_READ_ONLY}; {spelling}; {}\
         SELECT set_config('synchronous_commit', 'on', true) \
         WHERE current_setting('synchronous_commit') = 'off'",
        limits(target),
        trace.unwrap_or_default()
    )
}

/// Begins a transaction that reads records, all of them from one snapshot.
pub(crate) fn reading(target: &PostgresTarget) -> String {
    format!("{}; {}", querying(target), style::pinned())
}

/// The same for SQL that users wrote, which keeps the session's own settings.
pub(crate) fn querying(target: &PostgresTarget) -> String {
    format!("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; {}", limits(target))
}

/// A node that fails within a transaction keeps its locks no longer than a statement may take.
fn limits(target: &PostgresTarget) -> String {
    let PostgresTarget { statement_timeout_ms, lock_timeout_ms, .. } = target;
    format!(
        "SET LOCAL statement_timeout = {statement_timeout_ms}; \
         SET LOCAL lock_timeout = {lock_timeout_ms}; \
         SET LOCAL idle_in_transaction_session_timeout = {statement_timeout_ms}"
    )
}

/// A table as statements name it.
pub(crate) fn quoted(table: &TableName) -> String {
    format!("{}.{}", name(&table.schema), name(&table.name))
}

/// A name as a quoted identifier, whatever is in it.
#[must_use]
pub fn name(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// How well JSON expresses the values of a column.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Spelling {
    Plain,
    /// Like `Plain`, for a date or a time.
    Time,
    /// Not the JSON value `null`.
    Jsonb,
    /// Not indexes that start elsewhere than at 1.
    Array,
    /// No value is sure to return from JSON as it was, as with `json`, `jsonb[]` or a composite.
    Opaque,
}

impl Spelling {
    pub(super) fn from_name(name: &str) -> Self {
        match name {
            "plain" => Self::Plain,
            "time" => Self::Time,
            "jsonb" => Self::Jsonb,
            "array" => Self::Array,
            _ => Self::Opaque,
        }
    }

    /// An expression for the SQL text of a column's value, which is null if JSON expresses it.
    /// `None` if JSON always does.
    pub(super) fn literal(self, column: &str) -> Option<String> {
        let column = format!("t.{}", name(column));
        let condition = match self {
            Self::Plain | Self::Time => return None,
            Self::Jsonb => format!("to_jsonb({column}) = 'null'"),
            Self::Array => format!("{column}::text LIKE '[%'"),
            Self::Opaque => "true".into(),
        };
        Some(format!("CASE WHEN {condition} THEN {column}::text END"))
    }
}

/// A column of a key.
pub(super) struct KeyColumn {
    /// Quoted.
    pub(super) name: String,
    /// Its type, without a length that would cut an id off.
    pub(super) kind: String,
    pub(super) is_generated: bool,
}

/// The parts that all statements about rows share.
pub(super) struct Rows {
    /// The table.
    pub(super) table: String,
    key: Vec<KeyColumn>,
    /// The condition that the row `t` has the id `w.id`.
    pub(super) matches: String,
}

impl Rows {
    pub(super) fn new(table: String, key: Vec<KeyColumn>) -> Self {
        let mut rows = Self { table, key, matches: String::new() };
        let equal = rows.key_values().map(|(column, value)| format!("t.{} = {value}", column.name));
        rows.matches = equal.collect::<Vec<_>>().join(" AND ");
        rows
    }

    /// Each column of the key, with its value in `w.id`.
    fn key_values(&self) -> impl Iterator<Item = (&KeyColumn, String)> {
        self.key.iter().enumerate().map(|(at, column)| match self.key.len() {
            1 => (column, format!("w.id::{}", column.kind)),
            _ => (column, format!("(w.id::jsonb ->> {at})::{}", column.kind)),
        })
    }

    /// An expression for the id of a row of the table, which goes by this name.
    pub(super) fn id(&self, row: &str) -> String {
        let texts: Vec<_> =
            self.key.iter().map(|one| format!("{row}.{}::text", one.name)).collect();
        match texts.as_slice() {
            [only] => only.clone(),
            all => format!("to_json(ARRAY[{}])::text", all.join(", ")),
        }
    }

    /// For each id that has a row: its place, its id as the server spells it, some columns as JSON,
    /// and the SQL text of those that need it. `ids` is an expression for an array of texts.
    pub(super) fn images(&self, ids: &str, columns: &[(&str, Spelling)]) -> String {
        let Self { table, matches, .. } = self;
        let names: Vec<&str> = columns.iter().map(|(name, _)| *name).collect();
        let literals = columns.iter().filter_map(|(column, spelling)| {
            Some(format!("{} AS {}", spelling.literal(column)?, name(column)))
        });
        let literals = match literals.collect::<Vec<_>>().join(", ") {
            none if none.is_empty() => "NULL".to_owned(),
            some => format!(
                "(SELECT nullif(jsonb_strip_nulls(to_jsonb(s.*)), '{{}}') \
                 FROM (SELECT {some}) AS s)"
            ),
        };
        format!(
            "SELECT w.at, {}, (SELECT to_jsonb(s.*) FROM (SELECT {}) AS s)::text, {literals}::text \
             FROM unnest({ids}) WITH ORDINALITY AS w(id, at) JOIN {table} AS t ON {matches}",
            self.id("t"),
            listed(&names, |column| format!("t.{column}")),
        )
    }

    /// Locks rows in the order of their keys; returns the place of each id that has one.
    /// `$1`: ids.
    pub(super) fn lock(&self) -> String {
        let Self { table, key, matches } = self;
        let order: Vec<_> = key.iter().map(|column| format!("t.{}", column.name)).collect();
        format!(
            "SELECT w.at, {} FROM unnest($1::text[]) WITH ORDINALITY AS w(id, at) \
             JOIN {table} AS t ON {matches} ORDER BY {} FOR UPDATE OF t",
            self.id("t"),
            order.join(", ")
        )
    }

    /// The current values of some columns, as JSON, of each row that exists.
    /// `$1`: ids.
    pub(super) fn current(&self, columns: &[&str]) -> String {
        let Self { table, matches, .. } = self;
        let columns = listed(columns, |column| format!("t.{column}"));
        format!(
            "SELECT w.at, (SELECT to_jsonb(s.*) FROM (SELECT {columns}) AS s)::text \
             FROM unnest($1::text[]) WITH ORDINALITY AS w(id, at) \
             JOIN {table} AS t ON {matches}"
        )
    }

    /// The fields that are not as expected. What was written may be read back in another spelling,
    /// so it is also compared as the server would return it, if that is requested.
    /// `$1`: ids, `$2`: for each the expected values by column.
    pub(super) fn differing(&self, columns: &[(&str, &str)], as_written: bool) -> String {
        let Self { table, matches, .. } = self;
        let names: Vec<&str> = columns.iter().map(|(name, _)| *name).collect();
        let (typed, given) = match as_written {
            true => (
                format!(
                    "CROSS JOIN LATERAL jsonb_to_record(w.expected::jsonb) AS x({}) \
                     CROSS JOIN LATERAL to_jsonb(x.*) AS k(kept)",
                    typed_names(columns)
                ),
                "AND n.found -> e.column_name IS DISTINCT FROM k.kept -> e.column_name",
            ),
            false => (String::new(), ""),
        };
        let columns = listed(&names, |column| format!("t.{column}"));
        format!(
            "SELECT w.at, e.column_name \
             FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS w(id, expected, at) \
             JOIN {table} AS t ON {matches} \
             CROSS JOIN LATERAL (SELECT to_jsonb(s.*) FROM (SELECT {columns}) AS s) AS n(found) \
             CROSS JOIN LATERAL jsonb_each(w.expected::jsonb) AS e(column_name, value) {typed} \
             WHERE n.found -> e.column_name IS DISTINCT FROM e.value {given} ORDER BY 1, 2"
        )
    }

    /// Writes columns, except in rows that would not keep a value as it was approved.
    /// `$1`: ids, `$2`: for each its new values by column.
    pub(super) fn update(&self, columns: &[(&str, &str)], is_rollback: bool) -> String {
        let (table, given, matches) =
            (&self.table, self.given(columns, is_rollback), self.matches_given());
        let set = columns.iter().enumerate();
        let set: Vec<_> =
            set.map(|(at, (column, _))| format!("{} = g.v{at}", name(column))).collect();
        format!("UPDATE {table} AS t SET {} FROM {given} WHERE {matches}", set.join(", "))
    }

    /// Adds rows, except those that would not keep a value as it was approved. Only a rollback
    /// supplies values for identity columns that are `GENERATED ALWAYS`.
    /// `$1`: ids, `$2`: for each its values by column.
    pub(super) fn insert(&self, columns: &[(&str, &str)], is_rollback: bool) -> String {
        let overriding = if is_rollback { "OVERRIDING SYSTEM VALUE" } else { "" };
        let key = self.key.iter().enumerate().filter(|(_, one)| !(is_rollback && one.is_generated));
        let key = key.map(|(at, column)| (column.name.clone(), format!("g.k{at}")));
        let others = columns.iter().enumerate();
        let others = others.map(|(at, (column, _))| (name(column), format!("g.v{at}")));
        let (names, values): (Vec<_>, Vec<_>) = key.chain(others).unzip();
        let (table, names, values) = (&self.table, names.join(", "), values.join(", "));
        let given = self.given(columns, is_rollback);
        format!("INSERT INTO {table} ({names}) {overriding} SELECT {values} FROM {given}")
    }

    /// The first row with a value that does not return from JSON as it is, and that column. A
    /// `json` column may return in another spelling. `$1`: ids.
    pub(super) fn unrestorable(&self, columns: &[(&str, &str)]) -> String {
        let Self { table, matches, .. } = self;
        let names: Vec<&str> = columns.iter().map(|(name, _)| *name).collect();
        let differs = |&(column, kind): &(&str, &str)| {
            let cast = match kind {
                "json" => "::jsonb::text",
                "json[]" => "::jsonb[]::text",
                _ => "::text",
            };
            let column = name(column);
            format!("t.{column}{cast} IS DISTINCT FROM n.{column}{cast}")
        };
        format!(
            "SELECT w.at, c.at FROM unnest($1::text[]) WITH ORDINALITY AS w(id, at) \
             JOIN {table} AS t ON {matches} \
             CROSS JOIN LATERAL (SELECT to_jsonb(s.*) FROM (SELECT {}) AS s) AS j(stored) \
             CROSS JOIN LATERAL jsonb_to_record(j.stored) AS n({}) \
             CROSS JOIN LATERAL unnest(ARRAY[{}]) WITH ORDINALITY AS c(differs, at) \
             WHERE c.differs ORDER BY 1, 2 LIMIT 1",
            listed(&names, |column| format!("t.{column}")),
            typed_names(columns),
            columns.iter().map(differs).collect::<Vec<_>>().join(", ")
        )
    }

    /// The values of a column that JSON does not express, each as `[id, SQL text]`. `literal` is
    /// from [`Spelling::literal`]. `$1`: ids.
    pub(super) fn literals(&self, literal: &str) -> String {
        let Self { table, matches, .. } = self;
        format!(
            "SELECT jsonb_build_array(w.id, {literal})::text FROM unnest($1::text[]) AS w(id) \
             JOIN {table} AS t ON {matches} WHERE {literal} IS NOT NULL"
        )
    }

    /// Sets a column to the value that it has. `$1`: ids.
    pub(super) fn touch(&self, column: &str) -> String {
        let (table, given, matches) = (&self.table, self.given(&[], false), self.matches_given());
        let column = name(column);
        format!("UPDATE {table} AS t SET {column} = t.{column} FROM {given} WHERE {matches}")
    }

    /// Removes rows. `$1`: ids.
    pub(super) fn delete(&self) -> String {
        let (table, given, matches) = (&self.table, self.given(&[], false), self.matches_given());
        format!("DELETE FROM {table} AS t USING {given} WHERE {matches}")
    }

    /// The records of a statement that writes, as the rows `g`: the key in `k0`, `k1` and so on,
    /// and the new values from `v0` on. Those that would not keep a value are left out.
    fn given(&self, columns: &[(&str, &str)], is_rollback: bool) -> String {
        let key = self.key_values().enumerate().map(|(at, (_, value))| format!("{value} AS k{at}"));
        let values = key.chain(new_values(columns, is_rollback)).collect::<Vec<_>>().join(", ");
        let rows = if columns.is_empty() {
            style::pinned_rows(&values, "unnest($1::text[]) AS w(id)", "true")
        } else {
            let source = format!(
                "unnest($1::text[], $2::text[]) AS w(id, fields) CROSS JOIN LATERAL {}",
                record(columns)
            );
            style::pinned_rows(&values, &source, &format!("NOT EXISTS ({})", unkept(columns)))
        };
        format!("{rows} AS g")
    }

    /// The condition that the row `t` has the key of the row `g`.
    fn matches_given(&self) -> String {
        let equal =
            self.key.iter().enumerate().map(|(at, one)| format!("t.{} = g.k{at}", one.name));
        equal.collect::<Vec<_>>().join(" AND ")
    }
}

/// The first column that would not keep its value, and the place of its record.
/// `$1`: for each record its new values by column.
pub(super) fn misfit(columns: &[(&str, &str)]) -> String {
    let (record, unkept) = (record(columns), unkept(columns));
    format!(
        "SELECT w.at, r.key FROM unnest($1::text[]) WITH ORDINALITY AS w(fields, at) \
         CROSS JOIN LATERAL {record} CROSS JOIN LATERAL ({unkept}) AS r ORDER BY 1, 2 LIMIT 1"
    )
}

/// New values converted to the types of their columns.
fn record(columns: &[(&str, &str)]) -> String {
    format!("jsonb_to_record(w.fields::jsonb) AS n({})", typed_names(columns))
}

/// The values to write. A rollback may list SQL texts under the empty name, which no column has.
fn new_values(columns: &[(&str, &str)], is_rollback: bool) -> Vec<String> {
    let values = columns.iter().enumerate().map(|(index, (column, kind))| {
        let (column, text) = (name(column), format!("(w.fields::jsonb -> '' ->> {index})"));
        if is_rollback {
            format!("CASE WHEN {text} IS NULL THEN n.{column} ELSE {text}::{kind} END AS v{index}")
        } else {
            format!("n.{column} AS v{index}")
        }
    });
    values.collect()
}

fn typed_names(columns: &[(&str, &str)]) -> String {
    let columns = columns.iter().map(|(column, kind)| format!("{} {kind}", name(column)));
    columns.collect::<Vec<_>>().join(", ")
}

/// Numbers that their columns would round, also where they are given as texts, and times whose zone
/// they would drop.
fn unkept(columns: &[(&str, &str)]) -> String {
    let zoneless = columns.iter().filter(|(_, kind)| values::is_zoneless(kind));
    let drops_zone: String = zoneless.map(|(column, kind)| drops_zone(column, kind)).collect();
    format!(
        "SELECT f.key FROM jsonb_each(w.fields::jsonb) AS f, to_jsonb(n.*) AS k(kept) \
         WHERE CASE {drops_zone}\
         WHEN jsonb_typeof(k.kept -> f.key) IS DISTINCT FROM 'number' THEN false \
         WHEN jsonb_typeof(f.value) = 'number' THEN k.kept -> f.key <> f.value \
         WHEN jsonb_typeof(f.value) = 'string' \
         THEN (k.kept ->> f.key)::numeric <> (f.value #>> '{{}}')::numeric ELSE false END"
    )
}

/// The condition under which a column without zones would drop the zone of its value.
fn drops_zone(column: &str, kind: &str) -> String {
    let zoned = if kind.starts_with("timestamp") { "timestamptz" } else { "timetz" };
    let plain = zoned.trim_end_matches("tz");
    let column = column.replace('\'', "''");
    if !kind.ends_with("[]") {
        return format!(
            "WHEN f.key = '{column}' AND jsonb_typeof(f.value) = 'string' \
             THEN (f.value #>> '{{}}')::{zoned} AT TIME ZONE 'UTC' \
             <> (f.value #>> '{{}}')::{plain} "
        );
    }
    // A list of JSON, with other brackets, is an array as the server reads it.
    let array = "(CASE jsonb_typeof(f.value) WHEN 'array' \
                 THEN translate(f.value::text, '[]', '{}') ELSE f.value #>> '{}' END)";
    format!(
        "WHEN f.key = '{column}' THEN EXISTS (SELECT FROM \
         unnest({array}::{zoned}[], {array}::{plain}[]) AS e(zoned, plain) \
         WHERE e.zoned AT TIME ZONE 'UTC' <> e.plain) "
    )
}

fn listed(columns: &[&str], each: impl Fn(String) -> String) -> String {
    let columns: Vec<String> = columns.iter().map(|column| each(name(column))).collect();
    columns.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_end_nowhere_but_at_their_quotes() {
        let table = TableName { schema: "public".into(), name: "a\"; drop table b; --".into() };
        assert_eq!(quoted(&table), "\"public\".\"a\"\"; drop table b; --\"");
    }
}

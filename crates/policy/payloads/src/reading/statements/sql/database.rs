//! What a policy declares about the database that runs a tool's SQL.
//!
//! The files in `functions` name the built-in functions of each database besides the common ones.
//! None of them writes, locks, waits, reads a file or runs a text as SQL. PostgreSQL's include the
//! common spatial functions of PostGIS.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use policy::resources::ResourceDeclaration;

use super::tokens::{Piece, folded, word};
use super::words;

/// A dialect, and further functions that are harmless. The default assumes nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Database {
    pub(super) dialect: Dialect,
    harmless_functions: Vec<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Dialect {
    /// Only what all databases read in the same way.
    #[default]
    Generic,
    BigQuery,
    MySql,
    PostgreSql,
    Snowflake,
    Sqlite,
    SqlServer,
}

/// The name of a called function, with its schema.
pub(super) struct FunctionName {
    /// In lower case, except for its quoted parts.
    pub(super) text: String,
    pub(super) is_quoted: bool,
}

/// What a harmless function may return.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Returns {
    Value,
    Rows,
}

static FUNCTIONS: LazyLock<BTreeSet<(Dialect, &str)>> = LazyLock::new(|| {
    let mut all = BTreeSet::new();
    for (dialect, names) in [
        (Dialect::BigQuery, include_str!("functions/bigquery.txt")),
        (Dialect::MySql, include_str!("functions/mysql.txt")),
        (Dialect::PostgreSql, include_str!("functions/postgresql.txt")),
        (Dialect::Snowflake, include_str!("functions/snowflake.txt")),
        (Dialect::Sqlite, include_str!("functions/sqlite.txt")),
        (Dialect::SqlServer, include_str!("functions/sqlserver.txt")),
    ] {
        all.extend(names.split_whitespace().map(|name| (dialect, name)));
    }
    all
});

/// Only in PostgreSQL can a function make several rows out of one row of `VALUES`.
const POSTGRESQL_ROW_FUNCTIONS: &str = include_str!("functions/postgresql-rows.txt");

impl Database {
    /// `None` if the declaration says nothing about SQL.
    pub(crate) fn from_declaration(declaration: &ResourceDeclaration) -> Option<Self> {
        let (dialect, functions) =
            (declaration.dialect.as_deref(), &declaration.harmless_functions);
        (dialect.is_some() || !functions.is_empty())
            .then(|| Self::new(dialect.unwrap_or_default(), functions))
    }

    pub(crate) fn new(dialect: &str, harmless_functions: &[String]) -> Self {
        let dialect = match dialect {
            "bigquery" => Dialect::BigQuery,
            "mysql" => Dialect::MySql,
            "postgres" => Dialect::PostgreSql,
            "snowflake" => Dialect::Snowflake,
            "sqlite" => Dialect::Sqlite,
            "sqlserver" => Dialect::SqlServer,
            _ => Dialect::Generic,
        };
        Self { dialect, harmless_functions: harmless_functions.to_vec() }
    }

    /// What a function returns, if it is known to be harmless.
    pub(super) fn harmless(&self, name: &FunctionName) -> Option<Returns> {
        let listed =
            if self.dialect.may_be(Dialect::PostgreSql) { Returns::Rows } else { Returns::Value };
        let built_in = self.built_in(&name.text).filter(|_| !name.is_quoted);
        built_in.or_else(|| self.lists(name).then_some(listed))
    }

    /// Whether the declaration lists a function.
    pub(super) fn lists(&self, name: &FunctionName) -> bool {
        self.harmless_functions.iter().any(|listed| {
            *listed == name.text || !name.is_quoted && listed.eq_ignore_ascii_case(&name.text)
        })
    }

    fn built_in(&self, name: &str) -> Option<Returns> {
        let prefix = match self.dialect {
            Dialect::Generic | Dialect::PostgreSql => "pg_catalog.",
            Dialect::BigQuery => "safe.",
            Dialect::Snowflake => "information_schema.",
            Dialect::MySql | Dialect::Sqlite | Dialect::SqlServer => "",
        };
        let name = name.strip_prefix(prefix).unwrap_or(name);
        let own: &BTreeSet<(Dialect, &str)> = &FUNCTIONS;
        if words::has(words::FUNCTIONS, name) || own.contains(&(self.dialect, name)) {
            return Some(Returns::Value);
        }
        let has_rows = words::has(words::ROW_FUNCTIONS, name)
            || self.dialect == Dialect::PostgreSql
                && POSTGRESQL_ROW_FUNCTIONS.split_whitespace().any(|known| known == name);
        has_rows.then_some(Returns::Rows)
    }
}

impl FunctionName {
    /// The dotted name at the end of these pieces. Of `(a).f`, that is `.f`.
    pub(super) fn new(pieces: &[Piece<'_>]) -> Self {
        let mut paths = pieces.chunk_by(|one, next| one.is(&["."]) || next.is(&["."]));
        let mut name = Self { text: String::new(), is_quoted: false };
        for piece in paths.next_back().unwrap_or_default() {
            if let Some(part) = word(piece) {
                name.text.push_str(&folded(part));
                name.is_quoted |= part.quote_style.is_some();
            } else if piece.is(&["."]) {
                name.text.push('.');
            }
        }
        name
    }
}

impl Dialect {
    /// Whether the SQL may run on this other database.
    pub(super) fn may_be(self, other: Self) -> bool {
        self == Self::Generic || self == other
    }
}

//! The variable `sql` of conditions: the statements in the strings of a payload.
//!
//! Invariant: the list is never empty, and SQL that cannot be parsed is an error.

use serde_json::{Value, json};
use types::limits::{SQL_JSON_BYTES_MAX, SQL_STATEMENTS_MAX, SQL_TOKENS_MAX};

use crate::json;
use crate::reading::names::Name;
use crate::reading::statements::sql::{self, Statement};
use crate::reading::statements::statement::is_statement;
use crate::text::path::Path;

/// The fields whose strings must be SQL.
#[rustfmt::skip]
const FIELDS: [&str; 10] = [
    "ddl", "queries", "query", "rawsql", "sql", "sqlquery", "sqlstatement", "statement",
    "statements", "stmt",
];

/// Levels of JSON within strings.
const LEVELS_MAX: usize = 4;

/// The value of `sql`, or why it is unknown.
pub fn variable(payload: &Value) -> Result<Value, String> {
    let mut search = Search { statements: Vec::new(), tokens_left: SQL_TOKENS_MAX, level: 0 };
    search.value(payload, &Path::Root, true).map_err(|why| format!("`sql` is unknown: {why}"))?;
    if search.statements.is_empty() {
        return Err("`sql` is unknown: the payload has no SQL statement".into());
    }
    Ok(search.statements.iter().map(entry).collect())
}

fn entry(statement: &Statement) -> Value {
    let Statement { verb, tables, has_where, is_read } = statement;
    json!({ "verb": verb, "tables": tables, "has_where": has_where, "is_read": is_read })
}

struct Search {
    statements: Vec<Statement>,
    tokens_left: usize,
    level: usize,
}

impl Search {
    /// `is_sql` says that strings in this place must be SQL, whatever they look like.
    fn value(&mut self, value: &Value, path: &Path<'_>, is_sql: bool) -> Result<(), String> {
        match value {
            Value::String(text) => self.text(text, path, is_sql),
            Value::Array(items) => (items.iter().enumerate())
                .try_for_each(|(at, item)| self.value(item, &path.item(at), is_sql)),
            Value::Object(members) => members.iter().try_for_each(|(name, member)| {
                self.value(member, &path.key(name), Name::of(name).is_in(&FIELDS))
            }),
            _ => Ok(()),
        }
    }

    fn text(&mut self, text: &str, path: &Path<'_>, is_sql: bool) -> Result<(), String> {
        let error = |what: &str| format!("`{}` has {what}", path.shown());
        if text.trim_start().starts_with(['{', '[']) {
            if text.len() > SQL_JSON_BYTES_MAX || self.level >= LEVELS_MAX {
                return Err(error("JSON that is too large or too deep to search"));
            }
            match json::parse_str(text) {
                Ok(value) => {
                    self.level += 1;
                    let searched = self.value(&value, path, is_sql);
                    self.level -= 1;
                    return searched;
                }
                Err(fault) if fault.strictness => return Err(error("ambiguous JSON")),
                Err(_) => {}
            }
        }
        if is_sql || is_statement(text) {
            let found = sql::statements(text, &mut self.tokens_left);
            self.statements.extend(found.map_err(|why| error(&why.to_string()))?);
        }
        if self.statements.len() > SQL_STATEMENTS_MAX {
            return Err(error("too many statements"));
        }
        Ok(())
    }
}

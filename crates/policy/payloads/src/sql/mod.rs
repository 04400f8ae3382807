//! The variable `sql` of conditions: the statements in the strings of a payload.
//!
//! Invariant: the list is never empty, and SQL that cannot be parsed is an error.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use types::limits::{SQL_JSON_BYTES_MAX, SQL_STATEMENTS_MAX, SQL_TOKENS_MAX};

use crate::json;
pub use crate::reading::statements::sql::Database;
use crate::reading::statements::sql::Statement;
use crate::reading::statements::statement::is_sql;
use crate::text::excerpt;
use crate::text::path::Path;

/// Levels of JSON within strings.
const LEVELS_MAX: usize = 4;

/// The value of `sql`, or why it is unknown.
pub fn variable(payload: &Value, database: Option<&Database>) -> Result<Value, String> {
    let generic = Database::default();
    let database = database.unwrap_or(&generic);
    let mut search =
        Search { database, statements: Vec::new(), tokens_left: SQL_TOKENS_MAX, level: 0 };
    search.value(payload, &Path::Root).map_err(|why| format!("`sql` is unknown: {why}"))?;
    if search.statements.is_empty() {
        return Err("`sql` is unknown: the payload has no SQL statement".into());
    }
    Ok(search.statements.iter().map(entry).collect())
}

/// The names of the unknown functions in the value of `sql`.
pub fn unknown_functions(sql: &Value) -> BTreeSet<&str> {
    let statements = sql.as_array().into_iter().flatten();
    let lists = statements.filter_map(|one| one["unknown_functions"].as_array());
    lists.flatten().filter_map(Value::as_str).collect()
}

/// A sentence that names the first of these unknown functions, if there are any.
pub fn unknown_functions_note(names: &BTreeSet<&str>) -> Option<String> {
    const SHOWN_MAX: usize = 5;
    let shown: Vec<String> = names.iter().copied().take(SHOWN_MAX).map(excerpt).collect();
    (!shown.is_empty()).then(|| {
        format!(
            "The SQL calls `{}`, which the gate does not know to be harmless",
            shown.join("`, `")
        )
    })
}

pub(crate) fn entry(statement: &Statement) -> Value {
    let Statement { verb, tables, has_where, is_read, unknown_functions } = statement;
    json!({
        "verb": verb,
        "tables": tables,
        "has_where": has_where,
        "is_read": is_read,
        "unknown_functions": unknown_functions,
    })
}

struct Search<'d> {
    database: &'d Database,
    statements: Vec<Statement>,
    tokens_left: usize,
    level: usize,
}

impl Search<'_> {
    fn value(&mut self, value: &Value, path: &Path<'_>) -> Result<(), String> {
        match value {
            Value::String(text) => self.text(text, path),
            Value::Array(items) => (items.iter().enumerate())
                .try_for_each(|(at, item)| self.value(item, &path.item(at))),
            Value::Object(members) => {
                members.iter().try_for_each(|(name, member)| self.value(member, &path.key(name)))
            }
            _ => Ok(()),
        }
    }

    fn text(&mut self, text: &str, path: &Path<'_>) -> Result<(), String> {
        let error = |what: &str| format!("`{}` has {what}", path.shown());
        if text.trim_start().starts_with(['{', '[']) {
            if text.len() > SQL_JSON_BYTES_MAX || self.level >= LEVELS_MAX {
                return Err(error("JSON that is too large or too deep to search"));
            }
            match json::parse_str(text) {
                Ok(value) => {
                    self.level += 1;
                    let searched = self.value(&value, path);
                    self.level -= 1;
                    return searched;
                }
                Err(fault) if fault.strictness => return Err(error("ambiguous JSON")),
                Err(_) => {}
            }
        }
        if is_sql(text, path) {
            let found = self.database.statements(text, &mut self.tokens_left);
            self.statements.extend(found.map_err(|why| error(&why.to_string()))?);
        }
        if self.statements.len() > SQL_STATEMENTS_MAX {
            return Err(error("too many statements"));
        }
        Ok(())
    }
}

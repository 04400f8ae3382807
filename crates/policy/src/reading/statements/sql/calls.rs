//! A write of SQL as the JSON that the same call of a tool would have.
//!
//! Invariant: in every row that a statement changes, each column in its `where` has one of the
//! values that are listed for it.

use serde_json::{Map, Value, json};

use super::parser::{Assignment, Change, Filter, Span, Table};
use super::tokens::{Kind, Token};

/// The member around a value in `where` that is not known to restrict the rows.
pub(crate) const UNCERTAIN: &str = "uncertain";

/// A text and its tokens.
pub(super) struct Source<'s> {
    pub(super) text: &'s str,
    pub(super) tokens: &'s [Token<'s>],
}

impl Source<'_> {
    /// `None` if no call says all that the write does.
    pub(super) fn call(&self, change: &Change<'_>) -> Option<Value> {
        let members = match change {
            Change::Insert { columns, rows, on_conflict } => {
                vec![("insert", self.rows(columns, rows, on_conflict)?)]
            }
            Change::Update { table, set, filter } => {
                let set = set.iter().map(|(column, value)| (column.unquoted(), self.value(value)));
                vec![("where", self.condition(filter.as_ref(), table)), ("set", set.collect())]
            }
            Change::Delete { table, filter } => {
                vec![("delete", true.into()), ("where", self.condition(filter.as_ref(), table))]
            }
        };
        Some(members.into_iter().collect())
    }

    fn rows(
        &self,
        columns: &[Token<'_>],
        rows: &[Vec<Span>],
        on_conflict: &[Assignment<'_>],
    ) -> Option<Value> {
        let row = |cells: &Vec<Span>| -> Value {
            let values = cells.iter().map(|cell| self.value(cell));
            if cells.len() == columns.len() {
                columns.iter().map(Token::unquoted).zip(values).collect()
            } else {
                values.collect()
            }
        };
        let mut rows: Vec<Value> = rows.iter().map(row).collect();
        // Rules on fields must also see what an upsert sets instead of the inserted values.
        for (column, value) in on_conflict {
            let is_same = |other: &Token<'_>| other.unquoted() == column.unquoted();
            let is_inserted = match &self.tokens[value.clone()] {
                [row, dot, other] => {
                    (row.is("excluded") || row.is("new")) && dot.is(".") && is_same(other)
                }
                [values, _, other, _] => values.is("values") && is_same(other),
                _ => false,
            };
            if !is_inserted {
                let first = rows.first_mut()?.as_object_mut()?;
                if first.insert(column.unquoted(), self.value(value)).is_some() {
                    return None;
                }
            }
        }
        Some(rows.into())
    }

    /// `{"id": 5}` and `{"id": {"in": [5, 6]}}`. A condition that lists no values is its text.
    fn condition(&self, filter: Option<&Filter>, table: &Table<'_>) -> Value {
        let Some(filter) = filter else { return Value::Null };
        let mut columns = Map::new();
        for term in &filter.terms {
            if let Some((column, values)) = restriction(&self.tokens[term.clone()], table) {
                columns.entry(column).or_insert(values);
            }
        }
        if columns.is_empty() {
            columns.insert("condition".into(), self.text(&filter.whole).into());
        }
        columns.into()
    }

    /// A literal value, or the text of another expression.
    fn value(&self, span: &Span) -> Value {
        literal(&self.tokens[span.clone()]).unwrap_or_else(|| self.text(span).into())
    }

    fn text(&self, span: &Span) -> &str {
        let last = self.tokens[span.end - 1];
        &self.text[self.tokens[span.start].offset..last.offset + last.text.len()]
    }
}

/// The column and the values of `id = 5`, `5 = id` or `id IN (5, 6)`.
fn restriction(term: &[Token<'_>], table: &Table<'_>) -> Option<(String, Value)> {
    let (left, right) = term.split_at(term.iter().position(|it| it.is("=") || it.is("in"))?);
    match right {
        [operator, right @ ..] if operator.is("=") => {
            let pair = |name, value: &[Token<'_>]| {
                let name = column(name, table)?;
                let listed = listed(value, &name)?;
                // For PostgreSQL, `id = @id` compares each id with its absolute value.
                let is_operator = value.iter().any(|token| token.text.starts_with('@'));
                Some((name, if is_operator { json!({ UNCERTAIN: listed }) } else { listed }))
            };
            pair(left, right).or_else(|| pair(right, left))
        }
        [_, open, items @ .., close] if open.is("(") && close.is(")") => {
            let name = column(left, table)?;
            // Many drivers bind a whole list to one parameter.
            if items.iter().any(|it| matches!(it.kind, Kind::Parameter | Kind::Positional(_))) {
                return None;
            }
            let values = items.split(|token| token.is(",")).map(|item| listed(item, &name));
            let values = values.collect::<Option<Value>>()?;
            Some((name, [("in", values)].into_iter().collect()))
        }
        _ => None,
    }
}

/// The name of a column of the table, if the tokens are nothing else.
fn column(tokens: &[Token<'_>], table: &Table<'_>) -> Option<String> {
    let is_table = |name: &Token<'_>| {
        name.unquoted().eq_ignore_ascii_case(&table.alias.unwrap_or(table.name).unquoted())
    };
    let name = match tokens {
        [name] => name,
        [owner, dot, name] if dot.is(".") && is_table(owner) => name,
        [_, first, owner, dot, name] if first.is(".") && dot.is(".") && is_table(owner) => name,
        _ => return None,
    };
    let is_name = matches!(name.kind, Kind::Word | Kind::Name) && literal(&[*name]).is_none();
    is_name.then(|| name.unquoted())
}

/// A value that restricts a column to the rows that have it.
fn listed(tokens: &[Token<'_>], column: &str) -> Option<Value> {
    const NUMBERS: [&str; 8] =
        ["decimal", "double", "float", "int", "integer", "real", "signed", "unsigned"];
    // For MySQL, `CAST('a' AS signed)` is zero.
    if let [_, _, value, _, kind, _] = tokens
        && value.kind == Kind::String
        && kind.is_in(&NUMBERS)
    {
        return None;
    }
    literal(tokens).filter(|value| restricts(column, value))
}

/// Whether `column = value` is true only of rows that have this value.
pub(crate) fn restricts(column: &str, value: &Value) -> bool {
    match value {
        // For MySQL, a string that does not start with a digit equals zero.
        Value::Number(number) => number.as_f64().is_some_and(f64::is_normal),
        // For MySQL, `"id" = 'id'` compares two strings.
        Value::String(text) => !text.trim_end().eq_ignore_ascii_case(column),
        _ => false,
    }
}

/// A literal value or a parameter, perhaps with a cast. Parameters become `$1` or `:name`.
fn literal(tokens: &[Token<'_>]) -> Option<Value> {
    let number = |digits: &str| serde_json::from_str(digits).ok();
    match tokens {
        [token] => match token.kind {
            Kind::String => Some(token.unquoted().into()),
            Kind::Number => number(token.text),
            Kind::Positional(position) => Some(format!("${position}").into()),
            Kind::Parameter => {
                let sign = if token.text.starts_with(['?', '$']) { '$' } else { ':' };
                let name = token.text.trim_start_matches(['?', '$', ':', '@', '%', '(']);
                Some(format!("{sign}{}", name.trim_end_matches(")s")).into())
            }
            _ if token.is("null") => Some(Value::Null),
            _ => (token.is("true") || token.is("false")).then(|| token.is("true").into()),
        },
        [sign, digits] if sign.is("-") && digits.kind == Kind::Number => {
            number(&format!("-{}", digits.text))
        }
        [prefix, string] if (prefix.is("n") || prefix.is("e")) && string.kind == Kind::String => {
            Some(string.unquoted().into())
        }
        [value, cast, _] if cast.is("::") => literal(&[*value]),
        [cast, _, value, word, _, _] if cast.is("cast") && word.is("as") => literal(&[*value]),
        _ => None,
    }
}

//! A write of SQL as the JSON that the same call of a tool would have.
//!
//! Invariant: in every row that a statement changes, each column in its `where` has one of the
//! values that are listed for it.

use std::ops::ControlFlow::{Break, Continue};

use serde_json::{Map, Value, json};
use sqlparser::ast::{
    Assignment, AssignmentTarget, BinaryOperator, CastKind, Expr, FromTable, Ident, InTarget,
    Insert, OnConflict, OnConflictAction, OnInsert, SetExpr, Statement, TableFactor,
    TableWithJoins, UnaryOperator, Value as Literal, visit_expressions,
};

use super::effects::last;

/// The member around a value in `where` that is not known to restrict the rows.
pub(crate) const UNCERTAIN: &str = "uncertain";

/// `None` if no call says all that the statement does. `expands` says that it calls a function
/// that returns several rows.
pub(super) fn call(statement: &Statement, expands: bool) -> Option<Value> {
    match statement {
        // `VALUES (generate_series(1, 1000))` inserts a thousand rows.
        Statement::Insert(insert) if insert.into && !insert.overwrite && !expands => {
            Some(json!({ "insert": rows(insert)? }))
        }
        Statement::Update(update) if update.from.is_none() => {
            let filter = condition(update.selection.as_ref(), only_table(&update.table)?);
            Some(json!({ "where": filter, "set": assigned(&update.assignments)? }))
        }
        Statement::Delete(delete) if delete.tables.is_empty() && delete.using.is_none() => {
            // Without `FROM`, the text is as likely a sentence, such as "Delete account".
            let FromTable::WithFromKeyword(from) = &delete.from else { return None };
            let [table] = from.as_slice() else { return None };
            let filter = condition(delete.selection.as_ref(), only_table(table)?);
            Some(json!({ "delete": true, "where": filter }))
        }
        _ => None,
    }
}

/// The assignments of an upsert.
pub(super) fn on_conflict(insert: &Insert) -> &[Assignment] {
    match &insert.on {
        Some(OnInsert::DuplicateKeyUpdate(assignments)) => assignments,
        Some(OnInsert::OnConflict(OnConflict {
            action: OnConflictAction::DoUpdate(update),
            ..
        })) => &update.assignments,
        _ => &[],
    }
}

/// The name by which columns refer to the table, if it is a plain one without joins.
fn only_table(table: &TableWithJoins) -> Option<&Ident> {
    let TableFactor::Table { name, alias, args: None, .. } = &table.relation else { return None };
    alias.as_ref().map(|alias| &alias.name).or(last(name)).filter(|_| table.joins.is_empty())
}

fn rows(insert: &Insert) -> Option<Vec<Value>> {
    let columns = insert.columns.iter().map(last).collect::<Option<Vec<_>>>()?;
    let row = |cells: &[Expr]| -> Value {
        let values = cells.iter().map(value);
        if cells.len() == columns.len() {
            columns.iter().map(|column| &column.value).zip(values).collect()
        } else {
            values.collect()
        }
    };
    let mut rows = match insert.source.as_deref() {
        None => vec![assigned(&insert.assignments)?],
        Some(query) => match &*query.body {
            SetExpr::Values(values) if query.with.is_none() => {
                values.rows.iter().map(|cells| row(cells)).collect()
            }
            _ => return None,
        },
    };
    // Rules on fields must also see what an upsert sets instead of the inserted values.
    for assignment in on_conflict(insert) {
        let column = target(assignment)?;
        let is_inserted = match &assignment.value {
            Expr::CompoundIdentifier(path) => matches!(path.as_slice(), [row, other]
                if other.value == column.value
                    && ["excluded", "new"].iter().any(|it| row.value.eq_ignore_ascii_case(it))),
            Expr::Function(function) => {
                function.name.to_string().eq_ignore_ascii_case("values")
                    && function.args.to_string().trim_matches(['(', ')', '`']) == column.value
            }
            _ => false,
        };
        if !is_inserted {
            let first = rows.first_mut()?.as_object_mut()?;
            if first.insert(column.value.clone(), value(&assignment.value)).is_some() {
                return None;
            }
        }
    }
    Some(rows)
}

fn assigned(assignments: &[Assignment]) -> Option<Value> {
    assignments.iter().map(|it| Some((&target(it)?.value, value(&it.value)))).collect()
}

/// In `(a, b) = (SELECT …)`, no column has a value of its own.
fn target(assignment: &Assignment) -> Option<&Ident> {
    match &assignment.target {
        AssignmentTarget::ColumnName(path) => last(path),
        AssignmentTarget::Tuple(_) => None,
    }
}

/// `{"id": 5}` and `{"id": {"in": [5, 6]}}`. A condition that lists no values is its text.
fn condition(filter: Option<&Expr>, table: &Ident) -> Value {
    let Some(filter) = filter else { return Value::Null };
    // For MySQL, `||` is `OR`, and both it and `XOR` bind less tightly than `AND`.
    let ambiguous = visit_expressions(filter, |expr| match expr {
        Expr::BinaryOp { op: BinaryOperator::StringConcat | BinaryOperator::Xor, .. } => Break(()),
        _ => Continue(()),
    });
    let mut terms = if ambiguous.is_break() { Vec::new() } else { vec![filter] };
    let mut columns = Map::new();
    while let Some(term) = terms.pop() {
        match term {
            Expr::Nested(inner) => terms.push(inner),
            Expr::BinaryOp { left, op: BinaryOperator::And, right } => {
                terms.extend([&**right, &**left]);
            }
            _ => {
                if let Some((column, values)) = restriction(term, table) {
                    columns.entry(column).or_insert(values);
                }
            }
        }
    }
    if columns.is_empty() {
        columns.insert("condition".into(), filter.to_string().into());
    }
    columns.into()
}

/// The column and the values of `id = 5`, `5 = id` or `id IN (5, 6)`.
fn restriction<'e>(term: &'e Expr, table: &Ident) -> Option<(&'e str, Value)> {
    match term {
        Expr::BinaryOp { left, op: BinaryOperator::Eq, right } => {
            let pair = |name, value| {
                let name = column(name, table)?;
                let listed = listed(value, name)?;
                // For PostgreSQL, `id = @id` compares each id with its absolute value.
                let is_operator = matches!(uncast(value), Expr::Identifier(_));
                Some((name, if is_operator { json!({ UNCERTAIN: listed }) } else { listed }))
            };
            pair(left, right).or_else(|| pair(right, left))
        }
        Expr::In { expr, target: InTarget::List(items), negated: false, .. } => {
            let name = column(expr, table)?;
            let values = items.iter().map(|item| listed(item, name)).collect::<Option<Value>>()?;
            let list = json!({ "in": values });
            // Many drivers bind a whole list to one parameter.
            let is_open = items.iter().any(|item| parameter(item).is_some());
            Some((name, if is_open { json!({ UNCERTAIN: list }) } else { list }))
        }
        _ => None,
    }
}

/// The name of a column of the table, if the expression is nothing else.
fn column<'e>(expr: &'e Expr, table: &Ident) -> Option<&'e str> {
    match expr {
        Expr::Identifier(name) if parameter(expr).is_none() => Some(&name.value),
        Expr::CompoundIdentifier(path) => match path.as_slice() {
            [owner, name] | [_, owner, name] if owner.value.eq_ignore_ascii_case(&table.value) => {
                Some(&name.value)
            }
            _ => None,
        },
        _ => None,
    }
}

/// A value that restricts a column to the rows that have it.
fn listed(expr: &Expr, column: &str) -> Option<Value> {
    const NUMBERS: [&str; 8] =
        ["decimal", "double", "float", "int", "integer", "real", "signed", "unsigned"];
    let value = literal(expr).filter(|value| restricts(column, value))?;
    // For MySQL, `CAST('a' AS signed)` is zero.
    let is_number = matches!(expr, Expr::Cast { kind: CastKind::Cast, data_type, .. }
        if NUMBERS.contains(&data_type.to_string().to_lowercase().as_str()));
    (!is_number || !value.is_string() || parameter(expr).is_some()).then_some(value)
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

/// A literal value, or the text of another expression.
fn value(expr: &Expr) -> Value {
    literal(expr).unwrap_or_else(|| expr.to_string().into())
}

/// A literal value or a parameter, perhaps with a cast.
fn literal(expr: &Expr) -> Option<Value> {
    let number = || serde_json::from_str(&uncast(expr).to_string()).ok();
    match uncast(expr) {
        Expr::Value(it) => match &it.value {
            Literal::SingleQuotedString(text) => Some(text.as_str().into()),
            Literal::Number(..) => number(),
            Literal::Boolean(value) => Some((*value).into()),
            Literal::Null => Some(Value::Null),
            _ => parameter(expr),
        },
        Expr::UnaryOp { op: UnaryOperator::Minus, .. } => number(),
        _ => parameter(expr),
    }
}

/// A parameter as `$1` or `:name`, perhaps with a cast.
fn parameter(expr: &Expr) -> Option<Value> {
    match uncast(expr) {
        Expr::Value(it) if matches!(it.value, Literal::Placeholder(_)) => {
            Some(it.to_string().into())
        }
        Expr::Identifier(name) if name.quote_style.is_none() && name.value.starts_with('@') => {
            Some(format!(":{}", name.value.trim_start_matches('@')).into())
        }
        _ => None,
    }
}

/// The operand of a cast to a type of one word. A type such as `char(1)` would change the value.
fn uncast(expr: &Expr) -> &Expr {
    match expr {
        Expr::Cast {
            kind: CastKind::Cast | CastKind::DoubleColon,
            expr: operand,
            data_type,
            format: None,
        } if matches!(**operand, Expr::Value(_) | Expr::Identifier(_))
            && !data_type.to_string().contains([' ', '(', '[', '<', '.']) =>
        {
            operand
        }
        _ => expr,
    }
}

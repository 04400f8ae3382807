//! What a parsed statement does: its verb, its tables, and whether it only reads.
//!
//! Invariant: only the kinds of statements and tables that are listed here can be reads, and every
//! name before a parenthesis is a call unless it is known to be something else.

use std::collections::BTreeSet;
use std::ops::ControlFlow::{self, Break, Continue};

use serde_json::Value;
use sqlparser::ast::{
    BinaryOperator, Expr, FromTable, Ident, MergeAction, ObjectName, OutputClause, Query, Select,
    SelectInto, SetExpr, Statement as Tree, TableFactor, TableObject, TransactionMode, Visit,
    Visitor, visit_relations,
};
use sqlparser::tokenizer::{Span, Token};

use super::database::{Database, Dialect, FunctionName, Returns};
use super::parser::{self, position};
use super::tokens::Piece;
use super::{SYNTAX, SqlError, Statement, calls, words};

/// Breaks with the position of a token that cannot be accepted.
type Flow = ControlFlow<usize>;

/// The statements in the tokens between two semicolons. If they are one write whose text says all
/// that it does, its call comes with them.
pub(super) fn read(
    pieces: &[Piece<'_>],
    database: &Database,
) -> Result<(Vec<Statement>, Option<Value>), SqlError> {
    // The library takes no name as the argument of a pragma.
    if let [pragma, name, open, table, close] = pieces
        && pragma.is(&["pragma"])
        && name.is(words::PRAGMAS)
        && open.is(&["("])
        && close.is(&[")"])
    {
        let tables = [table.text.trim_matches(['\'', '"', '`', '[', ']']).to_lowercase()].into();
        return Ok((
            vec![Statement {
                verb: "pragma",
                tables,
                has_where: false,
                is_read: true,
                ..Statement::default()
            }],
            None,
        ));
    }
    let root = match parser::parse(pieces, database.dialect)? {
        Tree::Explain { statement, .. } => *statement,
        other => other,
    };
    let mut effects = Effects {
        pieces,
        database,
        root: &root,
        statements: Vec::new(),
        open: Vec::new(),
        scope: Vec::new(),
        no_calls: BTreeSet::new(),
        is_countable: true,
        expands: false,
    };
    if let Break(at) = root.visit(&mut effects) {
        return Err(SqlError { what: SYNTAX, offset: pieces[at].offset });
    }
    let call = effects.is_countable.then(|| calls::call(&root, effects.expands)).flatten();
    Ok((effects.statements, call))
}

struct Effects<'s> {
    pieces: &'s [Piece<'s>],
    database: &'s Database,
    root: &'s Tree,
    statements: Vec<Statement>,
    /// The positions in `statements` of those that are being visited, from the outermost.
    open: Vec<usize>,
    /// For each enclosing query, its common table expressions and where each comes into scope.
    scope: Vec<Vec<(String, Option<usize>)>>,
    /// The positions of names that may have a list of columns after them.
    no_calls: BTreeSet<Option<usize>>,
    /// Whether nothing has an effect besides the write at the root.
    is_countable: bool,
    /// Whether a function that returns several rows is called.
    expands: bool,
}

impl Effects<'_> {
    fn current(&mut self) -> &mut Statement {
        &mut self.statements[self.open.last().copied().unwrap_or(0)]
    }

    fn has_unknown_effect(&mut self) {
        self.current().is_read = false;
        self.is_countable = false;
    }

    fn add_call(&mut self, name: FunctionName) {
        if let Some(returns) = self.database.harmless(&name) {
            self.expands |= returns == Returns::Rows;
            return;
        }
        self.has_unknown_effect();
        // In `CREATE TABLE a (…)` and its like, most names before a parenthesis are no functions.
        if !words::VERBS.contains(&self.current().verb) {
            self.current().unknown_functions.insert(name.text);
        }
    }

    fn is_at(&self, at: Option<usize>, words: &[&str]) -> bool {
        at.and_then(|at| self.pieces.get(at)).is_some_and(|piece| piece.is(words))
    }

    /// Adds a write that is a clause of the current statement.
    fn add_write(&mut self, verb: &'static str, tables: BTreeSet<String>, has_where: bool) {
        self.statements.push(Statement {
            verb,
            tables,
            has_where,
            is_read: false,
            ..Statement::default()
        });
    }

    /// `INTO` writes a table or variables.
    fn add_into(&mut self, into: Option<&SelectInto>) {
        let Some(into) = into else { return };
        let tables = into.targets.iter().filter_map(|target| match target {
            Expr::Identifier(name) => Some(name),
            Expr::CompoundIdentifier(path) => path.last(),
            _ => None,
        });
        self.has_unknown_effect();
        self.add_write("insert", tables.map(table_name).collect(), false);
    }

    /// Describes a write. It goes to its table even if a common table expression has that name.
    fn write(&mut self, tree: &Tree) -> Option<Statement> {
        let (verb, tables, has_where, output) = match tree {
            Tree::Insert(insert) => {
                if let TableObject::TableName(name) = &insert.table {
                    self.no_calls.extend(last(name).map(|name| position(name.span)));
                }
                // Each inserted row updates at most one other.
                if !calls::on_conflict(insert).is_empty() {
                    self.add_write("update", relations(&insert.table), true);
                }
                let verb = if insert.replace_into { "replace" } else { "insert" };
                (verb, relations(&insert.table), false, &insert.output)
            }
            Tree::Update(update) => {
                ("update", relations(&update.table), update.selection.is_some(), &update.output)
            }
            Tree::Delete(delete) => {
                let (FromTable::WithFromKeyword(from) | FromTable::WithoutKeyword(from)) =
                    &delete.from;
                let mut tables = relations(from);
                tables.extend(delete.tables.iter().filter_map(last).map(table_name));
                ("delete", tables, delete.selection.is_some(), &delete.output)
            }
            Tree::Merge(merge) => {
                let TableFactor::Table { name, .. } = &merge.table else { return None };
                let table = BTreeSet::from([table_name(last(name)?)]);
                for clause in &merge.clauses {
                    let verb = match clause.action {
                        MergeAction::Insert(_) => "insert",
                        MergeAction::Update(_) => "update",
                        MergeAction::Delete { .. } => "delete",
                        MergeAction::DoNothing { .. } => continue,
                    };
                    self.add_write(verb, table.clone(), false);
                }
                ("merge", table, false, &merge.output)
            }
            _ => return None,
        };
        if let Some(OutputClause::Output { into_table, .. }) = output {
            self.add_into(into_table.as_ref());
        }
        Some(Statement { verb, tables, has_where, is_read: false, ..Statement::default() })
    }

    /// Describes a statement that changes nothing by itself.
    fn harmless(&self, tree: &Tree) -> Option<Statement> {
        let is_plain = |mode: &_| matches!(mode, TransactionMode::AccessMode(_));
        let (verb, table) = match tree {
            Tree::Query(_) => ("select", None),
            Tree::ExplainTable { table_name, .. } => ("describe", Some(table_name)),
            Tree::ShowCreate { obj_name, .. } => ("show", Some(obj_name)),
            Tree::ShowColumns { show_options, .. } => {
                ("show", show_options.show_in.as_ref().and_then(|it| it.parent_name.as_ref()))
            }
            // The library skips whatever follows an unknown `SHOW`.
            Tree::ShowVariable { variable }
                if variable.iter().any(|word| words::has(words::NO_ALIASES, &word.value)) =>
            {
                return None;
            }
            _ if self.is_at(Some(0), &["show"]) => ("show", None),
            Tree::StartTransaction { modes, modifier: None, .. } if modes.iter().all(is_plain) => {
                ("begin", None)
            }
            Tree::Commit { chain: false, end: false, .. } => ("commit", None),
            Tree::Rollback { chain: false, savepoint: None } => ("rollback", None),
            _ => return None,
        };
        let has_where = match tree {
            Tree::Query(query) => terms(&query.body)
                .any(|term| matches!(term, SetExpr::Select(it) if it.selection.is_some())),
            _ => false,
        };
        let tables = table.and_then(last).map(table_name).into_iter().collect();
        Some(Statement { verb, tables, has_where, is_read: true, ..Statement::default() })
    }

    /// Describes any other statement. The library marks only some of the tables of these, so they
    /// are also found by the keyword before them.
    fn other(&self) -> Option<Statement> {
        let verb = match *words::VERBS.iter().find(|verb| self.pieces[0].is(&[verb]))? {
            "exec" => "execute",
            "start" => "begin",
            verb => verb,
        };
        let mut tables = BTreeSet::new();
        let mut is_table = matches!(verb, "analyze" | "copy" | "lock" | "truncate" | "vacuum");
        let mut has_join = false;
        for (at, piece) in self.pieces.iter().enumerate().skip(1) {
            has_join |= piece.is(&["join"]);
            if piece.is(&["table", "tables", "view", "references"])
                || piece.is(&["on"]) && !has_join
                || piece.is(&["to"]) && (verb == "rename" || self.is_at(Some(at - 1), &["rename"]))
            {
                is_table = true;
            } else if piece.is(words::NO_TABLES) {
                is_table = false;
            } else if let Token::Word(word) = &piece.token {
                let is_prefix = piece.is(&["if", "not", "exists", "only", "full", "verbose"]);
                if is_table && !is_prefix && !self.is_at(Some(at + 1), &["."]) {
                    tables.insert(table_name(&word.to_ident(Span::empty())));
                    is_table = self.is_at(Some(at + 1), &[","]);
                }
            } else {
                is_table &= piece.is(&[".", ","]);
            }
        }
        Some(Statement { verb, tables, has_where: false, is_read: false, ..Statement::default() })
    }
}

impl Visitor for Effects<'_> {
    type Break = usize;

    fn pre_visit_statement(&mut self, tree: &Tree) -> Flow {
        // In `WITH a AS (…) DELETE …`, the write is the statement itself and not one inside it.
        let is_body = matches!(self.root, Tree::Query(query) if matches!(&*query.body,
            SetExpr::Insert(it) | SetExpr::Update(it) | SetExpr::Delete(it) | SetExpr::Merge(it)
                if std::ptr::eq(it, tree)));
        let is_root = self.open.is_empty();
        if !is_root {
            self.has_unknown_effect();
        }
        let at = if is_body { 0 } else { self.statements.len() };
        if !is_body {
            self.add_write("", BTreeSet::new(), false);
        }
        self.open.push(at);
        let found = self.write(tree).or_else(|| match tree {
            Tree::Merge(_) => None,
            _ if is_root => self.harmless(tree).or_else(|| self.other()),
            Tree::Query(_) => self.harmless(tree),
            _ => None,
        });
        let Some(mut found) = found else { return Break(0) };
        found.tables.append(&mut self.current().tables);
        found.unknown_functions.append(&mut self.current().unknown_functions);
        *self.current() = found;
        Continue(())
    }

    fn post_visit_statement(&mut self, _: &Tree) -> Flow {
        self.open.pop();
        Continue(())
    }

    fn pre_visit_query(&mut self, query: &Query) -> Flow {
        if !query.locks.is_empty()
            || query.for_clause.is_some() && self.database.dialect != Dialect::SqlServer
        {
            self.has_unknown_effect();
        }
        let mut names = Vec::new();
        if let Some(with) = &query.with {
            for table in &with.cte_tables {
                let name = &table.alias.name;
                // Without `RECURSIVE`, the name still means a table inside its own query.
                let start =
                    if with.recursive { name.span } else { table.closing_paren_token.0.span };
                names.push((name.to_string(), position(start)));
                self.no_calls.insert(position(name.span));
            }
        }
        self.scope.push(names);
        for term in terms(&query.body) {
            if let SetExpr::Table(table) = term {
                let path = [&table.schema_name, &table.table_name].into_iter().flatten().cloned();
                self.pre_visit_relation(&path.collect::<Vec<_>>().into())?;
            }
        }
        Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> Flow {
        self.scope.pop();
        Continue(())
    }

    fn pre_visit_select(&mut self, select: &Select) -> Flow {
        self.add_into(select.into.as_ref());
        Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> Flow {
        let is_nolock = |hint: &Expr| match hint {
            Expr::Identifier(name) => name.value.eq_ignore_ascii_case("nolock"),
            _ => false,
        };
        let dialect = self.database.dialect;
        match factor {
            // SQL Server reads hints in `t AS a (UPDLOCK)`. Elsewhere the list renames columns.
            TableFactor::Table { args: None, alias: Some(alias), .. }
                if !alias.columns.is_empty() && dialect.may_be(Dialect::SqlServer) =>
            {
                self.has_unknown_effect();
            }
            TableFactor::Table { with_hints, .. } if !with_hints.iter().all(is_nolock) => {
                self.current().is_read = false;
            }
            TableFactor::Table { alias, .. }
            | TableFactor::Derived { alias, .. }
            | TableFactor::Function { alias, .. }
            | TableFactor::UNNEST { alias, .. }
            | TableFactor::NestedJoin { alias, .. } => {
                self.no_calls.extend(alias.iter().map(|alias| position(alias.name.span)));
            }
            _ if dialect == Dialect::Generic => self.has_unknown_effect(),
            TableFactor::TableFunction { expr: Expr::Function(_), alias }
            | TableFactor::JsonTable { alias, .. }
            | TableFactor::OpenJsonTable { alias, .. }
            | TableFactor::Unpivot { alias, .. } => {
                self.no_calls.extend(alias.iter().map(|alias| position(alias.name.span)));
            }
            TableFactor::Pivot { aggregate_functions, alias, .. } => {
                self.no_calls.extend(alias.iter().map(|alias| position(alias.name.span)));
                // The library drops the position and the quotes of these names.
                for aggregate in aggregate_functions {
                    let Expr::Function(function) = &aggregate.expr else { return Break(0) };
                    let text = function.name.to_string().to_lowercase();
                    self.add_call(FunctionName { text, is_quoted: false });
                }
            }
            _ => self.has_unknown_effect(),
        }
        Continue(())
    }

    fn pre_visit_relation(&mut self, path: &ObjectName) -> Flow {
        let Some(name) = last(path) else { return Break(0) };
        let (at, written) = (position(name.span), path.to_string());
        let is_call = self.is_at(at.map(|at| at + 1), &["("]) && !self.no_calls.contains(&at);
        // DuckDB reads a file that is named in a string. SQL Server has a hint in `log (UPDLOCK)`.
        if name.quote_style == Some('\'')
            || is_call
                && self.database.dialect.may_be(Dialect::SqlServer)
                && !words::has(words::ROW_FUNCTIONS, &name.value)
                && !at
                    .is_some_and(|at| self.database.lists(&FunctionName::new(&self.pieces[..=at])))
        {
            self.has_unknown_effect();
        }
        let is_common =
            self.scope.iter().flatten().any(|(it, start)| *it == written && *start < at);
        if !is_common && !is_call {
            self.current().tables.insert(table_name(name));
        }
        Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> Flow {
        let may_be_call = match expr {
            Expr::BinaryOp { op: BinaryOperator::PGCustomBinaryOperator(_), .. }
            | Expr::Convert { data_type: Some(_), .. } => true,
            // For MySQL, `bytes(5) 'a'` is a call with an alias.
            Expr::TypedString(it) => {
                self.is_at(position(it.value.span).and_then(|at| at.checked_sub(1)), &[")"])
            }
            _ => false,
        };
        if may_be_call {
            self.has_unknown_effect();
        }
        Continue(())
    }

    /// Calls are found by their names, because the library has many kinds of nodes for them.
    fn pre_visit_ident(&mut self, name: &Ident) -> Flow {
        let Some(at) = position(name.span) else { return Continue(()) };
        let follows = |distance, words| self.is_at(at.checked_sub(distance), words);
        // The library takes any keyword for a name, where SQL Server would start a statement.
        if self.pieces[at].is(words::RESERVED) && !follows(1, &[".", "as"]) {
            return Break(at);
        }
        // Snowflake starts another statement after this operator.
        if follows(1, &["->>"]) && self.pieces[at].is(words::VERBS) {
            return Break(at);
        }
        let is_call = self.is_at(Some(at + 1), &["("])
            && !follows(1, &["as", "::"])
            && !self.no_calls.contains(&Some(at));
        // A write may take the next number of a sequence. Oracle does so without parentheses.
        if is_call || name.value.eq_ignore_ascii_case("nextval") && self.current().is_read {
            let name = FunctionName::new(&self.pieces[..=at]);
            let is_numbering = matches!(&*name.text, "nextval" | "pg_catalog.nextval");
            if !is_numbering || name.is_quoted || self.current().is_read {
                self.add_call(name);
            }
        }
        Continue(())
    }
}

/// The queries that `UNION` and its like combine.
fn terms(body: &SetExpr) -> impl Iterator<Item = &SetExpr> {
    let mut rest = vec![body];
    std::iter::from_fn(move || {
        let term = rest.pop()?;
        if let SetExpr::SetOperation { left, right, .. } = term {
            rest.extend([&**left, &**right]);
        }
        Some(term)
    })
}

fn relations(node: &impl Visit) -> BTreeSet<String> {
    let mut tables = BTreeSet::new();
    let _: Flow = visit_relations(node, |path| {
        tables.extend(last(path).map(table_name));
        Continue(())
    });
    tables
}

/// The last part of a name such as `crm.contacts`.
pub(super) fn last(path: &ObjectName) -> Option<&Ident> {
    path.0.last()?.as_ident()
}

fn table_name(name: &Ident) -> String {
    // BigQuery has the whole path in one pair of backticks.
    let last = name.value.rsplit('.').next().filter(|_| name.quote_style == Some('`'));
    last.unwrap_or(&name.value).to_lowercase()
}

//! The grammar of SQL queries: `WITH`, `SELECT`, joins and locks.

use super::parser::{Filter, Parsed, Parser, Table};
use super::tokens::Kind;

/// Each table is compared with these. Further ones are reported as tables.
const SCOPE_NAMES_MAX: usize = 64;

impl<'t> Parser<'t> {
    pub(super) fn is_query(&self) -> bool {
        self.is_at(0, &["select", "with", "values", "table"])
    }

    /// A query inside a statement. Its tables are the statement's, but its `WHERE` is not.
    pub(super) fn subquery(&mut self) -> Parsed {
        let (has_where, scope) = (self.statement().has_where, self.scope.len());
        self.with()?;
        if self.is_write() {
            self.inner(Self::write)?;
        } else {
            self.query()?;
        }
        self.statement().has_where = has_where;
        self.scope.truncate(scope);
        Ok(())
    }

    /// Reads a `WITH` clause, if there is one.
    pub(super) fn with(&mut self) -> Parsed<bool> {
        if !self.eat("with") {
            return Ok(false);
        }
        let is_recursive = self.eat("recursive");
        self.list(|parser| {
            let name = parser.name()?.text;
            let has_room = parser.scope.len() < SCOPE_NAMES_MAX;
            parser.scope.extend((has_room && is_recursive).then_some(name));
            if parser.is_at(0, &["("]) {
                parser.parenthesized(|parser| parser.list(Self::name))?;
            }
            parser.expect("as")?;
            _ = parser.eat("materialized") || parser.eat_all(&["not", "materialized"]);
            parser.parenthesized(Self::subquery)?;
            // Inside its own query, the name still meant a table.
            parser.scope.extend((has_room && !is_recursive).then_some(name));
            Ok(())
        })?;
        Ok(true)
    }

    pub(super) fn query(&mut self) -> Parsed {
        self.query_term()?;
        self.query_tail()
    }

    /// What may follow the first `SELECT` of a query.
    pub(super) fn query_tail(&mut self) -> Parsed {
        while self.eat_any(&["union", "intersect", "except"]) {
            self.eat_any(&["all", "distinct"]);
            self.query_term()?;
        }
        self.order_and_limit()?;
        while self.eat("for") || self.eat_all(&["lock", "in"]) {
            self.has_unknown_effect();
            _ = self.eat_all(&["no", "key"]) || self.eat("key");
            if !self.eat("update") {
                self.expect("share")?;
            }
            if self.eat("of") {
                self.list(Self::path)?;
            }
            _ = self.eat_any(&["nowait", "mode"]) || self.eat_all(&["skip", "locked"]);
        }
        self.select_into()
    }

    pub(super) fn order_and_limit(&mut self) -> Parsed {
        self.order_by()?;
        loop {
            if self.eat_any(&["limit", "offset"]) {
                if !self.eat("all") {
                    self.list(Self::expression)?;
                }
                self.eat_any(&["row", "rows"]);
            } else if self.eat_all(&["fetch", "first"]) || self.eat_all(&["fetch", "next"]) {
                if !self.is_at(0, &["row", "rows"]) {
                    self.expression()?;
                }
                self.eat_any(&["row", "rows"]);
                _ = self.eat("only") || self.eat_all(&["with", "ties"]);
            } else {
                return Ok(());
            }
        }
    }

    /// Reads a `WHERE` clause, if there is one.
    pub(super) fn filter(&mut self) -> Parsed<Option<Filter>> {
        if !self.eat("where") {
            return Ok(None);
        }
        let start = self.at;
        let terms = self.expression()?;
        self.statement().has_where = true;
        Ok(Some(Filter { whole: start..self.at, terms }))
    }

    /// SQL Server's `TOP 10`.
    pub(super) fn top(&mut self) -> Parsed {
        let has_number = self.peek(1).is_some_and(|token| token.kind == Kind::Number);
        if (has_number || self.is_at(1, &["("])) && self.eat("top") {
            if !self.eat_kind(Kind::Number) {
                self.parenthesized(Self::expression)?;
            }
            self.eat("percent");
        }
        Ok(())
    }

    pub(super) fn select_list(&mut self) -> Parsed {
        self.list(|parser| {
            if !parser.eat("*") {
                parser.expression()?;
                // After `AS`, PostgreSQL takes any keyword for a name.
                if parser.is_at(0, &["as"]) && parser.is_at(2, &[",", "from"]) {
                    parser.at += 1;
                    let kinds = [Kind::Word, Kind::Name, Kind::String];
                    let is_name = kinds.into_iter().any(|kind| parser.eat_kind(kind));
                    return if is_name { Ok(()) } else { Err(parser.unexpected()) };
                }
                parser.alias()?;
            }
            Ok(())
        })?;
        Ok(())
    }

    /// Reads tables and their joins. Returns the table if there is only one.
    pub(super) fn sources(&mut self) -> Parsed<Option<Table<'t>>> {
        const JOINS: [&str; 7] = ["natural", "inner", "left", "right", "full", "cross", "outer"];
        let mut only = self.source()?;
        loop {
            let start = self.at;
            while self.eat_any(&JOINS) {}
            if self.at > start && !self.eat("apply") {
                self.expect("join")?;
            } else if self.at == start && !self.eat_any(&["join", ","]) {
                return Ok(only);
            }
            only = None;
            self.source()?;
            if self.eat("on") {
                self.expression()?;
            } else if self.is_at(1, &["("]) && self.eat("using") {
                self.parenthesized(|parser| parser.list(Self::name))?;
            }
        }
    }

    fn source(&mut self) -> Parsed<Option<Table<'t>>> {
        self.eat_any(&["lateral", "only"]);
        let (start, mut name) = (self.at, None);
        if self.is_at(0, &["("]) {
            self.parenthesized(|parser| {
                if parser.is_query() {
                    return parser.subquery();
                }
                parser.sources()?;
                parser.query_tail()
            })?;
        } else {
            let last = self.path()?;
            if self.is_at(0, &["("]) {
                self.call(start)?;
                self.eat_all(&["with", "ordinality"]);
            } else {
                if self.at > start + 1 || !self.scope.contains(&last.text) {
                    self.add_table(last);
                }
                name = Some(last);
            }
        }
        let alias = self.alias()?;
        if alias.is_some() && self.is_at(0, &["("]) {
            // These rename the columns, so `id` may be any of them.
            self.parenthesized(|parser| parser.list(Self::name))?;
            name = None;
        }
        if self.is_at(1, &["("]) && self.eat("with") {
            let hints = self.parenthesized(|parser| parser.list(Self::name))?;
            if self.statement().is_read && !hints.iter().all(|hint| hint.is("nolock")) {
                self.has_unknown_effect();
            }
        }
        Ok(name.map(|name| Table { name, alias }))
    }

    fn query_term(&mut self) -> Parsed {
        if self.is_at(0, &["("]) {
            return self.parenthesized(Self::subquery);
        }
        if self.eat("values") {
            return self.list(Self::expression).map(drop);
        }
        if self.eat("table") {
            return self.source().map(drop);
        }
        self.expect("select")?;
        if self.eat_all(&["distinct", "on"]) {
            self.parenthesized(|parser| parser.list(Self::expression))?;
        }
        self.eat_any(&["distinct", "all"]);
        self.top()?;
        self.select_list()?;
        self.select_into()?;
        if self.eat("from") {
            self.sources()?;
        }
        self.filter()?;
        if self.eat_all(&["group", "by"]) && !self.eat("all") {
            self.list(Self::expression)?;
            self.eat_all(&["with", "rollup"]);
        }
        for clause in ["having", "qualify"] {
            if self.eat(clause) {
                self.expression()?;
            }
        }
        if self.eat("window") {
            self.list(|parser| {
                parser.name()?;
                parser.expect("as")?;
                parser.parenthesized(Self::window)
            })?;
        }
        Ok(())
    }

    /// `INTO` writes a table, a file or variables.
    fn select_into(&mut self) -> Parsed {
        if !self.eat("into") {
            return Ok(());
        }
        self.inner(|parser| {
            parser.writes("insert");
            while parser.eat_any(&["temp", "temporary", "unlogged", "table"]) {}
            if parser.eat_any(&["outfile", "dumpfile"]) || !parser.is_name() {
                return parser.list(Self::expression).map(drop);
            }
            let table = parser.path()?;
            parser.add_table(table);
            Ok(())
        })
    }
}

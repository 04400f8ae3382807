//! The statements of a SQL text, and those among them that have no grammar of their own here.
//!
//! Invariant: a statement whose grammar is not checked is never a read and never counted.

use super::parser::{Parsed, Parser};
use super::tokens::{self, Kind};
use super::words;

/// Parses a text of one or more statements.
pub(super) fn parse(text: &str, tokens_max: usize) -> Parsed<Parser<'_>> {
    let mut parser = Parser::new(tokens::split(text, tokens_max)?);
    loop {
        while parser.eat(";") {}
        if parser.peek(0).is_none() {
            break;
        }
        parser.begin()?;
        parser.top_level()?;
        parser.scope.clear();
        if !parser.is_end() {
            return Err(parser.unexpected());
        }
    }
    if parser.statements.is_empty() { Err(parser.error("no statement")) } else { Ok(parser) }
}

impl Parser<'_> {
    fn top_level(&mut self) -> Parsed {
        if self.eat_any(&["explain", "describe", "desc"]) && !self.explained() {
            self.statement().verb = "describe";
            let table = self.path()?;
            self.add_table(table);
            return Ok(());
        }
        // MariaDB runs the statement that follows.
        if self.is_at(1, &["select", "insert", "replace", "update", "delete", "with"]) {
            self.eat("analyze");
        }
        let has_with = self.with()?;
        if self.is_write() {
            // SQL Server writes through a common table expression, whose `id` may be anything.
            self.is_countable &= !has_with;
            return self.write();
        }
        if has_with || self.is_query() || self.is_at(0, &["("]) {
            return self.query();
        }
        if self.eat("show") {
            return self.show();
        }
        if self.transaction() || self.table_pragma()? { Ok(()) } else { self.other() }
    }

    /// Skips the options of `EXPLAIN`. Returns whether a statement follows, and not a table.
    fn explained(&mut self) -> bool {
        if self.is_at(0, &["("]) && !self.is_at(1, &["select", "with", "values", "table", "("]) {
            self.at += 1;
            while self.eat_kind(Kind::Word) || self.eat_kind(Kind::Number) || self.eat(",") {}
            self.eat(")");
        }
        while self.eat_any(&["analyze", "analyse", "verbose", "extended"])
            || self.eat_all(&["query", "plan"])
            || self.eat_all(&["format", "="]) && self.eat_kind(Kind::Word)
        {}
        !self.is_name() || self.peek(0).is_some_and(|token| token.is_in(words::NO_ALIASES))
    }

    fn show(&mut self) -> Parsed {
        self.statement().verb = "show";
        let mut is_table = self.eat_all(&["create", "table"]);
        loop {
            if self.is_name() && !self.peek(0).is_some_and(|token| token.is_in(words::VERBS)) {
                let name = self.path()?;
                if is_table {
                    self.add_table(name);
                }
                let has_table = ["columns", "fields", "index", "indexes", "keys"];
                is_table = has_table.iter().any(|word| name.is(word)) && self.eat("from");
            } else if !self.eat_any(&["all", "from", "full", "in", "like", "table"])
                && !self.eat_kind(Kind::String)
            {
                return self.filter().map(drop);
            }
        }
    }

    /// Reads a plain `BEGIN`, `COMMIT` or `ROLLBACK`, if that is the whole statement.
    fn transaction(&mut self) -> bool {
        let start = self.at;
        let verb = if self.eat("begin") || self.eat_all(&["start", "transaction"]) {
            Some("begin")
        } else {
            ["commit", "rollback"].into_iter().find(|verb| self.eat(verb))
        };
        self.eat_any(&["transaction", "tran", "work"]);
        _ = self.eat_all(&["read", "only"]) || self.eat_all(&["read", "write"]);
        let verb = verb.filter(|_| self.is_end());
        match verb {
            Some(verb) => self.statement().verb = verb,
            None => self.at = start,
        }
        verb.is_some()
    }

    /// Reads a statement such as SQLite's `PRAGMA table_info(users)`, if there is one.
    fn table_pragma(&mut self) -> Parsed<bool> {
        const READS: [&str; 4] = ["foreign_key_list", "index_list", "table_info", "table_xinfo"];
        if !(self.is_at(1, &READS) && self.is_at(2, &["("]) && self.eat("pragma")) {
            return Ok(false);
        }
        self.statement().verb = "pragma";
        self.at += 2;
        let table = match self.peek(0) {
            Some(string) if self.eat_kind(Kind::String) => string,
            _ => self.name()?,
        };
        self.add_table(table);
        self.expect(")").map(|()| true)
    }

    /// Any other statement, up to its end or to the parenthesis that closes around it. Only its
    /// verb, its tables and the statements inside it are looked for.
    pub(super) fn other(&mut self) -> Parsed {
        let first = self.peek(0).ok_or_else(|| self.unexpected())?;
        let verb = match words::VERBS.iter().find(|verb| first.is(verb)) {
            Some(&"exec") => "execute",
            Some(&"start") if self.is_at(1, &["transaction"]) => "begin",
            Some(verb) => verb,
            None => return Err(self.unexpected()),
        };
        self.writes(verb);
        self.has_unknown_effect();
        self.at += 1;
        if matches!(verb, "analyze" | "copy" | "lock" | "merge" | "truncate" | "vacuum") {
            self.table_names()?;
        }
        let mut open = 0_usize;
        while !self.is_end() && (open > 0 || !self.is_at(0, &[")"])) {
            if !self.embedded(verb)? {
                open += usize::from(self.is_at(0, &["("]));
                open -= usize::from(self.is_at(0, &[")"]));
                self.statement().has_where |= open == 0 && self.is_at(0, &["where"]);
                let has_tables = self.is_before_tables(verb);
                self.at += 1;
                if has_tables {
                    self.table_names()?;
                }
            }
        }
        if open > 0 { Err(self.unexpected()) } else { Ok(()) }
    }

    /// Reads a statement that starts inside another one, if there is one.
    fn embedded(&mut self, outer: &str) -> Parsed<bool> {
        // After these, the verb names a privilege or an event, as in `ON DELETE CASCADE`.
        #[rustfmt::skip]
        const NO_STATEMENT: [&str; 13] = [
            ",", "as", "cascade", "current_timestamp", "no", "now", "of", "on", "or", "restrict",
            "set", "to", "using",
        ];
        const DROPPED: [&str; 4] = ["database", "schema", "table", "view"];
        if outer == "merge"
            && let Some(verb) = ["insert", "update", "delete"]
                .into_iter()
                .find(|verb| self.eat_all(&["then", verb]))
        {
            return self.merge_action(verb).map(|()| true);
        }
        let has_columns = matches!(outer, "grant" | "revoke" | "deny") && self.is_at(1, &["("]);
        let is_named = has_columns || self.is_at(1, &NO_STATEMENT);
        if self.is_at(0, &["select"]) && !is_named {
            self.nested(Self::subquery)?;
            return Ok(true);
        }
        let is_write = self.is_at(0, &["insert", "update", "delete"]) && !is_named
            || self.is_at(0, &["merge", "replace"]) && self.is_at(1, &["into"]);
        let is_other = self.is_at(0, &["alter", "create", "drop", "truncate"])
            && self.is_at(1, &DROPPED)
            && !matches!(outer, "grant" | "revoke" | "deny" if self.is_at(2, &["to", "from", ","]));
        if is_write || is_other {
            self.inner(Self::write)?;
        }
        Ok(is_write || is_other)
    }

    /// `THEN DELETE` and its like, which write to the tables of their `MERGE`.
    fn merge_action(&mut self, verb: &'static str) -> Parsed {
        // Few are copied, or many actions of a statement with many tables would take long.
        const TABLES_MAX: usize = 16;
        if self.statement().tables.len() > TABLES_MAX {
            return Err(self.error("a `MERGE` with too many tables"));
        }
        let tables = self.statement().tables.clone();
        self.inner(|parser| {
            parser.writes(verb);
            parser.statement().tables = tables;
            Ok(())
        })
    }

    fn is_before_tables(&self, verb: &str) -> bool {
        let is_event = self.is_at(1, &["delete", "update", "commit"]);
        let is_object = self.is_at(1, &["database", "function", "schema", "sequence"]);
        self.is_at(0, &["table", "tables", "view", "into", "join", "references"])
            || verb == "merge" && self.is_at(0, &["using"])
            || verb == "rename" && self.is_at(0, &["to"])
            || matches!(verb, "create" | "drop" | "grant" | "revoke" | "deny")
                && self.is_at(0, &["on"])
                && !is_event
                && !is_object
    }

    fn table_names(&mut self) -> Parsed {
        while self.eat_any(&["full", "verbose"]) {}
        _ = self.eat_all(&["if", "exists"]) || self.eat_all(&["if", "not", "exists"]);
        loop {
            self.eat("only");
            if !self.is_name() || self.is_at(0, &["tables"]) {
                return Ok(());
            }
            let table = self.path()?;
            self.add_table(table);
            self.eat("*");
            if !self.eat(",") {
                return Ok(());
            }
        }
    }
}

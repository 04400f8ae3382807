//! The grammar of `INSERT`, `REPLACE`, `UPDATE` and `DELETE`.
//!
//! Invariant: a write either adds a [`Change`] or marks the text as not countable.

use super::parser::{Assignment, Change, Parsed, Parser, Span, Table};

impl<'t> Parser<'t> {
    pub(super) fn is_write(&self) -> bool {
        self.is_at(0, &["insert", "replace", "update", "delete", "merge"])
    }

    pub(super) fn write(&mut self) -> Parsed {
        let change = if self.eat("update") {
            self.update()?
        } else if self.eat("delete") {
            self.delete()?
        } else if self.eat("insert") {
            self.insert("insert")?
        } else if self.eat("replace") {
            self.insert("replace")?
        } else {
            return self.other();
        };
        self.order_and_limit()?;
        if self.eat("returning") {
            self.select_list()?;
        }
        self.is_countable &= change.is_some();
        self.changes.extend(change);
        Ok(())
    }

    fn update(&mut self) -> Parsed<Option<Change<'t>>> {
        self.writes("update");
        self.modifiers()?;
        let mut table = self.target()?;
        self.expect("set")?;
        let set = self.assignments()?;
        self.output()?;
        if self.eat("from") {
            self.sources()?;
            table = None;
        }
        let filter = self.filter()?;
        Ok(table.map(|table| Change::Update { table, set, filter }))
    }

    fn delete(&mut self) -> Parsed<Option<Change<'t>>> {
        self.writes("delete");
        self.modifiers()?;
        // Without `FROM`, the text is as likely a sentence, such as "Delete account".
        let has_from = self.eat("from");
        let mut table = self.target()?.filter(|_| has_from);
        self.output()?;
        while self.eat_any(&["from", "using"]) {
            self.sources()?;
            table = None;
        }
        let filter = self.filter()?;
        Ok(table.map(|table| Change::Delete { table, filter }))
    }

    fn insert(&mut self, verb: &'static str) -> Parsed<Option<Change<'t>>> {
        self.writes(verb);
        self.modifiers()?;
        let has_into = self.eat("into");
        let table = self.path()?;
        self.add_table(table);
        if self.eat("as") {
            self.name()?;
        }
        let mut columns = Vec::new();
        if self.is_at(0, &["("]) && !self.is_at(1, &["select", "with", "("]) {
            columns = self.parenthesized(|parser| parser.list(Self::path))?;
        }
        self.output()?;
        self.expands = false;
        let rows = if self.eat_all(&["default", "values"]) {
            Some(vec![Vec::new()])
        } else if self.eat_any(&["values", "value"]) {
            Some(self.list(Self::row)?)
        } else if self.eat("set") {
            let row;
            (columns, row) = self.assignments()?.into_iter().unzip();
            Some(vec![row])
        } else {
            self.subquery()?;
            None
        };
        // `VALUES (generate_series(1, 1000))` inserts a thousand rows.
        let rows = rows.filter(|_| has_into && !self.expands);
        if self.eat("as") {
            self.name()?;
        }
        let on_conflict = self.on_conflict()?;
        if !on_conflict.is_empty() {
            let is_countable = self.is_countable;
            self.inner(|parser| {
                parser.writes("update");
                parser.add_table(table);
                parser.statement().has_where = true;
                Ok(())
            })?;
            // Each inserted row updates at most one other.
            self.is_countable = is_countable;
        }
        Ok(rows.map(|rows| Change::Insert { columns, rows, on_conflict }))
    }

    /// A write goes to the table, even if a common table expression has its name.
    fn target(&mut self) -> Parsed<Option<Table<'t>>> {
        let scope = std::mem::take(&mut self.scope);
        let table = self.sources();
        self.scope = scope;
        table
    }

    fn row(&mut self) -> Parsed<Vec<Span>> {
        self.eat("row");
        self.parenthesized(|parser| parser.list(Self::value))
    }

    /// The assignments of an upsert.
    fn on_conflict(&mut self) -> Parsed<Vec<Assignment<'t>>> {
        if self.eat_all(&["on", "duplicate", "key", "update"]) {
            return self.assignments();
        }
        if !self.eat_all(&["on", "conflict"]) {
            return Ok(Vec::new());
        }
        if self.eat_all(&["on", "constraint"]) {
            self.name()?;
        } else if self.is_at(0, &["("]) {
            self.parenthesized(|parser| parser.list(Self::expression))?;
            self.filter()?;
        }
        if self.eat_all(&["do", "nothing"]) {
            return Ok(Vec::new());
        }
        ["do", "update", "set"].into_iter().try_for_each(|word| self.expect(word))?;
        let set = self.assignments()?;
        self.filter()?;
        Ok(set)
    }

    fn assignments(&mut self) -> Parsed<Vec<Assignment<'t>>> {
        self.list(|parser| {
            let column = if parser.is_at(0, &["("]) {
                // In `(a, b) = (SELECT …)`, no column has a value of its own.
                parser.is_countable = false;
                parser.parenthesized(|parser| parser.list(Self::path))?[0]
            } else {
                parser.path()?
            };
            parser.expect("=")?;
            Ok((column, parser.value()?))
        })
    }

    /// What MySQL, SQLite and SQL Server allow after the verb.
    fn modifiers(&mut self) -> Parsed {
        while self.eat_any(&["low_priority", "ignore"]) {}
        if self.eat("or") && !self.eat_any(&["replace", "ignore", "abort", "fail", "rollback"]) {
            return Err(self.unexpected());
        }
        self.top()
    }

    /// SQL Server's form of `RETURNING`.
    fn output(&mut self) -> Parsed {
        if self.eat("output") { self.select_list() } else { Ok(()) }
    }
}

//! The state of the SQL parser, and what it finds.
//!
//! The parser reads each token once, never backtracks and builds no tree, so its time and memory
//! are linear in the text. It accepts only what it knows: an unknown clause is an error.

use std::collections::BTreeSet;
use std::ops::Range;

use types::limits::{SQL_DEPTH_MAX, SQL_STATEMENTS_MAX};

use super::tokens::{Kind, SqlError, Token};
use super::words;

pub(super) type Parsed<T = ()> = Result<T, SqlError>;

/// The positions of some tokens.
pub(super) type Span = Range<usize>;

/// A column and its new value.
pub(super) type Assignment<'t> = (Token<'t>, Span);

/// What conditions see of a statement.
pub(crate) struct Statement {
    pub(crate) verb: &'static str,
    pub(crate) tables: BTreeSet<String>,
    pub(crate) has_where: bool,
    pub(crate) is_read: bool,
}

/// A write to one table, whose text may say how many rows it changes.
pub(super) enum Change<'t> {
    Insert { columns: Vec<Token<'t>>, rows: Vec<Vec<Span>>, on_conflict: Vec<Assignment<'t>> },
    Update { table: Table<'t>, set: Vec<Assignment<'t>>, filter: Option<Filter> },
    Delete { table: Table<'t>, filter: Option<Filter> },
}

pub(super) struct Table<'t> {
    pub(super) name: Token<'t>,
    pub(super) alias: Option<Token<'t>>,
}

/// The condition of a `WHERE`.
pub(super) struct Filter {
    pub(super) whole: Span,
    /// The parts of it that are each true of every row that it selects.
    pub(super) terms: Vec<Span>,
}

pub(super) struct Parser<'t> {
    pub(super) tokens: Vec<Token<'t>>,
    /// The position of the next token.
    pub(super) at: usize,
    pub(super) statements: Vec<Statement>,
    pub(super) changes: Vec<Change<'t>>,
    /// Whether `changes` has everything that the text does besides reading.
    pub(super) is_countable: bool,
    /// Whether a function that returns several rows was called.
    pub(super) expands: bool,
    /// The names of the common table expressions that are in scope.
    pub(super) scope: Vec<&'t str>,
    /// The position in `statements` of the one that is being read.
    current: usize,
    depth: usize,
}

impl<'t> Parser<'t> {
    pub(super) fn new(tokens: Vec<Token<'t>>) -> Self {
        Self {
            tokens,
            at: 0,
            statements: Vec::new(),
            changes: Vec::new(),
            is_countable: true,
            expands: false,
            scope: Vec::new(),
            current: 0,
            depth: 0,
        }
    }

    /// Starts a statement, which is a read until it turns out to be something else.
    pub(super) fn begin(&mut self) -> Parsed {
        if self.statements.len() >= SQL_STATEMENTS_MAX {
            return Err(self.error("too many statements"));
        }
        self.current = self.statements.len();
        let tables = BTreeSet::new();
        self.statements.push(Statement { verb: "select", tables, has_where: false, is_read: true });
        Ok(())
    }

    /// Reads a statement inside the current one, which is then no read.
    pub(super) fn inner(&mut self, read: impl FnOnce(&mut Self) -> Parsed) -> Parsed {
        self.has_unknown_effect();
        let outer = self.current;
        self.begin()?;
        self.nested(read)?;
        self.current = outer;
        Ok(())
    }

    /// Every recursion of the parser goes through here.
    pub(super) fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        if self.depth >= SQL_DEPTH_MAX {
            return Err(self.error("too many levels of nesting"));
        }
        self.depth += 1;
        let found = read(self);
        self.depth -= 1;
        found
    }

    pub(super) fn parenthesized<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Parsed<T>,
    ) -> Parsed<T> {
        self.expect("(")?;
        let found = self.nested(read)?;
        self.expect(")")?;
        Ok(found)
    }

    /// One or more items with commas between them.
    pub(super) fn list<T>(
        &mut self,
        mut item: impl FnMut(&mut Self) -> Parsed<T>,
    ) -> Parsed<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.eat(",") {
            items.push(item(self)?);
        }
        Ok(items)
    }

    pub(super) fn statement(&mut self) -> &mut Statement {
        &mut self.statements[self.current]
    }

    pub(super) fn writes(&mut self, verb: &'static str) {
        self.statement().verb = verb;
        self.statement().is_read = false;
    }

    pub(super) fn has_unknown_effect(&mut self) {
        self.statement().is_read = false;
        self.is_countable = false;
    }

    pub(super) fn add_table(&mut self, table: Token<'t>) {
        // BigQuery has the whole path in one pair of backticks.
        let path = table.unquoted().to_lowercase();
        let name = if table.text.starts_with('`') { path.rsplit('.').next() } else { None };
        self.statement().tables.insert(name.unwrap_or(&path).into());
    }

    pub(super) fn peek(&self, ahead: usize) -> Option<Token<'t>> {
        self.tokens.get(self.at + ahead).copied()
    }

    pub(super) fn is_at(&self, ahead: usize, words: &[&str]) -> bool {
        self.peek(ahead).is_some_and(|token| words.iter().any(|word| token.is(word)))
    }

    pub(super) fn is_end(&self) -> bool {
        self.peek(0).is_none_or(|token| token.is(";"))
    }

    pub(super) fn eat(&mut self, word: &str) -> bool {
        self.eat_any(&[word])
    }

    pub(super) fn eat_any(&mut self, words: &[&str]) -> bool {
        let is_there = self.is_at(0, words);
        self.at += usize::from(is_there);
        is_there
    }

    /// Takes all of the words in their order, or none.
    pub(super) fn eat_all(&mut self, words: &[&str]) -> bool {
        let are_there = words.iter().enumerate().all(|(ahead, word)| self.is_at(ahead, &[word]));
        self.at += if are_there { words.len() } else { 0 };
        are_there
    }

    pub(super) fn eat_kind(&mut self, kind: Kind) -> bool {
        let is_there = self.peek(0).is_some_and(|token| token.kind == kind);
        self.at += usize::from(is_there);
        is_there
    }

    pub(super) fn expect(&mut self, word: &str) -> Parsed {
        if self.eat(word) { Ok(()) } else { Err(self.unexpected()) }
    }

    pub(super) fn is_name(&self) -> bool {
        self.peek(0).is_some_and(|token| {
            token.kind == Kind::Name || token.kind == Kind::Word && !token.is_in(words::RESERVED)
        })
    }

    pub(super) fn name(&mut self) -> Parsed<Token<'t>> {
        let name = self.peek(0).filter(|_| self.is_name()).ok_or_else(|| self.unexpected())?;
        self.at += 1;
        Ok(name)
    }

    /// A name such as `crm.contacts`. Returns its last part.
    pub(super) fn path(&mut self) -> Parsed<Token<'t>> {
        let mut last = self.name()?;
        while !self.is_at(1, &["*"]) && self.eat(".") {
            last = self.name()?;
        }
        Ok(last)
    }

    /// SQL Server needs no semicolon between statements, so without `AS` no verb is an alias.
    pub(super) fn alias(&mut self) -> Parsed<Option<Token<'t>>> {
        let is_bare =
            self.is_name() && self.peek(0).is_some_and(|token| !token.is_in(words::NO_ALIASES));
        if is_bare || self.eat("as") { self.name().map(Some) } else { Ok(None) }
    }

    pub(super) fn unexpected(&self) -> SqlError {
        self.error("invalid or unsupported syntax")
    }

    pub(super) fn error(&self, what: &'static str) -> SqlError {
        let end = || self.tokens.last().map_or(0, |token| token.offset + token.text.len());
        SqlError { what, offset: self.peek(0).map_or_else(end, |token| token.offset) }
    }
}

//! The grammar of SQL expressions.
//!
//! Nothing is evaluated, so of all precedence only that of `AND` and `OR` matters.

use super::parser::{Parsed, Parser, Span};
use super::tokens::Kind;
use super::words;

enum Operator {
    And,
    Or,
    Between,
    Other,
}

impl Parser<'_> {
    /// Reads an expression. Returns the terms that are all true wherever it is true.
    pub(super) fn expression(&mut self) -> Parsed<Vec<Span>> {
        let (mut terms, mut start) = (Vec::new(), self.at);
        let (mut open_betweens, mut has_or) = (0_usize, false);
        loop {
            let is_first = self.at == start;
            let inner = self.operand()?;
            let operand_end = self.at;
            self.suffixes()?;
            let end = self.at;
            match self.operator() {
                Some(Operator::Other) => {}
                Some(Operator::Or) => has_or = true,
                Some(Operator::Between) => open_betweens += 1,
                Some(Operator::And) if open_betweens > 0 => open_betweens -= 1,
                operator @ (Some(Operator::And) | None) => {
                    match inner.filter(|_| is_first && operand_end == end) {
                        Some(inner) => terms.extend(inner),
                        None => terms.push(start..end),
                    }
                    if operator.is_none() {
                        return Ok(if has_or { Vec::new() } else { terms });
                    }
                    start = self.at;
                }
            }
        }
    }

    /// Reads an expression. Returns its tokens.
    pub(super) fn value(&mut self) -> Parsed<Span> {
        let start = self.at;
        self.expression()?;
        Ok(start..self.at)
    }

    pub(super) fn order_by(&mut self) -> Parsed {
        if self.eat_all(&["order", "by"]) {
            self.list(|parser| {
                parser.expression()?;
                parser.eat_any(&["asc", "desc"]);
                _ = parser.eat_all(&["nulls", "first"]) || parser.eat_all(&["nulls", "last"]);
                Ok(())
            })?;
        }
        Ok(())
    }

    /// What is in the parentheses after `OVER`.
    pub(super) fn window(&mut self) -> Parsed {
        const FRAMES: [&str; 3] = ["rows", "range", "groups"];
        if self.is_name() && !self.is_at(0, &["partition"]) && !self.is_at(0, &FRAMES) {
            self.name()?;
        }
        if self.eat_all(&["partition", "by"]) {
            self.list(Self::expression)?;
        }
        self.order_by()?;
        if self.eat_any(&FRAMES) {
            let kinds = [Kind::Word, Kind::Number, Kind::String];
            while kinds.into_iter().any(|kind| self.eat_kind(kind)) {}
        }
        Ok(())
    }

    /// The arguments and clauses of a call, whose name has been read from `start` on.
    pub(super) fn call(&mut self, start: usize) -> Parsed {
        let name = match self.tokens[start..self.at] {
            [name] => Some(name),
            [schema, _, name] if schema.is("pg_catalog") => Some(name),
            _ => None,
        };
        let is_in = |list| name.is_some_and(|name| name.is_in(list));
        // A write may take the next number of a sequence for its own rows.
        let is_numbering = is_in(&["nextval"]) && self.statement().verb != "select";
        if is_in(words::ROW_FUNCTIONS) {
            self.expands = true;
        } else if !is_in(words::FUNCTIONS) && !is_numbering {
            self.has_unknown_effect();
        }
        self.parenthesized(Self::arguments)?;
        if self.eat_all(&["within", "group"]) {
            self.parenthesized(Self::order_by)?;
        }
        if self.is_at(1, &["("]) && self.eat("filter") {
            self.parenthesized(|parser| parser.expect("where").and_then(|()| parser.expression()))?;
        }
        _ = self.eat_all(&["ignore", "nulls"]) || self.eat_all(&["respect", "nulls"]);
        if self.eat("over") {
            if self.is_at(0, &["("]) {
                self.parenthesized(Self::window)?;
            } else {
                self.name()?;
            }
        }
        Ok(())
    }

    fn arguments(&mut self) -> Parsed {
        if self.is_query() {
            return self.subquery();
        }
        if self.is_at(0, &[")"]) || self.eat("*") {
            return Ok(());
        }
        self.eat_any(&["distinct", "all"]);
        loop {
            self.expression()?;
            if self.eat("as") {
                self.data_type()?;
            }
            self.order_by()?;
            if !self.eat_any(&[",", "from", "for", "using", "separator", "=>"]) {
                return Ok(());
            }
        }
    }

    /// Returns the terms of an operand that is nothing but an expression in parentheses.
    fn operand(&mut self) -> Parsed<Option<Vec<Span>>> {
        let start = self.at;
        while self.eat_any(&["not", "-", "+", "~"]) {}
        let is_bare = self.at == start;
        let token = self.peek(0).ok_or_else(|| self.unexpected())?;
        if token.is("(") {
            return Ok(self.parenthesized(Self::group)?.filter(|_| is_bare));
        }
        if !matches!(token.kind, Kind::Word | Kind::Name | Kind::Symbol) {
            self.at += 1;
        } else if self.eat("case") {
            self.nested(Self::case)?;
        } else if self.is_interval() {
            self.at += 1;
            self.nested(Self::operand)?;
            while self.peek(0).is_some_and(|token| token.is_in(words::TIME_UNITS)) {
                self.at += 1;
            }
        } else if self.is_at(1, &["("]) && self.eat_any(&["all", "left", "right", "values"]) {
            self.call(self.at - 1)?;
        } else if !self.eat_any(&["null", "true", "false", "default"]) {
            self.column_or_call()?;
        }
        Ok(None)
    }

    /// `interval` is also a common name of a column.
    fn is_interval(&self) -> bool {
        let is_value = |kind| !matches!(kind, Kind::Word | Kind::Name | Kind::Symbol);
        let has_value = self.peek(1).is_some_and(|token| is_value(token.kind));
        self.is_at(0, &["interval"]) && (has_value || self.is_at(1, &["("]))
    }

    fn column_or_call(&mut self) -> Parsed {
        let start = self.at;
        let name = self.path()?;
        if self.is_at(0, &["("]) {
            return self.call(start);
        }
        // Oracle advances a sequence without parentheses.
        if name.unquoted().eq_ignore_ascii_case("nextval") && self.statement().verb == "select" {
            self.has_unknown_effect();
        }
        // `users.*`, and a string with a type, such as `DATE '2026-01-01'`.
        _ = self.eat_all(&[".", "*"]) || self.eat_kind(Kind::String);
        Ok(())
    }

    /// What is in parentheses: a query, an expression, or a list of expressions.
    fn group(&mut self) -> Parsed<Option<Vec<Span>>> {
        if self.is_query() {
            return self.subquery().map(|()| None);
        }
        let mut items = self.list(Self::expression)?;
        let end = self.at;
        // The expression may have been the first query of a union.
        self.query_tail()?;
        Ok(items.pop().filter(|_| items.is_empty() && self.at == end))
    }

    fn case(&mut self) -> Parsed {
        if !self.is_at(0, &["when"]) {
            self.expression()?;
        }
        while self.eat("when") {
            self.expression()?;
            self.expect("then")?;
            self.expression()?;
        }
        if self.eat("else") {
            self.expression()?;
        }
        self.expect("end")
    }

    fn suffixes(&mut self) -> Parsed {
        loop {
            if self.eat("::") {
                self.data_type()?;
            } else if self.eat("[") {
                if !self.is_at(0, &["]"]) {
                    self.nested(|parser| parser.list(Self::expression))?;
                }
                self.expect("]")?;
            } else if !self.eat_any(&["isnull", "notnull"]) {
                return Ok(());
            }
        }
    }

    fn data_type(&mut self) -> Parsed {
        self.path()?;
        self.eat_any(&["precision", "varying", "integer"]);
        if self.is_at(0, &["("]) {
            self.parenthesized(|parser| {
                while parser.eat_kind(Kind::Number) || parser.eat_any(&[",", "max"]) {}
                Ok(())
            })?;
        }
        _ = self.eat_all(&["with", "time", "zone"]) || self.eat_all(&["without", "time", "zone"]);
        self.eat_all(&["[", "]"]);
        Ok(())
    }

    fn operator(&mut self) -> Option<Operator> {
        if self.is_at(0, &["not"]) && self.peek(1)?.is_in(words::OPERATORS) {
            self.at += 1;
        }
        if self.eat("and") {
            return Some(Operator::And);
        }
        // For MySQL, `||` is `OR`.
        if self.eat_any(&["or", "xor", "||"]) {
            return Some(Operator::Or);
        }
        if self.eat("between") {
            return Some(Operator::Between);
        }
        if self.eat("is") {
            self.eat("not");
            self.eat_all(&["distinct", "from"]);
            return Some(Operator::Other);
        }
        if self.eat_all(&["at", "time", "zone"]) || self.eat_all(&["similar", "to"]) {
            return Some(Operator::Other);
        }
        let token = self.peek(0).filter(|token| token.is_in(words::OPERATORS))?;
        matches!(token.kind, Kind::Word | Kind::Symbol).then(|| {
            self.at += 1;
            Operator::Other
        })
    }
}

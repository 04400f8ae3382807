//! Converts the parser's tree into ours: literals, names, collections and macros.
//!
//! Invariant: children are converted in source order, which is how `tokens` finds their text.

use std::collections::BTreeSet;

use cel::common::ast::{
    ComprehensionExpr, EntryExpr, Expr, IdedExpr, ListExpr, LiteralValue, MapExpr, SelectExpr,
};
use cel::parser::pratt_parser::TokenKind;

use super::names::unknown_variable;
use super::syntax::{HAS_ARGUMENT, too_deep};
use super::tokens::{Span, Tokens, shortened};
use crate::error::CompileError;
use crate::functions::TYPE_NAMES;
use crate::limits::DEPTH_MAX;
use crate::number::Number;
use crate::operand::NUMBER_RANGE;
use crate::operators::Selection;
use crate::tree::{Kind, Loop, LoopKind, Node};
use crate::value::{Data, Value};

pub(super) type Lowered = Result<Spanned, CompileError>;

pub(super) struct Spanned {
    pub(super) node: Node,
    pub(super) span: Span,
}

pub(super) struct Lowering<'s> {
    pub(super) tokens: Tokens<'s>,
    pub(super) declared: &'s [&'s str],
    pub(super) used: BTreeSet<&'s str>,
    /// The variables of the enclosing macros, the outermost first.
    pub(super) locals: Vec<String>,
    pub(super) patterns: usize,
    depth: usize,
}

impl<'s> Lowering<'s> {
    pub(super) fn new(tokens: Tokens<'s>, declared: &'s [&'s str]) -> Self {
        let (used, locals) = (BTreeSet::new(), Vec::new());
        Lowering { tokens, declared, used, locals, patterns: 0, depth: 0 }
    }

    pub(super) fn lower(&mut self, parsed: &IdedExpr) -> Lowered {
        if self.depth > DEPTH_MAX {
            return Err(self.tokens.error(self.tokens.peek(), too_deep()));
        }
        if let Some(path) = path(parsed)
            && let Some(named) = self.name(&path)
        {
            return named;
        }
        self.depth += 1;
        let lowered = match &parsed.expr {
            Expr::Literal(literal) => self.literal(literal),
            Expr::Select(select) => self.select(select),
            Expr::Call(call) => self.call(call),
            Expr::List(list) => self.list(list),
            Expr::Map(map) => self.map(map),
            Expr::Comprehension(parts) => self.comprehension(parts),
            Expr::Struct(_) | Expr::Ident(_) | Expr::Unspecified => {
                Err(self.unsupported("protobuf messages"))
            }
        };
        self.depth -= 1;
        lowered
    }

    pub(super) fn spanned(&self, kind: Kind, span: Span) -> Spanned {
        Spanned { node: Node { kind, quote: shortened(self.tokens.text(span)).into() }, span }
    }

    pub(super) fn unsupported(&mut self, what: &str) -> CompileError {
        let span = self.tokens.take_word();
        self.tokens.error(span, format!("{what} are not supported"))
    }

    /// Resolves a whole path. Returns `None` if its last name is a field of what comes before.
    fn name(&mut self, path: &[&str]) -> Option<Lowered> {
        // A leading dot skips the variables of macros.
        let local = self.locals.iter().rposition(|local| local == path[0]);
        let path = [&[path[0].trim_start_matches('.')], &path[1..]].concat();
        let variable = |length: usize| {
            let is_named = |name: &&str| name.split('.').eq(path[..length].iter().copied());
            self.declared.iter().copied().find(is_named)
        };
        let whole = path.join(".");
        let kind = if let Some(slot) = local {
            (path.len() == 1).then_some(Ok(Kind::Local(slot)))?
        } else if let Some(name) = variable(path.len()) {
            self.used.insert(name);
            Ok(Kind::Variable(name.into()))
        } else if (1..path.len()).any(|length| variable(length).is_some()) {
            return None;
        } else if let Some((_, name)) = TYPE_NAMES.iter().find(|(_, name)| *name == whole) {
            Ok(Kind::Constant(Value(Data::Type(name))))
        } else {
            Err(unknown_variable(&path, self.declared, &self.locals))
        };
        let first = self.tokens.take_word();
        let span = path[1..].iter().fold(first, |span, _| span.to(self.tokens.take_word()));
        Some(match kind {
            Ok(kind) => Ok(self.spanned(kind, span)),
            Err(message) => Err(self.tokens.error(span, message)),
        })
    }

    fn literal(&mut self, literal: &LiteralValue) -> Lowered {
        let value = match literal {
            LiteralValue::Null => Value::NULL,
            LiteralValue::Boolean(value) => Value::from_bool(*value.inner()),
            LiteralValue::String(text) => Value::from_copied_text(text.inner()),
            LiteralValue::Bytes(bytes) => Value(Data::Bytes(bytes.inner().into())),
            LiteralValue::Int(masked) => return self.number(*masked.inner() < 0),
            LiteralValue::Double(masked) => return self.number(*masked.inner() < 0.0),
            LiteralValue::UInt(_) => return self.number(false),
        };
        let span = self.tokens.take_word();
        Ok(self.spanned(Kind::Constant(value), span))
    }

    fn number(&mut self, is_negative: bool) -> Lowered {
        let sign = is_negative.then(|| self.tokens.take(TokenKind::TokMinus));
        let digits = self.tokens.take_word();
        let text = self.tokens.text(digits).trim_end_matches(['u', 'U']);
        let number = match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
            Some(hex) => i128::from_str_radix(hex, 16).ok().map(Number::from_i128),
            None => Number::parse(text),
        };
        let span = sign.unwrap_or(digits).to(digits);
        match number.and_then(|number| if is_negative { number.negated() } else { Some(number) }) {
            Some(number) => Ok(self.spanned(Kind::Constant(Value::from_number(number)), span)),
            None => Err(self.tokens.error(span, format!("`{}` {NUMBER_RANGE}", shortened(text)))),
        }
    }

    fn select(&mut self, select: &SelectExpr) -> Lowered {
        let has = select.test.then(|| {
            let name = self.tokens.take_word();
            name.to(self.tokens.take_brackets(TokenKind::TokLeftParen))
        });
        // The parser makes one node of `has(has(a.b))`, which would leave tokens over.
        if let Some(span) = has.filter(|_| self.tokens.is_at_call("has")) {
            return Err(self.tokens.error(span, HAS_ARGUMENT));
        }
        if let Some(span) = has
            && let Some(mut path) = path(&select.operand)
            && !self.locals.iter().any(|local| local == path[0])
        {
            path.push(&select.field);
            let name = path.join(".");
            if self.declared.contains(&name.as_str()) {
                let message = format!("`{name}` is always present; write `{name} != null`");
                return Err(self.tokens.error(span, message));
            }
            if let Some(Err(unknown)) = self.is_namespace(&path).then(|| self.name(&path)).flatten()
            {
                return Err(unknown);
            }
        }
        let parent = self.lower(&select.operand)?;
        let span = parent.span.to(self.tokens.take_word());
        let selection = if select.test { Selection::Presence } else { Selection::Required };
        let kind = Kind::Select(Box::new(parent.node), select.field.as_str().into(), selection);
        Ok(self.spanned(kind, has.unwrap_or(span)))
    }

    /// Whether `path` is two names, of which the first only begins the names of variables.
    fn is_namespace(&self, path: &[&str]) -> bool {
        let begins = |name: &&str| name.split_once('.').is_some_and(|(first, _)| first == path[0]);
        path.len() == 2 && self.declared.iter().any(begins)
    }

    fn list(&mut self, list: &ListExpr) -> Lowered {
        let span = self.tokens.take_brackets(TokenKind::TokLeftBracket);
        if !list.optional_indices.is_empty() {
            return Err(self.tokens.error(span, "optional items are not supported"));
        }
        let mut items = Vec::new();
        for item in &list.elements {
            items.push(self.lower(item)?.node);
        }
        let constant = |item: &Node| match &item.kind {
            Kind::Constant(value) => Some(value.clone()),
            _ => None,
        };
        let kind = match items.iter().map(constant).collect() {
            Some(values) => Kind::Constant(Value::from_items(values)),
            None => Kind::List(items),
        };
        Ok(self.spanned(kind, span))
    }

    fn map(&mut self, map: &MapExpr) -> Lowered {
        let span = self.tokens.take_brackets(TokenKind::TokLeftBrace);
        let mut entries = Vec::new();
        for entry in &map.entries {
            match &entry.expr {
                EntryExpr::MapEntry(entry) if !entry.optional => {
                    entries.push((self.lower(&entry.key)?.node, self.lower(&entry.value)?.node));
                }
                _ => return Err(self.unsupported("optional entries")),
            }
        }
        Ok(self.spanned(Kind::Map(entries), span))
    }

    /// The parser has expanded the macro into a fold. This recovers its arguments.
    fn comprehension(&mut self, parts: &ComprehensionExpr) -> Lowered {
        let range = self.lower(&parts.iter_range)?;
        let name = self.tokens.take_word();
        let span = range.span.to(self.tokens.take_brackets(TokenKind::TokLeftParen));
        self.tokens.take_word();
        let (kind, condition, transform) =
            match (self.tokens.text(name), arguments(&parts.loop_step)) {
                ("all", [_, condition]) => (LoopKind::All, Some(condition), None),
                ("exists", [_, condition]) => (LoopKind::Exists, Some(condition), None),
                ("filter", [condition, _, _]) => (LoopKind::Collect, Some(condition), None),
                ("map", [_, _]) => (LoopKind::Collect, None, appended(&parts.loop_step)),
                ("map", [condition, step, _]) => {
                    (LoopKind::Collect, Some(condition), appended(step))
                }
                (_, [condition, _, _]) => (LoopKind::ExistsOne, Some(condition), None),
                _ => return Err(self.tokens.error(name, "this macro is not supported")),
            };
        self.locals.push(parts.iter_var.clone());
        let condition = condition.map(|it| self.lower(it)).transpose()?.map(|it| it.node);
        let transform = transform.map(|it| self.lower(it)).transpose()?.map(|it| it.node);
        self.locals.pop();
        let body = Loop { kind, range: range.node, has_two_variables: false, condition, transform };
        Ok(self.spanned(Kind::Loop(Box::new(body)), span))
    }
}

/// The names of `a.b.c`, if the expression is nothing more than that.
fn path(mut parsed: &IdedExpr) -> Option<Vec<&str>> {
    let mut names = Vec::new();
    loop {
        match &parsed.expr {
            Expr::Select(select) if !select.test => {
                names.push(select.field.as_str());
                parsed = &select.operand;
            }
            Expr::Ident(name) => {
                names.push(name);
                names.reverse();
                return Some(names);
            }
            _ => return None,
        }
    }
}

fn arguments(parsed: &IdedExpr) -> &[IdedExpr] {
    if let Expr::Call(call) = &parsed.expr { &call.args } else { &[] }
}

/// The `item` of the step `result + [item]`.
fn appended(step: &IdedExpr) -> Option<&IdedExpr> {
    if let Expr::List(list) = &arguments(step).last()?.expr { list.elements.first() } else { None }
}

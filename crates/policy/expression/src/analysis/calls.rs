//! What functions and arithmetic accept and return. Any other function can return anything.

use std::rc::Rc;

use super::cases::{Bound, Scalar};
use super::shape::{Form, Shape, TextRule, Type};
use super::walk::{EACH, Term, Walk};
use crate::operators::Operator;
use crate::tree::Node;

impl<'p> Walk<'p> {
    pub(super) fn call(&mut self, function: &str, nodes: &'p [Node]) -> Term<'p> {
        let read_before = self.fields.len();
        let arguments: Vec<Term<'p>> = nodes.iter().map(|node| self.term(node)).collect();
        if function == "timestamp" {
            self.times.extend_from_slice(&self.fields[read_before..]);
        }
        let Some((first, others)) = arguments.split_first() else { return Term::new(Type::Null) };
        self.asks_for_types |= function == "type";
        if !self.require(first, accepted(function)) {
            return Term::new(Type::Any);
        }
        let shape = match (function, others) {
            ("contains" | "startsWith" | "endsWith", [part]) => {
                return self.search(function, first, part);
            }
            ("value" | "optional.of" | "distinct", _) => return first.clone().named(None),
            ("first" | "last" | "min" | "max", _) => {
                return first.child(EACH, first.shape.rest(Type::List));
            }
            ("hasValue", _) => return Term::new(Type::Bool),
            ("type", _) => return Term::new(first.shape.type_names()),
            ("dyn", _) => return Term::new(Type::Any),
            _ => result(function, &first.shape),
        };
        let others: Option<Vec<&str>> = others.iter().map(|one| one.name.as_deref()).collect();
        let names = first.name.as_ref().zip(others);
        let name = names.map(|(first, others)| format!("{first}.{function}({})", others.join(",")));
        let is_conversion = matches!(function, "decimal" | "double" | "int" | "string");
        Term::new(shape).named(name).read_from(first.path.clone().filter(|_| is_conversion))
    }

    pub(super) fn arithmetic(
        &mut self,
        operator: Operator,
        left: &Term<'p>,
        right: &Term<'p>,
    ) -> Term<'p> {
        let only = |term: &Term<'_>| {
            let types = term.shape.types();
            types.first().copied().filter(|_| types.len() == 1)
        };
        let is_sum = matches!(operator, Operator::Add | Operator::Subtract);
        let kind = match (only(left), only(right)) {
            _ if !is_sum => Type::Number,
            (Some(Type::Timestamp), Some(Type::Timestamp)) => Type::Duration,
            (Some(Type::Timestamp), Some(Type::Duration)) => Type::Timestamp,
            (Some(kind @ (Type::Number | Type::Text | Type::List)), _)
            | (_, Some(kind @ (Type::Number | Type::Text | Type::List))) => kind,
            _ => Type::Any,
        };
        if matches!(kind, Type::Number | Type::Text | Type::List) {
            self.require(left, &[kind]);
            self.require(right, &[kind]);
        }
        let shape = match kind {
            Type::List => Shape::list(left.shape.rest(kind).or(right.shape.rest(kind))),
            _ => kind.into(),
        };
        let names = left.name.as_ref().zip(right.name.as_ref());
        Term::new(shape).named(names.map(|(left, right)| format!("({left} {operator:?} {right})")))
    }
}

/// The types of a function's first argument, or none if they are not checked.
fn accepted(function: &str) -> &'static [Type] {
    match function {
        "contains" | "startsWith" | "endsWith" | "indexOf" | "lowerAscii" | "upperAscii"
        | "replace" | "split" | "substring" | "trim" => &[Type::Text],
        "distinct" | "first" | "last" | "flatten" | "join" | "min" | "max" | "sum" => &[Type::List],
        "decimal" | "double" | "uint" => &[Type::Number, Type::Text],
        "int" | "timestamp" => &[Type::Number, Type::Text, Type::Timestamp],
        "size" => &[Type::List, Type::Text, Type::Map],
        _ if function.starts_with("math.") => &[Type::Number, Type::List],
        _ if function.starts_with("get") => &[Type::Timestamp, Type::Duration],
        _ => &[],
    }
}

fn result(function: &str, first: &Shape) -> Shape {
    let is_only = |kind: Type| first.types().into_iter().eq([kind]);
    match function {
        "decimal" | "double" if is_only(Type::Number) => first.clone(),
        "string" if is_only(Type::Text) => first.clone(),
        "decimal" | "double" | "int" | "uint" => Type::Number.into(),
        "string" | "join" | "replace" | "substring" => Type::Text.into(),
        "bool" => Type::Bool.into(),
        "timestamp" => Type::Timestamp.into(),
        "duration" => Type::Duration.into(),
        "split" => Shape::list(Type::Text.into()),
        "flatten" => {
            let items = first.rest(Type::List);
            let inner = items.rest(Type::List);
            let deeper = inner.may_be(Type::List).then(Shape::any);
            Shape::list([items, inner].into_iter().chain(deeper).collect())
        }
        "lowerAscii" => edited(first, str::to_ascii_lowercase, |_| {
            Some(TextRule::without("in lower case", |letter| letter.is_ascii_uppercase()))
        }),
        "upperAscii" => edited(first, str::to_ascii_uppercase, |_| {
            Some(TextRule::without("in upper case", |letter| letter.is_ascii_lowercase()))
        }),
        "trim" => edited(
            first,
            |text| text.trim().to_owned(),
            |form| form.text.clone().map(|rule| rule.accepting(|_| true)),
        ),
        "size" => {
            let forms = first.forms().filter(|form| form.kind != Type::Null);
            let sizes: Option<Vec<i64>> = forms.map(|form| form.size_max).collect();
            Shape::range(0, sizes.and_then(|sizes| sizes.into_iter().max()))
        }
        "indexOf" => Shape::range(-1, None),
        "math.abs" => Shape::range(0, None),
        "getDate" => Shape::range(1, Some(31)),
        "getDayOfMonth" => Shape::range(0, Some(30)),
        "getDayOfWeek" => Shape::range(0, Some(6)),
        "getDayOfYear" => Shape::range(0, Some(365)),
        "getMonth" => Shape::range(0, Some(11)),
        "getHours" if is_only(Type::Timestamp) => Shape::range(0, Some(23)),
        "getMinutes" | "getSeconds" if is_only(Type::Timestamp) => Shape::range(0, Some(59)),
        _ if function.starts_with("get") || function.starts_with("math.") => Type::Number.into(),
        _ => Shape::any(),
    }
}

/// The strings after an edit. Those that cannot be listed follow `rule`.
fn edited(shape: &Shape, edit: fn(&str) -> String, rule: fn(&Form) -> Option<TextRule>) -> Shape {
    let texts = shape.forms().filter(|form| matches!(form.kind, Type::Text | Type::Any));
    let forms = texts.map(|form| match form.values() {
        Some(values) => {
            let values = values.iter().filter_map(Scalar::as_text).map(edit).map(Scalar::Text);
            Form { bounds: vec![Bound::OneOf(Rc::new(values.collect()))], ..form.clone() }
        }
        None => Form { kind: Type::Text, text: rule(form), ..Form::default() },
    });
    forms.map(Shape::from).collect()
}

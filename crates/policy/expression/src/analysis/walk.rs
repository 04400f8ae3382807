//! Walks a tree from its leaves, and derives what is known of each node from its operands.

use std::collections::BTreeSet;

use super::cases::{Bound, Cases, Scalar};
use super::comparisons::Comparison;
use super::shape::{Form, Shape, Type, listed};
use super::spelling::{is_near, nearest};
use super::texts::swallowing_comment;
use crate::Program;
use crate::operators::{Operator, Selection};
use crate::tree::{Kind, Loop, LoopKind, Node};

/// The step of a path that stands for any item of a list, or any value of a map.
pub const EACH: &str = "*";

/// Nested `cel.bind` can double the length of a name at each level.
const NAME_BYTES_MAX: usize = 512;

/// What is known of a whole expression.
pub struct Analysis {
    /// Its probable mistakes.
    pub findings: Vec<Finding>,
    /// The fields of variables that it reads.
    pub fields: Vec<FieldRead>,
    /// Those of them that it converts with `timestamp`.
    pub times: Vec<FieldRead>,
    /// The variables and fields that it compares.
    pub comparisons: Vec<Comparison>,
    /// The path of the variable or field that is its result, or nothing if that is computed.
    pub path: Vec<String>,
    /// Its possible results.
    pub shape: Shape,
    /// The cases in which it is true.
    pub when_true: Cases,
    /// The cases in which it is false.
    pub when_false: Cases,
}

/// A probable mistake.
#[derive(Debug)]
pub struct Finding {
    /// What is wrong.
    pub message: String,
    /// The name or value that was probably meant.
    pub nearest: Option<String>,
}

/// One selection of a field.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FieldRead {
    /// The variable, and then names of fields or [`EACH`].
    pub path: Vec<String>,
    /// Whether it is no error if the field is missing.
    pub is_optional: bool,
    /// Whether it was compared with a list of known fields.
    pub is_checked: bool,
}

/// What is known of one node.
#[derive(Clone)]
pub(super) struct Term<'p> {
    pub(super) quote: &'p str,
    pub(super) shape: Shape,
    /// Terms with the same name have the same value.
    pub(super) name: Option<String>,
    /// Where in a variable the value comes from.
    pub(super) path: Option<Vec<String>>,
    /// The cases in which it is false and true, where an operator has derived them.
    cases: Option<[Cases; 2]>,
}

pub(super) struct Walk<'p> {
    variables: &'p dyn Fn(&str) -> Shape,
    locals: Vec<Term<'p>>,
    findings: Vec<Finding>,
    pub(super) fields: Vec<FieldRead>,
    pub(super) times: Vec<FieldRead>,
    pub(super) comparisons: Vec<Comparison>,
    /// These do not count in an expression that asks for types, which expects several.
    pub(super) type_findings: Vec<Finding>,
    pub(super) asks_for_types: bool,
    /// An entry of a named list is a mistake only if none of its comparisons can match it.
    pub(super) unmatched_entries: Vec<(Scalar, Finding)>,
    pub(super) matched_entries: BTreeSet<Scalar>,
}

/// Analyses an expression whose variables have these shapes. Its result must have one of the
/// `expected` types, if any are given.
pub fn analyse(
    program: &Program,
    variables: &dyn Fn(&str) -> Shape,
    expected: &[Type],
) -> Analysis {
    let mut walk = Walk {
        variables,
        locals: Vec::new(),
        findings: Vec::new(),
        fields: Vec::new(),
        times: Vec::new(),
        comparisons: Vec::new(),
        type_findings: Vec::new(),
        asks_for_types: false,
        unmatched_entries: Vec::new(),
        matched_entries: BTreeSet::new(),
    };
    if let Some(message) = swallowing_comment(&program.source) {
        walk.report(message, None);
    }
    let result = walk.term(&program.root);
    walk.require(&result, expected);
    let Walk { mut findings, fields, unmatched_entries, matched_entries, .. } = walk;
    if !walk.asks_for_types {
        findings.extend(walk.type_findings);
    }
    let entries = unmatched_entries.into_iter().filter(|(one, _)| !matched_entries.contains(one));
    findings.extend(entries.map(|(_, finding)| finding));
    let (when_true, when_false) = (result.when(true), result.when(false));
    Analysis {
        findings,
        fields,
        times: walk.times,
        comparisons: walk.comparisons,
        path: result.path.unwrap_or_default(),
        shape: result.shape,
        when_true,
        when_false,
    }
}

impl Term<'_> {
    pub(super) fn new(shape: impl Into<Shape>) -> Self {
        Self { quote: "", shape: shape.into(), name: None, path: None, cases: None }
    }

    pub(super) fn condition(when_true: Cases, when_false: Cases) -> Self {
        Self { cases: Some([when_false, when_true]), ..Self::new(Type::Bool) }
    }

    pub(super) fn named(self, name: Option<String>) -> Self {
        Self { name: name.filter(|name| name.len() <= NAME_BYTES_MAX), ..self }
    }

    pub(super) fn read_from(self, path: Option<Vec<String>>) -> Self {
        Self { path, ..self }
    }

    pub(super) fn negated(&self) -> Self {
        Self::condition(self.when(false), self.when(true))
    }

    pub(super) fn when(&self, result: bool) -> Cases {
        match (&self.cases, self.shape.single()) {
            (Some(cases), _) => cases[usize::from(result)].clone(),
            (None, Some(Scalar::Bool(constant))) => Cases::possible_if(constant == result),
            (None, _) => self.within(Bound::exactly(Scalar::Bool(result))),
        }
    }

    pub(super) fn within(&self, bound: Bound) -> Cases {
        Cases::bounded(self.name.as_deref(), bound)
    }

    /// A field or an item of this value.
    pub(super) fn child(&self, step: &str, shape: Shape) -> Self {
        let path = self.path.as_ref().map(|path| [path.as_slice(), &[step.to_owned()]].concat());
        Self { path, ..Self::new(shape) }
    }
}

impl<'p> Walk<'p> {
    pub(super) fn term(&mut self, node: &'p Node) -> Term<'p> {
        let (quote, compared_before) = (&*node.quote, self.comparisons.len());
        let term = match &node.kind {
            Kind::Constant(value) => Term::new(Shape::constant(value))
                .named(Scalar::from_value(value).map(|value| value.to_string())),
            Kind::Variable(name) => {
                let term = Term::new((self.variables)(name)).named(Some(name.to_string()));
                Term { path: Some(vec![name.to_string()]), ..term }
            }
            Kind::Local(slot) => self.locals[*slot].clone(),
            Kind::List(items) => {
                let items: Vec<Shape> = items.iter().map(|item| self.term(item).shape).collect();
                Term::new(Shape::list(items.into_iter().collect()))
            }
            Kind::Map(entries) => self.map(entries),
            Kind::Select(parent, field, selection) => {
                let parent = self.term(parent);
                self.select(&parent, field, *selection)
            }
            Kind::Not(operand) => self.test(operand).negated(),
            Kind::Negate(operand) => {
                let operand = self.term(operand);
                self.require(&operand, &[Type::Number, Type::Duration]);
                Term::new(Type::Any)
            }
            Kind::Binary(operator, operands) => self.binary(*operator, quote, operands),
            Kind::Logic { decisive, terms } => self.logic(*decisive, quote, terms),
            Kind::Conditional(parts) => {
                self.test(&parts[0]);
                Term::new(self.term(&parts[1]).shape.or(self.term(&parts[2]).shape))
            }
            Kind::Call(function, arguments) => self.call(function.name, arguments),
            Kind::Matches(text, pattern) => self.matches(text, pattern),
            Kind::Fallback { operands, .. } => {
                let (first, second) = (self.term(&operands[0]), self.term(&operands[1]));
                let name = first.name.zip(second.name).map(|(a, b)| format!("({a} or {b})"));
                Term { path: first.path, ..Term::new(first.shape.or(second.shape)).named(name) }
            }
            Kind::Bind(parts) => {
                let value = self.term(&parts[0]);
                self.locals.push(value);
                let body = self.term(&parts[1]);
                self.locals.pop();
                body
            }
            Kind::Loop(body) => self.iterate(body),
        };
        if matches!(node.kind, Kind::Not(_) | Kind::Binary(Operator::NotEqual, _)) {
            for comparison in &mut self.comparisons[compared_before..] {
                comparison.is_negated = !comparison.is_negated;
            }
        }
        Term { quote, ..term }
    }

    pub(super) fn report(&mut self, message: String, nearest: Option<&str>) {
        self.findings.push(Finding { message, nearest: nearest.map(str::to_owned) });
    }

    /// Reports a value that has none of these types, and returns whether it can have one.
    pub(super) fn require(&mut self, term: &Term<'_>, expected: &[Type]) -> bool {
        let found = term.shape.types();
        let (Some(kind), Some(wanted)) = (found.first(), expected.first()) else { return true };
        let fits = expected.iter().any(|kind| found.contains(kind));
        if !fits {
            let message = format!("`{}` is {}, not {}", term.quote, kind.name(), wanted.name());
            self.type_findings.push(Finding { message, nearest: None });
        }
        fits
    }

    fn test(&mut self, node: &'p Node) -> Term<'p> {
        let term = self.term(node);
        self.require(&term, &[Type::Bool]);
        term
    }

    fn map(&mut self, entries: &'p [(Node, Node)]) -> Term<'p> {
        let mut form = Form { kind: Type::Map, is_written: true, ..Form::default() };
        for (key, value) in entries {
            match (self.term(key).shape.single(), self.term(value).shape) {
                (Some(Scalar::Text(name)), value) => drop(form.fields.insert(name, value)),
                _ => form.rest = Some(Shape::any()),
            }
        }
        Term::new(form)
    }

    fn select(&mut self, parent: &Term<'p>, field: &str, selection: Selection) -> Term<'p> {
        let shape = parent.shape.field(field).unwrap_or_else(|| self.unknown_field(parent, field));
        let is_in_optional = parent.name.as_ref().is_some_and(|name| name.contains('?'));
        let separator = if is_in_optional || selection == Selection::Optional { '?' } else { '.' };
        let name = parent.name.as_ref().map(|name| format!("{name}{separator}{field:?}"));
        let term = parent.child(field, shape).named(name);
        let is_optional = is_in_optional || selection != Selection::Required;
        let is_checked = parent.shape.forms().any(|form| !form.fields.is_empty());
        let read = |path| FieldRead { path, is_optional, is_checked };
        self.fields.extend(term.path.clone().map(read));
        if selection == Selection::Presence {
            return Term::condition(term.within(Bound::Present), term.within(Bound::Absent));
        }
        term
    }

    /// Where other fields are possible, only a name that is nearly a known one is reported.
    fn unknown_field(&mut self, parent: &Term<'_>, field: &str) -> Shape {
        let known = parent.shape.field_names();
        if parent.shape.is_open() && !known.iter().any(|name| is_near(field, name)) {
            return parent.shape.rest(Type::Map);
        }
        if self.require(parent, &[Type::Map]) {
            let mut message = format!("`{}` has no field `{field}`", parent.quote);
            let meant = nearest(field, &known);
            if meant.is_none() && !known.is_empty() {
                let names = listed(known.iter().map(|name| format!("`{name}`")));
                message = format!("{message}; its fields are {names}");
            }
            self.report(message, meant);
        }
        Shape::any()
    }

    fn binary(&mut self, operator: Operator, quote: &str, nodes: &'p [Node; 2]) -> Term<'p> {
        let (left, right) = (self.term(&nodes[0]), self.term(&nodes[1]));
        match operator {
            Operator::Index => self.index(&left, &right, Selection::Required),
            Operator::OptionalIndex => self.index(&left, &right, Selection::Optional),
            Operator::In if right.shape.types() == BTreeSet::from([Type::Map]) => {
                self.index(&right, &left, Selection::Presence)
            }
            Operator::In => {
                let is_whole = matches!(nodes[1].kind, Kind::Constant(_) | Kind::Variable(_));
                self.membership(&left, &right, is_whole)
            }
            Operator::Equal => self.equality(&left, &right),
            Operator::NotEqual => self.equality(&left, &right).negated(),
            Operator::Less => self.order(quote, &left, &right, false),
            Operator::LessOrEqual => self.order(quote, &left, &right, true),
            Operator::Greater => self.order(quote, &right, &left, false),
            Operator::GreaterOrEqual => self.order(quote, &right, &left, true),
            _ => self.arithmetic(operator, &left, &right),
        }
    }

    fn index(&mut self, parent: &Term<'p>, key: &Term<'p>, selection: Selection) -> Term<'p> {
        let keys = key.shape.written().unwrap_or_default();
        let names = keys.iter().filter_map(Scalar::as_text);
        let mut fields: Vec<_> = names.map(|name| self.select(parent, name, selection)).collect();
        if keys.len() == 1 && fields.len() == 1 {
            return fields.remove(0);
        }
        if keys.is_empty() && parent.shape.forms().all(|form| form.is_written) {
            let names = parent.shape.field_names().into_iter();
            self.check_values(key, &names.map(|name| Scalar::Text(name.into())).collect(), parent);
        }
        if selection == Selection::Presence {
            return Term::new(Type::Bool);
        }
        let fits = self.require(parent, &[Type::List, Type::Map]);
        parent.child(EACH, if fits { parent.shape.children() } else { Shape::any() })
    }

    /// `||` if `decisive` is true, and otherwise `&&`.
    fn logic(&mut self, decisive: bool, quote: &str, nodes: &'p [Node]) -> Term<'p> {
        let (mut decided, mut undecided) = (Cases::possible_if(false), Cases::possible_if(true));
        let mut has_constant = false;
        for node in nodes {
            let term = self.test(node);
            has_constant |= term.when(!decisive).is_impossible();
            decided = decided.or(&term.when(decisive));
            undecided = undecided.and(&term.when(!decisive));
        }
        if undecided.is_impossible() && !has_constant {
            let why = match decisive {
                true => "is never false, because one of its parts is always true",
                false => "is never true, because its parts contradict each other",
            };
            self.report(format!("`{quote}` {why}"), None);
        }
        let either = Term::condition(decided, undecided);
        if decisive { either } else { either.negated() }
    }

    fn iterate(&mut self, body: &'p Loop) -> Term<'p> {
        let (range, depth) = (self.term(&body.range), self.locals.len());
        let shape = match self.require(&range, &[Type::List, Type::Map]) {
            false => Shape::any(),
            true if body.has_two_variables => range.shape.children(),
            true => range.shape.members(),
        };
        if body.has_two_variables {
            self.locals.push(Term::new(Type::Any));
        }
        self.locals.push(range.child(EACH, shape.clone()).named(Some(format!("#{depth}"))));
        let test = body.condition.as_ref().map(|condition| self.test(condition));
        let result = body.transform.as_ref().map(|transform| self.term(transform).shape);
        self.locals.truncate(depth);
        // What is known of one item says nothing about the next, so its bounds end here.
        let some_item = |result: bool| {
            Cases::possible_if(test.as_ref().is_none_or(|test| !test.when(result).is_impossible()))
        };
        match (body.kind, result) {
            (LoopKind::All, _) => Term::condition(Cases::possible_if(true), some_item(false)),
            (LoopKind::Exists | LoopKind::ExistsOne, _) => {
                Term::condition(some_item(true), Cases::possible_if(true))
            }
            (LoopKind::Collect, Some(result)) => Term::new(Shape::list(result)),
            (LoopKind::Collect, None) => Term { path: range.path, ..Term::new(Shape::list(shape)) },
            (LoopKind::TransformMap, rest) => {
                Term::new(Form { kind: Type::Map, rest, ..Form::default() })
            }
            (LoopKind::TransformMapEntry, _) => Term::new(Type::Map),
        }
    }
}

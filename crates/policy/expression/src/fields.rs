//! Which fields an expression selects of the objects in a variable.
//!
//! The objects are followed through macros, `cel.bind`, lists, optionals and conditionals.

use std::collections::BTreeSet;

use crate::Program;
use crate::operators::Operator;
use crate::tree::{Kind, Loop, LoopKind, Node};

/// How many collections enclose the objects in a value. It is `None` if the value has none of them.
type Depth = Option<usize>;

#[derive(Default)]
struct Search<'v> {
    variable: &'v str,
    locals: Vec<Depth>,
    fields: BTreeSet<String>,
    /// The names on the left of `in`.
    tested: BTreeSet<String>,
    /// How often the variable occurs, and how often that is directly with the name of a field.
    uses: usize,
    named_uses: usize,
}

/// What an expression needs of a variable that is an object.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// The fields that it selects, or tests with `in`.
    pub fields: BTreeSet<String>,
    /// Whether it may read other fields too, as `size(a)` and `a[key]` do.
    pub is_open: bool,
}

impl Program {
    /// The fields that it selects of a variable, as `a.b` or `a["b"]`.
    pub fn fields_of(&self, variable: &str) -> BTreeSet<String> {
        self.search(variable).fields
    }

    /// What it needs of a variable that is an object.
    pub fn needs_of(&self, variable: &str) -> Needs {
        let Search { fields, tested, uses, named_uses, .. } = self.search(variable);
        Needs { fields: &fields | &tested, is_open: uses > named_uses }
    }

    fn search<'v>(&self, variable: &'v str) -> Search<'v> {
        let mut search = Search { variable, ..Search::default() };
        search.visit(&self.root);
        search
    }
}

impl Search<'_> {
    fn visit(&mut self, node: &Node) -> Depth {
        match &node.kind {
            Kind::Constant(_) => None,
            Kind::Variable(_) => {
                let is_it = self.is_variable(node);
                self.uses += usize::from(is_it);
                is_it.then_some(0)
            }
            Kind::Local(slot) => self.locals[*slot],
            Kind::List(items) => Some(self.visit_all(items)? + 1),
            Kind::Map(entries) => {
                Some(self.visit_all(entries.iter().flat_map(|(key, value)| [key, value]))? + 1)
            }
            Kind::Select(target, name, _) => self.select(target, Some(name)),
            Kind::Binary(Operator::Index | Operator::OptionalIndex, operands) => {
                let [target, key] = &**operands;
                self.visit(key);
                self.select(target, constant_text(key))
            }
            Kind::Binary(Operator::In, operands) => {
                let [key, target] = &**operands;
                if let Some(name) = constant_text(key).filter(|_| self.is_variable(target)) {
                    self.tested.insert(name.to_owned());
                    self.named_uses += 1;
                }
                self.visit_all(operands.iter())
            }
            // A function or an operator may return what it is given.
            Kind::Not(inner) | Kind::Negate(inner) | Kind::Matches(inner, _) => self.visit(inner),
            Kind::Binary(_, operands) | Kind::Fallback { operands, .. } => {
                self.visit_all(operands.iter())
            }
            Kind::Logic { terms, .. } | Kind::Call(_, terms) => self.visit_all(terms),
            Kind::Conditional(parts) => {
                self.visit(&parts[0]);
                self.visit_all(&parts[1..])
            }
            Kind::Bind(parts) => {
                let value = self.visit(&parts[0]);
                self.locals.push(value);
                let result = self.visit(&parts[1]);
                self.locals.pop();
                result
            }
            Kind::Loop(body) => self.visit_loop(body),
        }
    }

    fn visit_all<'n>(&mut self, nodes: impl IntoIterator<Item = &'n Node>) -> Depth {
        nodes.into_iter().filter_map(|node| self.visit(node)).max()
    }

    /// Records the name at any depth, because a function may have taken the object out of its list.
    fn select(&mut self, target: &Node, name: Option<&str>) -> Depth {
        let depth = self.visit(target)?;
        self.fields.extend(name.map(str::to_owned));
        self.named_uses += usize::from(name.is_some() && self.is_variable(target));
        depth.checked_sub(1)
    }

    fn is_variable(&self, node: &Node) -> bool {
        matches!(&node.kind, Kind::Variable(name) if &**name == self.variable)
    }

    fn visit_loop(&mut self, body: &Loop) -> Depth {
        let item = self.visit(&body.range).and_then(|depth| depth.checked_sub(1));
        let outer = self.locals.len();
        if body.has_two_variables {
            self.locals.push(None);
        }
        self.locals.push(item);
        self.visit_all(&body.condition);
        let result = body.transform.as_ref().map_or(item, |node| self.visit(node));
        self.locals.truncate(outer);
        match body.kind {
            LoopKind::All | LoopKind::Exists | LoopKind::ExistsOne => None,
            LoopKind::Collect | LoopKind::TransformMap => Some(result? + 1),
            LoopKind::TransformMapEntry => result,
        }
    }
}

fn constant_text(node: &Node) -> Option<&str> {
    if let Kind::Constant(value) = &node.kind { value.as_text() } else { None }
}

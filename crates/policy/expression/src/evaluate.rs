//! Walks a checked tree.
//!
//! Invariant: every node costs a step, and no operator absorbs the error of a limit.

use std::sync::Arc;

use crate::compare::contains_other_form;
use crate::error::{EvalError, Outcome};
use crate::functions::{ARGUMENTS_MAX, Call, Function};
use crate::letter_case;
use crate::operand::{Operand, error};
use crate::operators::{self, Operator, Selection};
use crate::steps::{Steps, search_depth};
use crate::tree::{Kind, Loop, LoopKind, Node};
use crate::value::{Data, List, Map, Value, key_order};

/// Wording an error takes about as long as this many steps, and a loop can absorb one per item.
const ERROR_STEPS: usize = 8;

/// Provides the values of the declared variables.
pub trait Scope<'a> {
    /// The value of `name`. This is called each time that the evaluation reaches the variable.
    ///
    /// # Errors
    /// The variable has no value. The message must not reveal data that agents may not read.
    fn variable(&self, name: &str) -> Result<Value<'a>, EvalError>;

    /// Whether a variable lacks an object because that would be empty. `has` is then false for all
    /// fields of that object, instead of an error.
    fn omits(&self, _variable: &str, _object: &str) -> bool {
        false
    }

    /// Whether `in` also finds a string that a list has in another Unicode form.
    fn ignores_unicode_form(&self) -> bool {
        false
    }
}

pub(crate) struct Evaluator<'a, 'e> {
    source: &'a str,
    scope: &'e dyn Scope<'a>,
    steps: &'e mut Steps,
    /// The error of a value of `cel.bind` counts only where the name is used.
    locals: Vec<Outcome<Value<'a>>>,
}

/// What a macro iterates over.
enum Items<'a> {
    List(List<'a>),
    Map(Arc<[(Value<'a>, Value<'a>)]>),
}

impl<'a, 'e> Evaluator<'a, 'e> {
    pub(crate) fn new(source: &'a str, scope: &'e dyn Scope<'a>, steps: &'e mut Steps) -> Self {
        Evaluator { source, scope, steps, locals: Vec::new() }
    }

    pub(crate) fn test(&mut self, node: &'a Node) -> Outcome<bool> {
        self.operand(node)?.bool()
    }

    pub(crate) fn value(&mut self, node: &'a Node) -> Outcome<Value<'a>> {
        self.steps.charge(1)?;
        let quote = &*node.quote;
        match &node.kind {
            Kind::Constant(value) => Ok(Value::borrowed(value)),
            Kind::Variable(name) => self.scope.variable(name),
            Kind::Local(slot) => self.locals[*slot].clone(),
            Kind::List(items) => self.list(items),
            Kind::Map(entries) => self.map(quote, entries),
            Kind::Select(parent, _, Selection::Presence) if self.is_omitted(parent) => {
                Ok(Value::from_bool(false))
            }
            Kind::Select(parent, field, selection) => {
                let parent = self.operand(parent)?;
                let found = operators::select(quote, &parent, field, *selection, self.steps)?;
                if is_absent(&found, *selection == Selection::Presence) {
                    letter_case::check(&parent, field, self.source, self.steps)?;
                }
                Ok(found)
            }
            Kind::Not(operand) => self.test(operand).map(|value| Value::from_bool(!value)),
            Kind::Negate(operand) => operators::negate(quote, &self.operand(operand)?, self.steps),
            Kind::Binary(operator, operands) => self.binary(*operator, quote, operands),
            Kind::Logic { decisive, terms } => {
                self.decide(*decisive, terms.len(), |this, index| this.test(&terms[index]))
            }
            Kind::Conditional(parts) => {
                let branch = if self.test(&parts[0])? { &parts[1] } else { &parts[2] };
                self.value(branch)
            }
            Kind::Call(function, arguments) => self.call(function, quote, arguments),
            Kind::Matches(text, pattern) => {
                pattern.is_match(self.operand(text)?.text()?, self.steps).map(Value::from_bool)
            }
            Kind::Fallback { unwraps, operands } => self.fallback(*unwraps, operands),
            Kind::Bind(parts) => match self.value(&parts[0]) {
                Err(error) if error.is_limit() => Err(error),
                bound => self.with_local(bound, |this| this.value(&parts[1])),
            },
            Kind::Loop(body) => self.iterate(quote, body),
        }
    }

    fn is_omitted(&self, node: &Node) -> bool {
        let Kind::Select(parent, object, Selection::Required) = &node.kind else { return false };
        matches!(&parent.kind, Kind::Variable(name) if self.scope.omits(name, object))
    }

    fn operand(&mut self, node: &'a Node) -> Outcome<Operand<'a>> {
        let before = self.steps.allocated_bytes();
        let value = self.value(node);
        // Whatever was built on the way to this value has been dropped.
        let retained = value.as_ref().map_or(0, Value::retained_bytes);
        self.steps.release_to(before.saturating_add(retained));
        Ok(Operand { value: value?, quote: &node.quote })
    }

    fn binary(&mut self, operator: Operator, quote: &str, of: &'a [Node; 2]) -> Outcome<Value<'a>> {
        let (left, right) = (self.operand(&of[0])?, self.operand(&of[1])?);
        let result = operators::apply(operator, quote, &left, &right, self.steps)?;
        if operator == Operator::In
            && result.as_bool() == Some(false)
            && self.scope.ignores_unicode_form()
            && contains_other_form(&right.value, &left.value, self.steps)?
        {
            return Ok(Value::from_bool(true));
        }
        let (parent, key) = match operator {
            Operator::In => (&right, &of[0]),
            Operator::Index | Operator::OptionalIndex => (&left, &of[1]),
            _ => return Ok(result),
        };
        // A computed key is data, such as an id, and not the name of a field.
        if let Kind::Constant(key) = &key.kind
            && let Some(field) = key.as_text()
            && is_absent(&result, operator == Operator::In)
        {
            letter_case::check(parent, field, self.source, self.steps)?;
        }
        Ok(result)
    }

    fn list(&mut self, items: &'a [Node]) -> Outcome<Value<'a>> {
        let values = items.iter().map(|item| self.value(item)?.stored(self.steps));
        values.collect::<Outcome<_>>().map(Value::from_items)
    }

    fn map(&mut self, quote: &str, nodes: &'a [(Node, Node)]) -> Outcome<Value<'a>> {
        let mut entries = Vec::new();
        for (key, value) in nodes {
            let key = self.operand(key)?;
            match &key.value.0 {
                Data::Bool(_) | Data::Text(_) | Data::SharedText(_) => {}
                Data::Number(_) => drop(key.whole()?),
                _ => return Err(key.expected("a string, a whole number or a bool")),
            }
            self.steps.charge(search_depth(nodes.len()) * (1 + key.value.steps()))?;
            entries.push((key.value.stored(self.steps)?, self.value(value)?.stored(self.steps)?));
        }
        sorted_map(quote, entries)
    }

    fn call(&mut self, function: &Function, quote: &str, nodes: &'a [Node]) -> Outcome<Value<'a>> {
        let mut arguments = [const { Operand { value: Value::NULL, quote: "" } }; ARGUMENTS_MAX];
        for (argument, node) in arguments.iter_mut().zip(nodes) {
            *argument = self.operand(node)?;
        }
        (function.run)(&Call { quote, arguments: &arguments[..nodes.len()] }, self.steps)
    }

    fn fallback(&mut self, unwraps: bool, operands: &'a [Node; 2]) -> Outcome<Value<'a>> {
        let first = self.operand(&operands[0])?;
        match first.optional()? {
            Some(value) if unwraps => Ok(value.clone()),
            Some(_) => Ok(first.value),
            None if unwraps => self.value(&operands[1]),
            None => {
                let second = self.operand(&operands[1])?;
                second.optional()?;
                Ok(second.value)
            }
        }
    }

    /// CEL's commutative logic: a term that is `decisive` decides, even if another one fails.
    fn decide(
        &mut self,
        decisive: bool,
        count: usize,
        mut term: impl FnMut(&mut Self, usize) -> Outcome<bool>,
    ) -> Outcome<Value<'a>> {
        let is_exhaustive = self.steps.reads.as_ref().is_some_and(|reads| reads.is_exhaustive);
        let (mut first_error, mut is_decided) = (None, false);
        for index in 0..count {
            match term(self, index) {
                Ok(value) => is_decided |= value == decisive,
                Err(error) if error.is_limit() => return Err(error),
                Err(error) => {
                    self.steps.charge(ERROR_STEPS)?;
                    first_error.get_or_insert(error);
                }
            }
            if is_decided && !is_exhaustive {
                break;
            }
        }
        if is_decided {
            return Ok(Value::from_bool(decisive));
        }
        first_error.map_or(Ok(Value::from_bool(!decisive)), Err)
    }

    fn iterate(&mut self, quote: &str, body: &'a Loop) -> Outcome<Value<'a>> {
        let range = self.operand(&body.range)?;
        let (count, items) = match &range.value.0 {
            Data::List(list) => (list.len(), Items::List(list.clone())),
            Data::Map(map) => (map.len(), Items::Map(map.entries(self.steps)?)),
            _ => return Err(range.expected("a list or a map")),
        };
        if let LoopKind::All | LoopKind::Exists = body.kind {
            return self.decide(body.kind == LoopKind::Exists, count, |this, position| {
                this.with_item(body, &items, position, |this| this.accepts(body))
            });
        }
        let (mut results, mut entries, slot) = (Vec::new(), Vec::new(), self.locals.len());
        for position in 0..count {
            self.with_item(body, &items, position, |this| {
                if !this.accepts(body)? {
                    return Ok(());
                }
                let first = this.locals[slot].clone()?;
                match (&body.transform, body.kind) {
                    (None, _) => results.push(first.stored(this.steps)?),
                    (Some(node), LoopKind::TransformMap) => {
                        let value = this.value(node)?.stored(this.steps)?;
                        entries.push((first.stored(this.steps)?, value));
                    }
                    (Some(node), LoopKind::TransformMapEntry) => this.merge(node, &mut entries)?,
                    (Some(node), _) => results.push(this.value(node)?.stored(this.steps)?),
                }
                Ok(())
            })?;
        }
        match body.kind {
            LoopKind::ExistsOne => Ok(Value::from_bool(results.len() == 1)),
            LoopKind::TransformMap | LoopKind::TransformMapEntry => {
                for (key, _) in &entries {
                    self.steps.charge(search_depth(entries.len()) * (1 + key.steps()))?;
                }
                sorted_map(quote, entries)
            }
            _ => Ok(Value::from_items(results)),
        }
    }

    /// Adds the entries of the map that `node` gives.
    fn merge(&mut self, node: &'a Node, entries: &mut Vec<(Value<'a>, Value<'a>)>) -> Outcome<()> {
        let part = self.operand(node)?;
        let Data::Map(map) = &part.value.0 else { return Err(part.expected("a map")) };
        for (key, value) in map.entries(self.steps)?.iter() {
            entries.push((key.clone().stored(self.steps)?, value.clone().stored(self.steps)?));
        }
        Ok(())
    }

    fn accepts(&mut self, body: &'a Loop) -> Outcome<bool> {
        body.condition.as_ref().map_or(Ok(true), |condition| self.test(condition))
    }

    /// Runs a part of a macro with its variables set to the item at `position`.
    fn with_item<T>(
        &mut self,
        body: &Loop,
        items: &Items<'a>,
        position: usize,
        run: impl FnOnce(&mut Self) -> Outcome<T>,
    ) -> Outcome<T> {
        let outer = self.locals.len();
        match items {
            Items::List(list) => {
                let item = list.item(position, self.steps)?;
                if body.has_two_variables {
                    self.locals.push(Ok(Value::from_count(position)));
                }
                self.locals.push(Ok(item));
            }
            Items::Map(entries) => {
                self.steps.charge(1)?;
                let (key, value) = &entries[position];
                self.locals.push(Ok(key.clone()));
                if body.has_two_variables {
                    self.locals.push(Ok(value.clone()));
                }
            }
        }
        let result = run(self);
        self.locals.truncate(outer);
        result
    }

    fn with_local<T>(&mut self, local: Outcome<Value<'a>>, run: impl FnOnce(&mut Self) -> T) -> T {
        self.locals.push(local);
        let result = run(self);
        self.locals.pop();
        result
    }
}

/// Whether a result says that a field is missing.
fn is_absent(result: &Value<'_>, asks_for_presence: bool) -> bool {
    matches!((&result.0, asks_for_presence), (Data::Optional(None), _) | (Data::Bool(false), true))
}

fn sorted_map<'a>(quote: &str, mut entries: Vec<(Value<'a>, Value<'a>)>) -> Outcome<Value<'a>> {
    entries.sort_by(|left, right| key_order(&left.0, &right.0));
    if entries.windows(2).any(|pair| key_order(&pair[0].0, &pair[1].0).is_eq()) {
        return Err(error(quote, "repeats a key"));
    }
    Ok(Value(Data::Map(Map::Built(entries.into()))))
}

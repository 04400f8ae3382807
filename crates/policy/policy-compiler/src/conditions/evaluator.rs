//! Evaluates expressions for one intent, and resolves the look-ups that they name.
//!
//! Every look-up that an expression names is resolved before the expression runs, so a read that
//! failed holds the intent whatever the rest of the expression says.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use expression::{EvalError, Program, Scope, Steps, Value as Operand};
use payloads::text::path::Path;
use payloads::text::walk::Hits;
use payloads::variable::weight;
use payloads::{Inputs, View, json, sql};
use policy::bindings::Binding;
use policy::facts::{Finding, Objection};
use serde_json::Value;
use types::codec::encode;
use types::limits::{BODY_BYTES_MAX, HITS_MAX, LOOKUP_KEY_BYTES_MAX, LOOKUP_READS_MAX};
use types::{Digest, LookupAnswer, LookupRequest};

use super::before::{self, Before, Unknown};
use super::compiled::{CompiledLookup, Declarations, Expression, ITEM};
use super::records;
use super::trace::Trace;
use super::variables::Variables;

/// The evaluation of all expressions for one intent.
pub(crate) struct Evaluator<'a> {
    pub(super) declarations: &'a Declarations,
    pub(super) variables: Variables<'a>,
    /// Every read that an expression has needed, by the look-up's name and its keys.
    pub(super) reads: RefCell<BTreeMap<(&'a str, Vec<String>), Read<'a>>>,
    /// The answers of look-ups whose keys are the same for every record.
    constant: RefCell<BTreeMap<&'a str, Resolved>>,
    /// The weight of the answers that were copied into lists.
    copied: Cell<u64>,
    pub(super) has_failed: Cell<bool>,
    /// Whether an expression of this scope did not compile, lacked a look-up or reached a limit.
    pub(super) was_interrupted: Cell<bool>,
    /// What the current rule has read of look-ups.
    pub(super) trace: RefCell<Trace<'a>>,
    pub(super) bindings: RefCell<Vec<Binding>>,
    /// `None` if the gate cannot read the target, so that `before` is what the agent sent.
    pub(super) before: Option<Before<'a>>,
    /// See [`policy::Evidence::is_volatile`].
    pub(super) is_volatile: Cell<bool>,
}

/// One read of a destination.
pub(super) enum Read<'a> {
    Wanted(LookupRequest),
    Answered(&'a LookupAnswer, Resolved),
}

/// The value of a look-up.
pub(super) type Resolved = Result<Rc<Value>, Unresolved>;

#[derive(Clone)]
pub(super) enum Unresolved {
    /// Its key could not be evaluated. This is an ordinary error of the expression, so that
    /// `has(payload.id) && lookup.order != null` works without an id.
    Key(EvalError),
    /// It was not read.
    Read(String),
}

/// The record and the item that an expression is evaluated for.
#[derive(Clone, Copy, Default)]
pub(super) struct Position<'p> {
    pub(super) record: Option<&'p Value>,
    /// See [`before::position`].
    index: Option<usize>,
    item: Option<&'p Value>,
}

/// Called for each record with its path. `Err` says why it could not be evaluated.
pub(super) type ForRecord<'f> =
    dyn FnMut(Position<'_>, &Path<'_>, &mut Steps) -> Result<(), String> + 'f;

impl<'a> Evaluator<'a> {
    pub(crate) fn new(
        declarations: &'a Declarations,
        view: &'a View<'a>,
        inputs: Inputs<'a>,
    ) -> Self {
        Self {
            declarations,
            variables: Variables::new(view, inputs),
            reads: RefCell::default(),
            constant: RefCell::default(),
            copied: Cell::new(0),
            has_failed: Cell::new(false),
            was_interrupted: Cell::new(false),
            trace: RefCell::default(),
            bindings: RefCell::default(),
            before: inputs.target.map(|destination| Before::new(destination, inputs.answers)),
            is_volatile: Cell::new(false),
        }
    }

    /// From now on `record` and `count` are those of this view of the same payload.
    pub(crate) fn use_view(&self, view: &'a View<'a>) {
        let other = self.variables.view.replace(view);
        if !std::ptr::eq(other, view) {
            // The keys of a look-up may depend on `count`.
            self.constant.borrow_mut().clear();
        }
    }

    /// What a condition finds. One record for which it is true suffices.
    pub(crate) fn condition(&self, condition: &Expression) -> Finding {
        let (mut hits, mut is_true) = (Hits::default(), false);
        let fields = condition.is_per_record().then_some(&condition.record_fields);
        let error = self.for_each(fields, &mut |position, path, steps| {
            let is_hit = self.test(condition, position, steps)?;
            is_true |= is_hit;
            match position.record {
                Some(record) if is_hit => {
                    let is_shown = hits.total < HITS_MAX as u64;
                    hits.add(path, &if is_shown { shown(record) } else { String::new() });
                    Ok(())
                }
                Some(record) => records::check_nothing_hidden(record, &condition.record_fields),
                None => Ok(()),
            }
        });
        if (is_true || error.is_some()) && self.may_look_up(condition) {
            // One large invoice decides `exists`, but people approve the others too. This second
            // run only completes the trace, so it has steps of its own and cannot fail the rule.
            self.trace.borrow_mut().reads.is_exhaustive = true;
            let has_failed = self.has_failed.get();
            self.for_each(fields, &mut |at, _, steps| self.test(condition, at, steps).map(drop));
            self.has_failed.set(has_failed);
        }
        match error {
            _ if is_true => {
                let source = condition.source.split_whitespace().collect::<Vec<_>>().join(" ");
                let mut functions = self.variables.unknown_functions();
                functions.retain(|_| condition.uses("sql"));
                let note = sql::unknown_functions_note(&functions);
                let unknown_functions = note.is_some().then(|| Digest::of(&encode(&functions)));
                let note = note.map(|note| format!(". {note}")).unwrap_or_default();
                let found = hits.found(format!("The condition `{source}` is true{note}"));
                Finding::Found(Objection { unknown_functions, ..found })
            }
            Some(why) => Finding::Failed(format!("The condition could not be evaluated: {why}")),
            None => Finding::Silent,
        }
    }

    /// Whether an expression may have read the answer of a look-up.
    pub(crate) fn may_look_up(&self, expression: &Expression) -> bool {
        expression.has_lookups() || (self.before.is_some() && expression.uses("before"))
    }

    /// Runs the expressions of one rule: for each record if they read `fields` of one, else once.
    /// Returns the first error, after all records have had their turn.
    pub(super) fn for_each(
        &self,
        fields: Option<&BTreeSet<String>>,
        run: &mut ForRecord<'_>,
    ) -> Option<String> {
        let mut steps = Steps::new(self.variables.steps());
        let result = match fields {
            Some(fields) => {
                records::visit(self.variables.view.get(), fields, &mut |record, path| {
                    let index = before::position(path);
                    let position = Position { record: Some(record), index, item: None };
                    let result = run(position, path, &mut steps);
                    // The record may be a temporary copy.
                    self.trace.borrow_mut().reads.forget(record);
                    result
                })
            }
            None => run(Position::default(), &Path::Root, &mut steps),
        };
        let error = result.err();
        self.has_failed.set(self.has_failed.get() || error.is_some());
        error
    }

    /// The value of an expression.
    pub(super) fn value(
        &self,
        expression: &Expression,
        position: Position<'_>,
        steps: &mut Steps,
    ) -> Result<Value, String> {
        self.converted(expression, position, steps, |value, steps| value.to_json(steps))
    }

    /// What `convert` makes of the value of an expression, which is not copied into JSON first.
    pub(super) fn converted<T>(
        &self,
        expression: &Expression,
        position: Position<'_>,
        steps: &mut Steps,
        convert: impl FnOnce(&Operand<'_>, &mut Steps) -> Result<T, EvalError>,
    ) -> Result<T, String> {
        self.traced(expression, position, steps, |program, scope, steps| {
            convert(&program.evaluate(scope, steps)?, steps)
        })
    }

    pub(super) fn test(
        &self,
        expression: &Expression,
        position: Position<'_>,
        steps: &mut Steps,
    ) -> Result<bool, String> {
        self.traced(expression, position, steps, |program, scope, steps| program.test(scope, steps))
    }

    /// Runs an expression of a rule, and adds what it reads of look-ups to the trace.
    fn traced<T>(
        &self,
        expression: &Expression,
        position: Position<'_>,
        steps: &mut Steps,
        run: impl for<'b> FnOnce(&'b Program, &dyn Scope<'b>, &mut Steps) -> Result<T, EvalError>,
    ) -> Result<T, String> {
        let was_interrupted = self.was_interrupted.replace(true);
        let program = expression.program.as_ref().map_err(Clone::clone)?;
        let lookups =
            self.lookups(expression, position, steps).map_err(Unresolved::into_message)?;
        let is_traced = !lookups.is_empty();
        steps.reads = is_traced.then(|| std::mem::take(&mut self.trace.borrow_mut().reads));
        let scope = EvaluationScope { evaluator: self, position, lookups: &lookups, is_traced };
        let result = run(program, &scope, steps);
        if let Some(reads) = steps.reads.take() {
            self.trace.borrow_mut().reads = reads;
        }
        if result.as_ref().is_err_and(EvalError::is_limit) {
            self.trace.borrow_mut().is_cut_short = true;
            // This adds the look-ups that the evaluation did not get to.
            for (name, _) in &lookups {
                _ = scope.variable(name);
            }
        } else {
            self.was_interrupted.set(was_interrupted);
        }
        result.map_err(|error| error.to_string())
    }

    /// The value of a look-up's key or list.
    fn resolved_value(
        &self,
        expression: &Expression,
        position: Position<'_>,
        steps: &mut Steps,
    ) -> Result<Value, Unresolved> {
        let program = expression.program.as_ref().map_err(|why| Unresolved::Read(why.clone()))?;
        let lookups = self.lookups(expression, position, steps)?;
        let scope =
            EvaluationScope { evaluator: self, position, lookups: &lookups, is_traced: false };
        let value = program.evaluate(&scope, steps).map_err(Unresolved::Key)?;
        value.to_json(steps).map_err(Unresolved::Key)
    }

    /// The look-ups that an expression names, including `before`. All are tried, so that all reads
    /// of one round are wanted together.
    fn lookups(
        &self,
        expression: &Expression,
        position: Position<'_>,
        steps: &mut Steps,
    ) -> Result<Vec<(&'a str, Resolved)>, Unresolved> {
        let declared = &self.declarations.lookups;
        let before = self.before_at(expression, position).map(|resolved| ("before", resolved));
        if expression.is_timed {
            self.is_volatile.set(true);
        }
        if declared.is_empty() && before.is_none() {
            return Ok(Vec::new());
        }
        let named = expression.variables().iter().filter_map(|name| declared.get_key_value(name));
        let resolve = |(name, lookup): (&'a String, &'a CompiledLookup)| {
            (name.as_str(), self.resolve(lookup, position, steps))
        };
        let all: Vec<_> = named.map(resolve).chain(before).collect();
        let unread = all.iter().find_map(|(_, resolved)| match resolved {
            Err(unread @ Unresolved::Read(_)) => Some(unread.clone()),
            _ => None,
        });
        unread.map_or(Ok(all), Err)
    }

    /// The `before` of a record, unless the one in the payload is to be used.
    fn before_at(&self, expression: &Expression, position: Position<'_>) -> Option<Resolved> {
        let (before, needs) = self.before.as_ref().zip(expression.before.as_ref())?;
        self.is_volatile.set(true);
        let (view, payload) = (self.variables.view.get(), self.variables.payload());
        Some(match before.looked_up(view, payload, position.index, needs).transpose()? {
            Ok(values) => Ok(Rc::new(values)),
            Err(Unknown::Absent(why)) => Err(Unresolved::Key(EvalError::new(why))),
            Err(Unknown::Unread(why)) => Err(Unresolved::Read(why)),
        })
    }

    fn resolve(
        &self,
        lookup: &'a CompiledLookup,
        position: Position<'_>,
        steps: &mut Steps,
    ) -> Resolved {
        let name = lookup.declared.name.as_str();
        if let Some(known) = self.constant.borrow().get(name) {
            return known.clone();
        }
        let position = Position { item: None, ..position };
        let resolved = match &lookup.for_each {
            None => self.read(lookup, position, steps),
            Some(list) => self.read_each(lookup, list, position, steps),
        };
        if !lookup.expressions().any(Expression::is_per_record) {
            self.constant.borrow_mut().insert(name, resolved.clone());
        }
        resolved
    }

    /// The list of the answers for the items of a list, in their order.
    fn read_each(
        &self,
        lookup: &'a CompiledLookup,
        list: &Expression,
        position: Position<'_>,
        steps: &mut Steps,
    ) -> Resolved {
        let items = match self.resolved_value(list, position, steps)? {
            Value::Array(items) if items.len() > LOOKUP_READS_MAX => return Err(too_many()),
            Value::Array(items) => items,
            Value::Null => return Ok(Rc::new(Value::Null)),
            other => return Err(wrong_type(list, &other, "a list")),
        };
        let read = |item| self.read(lookup, Position { item: Some(item), ..position }, steps);
        let answers: Vec<Resolved> = items.iter().map(read).collect();
        let mut values = Vec::with_capacity(answers.len());
        for answer in answers {
            let answer = answer?;
            // Many records may each list the same large answer.
            if self.copied.get() > BODY_BYTES_MAX as u64 {
                return Err(too_many());
            }
            self.copied.set(self.copied.get() + weight(&answer));
            values.push(answer.as_ref().clone());
        }
        Ok(Rc::new(Value::Array(values)))
    }

    /// The answer for the keys at one position. A key that is null finds nothing.
    fn read(
        &self,
        lookup: &'a CompiledLookup,
        position: Position<'_>,
        steps: &mut Steps,
    ) -> Resolved {
        let mut keys = Vec::with_capacity(lookup.keys.len());
        for key in &lookup.keys {
            let text = match self.resolved_value(key, position, steps)? {
                Value::Null => return Ok(Rc::new(Value::Null)),
                Value::String(text) => text,
                plain @ (Value::Number(_) | Value::Bool(_)) => plain.to_string(),
                other => return Err(wrong_type(key, &other, "a string or a number")),
            };
            if text.len() > LOOKUP_KEY_BYTES_MAX {
                let why = format!("`{}` is longer than {LOOKUP_KEY_BYTES_MAX} bytes", key.source);
                return Err(Unresolved::Read(why));
            }
            keys.push(text);
        }
        let (declared, mut reads) = (&lookup.declared, self.reads.borrow_mut());
        let id = (declared.name.as_str(), keys);
        if reads.len() >= LOOKUP_READS_MAX && !reads.contains_key(&id) {
            return Err(too_many());
        }
        let read = reads.entry(id).or_insert_with_key(|(name, keys)| {
            let (destination, source) = (declared.destination.clone(), declared.source.clone());
            let (name, keys) = ((*name).to_owned(), keys.clone());
            let options = declared.options.clone();
            let request = LookupRequest { name, destination, source, keys, options };
            match self.variables.inputs.answers.iter().find(|one| one.request == request) {
                Some(answer) => Read::Answered(
                    answer,
                    lookup.parse(answer).map(Rc::new).map_err(Unresolved::Read),
                ),
                None => Read::Wanted(request),
            }
        });
        match read {
            Read::Answered(_, resolved) => resolved.clone(),
            Read::Wanted(request) => {
                Err(Unresolved::Read(format!("the look-up `{}` was not read", request.name)))
            }
        }
    }
}

/// A record for a hit, without the values that were read from the target: its agent sees hits.
fn shown(record: &Value) -> String {
    let mut own = Cow::Borrowed(record);
    if record.get("before").is_some()
        && let Value::Object(members) = own.to_mut()
    {
        members.remove("before");
    }
    json::canonical(&own)
}

fn too_many() -> Unresolved {
    Unresolved::Read(format!(
        "the intent needs more than {LOOKUP_READS_MAX} look-ups; send fewer records at a time"
    ))
}

fn wrong_type(expression: &Expression, value: &Value, expected: &str) -> Unresolved {
    let found = Operand::from_json(value).type_name();
    let message = format!("`{}` is {found}, but a look-up needs {expected}", expression.source);
    Unresolved::Key(EvalError::new(message))
}

impl Unresolved {
    fn into_message(self) -> String {
        match self {
            Self::Key(error) => error.to_string(),
            Self::Read(why) => why,
        }
    }
}

/// The variables of one evaluation.
struct EvaluationScope<'b, 'a> {
    evaluator: &'b Evaluator<'a>,
    position: Position<'b>,
    lookups: &'b [(&'a str, Resolved)],
    is_traced: bool,
}

impl<'b> Scope<'b> for EvaluationScope<'b, '_> {
    fn variable(&self, name: &str) -> Result<Operand<'b>, EvalError> {
        if let Some((_, resolved)) = self.lookups.iter().find(|(known, _)| *known == name) {
            return match resolved {
                Ok(value) => {
                    if self.is_traced {
                        self.trace(name, value);
                    }
                    Ok(Operand::from_json(value))
                }
                Err(Unresolved::Key(error)) => Err(error.clone()),
                Err(Unresolved::Read(why)) => Err(EvalError::new(why.clone())),
            };
        }
        let Position { record, item, .. } = self.position;
        let own = match name {
            "record" => record,
            "before" => record.and_then(|record| record.get("before")),
            ITEM => item,
            _ => {
                return match self.evaluator.declarations.lists.get(name) {
                    Some(list) => Ok(Operand::from_list(list)),
                    None => self.evaluator.variables.get(name),
                };
            }
        };
        own.map(Operand::from_json).ok_or_else(|| EvalError::new(format!("`{name}` is missing")))
    }

    /// A record that is deleted sets nothing, although its preview shows every field as cleared.
    fn omits(&self, variable: &str, object: &str) -> bool {
        let is_deleted = |record: &Value| {
            let has_set = |name: &String| name.eq_ignore_ascii_case("set");
            // Only the gate's own destinations are known to ignore the `set` of a deletion.
            let may_set = self.evaluator.before.is_none()
                && record.as_object().is_some_and(|it| it.keys().any(has_set));
            record["op"] == "delete" && !may_set
        };
        (variable, object) == ("record", "set") && self.position.record.is_some_and(is_deleted)
    }

    fn ignores_unicode_form(&self) -> bool {
        true
    }
}

impl EvaluationScope<'_, '_> {
    fn trace(&self, name: &str, value: &Rc<Value>) {
        let Evaluator { declarations, before, trace, .. } = self.evaluator;
        if let Some(lookup) = declarations.lookups.get(name) {
            trace.borrow_mut().reach(&lookup.declared, value);
        } else if let Some(id) = before.as_ref().and_then(|all| all.id(self.position.index?)) {
            trace.borrow_mut().reach_before(id, value);
        }
    }
}

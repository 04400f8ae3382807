//! Runs the expressions of a declaration, whose only variable is `payload`.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use expression::{EvalError, Number, Program, Scope, Steps, Value as Operand};
use policy::resources::ResourceDeclaration;
use serde_json::Value;

use crate::text::path::is_missing;
use crate::variable;

/// Compiled expressions by their source. One that this build cannot compile is left out.
pub(super) struct Programs(BTreeMap<String, Program>);

/// The expressions of one declaration, applied to one payload.
pub(super) struct Evaluation<'a> {
    programs: &'a Programs,
    /// `None` if it is too dense to be read.
    payload: Option<&'a Value>,
    weight: OnceCell<u64>,
}

impl Programs {
    pub(super) fn new(declaration: &ResourceDeclaration) -> Self {
        let compile =
            |source: &str| Some((source.to_owned(), Program::compile(source, &["payload"]).ok()?));
        Self(declaration.expressions().filter_map(compile).collect())
    }
}

impl<'a> Evaluation<'a> {
    pub(super) fn new(programs: &'a Programs, payload: Option<&'a Value>) -> Self {
        Self { programs, payload, weight: OnceCell::new() }
    }

    pub(super) fn value(&self, source: &str) -> Result<Value, String> {
        let program = self.programs.0.get(source);
        let program = program.ok_or_else(|| format!("this node cannot compile `{source}`"))?;
        let weight = *self.weight.get_or_init(|| self.payload.map_or(0, variable::weight));
        let mut steps = Steps::new(variable::limits(weight));
        let value = program.evaluate(self, &mut steps);
        value.and_then(|value| value.to_json(&mut steps)).map_err(|error| error.to_string())
    }
}

impl<'a> Scope<'a> for Evaluation<'a> {
    fn variable(&self, _name: &str) -> Result<Operand<'a>, EvalError> {
        let unread = || EvalError::new("the payload has more data than the gate reads");
        self.payload.map(Operand::from_json).ok_or_else(unread)
    }
}

/// A single value, or the items of nested lists, without nulls and blank strings.
pub(super) fn leaves(value: &Value) -> Vec<&Value> {
    match value {
        Value::Array(items) => items.iter().flat_map(leaves).collect(),
        _ if is_missing(value) => Vec::new(),
        _ => vec![value],
    }
}

/// A number, or a string that contains nothing but one.
pub(super) fn number(value: &Value) -> Option<Number> {
    match value {
        Value::Number(digits) => Number::parse(digits.as_str()),
        Value::String(text) => Number::parse(text),
        _ => None,
    }
}

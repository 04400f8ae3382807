//! Conditions of policies: a subset of CEL, which `docs/reference/expressions.md` describes.
//!
//! The crate `cel` parses the source. This crate checks the tree and evaluates it with exact
//! decimals, strict comparisons and limits on steps and memory. It reads no clock and no file.
//! Invariant: an error quotes the source and names types, but never contains a runtime value.

pub mod analysis;
mod compare;
mod compile;
mod error;
mod evaluate;
mod fields;
mod functions;
mod json;
mod letter_case;
mod limits;
mod named;
mod number;
mod operand;
mod operators;
mod pattern;
mod reads;
mod steps;
mod time;
mod tree;
mod unicode;
mod value;

pub use error::{CompileError, EvalError};
pub use evaluate::Scope;
pub use fields::Needs;
pub use limits::*;
pub use named::{Expansion, NamedExpressions};
pub use number::Number;
pub use reads::Reads;
pub use steps::{Limits, Steps};
pub use time::{time_zone, time_zone_names};
pub use unicode::composed;
pub use value::{SortedList, Value, member};

use evaluate::Evaluator;

/// A checked expression, which can be evaluated any number of times and from any thread.
#[derive(Debug)]
pub struct Program {
    source: Box<str>,
    root: tree::Node,
    variables: Vec<String>,
}

impl Program {
    /// Parses and checks `source`. `variables` are the declared names. A dotted name such as
    /// `lookup.order` is one variable.
    ///
    /// # Errors
    /// The first syntax error, unknown name, wrong argument count, bad literal or exceeded limit.
    pub fn compile(source: &str, variables: &[&str]) -> Result<Program, CompileError> {
        let compile::Checked { root, variables } = compile::compile(source, variables)?;
        Ok(Program { source: source.into(), root, variables })
    }

    /// The declared names that the expression uses, sorted, each once.
    pub fn variables(&self) -> &[String] {
        &self.variables
    }

    /// Computes the value of the expression.
    ///
    /// # Errors
    /// A value is missing or has the wrong type, `scope` fails, or `steps` are used up.
    pub fn evaluate<'a>(
        &'a self,
        scope: &dyn Scope<'a>,
        steps: &mut Steps,
    ) -> Result<Value<'a>, EvalError> {
        steps.release_to(0);
        Evaluator::new(&self.source, scope, steps).value(&self.root)
    }

    /// Evaluates a condition.
    ///
    /// # Errors
    /// As [`Program::evaluate`], and also if the result is not a bool.
    pub fn test<'a>(&'a self, scope: &dyn Scope<'a>, steps: &mut Steps) -> Result<bool, EvalError> {
        steps.release_to(0);
        Evaluator::new(&self.source, scope, steps).test(&self.root)
    }
}

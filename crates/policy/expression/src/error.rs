//! What can go wrong when an expression is compiled, and when it is evaluated.

use std::fmt;
use std::sync::Arc;

/// Why a source is not a valid expression, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompileError {
    /// One line, without the position.
    pub message: String,
    /// The line within the source, from 1.
    pub line: u32,
    /// The column within that line in characters, from 1.
    pub column: u32,
}

/// Why an expression has no value. The message never contains a runtime value or map key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvalError(Cause);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Cause {
    StepLimit(u64),
    MemoryLimit(usize),
    Message(Arc<str>),
}

pub(crate) type Outcome<T> = Result<T, EvalError>;

impl CompileError {
    /// An error at a byte offset of `source`.
    pub(crate) fn at(source: &str, offset: usize, message: impl Into<String>) -> Self {
        let before = &source[..source.floor_char_boundary(offset)];
        let last_line = before.rsplit('\n').next().unwrap_or_default();
        let from_one = |count: usize| u32::try_from(count + 1).unwrap_or(u32::MAX);
        CompileError {
            message: message.into(),
            line: from_one(before.matches('\n').count()),
            column: from_one(last_line.chars().count()),
        }
    }
}

impl EvalError {
    /// An ordinary error, which `&&`, `||`, `all` and `exists` may absorb.
    pub fn new(message: impl Into<String>) -> Self {
        EvalError(Cause::Message(message.into().into()))
    }

    /// Whether the evaluation has used up its steps or its memory. No operator absorbs this error.
    pub fn is_limit(&self) -> bool {
        matches!(self.0, Cause::StepLimit(_) | Cause::MemoryLimit(_))
    }

    pub(crate) fn memory_limit(bytes: usize) -> Self {
        EvalError(Cause::MemoryLimit(bytes))
    }

    pub(crate) fn step_limit(limit: u64) -> Self {
        EvalError(Cause::StepLimit(limit))
    }
}

impl fmt::Display for CompileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.line, self.column, self.message)
    }
}

impl fmt::Display for EvalError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Cause::StepLimit(limit) => write!(f, "the limit of {limit} steps is exceeded"),
            Cause::MemoryLimit(bytes) => {
                write!(f, "the limit of {} MiB of memory is exceeded", bytes >> 20)
            }
            Cause::Message(message) => f.write_str(message),
        }
    }
}

impl std::error::Error for CompileError {}
impl std::error::Error for EvalError {}

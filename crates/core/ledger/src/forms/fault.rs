//! Why a command or a query stops early: it is refused, or the state cannot be read.

use alloc::format;
use alloc::string::{String, ToString};
use core::fmt;

use types::codec::CodecError;

use crate::forms::people::refusals::PeopleRefusal;
use crate::forms::refusal::Refusal;
use crate::forms::retention::RetentionRefusal;

/// State could not be read, or is inconsistent. The node stops: it must not guess.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault(pub String);

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "state is not usable: {}", self.0)
    }
}

impl core::error::Error for Fault {}

impl From<CodecError> for Fault {
    fn from(error: CodecError) -> Self {
        Self(error.to_string())
    }
}

/// A missing row that another one names: windows and keys expire before the rows that they name.
pub(crate) fn missing(what: &str) -> Fault {
    Fault(format!("{what} is referenced by a row, but does not exist"))
}

/// Why a command stopped early.
pub(crate) enum Stop {
    /// The request was refused.
    Refused(Refusal),
    /// State cannot be read: the node stops.
    Fault(Fault),
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<PeopleRefusal> for Stop {
    fn from(refusal: PeopleRefusal) -> Self {
        Self::Refused(Refusal::People(refusal))
    }
}

impl From<Fault> for Stop {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
}

impl From<CodecError> for Stop {
    fn from(error: CodecError) -> Self {
        Self::Fault(error.into())
    }
}

impl From<RetentionRefusal> for Stop {
    fn from(refusal: RetentionRefusal) -> Self {
        Self::Refused(Refusal::Retention(refusal))
    }
}

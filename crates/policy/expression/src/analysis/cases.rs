//! The cases in which a condition has one result, as bounds on the values that it reads.
//!
//! Invariant: beyond the limits, bounds are dropped and never added.

use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;

use crate::number::Number;
use crate::value::{Data, Value};

const CASES_MAX: usize = 16;
const CLAIMS_MAX: usize = 32;

/// A value without parts. Times are numbers of nanoseconds, and types are their names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scalar {
    /// `null`.
    Null,
    /// A bool.
    Bool(bool),
    /// A number, a timestamp or a duration.
    Number(Number),
    /// A string.
    Text(String),
}

/// One restriction of a value.
#[derive(Clone, Debug)]
pub enum Bound {
    /// It is one of these.
    OneOf(Rc<BTreeSet<Scalar>>),
    /// It is none of these.
    NoneOf(Rc<BTreeSet<Scalar>>),
    /// It is greater.
    Above(Number),
    /// It is greater or equal.
    AtLeast(Number),
    /// It is less.
    Below(Number),
    /// It is less or equal.
    AtMost(Number),
    /// It starts with this.
    Prefix(String),
    /// It ends with this.
    Suffix(String),
    /// It is a field that exists.
    Present,
    /// It is a field that does not exist.
    Absent,
}

/// Alternatives, in each of which several values are bounded.
#[derive(Clone, Debug)]
pub struct Cases(Vec<Vec<Rc<Claim>>>);

#[derive(Debug)]
struct Claim {
    /// A name that continues another with a dot needs that one to exist, and not to be null.
    name: String,
    bound: Bound,
}

impl Scalar {
    pub(super) fn from_value(value: &Value<'_>) -> Option<Self> {
        Some(match &value.0 {
            Data::Null => Self::Null,
            Data::Bool(flag) => Self::Bool(*flag),
            Data::Number(number) => Self::Number(number.clone()),
            Data::Duration(nanos) => Self::Number(Number::from(*nanos)),
            Data::Timestamp(time) => Self::Number(Number::from_i128(time.as_nanos())),
            Data::Type(name) => Self::Text((*name).to_owned()),
            _ => Self::Text(value.as_text()?.to_owned()),
        })
    }

    /// Its text, if it is a string.
    pub fn as_text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }
}

impl fmt::Display for Scalar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Bool(flag) => write!(f, "{flag}"),
            Self::Number(number) => write!(f, "{number}"),
            Self::Text(text) => write!(f, "{text:?}"),
        }
    }
}

impl Bound {
    pub(super) fn exactly(value: Scalar) -> Self {
        Self::OneOf(Rc::new(BTreeSet::from([value])))
    }

    pub(super) fn admits(&self, value: &Scalar) -> bool {
        match (self, value) {
            (Self::OneOf(values), _) => values.contains(value),
            (Self::NoneOf(values), _) => !values.contains(value),
            (Self::Above(limit), Scalar::Number(number)) => number > limit,
            (Self::AtLeast(limit), Scalar::Number(number)) => number >= limit,
            (Self::Below(limit), Scalar::Number(number)) => number < limit,
            (Self::AtMost(limit), Scalar::Number(number)) => number <= limit,
            (Self::Prefix(start), Scalar::Text(text)) => text.starts_with(start),
            (Self::Suffix(end), Scalar::Text(text)) => text.ends_with(end),
            _ => matches!(self, Self::Present),
        }
    }

    /// Whether no value is within both.
    pub(super) fn contradicts(&self, other: &Self) -> bool {
        self.excludes(other) || other.excludes(self)
    }

    fn excludes(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::OneOf(values), _) => !values.iter().any(|value| other.admits(value)),
            (Self::AtLeast(low), Self::AtMost(high)) => low > high,
            (Self::Above(low) | Self::AtLeast(low), Self::Below(high) | Self::AtMost(high)) => {
                low >= high
            }
            (Self::Prefix(a), Self::Prefix(b)) => !a.starts_with(b) && !b.starts_with(a),
            (Self::Suffix(a), Self::Suffix(b)) => !a.ends_with(b) && !b.ends_with(a),
            (Self::Absent, _) => !matches!(other, Self::Absent),
            _ => false,
        }
    }
}

impl Cases {
    /// One case without bounds, or no case at all.
    pub fn possible_if(is_possible: bool) -> Self {
        Self(if is_possible { vec![Vec::new()] } else { Vec::new() })
    }

    /// Whether there is no such case.
    pub fn is_impossible(&self) -> bool {
        self.0.is_empty()
    }

    /// The cases in which both apply.
    #[must_use]
    pub fn and(&self, other: &Self) -> Self {
        let mut cases = Vec::new();
        for ours in &self.0 {
            let fits = |claim: &Rc<Claim>| !ours.iter().any(|own| own.contradicts(claim));
            for theirs in other.0.iter().filter(|theirs| theirs.iter().all(fits)) {
                if cases.len() == CASES_MAX {
                    return self.clone();
                }
                cases.push(ours.iter().chain(theirs).take(CLAIMS_MAX).cloned().collect());
            }
        }
        Self(cases)
    }

    pub(super) fn or(&self, other: &Self) -> Self {
        if self.0.len() + other.0.len() > CASES_MAX {
            return Self::possible_if(true);
        }
        Self(self.0.iter().chain(&other.0).cloned().collect())
    }

    /// The case that a value is within a bound. Nothing is learned of a value without a name.
    pub fn bounded(name: Option<&str>, bound: Bound) -> Self {
        let claim = name.map(|name| Rc::new(Claim { name: name.to_owned(), bound }));
        Self(vec![claim.into_iter().collect()])
    }
}

impl Claim {
    fn contradicts(&self, other: &Self) -> bool {
        if self.name == other.name {
            return self.bound.contradicts(&other.bound);
        }
        self.removes(other) || other.removes(self)
    }

    /// Whether this value is absent or null, and the other is read from it.
    fn removes(&self, other: &Self) -> bool {
        let is_nothing = match &self.bound {
            Bound::OneOf(values) => values.iter().all(|value| *value == Scalar::Null),
            bound => matches!(bound, Bound::Absent),
        };
        is_nothing && other.name.strip_prefix(&self.name).is_some_and(|rest| rest.starts_with('.'))
    }
}

//! Why records were not written, as far as it is known.
//!
//! Invariant: only [`Fault::Doubt`] leaves open whether something was written.

use std::collections::BTreeMap;
use std::time::Duration;

use gate::rollbacks::{FieldList, FieldOfRecord};
use serde_json::{Value, json};
use types::limits::DIFFERENCES_MAX;

use super::shown;

pub(crate) const UNAUTHORIZED: u16 = 401;
/// Statuses that a retry may not meet: a timeout, too early, and too many requests.
const LATER: [u16; 3] = [408, 425, 429];

/// Why there is no success.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    /// Nothing was written, and a retry changes nothing.
    Refused(Refused),
    /// Nothing was written; a retry may succeed.
    Later {
        /// What was in the way.
        why: String,
    },
    /// Nothing was written: the target is unreachable, closed the connection, or is a database that
    /// rejected the login. A retry may succeed.
    Down {
        /// What went wrong.
        why: String,
    },
    /// Nothing was written: this node cannot write now, or the call was cancelled.
    NotReady {
        /// What is missing.
        why: String,
    },
    /// Nothing was written: the target's quota is exceeded for long.
    OverQuota {
        /// How it says so.
        why: String,
        /// Its `Retry-After`; zero if it has none.
        retry_after: Duration,
    },
    /// Nothing was written: a secret is unavailable on this node.
    NoSecret {
        /// The code of the error.
        why: String,
    },
    /// COMMIT was sent, and its outcome is unknown.
    Doubt {
        /// What is missing to know.
        why: String,
    },
}

/// Why the server, or the gate, wrote nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Refused {
    /// As a text that callers may read.
    pub why: String,
    /// Where rows are not as they were expected: that alone is why.
    pub differences: Differences,
    /// The intent's statement is at fault, and not the destination or the moment.
    pub is_invalid: bool,
    /// An HTTP target has rejected the gate's credentials, as it may while they are rotated.
    pub is_unauthorized: bool,
}

/// Fields that are not as they were expected.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Differences {
    /// All of them.
    pub count: u64,
    /// The first ones.
    pub first: Vec<Difference>,
    /// The others.
    pub more: Vec<Difference>,
}

impl Differences {
    pub(crate) fn add(&mut self, id: &str, field: &str) {
        self.count += 1;
        let list =
            if self.first.len() < DIFFERENCES_MAX { &mut self.first } else { &mut self.more };
        list.push(Difference { id: id.to_owned(), field: field.to_owned() });
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Difference> {
        self.first.iter().chain(&self.more)
    }

    /// As the text of a refusal.
    pub(crate) fn refusal(self) -> Refused {
        let named = self.first.first().map_or_else(String::new, |first| {
            format!(", first `{}` of {}", first.field, shown(&first.id))
        });
        let why = format!("{} fields are not as expected{named}", self.count);
        Refused { why, differences: self, ..Refused::default() }
    }

    /// As a member of a result.
    pub(crate) fn shown(&self) -> Value {
        let fields = self.first.iter().map(|one| json!({ "id": one.id, "field": one.field }));
        json!({ "count": self.count, "fields": fields.collect::<Vec<_>>() })
    }

    /// The same, with the ids of the other records. An undo needs them all.
    pub(crate) fn listed(&self) -> FieldList {
        let mut more: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for one in &self.more {
            more.entry(one.field.clone()).or_default().push(one.id.clone());
        }
        let named =
            |one: &Difference| FieldOfRecord { id: one.id.clone(), field: one.field.clone() };
        FieldList { count: self.count, fields: self.first.iter().map(named).collect(), more }
    }
}

/// One field that somebody changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    /// The `id` of the record.
    pub id: String,
    /// Its name.
    pub field: String,
}

impl From<String> for Fault {
    fn from(why: String) -> Self {
        refused(why)
    }
}

impl Fault {
    /// The fault of a read that was answered with an unexpected HTTP status.
    pub(crate) fn from_status(status: u16, why: String) -> Self {
        match status {
            500.. => Self::Down { why },
            status if LATER.contains(&status) => Self::Later { why },
            UNAUTHORIZED => {
                Self::Refused(Refused { why, is_unauthorized: true, ..Refused::default() })
            }
            _ => refused(why),
        }
    }

    /// Whether it is a passing fault, after which a preview or a look-up is retried.
    pub(crate) fn is_passing(&self) -> bool {
        !matches!(self, Self::Refused(Refused { is_unauthorized: false, .. }))
    }

    /// Whether the destination's `if_unreachable` says what becomes of a write.
    pub(crate) fn is_unreachable(&self) -> bool {
        matches!(self, Self::Down { .. } | Self::Refused(Refused { is_unauthorized: true, .. }))
    }

    pub(crate) fn into_why(self) -> String {
        match self {
            Self::Refused(Refused { why, .. })
            | Self::Later { why }
            | Self::Down { why }
            | Self::NotReady { why }
            | Self::OverQuota { why, .. }
            | Self::NoSecret { why }
            | Self::Doubt { why } => why,
        }
    }

    /// How long the target has asked to be left alone.
    pub(crate) fn retry_after(&self) -> Duration {
        match self {
            Self::OverQuota { retry_after, .. } => *retry_after,
            _ => Duration::ZERO,
        }
    }

    /// A retry may succeed, at once or after a while.
    pub(crate) fn may_pass(&self) -> bool {
        matches!(self, Self::Later { .. } | Self::Down { .. })
    }
}

/// Refused because records hold a secret: reviewers would read it in the diff, and a rollback would
/// write it.
pub(crate) fn shows_a_secret() -> Fault {
    refused("the target shows a secret of this gate in its records, so they are not read")
}

/// Refused with this text.
pub(crate) fn refused(why: impl Into<String>) -> Fault {
    Fault::Refused(Refused { why: why.into(), ..Refused::default() })
}

/// Refused because the intent's statement can never run.
pub(crate) fn invalid(why: impl Into<String>) -> Fault {
    Fault::Refused(Refused { why: why.into(), is_invalid: true, ..Refused::default() })
}

//! Gaps: what a reading cannot count or name.

use std::fmt;

use crate::text::path::Path;

/// A place that leaves open how many records there are, or which fields they have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    place: String,
    what: &'static str,
}

impl Gap {
    pub(super) const FILE: &'static str = "a file";
    pub(super) const STATEMENT: &'static str = "a statement";

    /// Keeps the first gap, but any other in place of a file.
    pub(super) fn note(kept: &mut Option<Self>, path: &Path<'_>, what: &'static str) {
        if kept.as_ref().is_none_or(|kept| kept.is_file() && what != Self::FILE) {
            *kept = Some(Self { place: path.shown(), what });
        }
    }

    /// Only an agent can count a file. What a filter or a statement reaches, it cannot know either.
    pub fn is_file(&self) -> bool {
        self.what == Self::FILE
    }

    /// What is there.
    pub fn what(&self) -> &'static str {
        self.what
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` holds {}", self.place, self.what)
    }
}

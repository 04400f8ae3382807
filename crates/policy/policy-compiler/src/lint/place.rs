//! Where a policy says something.

use expression::analysis::FieldRead;
use policy::PolicySet;
use yaml_reader::Problem;

/// A line of a document.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) document: u32,
    pub(super) line: u32,
}

/// A field that a rule of a scope names.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FieldUse {
    pub(super) place: Place,
    pub(super) read: FieldRead,
}

impl Place {
    pub(super) fn problem(self, set: &PolicySet, message: String) -> Problem {
        let file = set.place(self.document, self.line).file;
        Problem { file, line: self.line, column: 1, message, nearest: None }
    }
}

//! Paths that a payload spells out: in a key such as `items.0.qty`, or in a JSON Patch.

use crate::reading::names::is_same;
use crate::text::selector;

/// The steps of a rule's path, the last one first, and without its wildcards.
pub(super) struct SpelledPath<'p>(Vec<&'p str>);

impl<'p> SpelledPath<'p> {
    /// `None` for a single name, and for what is no path.
    pub(super) fn new(path: &'p str) -> Option<Self> {
        if !path.contains(['.', '[']) || selector::is_form_field(path) {
            return None;
        }
        let steps: Vec<_> = steps_backwards(path).filter(|step| *step != "*").collect();
        (steps.len() > 1).then_some(Self(steps))
    }

    /// Whether a text ends with this path. It may have positions in lists that the path lacks.
    pub(super) fn ends(&self, text: &str) -> bool {
        let mut written = steps_backwards(text);
        self.0.iter().all(|step| {
            let next = written.find(|one| is_position(step) || !is_position(one));
            next.is_some_and(|one| is_same(step, one))
        })
    }
}

fn steps_backwards(path: &str) -> impl Iterator<Item = &str> {
    path.rsplit(['.', '/', '[', ']']).filter(|step| !step.is_empty())
}

fn is_position(step: &str) -> bool {
    step.bytes().all(|byte| byte.is_ascii_digit())
}

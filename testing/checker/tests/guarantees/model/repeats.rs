//! Submits that ask to be refused if an equal one has run, and repeats of writes in doubt.

use super::Guarantee::{Duplicates, NoNeedlessHold, Once};
use super::{Check, Model, Violation};
use crate::scenario::*;

/// The latest intent that such a call created or started. An intent has at most one.
#[derive(Clone)]
pub(crate) struct Binding {
    pub(crate) request: Request,
    pub(crate) key: Option<u8>,
    intent: Name,
}

impl Model {
    /// Checks that a repeat was refused. Returns false for any other submit.
    pub(super) fn refused_as_repeat(
        &self,
        request: Request,
        mode: SubmitMode,
        answer: &Answer,
    ) -> Result<bool, Violation> {
        let is_equal =
            |one: &&Binding| one.request.is_same_call(request) && mode == SubmitMode::Once(one.key);
        let Some(binding) = self.bindings.iter().find(is_equal) else { return Ok(false) };
        let first = &self.intents[&binding.intent];
        let is_repeat = first.has_written()
            && first.ended_at.is_some_and(|at| self.is_in_window(at))
            && !matches!(answer, Answer::Refused);
        let is_refused = matches!(answer, Answer::DuplicateOf(name) if *name == first.name);
        Duplicates.forbids(is_repeat && !is_refused, "a repeat was accepted in its window")?;
        Ok(is_repeat)
    }

    /// A write in doubt is sent again only while the bank recognises it, and nothing holds it back.
    pub(super) fn repeat_tried(
        &mut self,
        name: Name,
        has_same_key: bool,
        is_granted: bool,
    ) -> Check {
        let (now, intent) = (self.now, &self.intents[&name]);
        let is_safe = has_same_key
            && intent.key_sent_at.is_some_and(|at| now.time < at + WINDOW)
            && !intent.was_released_at_restore;
        let may_start = self.check_not_held_back(intent);
        if !is_granted {
            return NoNeedlessHold
                .forbids(is_safe && may_start.is_ok(), "a safe repeat was refused");
        }
        Once.forbids(!is_safe, "a write in doubt was repeated blindly")?;
        may_start?;
        let intent = self.intent(name);
        (intent.phase, intent.timer) = (Phase::Claimed, Some(now));
        Ok(())
    }

    pub(super) fn bind(&mut self, mode: SubmitMode, answer: &Answer) {
        if let (SubmitMode::Once(key), Answer::Created(view)) = (mode, answer)
            && view.phase.is_open()
        {
            self.bind_to(view.name, key);
        }
    }

    pub(super) fn bind_to(&mut self, intent: Name, key: Option<u8>) {
        let request = self.intents[&intent].original;
        let is_equal = |one: &Binding| one.request.is_same_call(request) && one.key == key;
        self.bindings.retain(|one| one.intent != intent && !is_equal(one));
        self.bindings.push(Binding { request, key, intent });
    }
}

//! Which earlier write each write of a restarted script stands for.
//!
//! Pure. The n-th of some equal writes stands for the n-th earlier one that has started or still
//! can. The others had no effect, and a client may have retried them, so they are not counted.
//! Invariant: a write that the run has not made before passes only once the script has *caught up*,
//! which means that it has repeated all those writes.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use tokio::time::Instant;
use types::Digest;

/// A write of the journal.
pub(super) struct Entry {
    pub(super) id: String,
    pub(super) identity: Digest,
    pub(super) state: State,
    pub(super) has_diverged: bool,
    pub(super) may_be_skipped: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    /// It is held or approved.
    Waiting,
    /// It has had an effect, or may have.
    Started,
    /// It has failed without effect.
    Refused,
    /// It has ended before it started.
    Stopped,
    /// It was still waiting when its time ran out.
    Expired,
}

/// What becomes of a write.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// It stands for this intent.
    Earlier(String),
    /// It has no key, and repeats this intent within its window.
    Repeat(String),
    /// It is submitted as any write is.
    New,
    /// It is held, because the script has taken another path.
    Diverged,
    /// The attempt has stopped, for this reason.
    Stopped(String),
}

/// One start of a script.
pub(crate) struct Attempt {
    groups: HashMap<Digest, Group>,
    /// The writes that the script must still repeat before it has caught up.
    awaited: usize,
    stopped: Option<String>,
}

/// The writes that are equal to each other.
#[derive(Default)]
struct Group {
    /// Those that no write of this attempt stands for yet, each with whether it is awaited.
    unmatched: VecDeque<(String, bool)>,
    /// What further writes become, if the newest one had no effect or was held in this attempt.
    rest: Option<Rest>,
    /// The intent for each idempotency key of this attempt.
    by_key: HashMap<String, String>,
    /// The last one that a write without a key was matched with, and when.
    last_without_key: Option<(String, Instant)>,
}

enum Rest {
    /// The script went on after this failure, so it needs the same answer to take the same path.
    Failure(String),
    /// One write may try again.
    Retry,
    /// The same, and the script has not caught up before it does. Retention removes the oldest
    /// writes from the journal first, and this one may be all that is left.
    Awaited,
    /// Without its marks, a repeat would not join the held write.
    Diverged,
}

impl Attempt {
    pub(super) fn new(journal: Vec<Entry>) -> Self {
        let (mut groups, mut awaited) = (HashMap::<_, Group>::new(), 0);
        let (length, mut waiting) = (journal.len(), Vec::new());
        for (at, entry) in journal.into_iter().enumerate() {
            let group = groups.entry(entry.identity).or_default();
            group.rest = match entry.state {
                State::Refused if at + 1 < length => Some(Rest::Failure(entry.id.clone())),
                _ if entry.has_diverged => None,
                State::Expired if !entry.may_be_skipped => Some(Rest::Awaited),
                State::Refused | State::Stopped | State::Expired => Some(Rest::Retry),
                State::Waiting | State::Started => None,
            };
            let is_awaited = !entry.may_be_skipped
                && (entry.state == State::Started
                    || (entry.state == State::Waiting && !entry.has_diverged));
            awaited += usize::from(is_awaited);
            match entry.state {
                State::Started if entry.may_be_skipped => group.rest = Some(Rest::Retry),
                State::Started => group.unmatched.push_back((entry.id, is_awaited)),
                State::Waiting => waiting.push((entry.identity, (entry.id, is_awaited))),
                State::Refused | State::Stopped | State::Expired => {}
            }
        }
        // They come last, so that a write which has run is never taken for one that is still to run.
        for (identity, write) in waiting {
            groups.entry(identity).or_default().unmatched.push_back(write);
        }
        awaited += groups.values().filter(|it| matches!(it.rest, Some(Rest::Awaited))).count();
        Self { groups, awaited, stopped: None }
    }

    /// Matches a write. Without a key, it repeats an equal one for the time of `window`.
    pub(crate) fn next(
        &mut self,
        identity: Digest,
        key: Option<&str>,
        window: Duration,
        now: Instant,
    ) -> Step {
        if let Some(why) = &self.stopped {
            return Step::Stopped(why.clone());
        }
        let has_caught_up = self.awaited == 0;
        if has_caught_up && !self.groups.contains_key(&identity) {
            return Step::New;
        }
        let group = self.groups.entry(identity).or_default();
        if let Some(id) = key.and_then(|key| group.by_key.get(key)) {
            return Step::Earlier(id.clone());
        }
        if let Some((id, is_awaited)) = group.unmatched.pop_front() {
            self.awaited -= usize::from(is_awaited);
            match key {
                Some(key) => drop(group.by_key.insert(key.to_owned(), id.clone())),
                None => group.last_without_key = Some((id.clone(), now)),
            }
            return Step::Earlier(id);
        }
        if let (None, Some((id, at))) = (key, &group.last_without_key)
            && now.duration_since(*at) < window
        {
            return Step::Repeat(id.clone());
        }
        match &group.rest {
            Some(Rest::Failure(id)) if !has_caught_up => Step::Earlier(id.clone()),
            Some(Rest::Failure(_)) => Step::New,
            Some(rest @ (Rest::Retry | Rest::Awaited)) => {
                self.awaited -= usize::from(matches!(rest, Rest::Awaited));
                group.rest = None;
                Step::New
            }
            None if has_caught_up => Step::New,
            None | Some(Rest::Diverged) => {
                group.rest = Some(Rest::Diverged);
                Step::Diverged
            }
        }
    }

    /// Lets the next equal write stand for an intent that has not given this one an answer.
    pub(crate) fn give_back(&mut self, identity: Digest, id: &str) {
        let group = self.groups.entry(identity).or_default();
        group.by_key.retain(|_, matched| matched != id);
        group.last_without_key.take_if(|(matched, _)| matched == id);
        let is_failure = matches!(&group.rest, Some(Rest::Failure(failed)) if failed == id);
        if !is_failure && group.unmatched.iter().all(|(other, _)| other != id) {
            group.unmatched.push_front((id.to_owned(), false));
        }
    }

    /// Forgets an intent that has ended without effect, so that a retry is a new write.
    pub(crate) fn forget(&mut self, identity: Digest, id: &str) {
        let group = self.groups.entry(identity).or_default();
        group.last_without_key.take_if(|(matched, _)| matched == id);
    }

    /// Refuses all further writes.
    pub(crate) fn stop(&mut self, why: &str) {
        self.stopped.get_or_insert_with(|| why.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::State::{Expired, Refused, Started, Stopped, Waiting};
    use super::*;

    /// A letter is the content of a write, and a digit after it is its key. The result has the
    /// position in the journal that each write stands for.
    fn resumed(journal: &[(&str, State)], writes: &str) -> String {
        let entries = journal.iter().enumerate().map(|(at, (content, state))| Entry {
            id: at.to_string(),
            identity: Digest::of(content.as_bytes()),
            state: *state,
            has_diverged: false,
            may_be_skipped: false,
        });
        let mut attempt = Attempt::new(entries.collect());
        let steps = writes.split(' ').map(|write| {
            let (content, key) = write.split_at(1);
            let (key, window) = (Some(key).filter(|key| !key.is_empty()), Duration::from_secs(600));
            match attempt.next(Digest::of(content.as_bytes()), key, window, Instant::now()) {
                Step::Earlier(id) => id,
                step => format!("{step:?}").replace('"', ""),
            }
        });
        steps.collect::<Vec<_>>().join(" ")
    }

    #[test]
    #[rustfmt::skip]
    fn a_write_stands_for_the_earlier_one_in_its_position() {
        let cases: [(&[_], _, _); 10] = [
            (&[("a", Started), ("a", Started), ("b", Waiting)], "a1 a2 b3 a4", "0 1 2 New"),
            (&[("a", Started), ("a", Started)], "a1 a1 a2",    "0 0 1"),
            (&[("a", Started), ("b", Started)], "b1 a2 c3",    "1 0 New"),
            (&[("a", Started), ("b", Waiting)], "c1 a2 a3 b4", "Diverged 0 Diverged 1"),
            (&[("a", Waiting), ("a", Started)], "a1 a2",       "1 0"),
            (&[("a", Started)],                 "a a",         "0 Repeat(0)"),
            (&[("a", Refused), ("b", Waiting)], "a1 b2 a3",    "0 1 New"),
            (&[("a", Started), ("b", Refused)], "a1 b2",       "0 New"),
            (&[("a", Started), ("b", Stopped)], "a1 c2",       "0 New"),
            (&[("b", Expired)],                 "a1 b2 c3",    "Diverged New New"),
        ];
        for (journal, writes, expected) in cases {
            assert_eq!(resumed(journal, writes), expected, "{journal:?}");
        }
    }
}

//! Which earlier write each write of a restarted script stands for.
//!
//! Pure. The n-th of some equal writes stands for the n-th earlier one that has started or still
//! can, or whose failure the script has got past. The others had no effect and may have been
//! retried, so they are not counted.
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
    /// Whether it followed an error, and a user has accepted that the script may not repeat it.
    pub(super) is_accepted: bool,
    /// When it was submitted, if it may be the clean-up of a start that has failed by itself.
    pub(super) suspect_ms: Option<i64>,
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
    /// It fails as this intent did. The script went on after that, perhaps with a substitute.
    Failure(String),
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
    /// The possible clean-ups that the script has not repeated, with the times of their submits.
    suspects: HashMap<String, i64>,
    /// Whether the script has tried a new write before it had repeated those.
    has_strayed: bool,
}

/// The writes that are equal to each other.
#[derive(Default)]
struct Group {
    /// Those that no write of this attempt stands for yet.
    unmatched: VecDeque<Counted>,
    /// Set if the newest one had no effect, so that one write may try again.
    retry: Option<Retry>,
    /// Those that are not counted.
    skipped: usize,
    /// How many of these came before a counted one. If that was no retry, the script makes one
    /// write more than was counted, so as many further writes are held.
    unclear: usize,
    /// The intent for each idempotency key of this attempt.
    by_key: HashMap<String, String>,
    /// The last one that a write without a key was matched with, and when.
    last_without_key: Option<(String, Instant)>,
}

struct Counted {
    id: String,
    is_awaited: bool,
    has_failed: bool,
    was_given_back: bool,
}

#[derive(PartialEq, Eq)]
enum Retry {
    Allowed,
    /// The script has not caught up before it does. Retention removes the oldest writes from the
    /// journal first, and an expired hold may be all that is left.
    Awaited,
}

impl Attempt {
    pub(super) fn new(journal: Vec<Entry>) -> Self {
        let suspects = journal.iter().filter(|entry| !entry.is_accepted && !entry.may_be_skipped);
        let suspects = suspects.filter_map(|it| Some((it.id.clone(), it.suspect_ms?))).collect();
        let (mut groups, mut waiting) = (HashMap::<_, Group>::new(), Vec::new());
        for (is_passed, entry) in passed_failures(&journal).into_iter().zip(journal) {
            let Entry { id, identity, state, has_diverged, may_be_skipped, is_accepted, .. } =
                entry;
            let group = groups.entry(identity).or_default();
            let is_awaited = !may_be_skipped
                && !is_accepted
                && (state == State::Started || (state == State::Waiting && !has_diverged));
            let counted = Counted { id, is_awaited, has_failed: is_passed, was_given_back: false };
            group.retry = None;
            match state {
                State::Started if may_be_skipped => group.retry = Some(Retry::Allowed),
                State::Started | State::Waiting => {
                    group.unclear += std::mem::take(&mut group.skipped);
                    if state == State::Started {
                        group.unmatched.push_back(counted);
                    } else {
                        waiting.push((identity, counted));
                    }
                }
                State::Refused if is_passed => group.unmatched.push_back(counted),
                State::Refused | State::Stopped | State::Expired => {
                    let is_awaited = state == State::Expired && !may_be_skipped;
                    let retry = if is_awaited { Retry::Awaited } else { Retry::Allowed };
                    group.retry = (!has_diverged).then_some(retry);
                    group.skipped += 1;
                }
            }
        }
        // They come last, so that a write which has run is never taken for one still to run.
        for (identity, write) in waiting {
            groups.entry(identity).or_default().unmatched.push_back(write);
        }
        let awaited = groups.values().map(|group| {
            let counted = group.unmatched.iter().filter(|write| write.is_awaited).count();
            counted + usize::from(group.retry == Some(Retry::Awaited))
        });
        Self { awaited: awaited.sum(), groups, stopped: None, suspects, has_strayed: false }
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
        let Some(group) = self.groups.get_mut(&identity) else {
            return if has_caught_up { Step::New } else { Step::Diverged };
        };
        if let Some(id) = key.and_then(|key| group.by_key.get(key)) {
            return Step::Earlier(id.clone());
        }
        while let Some(Counted { id, is_awaited, has_failed, .. }) = group.unmatched.pop_front() {
            match key {
                // No later write has had an effect, so it may succeed this time.
                _ if has_failed && has_caught_up => continue,
                _ if has_failed => return Step::Failure(id),
                Some(key) => drop(group.by_key.insert(key.to_owned(), id.clone())),
                None => group.last_without_key = Some((id.clone(), now)),
            }
            self.suspects.remove(&id);
            self.awaited -= usize::from(is_awaited);
            return Step::Earlier(id);
        }
        if let (None, Some((id, at))) = (key, &group.last_without_key)
            && now.duration_since(*at) < window
        {
            return Step::Repeat(id.clone());
        }
        if group.unclear > 0 {
            group.unclear -= 1;
            return Step::Diverged;
        }
        let retry = group.retry.take();
        self.awaited -= usize::from(retry == Some(Retry::Awaited));
        if has_caught_up || retry.is_some() { Step::New } else { Step::Diverged }
    }

    /// Lets the next equal write stand for an intent that has not given this one an answer.
    pub(crate) fn give_back(&mut self, identity: Digest, id: &str) {
        let group = self.groups.entry(identity).or_default();
        group.by_key.retain(|_, matched| matched != id);
        group.last_without_key.take_if(|(matched, _)| matched == id);
        if group.unmatched.iter().all(|other| other.id != id) {
            let id = id.to_owned();
            group.unmatched.push_front(Counted {
                id,
                is_awaited: false,
                has_failed: false,
                was_given_back: true,
            });
        }
    }

    /// Forgets an intent that has ended without effect, so that a retry is a new write.
    pub(crate) fn forget(&mut self, identity: Digest, id: &str) {
        let group = self.groups.entry(identity).or_default();
        group.last_without_key.take_if(|(matched, _)| matched == id);
    }

    /// The earlier writes that have started or still can, and that no write has stood for.
    pub(super) fn not_repeated(&self) -> Vec<String> {
        let unmatched = self.groups.values().flat_map(|group| &group.unmatched);
        let earlier = unmatched.filter(|write| !write.has_failed && !write.was_given_back);
        earlier.map(|write| write.id.clone()).collect()
    }

    /// Whether the script may make a new write. It may not while it leaves out a possible clean-up.
    pub(crate) fn admit_new_write(&mut self) -> bool {
        self.has_strayed |= !self.suspects.is_empty();
        !self.has_strayed
    }

    /// The time of the first possible clean-up that the script has gone past.
    pub(super) fn left_out_from_ms(&self, has_reached_its_end: bool) -> Option<i64> {
        self.suspects.values().copied().min().filter(|_| self.has_strayed || has_reached_its_end)
    }

    /// Why it refuses all writes, if it does.
    pub(super) fn why_stopped(&self) -> Option<String> {
        self.stopped.clone()
    }

    /// Refuses all further writes.
    pub(crate) fn stop(&mut self, why: &str) {
        self.stopped.get_or_insert_with(|| why.to_owned());
    }
}

/// For each write, whether it failed and the script went on to another one, perhaps after retries
/// that failed too. Accepted writes have replaced none, so they do not count.
fn passed_failures(journal: &[Entry]) -> Vec<bool> {
    let (mut passed, mut next) = (vec![false; journal.len()], None::<usize>);
    for (at, entry) in journal.iter().enumerate().rev().filter(|(_, entry)| !entry.is_accepted) {
        let went_on = |next: usize| journal[next].identity != entry.identity || passed[next];
        passed[at] = entry.state == State::Refused && next.is_some_and(went_on);
        next = Some(at);
    }
    passed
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
            is_accepted: false,
            suspect_ms: None,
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
        let cases: [(&[_], _, _); 14] = [
            (&[("a", Started), ("a", Started), ("b", Waiting)], "a1 a2 b3 a4", "0 1 2 New"),
            (&[("a", Started), ("a", Started)], "a1 a1 a2",    "0 0 1"),
            (&[("a", Started), ("b", Started)], "b1 a2 c3",    "1 0 New"),
            (&[("a", Started), ("b", Waiting)], "c1 a2 a3 b4", "Diverged 0 Diverged 1"),
            (&[("a", Waiting), ("a", Started)], "a1 a2",       "1 0"),
            (&[("a", Started)],                 "a a",         "0 Repeat(0)"),
            (&[("a", Refused), ("b", Waiting)], "a1 b2 a3",    "Failure(0) 1 New"),
            (&[("a", Refused), ("a", Started)], "a1 a2 a3",    "1 Diverged New"),
            (&[("a", Refused), ("b", Started), ("a", Started)], "a1 b2 a1", "Failure(0) 1 2"),
            (&[("a", Stopped), ("b", Started), ("a", Started)], "a1 b2 a3", "2 1 Diverged"),
            (&[("a", Refused), ("a", Refused), ("b", Started)], "a a b", "Failure(0) Failure(1) 2"),
            (&[("a", Started), ("b", Refused)], "a1 b2",       "0 New"),
            (&[("a", Started), ("b", Stopped)], "a1 c2",       "0 New"),
            (&[("b", Expired)],                 "a1 b2 c3",    "Diverged New New"),
        ];
        for (journal, writes, expected) in cases {
            assert_eq!(resumed(journal, writes), expected, "{journal:?}");
        }
    }
}

//! The keys of one log, each with the range of heads that it signs, as a text for verifiers. Where
//! a log continues the tree of an earlier one, the keys of that one come first.
//!
//! ```text
//! quorum-gate-keys/1
//! key 3 118 quorum-gate/5f0c…+1a2b3c4d+AR…     signs heads of more than 3 leaves, of at most 118
//! key 118 - quorum-gate/5f0c…+5e6f7a8b+AR…     still valid
//! ```
//! Invariant: a list of keys has one canonical form, so that any addition is detected.

use alloc::string::ToString as _;
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use crate::keys::VerifierKey;
use crate::note::Note;

const HEAD: &str = "quorum-gate-keys/1";
/// Marks a key that is still valid.
const NO_END: &str = "-";

/// A key, and which heads it signs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogKey {
    /// Its name is that of its log.
    pub key: VerifierKey,
    /// The leaf that introduced it: it may sign only heads that cover this leaf.
    pub since: u64,
    /// The leaf that ended it, if one did: it may sign no head that covers this leaf.
    pub until: Option<u64>,
}

impl LogKey {
    /// Whether this key may sign a head of this size.
    #[must_use]
    pub fn signs(&self, size: u64) -> bool {
        size > self.since && self.until.is_none_or(|until| size <= until)
    }
}

/// All keys of one log, and of those whose tree it continues, in the order of the leaves that
/// introduced them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogKeys(Vec<LogKey>);

/// What is wrong with a text that should be a list of keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is invalid in a list of keys, as `qgate audit keys --out` writes it")]
pub struct LogKeysError {
    /// Its number, from 1.
    pub line: usize,
}

impl LogKeys {
    /// Accepts keys that are in order, at least one; those of an earlier log have ended.
    #[must_use]
    pub fn new(keys: Vec<LogKey>) -> Option<Self> {
        let in_order = keys.is_sorted_by(follows);
        let all_end_later = keys.iter().all(ends_later);
        (!keys.is_empty() && in_order && all_end_later).then_some(Self(keys))
    }

    /// The log that the last of them signs for.
    #[must_use]
    pub fn origin(&self) -> &str {
        self.0.last().map_or("", |last| last.key.name.as_str())
    }

    /// How many leaves of an earlier log the last one continues; `None` if it continues none.
    #[must_use]
    pub fn kept_of(&self, origin: &str) -> Option<u64> {
        let earlier = self.0.iter().filter(|one| one.key.name == origin);
        earlier.filter(|one| one.key.name != self.origin()).filter_map(|one| one.until).max()
    }

    /// The key that has signed a note, whether or not it may sign this head. `None` if none has, or
    /// if a signature in the name of one of them is invalid.
    #[must_use]
    pub fn signer(&self, note: &Note) -> Option<&LogKey> {
        let mut named = self.0.iter().filter(|own| own.key.is_named_by(note));
        let first = named.next()?;
        let all_hold = first.key.has_signed(note) && named.all(|own| own.key.has_signed(note));
        all_hold.then_some(first)
    }
}

fn follows(one: &LogKey, next: &LogKey) -> bool {
    let has_ended = one.until.is_some_and(|until| until <= next.since);
    one.since < next.since && (one.key.name == next.key.name || has_ended)
}

fn ends_later(key: &LogKey) -> bool {
    key.until.is_none_or(|until| until > key.since)
}

impl fmt::Display for LogKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, since, until } = self;
        match until {
            Some(until) => write!(f, "key {since} {until} {key}"),
            None => write!(f, "key {since} {NO_END} {key}"),
        }
    }
}

impl fmt::Display for LogKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{HEAD}")?;
        self.0.iter().try_for_each(|key| writeln!(f, "{key}"))
    }
}

impl FromStr for LogKeys {
    type Err = LogKeysError;

    fn from_str(text: &str) -> Result<Self, LogKeysError> {
        let mut keys: Vec<LogKey> = Vec::new();
        let mut last = 0;
        for (line, with_end) in (1..).zip(text.split_inclusive('\n')) {
            last = line;
            let wrong = LogKeysError { line };
            let words = with_end.strip_suffix('\n').ok_or(wrong)?;
            if line == 1 {
                if words != HEAD {
                    return Err(wrong);
                }
                continue;
            }
            let key = read_line(words).ok_or(wrong)?;
            if keys.last().is_some_and(|before| !follows(before, &key)) {
                return Err(wrong);
            }
            keys.push(key);
        }
        Self::new(keys).ok_or(LogKeysError { line: last + 1 })
    }
}

fn read_line(words: &str) -> Option<LogKey> {
    let (since, rest) = words.strip_prefix("key ")?.split_once(' ')?;
    let (until, key) = rest.split_once(' ')?;
    let until = if until == NO_END { None } else { Some(until.parse().ok()?) };
    let key = LogKey { key: key.parse().ok()?, since: since.parse().ok()?, until };
    // Numbers have other encodings too; only the printed one is accepted.
    (ends_later(&key) && key.to_string() == words).then_some(key)
}

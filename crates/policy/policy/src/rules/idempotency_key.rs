//! `idempotency_key: {window_seconds, key | keys, per_record, normalize}`: one intent per key and
//! window.
//!
//! The fingerprint covers namespace, gate, resource and the key's values; neither agent nor trigger
//! is in it. `text/key.rs` says which spellings are one value. Where earlier builds had another
//! form of a value, the key has a fingerprint of each, so that builds find each other's windows.
//! A value that is absent or blank is missing, and missing holds. With `per_record` every record
//! has its key: one duplicate refuses the whole intent, and one key twice in a payload holds.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::result::RuleResult;
use minicbor::{Decode, Encode};
use types::limits::HITS_MAX;
use types::{Hit, Outcome};

use crate::facts::KeyFact;
use crate::judge::{Evaluation, LedgerView, RulePlace, WindowToOpen};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct IdempotencyKey {
    /// How long a key blocks a second intent, in milliseconds.
    #[n(0)]
    pub window_ms: u64,
    /// Dot paths into the payload (or the record), else metadata.
    #[n(1)]
    pub keys: Vec<String>,
    /// One key per record instead of one per intent.
    #[n(2)]
    pub per_record: bool,
    /// What else counts as the same value.
    #[cbor(n(3), skip_if = "Vec::is_empty")]
    pub normalize: Vec<Normalize>,
}

/// A difference between two values that a rule ignores on request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Normalize {
    /// Each run of whitespace inside a text counts as one space.
    #[n(0)]
    Trim,
    /// Case is ignored.
    #[n(1)]
    Case,
    /// An e-mail address counts without its display name.
    #[n(2)]
    Email,
    /// A phone number counts by its digits, with or without an international call prefix.
    #[n(3)]
    Phone,
    /// A text with digits counts by these alone.
    #[n(4)]
    Digits,
}

impl IdempotencyKey {
    /// The rule's key in a document.
    pub const KEY: &'static str = "idempotency_key";

    /// How its message about a duplicate begins.
    #[must_use]
    pub fn message_start(&self) -> String {
        format!("Duplicate intent: {} ", self.keys.join(", "))
    }

    pub(super) fn judge<W: LedgerView>(
        &self,
        evaluation: &mut Evaluation<'_, W>,
        rule_place: RulePlace<'_>,
        keys: &[KeyFact],
        missing: Option<&str>,
    ) -> Result<Option<RuleResult>, W::Error> {
        let mut taken = Vec::new();
        for key in keys {
            if let Some(open) = evaluation.world.window(&key.fingerprint)? {
                if taken.is_empty() {
                    evaluation.duplicate(rule_place, Self::KEY, open, key.fingerprint);
                }
                taken.push((key, open));
            }
            evaluation
                .open(WindowToOpen { fingerprint: key.fingerprint, window_ms: self.window_ms });
        }
        if let Some((key, open)) = taken.first() {
            let message = format!(
                "{}{} was already used by {} inside {} seconds",
                self.message_start(),
                key.shown,
                open.first,
                self.window_ms / 1_000
            );
            let hits = taken.iter().map(|(key, _)| *key);
            return Ok(Some(Self::naming(Outcome::Duplicate, message, hits, taken.len())));
        }
        let repeated = repeated(keys);
        if let Some(key) = repeated.first() {
            let names = self.keys.join(", ");
            let message = format!("{names} {} occurs more than once in the payload", key.shown);
            let hits = repeated.iter().copied();
            return Ok(Some(Self::naming(Outcome::Hold, message, hits, repeated.len())));
        }
        Ok(missing.map(|message| RuleResult::new(Outcome::Hold, message.into())))
    }

    fn naming<'k>(
        outcome: Outcome,
        message: String,
        keys: impl Iterator<Item = &'k KeyFact>,
        total: usize,
    ) -> RuleResult {
        let hits = keys
            .take(HITS_MAX)
            .map(|key| Hit { path: key.path.clone(), excerpt: key.shown.clone() })
            .collect();
        RuleResult { outcome, message, hits, total: total as u64 }
    }
}

/// The keys that an earlier record of the same payload has already.
fn repeated(keys: &[KeyFact]) -> Vec<&KeyFact> {
    if keys.len() < 2 {
        return Vec::new();
    }
    let mut order: Vec<usize> = (0..keys.len()).collect();
    order.sort_by_key(|index| (keys[*index].fingerprint, *index));
    let same = |pair: &&[usize]| keys[pair[0]].fingerprint == keys[pair[1]].fingerprint;
    let mut again: Vec<usize> = order.windows(2).filter(same).map(|pair| pair[1]).collect();
    again.sort_unstable();
    again.into_iter().map(|index| &keys[index]).collect()
}

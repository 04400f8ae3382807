//! Finds the lines of a batch that an earlier release of `qgate` sent with keys by line number.
//!
//! Lines may have been added, removed or moved since, so they are matched by content, and before
//! any of them is submitted. The ledger still decides: it gets the keys of each line's former
//! number, and replays or refuses the line.
//! Invariant: no line is new while it could be a changed form of one that was sent before.

use std::collections::BTreeSet;

use gate::{Gate, GateError};
use ledger::query;
use types::limits::INTENT_BATCH_LINES_MAX;
use types::{Digest, NamespaceId};

use crate::request::body::JsonBody;
use crate::request::submit_keys::{KeySettings, SubmitKeys};

/// The number under which each line of a batch may have been sent before.
#[derive(Default)]
pub(super) struct FormerNumbers {
    /// The lines that the ledger remembers, each with its number and the digest of its body.
    sent: BTreeSet<(usize, Digest)>,
    /// For each line of this batch, the number of the one that it repeats.
    repeated: Vec<Option<usize>>,
    /// The number of a line that was changed or removed.
    missing: Option<usize>,
}

/// The digests under which the ledger may know the body of a line.
type Bodies = [Option<Digest>; 2];

impl FormerNumbers {
    /// Compares the lines with this node's state. An unreadable line is `None`.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub(super) fn find(
        gate: &Gate,
        namespace: NamespaceId,
        settings: &KeySettings,
        lines: impl Iterator<Item = Option<JsonBody>>,
    ) -> Result<Self, GateError> {
        let sent = sent_lines(gate, namespace, settings)?;
        if sent.is_empty() {
            return Ok(Self::default());
        }
        let keys = lines.map(|line| settings.take_keys(&mut line?, None).ok());
        let bodies = keys.map(|keys| bodies(gate, namespace, &keys.unwrap_or_default()));
        Ok(Self::matching(sent, &bodies.collect::<Result<Vec<_>, _>>()?))
    }

    /// The former number of the line that has this number now, counted from 1.
    pub(super) fn of_line(&self, number: usize) -> Option<usize> {
        let repeated = self.repeated.get(number - 1).copied().flatten();
        // The first request may still be under way, so a line keeps a number that is not in use.
        let unused = || self.sent.iter().all(|(other, _)| *other != number).then_some(number);
        // The missing line has another body, so the ledger refuses what would otherwise be new.
        repeated.or(self.missing).or_else(unused)
    }

    /// Whether new lines are refused because an earlier one was changed or removed.
    pub(super) fn refuses_new_lines(&self) -> bool {
        self.missing.is_some()
    }

    fn matching(sent: BTreeSet<(usize, Digest)>, lines: &[Bodies]) -> Self {
        let mut left: Vec<_> = sent.iter().copied().collect();
        let mut repeated = vec![None; lines.len()];
        // Of equal lines, those that have not moved come first.
        for may_have_moved in [false, true] {
            for ((number, bodies), repeated) in (1..).zip(lines).zip(&mut repeated) {
                let is_repeated = |(former, body): &(usize, Digest)| {
                    (may_have_moved || *former == number) && bodies.contains(&Some(*body))
                };
                if repeated.is_none() {
                    *repeated = left.iter().position(is_repeated).map(|at| left.remove(at).0);
                }
            }
        }
        // A key beyond the end of the batch may be that of an unrelated request, like `order-17`.
        let missing = left.first().map(|(number, _)| *number).filter(|it| *it <= lines.len());
        Self { sent, repeated, missing }
    }
}

/// Looks at every possible number, because a line that was refused has left a gap.
fn sent_lines(
    gate: &Gate,
    namespace: NamespaceId,
    settings: &KeySettings,
) -> Result<BTreeSet<(usize, Digest)>, GateError> {
    let (now, mut sent) = (gate.now(), BTreeSet::new());
    gate.look(|state, _| {
        for number in 1..=INTENT_BATCH_LINES_MAX {
            for key in settings.numbered_keys(number) {
                let body = query::request_body(state, now, namespace, &key)?;
                sent.extend(body.map(|body| (number, body)));
            }
        }
        Ok(())
    })?;
    Ok(sent)
}

/// A line that is known under its own key has none, since it is no repeat of a numbered one.
fn bodies(gate: &Gate, namespace: NamespaceId, keys: &SubmitKeys) -> Result<Bodies, GateError> {
    let Some(key) = &keys.request_key else { return Ok([None; 2]) };
    let identity = Some(&keys.identity);
    let (is_known, _) =
        gate.look(|state, _| Ok(query::knows_request(state, namespace, key, identity)?))?;
    Ok(if is_known { [None; 2] } else { [Some(key.body), keys.body_as_sent] })
}

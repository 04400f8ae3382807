//! The step limit, which bounds both the time and the memory of an evaluation.
//!
//! Invariant: work is charged before it is done, and steps that ran out stay used up.

use crate::error::{EvalError, Outcome};
use crate::limits::BYTES_PER_STEP;
use crate::reads::Reads;

/// What an operation costs that allocates several times: long arithmetic, parsing, calendars.
pub(crate) const SLOW_STEPS: usize = 32;

/// A budget of steps. Several evaluations may share one.
#[derive(Clone, Debug)]
pub struct Steps {
    limit: u64,
    remaining: u64,
    /// While this is set, evaluations add the JSON that they read to it.
    pub reads: Option<Reads>,
}

impl Steps {
    /// A budget of `limit` steps.
    pub fn new(limit: u64) -> Self {
        Steps { limit, remaining: limit, reads: None }
    }

    /// The steps used so far.
    pub fn used(&self) -> u64 {
        self.limit - self.remaining
    }

    #[inline]
    pub(crate) fn charge(&mut self, steps: usize) -> Outcome<()> {
        let remaining = self.remaining.checked_sub(steps as u64);
        self.remaining = remaining.unwrap_or(0);
        remaining.map(drop).ok_or_else(|| EvalError::step_limit(self.limit))
    }

    #[inline]
    pub(crate) fn charge_bytes(&mut self, bytes: usize) -> Outcome<()> {
        self.charge(bytes / BYTES_PER_STEP)
    }
}

/// How many comparisons a binary search among `count` items takes at most.
pub(crate) fn search_depth(count: usize) -> usize {
    (usize::BITS - count.leading_zeros()) as usize
}

//! The limits on the time and the memory of an evaluation.
//!
//! Invariant: work is charged before it is done, and steps that ran out stay used up.

use crate::error::{EvalError, Outcome};
use crate::limits::{BYTES_PER_STEP, MEMORY_BYTES_BASE, MEMORY_BYTES_PER_INPUT_BYTE};
use crate::reads::Reads;

/// What an operation costs that allocates several times: long arithmetic, parsing, calendars.
pub(crate) const SLOW_STEPS: usize = 32;

/// What an allocation takes besides its contents: reference counts and padding.
pub(crate) const ALLOCATION_BYTES: usize = 24;

/// What evaluations may use. A plain number of steps converts to the limits for a small input.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The steps of all evaluations together.
    pub steps: u64,
    /// The size of the input, with which the memory of each evaluation grows.
    pub input_bytes: u64,
}

impl From<u64> for Limits {
    fn from(steps: u64) -> Self {
        Limits { steps, input_bytes: 0 }
    }
}

/// A budget of steps, which several evaluations may share, and of memory for each of them.
#[derive(Clone, Debug)]
pub struct Steps {
    limit: u64,
    remaining: u64,
    memory_bytes_max: usize,
    allocated_bytes: usize,
    /// While this is set, evaluations add the JSON that they read to it.
    pub reads: Option<Reads>,
}

impl Steps {
    /// An unused budget.
    pub fn new(limits: impl Into<Limits>) -> Self {
        let Limits { steps, input_bytes } = limits.into();
        let memory_bytes_max = usize::try_from(input_bytes)
            .unwrap_or(usize::MAX)
            .saturating_mul(MEMORY_BYTES_PER_INPUT_BYTE)
            .saturating_add(MEMORY_BYTES_BASE);
        Steps { limit: steps, remaining: steps, memory_bytes_max, allocated_bytes: 0, reads: None }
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

    /// Charges for memory that is about to be used.
    #[inline]
    pub(crate) fn allocate(&mut self, bytes: usize) -> Outcome<()> {
        self.allocated_bytes = self.allocated_bytes.saturating_add(bytes);
        if self.allocated_bytes > self.memory_bytes_max {
            return Err(EvalError::memory_limit(self.memory_bytes_max));
        }
        Ok(())
    }

    /// Charges for a new string of this length.
    pub(crate) fn allocate_text(&mut self, bytes: usize) -> Outcome<()> {
        self.allocate(bytes.saturating_add(ALLOCATION_BYTES))
    }

    pub(crate) fn allocated_bytes(&self) -> usize {
        self.allocated_bytes
    }

    /// Notes that no more than `bytes` are still in use.
    #[inline]
    pub(crate) fn release_to(&mut self, bytes: usize) {
        self.allocated_bytes = self.allocated_bytes.min(bytes);
    }
}

/// How many comparisons a binary search among `count` items takes at most.
pub(crate) fn search_depth(count: usize) -> usize {
    (usize::BITS - count.leading_zeros()) as usize
}

//! The guarantees by their numbers in the manual, and their violations.

use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Guarantee {
    FailsClosed = 1,
    Blocks = 2,
    Quorum = 3,
    WhatWasShown = 4,
    StandingLimits = 5,
    FreshLookups = 6,
    Budgets = 7,
    Order = 8,
    Duplicates = 9,
    Once = 10,
    Stops = 11,
    NoNeedlessHold = 12,
    /// It stands for the audit log, and for what the recovery guide promises after a restore.
    /// Fault injection checks what it says about crashes.
    Durability = 13,
    Erasure = 14,
    Undo = 15,
    Liveness = 16,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Violation {
    guarantee: Guarantee,
    pub(crate) what: &'static str,
}

impl Violation {
    pub(crate) const AUDIT_LOG: Self =
        Self { guarantee: Guarantee::Durability, what: "qgate-verify refuses the audit log" };

    pub(crate) fn unless_live(is_stuck: bool, what: &'static str) -> Check {
        Guarantee::Liveness.forbids(is_stuck, what)
    }
}

pub(super) type Check = Result<(), Violation>;

impl Guarantee {
    pub(super) fn forbids(self, has_happened: bool, what: &'static str) -> Check {
        if has_happened { Err(Violation { guarantee: self, what }) } else { Ok(()) }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "guarantee {} is violated: {}", self.guarantee as u8, self.what)
    }
}

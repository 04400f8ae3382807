//! `hold_during: {days, from, to, timezone}`, or a list of them: weekly periods in which a person
//! decides.
//!
//! Invariant: an instant is in a period exactly if the zone's wall clock shows a time of it. So an
//! hour that daylight saving repeats is held twice, and one that it skips is not held.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct HoldDuring {
    /// In the document's order; the first that applies is reported.
    #[n(0)]
    pub periods: Vec<Period>,
}

/// A time of day on some days of the week.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Period {
    /// The days on which it starts, one bit each; Monday is the lowest.
    #[n(0)]
    pub days: u8,
    /// Its first minute, counted from midnight.
    #[n(1)]
    pub from_minute: u16,
    /// The first minute after it; on the next day if it is less than `from_minute`.
    #[n(2)]
    pub to_minute: u16,
    /// A name of the IANA database.
    #[n(3)]
    pub timezone: String,
}

impl HoldDuring {
    /// The rule's key in a document.
    pub const KEY: &'static str = "hold_during";
}

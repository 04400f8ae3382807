//! Events of freezes.

use alloc::boxed::Box;

use types::Salt;

use crate::event::parts::FreezeEnd;
use crate::rows::freeze::FreezeRow;

/// What happens to a freeze.
#[derive(Debug, Clone, PartialEq)]
pub enum FreezeEvent {
    /// From now on nothing that it covers is claimed.
    Frozen {
        /// The freeze.
        row: Box<FreezeRow>,
        /// Of the commitment to its reason.
        salt: Salt,
    },
    /// The executor starts nothing any more that it covers.
    FreezeSettled {
        /// The freeze, with the calls that were in flight.
        row: Box<FreezeRow>,
    },
    /// A person voted to end a freeze, and more votes are needed.
    UnfreezeVoted {
        /// The freeze, with the vote.
        row: Box<FreezeRow>,
        /// Who, and why.
        by: Box<FreezeEnd>,
    },
    /// A freeze ended.
    Unfrozen {
        /// The freeze as it was.
        row: Box<FreezeRow>,
        /// By whose last vote; `None` for time.
        by: Option<Box<FreezeEnd>>,
    },
}

//! Events of approval links.

use alloc::boxed::Box;
use alloc::string::String;

use crate::rows::link::LinkRow;

/// What happens to an approval link.
#[derive(Debug, Clone, PartialEq)]
pub enum LinkEvent {
    /// An approval link was issued.
    LinkIssued {
        /// The link.
        row: Box<LinkRow>,
        /// The reviewer's name.
        name: String,
    },
    /// A decision came through an approval link.
    LinkUsed {
        /// The link, used up.
        row: Box<LinkRow>,
        /// The decision was a rejection.
        rejected: bool,
    },
}

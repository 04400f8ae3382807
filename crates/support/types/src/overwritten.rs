//! The values that a SQL statement would overwrite, as its preview counts them for the rules.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// A column, or a member of a JSON column, in which a statement replaces a value, or may do so.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct OverwrittenField {
    /// The name of the column, followed by the keys that lead to a nested value.
    #[n(0)]
    pub path: Vec<String>,
    /// `None` if the preview cannot compare its old values with the new ones.
    #[n(1)]
    pub changes: Option<ValueChanges>,
    /// Whether it is a JSON column that the preview has not looked into, and so may have a member
    /// of any name.
    #[n(2)]
    pub may_have_members: bool,
}

/// What happens to the values of one field, in all the rows of a statement.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub struct ValueChanges {
    /// The values that become null or blank.
    #[n(0)]
    pub cleared: u64,
    /// The values that become an empty list.
    #[n(1)]
    pub emptied_lists: u64,
    /// Whether an old or a new value is a number, and not only a text with digits.
    #[n(2)]
    pub has_numbers: bool,
    /// The largest change of a number, rounded up. It is `u64::MAX` for a change that has no
    /// percentage, such as from zero, or from or to something that is not a number.
    #[n(3)]
    pub largest_change_percent: u64,
}

//! Which parts of some JSON an evaluation has read.

use std::collections::HashSet;

use serde_json::Value as Json;

/// The fields and items that evaluations have read. They are known by their addresses, so the JSON
/// must stay in place until the last question about it.
#[derive(Clone, Debug, Default)]
pub struct Reads {
    addresses: HashSet<usize>,
    /// Whether `||`, `&&`, `exists` and `all` go on after the term that decides them.
    pub is_exhaustive: bool,
}

impl Reads {
    /// Whether this very value was read. An equal value in another place does not count.
    pub fn contains(&self, value: &Json) -> bool {
        self.addresses.contains(&std::ptr::from_ref(value).addr())
    }

    /// Adds a value, and returns whether it is new.
    pub fn insert(&mut self, value: &Json) -> bool {
        self.addresses.insert(std::ptr::from_ref(value).addr())
    }
}

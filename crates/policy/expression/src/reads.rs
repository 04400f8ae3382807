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

    /// Removes a value and all of its parts. Do this before it is dropped, or another value that
    /// gets one of its addresses would count as read.
    pub fn forget(&mut self, value: &Json) {
        if self.addresses.is_empty() {
            return;
        }
        self.addresses.remove(&std::ptr::from_ref(value).addr());
        match value {
            Json::Array(items) => items.iter().for_each(|item| self.forget(item)),
            Json::Object(members) => members.values().for_each(|member| self.forget(member)),
            _ => {}
        }
    }
}

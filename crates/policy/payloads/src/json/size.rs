//! The sizes of JSON values, by which work on them is bounded.

use serde_json::{Map, Value};

/// The memory of a value in a list, and that of a member with its name and hash. They are written
/// out so that every platform makes the same decisions.
const ITEM_BYTES: usize = 72;
const MEMBER_BYTES: usize = 104;
/// Below this much memory, spare capacity in a copy costs less than hashing its names again.
const EXACT_COPY_BYTES_MIN: usize = 1024 * 1024;

/// The size of a value and all that is in it.
#[derive(Default, Clone, Copy)]
pub struct Size {
    /// How many values it has, at any depth.
    pub values: usize,
    /// The members of its objects.
    pub members: usize,
    /// Its length as compact JSON, without escapes.
    pub bytes: usize,
    /// The length of the dot paths of all members.
    pub path_bytes: usize,
    /// An estimate of its allocations, if they have no spare capacity.
    pub(crate) memory: usize,
}

impl Size {
    /// Measures a value.
    pub fn new(value: &Value) -> Self {
        let own = |bytes, memory| Self { values: 1, bytes, memory, ..Self::default() };
        match value {
            Value::Null | Value::Bool(_) => own(4, 0),
            Value::Number(number) => own(number.as_str().len(), block(number.as_str().len())),
            Value::String(text) => own(text.len() + 2, block(text.len())),
            Value::Array(items) => {
                let list = own(items.len().max(1) + 1, block(items.len() * ITEM_BYTES));
                items.iter().map(Self::new).fold(list, Self::plus)
            }
            Value::Object(members) if members.is_empty() => own(2, 0),
            Value::Object(members) => {
                let slots = (members.len() * 8 / 7 + 1).next_power_of_two().max(4);
                let memory = block(members.len() * MEMBER_BYTES) + block(slots * 9 + 16);
                members.iter().map(Self::from_member).fold(own(1, memory), Self::plus)
            }
        }
    }

    fn from_member((name, value): (&String, &Value)) -> Self {
        let size = Self::new(value);
        Self {
            values: size.values,
            members: size.members + 1,
            bytes: size.bytes + name.len() + 4,
            path_bytes: size.path_bytes + (name.len() + 1) * (size.members + 1),
            memory: size.memory + block(name.len()),
        }
    }

    fn plus(self, other: Self) -> Self {
        Self {
            values: self.values + other.values,
            members: self.members + other.members,
            bytes: self.bytes + other.bytes,
            path_bytes: self.path_bytes + other.path_bytes,
            memory: self.memory + other.memory,
        }
    }

    /// Copies the value that has this size. `clone` gives an object up to three times its room.
    pub(crate) fn copy(self, value: &Value) -> Value {
        if self.memory < EXACT_COPY_BYTES_MIN { value.clone() } else { exact_copy(value) }
    }
}

/// What the allocator takes for a request: it has four sizes between two powers of two.
fn block(bytes: usize) -> usize {
    bytes.next_multiple_of((bytes.next_power_of_two() / 8).clamp(8, 4096))
}

fn exact_copy(value: &Value) -> Value {
    match value {
        Value::Array(items) => items.iter().map(exact_copy).collect(),
        Value::Object(members) => {
            let mut copy = Map::with_capacity(members.len());
            for (name, member) in members {
                copy.insert(name.clone(), exact_copy(member));
            }
            Value::Object(copy)
        }
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn size_counts_values_members_and_paths() {
        let value = json!({ "ab": { "c": [1, "two", null], "d": {} }, "e": [] });
        let size = Size::new(&value);
        assert_eq!((size.values, size.members, size.bytes), (8, 4, value.to_string().len()));
        assert_eq!(size.path_bytes, "ab.ab.c.ab.d.e.".len());
        assert_eq!(exact_copy(&value).to_string(), value.to_string());
    }
}

//! One budget of values and bytes for everything that is parsed out of a payload's texts.
//!
//! Invariant: work is charged before it is done, so memory stays in proportion to the payload.

use serde_json::Value;

use crate::json::Size;

/// The values and bytes that any payload may yield.
const VALUES_BASE: usize = 180_000;
const BYTES_BASE: usize = 4 * 1024 * 1024;
/// Each text that was sent adds one value for this many of its bytes.
const BYTES_PER_VALUE: usize = 24;
/// Each byte of text that was sent may be copied this many times.
const COPIES_MAX: usize = 5;
/// An object or a list takes as much memory as this many plain values.
const CONTAINER_VALUES: usize = 3;
/// The memory that a payload, its copy and the values in its texts may take together.
const MEMORY_BASE: usize = 32 * 1024 * 1024;
const MEMORY_PER_BYTE: usize = 12;
const MEMORY_PER_VALUE: usize = 160;

/// What is left to spend.
pub(crate) struct Budget {
    values: usize,
    bytes: usize,
    memory: usize,
}

impl Default for Budget {
    fn default() -> Self {
        Self { values: VALUES_BASE, bytes: BYTES_BASE, memory: usize::MAX }
    }
}

impl Budget {
    /// What is left after a payload of this size is copied; `None` if there is no room for that.
    pub(super) fn after_copy(size: Size) -> Option<Self> {
        let memory = (MEMORY_BASE + MEMORY_PER_BYTE * size.bytes).checked_sub(2 * size.memory)?;
        Some(Self { memory, ..Self::default() })
    }

    /// Adds the share of a text that was sent.
    pub(super) fn grant(&mut self, text: &str) -> &Self {
        self.values += text.len() / BYTES_PER_VALUE;
        self.bytes += text.len() * COPIES_MAX;
        self
    }

    /// Whether there is enough left to parse a text in any format.
    pub(super) fn covers(&self, text: &str) -> bool {
        let values = |byte: u8| match byte {
            b'{' | b'[' | b'(' => CONTAINER_VALUES,
            b',' | b';' | b'|' | b'\t' | b'\n' | b'\r' | b'&' | b'^' | b'~' | 0x01 | 0x1f => 1,
            _ => 0,
        };
        self.without(text.bytes().map(values).sum(), text.len()).is_some()
    }

    /// Spends values and bytes, or nothing if too little is left.
    pub(super) fn take(&mut self, values: usize, bytes: usize) -> bool {
        self.without(values, bytes).map(|left| *self = left).is_some()
    }

    fn without(&self, values: usize, bytes: usize) -> Option<Self> {
        let left = (self.values.checked_sub(values)?, self.bytes.checked_sub(bytes)?);
        let memory = self.memory.checked_sub(values * MEMORY_PER_VALUE + bytes)?;
        Some(Self { values: left.0, bytes: left.1, memory })
    }

    /// Spends what a parsed value takes.
    pub(super) fn take_value(&mut self, value: &Value) -> bool {
        match value {
            Value::String(text) => self.take(1, text.len()),
            Value::Array(items) => self.take(1, 0) && items.iter().all(|one| self.take_value(one)),
            Value::Object(members) => {
                self.take(CONTAINER_VALUES, members.keys().map(String::len).sum())
                    && members.values().all(|member| self.take_value(member))
            }
            _ => self.take(1, 0),
        }
    }
}

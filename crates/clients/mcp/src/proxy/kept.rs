//! Results that only the proxy keeps, because the gate may not store them: with `--keep outcome`,
//! or if they arrive late.

use std::collections::VecDeque;

use calls::json::Object;
use serde_json::Value;

use crate::limits::{KEPT_BYTES_MAX, WATCHED_MAX};

/// The newest results, each with its intent, oldest first.
#[derive(Default)]
pub(super) struct Kept {
    results: VecDeque<(String, String)>,
    bytes: usize,
}

impl Kept {
    pub(super) fn insert(&mut self, intent: &str, result: &Object) {
        let result = result.to_string();
        self.bytes += result.len();
        self.results.push_back((intent.to_owned(), result));
        while self.bytes > KEPT_BYTES_MAX || self.results.len() > WATCHED_MAX {
            self.bytes -= self.results.pop_front().map_or(0, |(_, oldest)| oldest.len());
        }
    }

    pub(super) fn get(&self, intent: &str) -> Option<Value> {
        let (_, result) = self.results.iter().rfind(|(id, _)| id == intent)?;
        serde_json::from_str(result).ok()
    }
}

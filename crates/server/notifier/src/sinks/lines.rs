//! The audit log as lines of JSON, each with its own position and hash.
//!
//! A part begins with the tree before it, so that a reader from there on can check all that
//! follows, and ends with the signed head if it reaches that. Invariant: each line has one text,
//! that of the JSON writer: `qgate-verify --stream` reads a line and prints the same.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use gate::SinkPart;
use ledger::query::StreamedLeaf;
use serde_json::{Value, json};
use types::{LogTime, TraceContext};

/// One line, without its end.
pub(super) struct Line {
    /// When it happened; absent for leaves that may not be read, and for heads.
    pub(super) at: Option<LogTime>,
    /// What happened, or `head` or `hash`.
    pub(super) kind: &'static str,
    pub(super) text: String,
    /// The span that submitted the intent, if the line is about one.
    pub(super) trace: Option<TraceContext>,
}

/// The lines of a part.
pub(super) fn of(part: &SinkPart) -> Vec<Line> {
    let begins = json!({ "size": part.size, "edge": BASE64_STANDARD.encode(&part.edge) });
    let mut lines = vec![head(&begins)];
    lines.extend(part.leaves.iter().map(of_leaf));
    if let Some(checkpoint) = &part.checkpoint {
        let size = part.size + part.leaves.len() as u64;
        lines.push(head(&json!({ "size": size, "checkpoint": checkpoint })));
    }
    lines
}

/// Lines as a file has them.
pub(super) fn text(lines: &[Line]) -> String {
    let bytes = lines.iter().map(|line| line.text.len() + 1).sum();
    let mut text = String::with_capacity(bytes);
    for line in lines {
        text.push_str(&line.text);
        text.push('\n');
    }
    text
}

fn head(value: &Value) -> Line {
    Line { at: None, kind: "head", text: value.to_string(), trace: None }
}

fn of_leaf(leaf: &StreamedLeaf) -> Line {
    let hash = BASE64_STANDARD.encode(leaf.hash);
    let Some(entry) = &leaf.entry else {
        let text = json!({ "sequence": leaf.sequence, "leaf_hash": hash }).to_string();
        return Line { at: None, kind: "hash", text, trace: None };
    };
    let mut row = audit_json::show(entry, &leaf.joined);
    row["leaf_hash"] = hash.into();
    let trace = leaf.joined.intent.as_ref().and_then(|intent| intent.trace);
    Line { at: Some(entry.leaf.time), kind: entry.leaf.body.kind(), text: row.to_string(), trace }
}

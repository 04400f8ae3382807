//! Notes on a tool's result, in a form that also reaches a model whose client prefers
//! `structuredContent` to `content`.
//!
//! Invariant: no note makes a result fail its tool's output schema. A client would replace that
//! result with an error of its own, and the model would then repeat the write.

use calls::json::{Object, Raw, raw};
use serde_json::value::RawValue;
use serde_json::{Value, json};

const STRUCTURED: &str = "structuredContent";
/// The member of `structuredContent` that has the notes.
const NOTE: &str = "quorum-gate/note";

const WRITTEN: &str = "The write was made, so do not repeat it. This is marked as an error only \
                       because the tool's output schema has no room for what follows.";

/// What a client may demand of the `structuredContent` of a success.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum OutputSchema {
    /// The tool's definition could not be read.
    #[default]
    Unknown,
    /// The tool has no output schema.
    Absent,
    /// The schema plainly admits a note as one more member.
    Open,
    /// The schema may forbid a note.
    Closed,
}

impl OutputSchema {
    /// Reads a tool's definition. Any keyword that is not known to be harmless closes the schema.
    pub(super) fn from_tool(tool: &Object) -> Self {
        if !tool.has("outputSchema") {
            return Self::Absent;
        }
        let admits_note = |(keyword, value): (&String, &Value)| match keyword.as_str() {
            "type" => value == "object",
            "properties" => value.get(NOTE).is_none(),
            "additionalProperties" => *value == true || *value == json!({}),
            "required" | "title" | "description" | "$schema" | "$defs" | "definitions" => true,
            _ => false,
        };
        match tool.get("outputSchema") {
            Some(Value::Object(schema)) if schema.iter().all(admits_note) => Self::Open,
            _ => Self::Closed,
        }
    }
}

/// Whether a result has only `content`, which every client passes on.
pub(super) fn is_unstructured(result: &Object) -> bool {
    result.has("content") && !result.has(STRUCTURED)
}

/// Adds notes to a result. A success becomes an error if the schema leaves no other way.
pub(super) fn with_notes(result: Object, notes: &[String], schema: OutputSchema) -> Object {
    let mut content: Vec<Raw> = result.get("content").unwrap_or_default();
    let may_grow = matches!(schema, OutputSchema::Absent | OutputSchema::Open);
    let is_checked = match schema {
        OutputSchema::Unknown => result.has(STRUCTURED),
        OutputSchema::Absent => false,
        OutputSchema::Open | OutputSchema::Closed => true,
    };
    let members = result.get::<Object>(STRUCTURED).filter(|it| may_grow && !it.has(NOTE));
    if let Some(members) = members {
        content.extend(notes.iter().map(|note| text_block(note)));
        let members = members.with(NOTE, &notes.join(" "));
        return result.with("content", &content).with(STRUCTURED, &members);
    }
    // Some clients prefer the structure even in an error, so it stays only as text.
    let structure = result.raw(STRUCTURED).map(RawValue::get).filter(|it| !has_json(&content, it));
    content.extend(structure.map(text_block));
    let result = result.without(STRUCTURED);
    if is_checked && result.get("isError") != Some(true) {
        // Some clients pass on only the first text of an error.
        content.insert(0, text_block(&format!("{WRITTEN} {}", notes.join(" "))));
        return result.with("content", &content).with("isError", &true);
    }
    content.extend(notes.iter().map(|note| text_block(note)));
    result.with("content", &content)
}

/// An item of a result's `content`.
pub(super) fn text_block(text: &str) -> Raw {
    raw(&json!({"type": "text", "text": text}))
}

/// Whether a text of the content is this JSON value.
fn has_json(content: &[Raw], json: &str) -> bool {
    let parsed = |text: &str| serde_json::from_str::<Value>(text).ok();
    let mut texts =
        content.iter().filter_map(|block| Object::parse(block.get()).ok()?.text("text"));
    parsed(json).is_some_and(|value| texts.any(|text| parsed(&text).as_ref() == Some(&value)))
}

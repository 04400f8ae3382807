//! The durable forms of conditions, named lists and look-ups.
//!
//! Expressions are stored as their source text. Only the node that takes a request compiles and
//! evaluates them, so replicas never depend on a parser or a pattern library.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{LookupOptions, LookupSource};

/// The key of the rule that holds when its condition is true.
pub const REQUIRE_APPROVAL_WHEN: &str = "require_approval_when";
/// The key of the rule that blocks when its condition is true.
pub const BLOCK_WHEN: &str = "block_when";
/// The key with which a `require_approval_when` lets the agent's owner confirm.
pub const OWNER_MAY_CONFIRM: &str = "owner_may_confirm";
/// The key of a gate's own condition.
pub const WHEN: &str = "when";

/// `require_approval_when` or `block_when`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Condition {
    /// The expression.
    #[n(0)]
    pub source: String,
    /// Whether it blocks the intent instead of holding it.
    #[n(1)]
    pub blocks: bool,
    /// Whether the agent's owner may confirm what it holds; from feature level 17 on.
    #[cbor(n(2), skip_if = "types::codec::is_false")]
    pub owner_may_confirm: bool,
}

impl Condition {
    /// The rule's key in a document.
    #[must_use]
    pub fn key(&self) -> &'static str {
        if self.blocks { BLOCK_WHEN } else { REQUIRE_APPROVAL_WHEN }
    }
}

/// The `when` of a gate: its rules apply only if this is true.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct GateCondition {
    /// Line, from 1.
    #[n(0)]
    pub line: u32,
    /// The expression.
    #[n(1)]
    pub source: String,
    /// The message of every rule of the gate that has none of its own.
    #[n(2)]
    pub message: Option<String>,
}

/// What a gate says about the records of its payloads, so that nothing is left to the reader.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct RecordDeclaration {
    /// Line, from 1.
    #[n(0)]
    pub line: u32,
    /// `records`: the items or members at this dot path are the records, and nothing else is.
    #[n(1)]
    pub path: Option<String>,
    /// `one_record`: every payload is one record.
    #[n(2)]
    pub is_one: bool,
    /// `parts`: nothing at these dot paths is a record.
    #[n(3)]
    pub parts: Vec<String>,
    /// `keys`: columns besides `id` of which one value identifies one row.
    #[n(4)]
    pub keys: Vec<String>,
}

impl RecordDeclaration {
    /// The keys of a gate that declare records.
    pub const KEYS: [&str; 4] = ["records", "one_record", "parts", "keys"];

    /// Declares nothing.
    pub const NONE: &Self =
        &Self { line: 0, path: None, is_one: false, parts: Vec::new(), keys: Vec::new() };

    /// The first of its keys that the document has.
    #[must_use]
    pub fn key(&self) -> &'static str {
        let has = [self.path.is_some(), self.is_one, !self.parts.is_empty()];
        Self::KEYS[has.iter().position(|has| *has).unwrap_or(3)]
    }
}

/// How a gate wants its intents to be shown. It has no effect on any decision of policy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Presentation {
    /// Line, from 1.
    #[n(0)]
    pub line: u32,
    /// `title`: a sentence with placeholders such as `{{amount}}`.
    #[n(1)]
    pub title: Option<String>,
    /// `key_fields`: the dot paths of the values that matter.
    #[n(2)]
    pub key_fields: Vec<String>,
}

/// An entry of `lists`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct NamedList {
    /// Expressions refer to it as `lists.NAME`.
    #[n(0)]
    pub name: String,
    /// Its items, as a JSON list of strings or of numbers.
    #[n(1)]
    pub items: String,
    /// Index into [`crate::PolicySet::documents`].
    #[n(2)]
    pub document: u32,
    /// Line, from 1.
    #[n(3)]
    pub line: u32,
}

/// An entry of `expressions`. Rules are stored with these written out, so only the conditions of
/// standing approvals need them.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct NamedExpression {
    /// Expressions refer to it as `expr.NAME`.
    #[n(0)]
    pub name: String,
    /// The expression as it was written.
    #[n(1)]
    pub source: String,
    /// Index into [`crate::PolicySet::documents`].
    #[n(2)]
    pub document: u32,
    /// Line, from 1.
    #[n(3)]
    pub line: u32,
}

/// An entry of `lookups`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Lookup {
    /// Expressions refer to its answer as `lookup.NAME`.
    #[n(0)]
    pub name: String,
    /// The exact name of the destination that is read.
    #[n(1)]
    pub destination: String,
    /// How it is read.
    #[n(2)]
    pub source: LookupSource,
    /// The expression of each key.
    #[n(3)]
    pub keys: Vec<String>,
    /// The expression of a list. The look-up then runs for each `item` of it.
    #[n(4)]
    pub for_each: Option<String>,
    /// Index into [`crate::PolicySet::documents`].
    #[n(5)]
    pub document: u32,
    /// Line, from 1.
    #[n(6)]
    pub line: u32,
    /// `pin`: the dot paths of the values that an approval is bound to. A path continues into every
    /// item of a list, and the empty path is the whole answer.
    #[cbor(n(7), skip_if = "Vec::is_empty")]
    pub pins: Vec<String>,
    /// `accept` and `follow_links`.
    #[cbor(n(8), skip_if = "LookupOptions::is_default")]
    pub options: LookupOptions,
    /// `retry_for`: how long any failure is retried. Without it, only passing faults are.
    #[n(9)]
    pub retry_for_ms: Option<u64>,
    /// `schema`: the JSON Schema of one answer, as JSON.
    #[n(10)]
    pub schema: Option<String>,
}

//! One line of the stream of a sink.
//!
//! Invariant: each line has one canonical form, so that every reader finds the same members in it.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::forms::audit::{Leaf, LeafDetail};
use ledger::query::{JoinedFields, LeafEntry};
use serde_json::{Map, Value};
use tlog::{Edge, Hash, Note, leaf_hash};
use types::codec::decode;

use crate::fault::Fault;

/// The content of a line.
pub(crate) enum Line {
    /// The tree at this size, not signed yet.
    Tree(Edge),
    /// The signed head of the tree of this size.
    Signed(u64, Note),
    /// A leaf.
    Leaf(LeafLine),
}

/// A leaf, or only the hash of a leaf of another namespace.
pub(crate) struct LeafLine {
    pub(crate) sequence: u64,
    pub(crate) hash: Hash,
    bytes: Option<Vec<u8>>,
    row: Map<String, Value>,
}

impl Line {
    /// Reads a line; only the exact form is accepted.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let value: Value = serde_json::from_str(text).ok()?;
        let written = value.to_string();
        if written != text {
            return None;
        }
        let Value::Object(row) = value else { return None };
        let bytes = |name: &str| BASE64_STANDARD.decode(row.get(name)?.as_str()?).ok();
        if let Some(size) = row.get("size") {
            let size = size.as_u64().filter(|_| row.len() == 2)?;
            if let Some(note) = row.get("checkpoint") {
                return Some(Self::Signed(size, note.as_str()?.parse().ok()?));
            }
            let edge = Edge::decode(&bytes("edge")?).ok()?;
            return (edge.size() == size).then_some(Self::Tree(edge));
        }
        let sequence = row.get("sequence")?.as_u64()?;
        let hash = bytes("leaf_hash")?.try_into().ok()?;
        let leaf = match row.get("leaf") {
            Some(_) => Some(bytes("leaf")?),
            // Without the leaf nothing proves its fields.
            None if row.len() > 2 => return None,
            None => None,
        };
        Some(Self::Leaf(LeafLine { sequence, hash, bytes: leaf, row }))
    }

    /// Its position: a tree comes before the first leaf that it does not have.
    pub(crate) fn place(&self) -> (u64, u8) {
        match self {
            Self::Tree(edge) => (edge.size(), 0),
            Self::Signed(size, _) => (*size, 0),
            Self::Leaf(leaf) => (leaf.sequence, 1),
        }
    }

    /// The leaf that is expected next.
    pub(crate) fn next(&self) -> u64 {
        let (place, leaves) = self.place();
        place.saturating_add(leaves.into())
    }
}

impl LeafLine {
    /// The leaf, if its bytes are present, once they match its hash and the fields of the line.
    pub(crate) fn open(&self) -> Result<Option<Leaf>, Fault> {
        let Some(bytes) = &self.bytes else { return Ok(None) };
        let wrong = |what: &str| Fault::Leaf(Some(self.sequence), what.into());
        if leaf_hash(bytes) != self.hash {
            return Err(wrong("it was changed"));
        }
        let leaf: Leaf = decode(bytes, "audit leaf")
            .map_err(|error| Fault::unreadable(format!("leaf {}: {error}", self.sequence)))?;
        if leaf.sequence != self.sequence {
            return Err(wrong("it has another sequence number inside"));
        }
        let entry = LeafEntry { leaf, detail: LeafDetail::default(), bytes: bytes.clone() };
        if !self.shows(&entry) {
            return Err(wrong("the fields of its line do not match it"));
        }
        Ok(Some(entry.leaf))
    }

    /// Whether the line has the fields of the leaf, and no others that the leaf must prove.
    fn shows(&self, entry: &LeafEntry) -> bool {
        let Value::Object(mut whole) = audit_json::show(entry, &JoinedFields::default()) else {
            return false;
        };
        let is_proven = |name: &str| !audit_json::UNPROVEN.contains(&name);
        whole.retain(|name, _| is_proven(name));
        // The line also has the hash of the leaf.
        whole.len() + 1 == self.row.keys().filter(|name| is_proven(name)).count()
            && whole
                .iter()
                .all(|(name, whole)| self.row.get(name).is_some_and(|said| is_part(said, whole)))
    }
}

/// Whether the whole contains all of this part: an older gate may have shown less of a leaf.
fn is_part(said: &Value, whole: &Value) -> bool {
    match (said, whole) {
        (Value::Object(said), Value::Object(whole)) => said
            .iter()
            .all(|(name, said)| whole.get(name).is_some_and(|whole| is_part(said, whole))),
        (said, whole) => said == whole,
    }
}

//! The search index of the audit log: the terms of each leaf, and for each term the leaves that
//! have it.
//!
//! Neighbouring leaves share one row for each of their terms: those of one log entry, or from
//! feature level 17 on those that were [collected](super::recent_terms) together.
//! Invariant: rows of one term never overlap, since leaves are added in their order.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::bytes::ByteArray;
use minicbor::{Decode, Encode};
use types::{AgentId, Digest, NamespaceId, Phase};

use crate::forms::intents::address::CallerAddress;
use crate::forms::intents::labels::{Label, LabelIndex};
use crate::forms::table::{self, phase_byte};

/// Leaves of one row at most.
const LEAVES_MAX: usize = 256;

/// Bytes of the value of a term.
pub(crate) const VALUE_BYTES: usize = 16;

/// Bytes with which the keys of a term begin: its namespace, table, facet and value.
const PREFIX_BYTES: usize = 6 + VALUE_BYTES;

/// Names whose terms are remembered at most.
const NAMES_MAX: usize = 16;

/// The field that a term is about. The byte never changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub(crate) enum Facet {
    Agent = 1,
    Resource = 2,
    Gate = 3,
    Phase = 4,
    Kind = 5,
    Actor = 6,
    Label = 7,
}

/// One search term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Term(pub(crate) Facet, pub(crate) u128);

impl Term {
    /// About an intent of this agent.
    #[must_use]
    pub fn agent(agent: AgentId) -> Self {
        Self::number(Facet::Agent, agent.0)
    }

    /// About an intent for this resource.
    #[must_use]
    pub fn resource(name: &str) -> Self {
        Self::name(Facet::Resource, name)
    }

    /// About an intent that this gate, or this named policy, has matched.
    #[must_use]
    pub fn gate(name: &str) -> Self {
        Self::name(Facet::Gate, name)
    }

    /// Its intent entered this phase with it.
    #[must_use]
    pub fn phase(phase: Phase) -> Self {
        Self::number(Facet::Phase, u64::from(phase_byte(phase)))
    }

    /// Its kind.
    #[must_use]
    pub fn kind(kind: &str) -> Self {
        Self::name(Facet::Kind, kind)
    }

    /// The actor.
    #[must_use]
    pub fn actor(actor: AgentId) -> Self {
        Self::number(Facet::Actor, actor.0)
    }

    /// The first leaf of an intent that has a label with this fingerprint.
    #[must_use]
    pub fn label(index: &LabelIndex, fingerprint: u64) -> Self {
        let parts = [index.secret.0.as_slice(), &fingerprint.to_be_bytes()].concat();
        Self::hashed(Facet::Label, &parts)
    }

    /// The leaf of a submit that came from this address.
    pub(crate) fn address(index: &LabelIndex, address: CallerAddress) -> Self {
        Self::label(index, Label::Address(address).fingerprint())
    }

    pub(crate) fn is_label(&self) -> bool {
        self.0 == Facet::Label
    }

    fn number(facet: Facet, number: u64) -> Self {
        Self(facet, number.into())
    }

    fn name(facet: Facet, name: &str) -> Self {
        Self::hashed(facet, name.as_bytes())
    }

    /// Half a digest: collisions are practically impossible.
    fn hashed(facet: Facet, bytes: &[u8]) -> Self {
        let mut value = [0; VALUE_BYTES];
        value.copy_from_slice(&Digest::of(bytes).0[..VALUE_BYTES]);
        Self(facet, u128::from_be_bytes(value))
    }

    /// Its form in the key of its rows.
    pub(crate) fn bytes(&self) -> impl Iterator<Item = u8> + '_ {
        core::iter::once(self.0 as u8).chain(self.1.to_be_bytes())
    }
}

/// The terms of the first names that a session sees. Its leaves have few different ones, and each
/// costs a digest.
#[derive(Default)]
pub(crate) struct NamedTerms(Vec<(String, Term)>);

impl NamedTerms {
    /// The same as [`Term::kind`].
    pub(crate) fn kind(&mut self, kind: &str) -> Term {
        self.term(Facet::Kind, kind)
    }

    /// The same as [`Term::resource`].
    pub(crate) fn resource(&mut self, name: &str) -> Term {
        self.term(Facet::Resource, name)
    }

    /// The same as [`Term::gate`].
    pub(crate) fn gate(&mut self, name: &str) -> Term {
        self.term(Facet::Gate, name)
    }

    fn term(&mut self, facet: Facet, name: &str) -> Term {
        let found = self.0.iter().find(|(known, term)| term.0 == facet && known == name);
        if let Some((_, term)) = found {
            return *term;
        }
        let term = Term::name(facet, name);
        if self.0.len() < NAMES_MAX {
            self.0.push((name.into(), term));
        }
        term
    }
}

/// The leaves of some search terms, by the prefix of each term's keys.
#[derive(Default, Encode, Decode)]
#[cbor(transparent)]
pub(crate) struct Postings(#[n(0)] BTreeMap<ByteArray<PREFIX_BYTES>, Vec<u64>>);

impl Postings {
    /// Adds a term of a leaf; leaves come in their order.
    pub(crate) fn add(&mut self, namespace: NamespaceId, term: Term, sequence: u64) {
        let mut prefix = [0; PREFIX_BYTES];
        let bytes = namespace.0.to_be_bytes().into_iter().chain([table::Table::LeafTerms as u8]);
        prefix.iter_mut().zip(bytes.chain(term.bytes())).for_each(|(to, byte)| *to = byte);
        self.0.entry(prefix.into()).or_default().push(sequence);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes all terms of some later leaves.
    pub(crate) fn append(&mut self, later: &mut Self) {
        for (prefix, leaves) in core::mem::take(&mut later.0) {
            self.0.entry(prefix).or_default().extend(leaves);
        }
    }

    /// Turns all terms into rows of the index.
    pub(crate) fn end(&mut self, mut put: impl FnMut(Vec<u8>, Vec<u8>)) {
        for (prefix, leaves) in core::mem::take(&mut self.0) {
            for leaves in leaves.chunks(LEAVES_MAX) {
                let Some((last, others)) = leaves.split_last() else { continue };
                let mut row = Vec::with_capacity(others.len() * 4);
                for leaf in others {
                    // A row spans far fewer than 2^32 leaves.
                    let distance = u32::try_from(last - leaf).unwrap_or(u32::MAX);
                    row.extend_from_slice(&distance.to_be_bytes());
                }
                put([&prefix[..], &last.to_be_bytes()].concat(), row);
            }
        }
    }
}

/// The leaves of one row, oldest first.
pub(crate) fn leaves_of(key: &[u8], row: &[u8]) -> impl Iterator<Item = u64> {
    let last = table::last_u64(key).unwrap_or_default();
    let distances: Vec<u64> = row
        .chunks_exact(4)
        .map(|bytes| u64::from(u32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]])))
        .collect();
    distances.into_iter().map(move |distance| last.saturating_sub(distance)).chain([last])
}

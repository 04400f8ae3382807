//! The labels by which intents are found: their run, subjects, record ids and callers' addresses.
//!
//! The keys of rows are not encrypted, so the index has a label only as a hash under a secret.
//! That secret and the unkeyed fingerprints are in the values of encrypted tables.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::Digest;

use crate::forms::intents::address::CallerAddress;

/// Something that an intent is found by.
#[derive(Debug, Clone, Copy)]
pub enum Label<'t> {
    /// Its run.
    Run(&'t str),
    /// The id of one of its subjects.
    Subject(&'t str),
    /// The id of one of its records.
    Record(&'t str),
    /// Its subjects are not indexed, so every search for a subject has to read it.
    UnlistedSubjects,
    /// The same for its record ids.
    UnlistedRecords,
    /// The address of a submit. The leaves of joins and refused duplicates have this label too.
    Address(CallerAddress),
}

/// The labels of one intent. They are no part of its identity.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Labels {
    /// The [fingerprint](Label::fingerprint) of each label, once.
    #[n(0)]
    pub fingerprints: Vec<u64>,
    /// The conversation or job that the agent has named.
    #[n(1)]
    pub run: Option<String>,
}

/// The index of a namespace, which begins with the first submit that has labels.
#[derive(Clone, Copy, Encode, Decode)]
pub struct LabelIndex {
    #[n(0)]
    pub(crate) secret: Digest,
    /// Intents whose first audit leaf comes before this one are not indexed.
    #[n(1)]
    pub first_leaf: u64,
}

impl Label<'_> {
    /// A short hash. Different labels may share it, so a search checks each intent that it finds.
    #[must_use]
    pub fn fingerprint(self) -> u64 {
        let hash = |kind: u8, value: &[u8]| Digest::of_parts(&[&[kind], value]);
        let digest = match self {
            Self::Run(run) => hash(1, run.as_bytes()),
            Self::Subject(id) => hash(2, id.as_bytes()),
            Self::Record(id) => hash(3, id.as_bytes()),
            Self::UnlistedSubjects => hash(4, &[]),
            Self::UnlistedRecords => hash(5, &[]),
            Self::Address(address) => address.with_bytes(|bytes| hash(6, bytes)),
        };
        u64::from_be_bytes(core::array::from_fn(|at| digest.0[at]))
    }
}

#[cfg(test)]
mod tests {
    use types::codec::encode;
    use types::hex;

    use super::*;

    #[test]
    fn labels_keep_their_stored_form() {
        let fingerprints = [Label::Run("r"), Label::Subject("r"), Label::Record("r")];
        let fingerprints = fingerprints.map(Label::fingerprint).into();
        let stored = hex(&encode(&Labels { fingerprints, run: Some("r".into()) }));
        assert_eq!(stored, "82831b49b5b674cceca4681b388a5edb27e588441b2883b0bdcfca2a476172");
    }
}

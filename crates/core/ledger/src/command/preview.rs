//! Commands of previews. The rules for numbers are those of [`crate::command`].

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::Facts;
use types::{ExecutionId, IntentId, LogIndex};

use crate::rows::preview::RowsRead;

/// Which reading of a target's rows something belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Reading {
    /// The executor's own epoch; refused once another one began.
    #[n(0)]
    pub epoch: LogIndex,
    /// For which intent.
    #[n(1)]
    pub intent: IntentId,
    /// For which revision of it.
    #[n(2)]
    pub revision: u32,
    /// Its number: one more than that of the last that ended.
    #[n(3)]
    pub number: u32,
}

/// See [`crate::Command::KeepRows`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepRows {
    /// Of which reading.
    #[n(0)]
    pub reading: Reading,
    /// Which chunk, from 0.
    #[n(1)]
    pub chunk: u32,
    /// Encoded [`crate::TargetRows`].
    #[cbor(n(2), with = "minicbor::bytes")]
    pub rows: Vec<u8>,
}

/// See [`crate::Command::KeepEffect`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepEffect {
    /// The intent that is being written.
    #[n(0)]
    pub intent: IntentId,
    /// The attempt that writes it; refused once that has ended.
    #[n(1)]
    pub execution: ExecutionId,
    /// Which chunk, from 0. The first one replaces all that were kept before.
    #[n(2)]
    pub chunk: u32,
    /// Encoded [`crate::TargetRows`].
    #[cbor(n(3), with = "minicbor::bytes")]
    pub rows: Vec<u8>,
}

/// See [`crate::Command::EndReading`].
#[derive(Debug, Clone, PartialEq, Encode, Decode)]
pub struct EndReading {
    /// Which.
    #[n(0)]
    pub reading: Reading,
    /// What the chunks hold; `None` if the target could not be read.
    #[n(1)]
    pub rows: Option<RowsRead>,
    /// Why it could not.
    #[n(2)]
    pub fault: Option<String>,
    /// Facts that were taken with these rows in view.
    #[n(3)]
    pub facts: Option<Facts>,
    /// The fault lies in the intent's statement, which no approval can make run; from feature level
    /// 16 on.
    #[cbor(n(4), skip_if = "types::codec::is_false")]
    pub is_invalid: bool,
}

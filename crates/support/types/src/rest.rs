//! Records behind an HTTP interface, compiled from a document of `kind: rest`.
//!
//! Url, headers and body of both requests are templates that know the record, or the records, that
//! the request is for.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

use crate::destination::{AnswerCheck, HttpTarget};

/// How the records of an intent are read and written.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RestTarget {
    /// How they are read.
    #[n(0)]
    pub read: RestRead,
    /// The request that writes some of them; it also defines whether the target honours
    /// `Idempotency-Key`.
    #[n(1)]
    pub write: HttpTarget,
    /// Records that one request writes, from 1.
    #[n(2)]
    pub written_at_a_time: u32,
    /// The target gives each record an `ETag` and honours `If-Match`.
    #[n(3)]
    pub has_versions: bool,
    /// Nothing in a record may have changed since people saw it, not only in what is written.
    #[n(4)]
    pub whole_rows: bool,
    /// What the response to a write says of each record; `None` if it says nothing of them.
    #[cbor(n(5), skip_if = "Option::is_none")]
    pub results: Option<RestResults>,
    /// How long a read may return the values from before a write, in milliseconds.
    #[cbor(n(6), skip_if = "is_zero")]
    pub reads_late_ms: u32,
    /// Fields that have another name at the target: the name in payloads, and the target's.
    #[cbor(n(7), skip_if = "Vec::is_empty")]
    pub names: Vec<(String, String)>,
    /// The target cannot compare its own `ETag`s, so none is sent; from feature level 16 on.
    #[cbor(n(8), skip_if = "crate::codec::is_false")]
    pub ignores_etags: bool,
    /// The requests that write the records of one intent may overlap; from feature level 17 on.
    #[cbor(n(9), skip_if = "crate::codec::is_false")]
    pub writes_in_parallel: bool,
}

impl RestTarget {
    /// The target's name of a field.
    #[must_use]
    pub fn their_name<'a>(&'a self, field: &'a str) -> &'a str {
        let found = self.names.iter().find(|(ours, _)| ours == field);
        found.map_or(field, |(_, theirs)| theirs)
    }
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// What the response to a write of several records says of each.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RestResults {
    /// Dot path of a list with an item for each; `None` if the response is that list.
    #[n(0)]
    pub list: Option<String>,
    /// Dot path of the record's id in an item; `None` if items are in the order of the records.
    #[n(1)]
    pub id: Option<String>,
    /// What an item has for a record that was written.
    #[n(2)]
    pub when: Vec<AnswerCheck>,
}

/// How records are read.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RestRead {
    /// The request.
    #[n(0)]
    pub request: HttpTarget,
    /// Records that it reads, from 1. Beyond 1 the response holds a list.
    #[n(1)]
    pub at_a_time: u32,
    /// Dot path of that list in the response; `None` if the response is that list.
    #[n(2)]
    pub list: Option<String>,
    /// Dot path of the id in an item of the list.
    #[n(3)]
    pub id: String,
    /// Dot path of the object that holds the fields, in an item or in the response; `None` if that
    /// is it.
    #[n(4)]
    pub fields: Option<String>,
}

impl RestTarget {
    /// Every text that may refer to a `${secret:NAME}`.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.requests().into_iter().flat_map(|(_, request)| request.texts())
    }

    /// Both requests, by the names of their keys.
    #[must_use]
    pub fn requests(&self) -> [(&'static str, &HttpTarget); 2] {
        [("read", &self.read.request), ("write", &self.write)]
    }

    /// A record whose write got no response may be written again: the target recognises the repeat.
    #[must_use]
    pub fn may_repeat(&self) -> bool {
        self.has_versions || self.write.honours_idempotency_key
    }
}

//! Look-ups: what the gate reads at a destination before it judges an intent.
//!
//! Invariant: a key travels apart from the path or query that it fills, so it stays a value.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The name of the look-up that reads `before`. A policy cannot declare such a name.
pub const BEFORE_LOOKUP: &str = "before.*";

/// How a look-up reads its destination.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum LookupSource {
    /// `id:`. The one record that the destination has under the only key.
    #[n(0)]
    Record,
    /// `path:`. A GET below the destination's URL. These are the literal parts of the path; one key
    /// stands between each two of them.
    #[n(1)]
    Path(#[n(0)] Vec<String>),
    /// `query:`. A read-only SQL query whose parameters `$1`, `$2`, … are the keys. The answer is
    /// its only row; more than one row is a failure.
    #[n(2)]
    Row(#[n(0)] String),
    /// `query:` with `rows: all`. The answer is the list of its rows.
    #[n(3)]
    Rows(#[n(0)] String),
    /// These fields of the records that an intent changes, whose ids are the keys; from feature
    /// level 17 on. The answer has an object for each id, or null if there is no such record.
    #[n(4)]
    Before(#[n(0)] Vec<String>),
}

/// A sign that an answer may be incomplete. It fails a look-up that does not accept it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum Incomplete {
    /// The answer has a next page.
    #[n(0)]
    FirstPage,
    /// A 404 or 410 is a web page, so it may come from a proxy instead of the API.
    #[n(1)]
    Html404,
    /// The answer is an old one from a cache.
    #[n(2)]
    Cached,
    /// Row-level security may have hidden rows.
    #[n(3)]
    HiddenRows,
}

impl Incomplete {
    /// Every sign.
    pub const ALL: [Self; 4] = [Self::FirstPage, Self::Html404, Self::Cached, Self::HiddenRows];

    /// Its name in a look-up's `accept`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::FirstPage => "first_page",
            Self::Html404 => "html_404",
            Self::Cached => "cached",
            Self::HiddenRows => "hidden_rows",
        }
    }
}

/// How a look-up treats answers that may be incomplete.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct LookupOptions {
    /// `accept`: the signs that do not fail it.
    #[n(0)]
    pub accepted: Vec<Incomplete>,
    /// `follow_links`: it reads the next pages that `Link` headers name.
    #[n(1)]
    pub follows_links: bool,
}

impl LookupOptions {
    /// Whether the look-up declares nothing.
    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Whether an answer with this sign is intended.
    #[must_use]
    pub fn accepts(&self, sign: Incomplete) -> bool {
        self.accepted.contains(&sign)
    }
}

/// One read of a destination.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct LookupRequest {
    /// The name under which the policy declares the look-up.
    #[n(0)]
    pub name: String,
    /// The exact name of the destination.
    #[n(1)]
    pub destination: String,
    /// What is read.
    #[n(2)]
    pub source: LookupSource,
    /// The values of the keys as text, in the order of the source. They come from the agent.
    #[n(3)]
    pub keys: Vec<String>,
    /// How an incomplete answer is treated.
    #[cbor(n(4), skip_if = "LookupOptions::is_default")]
    pub options: LookupOptions,
}

/// The result of one read.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum LookupResult {
    /// The record, as JSON text.
    #[n(0)]
    Found(#[n(0)] String),
    /// The destination has no such record. Rules see `null`.
    #[n(1)]
    NotFound,
    /// Why it could not be read. Reviewers see this text, and agents do not.
    #[n(2)]
    Failed(#[n(0)] String),
}

/// A read and its result.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LookupAnswer {
    /// What was asked.
    #[n(0)]
    pub request: LookupRequest,
    /// What came back.
    #[n(1)]
    pub result: LookupResult,
}

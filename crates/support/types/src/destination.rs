//! Destinations: what the executor needs to know of a target, compiled from a YAML document.
//!
//! A document is replicated as its source and in this compiled form; apply never parses text.
//! Templates and `${secret:NAME}` references are kept as written: the node that executes resolves
//! them at the moment of use.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

use crate::digest::Digest;
use crate::glob;
use crate::levels::Feature;
use crate::postgres::PostgresTarget;
use crate::rest::RestTarget;
use crate::smtp::SmtpTarget;

/// How long a target is taken to remember an `Idempotency-Key` if its document does not say.
const KEY_LIFETIME_MS_DEFAULT: u64 = 3_600_000;

/// One destination.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Destination {
    /// The resource that it serves, or a glob over resources.
    #[n(0)]
    pub name: String,
    /// Overrules the environment in an agent's metadata.
    #[n(1)]
    pub environment: Option<String>,
    /// How an allowed intent is carried out.
    #[n(2)]
    pub connector: Connector,
    /// When a connector runs.
    #[n(3)]
    pub execute: ExecuteWhen,
    /// Concurrent calls, from 1.
    #[n(4)]
    pub concurrency: u16,
    /// SHA-256 of the document as written.
    #[n(5)]
    pub digest: Digest,
    /// The document as written.
    #[cbor(n(6), with = "minicbor::bytes")]
    pub source: Vec<u8>,
    /// Dot path into the payload: intents with the same value there are carried out serially, in
    /// the order of submission.
    #[n(7)]
    pub order_by: Option<String>,
    /// Only look-ups use it. Its intents are treated as those of a resource without a connector.
    #[cbor(n(8), skip_if = "crate::codec::is_false")]
    pub read_only: bool,
    /// The document says `if_unreachable: wait`. Only `source` tells `fail` from the default.
    #[cbor(n(9), skip_if = "crate::codec::is_false")]
    pub waits_if_unreachable: bool,
}

/// How an allowed intent is carried out.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Connector {
    /// By a worker, with an order and its token.
    #[n(0)]
    Worker,
    /// By the gate, with one HTTP request.
    #[n(1)]
    Http(#[n(0)] Box<HttpTarget>),
    /// By the gate, with one transaction in a database.
    #[n(2)]
    Postgres(#[n(0)] Box<PostgresTarget>),
    /// By the gate, with one mail or several.
    #[n(3)]
    Smtp(#[n(0)] Box<SmtpTarget>),
    /// By the gate, record by record over HTTP.
    #[n(4)]
    Rest(#[n(0)] Box<RestTarget>),
}

impl Connector {
    /// The document's `kind`.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Worker => "worker",
            Self::Http(_) => "http",
            Self::Postgres(_) => "postgres",
            Self::Smtp(_) => "smtp",
            Self::Rest(_) => "rest",
        }
    }
}

/// When a connector runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum ExecuteWhen {
    /// As soon as an intent is allowed.
    #[n(0)]
    OnApproval,
    /// When `execute` is called.
    #[n(1)]
    OnRequest,
}

impl ExecuteWhen {
    /// The name used in the document.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::OnApproval => "on_approval",
            Self::OnRequest => "on_request",
        }
    }
}

/// One HTTP request per intent. Url, headers and body are templates.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct HttpTarget {
    /// Upper case, such as `POST`.
    #[n(0)]
    pub method: String,
    /// `http` or `https`.
    #[n(1)]
    pub url: String,
    /// In the order of the document.
    #[n(2)]
    pub headers: Vec<(String, String)>,
    /// `None` sends no body.
    #[n(3)]
    pub body: Option<String>,
    /// Time-out of the whole exchange, in milliseconds.
    #[n(4)]
    pub timeout_ms: u32,
    /// The target honours `Idempotency-Key`, so a call may be retried.
    #[n(5)]
    pub honours_idempotency_key: bool,
    /// Status codes that mean success.
    #[n(6)]
    pub success: Vec<StatusRange>,
    /// Status codes that prove that nothing happened.
    #[n(7)]
    pub failed_without_effect: Vec<StatusRange>,
    /// Status codes that prove the same and ask for a retry.
    #[cbor(n(8), skip_if = "Vec::is_empty")]
    pub retry: Vec<StatusRange>,
    /// What the body of a successful response must contain; `None` if the gate looks for signs of
    /// failure instead.
    #[cbor(n(9), skip_if = "Option::is_none")]
    pub success_when: Option<Vec<AnswerCheck>>,
    /// What the body of a response contains if nothing happened.
    #[cbor(n(10), skip_if = "Vec::is_empty")]
    pub failed_when: Vec<AnswerCheck>,
    /// `idempotency_key_lifetime`, if the document has it. See [`Self::key_lifetime_ms`].
    #[cbor(n(11), skip_if = "Option::is_none")]
    pub key_lives_ms: Option<u64>,
    /// How a response shows that a quota, such as that of a day, is used up for longer than a call
    /// can wait.
    #[cbor(n(12), skip_if = "Option::is_none")]
    pub over_quota: Option<AnswerSign>,
    /// The `Idempotency-Key` follows from the caller's key, and so is the same after a restore.
    #[cbor(n(13), skip_if = "crate::codec::is_false")]
    pub derives_key: bool,
}

/// Responses by their status code and body.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AnswerSign {
    /// One of these.
    #[n(0)]
    pub status: Vec<StatusRange>,
    /// All of it.
    #[n(1)]
    pub when: Vec<AnswerCheck>,
}

/// A value that is expected in the body of a response.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AnswerCheck {
    /// A dot path; in a list, every item is searched. See also [`Self::per_item`].
    #[n(0)]
    pub path: String,
    /// The text of its JSON.
    #[n(1)]
    pub value: String,
}

impl AnswerCheck {
    /// Splits a path such as `results.*.code`, which judges each item of a batch separately, into
    /// the path of the list and the path within an item. The first is `None` if the response itself
    /// is the list.
    #[must_use]
    pub fn per_item(&self) -> Option<(Option<&str>, &str)> {
        match self.path.strip_prefix("*.") {
            Some(field) => Some((None, field)),
            None => self.path.split_once(".*.").map(|(list, field)| (Some(list), field)),
        }
    }
}

impl HttpTarget {
    /// How long the target remembers an `Idempotency-Key` at a feature level; `None` means always.
    #[must_use]
    pub fn key_lifetime_ms(&self, level: u32) -> Option<u64> {
        let has_default = self.honours_idempotency_key && Feature::SafeDefaults.is_on_at(level);
        self.key_lives_ms.or(has_default.then_some(KEY_LIFETIME_MS_DEFAULT))
    }

    /// Every text that may refer to a `${secret:NAME}`.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let headers = self.headers.iter().map(|(_, value)| value.as_str());
        [self.url.as_str()].into_iter().chain(headers).chain(self.body.as_deref())
    }
}

/// An inclusive range of status codes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct StatusRange {
    /// The lowest.
    #[n(0)]
    pub first: u16,
    /// The highest.
    #[n(1)]
    pub last: u16,
}

impl StatusRange {
    /// Whether a status is in it.
    #[must_use]
    pub fn holds(self, status: u16) -> bool {
        (self.first..=self.last).contains(&status)
    }

    /// Whether some status is in both.
    #[must_use]
    pub fn meets(self, other: Self) -> bool {
        self.first <= other.last && other.first <= self.last
    }

    /// Whether a status is in one of them.
    #[must_use]
    pub fn any_holds(ranges: &[Self], status: u16) -> bool {
        ranges.iter().any(|range| range.holds(status))
    }
}

impl Destination {
    /// What carries out its intents: workers if it is read-only, else its connector.
    #[must_use]
    pub fn writer(&self) -> &Connector {
        if self.read_only { &Connector::Worker } else { &self.connector }
    }

    /// The gate itself carries out intents for this destination.
    #[must_use]
    pub fn has_connector(&self) -> bool {
        *self.writer() != Connector::Worker
    }

    /// A connector runs an intent as soon as it is allowed.
    #[must_use]
    pub fn runs_on_approval(&self) -> bool {
        self.has_connector() && self.execute == ExecuteWhen::OnApproval
    }

    /// Current values can be read for a preview, record by record.
    #[must_use]
    pub fn reads_rows(&self) -> bool {
        match self.writer() {
            Connector::Worker | Connector::Http(_) | Connector::Smtp(_) => false,
            Connector::Postgres(_) | Connector::Rest(_) => true,
        }
    }

    /// Its intents are SQL statements, whose payloads do not say how many rows they affect.
    #[must_use]
    pub fn takes_statements(&self) -> bool {
        matches!(self.writer(), Connector::Postgres(target) if target.takes_statements)
    }

    /// A call whose response was lost may be retried.
    #[must_use]
    pub fn may_repeat(&self) -> bool {
        match self.writer() {
            Connector::Worker | Connector::Smtp(_) => false,
            Connector::Http(target) => target.honours_idempotency_key,
            Connector::Rest(target) => target.may_repeat(),
            // The target itself records what was carried out.
            Connector::Postgres(_) => true,
        }
    }

    /// How long after the first call the target recognises a retry by its key; `None` means always.
    #[must_use]
    pub fn key_lives_ms(&self, level: u32) -> Option<u64> {
        match &self.connector {
            Connector::Worker | Connector::Smtp(_) | Connector::Postgres(_) => None,
            Connector::Http(target) => target.key_lifetime_ms(level),
            Connector::Rest(target) => target.write.key_lifetime_ms(level),
        }
    }

    /// Every text that may refer to a `${secret:NAME}`.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let texts: Vec<&str> = match &self.connector {
            Connector::Worker => Vec::new(),
            Connector::Http(target) => target.texts().collect(),
            Connector::Postgres(target) => target.password.as_deref().into_iter().collect(),
            Connector::Smtp(target) => target.texts().collect(),
            Connector::Rest(target) => target.texts().collect(),
        };
        texts.into_iter()
    }
}

/// The destination that serves a resource: the exact name wins, then the longest literal prefix.
#[must_use]
pub fn serving<'d>(destinations: &'d [Destination], resource: &str) -> Option<&'d Destination> {
    destinations.get(serving_at(destinations, resource)?)
}

/// Index in a set of the destination that serves a resource.
#[must_use]
pub fn serving_at(destinations: &[Destination], resource: &str) -> Option<usize> {
    destinations
        .iter()
        .enumerate()
        .filter_map(|(at, found)| Some((glob::fit(&found.name, resource)?, at, found)))
        .max_by(|(one, _, first), (other, _, second)| {
            // Of two equally good patterns the one that sorts first, so that order says nothing.
            one.cmp(other).then_with(|| second.name.cmp(&first.name))
        })
        .map(|(_, at, _)| at)
}

/// Names of the secrets that a text refers to as `${secret:NAME}`.
pub fn secret_names(text: &str) -> impl Iterator<Item = &str> {
    text.split("${secret:").skip(1).filter_map(|rest| rest.split_once('}')).map(|(name, _)| name)
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    fn worker(name: &str) -> Destination {
        Destination {
            name: name.into(),
            environment: None,
            connector: Connector::Worker,
            execute: ExecuteWhen::OnApproval,
            concurrency: 1,
            digest: Digest([0; 32]),
            source: vec![],
            order_by: None,
            read_only: false,
            waits_if_unreachable: false,
        }
    }

    #[test]
    fn one_destination_serves_a_resource() {
        let all = ["*", "crm.*", "crm.*s", "crm.contacts"].map(worker);
        let served = |name: &str| serving(&all, name).map(|found| found.name.as_str());
        assert_eq!(served("crm.contacts"), Some("crm.contacts"));
        assert_eq!(served("crm.deals"), Some("crm.*"), "of equal prefixes the one sorted first");
        assert_eq!(served("phone"), Some("*"));
        assert_eq!(serving(&all[1..], "phone"), None);
    }

    #[test]
    fn waiting_is_stored_only_where_it_is_set() {
        let waiting = Destination { waits_if_unreachable: true, ..worker("a") };
        let [old, new] = [&worker("a"), &waiting].map(|one| minicbor::to_vec(one).unwrap());
        assert_eq!((old[0], new[0]), (0x87, 0x8a));
        assert_eq!(new[old.len()..], [0xf6, 0xf4, 0xf5]);
        assert_eq!(minicbor::decode::<Destination>(&new).unwrap(), waiting);
    }

    #[test]
    fn read_only_is_stored_only_where_it_is_set() {
        let writable = worker("a");
        let read_only = Destination { read_only: true, ..worker("a") };
        let [old, new] = [&writable, &read_only].map(|one| minicbor::to_vec(one).unwrap());
        // An array of seven becomes one of nine: `order_by` as null, then true.
        assert_eq!(old[0], 0x87);
        assert_eq!(new, [&[0x89], &old[1..], &[0xf6, 0xf5]].concat());
        assert_eq!(minicbor::decode::<Destination>(&old).unwrap(), writable);
        assert_eq!(minicbor::decode::<Destination>(&new).unwrap(), read_only);
    }

    #[test]
    fn secrets_are_found_by_name() {
        let names = |text| secret_names(text).collect::<Vec<_>>();
        assert_eq!(names("Bearer ${secret:phone_token}"), ["phone_token"]);
        assert_eq!(names("${secret:a}:${secret:b}"), ["a", "b"]);
        assert_eq!(names("${secret:open ${HOME}"), ["open ${HOME"]);
        assert!(names("nothing ${HOME}").is_empty());
    }
}

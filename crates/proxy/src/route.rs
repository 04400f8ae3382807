//! Routes, and which of them a request matches.
//!
//! Invariant: a request that a lenient server could take for a write or for a refused request never
//! reaches a later route.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer};
use types::glob;

use crate::config::is_plain;
use crate::path::Path;

/// The values of a pattern's `{name}` segments.
pub(crate) type Params = BTreeMap<String, String>;

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Route {
    #[serde(rename = "match", deserialize_with = "patterns")]
    patterns: Vec<Pattern>,
    refuse: Option<String>,
    pub(crate) read: bool,
    resource: Option<String>,
    pub(crate) graphql: bool,
    pub(crate) query: Vec<String>,
    pub(crate) to_payload: Vec<String>,
    pub(crate) record: Option<String>,
    pub(crate) repeats: bool,
}

#[derive(Debug)]
struct Pattern {
    methods: Vec<String>,
    path: String,
    segments: Vec<String>,
    /// Whether it ends with `**`, which is not among its segments.
    is_prefix: bool,
}

pub(crate) struct Matched<'r> {
    pub(crate) route: &'r Route,
    pub(crate) pattern: &'r str,
    pub(crate) params: Params,
}

#[derive(Clone, Copy)]
struct Candidate<'r> {
    route: &'r Route,
    pattern: &'r Pattern,
    is_exact: bool,
}

/// Finds the route of a request. The error is the reason of a route that refuses it.
pub(crate) fn find<'r>(
    routes: &'r [Route],
    method: &str,
    path: &Path,
) -> Result<Option<Matched<'r>>, &'r str> {
    let divided = path.divided_at_escaped_slashes();
    let found = first(routes, method, &path.segments)?;
    if divided == path.segments {
        return Ok(found);
    }
    let other = first(routes, method, &divided)?;
    Ok(found.filter(|one| {
        other.is_some_and(|other| {
            std::ptr::eq(one.route, other.route) || (one.route.read && other.route.read)
        })
    }))
}

fn first<'r>(
    routes: &'r [Route],
    method: &str,
    segments: &[String],
) -> Result<Option<Matched<'r>>, &'r str> {
    let Some(found) = candidates(routes, method, segments).next() else { return Ok(None) };
    Ok(Some(found.matched(segments)?).filter(|_| found.is_exact))
}

/// Every write route that a lenient server could take a request for, up to one that fits exactly.
/// The error is the reason of a route that refuses it.
pub(crate) fn resembled<'r>(
    routes: &'r [Route],
    method: &str,
    segments: &[String],
) -> Result<Vec<Matched<'r>>, &'r str> {
    let mut found = Vec::new();
    for candidate in candidates(routes, method, segments) {
        if !candidate.route.read {
            found.push(candidate.matched(segments)?);
        }
        if candidate.is_exact {
            break;
        }
    }
    Ok(found)
}

/// The routes that fit a request exactly, and those other than reads that it resembles.
fn candidates<'r>(
    routes: &'r [Route],
    method: &str,
    segments: &[String],
) -> impl Iterator<Item = Candidate<'r>> {
    routes.iter().filter_map(move |route| {
        let mut patterns = route.patterns.iter().filter(|pattern| pattern.has_method(method));
        let exact = patterns.clone().find(|pattern| pattern.fits(segments, glob::matches));
        let near = || patterns.find(|pattern| !route.read && pattern.fits(segments, resembles));
        Some(Candidate { route, pattern: exact.or_else(near)?, is_exact: exact.is_some() })
    })
}

impl<'r> Candidate<'r> {
    fn matched(self, segments: &[String]) -> Result<Matched<'r>, &'r str> {
        let Self { route, pattern, .. } = self;
        match &route.refuse {
            Some(reason) => Err(reason),
            None => Ok(Matched { route, pattern: &pattern.path, params: pattern.params(segments) }),
        }
    }
}

/// Many servers ignore letter case, surrounding spaces, and a suffix such as `.json`.
fn resembles(literal: &str, segment: &str) -> bool {
    let (literal, segment) = (literal.to_uppercase(), segment.trim().to_uppercase());
    let mut ends = segment.match_indices(['.', ';', '?', '#']).map(|(end, _)| end);
    glob::matches(&literal, &segment) || ends.any(|end| glob::matches(&literal, &segment[..end]))
}

impl Route {
    pub(crate) fn check(&self) -> Result<(), String> {
        let kinds = [self.refuse.is_some(), self.read, self.resource.is_some()];
        if self.patterns.is_empty() || kinds.into_iter().filter(|is_set| *is_set).count() != 1 {
            return Err("set `match`, and exactly one of `refuse`, `read` and `resource`".into());
        }
        let adds = !self.query.is_empty() || !self.to_payload.is_empty() || self.graphql;
        if self.resource.is_none() && (adds || self.record.is_some() || self.repeats) {
            return Err("only a route with `resource` can have further keys".into());
        }
        if self.record.is_some() && adds {
            return Err(
                "`record` cannot be combined with `query`, `to_payload` or `graphql`".into()
            );
        }
        for pattern in &self.patterns {
            let params = pattern.params(&vec!["x".to_owned(); pattern.segments.len()]);
            let is_unknown =
                |name: &&String| !params.contains_key(*name) && !self.query.contains(name);
            if let Some(name) = self.to_payload.iter().chain(&self.record).find(is_unknown) {
                return Err(format!("`{name}` is neither in `{}` nor in `query`", pattern.path));
            }
            if self.resource.is_some() && self.resource(&params).is_none() {
                return Err(format!(
                    "each part of `resource` must be a plain name or a parameter of `{}`",
                    pattern.path
                ));
            }
        }
        Ok(())
    }

    /// Returns `None` if a parameter is no plain name, since it could select other rules.
    pub(crate) fn resource(&self, params: &Params) -> Option<String> {
        let parts = self.resource.as_ref()?.split('.').map(|part| match parameter(part) {
            Some(name) => params.get(name).map(|value| value.to_ascii_lowercase()),
            None => Some(part.to_owned()),
        });
        let parts = parts.collect::<Option<Vec<_>>>()?;
        let resource = parts.join(".");
        // The last part may have dots, as Slack's methods do.
        let (last, others) = parts.split_last()?;
        let are_plain = others.iter().all(|part| is_plain(part)) && last.split('.').all(is_plain);
        (are_plain && calls::names::is_tool_name(&resource)).then_some(resource)
    }
}

impl Pattern {
    fn parse(text: &str) -> Option<Self> {
        let (methods, path) = text.split_once(' ')?;
        let methods: Vec<String> = methods.split('|').map(str::to_owned).collect();
        let mut segments: Vec<String> =
            path.strip_prefix('/')?.split_terminator('/').map(str::to_owned).collect();
        let is_prefix = segments.pop_if(|last| last == "**").is_some();
        let is_valid = |(at, segment): (usize, &String)| match parameter(segment) {
            Some(name) => is_plain(name) && !segments[..at].contains(segment),
            None => {
                !(segment.is_empty()
                    || segment.contains("**")
                    || segment.contains(['{', '}', '?', '%']))
            }
        };
        let is_valid = segments.iter().enumerate().all(is_valid)
            && methods.iter().all(|method| method == "*" || is_method(method));
        is_valid.then(|| Self { methods, path: path.to_owned(), segments, is_prefix })
    }

    fn has_method(&self, method: &str) -> bool {
        self.methods
            .iter()
            .any(|own| own == "*" || own == method || (own == "GET" && method == "HEAD"))
    }

    fn fits(&self, segments: &[String], matches: fn(&str, &str) -> bool) -> bool {
        let length = self.segments.len();
        let mut pairs = self.segments.iter().zip(segments);
        (segments.len() == length || (self.is_prefix && segments.len() > length))
            && pairs.all(|(own, sent)| parameter(own).is_some() || matches(own, sent))
    }

    fn params(&self, segments: &[String]) -> Params {
        let pairs = self.segments.iter().zip(segments);
        pairs.filter_map(|(own, sent)| Some((parameter(own)?.to_owned(), sent.clone()))).collect()
    }
}

pub(crate) fn is_method(text: &str) -> bool {
    (1..=32).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_uppercase())
}

fn parameter(segment: &str) -> Option<&str> {
    segment.strip_prefix('{')?.strip_suffix('}')
}

fn patterns<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Pattern>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a pattern or a list of patterns")]
    enum Written {
        One(String),
        Many(Vec<String>),
    }
    let texts = match Written::deserialize(deserializer)? {
        Written::One(text) => vec![text],
        Written::Many(texts) => texts,
    };
    let parse = |text: &String| {
        let why = format!("`{text}` is not a pattern such as `POST /v1/charges/{{id}}/**`");
        Pattern::parse(text).ok_or_else(|| <D::Error as serde::de::Error>::custom(why))
    };
    texts.iter().map(parse).collect()
}

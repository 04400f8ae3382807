//! Routes, and which of them a request matches.
//!
//! Invariant: a request that a lenient server could take for a write or for a refused request never
//! reaches a later route.

use std::collections::BTreeMap;

use calls::names::is_tool_name;
use payloads::http::IGNORED_FIELDS_MAX;
use serde::Deserialize;
use types::glob;

use crate::config::is_plain;
use crate::path::Path;
use crate::pattern::{Params, Pattern, patterns};

#[derive(Debug, Default, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "they are the keys of the file")]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Route {
    #[serde(rename = "match", deserialize_with = "patterns")]
    patterns: Vec<Pattern>,
    refuse: Option<String>,
    pub(crate) read: bool,
    pub(crate) resource: Option<String>,
    pub(crate) graphql: bool,
    pub(crate) query: Vec<String>,
    pub(crate) to_payload: Vec<String>,
    pub(crate) record: Option<String>,
    pub(crate) repeats: bool,
    pub(crate) ignore: Vec<String>,
    pub(crate) lists: Vec<String>,
    pub(crate) multipart: bool,
    pub(crate) git: bool,
    /// By the name of a mutation.
    pub(crate) twins: BTreeMap<String, Vec<String>>,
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
        let reads_body = self.multipart
            || self.record.is_some()
            || !self.lists.is_empty()
            || !self.ignore.is_empty();
        if self.resource.is_none() && (adds || reads_body || self.repeats || self.git) {
            return Err("only a route with `resource` can have further keys".into());
        }
        if (self.git && (reads_body || self.graphql)) || (self.graphql && self.multipart) {
            return Err("`git`, `graphql` and the other keys for a body exclude each other".into());
        }
        if !self.twins.is_empty() && !self.graphql {
            return Err("`twins` needs `graphql: true`".into());
        }
        if let Some(name) = self.twins.values().flatten().find(|name| !is_tool_name(name)) {
            return Err(format!("twins: `{name}` is not the name of a resource"));
        }
        let is_path = |path: &String| path.split('.').all(|name| !name.is_empty());
        if self.ignore.len() > IGNORED_FIELDS_MAX || !self.ignore.iter().all(is_path) {
            return Err(format!(
                "ignore: expected up to {IGNORED_FIELDS_MAX} fields such as `meta.sent_at`"
            ));
        }
        if self.record.is_some() && adds {
            return Err(
                "`record` cannot be combined with `query`, `to_payload` or `graphql`".into()
            );
        }
        for pattern in &self.patterns {
            let params = pattern.sample_params();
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
        (are_plain && is_tool_name(&resource)).then_some(resource)
    }

    /// The JSON pointers of the fields of its payload that do not count in a repeat.
    pub(crate) fn ignored_pointers(&self) -> Vec<String> {
        let body = if self.record.is_some() { "/records/0/set" } else { "" };
        let escaped = |path: &String| path.replace('~', "~0").replace('/', "~1").replace('.', "/");
        self.ignore.iter().map(|path| format!("{body}/{}", escaped(path))).collect()
    }
}

fn parameter(part: &str) -> Option<&str> {
    part.strip_prefix('{')?.strip_suffix('}')
}

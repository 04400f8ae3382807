//! The patterns of routes, such as `POST /v*/charges/{id}/**`.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer};

use crate::config::is_plain;

/// The values of a pattern's parameters.
pub(crate) type Params = BTreeMap<String, String>;

#[derive(Debug)]
pub(crate) struct Pattern {
    pub(crate) path: String,
    methods: Vec<String>,
    segments: Vec<Segment>,
    /// Whether it ends with `**`, which is not among its segments.
    is_prefix: bool,
}

#[derive(Debug)]
struct Segment {
    /// What it matches, with `*` in place of a parameter.
    glob: String,
    parameter: Option<String>,
}

impl Pattern {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (methods, path) = text.split_once(' ')?;
        let methods: Vec<String> = methods.split('|').map(str::to_owned).collect();
        let mut texts: Vec<&str> = path.strip_prefix('/')?.split_terminator('/').collect();
        let is_prefix = texts.pop_if(|last| *last == "**").is_some();
        let segments = texts.into_iter().map(Segment::parse).collect::<Option<Vec<_>>>()?;
        let pattern = Self { path: path.to_owned(), methods, segments, is_prefix };
        let names = pattern.segments.iter().filter(|segment| segment.parameter.is_some());
        let is_valid = names.count() == pattern.sample_params().len()
            && pattern.methods.iter().all(|method| method == "*" || is_method(method));
        is_valid.then_some(pattern)
    }

    pub(crate) fn has_method(&self, method: &str) -> bool {
        self.methods
            .iter()
            .any(|own| own == "*" || own == method || (own == "GET" && method == "HEAD"))
    }

    pub(crate) fn fits(&self, segments: &[String], matches: fn(&str, &str) -> bool) -> bool {
        let length = self.segments.len();
        (segments.len() == length || (self.is_prefix && segments.len() > length))
            && self.segments.iter().zip(segments).all(|(own, sent)| matches(&own.glob, sent))
    }

    pub(crate) fn params(&self, segments: &[String]) -> Params {
        let pairs = self.segments.iter().zip(segments);
        pairs.filter_map(|(own, sent)| Some((own.parameter.clone()?, own.value(sent)))).collect()
    }

    /// A plain value for each parameter.
    pub(crate) fn sample_params(&self) -> Params {
        let names = self.segments.iter().filter_map(|segment| segment.parameter.clone());
        names.map(|name| (name, "x".to_owned())).collect()
    }
}

impl Segment {
    fn parse(text: &str) -> Option<Self> {
        let segment = match text.split_once('{') {
            None => Self { glob: text.to_owned(), parameter: None },
            Some((before, rest)) => {
                let (name, after) = rest.split_once('}')?;
                (is_plain(name) && !text.contains('*')).then_some(())?;
                Self { glob: format!("{before}*{after}"), parameter: Some(name.to_owned()) }
            }
        };
        let glob = &segment.glob;
        let is_valid =
            !(glob.is_empty() || glob.contains("**") || glob.contains(['{', '}', '?', '%']));
        is_valid.then_some(segment)
    }

    /// The part of a segment that its parameter stands for. A near miss may have another case.
    fn value(&self, sent: &str) -> String {
        let (before, after) = self.glob.split_once('*').unwrap_or_default();
        let rest = sent.get(before.len()..).unwrap_or(sent);
        let end = rest.to_ascii_lowercase().rfind(&after.to_ascii_lowercase());
        rest[..end.unwrap_or(rest.len())].to_owned()
    }
}

pub(crate) fn is_method(text: &str) -> bool {
    (1..=32).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_uppercase())
}

/// Reads one pattern or a list of them.
pub(crate) fn patterns<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<Pattern>, D::Error> {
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

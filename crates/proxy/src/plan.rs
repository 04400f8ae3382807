//! Decides whether a request reads or writes, and turns a write into an intent.
//!
//! A request that fits no route, or that has parts which its route does not declare, is *unmapped*:
//! it is marked in its metadata, so that the gate holds it whatever the policy allows.
//! Invariant: apart from its idempotency key, all that a write sends is in its payload or metadata.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use calls::Repeats;
use hyper::{HeaderMap, Request};
use payloads::http::form::{self, Pairs};
use payloads::http::{Encoding, Format, FromUrl};
use payloads::reading::statements::graphql;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use types::Digest;

use crate::answer::Refusal;
use crate::body::Body;
use crate::near_miss::NearMiss;
use crate::path::Path;
use crate::route::{self, Matched, Params};
use crate::service::Service;

/// The headers that say only how a body is written.
const FORMAT_HEADERS: [&str; 2] = ["accept", "content-type"];
const CONDITION_HEADERS: [&str; 4] =
    ["if-match", "if-modified-since", "if-none-match", "if-unmodified-since"];
/// What is escaped in the query of a read. Some servers take `;` for `&`.
const ESCAPED: &AsciiSet = &CONTROLS.add(b';').add(b'\\');

/// What becomes of a request.
#[derive(Debug)]
pub enum Plan {
    /// It is sent without asking the gate.
    Read(Outgoing),
    /// It is submitted to the gate.
    Write(Box<Write>),
}

/// A request to a service, without the credentials.
#[derive(Debug, Clone)]
pub struct Outgoing {
    /// Such as `POST`.
    pub method: String,
    /// The path and the query.
    pub target: String,
    /// By their names in lower case.
    pub headers: BTreeMap<String, String>,
    /// Empty if there is none.
    pub body: Bytes,
}

/// A request with the intent that describes it.
#[derive(Debug)]
pub struct Write {
    /// The intent's resource.
    pub resource: String,
    /// The decoded body, with what the route adds to it.
    pub payload: Box<RawValue>,
    /// The rest of the request, under the key `http`.
    pub metadata: Value,
    /// What is sent unless a reviewer revises the payload.
    pub outgoing: Outgoing,
    pub(crate) action: String,
    pub(crate) key_digest: Option<String>,
    repeat_window: Duration,
    encoding: Encoding,
    /// The fields of the body that repeat a value from the URL, as they were sent.
    restated: Map<String, Value>,
}

/// A request that has been taken apart.
pub(crate) struct Parsed {
    pub(crate) method: String,
    pub(crate) path: Path,
    pub(crate) query: Pairs,
    headers: BTreeMap<String, String>,
    pub(crate) body: Body,
}

impl Service {
    /// Decides what becomes of a request. `is_rebased` says that the client used another address
    /// than the origin.
    ///
    /// # Errors
    /// A request that is ambiguous or unsupported, or that a route refuses.
    pub fn plan(&self, request: &Request<Bytes>, is_rebased: bool) -> Result<Plan, Refusal> {
        refuse_unsupported(request)?;
        let parsed = self.parse(request, is_rebased)?;
        let found =
            route::find(&self.routes, &parsed.method, &parsed.path).map_err(Refusal::by_route)?;
        let format = parsed.body.format;
        let is_body_expected = format == Format::None
            || (self.formats.contains(&format) && !matches!(&*parsed.method, "GET" | "HEAD"));
        let mut found = match found {
            None => Err("none matches its method and path exactly"),
            Some(_) if !is_body_expected => Err("its method or `formats` allows no such body"),
            Some(_) if parsed.overrides().next().is_some() => {
                Err("a parameter overrides its method")
            }
            Some(found) => Ok(found),
        };
        let mut mutations = None;
        if found.as_ref().is_ok_and(|found| found.route.graphql) {
            mutations = parsed.mutations();
            if mutations.is_none() {
                found = Err("it is not a single GraphQL document that the proxy can read");
            }
        }
        let is_query = mutations.as_ref().is_some_and(Vec::is_empty);
        if is_query || found.as_ref().is_ok_and(|found| found.route.read) {
            let query = utf8_percent_encode(request.uri().query().unwrap_or_default(), ESCAPED);
            return Ok(Plan::Read(parsed.into_outgoing(&query.to_string())));
        }
        let mut write = self.write(parsed, found)?;
        if let Some(mutations) = mutations {
            write.metadata["http"]["mutations"] = mutations.into();
        }
        if let Some(key) = header(request.headers(), &self.idempotency_header)? {
            write.key_digest = Some(Digest::of(key.as_bytes()).to_string());
            write.repeat_window = self.key_lifetime;
            write.outgoing.headers.insert(self.idempotency_header.clone(), key);
        }
        Ok(Plan::Write(Box::new(write)))
    }

    fn parse(&self, request: &Request<Bytes>, is_rebased: bool) -> Result<Parsed, Refusal> {
        let (sent, query) = (request.uri().path(), request.uri().query().unwrap_or_default());
        let prefixes = self.strip_prefixes.iter().filter(|_| is_rebased);
        let mut rests = prefixes.filter_map(|prefix| sent.strip_prefix(prefix.as_str()));
        let path = Path::parse(rests.find(|rest| rest.starts_with('/')).unwrap_or(sent));
        let mut headers = BTreeMap::new();
        let declared = self.forward_headers.iter().map(String::as_str);
        for name in declared.chain(FORMAT_HEADERS).chain(CONDITION_HEADERS) {
            headers.extend(header(request.headers(), name)?.map(|value| (name.to_owned(), value)));
        }
        let mut no_type = String::new();
        let content_type = headers.get_mut("content-type").unwrap_or(&mut no_type);
        let body = Body::decode(content_type, request.body().clone());
        Ok(Parsed {
            method: request.method().to_string(),
            path: path.map_err(Refusal::bad_request)?,
            query: form::decode(query.as_bytes()).map_err(Refusal::bad_request)?,
            headers,
            body: body.map_err(Refusal::bad_request)?,
        })
    }

    fn write(
        &self,
        mut parsed: Parsed,
        found: Result<Matched<'_>, &str>,
    ) -> Result<Write, Refusal> {
        let query: Params = parsed.query.iter().cloned().collect();
        if query.len() < parsed.query.len() {
            return Err(Refusal::bad_request("a name occurs twice in the query of a write"));
        }
        let mapped = found.map_err(str::to_owned).and_then(|found| {
            let near = |why: &str| format!("it matches {}, but {why}", found.pattern);
            let resource = found.route.resource(&found.params);
            let resource =
                resource.ok_or_else(|| near("its resource would not be a plain name"))?;
            let from_url = parsed.url_values(&found, &query).map_err(|why| near(&why))?;
            Ok((resource, from_url, found))
        });
        let why_unmapped = mapped.as_ref().err().cloned();
        let repeats = mapped.as_ref().is_ok_and(|(_, _, found)| found.route.repeats);
        let mut resembles = Vec::new();
        let (resource, from_url, action, params) = if let Ok((resource, from_url, found)) = mapped {
            // A standing approval is for one action, so it never covers another route.
            (resource, from_url, format!("{} {}", parsed.method, found.pattern), found.params)
        } else {
            let resource = format!("http.{}.{}", self.name, parsed.method.to_lowercase());
            if let Some(near) = NearMiss::find(&self.routes, &parsed)? {
                resembles = near.resources;
                (resource, near.from_url, near.action, near.params)
            } else {
                let action = format!("{} {}", parsed.method, parsed.path.text);
                (resource, FromUrl::Fields(Params::new()), action, Params::new())
            }
        };
        let encoded_query = form::encode(&parsed.query);
        let mut write = Write {
            resource,
            action,
            restated: from_url.restated_in(&parsed.body.value),
            payload: calls::json::raw(&from_url.payload(parsed.body.value.take())),
            metadata: json!({ "http": {
                "service": self.name, "origin": self.origin, "method": parsed.method,
                "path": parsed.path.text, "params": params, "query": query,
                "headers": parsed.headers, "format": parsed.body.format, "from_url": from_url,
            } }),
            key_digest: None,
            repeat_window: if repeats { Duration::ZERO } else { self.repeat_window },
            encoding: Encoding { format: parsed.body.format, from_url },
            outgoing: parsed.into_outgoing(&encoded_query),
        };
        if let Some(why) = why_unmapped {
            write.metadata["http"]["why_unmapped"] = why.into();
            write.metadata["http"]["unmapped"] = true.into();
        }
        if !resembles.is_empty() {
            write.metadata["http"]["resembles"] = resembles.into();
        }
        Ok(write)
    }
}

impl Write {
    pub(crate) fn repeats(&self) -> Repeats<'_> {
        Repeats { window: self.repeat_window, key: self.key_digest.as_deref() }
    }

    /// The request for a payload that a reviewer has revised.
    ///
    /// # Errors
    /// The revision changes a value from the URL, or does not fit the body's format.
    pub fn revised(&self, payload: &Value) -> Result<Outgoing, String> {
        let body = self.encoding.body(payload, self.restated.clone())?.into();
        Ok(Outgoing { body, ..self.outgoing.clone() })
    }
}

impl Parsed {
    /// Frameworks take another method from `_method`, and some services from `_HttpMethod` or
    /// `method` in the query. In a body, an ordinary name such as `method` is only data.
    fn overrides(&self) -> impl Iterator<Item = Option<&str>> {
        let is_named = |name: &str| name.to_ascii_lowercase().contains("method");
        let is_special = |name: &str| !name.starts_with(char::is_alphanumeric);
        let writes = |value: &str| {
            matches!(&*value.trim().to_uppercase(), "POST" | "PUT" | "PATCH" | "DELETE" | "MERGE")
        };
        let in_query = self.query.iter();
        let in_query = in_query
            .filter(move |(name, value)| is_named(name) && (is_special(name) || writes(value)));
        let in_body = self.body.value.as_object().into_iter().flatten();
        let in_body = in_body.filter(move |(name, _)| is_special(name) && is_named(name));
        in_query
            .map(|(_, value)| Some(value.as_str()))
            .chain(in_body.map(|(_, value)| value.as_str()))
    }

    /// The methods that parameters name in place of the request's own.
    pub(crate) fn overriding_methods(&self) -> BTreeSet<String> {
        self.overrides().flatten().map(|method| method.trim().to_uppercase()).collect()
    }

    /// The mutations in a GraphQL request, whichever operation it selects. Returns `None` if the
    /// server may run something else, such as a stored query or a second document in the URL.
    fn mutations(&self) -> Option<Vec<String>> {
        let in_url = form::nest(&self.query).ok()?;
        let fields = match self.body.format {
            Format::None => in_url.as_object()?,
            _ => self.body.value.as_object().filter(|_| self.query.is_empty())?,
        };
        let are_known = fields
            .keys()
            .all(|name| matches!(name.as_str(), "query" | "variables" | "operationName"));
        let document = fields.get("query")?.as_str()?;
        // Parsers disagree on whether a lone carriage return ends a comment.
        if document.lines().any(|line| line.contains('\r')) {
            return None;
        }
        let operations = graphql::operations(document)?;
        (are_known && !operations.has_unnamed_mutation).then_some(operations.mutations)
    }

    /// Fails if the route's payload would leave out or misstate a part of the request.
    fn url_values(&self, found: &Matched<'_>, query: &Params) -> Result<FromUrl, String> {
        let Matched { route, params, .. } = found;
        if let Some(name) = query.keys().find(|name| !route.query.contains(name)) {
            return Err(format!("the route's `query` does not list {name:?}"));
        }
        if let Some(name) = &route.record {
            // A destination sends its own headers, so it would ignore a condition.
            let is_plain = self.headers.keys().all(|name| FORMAT_HEADERS.contains(&name.as_str()));
            let id = params.get(name).filter(|_| is_plain && self.body.value.is_object());
            let id = id.ok_or("`record` needs an object, and no condition or forwarded header")?;
            return Ok(FromUrl::Record(id.clone()));
        }
        let mut added = Params::new();
        for name in &route.to_payload {
            let Some(value) = params.get(name).or_else(|| query.get(name)) else { continue };
            let members = self.body.value.as_object().ok_or("its body is not an object")?;
            if !members.get(name).is_none_or(|sent| agrees(sent, value)) {
                return Err(format!("{name:?} differs between its URL and its body"));
            }
            added.insert(name.clone(), value.clone());
        }
        Ok(FromUrl::Fields(added))
    }

    fn into_outgoing(self, query: &str) -> Outgoing {
        let Self { method, path, headers, body, .. } = self;
        let target = if query.is_empty() { path.text } else { format!("{}?{query}", path.text) };
        Outgoing { method, target, headers, body: body.bytes }
    }
}

/// Whether a field of a body says the same as some text in the URL.
pub(crate) fn agrees(sent: &Value, in_url: &str) -> bool {
    match sent {
        Value::String(text) => text == in_url,
        other => calls::json::raw(other).get() == in_url,
    }
}

fn refuse_unsupported(request: &Request<Bytes>) -> Result<(), Refusal> {
    let headers = request.headers();
    let text = |name: &str| {
        let value = headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
        value.unwrap_or_default().to_ascii_lowercase()
    };
    let overrides = |name: &str| name.ends_with("method-override") || name == "x-http-method";
    let what = if !route::is_method(request.method().as_str()) || request.method() == "CONNECT" {
        "this method"
    } else if !matches!(&*text("upgrade"), "" | "h2c") {
        // A client that offers h2c goes on with HTTP/1.1.
        "WebSockets or other protocol upgrades"
    } else if headers.contains_key("signature") || text("authorization").contains("signature=") {
        "signed requests"
    } else if !matches!(&*text("content-encoding"), "" | "identity") {
        "compressed request bodies"
    } else if headers.keys().any(|name| overrides(name.as_str())) {
        "headers that override the method"
    } else {
        return Ok(());
    };
    Err(Refusal::unsupported(what))
}

/// The lines of a header as one value, unless that is empty.
fn header(headers: &HeaderMap, name: &str) -> Result<Option<String>, Refusal> {
    let lines: Result<Vec<&str>, _> =
        headers.get_all(name).iter().map(|line| line.to_str()).collect();
    let lines =
        lines.map_err(|_| Refusal::bad_request(format!("the header {name} is not ASCII")))?;
    Ok(Some(lines.join(", ")).filter(|value| !value.is_empty()))
}

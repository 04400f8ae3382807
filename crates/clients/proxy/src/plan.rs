//! Decides whether a request reads or writes, and turns a write into an intent.
//!
//! A request that fits no route, or that has parts which its route does not declare, is *unmapped*:
//! it is marked in its metadata, so that the gate holds it whatever the policy allows.
//! Invariant: apart from its idempotency key, all that a write sends is in its payload or metadata.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use calls::{Effect, Repeats};
use hyper::Request;
use payloads::http::form::{self, Pairs};
use payloads::http::{Encoding, Format, FromUrl, RESEMBLED_ROUTES_MAX};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use types::Digest;

use crate::answer::Refusal;
use crate::body::Body;
use crate::git::{self, Push};
use crate::graphql;
use crate::headers::{FORMAT_HEADERS, header};
use crate::near_miss::NearMiss;
use crate::path::Path;
use crate::pattern::{Params, is_method};
use crate::route::{self, Matched, Route};
use crate::service::Service;
use crate::target_key::TargetKey;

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
    /// Set if it may be repeated after its answer was lost.
    pub(crate) target_key: Option<TargetKey>,
    pub(crate) push: Option<Push>,
    pub(crate) repeat_window: Duration,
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
        let path = self.path(request, is_rebased)?;
        let found = route::find(&self.routes, request.method().as_str(), &path);
        let found = found.map_err(Refusal::by_route)?;
        let parsed = self.parse(request, path, found.as_ref().map(|found| found.route))?;
        let format = parsed.body.format;
        let is_accepted =
            self.formats.contains(&format) || matches!(format, Format::Multipart | Format::Git);
        let is_body_expected =
            format == Format::None || (is_accepted && !matches!(&*parsed.method, "GET" | "HEAD"));
        let mut found = match found {
            None => Err("none matches its method and path exactly"),
            Some(_) if !is_body_expected && parsed.is_multipart() => {
                Err("its body is a multipart form, and the route lacks `multipart: true`")
            }
            Some(_) if !is_body_expected => Err("its method or `formats` allows no such body"),
            Some(_) if parsed.overrides().next().is_some() => {
                Err("a parameter overrides its method")
            }
            Some(found) => Ok(found),
        };
        let mut mutations = None;
        if found.as_ref().is_ok_and(|found| found.route.graphql) {
            mutations = graphql::mutations(&parsed.query, &parsed.body);
            if mutations.is_none() {
                found = Err("it is not a single GraphQL document that the proxy can read");
            }
        }
        let is_query = mutations.as_ref().is_some_and(Vec::is_empty);
        let is_probe = found.is_ok() && format == Format::Git && parsed.body.bytes == git::FLUSH;
        if is_query || is_probe || found.as_ref().is_ok_and(|found| found.route.read) {
            let query = utf8_percent_encode(request.uri().query().unwrap_or_default(), ESCAPED);
            return Ok(Plan::Read(parsed.into_outgoing(&query.to_string())));
        }
        self.refuse_unlisted(request.headers())?;
        let route = found.as_ref().ok().map(|found| found.route);
        let mut write = self.write(parsed, found)?;
        self.add_twins(&mut write, route, mutations.as_deref())?;
        if let Some(mutations) = mutations {
            write.metadata["http"]["mutations"] = mutations.into();
        }
        if let Some(key) = header(request.headers(), &self.idempotency_header)? {
            write.key_digest = Some(Digest::of(key.as_bytes()).to_string());
            write.repeat_window = self.key_lifetime;
            if !self.honours_keys_for.is_zero() {
                write.target_key = TargetKey::new(&write, &key);
            }
            write.outgoing.headers.insert(self.idempotency_header.clone(), key);
        }
        Ok(Plan::Write(Box::new(write)))
    }

    fn path(&self, request: &Request<Bytes>, is_rebased: bool) -> Result<Path, Refusal> {
        let sent = request.uri().path();
        let prefixes = self.strip_prefixes.iter().filter(|_| is_rebased);
        let mut rests = prefixes.filter_map(|prefix| sent.strip_prefix(prefix.as_str()));
        Path::parse(rests.find(|rest| rest.starts_with('/')).unwrap_or(sent))
            .map_err(Refusal::bad_request)
    }

    fn parse(
        &self,
        request: &Request<Bytes>,
        path: Path,
        route: Option<&Route>,
    ) -> Result<Parsed, Refusal> {
        let query = request.uri().query().unwrap_or_default();
        let mut headers = self.relayed(request.headers())?;
        let mut no_type = String::new();
        let content_type = headers.get_mut("content-type").unwrap_or(&mut no_type);
        let body = Body::decode(content_type, request.body().clone(), route);
        Ok(Parsed {
            method: request.method().to_string(),
            path,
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
        let route = mapped.as_ref().ok().map(|(_, _, found)| found.route);
        // A push names the old id of each ref, so the server itself refuses a repeat.
        let repeats = route.is_some_and(|route| route.repeats || route.git);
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
            target_key: None,
            repeat_window: if repeats { Duration::ZERO } else { self.repeat_window },
            push: parsed.body.push.take(),
            encoding: Encoding {
                format: parsed.body.format,
                from_url,
                lists: parsed.body.lists.clone(),
            },
            outgoing: parsed.into_outgoing(&encoded_query),
        };
        if let Some(why) = why_unmapped {
            write.leave_to_people(&why);
        }
        write.describe("resembles", resembles);
        write.describe("lists", write.encoding.lists.clone());
        write.describe("ignored", route.map(Route::ignored_pointers).unwrap_or_default());
        Ok(write)
    }

    /// A request that could not be read may call any mutation whose name it contains.
    fn add_twins(
        &self,
        write: &mut Write,
        route: Option<&Route>,
        mutations: Option<&[String]>,
    ) -> Result<(), Refusal> {
        let http = &write.metadata["http"];
        let twins = if let Some(called) = mutations {
            graphql::twins(route.into_iter(), |name| called.iter().any(|one| one == name))
        } else {
            let resembled = http["resembles"].as_array().map_or(&[][..], Vec::as_slice);
            let is_resembled = |route: &&Route| resembled.contains(&json!(route.resource));
            let (body, query) = (write.payload.get(), http["query"].to_string());
            let routes = self.routes.iter().filter(is_resembled);
            graphql::twins(routes, |name| body.contains(name) || query.contains(name))
        };
        if twins.len() > RESEMBLED_ROUTES_MAX {
            return Err(Refusal::bad_request("it has too many kinds of mutations; divide it"));
        }
        write.describe("twins", twins.into_iter().map(str::to_owned).collect());
        Ok(())
    }
}

impl Write {
    pub(crate) fn repeats(&self) -> Repeats<'_> {
        let target_key = self.target_key.as_ref().map(|key| key.text.as_str());
        Repeats {
            run_start: None,
            window: self.repeat_window,
            key: self.key_digest.as_deref(),
            target_key,
        }
    }

    /// Makes the gate hold it whatever the policy allows, with this reason.
    pub(crate) fn leave_to_people(&mut self, why: &str) {
        self.metadata["http"]["why_unmapped"] = why.into();
        self.metadata["http"]["unmapped"] = true.into();
    }

    /// What it has changed, by the service's answer.
    pub(crate) fn effect(&self, service: &Service, status: u16, answer: &[u8]) -> Effect {
        match (service.effect(status, answer), &self.push) {
            (Effect::Done, Some(push)) => push.effect(answer),
            (Effect::Done, None) if self.metadata["http"]["mutations"].is_array() => {
                graphql::effect(answer, &service.graphql_failed_when)
            }
            (effect, _) => effect,
        }
    }

    /// Adds a list to its metadata, unless that is empty.
    fn describe(&mut self, name: &str, list: Vec<String>) {
        if !list.is_empty() {
            self.metadata["http"][name] = list.into();
        }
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
    fn is_multipart(&self) -> bool {
        self.body.format != Format::Multipart
            && self.headers.get("content-type").is_some_and(|it| it.starts_with("multipart/form"))
    }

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
    let what = if !is_method(request.method().as_str()) || request.method() == "CONNECT" {
        "this method"
    } else if !matches!(&*text("upgrade"), "" | "h2c") {
        // A client that offers h2c goes on with HTTP/1.1.
        "WebSockets or other protocol upgrades"
    } else if headers.contains_key("signature") || text("authorization").contains("signature=") {
        "signed requests"
    } else if !matches!(&*text("content-encoding"), "" | "identity") {
        "any compression of a body but gzip"
    } else if headers.keys().any(|name| overrides(name.as_str())) {
        "headers that override the method"
    } else {
        return Ok(());
    };
    Err(Refusal::unsupported(what))
}

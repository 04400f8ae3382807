//! Writes a service file from an OpenAPI document of version 2 or 3.
//!
//! Invariant: only GET and HEAD become reads. An operation that gets no route is held.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use url::Url;

use crate::config::is_plain;
use crate::pattern::Pattern;
use crate::service::Service;

const METHODS: [&str; 8] = ["get", "head", "post", "put", "patch", "delete", "options", "trace"];
/// References that are followed from one to the next.
const REFERENCES_MAX: usize = 16;
/// Characters of the part of a resource that names its operation.
const OPERATION_CHARS_MAX: usize = 120;
/// The documents of large services exceed the library's default.
const YAML_NODES_MAX: usize = 10_000_000;

/// A service file while it is written.
struct Draft<'d> {
    document: &'d Value,
    name: &'d str,
    formats: BTreeSet<&'static str>,
    headers: BTreeSet<&'d str>,
    /// Each line of `routes`, after the key by which it is sorted.
    routes: Vec<(Vec<u8>, String)>,
    skipped: Vec<String>,
}

/// The service file for a document in JSON or YAML. Its resources begin with `name`.
///
/// # Errors
/// An invalid name, or why the text is no such document.
pub fn service_from_openapi(name: &str, text: &str) -> Result<String, String> {
    if !is_plain(name) {
        return Err(format!("`{name}` is no name for a service; use letters, digits, `_` and `-`"));
    }
    let document = parse(text.trim_start_matches('\u{feff}'))?;
    let is_openapi = document.get("openapi").or(document.get("swagger")).is_some();
    let paths = document["paths"].as_object().filter(|paths| is_openapi && !paths.is_empty());
    let paths = paths.ok_or("it is no OpenAPI document with `paths`")?;
    let (origin, base) = server(&document);
    let (formats, headers, routes, skipped) = Default::default();
    let mut draft = Draft { document: &document, name, formats, headers, routes, skipped };
    for (path, item) in paths.iter().filter(|(path, _)| !path.starts_with("x-")) {
        draft.add_path(&format!("{base}{path}"), item);
    }
    let file = draft.into_file(origin.as_deref());
    let placeholder = if origin.is_some() { "" } else { "origin: https://service.example\n" };
    Service::from_yaml(name, &format!("{file}{placeholder}"))?;
    Ok(file)
}

impl<'d> Draft<'d> {
    fn add_path(&mut self, path: &str, item: &'d Value) {
        let item = resolve(self.document, item);
        if item.get("$ref").is_some() {
            self.skipped.push(format!("{path:?}, which is described in another file"));
        }
        let template = template(path);
        for (method, operation) in METHODS.iter().filter_map(|it| Some((it, item.get(it)?))) {
            let pattern = format!("{} {template}", method.to_uppercase());
            if path.contains(['*', '#']) || Pattern::parse(&pattern).is_none() {
                self.skipped.push(format!("{} {path:?}", method.to_uppercase()));
                continue;
            }
            let keys = self.keys(method, path, item, operation);
            // Routes are tried in order, so a literal segment comes before a parameter.
            let rank = |segment: &str| match segment.find(['{', '*']) {
                None => 0,
                Some(0) if segment.ends_with('}') => 2,
                Some(_) => 1,
            };
            let line = format!("  - {{ match: {}, {keys} }}\n", json!(pattern));
            self.routes.push((template.split('/').map(rank).collect(), line));
        }
    }

    /// The keys of an operation's route, apart from `match`.
    fn keys(&mut self, method: &str, path: &str, item: &'d Value, operation: &'d Value) -> String {
        let document = self.document;
        let parameters = |place: &'static str| {
            let all = [item, operation].into_iter().flat_map(|owner| items(&owner["parameters"]));
            let all = all.map(move |one| resolve(document, one));
            all.filter(move |one| one["in"] == place).filter_map(|one| one["name"].as_str())
        };
        self.headers.extend(parameters("header"));
        if matches!(method, "get" | "head") {
            return "read: true".into();
        }
        let id = operation["operationId"].as_str().map(words).filter(|id| !id.is_empty());
        let id = id.unwrap_or_else(|| words(&format!("{method} {path}")));
        let resource = format!("{}.{id:.OPERATION_CHARS_MAX$}", self.name);
        let mut keys = vec![format!("resource: {}", resource.trim_end_matches(['.', '_']))];
        let query: BTreeSet<_> = parameters("query").collect();
        keys.extend((!query.is_empty()).then(|| format!("query: {}", json!(query))));
        let content = resolve(document, &operation["requestBody"])["content"].as_object();
        let consumed = items(operation.get("consumes").unwrap_or(&document["consumes"]));
        let media = content.into_iter().flat_map(|content| content.keys().map(String::as_str));
        let mut formats: BTreeSet<_> =
            media.chain(consumed.filter_map(Value::as_str)).map(format_of).collect();
        keys.extend(formats.remove("multipart").then(|| "multipart: true".to_owned()));
        self.formats.extend(formats);
        let lists = self.lists(item, operation);
        keys.extend((!lists.is_empty()).then(|| format!("lists: {}", json!(lists))));
        keys.join(", ")
    }

    /// The arrays of a form, whose names a client repeats unless the document says otherwise.
    fn lists(&self, item: &'d Value, operation: &'d Value) -> BTreeSet<&'d str> {
        let resolved = |value: &'d Value| resolve(self.document, value);
        let parameters = [item, operation].into_iter().flat_map(|it| items(&it["parameters"]));
        let is_repeated = |it: &&Value| it["in"] == "formData" && it["collectionFormat"] == "multi";
        let repeated = parameters.map(resolved).filter(is_repeated);
        let mut names: BTreeSet<_> = repeated.filter_map(|it| it["name"].as_str()).collect();
        let content = resolved(&operation["requestBody"])["content"].as_object();
        let bodies = content.into_iter().flatten();
        for (_, body) in bodies.filter(|(it, _)| matches!(format_of(it), "form" | "multipart")) {
            let fields = resolved(&body["schema"])["properties"].as_object();
            for (name, field) in fields.into_iter().flatten() {
                let encoding = &body["encoding"][name];
                let is_plain = encoding["style"] != "deepObject" && encoding["explode"] != false;
                names.extend((is_plain && resolved(field)["type"] == "array").then_some(&**name));
            }
        }
        names
    }

    fn into_file(mut self, origin: Option<&str>) -> String {
        let mut file = vec![
            "# Check this file before you use it: refuse routes that hand out credentials, and\n\
             # give a resource to any GET that writes.\n"
                .to_owned(),
        ];
        file.push(match origin {
            Some(origin) => format!("origin: {}\n", json!(origin)),
            None => "# The document names no server, so set `origin`.\n".into(),
        });
        file.push(format!("credentials: {}\n", self.credentials()));
        if !self.headers.is_empty() {
            file.push("# List those of these headers that change what a request does:\n".into());
            file.push(format!("# forward_headers: {:?}\n", Vec::from_iter(&self.headers)));
        }
        file.extend(
            (!self.formats.is_empty()).then(|| format!("formats: {}\n", json!(self.formats))),
        );
        file.extend(self.skipped.iter().map(|what| format!("# No route, and so held: {what}\n")));
        self.routes.sort_by(|(one, _), (other, _)| one.cmp(other));
        file.push(if self.routes.is_empty() { "routes: []\n" } else { "routes:\n" }.into());
        file.extend(self.routes.into_iter().map(|(_, line)| line));
        file.concat()
    }

    /// Those of the first security scheme that uses a header.
    fn credentials(&self) -> Value {
        let schemes = self.document.pointer("/components/securitySchemes");
        let schemes = schemes.unwrap_or(&self.document["securityDefinitions"]).as_object();
        let secret = format!("${{secret:{}}}", self.name);
        for scheme in schemes.into_iter().flat_map(|all| all.values()) {
            let kind = scheme["scheme"].as_str().or(scheme["type"].as_str()).unwrap_or_default();
            match (&*kind.to_ascii_lowercase(), scheme["name"].as_str()) {
                ("apikey", Some(header)) if scheme["in"] == "header" => {
                    return json!({ header: secret });
                }
                ("basic", _) => return json!({ "Authorization": format!("Basic {secret}") }),
                ("bearer" | "oauth2", _) => break,
                _ => {}
            }
        }
        json!({ "Authorization": format!("Bearer {secret}") })
    }
}

fn parse(text: &str) -> Result<Value, String> {
    if text.trim_start().starts_with('{') {
        return serde_json::from_str(text).map_err(|error| format!("its JSON is invalid: {error}"));
    }
    let options = serde_yaml::options! {
        budget: serde_yaml::budget! { max_nodes: YAML_NODES_MAX, max_events: 2 * YAML_NODES_MAX },
        strict_booleans: true,
        with_snippet: false,
    };
    serde_yaml::from_str_with_options(text, options)
        .map_err(|error| format!("its YAML is invalid: {error}"))
}

/// The origin of the first server, if the document names one, and the path below it.
fn server(document: &Value) -> (Option<String>, String) {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let first = &document["servers"][0];
    let mut url = match document["host"].as_str() {
        Some(host) => format!("https://{host}{}", text(&document["basePath"])),
        None => text(first.get("url").unwrap_or(&document["basePath"])),
    };
    for (name, variable) in first["variables"].as_object().into_iter().flatten() {
        url = url.replace(&format!("{{{name}}}"), &text(&variable["default"]));
    }
    let (origin, path) = match Url::parse(&url) {
        Ok(whole) => (Some(whole.origin().ascii_serialization()), whole.path().to_owned()),
        Err(_) => (None, Some(url).filter(|url| url.starts_with('/')).unwrap_or_default()),
    };
    (origin, path.trim_end_matches('/').to_owned())
}

/// A path as a pattern, in which a segment has at most one parameter, with a plain name.
fn template(path: &str) -> String {
    let segment = |text: &str| {
        let mut parts = text.split(['{', '}']);
        match parts.clone().collect::<Vec<_>>()[..] {
            [before, name, after] => {
                let plain = name.replace(|letter: char| !is_plain(&letter.to_string()), "_");
                format!("{before}{{{plain}}}{after}")
            }
            _ => parts.by_ref().step_by(2).collect::<Vec<_>>().join("*"),
        }
    };
    path.split('/').map(segment).collect::<Vec<_>>().join("/")
}

/// The plain words of a text, with dots between them.
fn words(text: &str) -> String {
    let parts =
        text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"_-".contains(letter));
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(".")
}

fn format_of(media: &str) -> &'static str {
    match media.split(';').next().unwrap_or_default().trim() {
        "application/x-www-form-urlencoded" => "form",
        "multipart/form-data" => "multipart",
        media if media.ends_with("json") => "json",
        media if media.starts_with("text/") || media.ends_with("xml") => "text",
        _ => "binary",
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Follows references within the document.
fn resolve<'d>(document: &'d Value, value: &'d Value) -> &'d Value {
    let target = |from: &&'d Value| document.pointer(from["$ref"].as_str()?.strip_prefix('#')?);
    std::iter::successors(Some(value), target).take(REFERENCES_MAX).last().unwrap_or(value)
}

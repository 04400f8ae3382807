//! Writes a service file from an OpenAPI document of version 2 or 3.
//!
//! Invariant: only GET and HEAD become reads. An operation that gets no route is held.

mod resources;
mod servers;

use std::collections::{BTreeSet, HashMap};

use serde_json::{Value, json};

use self::resources::{Named, resources};
use self::servers::Server;
use crate::config::is_plain;
use crate::pattern::Pattern;
use crate::service::Service;

const METHODS: [&str; 8] = ["get", "head", "post", "put", "patch", "delete", "options", "trace"];
/// References that are followed from one to the next.
const REFERENCES_MAX: usize = 16;
const HELD: &str = "No route, and so held";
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
    /// Comments on operations that get no route of their own.
    remarks: Vec<String>,
}

struct Operation<'d> {
    method: &'static str,
    path: &'d str,
    /// What the document says about its path.
    item: &'d Value,
    value: &'d Value,
    /// Those that it has in place of the document's.
    servers: Option<Vec<Server>>,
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
    let (formats, headers, routes, remarks) = Default::default();
    let mut draft = Draft { document: &document, name, formats, headers, routes, remarks };
    let main = Server::from_document(&document);
    let mut operations = Vec::new();
    for (path, item) in paths.iter().filter(|(path, _)| !path.starts_with("x-")) {
        operations.extend(draft.operations(path, item));
    }
    let origin = origin(&main, &operations);
    draft.add_routes(&operations, &main, origin.as_deref());
    let file = draft.into_file(origin.as_deref());
    let placeholder = if origin.is_some() { "" } else { "origin: https://service.example\n" };
    Service::from_yaml(name, &format!("{file}{placeholder}"))?;
    Ok(file)
}

impl<'d> Draft<'d> {
    fn operations(&mut self, path: &'d str, item: &'d Value) -> Vec<Operation<'d>> {
        let item = resolve(self.document, item);
        if item.get("$ref").is_some() {
            self.remarks.push(format!("{HELD}: {path:?}, which is described in another file"));
        }
        let found = METHODS.into_iter().filter_map(|method| {
            let value = item.get(method)?;
            let servers = Server::overrides(self.document, item, value);
            Some(Operation { method, path, item, value, servers })
        });
        found.collect()
    }

    fn add_routes(&mut self, operations: &[Operation<'d>], main: &Server, origin: Option<&str>) {
        let (mut writes, mut names, mut shapes) = (Vec::new(), Vec::new(), HashMap::new());
        for operation in operations {
            let Some(pattern) = self.pattern(operation, main, origin) else { continue };
            if let Some(first) = shapes.get(&shape(&pattern)).filter(|_| !operation.is_read()) {
                let remark = format!("Counts as {first:?}, which has the same URLs: {pattern:?}");
                self.remarks.push(remark);
            }
            shapes.entry(shape(&pattern)).or_insert_with(|| pattern.clone());
            let keys = self.keys(operation);
            if operation.is_read() {
                self.add_route(&pattern, "read: true");
                continue;
            }
            let line = format!("{} {}{}", operation.method, main.base, operation.path);
            names.push(Named { id: operation.value["operationId"].as_str(), line });
            writes.push((pattern, keys));
        }
        for ((pattern, mut keys), resource) in writes.into_iter().zip(resources(self.name, &names))
        {
            keys.insert(0, format!("resource: {resource}"));
            self.add_route(&pattern, &keys.join(", "));
        }
    }

    /// The pattern of an operation's route. If it can have none, the file says why.
    fn pattern(
        &mut self,
        operation: &Operation<'_>,
        main: &Server,
        origin: Option<&str>,
    ) -> Option<String> {
        let (method, path) = (operation.method.to_uppercase(), operation.path);
        let mut server = main;
        if let Some(own) = &operation.servers {
            let Some(found) = own.iter().find(|server| server.is_at(origin)) else {
                let url = &own.first()?.url;
                self.remarks.push(format!("Needs another service, for {url:?}: {method} {path:?}"));
                return None;
            };
            server = found;
        }
        let path = format!("{}{path}", server.base);
        let pattern = format!("{method} {}", template(&path));
        if path.contains(['*', '#']) || Pattern::parse(&pattern).is_none() {
            self.remarks.push(format!("{HELD}: {method} {path:?}"));
            return None;
        }
        Some(pattern)
    }

    fn add_route(&mut self, pattern: &str, keys: &str) {
        // Routes are tried in order, so a literal segment comes before a parameter.
        let rank = |segment: &str| match segment.find(['{', '*']) {
            None => 0,
            Some(0) if segment.ends_with('}') => 2,
            Some(_) => 1,
        };
        let line = format!("  - {{ match: {}, {keys} }}\n", json!(pattern));
        self.routes.push((pattern.split('/').map(rank).collect(), line));
    }

    /// The keys of a write's route, apart from `match` and `resource`.
    fn keys(&mut self, found: &Operation<'d>) -> Vec<String> {
        let (item, operation) = (found.item, found.value);
        let document = self.document;
        let parameters = |place: &'static str| {
            let all = [item, operation].into_iter().flat_map(|owner| items(&owner["parameters"]));
            let all = all.map(move |one| resolve(document, one));
            all.filter(move |one| one["in"] == place).filter_map(|one| one["name"].as_str())
        };
        self.headers.extend(parameters("header"));
        let mut keys = Vec::new();
        if found.is_read() {
            return keys;
        }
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
        keys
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
            None => "# The document names no server for HTTP, so set `origin`.\n".into(),
        });
        file.push(format!("credentials: {}\n", self.credentials()));
        if !self.headers.is_empty() {
            file.push("# A write with one of these headers is refused until you list it:\n".into());
            file.push(format!("# forward_headers: {:?}\n", Vec::from_iter(&self.headers)));
        }
        file.extend(
            (!self.formats.is_empty()).then(|| format!("formats: {}\n", json!(self.formats))),
        );
        file.extend(self.remarks.iter().map(|remark| format!("# {remark}\n")));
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

impl Operation<'_> {
    fn is_read(&self) -> bool {
        matches!(self.method, "get" | "head")
    }
}

/// That of the document's server. If no operation is there, it is that of the first one's server.
fn origin(main: &Server, operations: &[Operation<'_>]) -> Option<String> {
    let is_there = |operation: &Operation<'_>| {
        let servers = operation.servers.as_ref();
        servers.is_none_or(|own| own.iter().any(|server| server.is_at(main.origin.as_deref())))
    };
    if operations.iter().any(is_there) {
        return main.origin.clone();
    }
    let mut servers = operations.iter().flat_map(|operation| operation.servers.iter().flatten());
    servers.find_map(|server| server.origin.clone()).or_else(|| main.origin.clone())
}

/// Equal for patterns that match the same requests.
fn shape(pattern: &str) -> String {
    pattern.trim_end_matches('/').split(['{', '}']).step_by(2).collect::<Vec<_>>().join("*")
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

//! JSON-RPC messages: those of clients, which are read strictly, and responses.
//!
//! Invariant: a message that a server could read as another method or tool is refused.

use calls::json::Object;
use calls::names::is_tool_name;
use hyper::StatusCode;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::limits::ID_BYTES_MAX;

pub(crate) const PARSE_ERROR: i64 = -32700;
pub(crate) const INVALID_REQUEST: i64 = -32600;
pub(crate) const METHOD_NOT_FOUND: i64 = -32601;
pub(crate) const INVALID_PARAMS: i64 = -32602;
pub(crate) const INTERNAL_ERROR: i64 = -32603;
pub(crate) const HEADER_MISMATCH: i64 = -32020;
pub(crate) const MISSING_CAPABILITY: i64 = -32021;
pub(crate) const UNSUPPORTED_VERSION: i64 = -32022;

pub(crate) const CALL: &str = "tools/call";
pub(crate) const CANCELLED: &str = "notifications/cancelled";
pub(crate) const LISTEN: &str = "subscriptions/listen";
pub(crate) const INITIALIZE: &str = "initialize";
pub(crate) const INITIALIZED: &str = "notifications/initialized";

/// Members of `_meta` that every request has from revision 2026-07-28 on.
pub(crate) const META_VERSION: &str = "io.modelcontextprotocol/protocolVersion";
pub(crate) const META_CAPABILITIES: &str = "io.modelcontextprotocol/clientCapabilities";
pub(crate) const META_CLIENT: &str = "io.modelcontextprotocol/clientInfo";
pub(crate) const TASKS_EXTENSION: &str = "io.modelcontextprotocol/tasks";

/// The questions in a server's `input_required`.
pub(crate) const INPUT_REQUESTS: &str = "inputRequests";
/// What a client's retry carries of it.
pub(crate) const REQUEST_STATE: &str = "requestState";
pub(crate) const INPUT_RESPONSES: &str = "inputResponses";

/// How the ids of the proxy's own requests begin.
const OWN_ID: &str = "qgate-";

/// A request, notification or response on its way to a server.
#[derive(Debug, Clone)]
pub(crate) struct Message {
    /// All of it, on one line.
    pub(crate) text: String,
    pub(crate) id: Option<Value>,
    /// Empty for a response.
    pub(crate) method: String,
    pub(crate) params: Object,
}

/// Why a client's message is not relayed.
#[derive(Debug)]
pub(crate) struct Invalid {
    pub(crate) id: Value,
    pub(crate) code: i64,
    pub(crate) why: String,
}

impl Message {
    /// A request, or without an id a notification.
    pub(crate) fn new(id: Option<Value>, method: &str, params: Object) -> Self {
        let mut envelope = Object::default().with("jsonrpc", "2.0");
        if let Some(id) = &id {
            envelope = envelope.with("id", id);
        }
        let text = envelope.with("method", method).with("params", &params).to_string();
        Self { text, id, method: method.to_owned(), params }
    }

    /// The response to a request of the server.
    pub(crate) fn response(response: &Object) -> Self {
        let (text, id) = (response.to_string(), response.get("id"));
        Self { text, id, method: String::new(), params: Object::default() }
    }

    /// Reads what a client sent.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, Invalid> {
        let refuse = |code, why: String| Invalid { id: Value::Null, code, why };
        let unreadable = |error: &dyn std::error::Error| {
            refuse(PARSE_ERROR, format!("the message is not JSON: {error}"))
        };
        let text = str::from_utf8(bytes).map_err(|error| unreadable(&error))?.trim();
        if text.starts_with('[') {
            let why = "batches are not supported; send one message at a time";
            return Err(refuse(INVALID_REQUEST, why.into()));
        }
        let envelope = Object::parse(text).map_err(|error| match error.is_data() {
            true => refuse(INVALID_REQUEST, format!("the message is not valid: {error}")),
            false => unreadable(&error),
        })?;
        let id = envelope.raw("id").map(request_id).transpose();
        let id = id.map_err(|why| refuse(INVALID_REQUEST, why))?;
        let refuse = |code, why| Invalid { id: id.clone().unwrap_or_default(), code, why };
        let method = method(&envelope).map_err(|why| refuse(INVALID_REQUEST, why.into()))?;
        let params = envelope.raw("params").map(|params| Object::parse(params.get())).transpose();
        let params = params.map_err(|error| refuse(INVALID_PARAMS, format!("params: {error}")))?;
        let params = params.unwrap_or_default();
        if method == CALL {
            if id.is_none() {
                return Err(refuse(INVALID_REQUEST, "tools/call needs an id".into()));
            }
            check_call(&params).map_err(|why| refuse(INVALID_PARAMS, why.into()))?;
        }
        Ok(Self { text: one_line(text), id, method, params })
    }

    /// The id of a request; that of a response is the server's.
    pub(crate) fn request_id(&self) -> Option<&Value> {
        self.id.as_ref().filter(|_| !self.method.is_empty())
    }

    /// The revision that it names in `_meta`, as requests without a session do.
    pub(crate) fn version(&self) -> Option<String> {
        self.params.object("_meta").text(META_VERSION)
    }
}

impl Invalid {
    pub(crate) fn response(&self) -> Object {
        error(&self.id, self.code, &self.why)
    }
}

/// The responses to a refused message: one for each of its requests, or else one without an id.
pub(crate) fn refusals(ids: &[Value], code: i64, why: &str) -> Vec<Object> {
    let ids = if ids.is_empty() { &[Value::Null] } else { ids };
    ids.iter().map(|id| error(id, code, why)).collect()
}

pub(crate) fn result(id: &Value, result: &Object) -> Object {
    Object::default().with("jsonrpc", "2.0").with("id", id).with("result", result)
}

pub(crate) fn error(id: &Value, code: i64, message: &str) -> Object {
    Object::of(&json!({"jsonrpc": "2.0", "id": id, "error": {"code": code, "message": message}}))
}

/// Whether a message of a server is the response to this request.
pub(crate) fn answers(message: &Object, id: &Value) -> bool {
    !message.has("method") && message.get::<Value>("id").as_ref() == Some(id)
}

/// The HTTP status that revision 2026-07-28 prescribes for a response.
pub(crate) fn status_of(response: &Object) -> StatusCode {
    match response.object("error").get("code") {
        Some(METHOD_NOT_FOUND) => StatusCode::NOT_FOUND,
        Some(
            PARSE_ERROR | INVALID_REQUEST | INVALID_PARAMS | HEADER_MISMATCH | MISSING_CAPABILITY
            | UNSUPPORTED_VERSION,
        ) => StatusCode::BAD_REQUEST,
        _ => StatusCode::OK,
    }
}

/// An id that no client can guess, so that none can have its own request's response mistaken for
/// this one's. It carries the id that it stands for.
pub(crate) fn own_id(replaced: &Value) -> Value {
    Value::String(format!("{OWN_ID}{}:{replaced}", client::fresh_key()))
}

/// The id that one of [`own_id`] stands for.
pub(crate) fn replaced_id(id: &Value) -> Option<Value> {
    let (_, replaced) = id.as_str()?.strip_prefix(OWN_ID)?.split_once(':')?;
    serde_json::from_str(replaced).ok()
}

/// Valid JSON on one line. Line breaks can only be white space there, but a server that reads
/// lines would take what is between two of them for a message of its own.
pub(crate) fn one_line(json: &str) -> String {
    json.replace(['\r', '\n'], " ")
}

fn request_id(id: &RawValue) -> Result<Value, String> {
    let is_scalar = !id.get().starts_with(['{', '[', 't', 'f']) && id.get().len() <= ID_BYTES_MAX;
    let id = is_scalar.then(|| serde_json::from_str(id.get()).ok()).flatten();
    id.ok_or_else(|| format!("id must be a number or a string of at most {ID_BYTES_MAX} bytes"))
}

fn method(envelope: &Object) -> Result<String, &'static str> {
    let is_response = envelope.keys().any(|key| matches!(key, "result" | "error"));
    let known: &[&str] = match is_response {
        true => &["jsonrpc", "id", "result", "error"],
        false => &["jsonrpc", "id", "method", "params"],
    };
    // Some parsers ignore the case of keys, and would find a second method in `Method`.
    if envelope.keys().any(|key| !known.contains(&key)) {
        return Err("the message has a member that JSON-RPC does not define for it");
    }
    if is_response {
        return Ok(String::new());
    }
    let method = envelope.text("method").unwrap_or_default();
    if method.is_empty() || !method.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err("method must be a string of visible ASCII characters");
    }
    if method != CALL && folded(&method) == folded(CALL) {
        return Err("the method is spelled tools/call");
    }
    Ok(method)
}

fn check_call(params: &Object) -> Result<(), &'static str> {
    let is_alias = |key: &str, of: &str| key != of && folded(key) == of;
    if params.keys().any(|key| is_alias(key, "name") || is_alias(key, "arguments")) {
        return Err("the members of params are spelled name and arguments");
    }
    if !params.text("name").is_some_and(|name| is_tool_name(&name)) {
        return Err("name must be a tool's name: at most 256 bytes, without control characters \
                    or white space at its ends");
    }
    match params.raw("arguments") {
        Some(arguments) if !arguments.get().starts_with('{') => Err("arguments must be an object"),
        _ => Ok(()),
    }
}

/// What is left of a name for a reader that ignores case and separators.
fn folded(name: &str) -> String {
    let letters = name.chars().flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    letters.filter(|letter| letter.is_alphanumeric()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn what_a_server_could_read_differently_is_refused() {
        let call = |params| format!(r#"{{"id":1,"method":"tools/call","params":{params}}}"#);
        let cases = [
            (r#"[{"id":1,"method":"ping"}]"#.to_owned(),                        INVALID_REQUEST),
            (r#"{"id":1,"method":"ping"}{"id":2,"method":"ping"}"#.into(),      PARSE_ERROR),
            (r#"{"id":1,"method":"ping","\u006dethod":"tools/call"}"#.into(),   INVALID_REQUEST),
            (r#"{"id":1,"method":"ping","Method":"tools/call"}"#.into(),        INVALID_REQUEST),
            (r#"{"id":1,"result":{},"method":"tools/call"}"#.into(),            INVALID_REQUEST),
            (r#"{"id":1,"method":"Tools/Call"}"#.into(),                        INVALID_REQUEST),
            (r#"{"id":1,"method":"tools/call\u0000x"}"#.into(),                 INVALID_REQUEST),
            (r#"{"id":1,"method":["tools/call"]}"#.into(),                      INVALID_REQUEST),
            (r#"{"id":{},"method":"ping"}"#.into(),                             INVALID_REQUEST),
            (r#"{"method":"tools/call","params":{"name":"a"}}"#.into(),         INVALID_REQUEST),
            (r#"{"id":null,"method":"tools/call","params":{"name":"a"}}"#.into(), INVALID_REQUEST),
            (call(r#"["write", {}]"#),                                          INVALID_PARAMS),
            (call(r#"{"name":"read","name":"write"}"#),                         INVALID_PARAMS),
            (call(r#"{"name":"read","NAME":"write"}"#),                         INVALID_PARAMS),
            (call(r#"{"name":"write","argumentſ":{}}"#),                        INVALID_PARAMS),
            (call(r#"{"name":["write"]}"#),                                     INVALID_PARAMS),
            (call(r#"{"name":"write "}"#),                                      INVALID_PARAMS),
            (call(r#"{"name":"write","arguments":"{}"}"#),                      INVALID_PARAMS),
        ];
        for (text, code) in cases {
            assert_eq!(Message::parse(text.as_bytes()).expect_err(&text).code, code, "{text}");
        }
    }

    #[test]
    fn a_message_keeps_its_bytes_but_for_line_breaks() {
        let text = "{\"id\":1, \"method\":\"tools\\/list\",\"params\":{\"x\":\r{\"y\":1.0}\n}}";
        let message = Message::parse(text.as_bytes()).unwrap();
        assert_eq!(message.method, "tools/list");
        assert_eq!(message.text, r#"{"id":1, "method":"tools\/list","params":{"x": {"y":1.0} }}"#);
    }

    #[test]
    fn an_own_id_names_the_one_it_replaces() {
        for id in [json!(7), json!("a:\"b\""), Value::Null] {
            assert_eq!(replaced_id(&own_id(&id)), Some(id.clone()));
            assert_ne!(own_id(&id), own_id(&id));
            assert_eq!(replaced_id(&id), None);
        }
    }
}

//! The server's list of tools: the result tool is added to it, and definitions are learned from it.

use calls::json::{Object, Raw, raw};
use calls::names::is_tool_name;
use serde_json::{Value, json};

use super::state::{Definition, State};
use super::structured::OutputSchema;
use crate::limits::{RESULT_WAIT_MAX, TOOL_PAGES_MAX, TOOLS_MAX};
use crate::upstream::{Peer, Request, Upstream};
use crate::users::UserId;
use crate::wire::headers::{self, PARAM};
use crate::wire::message::Invalid;

/// One page of `tools/list`, as clients get it.
pub(super) fn amended(
    state: &State,
    user: Option<&UserId>,
    page: Object,
    is_first: bool,
) -> Object {
    let Some(mut tools) = page.get::<Vec<Raw>>("tools") else { return page };
    let own = &state.settings.result_tool;
    tools.retain(|tool| {
        let tool = Object::parse(tool.get()).unwrap_or_default();
        learn(state, user, &tool);
        let is_hidden = tool.is("name", own);
        if is_hidden {
            tracing::warn!("the server's tool {own} is hidden; rename ours with --result-tool");
        }
        !is_hidden
    });
    // On the first page, since some clients read no other.
    if is_first {
        tools.push(raw(&result_tool(own)));
    }
    page.with("tools", &tools)
}

/// A tool's definition, which is looked up unless it is known.
pub(super) async fn definition(state: &State, peer: &Peer, tool: &str) -> Definition {
    let known = state.tools.lock().get(&(peer.user_id().cloned(), tool.to_owned())).cloned();
    match known {
        Some(definition) => definition,
        None => look_up(state, peer, tool).await.unwrap_or_default(),
    }
}

/// Reads the list until it has this tool. Fails if the server does not answer in this context.
pub(super) async fn look_up(state: &State, peer: &Peer, tool: &str) -> Result<Definition, String> {
    let mut params = Object::default();
    for _ in 0..TOOL_PAGES_MAX {
        let (_, page) = state.upstream.ask(peer.request("tools/list", params)).await?;
        let tools: Vec<Object> = page.get("tools").unwrap_or_default();
        if let Some(found) = tools.iter().find(|found| found.is("name", tool)) {
            return Ok(learn(state, peer.user_id(), found));
        }
        let Some(cursor) = page.raw("nextCursor") else { break };
        params = Object::default().with("cursor", cursor);
    }
    Ok(Definition::default())
}

/// Sets the `Mcp-Param-` headers that the tool's definition asks for.
pub(super) async fn mirror(state: &State, tool: &str, request: &mut Request) {
    if matches!(state.upstream, Upstream::Remote(_)) {
        for (name, value) in mirrored(state, tool, request).await {
            if let Some(value) = value {
                headers::set(&mut request.headers, &name, &value);
            }
        }
    }
}

/// Checks these headers for a child process, which never sees them. A server at a URL does itself.
pub(super) async fn check(state: &State, tool: &str, request: &Request) -> Result<(), Invalid> {
    if matches!(state.upstream, Upstream::Sessions(_)) {
        for (name, value) in mirrored(state, tool, request).await {
            headers::check_one(&request.headers, &name, value.as_deref(), &request.message)?;
        }
    }
    Ok(())
}

/// The headers that mirror arguments of this tool, each with its value in this call.
async fn mirrored(state: &State, tool: &str, request: &Request) -> Vec<(String, Option<String>)> {
    let peer = Peer::of(request);
    if !peer.is_stateless() {
        return Vec::new();
    }
    // If the definition is unknown, a server that needs the headers refuses to run the call.
    let definition = definition(state, &peer, tool).await;
    if definition.headers.is_empty() {
        return Vec::new();
    }
    let arguments: Value = request.message.params.get("arguments").unwrap_or_default();
    let header = |(name, path): &(String, Vec<String>)| {
        let value = match path.iter().fold(&arguments, |value, key| &value[key]) {
            Value::String(text) => Some(text.clone()),
            Value::Bool(truth) => Some(truth.to_string()),
            // They are whole and safe in JavaScript; `42.0` is mirrored as `42`.
            Value::Number(number) => number.as_f64().map(|number| number.to_string()),
            _ => None,
        };
        (format!("{PARAM}{name}"), value)
    };
    definition.headers.iter().map(header).collect()
}

fn learn(state: &State, user: Option<&UserId>, tool: &Object) -> Definition {
    let needs_task = tool.object("execution").is("taskSupport", "required");
    let output_schema = OutputSchema::from_tool(tool);
    let mut definition = Definition { headers: Vec::new(), needs_task, output_schema };
    let schema: Value = tool.get("inputSchema").unwrap_or_default();
    find_headers(&schema, &[], &mut definition.headers);
    let mut tools = state.tools.lock();
    if tools.len() >= TOOLS_MAX {
        tools.clear();
    }
    if let Some(name) = tool.text("name").filter(|name| is_tool_name(name)) {
        tools.insert((user.cloned(), name), definition.clone());
    }
    definition
}

fn find_headers(schema: &Value, path: &[String], found: &mut Vec<(String, Vec<String>)>) {
    for (key, property) in schema["properties"].as_object().into_iter().flatten() {
        let path = [path, std::slice::from_ref(key)].concat();
        find_headers(property, &path, found);
        if let Some(name) = property["x-mcp-header"].as_str() {
            found.push((name.to_owned(), path));
        }
    }
}

fn result_tool(name: &str) -> Value {
    json!({
        "name": name,
        "title": "Result of a held call",
        "description": "Returns the result of a call to this server that was held for a person's \
            approval, or says that it is still held, was rejected or has expired. Use it instead \
            of repeating the held call. It can also withdraw a call that is no longer wanted.",
        "inputSchema": {
            "type": "object",
            "properties": {
                "intent_id": {
                    "type": "string",
                    "description": "The id that the held call named, like int_2c2846cac3071a90.",
                },
                "wait_seconds": {
                    "type": "integer", "minimum": 0, "maximum": RESULT_WAIT_MAX.as_secs(),
                    "description": "How long to wait for the decision; 0 if omitted.",
                },
                "withdraw": {
                    "type": "boolean",
                    "description": "Withdraws the call, so that it never runs, unless it has \
                        started. Use it when the user no longer wants the call.",
                },
            },
            "required": ["intent_id"],
        },
        // Withdrawing only prevents a write, so clients need not ask before it either.
        "annotations": {"readOnlyHint": true},
    })
}

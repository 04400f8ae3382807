//! The tools of a server, read once to write a policy for them.
//!
//! Invariant: no tool is called, and a list that cannot be read to its end is an error.

use calls::json::Object;
use calls::names::{is_tool_name, resource_of};
use futures::future::LocalBoxFuture;
use serde_json::Value;
use tokio::sync::mpsc;

use crate::error::Error;
use crate::limits::{QUEUE_MESSAGES_MAX, TOOL_PAGES_MAX, TOOLS_MAX};
use crate::tasks::Tasks;
use crate::upstream::{Peer, Server, Upstream};

/// A tool as its server lists it.
#[derive(Debug)]
pub struct Tool {
    /// The resource of its calls.
    pub resource: String,
    /// Its `name`, `description`, `inputSchema` and `annotations`, which are the server's claims.
    pub definition: Value,
}

/// Lists the tools that a proxy with this name would submit calls for, and ends the server.
///
/// # Errors
/// The server does not start, does not answer, or has too many tools.
pub fn list_tools(server: Server, name: &str) -> LocalBoxFuture<'_, Result<Vec<Tool>, Error>> {
    Box::pin(ask_for_tools(server, name))
}

async fn ask_for_tools(server: Server, name: &str) -> Result<Vec<Tool>, Error> {
    // Nobody answers the server's own messages, but they must not fill its output.
    let (output, mut unasked) = mpsc::channel(QUEUE_MESSAGES_MAX);
    let reader = Tasks::default();
    reader.spawn(async move { while unasked.recv().await.is_some() {} });
    let upstream = Upstream::for_one(server, output)?;
    let peer = Peer::open(&upstream, None).await;
    let definitions = definitions(&upstream, &peer).await;
    peer.close(&upstream).await;
    upstream.close().await;
    let next = "check that the command starts an MCP server on standard input and output";
    let definitions = definitions.map_err(|what| Error { what, next })?;
    let tool = |definition: Value| {
        let tool = definition["name"].as_str().filter(|tool| is_tool_name(tool))?;
        Some(Tool { resource: resource_of(&format!("mcp.{name}"), tool), definition })
    };
    Ok(definitions.into_iter().filter_map(tool).collect())
}

async fn definitions(upstream: &Upstream, peer: &Peer) -> Result<Vec<Value>, String> {
    let (mut all, mut params) = (Vec::new(), Object::default());
    for _ in 0..TOOL_PAGES_MAX {
        let (_, page) = upstream.ask(peer.request("tools/list", params)).await?;
        all.extend(page.get::<Vec<Value>>("tools").ok_or("tools/list returned no list of tools")?);
        if all.len() > TOOLS_MAX {
            break;
        }
        let Some(cursor) = page.text("nextCursor") else { return Ok(all) };
        params = Object::default().with("cursor", &cursor);
    }
    Err(format!("the MCP server lists more than {TOOLS_MAX} tools or {TOOL_PAGES_MAX} pages"))
}

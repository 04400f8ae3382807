//! The requests by which `qgate proxy run` follows and resumes a run, at the proxy's own address.
//!
//! Invariant: a client reaches only the runs of its own agent.

use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::{Method, Uri};
use serde_json::{Value, json};

use crate::answer::{Refusal, Response, whole};
use crate::clients::Caller;
use crate::limits::RUN_INTENTS_MAX;

/// The first segment of their paths.
pub(crate) const PREFIX: &str = "qgate";

/// Whether a request to the proxy's own address is one of these.
pub(crate) fn is_control(uri: &Uri) -> bool {
    uri.authority().is_none() && uri.path().split('/').nth(1) == Some(PREFIX)
}

pub(crate) async fn answer(
    caller: &Caller,
    method: &Method,
    uri: &Uri,
) -> Result<Response, Refusal> {
    let agent = &caller.agent;
    let segments: Vec<&str> = uri.path().split('/').skip(2).collect();
    let body: Value = match (method.as_str(), &segments[..]) {
        ("GET", ["runs", run]) => json!(agent.gate.run(run, RUN_INTENTS_MAX).await?),
        ("GET", ["runs", run, "notices"]) => {
            let cursor = uri.query().and_then(|query| query.strip_prefix("after=")?.parse().ok());
            json!(agent.notices.after(run, cursor))
        }
        ("POST", ["runs", run, "attempts"]) => json!(agent.attempts.begin(agent, run).await?),
        ("DELETE", ["runs", run, "attempts"]) => {
            agent.attempts.end(run);
            Value::Null
        }
        _ => return Err(Refusal::bad_request("the proxy has no such route")),
    };
    let mut response = whole(json!({ "result": body }).to_string().into());
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response)
}

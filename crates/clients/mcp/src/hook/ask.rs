//! `qgate hook ask`: passes one event of an agent to the running hook, and prints its answer.
//!
//! Most agents run a tool if their hook fails or is late. Invariant: unless the event is known to
//! be only a report, every failure, panic and delay ends as that agent's denial.

use std::io::Read as _;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use std::{env, io, thread};

use bytes::Bytes;
use calls::json::Object;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use hyper::{Request, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;

use super::agent::Agent;
use super::answer::{Answer, denial, unusable};
use super::{AGENT_HEADER, BEFORE, GATE_WAIT};
use crate::limits::SERVER_MESSAGE_BYTES_MAX;
use crate::upstream::{Connector, ServerUrl};

/// The part of the time-out that is not spent waiting for a reviewer.
pub(super) const ANSWER_WAIT: Duration = GATE_WAIT.saturating_add(Duration::from_secs(5));

/// How an agent reaches the running hook.
#[derive(Debug, Clone)]
pub struct HookAccess {
    /// The agent whose events are sent.
    pub agent: Agent,
    /// Where the hook listens.
    pub url: ServerUrl,
    /// The variable with the bearer token that the hook requires.
    pub token_env: Option<String>,
}

/// What a process prints for an agent.
#[derive(Debug, Default)]
pub struct Printed {
    /// A line for standard output.
    pub output: Option<String>,
    /// A line for standard error.
    pub error: Option<String>,
    /// It decides the exit code.
    pub ending: Ending,
}

/// How asking the hook has ended.
#[derive(Debug, Default, Clone, Copy)]
pub enum Ending {
    /// Exit code 0: the agent proceeds.
    #[default]
    Answered,
    /// Exit code 1, which agents take for a warning: the hook did not get a report.
    NotReported,
    /// Exit code 2, which agents take for a denial if standard error has a text.
    Denied,
}

/// Reads an event from standard input, and asks the hook. It returns within `timeout`, but may
/// leave a blocked thread behind, so the process must then exit.
#[must_use]
pub fn ask_hook(access: HookAccess, timeout: Duration) -> Printed {
    let (agent, ends) = (access.agent, Instant::now() + timeout);
    let denied = |why: String| Printed {
        output: Some(denial(agent, &why).to_string()),
        error: Some(why),
        ending: Ending::Denied,
    };
    let event = match until(ends, read_event) {
        Ok(event) => event,
        Err(why) => return denied(unusable(&format!("cannot read the event: {why}"))),
    };
    let Some(name) = agent.event_name(&event) else {
        return denied(unusable(&format!("it expects no such event from {}", agent.title())));
    };
    let wait_seconds = timeout.saturating_sub(ANSWER_WAIT).as_secs();
    let body = Object::default().with("event", &event).with("wait_seconds", &wait_seconds);
    let url = access.url.url.clone();
    let answer = until(ends, move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.map_err(|error| error.to_string())?.block_on(post(&access, &body))
    });
    let failed =
        |why| Answer::Deny(unusable(&format!("asking `qgate hook` at {url} failed: {why}")));
    match answer.unwrap_or_else(failed) {
        Answer::Deny(why) if name.meaning == BEFORE => denied(why),
        // A denial would hide the result of a call that has run, or keep the agent from stopping.
        Answer::Deny(_) => {
            let why = format!("`qgate hook` at {url} is down or did not accept {}.", name.own);
            Printed { output: None, error: Some(why), ending: Ending::NotReported }
        }
        answer @ Answer::Proceed { .. } => {
            let output = Some(answer.output(agent, name.own)).filter(|output| !output.is_empty());
            Printed { output: output.map(|output| output.to_string()), ..Printed::default() }
        }
    }
}

/// Runs a step on a thread of its own, so that neither a blocked call nor a panic is the end.
fn until<T: Send + 'static>(
    ends: Instant,
    step: impl FnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, String> {
    let (sender, receiver) = mpsc::sync_channel(1);
    let started = thread::Builder::new().spawn(move || drop(sender.send(step())));
    started.map_err(|error| error.to_string())?;
    match receiver.recv_timeout(ends.saturating_duration_since(Instant::now())) {
        Ok(result) => result,
        Err(RecvTimeoutError::Timeout) => Err("timed out".into()),
        Err(RecvTimeoutError::Disconnected) => Err("an internal error occurred".into()),
    }
}

/// The limit is above the hook's, so that a large report is still recognised as a report.
fn read_event() -> Result<Object, String> {
    let mut bytes = Vec::new();
    let mut input = io::stdin().take(SERVER_MESSAGE_BYTES_MAX as u64 + 1);
    input.read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    if bytes.len() > SERVER_MESSAGE_BYTES_MAX {
        return Err(format!("it exceeds {SERVER_MESSAGE_BYTES_MAX} bytes"));
    }
    serde_json::from_slice(&bytes).map_err(|error| error.to_string())
}

/// Connects directly, whatever the proxy variables say.
async fn post(access: &HookAccess, body: &Object) -> Result<Answer, String> {
    let mut request = Request::post(&access.url.url)
        .header(CONTENT_TYPE, "application/json")
        .header(AGENT_HEADER, access.agent.name());
    if let Some(variable) = &access.token_env {
        let token = env::var(variable).map_err(|_| format!("{variable} is not set"))?;
        request = request.header(AUTHORIZATION, format!("Bearer {}", token.trim()));
    }
    let request = request.body(Full::new(Bytes::from(body.to_string())));
    let request = request.map_err(|error| error.to_string())?;
    let connector = Connector::to(&access.url.url).map_err(|error| error.what)?;
    let client = Client::builder(TokioExecutor::new()).build(connector);
    let response = client.request(request).await.map_err(|error| root_cause(&error))?;
    let is_ok = response.status() == StatusCode::OK;
    let body = Limited::new(response.into_body(), SERVER_MESSAGE_BYTES_MAX).collect().await;
    let body = body.map_err(|error| error.to_string())?.to_bytes();
    let other = "the answer is not that of `qgate hook`";
    serde_json::from_slice(&body).ok().filter(|_| is_ok).ok_or_else(|| other.into())
}

fn root_cause(error: &(dyn std::error::Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_that_panics_is_an_error() {
        let ends = Instant::now() + Duration::from_secs(600);
        assert_eq!(
            until::<()>(ends, || panic!("planted")),
            Err("an internal error occurred".into())
        );
    }
}

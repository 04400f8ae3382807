//! What becomes of a client's message: relayed, submitted to the gate, or answered from it.
//!
//! Invariant: `tools/call` reaches the server from here only for a tool that is named as reading;
//! every other call leaves through `run`, under an order.

mod approved;
mod call;
mod caller;
mod results;
mod run;
mod state;
mod tasks;
mod tools;

use std::sync::Arc;
use std::time::Duration;

use client::Client;
use hyper::{HeaderMap, Method};
use serde_json::Value;
use tokio::time::timeout;

use crate::gate::{Gate, is_intent_id};
use crate::limits::DRAIN_WAIT;
use crate::names::Patterns;
use crate::tasks::Tasks;
use crate::upstream::{Peer, Request, Sender, Upstream};
use crate::wire::json::Object;
use crate::wire::message::{CALL, CANCELLED, TASKS_EXTENSION, answers, replaced_id};
use crate::wire::reply::Reply;
use caller::Caller;
use state::{Stage, State};

/// How a proxy treats the tools of its server.
#[derive(Clone)]
pub struct ProxySettings {
    /// With the agent's key.
    pub client: Client,
    /// The server's name in resources, `mcp.<name>.<tool>`; a plain name.
    pub name: String,
    /// Tools that only read, and are not submitted.
    pub reading: Patterns,
    /// Tools that have changed nothing when they answer with an error.
    pub atomic: Patterns,
    /// The name of the tool that returns the results of held calls.
    pub result_tool: String,
    /// How long a held call waits for its decision.
    pub expires_in: Duration,
    /// How long after the proxy's death a running call is in doubt.
    pub lease: Duration,
}

pub(crate) struct Proxy {
    state: Arc<State>,
    calls: Tasks,
}

impl Proxy {
    /// Starts one, which from now on carries out the calls that people approve.
    pub(crate) fn start(settings: ProxySettings, upstream: Upstream) -> Arc<Self> {
        let gate = Gate {
            client: settings.client.clone(),
            prefix: format!("mcp.{}", settings.name),
            expires_in: settings.expires_in,
            origin_keys: &[],
        };
        let state = Arc::new(State::new(settings, gate, upstream));
        let calls = Tasks::default();
        calls.spawn(approved::watch(state.clone()));
        Arc::new(Self { state, calls })
    }

    pub(crate) fn upstream(&self) -> &Upstream {
        &self.state.upstream
    }

    /// Names the context of the client on standard input, for calls that no client is waiting for.
    pub(crate) fn set_client(&self, peer: Peer) {
        *self.state.client.lock() = Some(peer);
    }

    pub(crate) async fn handle(&self, request: Request) -> Reply {
        let (state, params) = (self.state.clone(), &request.message.params);
        let is_request = request.message.request_id().is_some();
        match request.message.method.as_str() {
            CALL => {
                let tool = params.text("name").unwrap_or_default();
                if tool == state.settings.result_tool {
                    self.answer(request, call::result).await
                } else if let Err(invalid) = tools::check(&state, &tool, &request).await {
                    invalid.into()
                } else if state.settings.reading.matches(&tool) {
                    self.read(request, &tool).await
                } else {
                    self.answer(request, call::gated).await
                }
            }
            "tasks/get" | "tasks/update" | "tasks/cancel" | "tasks/result"
                if is_request && params.text("taskId").is_some_and(|id| is_intent_id(&id)) =>
            {
                self.answer(request, tasks::answer).await
            }
            CANCELLED if state.cancels.cancel(&request) => Reply::accepted(),
            "tools/list" => {
                let is_first_page = !params.has("cursor");
                let amend = move |result| tools::amended(&state, result, is_first_page);
                self.amending(request, amend).await
            }
            "server/discover" => self.amending(request, with_tasks).await,
            _ => self.relay(request).await,
        }
    }

    /// Relays a GET or DELETE.
    pub(crate) async fn session(&self, method: Method, headers: HeaderMap) -> Reply {
        let reply = self.upstream().session(method, headers).await;
        // A resumed stream repeats the response to a gated call, under the proxy's id.
        reply.unwrap_or_else(|error| error.reply(None)).edited(|message| {
            let id = replaced_id(&message.get::<Value>("id").filter(|_| !message.has("method"))?)?;
            Some(message.with("id", &id))
        })
    }

    /// Starts nothing more, lets running calls finish, reports the rest, and ends the server.
    pub(crate) async fn stop(&self) {
        for stage in [Stage::Draining, Stage::Aborting] {
            self.state.stage.send_replace(stage);
            if timeout(DRAIN_WAIT, self.state.idle()).await.is_ok() {
                break;
            }
        }
        self.upstream().close().await;
    }

    /// Answers from a task of its own: a client that disconnects does not interrupt a write.
    async fn answer<F>(&self, request: Request, how: fn(Arc<State>, Caller) -> F) -> Reply
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let (caller, reply) = Caller::new(request, &self.state.cancels);
        match self.state.admit() {
            Ok(permit) => {
                let answered = how(self.state.clone(), caller);
                self.calls.spawn(async move {
                    answered.await;
                    drop(permit);
                });
            }
            Err(why) => caller.unavailable(why).await,
        }
        reply.await
    }

    async fn read(&self, mut request: Request, tool: &str) -> Reply {
        if request.sender == Sender::Stdio {
            tools::mirror(&self.state, tool, &mut request).await;
        }
        self.relay(request).await
    }

    async fn relay(&self, request: Request) -> Reply {
        let id = request.message.request_id().cloned();
        // A client over HTTP resumes streams itself.
        let reply = match request.sender {
            Sender::Http => self.upstream().post(request).await,
            _ => self.upstream().exchange(request).await,
        };
        reply.unwrap_or_else(|error| error.reply(id.as_ref()))
    }

    async fn amending(
        &self,
        request: Request,
        amend: impl Fn(Object) -> Object + Send + 'static,
    ) -> Reply {
        let id = request.message.id.clone().unwrap_or_default();
        self.relay(request).await.edited(move |message| {
            let is_result = answers(&message, &id) && message.has("result");
            is_result.then(|| message.editing("result", &amend))
        })
    }
}

fn with_tasks(discovered: Object) -> Object {
    discovered.editing("capabilities", |capabilities| {
        capabilities.editing("extensions", |all| all.editing(TASKS_EXTENSION, |as_it_is| as_it_is))
    })
}

//! What becomes of a client's message: relayed, submitted to the gate, or answered from it.
//!
//! Invariant: `tools/call` reaches the server from here only for a tool that is named as reading;
//! every other call leaves through `run`, under an order.

mod approved;
mod backlog;
mod call;
mod caller;
mod deliveries;
mod end;
mod exchange;
mod identity;
mod kept;
mod notes;
mod results;
mod roots;
mod run;
mod sessions;
mod settings;
mod spans;
mod state;
mod structured;
mod submit;
mod tasks;
mod tools;
mod turns;
mod withdraw;

use std::sync::Arc;

use calls::json::Object;
use calls::{Gate, is_intent_id};
use futures::StreamExt as _;
use hyper::{HeaderMap, Method};
use serde_json::Value;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::error::Error;
use crate::limits::DRAIN_WAIT;
use crate::tasks::Tasks;
use crate::upstream::{Peer, Request, Sender, Server, Upstream};
use crate::users::{User, UserSettings};
use crate::wire::message::{CALL, CANCELLED, INITIALIZE, TASKS_EXTENSION, answers, replaced_id};
use crate::wire::reply::{Body, Reply};
use caller::{Caller, ClientId, RequestKey};
use identity::Identity;
pub use settings::{ProxySettings, RunOn};
use state::{Stage, State};

pub(crate) struct Proxy {
    state: Arc<State>,
    calls: Tasks,
}

impl Proxy {
    /// Starts one, which from now on carries out the calls that people approve. It has an
    /// output if its client is on standard input.
    pub(crate) fn start(
        settings: ProxySettings,
        users: Option<&UserSettings>,
        server: Server,
        output: Option<&mpsc::Sender<String>>,
    ) -> Result<Arc<Self>, Error> {
        let identity = Identity::new(&settings, users, &server);
        let gate = Gate {
            client: settings.client.clone(),
            prefix: format!("mcp.{}", settings.name),
            expires_in: settings.expires_in,
            keep: settings.keep,
            origin_keys: &identity::KEYS,
            lease: Some(settings.lease),
            nonces: calls::Nonces::default(),
        };
        let upstream = match output {
            Some(output) => Upstream::for_one(server, output.clone())?,
            None => Upstream::for_many(server)?,
        };
        let output = output.map(mpsc::Sender::downgrade);
        let state = Arc::new(State::new(settings, gate, identity, upstream, output));
        let calls = Tasks::default();
        calls.spawn(approved::watch(state.clone()));
        Ok(Arc::new(Self { state, calls }))
    }

    pub(crate) fn upstream(&self) -> &Upstream {
        &self.state.upstream
    }

    /// Names the context of the client on standard input, for calls that no client is waiting for.
    pub(crate) fn set_client(&self, peer: Peer) {
        *self.state.client.lock() = Some(peer);
    }

    /// Notes that the client on standard input has left, and may not read any more answers.
    pub(crate) fn end_input(&self) {
        self.state.deliveries.end_input();
    }

    /// Returns the function that is told of each line that could not be written to that client.
    pub(crate) fn on_lost_output(&self) -> impl Fn(&str) + Send + use<> {
        let deliveries = self.state.deliveries.clone();
        move |line: &str| {
            let message = Object::parse(line).unwrap_or_default();
            if let Some(id) = message.get::<Value>("id").filter(|_| !message.has("method")) {
                deliveries.take_back(&RequestKey::on_stdio(&id));
            }
        }
    }

    /// Notes that a user has presented a valid token, for which their approved calls may wait.
    pub(crate) fn note_user(&self, user: &User) {
        if let Some(credentials) = self.upstream().credentials().filter(|it| it.is_per_user()) {
            credentials.note(user);
            self.state.release_user(&user.id);
        }
    }

    pub(crate) async fn handle(&self, request: Request) -> Reply {
        let (state, params) = (self.state.clone(), &request.message.params);
        let is_request = request.message.request_id().is_some();
        // A client may use an id again, and a cancellation then means the newer request.
        if let Some(key) = request.message.request_id().and_then(|id| RequestKey::new(&request, id))
        {
            state.backlog.lock().forget_request(&key);
            state.deliveries.take_request(&key);
        }
        match request.message.method.as_str() {
            CALL => {
                let tool = params.text("name").unwrap_or_default();
                if tool == state.settings.result_tool {
                    self.answer(request, call::result).await
                } else if let Err(invalid) = tools::check(&state, &tool, &request).await {
                    invalid.into()
                } else if state.settings.reading.matches(&tool) {
                    self.read(request, &tool).await
                } else if let Some(refusal) = state.upstream.refuse_ended_session(&request) {
                    refusal
                } else {
                    self.answer(request, call::gated).await
                }
            }
            "tasks/get" | "tasks/update" | "tasks/cancel" | "tasks/result"
                if is_request && params.text("taskId").is_some_and(|id| is_intent_id(&id)) =>
            {
                self.answer(request, tasks::answer).await
            }
            CANCELLED if self.cancel(&request) => Reply::accepted(),
            "tools/list" => {
                let is_first_page = !params.has("cursor");
                let user = request.user.as_ref().map(|user| user.id.clone());
                let amend =
                    move |result| tools::amended(&state, user.as_ref(), result, is_first_page);
                self.amending(request, amend).await
            }
            "server/discover" => self.amending(request, with_tasks).await,
            INITIALIZE => {
                let params = params.clone();
                let reply = self.relay(request).await;
                if let Some(id) = state.sessions.id_in(&reply.headers) {
                    state.sessions.begin(id, &params);
                }
                reply
            }
            roots::CHANGED => {
                if let Some(id) = state.sessions.id_in(&request.headers) {
                    state.sessions.set_roots(&id, None);
                }
                let reply = self.relay(request).await;
                state.retry_all();
                reply
            }
            "" => match roots::observed(&state, request) {
                Some(response) => self.relay(response).await,
                None => Reply::accepted(),
            },
            _ => self.relay(request).await,
        }
    }

    /// Relays a GET or DELETE.
    pub(crate) async fn session(
        &self,
        method: Method,
        headers: HeaderMap,
        user: Option<&User>,
    ) -> Reply {
        if let Some(id) = self.state.sessions.id_in(&headers).filter(|_| method == Method::DELETE) {
            self.state.sessions.end(&id);
        }
        let reply = self.upstream().session(method, headers, user).await;
        // A resumed stream repeats the response to a gated call, under the proxy's id.
        reply.unwrap_or_else(|error| error.reply(None)).edited(|message| {
            let id = replaced_id(&message.get::<Value>("id").filter(|_| !message.has("method"))?)?;
            Some(message.with("id", &id))
        })
    }

    /// Starts nothing more, lets running calls finish, reports the rest, and ends the server.
    pub(crate) async fn stop(&self) {
        self.end_input();
        for stage in [Stage::Draining, Stage::Aborting] {
            self.state.stage.send_replace(stage);
            if timeout(DRAIN_WAIT, self.state.idle()).await.is_ok() {
                break;
            }
        }
        self.state.stage.send_replace(Stage::Stopped);
        self.upstream().close().await;
    }

    /// Acts on a `notifications/cancelled`, and returns whether it names a gated call.
    fn cancel(&self, notification: &Request) -> bool {
        let id = notification.message.params.get("requestId").unwrap_or_default();
        let Some(key) = RequestKey::new(notification, &id) else { return false };
        let is_in_flight = self.state.cancels.cancel(&key);
        self.state.deliveries.take_back(&key);
        // A client ignores the answer to a request that it has cancelled, so its model may never
        // learn that the call is held.
        let Some(intent) = self.state.backlog.lock().cancel_request(&key) else {
            return is_in_flight;
        };
        self.calls.spawn(withdraw::in_turn(
            self.state.clone(),
            ClientId::new(notification),
            intent,
        ));
        true
    }

    /// Answers from a task of its own: a client that disconnects does not interrupt a write.
    async fn answer<F>(&self, request: Request, how: fn(Arc<State>, Caller) -> F) -> Reply
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let (caller, reply) = Caller::new(request, &self.state.cancels, &self.state.sessions);
        let is_in_session = caller.sender == Sender::Http && caller.key.is_some();
        let connected = is_in_session.then(|| self.state.deliveries.connected(caller.client));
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
        let mut reply = reply.await;
        if let Body::Events(events) = reply.body {
            let events = events.inspect(move |_| {
                let _lives_as_long_as_the_stream = &connected;
            });
            reply.body = Body::Events(events.boxed());
        }
        reply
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

//! What a test does with any node through its API, be it a process or in memory.

use std::time::Duration;

use client::{Client, Endpoint, Error, Method, Refusal, Request};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::{DEADLINE, LOOK_EVERY, client_settings};

/// Allows calls and webhooks to targets on loopback.
pub const LOOPBACK: &str =
    "outbound: {allow: [\"127.0.0.0/8\"], webhooks_allow: [\"127.0.0.0/8\"]}\n";

/// `phone.*` is called once per lead in five minutes; `crm.*` waits for a person.
pub const GATES: &str = "\
gates:
  - name: calls
    resource: phone.*
    policies:
      - idempotency_key: { window_seconds: 300, key: lead_id }
  - name: guarded
    resource: crm.*
    policies:
      - require_approval: always
";

/// The time-out of one long poll.
const LOOK: Duration = Duration::from_secs(30);

/// The address of a node, and clients of its principals.
pub struct Api {
    pub http: String,
    pub admin: Client,
    pub reviewer: Client,
    pub agent: Client,
    /// Of the reviewer and of the agent, for the command line.
    pub keys: [String; 2],
}

impl Api {
    /// Waits until a new node is ready, registers a reviewer and an agent, and puts [`GATES`].
    pub async fn set_up(http: &str, admin_key: &str) -> Self {
        let admin = client_of(http, Some(admin_key));
        wait_until_ready(&admin).await;
        let (reviewer, reviewer_key) = register(http, &admin, "reviewer").await;
        let (agent, agent_key) = register(http, &admin, "agent").await;
        let policies = json!({ "policies": { "gates": GATES } });
        admin.put(&["v1", "policies"], &policies).await.unwrap();
        Self { http: http.to_owned(), admin, reviewer, agent, keys: [reviewer_key, agent_key] }
    }

    pub async fn wait_until_ready(&self) {
        wait_until_ready(&self.admin).await;
    }

    /// Its status of the cluster.
    pub async fn status(&self) -> Value {
        self.admin.get(&["v1", "cluster"]).await.unwrap().body
    }

    /// Waits until its status has a warning, and returns the message.
    pub async fn warning(&self, code: &str) -> String {
        eventually(&format!("the status has {code}"), || async {
            let status = self.status().await;
            let found = status["warnings"].as_array()?.iter().find(|one| one["code"] == code)?;
            Some(found["message"].as_str()?.to_owned())
        })
        .await
    }

    /// Ends its only freeze, once it has one, although another cluster may seem to run.
    pub async fn take_over(&self) {
        let freeze = eventually("the cluster is frozen", || async {
            let freezes = self.admin.get(&["v1", "freezes"]).await.unwrap().body;
            freezes["freezes"][0]["id"].as_str().map(str::to_owned)
        });
        let body = json!({ "even_if_old_cluster_runs": true });
        self.admin.post(&["v1", "freezes", &freeze.await, "unfreeze"], &body).await.unwrap();
    }

    /// Another principal of a role.
    pub async fn register(&self, role: &str) -> Client {
        register(&self.http, &self.admin, role).await.0
    }

    /// Its readiness report.
    pub async fn ready_body(&self) -> Value {
        self.agent.send(Request::get(&["readyz"]).anonymous()).await.unwrap().body
    }

    /// Waits until its HTTP listener is closed.
    pub async fn listener_closed(&self) {
        let address = self.http.trim_start_matches("http://").to_owned();
        eventually("the HTTP listener is closed", || async {
            tokio::net::TcpStream::connect(&address).await.is_err().then_some(())
        })
        .await;
    }

    /// Puts a document of a destination or a channel.
    pub async fn put(&self, kind: &str, name: &str, yaml: &str) {
        self.admin.send(document(kind, name, yaml)).await.unwrap();
    }

    /// The refusal of such a document.
    pub async fn refused(&self, kind: &str, name: &str, yaml: &str) -> Box<Refusal> {
        refusal(self.admin.send(document(kind, name, yaml)).await)
    }

    /// Submits a payload as the agent; returns the id of what was allowed or held.
    pub async fn submit(&self, resource: &str, payload: Value) -> String {
        let intent = json!({ "resource": resource, "payload": payload });
        let submitted = self.agent.submit(&intent, None).await.unwrap();
        let status = submitted.answer.text("status").unwrap_or_default();
        assert!(["approved", "pending_approval"].contains(&status), "{}", submitted.answer.body);
        submitted.id
    }

    /// Waits until an intent is in a phase, and returns it.
    pub async fn in_phase(&self, id: &str, phase: &str) -> Value {
        let look = || async {
            let seconds = format!("{}s", LOOK.as_secs());
            let request = Request::get(&["v1", "intents", id]);
            let request = request.query("wait", seconds).query("until", "done").patience(LOOK);
            let body = self.agent.send(request).await.unwrap().body;
            // Only an intent that has ended waits for nothing.
            let may_change = body["waiting_for"].is_object();
            assert!(may_change || body["phase"] == phase, "{id} never becomes {phase}: {body}");
            (body["phase"] == phase).then_some(body)
        };
        eventually(&format!("{id} becomes {phase}"), look).await
    }

    /// The events of one kind in an intent's audit trail, once there are some.
    pub async fn trail(&self, id: &str, kind: &str) -> Vec<Value> {
        let look = || async {
            let trail = self.admin.get(&["v1", "intents", id, "audit"]).await.unwrap();
            let mut rows = trail.body["events"].as_array().unwrap().clone();
            rows.retain(|row| row["event_type"] == kind);
            (!rows.is_empty()).then_some(rows)
        };
        eventually(&format!("{kind} of {id}"), look).await
    }

    /// The order of an intent's claim of this number, from 1.
    pub async fn order(&self, id: &str, claim: usize) -> Value {
        let claims = self.trail(id, "execution_claimed").await;
        let execution = claims[claim - 1]["metadata"]["executionId"].as_str().unwrap();
        self.agent.get(&["v1", "executions", execution]).await.unwrap().body
    }
}

/// What a request was refused with.
pub fn refusal(result: Result<client::ApiResponse, Error>) -> Box<Refusal> {
    match result {
        Err(Error::Refused(refusal)) => refusal,
        other => panic!("not refused: {other:?}"),
    }
}

/// Polls until there is a result; fails at the deadline.
pub async fn eventually<T, F: Future<Output = Option<T>>>(
    what: &str,
    mut look: impl FnMut() -> F,
) -> T {
    let began = Instant::now();
    loop {
        if let Some(found) = look().await {
            return found;
        }
        assert!(began.elapsed() < DEADLINE, "{what}: not within {DEADLINE:?}");
        // A long wait looks less often, or its requests would be most of the test's work.
        tokio::time::sleep((began.elapsed() / 10).clamp(LOOK_EVERY, 10 * LOOK_EVERY)).await;
    }
}

pub async fn wait_until_ready(client: &Client) {
    eventually("the node is ready", || async {
        client.send(Request::get(&["readyz"]).anonymous()).await.ok()
    })
    .await;
}

pub fn client_of(http: &str, key: Option<&str>) -> Client {
    let mut settings = client_settings(Endpoint::list(http).unwrap());
    settings.key = key.map(str::to_owned);
    Client::new(settings).unwrap()
}

async fn register(http: &str, admin: &Client, role: &str) -> (Client, String) {
    let body = json!({ "name": format!("the-{role}"), "role": role });
    let made = admin.post(&["v1", "agents", "register"], &body).await.unwrap();
    let key = made.text("apiKey").unwrap().to_owned();
    (client_of(http, Some(&key)), key)
}

fn document(kind: &str, name: &str, yaml: &str) -> Request {
    Request::new(Method::Put, &["v1", kind, name]).yaml(yaml.as_bytes().to_vec())
}

//! A thousand concurrent requests for an order, or reports of it, through three nodes: each order
//! is handed out once and has one outcome, and a token is valid for its own order alone, until that
//! is over.

use std::collections::BTreeSet;
use std::path::Path;

use client::{ApiResponse, Client, Method, Request, Resolution, Verdict};
use futures::future::join_all;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::DEADLINE;
use crate::support::cluster::Cluster;
use crate::support::node::{eventually, refusal};
use crate::support::ports::base_port;
use crate::support::target::Target;

/// Concurrent requests.
const AT_ONCE: usize = 1_000;
/// Everything small is allowed.
const POLICY: &str = "gate:\n  default_policy:\n    - require_approval_over: 50\n";

#[tokio::test(flavor = "multi_thread")]
async fn what_a_thousand_have_executed_is_called_once() {
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let mut cluster = start(&home).await;
    let url = target.url("/");
    let document =
        format!("kind: http\nexecute: on_request\nrequest: {{url: \"{url}\", timeout: 2m}}\n");
    let put = Request::new(Method::Put, &["v1", "destinations", "phone.later"]);
    cluster.client("/admin_key", 0).send(put.yaml(document.into_bytes())).await.unwrap();
    let intent = submitted(&cluster, "phone.later").await;

    let execute = ["v1", "intents", &intent, "execute"];
    let keys = ["/agent_key", "/admin_key"];
    let clients: Vec<_> = (0..6).map(|at| cluster.client(keys[at % 2], at)).collect();
    let answers = at_once(&clients, |_| Request::post(&execute, &json!({}))).await;
    let (orders, refused): (Vec<_>, Vec<_>) =
        answers.iter().partition(|answer| answer.status == 201);
    assert_eq!(orders.len(), 1);
    for answer in refused {
        let told = (answer.status, answer.text("status"));
        assert_eq!(told, (409, Some("scheduled")), "{}", answer.body);
    }

    let called = target.next().await;
    assert_eq!(called.header("gate-intent"), intent);
    assert_eq!(orders[0].body["fence"], called.fence());
    called.answer(200, "").await;
    in_phase(&cluster, &intent, "succeeded").await;
    let after = refusal(clients[0].post(&execute, &json!({})).await);
    assert_eq!((after.status, &after.body["status"]), (409, &json!("succeeded")));
    // A graceful stop completes what has started.
    let all = cluster.ids();
    cluster.stop(&all);
    target.nothing_more().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_thousand_report_has_one_outcome_and_other_tokens_have_no_say() {
    let home = TempDir::new().unwrap();
    let mut cluster = start(&home).await;
    let [worker, other] = [worker(&cluster, "one").await, worker(&cluster, "other").await];
    // Its lease expires while the others are checked.
    let silent = Order::claimed(&cluster, &worker, "jobs.silent", "5s").await;
    let order = Order::claimed(&cluster, &worker, "jobs.done", "15m").await;
    let foreign = Order::claimed(&cluster, &other, "jobs.other", "15m").await;

    let strangers =
        [(foreign.token.as_str(), 401), (other.as_str(), 403), (cluster.text("/agent_key"), 403)];
    for (key, status) in strangers {
        for (verb, body) in [("heartbeat", json!({})), ("report", json!({ "status": "failed" }))] {
            let refused = refusal(cluster.client_as(key, 0).post(&order.path(verb), &body).await);
            assert_eq!(refused.status, status, "{verb}: {refused}");
        }
    }

    let reports = [
        json!({ "status": "succeeded" }),
        json!({ "status": "succeeded", "result": { "calls": 1 } }),
        json!({ "status": "failed" }),
        json!({ "status": "failed", "effect": "none" }),
    ];
    let holders = [0, 1, 2].map(|first| cluster.client_as(&order.token, first));
    let path = order.path("report");
    let answers =
        at_once(&holders, |number| Request::post(&path, &reports[number % reports.len()])).await;
    let mut told = BTreeSet::new();
    for (number, answer) in answers.iter().enumerate() {
        let refused = answer.status == 409 && answer.text("error") == Some("already_reported");
        assert!(answer.status == 200 || refused, "{}: {}", answer.status, answer.body);
        told.insert((answer.status, number % reports.len()));
    }
    // A report that equals the first one gets the same answer; all others are refused.
    let taken: Vec<_> = told.iter().filter(|(status, _)| *status == 200).collect();
    assert!(taken.len() == 1 && told.len() == reports.len(), "{told:?}");
    let outcome = reports[taken[0].1]["status"].as_str().unwrap();
    let intent = in_phase(&cluster, &order.intent, outcome).await;
    let kinds = intent["auditTrail"].as_array().unwrap().iter().map(|row| &row["event_type"]);
    let ends = ["execution_succeeded", "execution_failed"];
    assert_eq!(kinds.filter(|kind| ends.iter().any(|end| *kind == end)).count(), 1, "{intent}");
    let used = refusal(holders[0].post(&order.path("heartbeat"), &json!({})).await);
    assert!(used.status == 409 && used.is("order_over"), "{used}");

    in_phase(&cluster, &silent.intent, "in_doubt").await;
    let holder = cluster.client_as(&silent.token, 0);
    let expired = refusal(holder.post(&silent.path("heartbeat"), &json!({})).await);
    assert!(expired.status == 409 && expired.is("order_over"), "{expired}");
    let nothing = claim(&cluster, &worker, "jobs.silent", "5s").await;
    assert_eq!(nothing.status, 204, "it was handed out again: {}", nothing.body);
    // Its outcome may still be reported, until somebody else has resolved it.
    let effect = Some("none".to_owned());
    let word = Resolution { succeeded: false, effect, reason: "the worker's own list".into() };
    cluster.client("/reviewer_keys/0", 0).resolve(&silent.intent, &word).await.unwrap();
    let late = refusal(holder.post(&silent.path("report"), &reports[0]).await);
    assert!(late.status == 409 && late.is("not_allowed"), "{late}");
    in_phase(&cluster, &silent.intent, "failed").await;
    let all = cluster.ids();
    cluster.stop(&all);
}

/// Three nodes, each of which can accept all connections.
async fn start(home: &TempDir) -> Cluster {
    // Each waiting request has its own connection. Nodes inherit this process's limit of open
    // files.
    let files = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files }).unwrap();
    let policies = home.path().join("policies");
    std::fs::create_dir(&policies).unwrap();
    std::fs::write(policies.join("gates.yaml"), POLICY).unwrap();
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &policies, 3, base_port());
    // A leader that loses its term before it calls returns the order, and another one is handed
    // out.
    cluster.use_long_timeouts().await;
    cluster
}

/// Sends `AT_ONCE` requests concurrently, through the clients in turn; returns the answers in the
/// same order. Answers that ask for a retry are retried by the clients.
async fn at_once(clients: &[Client], request: impl Fn(usize) -> Request) -> Vec<ApiResponse> {
    let sent = (0..AT_ONCE).map(|number| {
        let (client, request) = (clients[number % clients.len()].clone(), request(number));
        tokio::spawn(async move { client.send_raw(request.patience(DEADLINE)).await.unwrap() })
    });
    join_all(sent).await.into_iter().map(Result::unwrap).collect()
}

/// An intent that is allowed.
async fn submitted(cluster: &Cluster, resource: &str) -> String {
    let intent = json!({ "resource": resource, "payload": { "lead_id": "1" } });
    let submitted = cluster.client("/agent_key", 0).submit(&intent, None).await.unwrap();
    assert_eq!(submitted.verdict, Verdict::Allowed);
    submitted.id
}

/// The intent, once it is in a phase.
async fn in_phase(cluster: &Cluster, intent: &str, phase: &str) -> Value {
    let auditor = cluster.client("/auditor_key", 0);
    eventually(&format!("{intent} is {phase}"), || async {
        let found = auditor.intent(intent).await.ok()?.body;
        (found["phase"] == phase).then_some(found)
    })
    .await
}

/// The key of a new worker.
async fn worker(cluster: &Cluster, name: &str) -> String {
    let body = json!({ "name": name, "role": "worker" });
    let admin = cluster.client("/admin_key", 0);
    let made = admin.post(&["v1", "agents", "register"], &body).await.unwrap();
    made.text("apiKey").unwrap().to_owned()
}

async fn claim(cluster: &Cluster, worker: &str, resource: &str, lease: &str) -> ApiResponse {
    let body = json!({ "destinations": [resource], "lease": lease });
    cluster.client_as(worker, 0).post(&["v1", "executions", "claim"], &body).await.unwrap()
}

/// An order, as the worker that has it knows it.
struct Order {
    intent: String,
    id: String,
    token: String,
}

impl Order {
    /// The order for a new intent.
    async fn claimed(cluster: &Cluster, worker: &str, resource: &str, lease: &str) -> Self {
        let intent = submitted(cluster, resource).await;
        let order = claim(cluster, worker, resource, lease).await;
        let text = |name| order.text(name).expect("an order").to_owned();
        assert_eq!(text("intent_id"), intent);
        Self { intent, id: text("execution_id"), token: text("execution_token") }
    }

    fn path<'a>(&'a self, verb: &'a str) -> [&'a str; 4] {
        ["v1", "executions", &self.id, verb]
    }
}

//! Previews that meet an outage are retried at a bounded pace, and also by the next leader.

use std::fs;
use std::path::Path;
use std::time::Instant;

use client::{Client, Method, Request};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::databases::succeeded;
use test_support::effects::previews::{approve, diff};

use crate::support::cluster::Cluster;
use crate::support::crm::Crm;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::postgres::Postgres;

const GATES: &str = "
gates:
  - {name: reviewed, resource: reviewed.*, policies: [require_approval: always]}
  - {name: allowed, resource: allowed.*, policies: [require_approval_over: 10]}
  - {name: crm, resource: crm, policies: [require_approval_if_clears: {over: 0}]}
";

const ORDERS: &str = "
    CREATE TABLE orders (id int PRIMARY KEY, state text);
    INSERT INTO orders SELECT generate_series(1, 10), 'open';
    CREATE ROLE gate LOGIN PASSWORD 'first-password';
    GRANT USAGE, CREATE ON SCHEMA public TO gate;
    GRANT SELECT, UPDATE ON orders TO gate;
";

struct Scene {
    cluster: Cluster,
    agent: Client,
    reviewer: Client,
    home: TempDir,
}

impl Scene {
    /// The secret `login` has no file yet.
    fn new(nodes: u16) -> Self {
        let home = TempDir::new().unwrap();
        let [policies, secrets] = ["policies", "secrets.yaml"].map(|name| home.path().join(name));
        fs::create_dir(&policies).unwrap();
        fs::write(policies.join("gates.yaml"), GATES).unwrap();
        let login = json!({ "file": home.path().join("login"), "hosts": ["127.0.0.1"] });
        fs::write(&secrets, format!("secrets:\n  login: {login}\n")).unwrap();
        let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
        let more = ["--secrets", secrets.to_str().unwrap()];
        let cluster =
            Cluster::start_with(gate, home.path(), &policies, (nodes, base_port()), &more);
        let [agent, reviewer] =
            ["/agent_key", "/reviewer_keys/0"].map(|key| cluster.client(key, 0));
        Self { cluster, agent, reviewer, home }
    }

    fn store_secret(&self, value: &str) {
        fs::write(self.home.path().join("login"), value).unwrap();
    }

    async fn destination(&self, name: &str, document: String) {
        let put = Request::new(Method::Put, &["v1", "destinations", name]);
        self.cluster.client("/admin_key", 0).send(put.yaml(document.into_bytes())).await.unwrap();
    }

    /// A database with ten open orders.
    async fn database(&self) -> Postgres {
        let server = Postgres::start("", &[]);
        server.admin("postgres").await.batch_execute(ORDERS).await.unwrap();
        self.store_secret("first-password");
        let connect = format!(
            "kind: postgres\nconnect: {{host: 127.0.0.1, port: {}, database: postgres, user: gate, \
             password: '${{secret:login}}', tls: off}}",
            server.port
        );
        self.destination("*.orders", format!("{connect}\ntable: public.orders\nkey: id\n")).await;
        let statements = format!("{connect}\nstatements: [update]\neffects: public.effects\n");
        self.destination("*.sql", statements).await;
        server
    }

    async fn submit(&self, resource: &str, payload: Value) -> String {
        let intent = json!({ "resource": resource, "payload": payload });
        self.agent.submit(&intent, None).await.unwrap().id
    }

    /// The intent as its agent sees it, once a member of it has this text.
    async fn told(&self, id: &str, member: &str, text: &str) -> Value {
        eventually(&format!("{member} of {id} has {text:?}"), || async {
            let intent = self.agent.intent(id).await.ok()?.body;
            intent[member].to_string().contains(text).then_some(intent)
        })
        .await
    }
}

fn pay(id: usize) -> Value {
    json!({ "records": [{ "id": id.to_string(), "set": { "state": "paid" } }] })
}

async fn paid(server: &Postgres) -> i64 {
    let count = "SELECT count(*) FROM orders WHERE state = 'paid'";
    server.admin("postgres").await.query_one(count, &[]).await.unwrap().get(0)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_allowed_statement_runs_after_an_outage_and_a_change_of_leader() {
    let mut scene = Scene::new(3);
    let server = scene.database().await;
    server.stop();
    let statement = |table: &str, id: u32| {
        let sql = format!("UPDATE {table} SET state = 'paid' WHERE id = {id}");
        json!({ "sql": sql })
    };
    let record = scene.submit("allowed.orders", pay(1)).await;
    let allowed = scene.submit("allowed.sql", statement("orders", 2)).await;
    let reviewed = scene.submit("reviewed.sql", statement("orders", 3)).await;
    let invalid = scene.submit("allowed.sql", statement("missing", 4)).await;
    for id in [&allowed, &reviewed, &invalid] {
        let intent = scene.told(id, "reasons", "The gate retries").await;
        assert_eq!((&intent["phase"], &intent["runs_on_approval"]), (&json!("held"), &json!(true)));
        assert_eq!(scene.reviewer.intent(id).await.unwrap().body["you_may_approve"], true);
    }

    let leader = scene.cluster.leader().await;
    scene.cluster.signal(leader, Signal::KILL);
    scene.cluster.gone(leader);
    server.start_again();
    succeeded(&scene.reviewer, &allowed).await;
    succeeded(&scene.reviewer, &record).await;
    scene.told(&invalid, "phase", "blocked").await;
    let seen = diff(&scene.reviewer, &reviewed, 1).await;
    assert_eq!(paid(&server).await, 2);
    approve(&scene.reviewer, &reviewed, &seen).await;
    succeeded(&scene.reviewer, &reviewed).await;
    assert_eq!(paid(&server).await, 3);
    let left: Vec<u64> = scene.cluster.ids().into_iter().filter(|node| *node != leader).collect();
    scene.cluster.stop(&left);
}

#[tokio::test(flavor = "multi_thread")]
async fn previews_over_http_are_retried_once_a_second_however_many_wait() {
    let mut scene = Scene::new(1);
    let rows: Vec<Value> = (0..20).map(|id| json!({ "id": id.to_string(), "state": "" })).collect();
    let crm = Crm::start(&rows).await;
    crm.state().read_status = Some(401);
    let request = format!(
        "{{url: 'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}', \
         headers: {{Authorization: 'Bearer ${{secret:login}}'}}}}",
        crm.port
    );
    let document = format!("kind: rest\nprecondition: etag\nread: {request}\nwrite: {request}\n");
    scene.destination("crm", document).await;
    let mut ids = Vec::new();
    for record in 0..rows.len() {
        let id = scene.submit("crm", pay(record)).await;
        scene.told(&id, "reasons", "secret_").await;
        ids.push(id);
    }

    let began = Instant::now();
    scene.store_secret("a-revoked-token");
    eventually("three are retried", || async { (crm.state().reads >= 3).then_some(()) }).await;
    let reads = crm.state().reads;
    assert!(reads as u64 <= began.elapsed().as_secs() + 1, "{reads} in {:?}", began.elapsed());
    let first = crm.state().heads[0].rsplit('/').next().unwrap().parse::<usize>().unwrap();
    scene.told(&ids[first], "reasons", "the target answered 401").await;

    crm.state().read_status = None;
    for id in &ids {
        succeeded(&scene.reviewer, id).await;
    }
    assert_eq!(crm.state().writes, ids.len());
    scene.cluster.stop(&[1]);
}

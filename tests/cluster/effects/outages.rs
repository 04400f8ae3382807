//! Previews that meet an outage are retried by the next leader.

use std::fs;
use std::path::Path;

use client::{Client, Method, Request};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::databases::succeeded;
use test_support::effects::outages::{pay, told};
use test_support::effects::previews::{approve, diff};

use crate::support::cluster::Cluster;
use crate::support::ports::base_port;
use crate::support::postgres::Postgres;

const GATES: &str = "
gates:
  - {name: reviewed, resource: reviewed.*, policies: [require_approval: always]}
  - {name: allowed, resource: allowed.*, policies: [require_approval_over: 10]}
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
    fn new() -> Self {
        let home = TempDir::new().unwrap();
        let [policies, secrets] = ["policies", "secrets.yaml"].map(|name| home.path().join(name));
        fs::create_dir(&policies).unwrap();
        fs::write(policies.join("gates.yaml"), GATES).unwrap();
        let login = json!({ "file": home.path().join("login"), "hosts": ["127.0.0.1"] });
        fs::write(&secrets, format!("secrets:\n  login: {login}\n")).unwrap();
        let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
        let more = ["--secrets", secrets.to_str().unwrap()];
        let cluster = Cluster::start_with(gate, home.path(), &policies, (3, base_port()), &more);
        let [agent, reviewer] =
            ["/agent_key", "/reviewer_keys/0"].map(|key| cluster.client(key, 0));
        Self { cluster, agent, reviewer, home }
    }

    async fn destination(&self, name: &str, document: String) {
        let put = Request::new(Method::Put, &["v1", "destinations", name]);
        self.cluster.client("/admin_key", 0).send(put.yaml(document.into_bytes())).await.unwrap();
    }

    /// A database with ten open orders.
    async fn database(&self) -> Postgres {
        let server = Postgres::start("", &[]);
        server.admin("postgres").await.batch_execute(ORDERS).await.unwrap();
        fs::write(self.home.path().join("login"), "first-password").unwrap();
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
}

async fn paid(server: &Postgres) -> i64 {
    let count = "SELECT count(*) FROM orders WHERE state = 'paid'";
    server.admin("postgres").await.query_one(count, &[]).await.unwrap().get(0)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_allowed_statement_runs_after_an_outage_and_a_change_of_leader() {
    let mut scene = Scene::new();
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
        let intent = told(&scene.agent, id, "reasons", "The gate retries").await;
        assert_eq!((&intent["phase"], &intent["runs_on_approval"]), (&json!("held"), &json!(true)));
        assert_eq!(scene.reviewer.intent(id).await.unwrap().body["you_may_approve"], true);
    }

    let leader = scene.cluster.leader().await;
    scene.cluster.signal(leader, Signal::KILL);
    scene.cluster.gone(leader);
    server.start_again();
    succeeded(&scene.reviewer, &allowed).await;
    succeeded(&scene.reviewer, &record).await;
    told(&scene.agent, &invalid, "phase", "blocked").await;
    let seen = diff(&scene.reviewer, &reviewed, 1).await;
    assert_eq!(paid(&server).await, 2);
    approve(&scene.reviewer, &reviewed, &seen).await;
    succeeded(&scene.reviewer, &reviewed).await;
    assert_eq!(paid(&server).await, 3);
    let left: Vec<u64> = scene.cluster.ids().into_iter().filter(|node| *node != leader).collect();
    scene.cluster.stop(&left);
}

//! A stricter check waits for the feature level at which its exceptions can be declared.

use client::{Method, Request};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::mixed::{Build, start_as};
use crate::rolling::raise_level;
use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::postgres::Postgres;

/// Renaming a team cascades to its members, and the gate sees no rows of `bans`.
const TABLES: &str = "
    CREATE TABLE teams (id int PRIMARY KEY, name text UNIQUE);
    INSERT INTO teams VALUES (1, 'first');
    CREATE TABLE members (team text REFERENCES teams (name) ON UPDATE CASCADE);
    INSERT INTO members SELECT 'first' FROM generate_series(1, 50);
    CREATE TABLE bans (name text);
    ALTER TABLE bans ENABLE ROW LEVEL SECURITY;
    CREATE ROLE open LOGIN;
    GRANT USAGE, CREATE ON SCHEMA public TO open;
    GRANT ALL ON teams, members, bans TO open;
";

const POLICY: &str = "
lookups:
  ban:
    destination: teams
    query: select name from public.bans where name = $1
    params: [payload.name]
gates:
  - { name: teams, resource: teams, policies: [{ require_approval_over: 10 }] }
  - { name: invitations, resource: invitations, policies: [{ block_when: lookup.ban != null }] }
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn cascades_and_hidden_rows_of_an_older_release_are_accepted_until_the_level_is_raised() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    server.admin("postgres").await.batch_execute(TABLES).await.unwrap();
    let released = Build::Level15.binary();
    let mut cluster = Cluster::start(&released, home.path(), &fixture(""), 1, base_port());
    let destination = format!(
        "kind: postgres\nconnect: {{host: 127.0.0.1, port: {}, database: postgres, user: open, \
         tls: off}}\ntable: public.teams\nkey: id\n",
        server.port
    );
    for (kind, text) in [("destinations", destination.as_str()), ("policies", POLICY)] {
        let put = Request::new(Method::Put, &["v1", kind, "teams"]).yaml(text.as_bytes().to_vec());
        cluster.client("/admin_key", 0).send(put).await.unwrap();
    }
    cluster.stop(&[1]);
    start_as(&mut cluster, 1, Build::Current).await;
    assert_eq!(outcomes(&cluster, "second").await, ["approved", "succeeded"]);

    eventually("the level is raised", || async {
        raise_level(&cluster, 1).status.success().then_some(())
    })
    .await;
    assert_eq!(outcomes(&cluster, "third").await, ["pending_approval", "failed"]);
    cluster.stop(&[1]);
}

/// The status of an invitation, and the phase in which a renaming of the team ends.
async fn outcomes(cluster: &Cluster, name: &str) -> [Value; 2] {
    let agent = cluster.client("/agent_key", 0);
    let invitation = json!({ "resource": "invitations", "payload": { "name": name } });
    let invited = agent.submit(&invitation, None).await.unwrap();
    let records = json!([{ "id": 1, "set": { "name": name } }]);
    let renaming = json!({ "resource": "teams", "payload": { "records": records } });
    let id = agent.submit(&renaming, None).await.unwrap().id;
    let phase = eventually("the write ends", || async {
        let phase = agent.get(&["v1", "intents", &id]).await.ok()?.body["phase"].clone();
        (phase == "succeeded" || phase == "failed").then_some(phase)
    });
    [invited.answer.body["status"].clone(), phase.await]
}

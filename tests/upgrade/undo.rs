//! Undoing what the released build wrote.

use client::{Client, Method, Request};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::mixed::{Build, start_as};
use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::postgres::Postgres;

const TABLE: &str = "
    CREATE ROLE open LOGIN SUPERUSER;
    CREATE TABLE leads (id int PRIMARY KEY, score int, due date DEFAULT current_date, edits int);
    INSERT INTO leads SELECT n, 70, NULL, 0 FROM generate_series(1, 5) AS n;
    CREATE FUNCTION count_edits() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        new.edits := old.edits + 1; RETURN new; END $$;
    CREATE TRIGGER count_edits BEFORE UPDATE ON leads FOR EACH ROW EXECUTE FUNCTION count_edits()";

const POLICY: &str = "gates: [{name: all, resource: '*', one_record: true, \
     policies: [require_approval_over: 100]}]";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the latest release"]
async fn records_and_statements_that_the_release_wrote_are_restored() {
    for starter in [Build::Current, Build::Released] {
        let (undo, scores) =
            write_upgrade_and_undo(Build::Released, starter, Then::RaiseLevel).await;
        assert_eq!(undo["counts"], json!({ "restored": 5 }), "{undo}");
        assert_eq!((&undo["phase"], &*scores), (&json!("succeeded"), "1:70 2:70 3:70 4:70 5:70"));
    }
}

/// The gate keeps the images of statements only from feature level 17 on.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn records_of_an_older_release_are_restored_and_its_statements_are_counted() {
    let (undo, scores) =
        write_upgrade_and_undo(Build::Level16, Build::Current, Then::RaiseLevel).await;
    assert_eq!(undo["counts"], json!({ "restored": 3, "irreversible": 2 }), "{undo}");
    assert_eq!(scores, "1:70 2:70 3:70 4:0 5:0");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the latest release"]
async fn added_rows_stay_before_the_level_is_raised() {
    let (undo, scores) =
        write_upgrade_and_undo(Build::Released, Build::Current, Then::RefuseDeletedRow).await;
    assert_eq!(undo["counts"], json!({ "restored": 3, "failed": 1, "kept": 1 }), "{undo}");
    assert_eq!((&undo["phase"], &*scores), (&json!("failed"), "1:70 3:70 4:70 5:70 6:1"));
}

/// What happens between the upgrade and the undo.
enum Then {
    RaiseLevel,
    RefuseDeletedRow,
}

/// Returns the finished undo, and the ids and scores that the table has afterwards. The undo
/// is started by `starter`, and approved after the upgrade.
async fn write_upgrade_and_undo(old: Build, starter: Build, then: Then) -> (Value, String) {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let database = server.admin("postgres").await;
    database.batch_execute(TABLE).await.unwrap();
    let released = old.binary();
    let mut cluster = Cluster::start(&released, home.path(), &fixture(""), 1, base_port());
    let [admin, agent, reviewer] =
        ["/admin_key", "/agent_key", "/reviewer_keys/0"].map(|key| cluster.client(key, 0));
    admin.put(&["v1", "policies"], &json!({ "policies": { "gates": POLICY } })).await.unwrap();
    let records = json!([
        { "id": 1, "set": { "score": 0 } },
        { "op": "delete", "id": 2 },
        { "op": "insert", "id": 6, "set": { "score": 1 } },
    ]);
    for (resource, keys, payload) in [
        (
            "leads",
            "table: public.leads\nkey: id\noperations: [insert, update, delete]",
            json!({ "records": records }),
        ),
        (
            "sql",
            "statements: [update]\neffects: public.effects",
            json!({ "sql": "UPDATE leads SET score = 0 WHERE id IN (4, 5)" }),
        ),
    ] {
        let document = format!(
            "kind: postgres\n{keys}\n\
             connect: {{host: 127.0.0.1, port: {}, database: postgres, user: open, tls: off}}",
            server.port
        );
        let put = Request::new(Method::Put, &["v1", "destinations", resource]);
        admin.send(put.yaml(document.into_bytes())).await.unwrap();
        let intent = json!({ "resource": resource, "payload": payload, "run": "old" });
        let id = agent.submit(&intent, None).await.unwrap().id;
        eventually("the release has written", || async {
            (agent.intent(&id).await.ok()?.body["phase"] == "succeeded").then_some(())
        })
        .await;
    }
    let is_early = !matches!(starter, Build::Current);
    let started = if is_early { Some(start_undo(&reviewer).await) } else { None };
    cluster.stop(&[1]);
    start_as(&mut cluster, 1, Build::Current).await;
    match then {
        Then::RaiseLevel => {
            eventually("the level is raised", || async {
                admin.post(&["v1", "cluster", "raise-level"], &json!({})).await.ok()
            })
            .await;
        }
        Then::RefuseDeletedRow => {
            database.batch_execute("ALTER TABLE leads ADD CHECK (id <> 2)").await.unwrap();
        }
    }

    let id = &match started {
        Some(id) => id,
        None => start_undo(&reviewer).await,
    };
    reviewer.approve(id, &client::Decision::default()).await.unwrap();
    let result = eventually("the undo ends", || async {
        Some(reviewer.get(&["v1", "undos", id]).await.ok()?.body)
            .filter(|body| body["done"] == true)
    })
    .await;
    let scores = "SELECT string_agg(id || ':' || score, ' ' ORDER BY id) FROM leads";
    let scores: String = database.query_one(scores, &[]).await.unwrap().get(0);
    cluster.stop(&[1]);
    (result, scores)
}

async fn start_undo(reviewer: &Client) -> String {
    let mut request = json!({ "selection": { "run": "old" } });
    request["digest"] =
        reviewer.post(&["v1", "undos", "plan"], &request).await.unwrap().body["digest"].take();
    reviewer.post(&["v1", "undos"], &request).await.unwrap().text("intent_id").unwrap().to_owned()
}

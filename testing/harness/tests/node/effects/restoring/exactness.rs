//! An undo says "restored" only if the table has its earlier values.

use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::effects::restoring::{
    POLICY, create_tables, destination, finished, plan_selection, set_policy, start_selection,
    write_in_run,
};
use test_support::postgres::{Commit, FaultyProxy, Postgres};

const SCHEMA: &str = "
    CREATE TABLE leads (id int PRIMARY KEY, code text UNIQUE, score int, extra jsonb, list int[]);
    INSERT INTO leads VALUES (1, 'a', 70, NULL, NULL), (2, 'b', 70, 'null', '[0:1]={1,2}'),
        (3, 'c', 70, NULL, NULL);
    CREATE VIEW renamed AS SELECT id, code, score AS points, extra, list FROM leads;
    CREATE VIEW narrow AS SELECT id, score FROM leads WHERE score > 0";

const RESET: &str = "
    CREATE FUNCTION reset() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        new.score := 0; RETURN new; END $$;
    CREATE TRIGGER reset BEFORE INSERT ON leads FOR EACH ROW EXECUTE FUNCTION reset()";

const CONTENT: &str = "SELECT string_agg(t::text, ' ' ORDER BY id) FROM leads AS t";

#[tokio::test]
async fn an_undo_restores_exactly_or_says_what_is_missing() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let database = create_tables(&node, &server, SCHEMA, &["leads", "renamed", "narrow"]).await;
    let proxy = FaultyProxy::to(server.port).await;
    let direct = destination(&server, "leads");
    let proxied = direct.replace(&server.port.to_string(), &proxy.port.to_string());
    node.put("destinations", "crm.proxied", &proxied).await;
    node.put("destinations", "crm.coded", &direct.replace("key: id", "key: code")).await;
    let content = async || database.query_one(CONTENT, &[]).await.unwrap().get::<_, String>(0);
    let write = async |run: &str, resource: &str, record: Value| {
        write_in_run(&node.agent, run, &format!("crm.{resource}"), json!([record])).await
    };
    let undo = async |run: &str| {
        let id = start_selection(&node.reviewer, &json!({ "run": run })).await;
        finished(&node.reviewer, &id).await
    };
    let before = content().await;
    let restores = async |run: &str| {
        let result = undo(run).await;
        assert_eq!(result["complete"], true, "{run}: {result}");
        assert_eq!(content().await, before, "{run}");
        let again = plan_selection(&node.reviewer, &json!({ "run": run })).await;
        assert_eq!(again["total"], 0, "{run}: {again}");
    };
    let lists = async |run: &str, state: &str, why: &str| {
        let result = undo(run).await;
        assert_eq!(result["counts"], json!({ state: 1 }), "{run}: {result}");
        assert!(result["rest"][0]["reason"].as_str().unwrap().contains(why), "{run}: {result}");
    };
    let score = |score: u8| json!({ "id": 1, "set": { "score": score } });
    let delete = |id: u8| json!({ "op": "delete", "id": id });

    for (alias, record) in [
        ("renamed", json!({ "id": 1, "set": { "points": 2 } })),
        ("proxied", score(2)),
        ("coded", json!({ "id": "a", "set": { "score": 2 } })),
    ] {
        for (resource, record) in [("leads", score(1)), (alias, record), ("leads", score(3))] {
            write(alias, resource, record).await;
        }
        let plan = plan_selection(&node.reviewer, &json!({ "run": alias })).await;
        assert_eq!(plan["counts"], json!({ "pending": 3 }), "{plan}");
        restores(alias).await;
    }

    let overwrite = json!({ "id": 2, "set": { "extra": 1, "list": [3] } });
    proxy.let_next_commit(Commit::AnswerLost);
    write("lost", "proxied", overwrite.clone()).await;
    restores("lost").await;

    database.batch_execute(RESET).await.unwrap();
    write("reset", "renamed", delete(1)).await;
    lists("reset", "failed", "another `points`").await;
    restores("reset").await;
    write("invisible", "narrow", delete(1)).await;
    lists("invisible", "failed", "does not show the insert").await;

    database.batch_execute("DROP TRIGGER reset ON leads").await.unwrap();
    write("hidden", "narrow", delete(3)).await;
    lists("hidden", "failed", "`code`, `extra`, `list`").await;

    write("cleared", "leads", overwrite).await;
    database.batch_execute("UPDATE leads SET extra = NULL").await.unwrap();
    lists("cleared", "changed", "changed").await;
    node.stop().await;
}

//! Undos in a table with a trigger, computed defaults, unique values and two resources.

use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::effects::restoring::{
    POLICY, create_tables, destination, finished, rows, set_policy, start_selection, write_in_run,
};
use test_support::postgres::Postgres;

const TABLE: &str = "
    CREATE TABLE leads (id int PRIMARY KEY, email text NOT NULL UNIQUE DEFAULT random(),
        due date DEFAULT current_date, extra jsonb, list int[], updated_at timestamptz);
    CREATE FUNCTION tidy() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        new.email := lower(new.email); new.updated_at := now(); RETURN new; END $$;
    CREATE TRIGGER tidy BEFORE INSERT OR UPDATE ON leads FOR EACH ROW EXECUTE FUNCTION tidy();
    INSERT INTO leads (id, email) VALUES (1, 'a'), (2, 'b'), (3, 'c');
    INSERT INTO leads (id, extra, list) VALUES (4, 'null', '[0:1]={1,2}')";

const CONTENT: &str =
    "SELECT string_agg((id, email, due, extra, list)::text, ' ' ORDER BY id) FROM leads";

#[tokio::test]
async fn an_undo_tells_the_values_of_a_table_from_the_edits_of_people() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let database = create_tables(&node, &server, TABLE, &["leads"]).await;
    node.put("destinations", "crm.alias", &destination(&server, "leads")).await;
    let content = async || database.query_one(CONTENT, &[]).await.unwrap().get::<_, String>(0);
    let undo = async |run: &str| {
        let id = start_selection(&node.reviewer, &json!({ "run": run })).await;
        finished(&node.reviewer, &id).await
    };
    let email = |id: u8, email: &str| json!({ "id": id, "set": { "email": email } });
    let insert = |id: u8| json!({ "op": "insert", "id": id, "set": {} });
    let delete = |id: u8| json!({ "op": "delete", "id": id });
    let blank = json!({ "id": 4, "set": { "extra": null, "list": [3] } });
    let before = content().await;
    for (run, records) in [
        ("rotation", vec![email(1, "spare"), email(2, "a"), email(3, "b"), email(1, "c")]),
        ("alias", vec![email(1, "x"), email(1, "y"), email(1, "z")]),
        ("literals", vec![blank.clone()]),
        ("deleted", vec![blank, delete(4)]),
        ("replaced", vec![delete(1), insert(1)]),
        ("inserted", vec![insert(5), email(5, "x"), delete(5), insert(6), email(6, "x")]),
    ] {
        for (record, resource) in records.iter().zip(["crm.leads", "crm.alias"].iter().cycle()) {
            let resource = if run == "alias" { *resource } else { "crm.leads" };
            write_in_run(&node.agent, run, resource, json!([record])).await;
        }
        let result = undo(run).await;
        assert_eq!(result["complete"], true, "{run}: {result}");
        assert_eq!(content().await, before, "{run}");
    }

    write_in_run(&node.agent, "edited", "crm.leads", (5..=8).map(insert).collect()).await;
    let edits = "UPDATE leads SET email = 'person' WHERE id = 5; \
                 UPDATE leads SET due = due + 1 WHERE id = 6; \
                 UPDATE leads SET due = due WHERE id = 7";
    database.batch_execute(edits).await.unwrap();
    assert_eq!(undo("edited").await["counts"], json!({ "restored": 2, "changed": 2 }));
    let ids: Value = rows(&database, "leads").await.iter().map(|row| row["id"].clone()).collect();
    assert_eq!(ids, json!([1, 2, 3, 4, 5, 6]));
    node.stop().await;
}

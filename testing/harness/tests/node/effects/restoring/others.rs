//! An undo keeps what others have written or added, and restores what triggers have changed.

use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::crm::Crm;
use test_support::effects::restoring::{
    self, POLICY, STATEMENT_POLICY, create_tables, destination, finished, plan_selection, rows,
    run_sql, set_policy, statements, undo_run, write_in_run,
};
use test_support::postgres::Postgres;

fn column(rows: &[Value], name: &str) -> Value {
    rows.iter().map(|row| row[name].clone()).collect()
}

#[tokio::test]
async fn a_later_write_of_the_same_value_is_somebody_elses() {
    let schema = "CREATE TABLE accounts (id int PRIMARY KEY, state text DEFAULT 'active');
        INSERT INTO accounts SELECT generate_series(1, 4)";
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, STATEMENT_POLICY).await;
    let database = create_tables(&node, &server, schema, &["accounts"]).await;
    node.put("destinations", "crm.sql", &statements(server.port)).await;
    let lock = |id: u8| json!({ "id": id, "set": { "state": "locked" } });
    write_in_run(&node.agent, "bad", "crm.accounts", (1..=4).map(lock).collect()).await;
    write_in_run(&node.agent, "fraud", "crm.accounts", json!([lock(2)])).await;
    run_sql(&node.agent, "fraud", "UPDATE accounts SET state = 'locked' WHERE id = 3").await;
    let selection = json!({ "run": "bad" });
    let plan = plan_selection(&node.reviewer, &selection).await;
    assert_eq!(plan["counts"], json!({ "pending": 2, "changed": 2 }), "{plan}");

    // This one comes while the undo waits for its approval.
    let start = json!({ "selection": selection, "digest": plan["digest"] });
    let undo = node.reviewer.post(&["v1", "undos"], &start).await.unwrap();
    let id = undo.text("intent_id").unwrap();
    write_in_run(&node.agent, "fraud", "crm.accounts", json!([lock(4)])).await;
    node.reviewer.approve(id, &client::Decision::default()).await.unwrap();
    assert_eq!(
        finished(&node.reviewer, id).await["counts"],
        json!({ "restored": 1, "changed": 3 })
    );
    let states = async || column(&rows(&database, "accounts").await, "state");
    assert_eq!(states().await, json!(["active", "locked", "locked", "locked"]));

    assert_eq!(restoring::undo(&node.reviewer, "crm.*").await["counts"], json!({ "restored": 3 }));
    assert_eq!(states().await, json!(["active", "active", "active", "active"]));
    node.stop().await;
}

#[tokio::test]
async fn a_later_statement_counts_if_it_names_a_partition_or_changes_keys() {
    let schema = "CREATE TABLE payees (id int PRIMARY KEY, bank text) PARTITION BY RANGE (id);
        CREATE TABLE early PARTITION OF payees FOR VALUES FROM (0) TO (100);
        INSERT INTO payees SELECT n, 'bank ' || n FROM unnest(ARRAY[1, 2, 5, 6]) AS n;
        GRANT ALL ON early TO public";
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, STATEMENT_POLICY).await;
    let database = create_tables(&node, &server, schema, &["payees"]).await;
    node.put("destinations", "crm.sql", &statements(server.port)).await;
    run_sql(&node.agent, "bad", "UPDATE payees SET bank = NULL").await;
    run_sql(&node.agent, "bad", "UPDATE payees SET id = 0 WHERE id = 1").await;
    run_sql(&node.agent, "good", "UPDATE payees SET id = 1 WHERE id = 2").await;
    run_sql(&node.agent, "good", "UPDATE early SET bank = NULL WHERE id = 5").await;
    let result = undo_run(&node.reviewer, "bad").await;
    assert_eq!(result["counts"], json!({ "restored": 1, "changed": 3, "irreversible": 1 }));
    assert_eq!(
        column(&rows(&database, "payees").await, "bank"),
        json!([null, null, null, "bank 6"])
    );
    node.stop().await;
}

const TICKETS: &str = "
    CREATE EXTENSION hstore;
    CREATE TABLE tickets (id int PRIMARY KEY, state text DEFAULT 'open', owner text DEFAULT 'orla',
        labels hstore DEFAULT 'a=>1');
    INSERT INTO tickets SELECT generate_series(1, 4);
    CREATE FUNCTION release() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        IF new.state <> old.state THEN new.owner := NULL; END IF; RETURN new; END $$;
    CREATE TRIGGER release BEFORE UPDATE ON tickets FOR EACH ROW EXECUTE FUNCTION release()";

#[tokio::test]
async fn what_a_trigger_changed_is_restored_or_reported() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let database = create_tables(&node, &server, TICKETS, &["tickets"]).await;
    let narrow = format!("{}columns: [state]\n", destination(&server, "tickets"));
    node.put("destinations", "crm.narrow", &narrow).await;
    let write = async |run: &str, resource: &str, id: u8, set: Value| {
        write_in_run(&node.agent, run, resource, json!([{ "id": id, "set": set }])).await
    };
    let before = rows(&database, "tickets").await;
    let closed = json!({ "state": "closed" });

    write("own", "crm.tickets", 1, json!({ "state": "closed", "labels": "b=>2" })).await;
    write("own", "crm.tickets", 2, closed.clone()).await;
    write("own", "crm.tickets", 2, json!({ "state": "open" })).await;
    write_in_run(&node.agent, "own", "crm.tickets", json!([{ "op": "delete", "id": 3 }])).await;
    assert_eq!(undo_run(&node.reviewer, "own").await["counts"], json!({ "restored": 3 }));
    assert_eq!(rows(&database, "tickets").await, before);

    // Reopening the ticket would take it from the person who has it now.
    write("taken", "crm.tickets", 3, closed.clone()).await;
    write("taken", "crm.tickets", 4, closed.clone()).await;
    database.batch_execute("UPDATE tickets SET owner = 'bob' WHERE id = 3").await.unwrap();
    let result = undo_run(&node.reviewer, "taken").await;
    assert_eq!(result["counts"], json!({ "restored": 1, "failed": 1 }), "{result}");
    assert_eq!(
        column(&rows(&database, "tickets").await, "owner"),
        json!(["orla", "orla", "bob", "orla"])
    );

    write("hidden", "crm.narrow", 1, closed).await;
    let result = undo_run(&node.reviewer, "hidden").await;
    assert!(result["rest"][0]["reason"].as_str().unwrap().contains("`owner`"), "{result}");
    let undo = node.reviewer.intent(result["intent_id"].as_str().unwrap()).await.unwrap().body;
    assert!(!format!("{result} {undo}").contains("orla"), "{undo}");

    write_in_run(&node.agent, "row", "crm.narrow", json!([{ "op": "delete", "id": 2 }])).await;
    let result = undo_run(&node.reviewer, "row").await;
    let undo = node.reviewer.intent(result["intent_id"].as_str().unwrap()).await.unwrap().body;
    assert!(result["complete"] == true && !undo.to_string().contains("orla"), "{undo}");
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_put_that_could_drop_a_field_is_refused_and_the_others_are_restored() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let contact = |id| json!({ "id": id, "name": "Ann", "score": 70 });
    let crm = Crm::start(&["a", "b", "c"].map(contact)).await;
    let url = format!("'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}'", crm.port);
    let document =
        format!("kind: rest\nread: {{url: {url}}}\nwrite: {{url: {url}, method: PUT}}\n");
    node.put("destinations", "crm.contacts", &document).await;
    let records = ["a", "b", "c"].map(|id| json!({ "id": id, "set": { "score": 0 } }));
    write_in_run(&node.agent, "put", "crm.contacts", json!(records)).await;
    crm.change("b", "note", json!("call back"));
    // The gate refuses to read an answer of this size.
    crm.change("c", "note", json!("x".repeat(types::limits::REST_ANSWER_BYTES_MAX)));

    let result = undo_run(&node.reviewer, "put").await;
    assert_eq!(result["counts"], json!({ "restored": 1, "failed": 2 }), "{}", result["counts"]);
    assert!(result["rest"][0]["reason"].as_str().unwrap().contains("`note`"), "{result}");
    assert_eq!(
        crm.rows()[..2],
        [contact("a"), json!({ "id": "b", "score": 0, "note": "call back" })]
    );
    node.stop().await;
}

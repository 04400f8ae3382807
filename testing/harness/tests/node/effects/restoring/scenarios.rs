//! An undo across foreign keys.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::effects::restoring::{POLICY, create_tables, rows, set_policy, undo, write};
use test_support::postgres::Postgres;

const SHOP: &str = "
    CREATE TABLE customers (id int PRIMARY KEY, parent int REFERENCES customers);
    CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customers ON DELETE CASCADE);
    INSERT INTO customers VALUES (1, NULL), (2, NULL), (3, 2);
    INSERT INTO orders VALUES (1, 1), (2, 2)";

#[tokio::test]
async fn an_undo_follows_foreign_keys_and_keeps_a_row_that_somebody_refers_to() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    // Neither rule can be evaluated as intended for a rollback, which has no metadata.
    let rules = "block_when: 'metadata.ticket == 0', block_when: '!has(metadata.ticket)'";
    set_policy(&node.admin, &POLICY.replace("require_approval_over: 100", rules)).await;
    let database = create_tables(&node, &server, SHOP, &["customers", "orders"]).await;
    let tables = async || [rows(&database, "customers").await, rows(&database, "orders").await];
    let before = tables().await;
    for (table, record) in [
        ("orders", json!({ "op": "delete", "id": 1 })),
        ("customers", json!({ "op": "delete", "id": 1 })),
        ("customers", json!({ "op": "insert", "id": 4, "set": {} })),
        ("orders", json!({ "op": "insert", "id": 4, "set": { "customer": 4 } })),
        ("orders", json!({ "id": 2, "set": { "customer": 4 } })),
        ("customers", json!({ "id": 3, "set": { "parent": 4 } })),
        ("customers", json!({ "op": "delete", "id": 2 })),
        ("customers", json!({ "op": "insert", "id": 5, "set": {} })),
    ] {
        write(&node.agent, &format!("crm.{table}"), json!([record])).await;
    }
    database.batch_execute("INSERT INTO orders VALUES (9, 5)").await.unwrap();
    let result = undo(&node.reviewer, "crm.*").await;
    assert_eq!(result["counts"], json!({ "restored": 7, "failed": 1 }), "{result}");
    assert!(result["rest"][0]["reason"].as_str().unwrap().contains("cascade"), "{result}");

    assert_eq!(database.execute("DELETE FROM orders WHERE id = 9", &[]).await.unwrap(), 1);
    assert_eq!(undo(&node.reviewer, "crm.*").await["counts"], json!({ "restored": 1 }));
    assert_eq!(tables().await, before);
    node.stop().await;
}

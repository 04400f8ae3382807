//! One run names every planted mistake, and its printed cures lead to a write and its undo.

use std::fs;

use api::CheckResult;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio_postgres::Client;

use super::{
    apply, as_admin, assert_problems, doctor, find, printed_sql, receiver, text, with_result,
};
use crate::support::node::{Node, eventually};
use crate::support::ports::base_port;
use crate::support::postgres::Postgres;

const PASSWORD: &str = "right-7d41c09e";
const WRONG_PASSWORD: &str = "wrong-52be8a13";

const TABLES: &str = r#"
    CREATE SCHEMA "Shop";
    CREATE TABLE "Shop".customers (id int PRIMARY KEY, tier text, card text);
    CREATE TABLE "Shop".orders (id text PRIMARY KEY, number serial, total int, "Note" text);
    CREATE TABLE "Shop".contacts (id int PRIMARY KEY, email text, status text, salary int);
    INSERT INTO "Shop".customers VALUES (1, 'gold', '4242');
    INSERT INTO "Shop".orders (id, total) VALUES ('a', 10), ('b', 20);
    INSERT INTO "Shop".contacts VALUES (1, 'old@example.com', 'open', 100);"#;

const POLICY: &str = r#"
lookups:
  customer:
    destination: orders
    query: SELECT tier FROM "Shop".customers WHERE id = $1
    params: ['1']
gates:
  - name: orders
    resource: orders
    policies:
      - block_when: lookup.customer.tier == 'banned'
      - require_approval: always
      - require_approvals: 3
      - reviser_may_approve: false
  - name: contacts
    resource: contacts
    policies:
      - block_when: before.status == 'closed'
"#;

fn destination(port: u16, host: &str, secret: &str, tls: &str, table: &str) -> String {
    format!(
        "kind: postgres\nconnect: {{host: {host}, port: {port}, database: postgres, user: gate, \
         password: '${{secret:{secret}}}', tls: {tls}}}\nkey: id\n{table}\n"
    )
}

const CONTACTS: &str = "table: Shop.contacts\ncolumns: [email]";
const ORDERS: &str =
    "table: Shop.orders\ncolumns: [total, Note]\noperations: [insert, update, delete]";

/// A node with every mistake. Returns it, and its broken `backup` section.
async fn plant_mistakes(home: &TempDir, port: u16) -> (Node, String) {
    let closed = format!("http://127.0.0.1:{}", base_port());
    fs::write(home.path().join("right"), PASSWORD).unwrap();
    fs::write(home.path().join("wrong"), WRONG_PASSWORD).unwrap();
    let backup = format!(
        "backup: {{bucket: {{url: 's3://acme/gate', endpoint: '{closed}', \
         access_key_id: {{file: wrong}}, secret_access_key: {{file: wrong}}}}}}"
    );
    let secret = |name| format!("  {name}: {{file: {name}, hosts: ['127.0.0.*']}}\n");
    let secrets = ["right", "wrong", "missing"].map(secret).concat();
    let config = format!("outbound: {{allow: ['127.0.0.1/32']}}\n{backup}\nsecrets:\n{secrets}");
    let node = Node::start(home.path(), &config).await;
    for (name, host, secret, tls, table) in [
        ("forbidden", "127.0.0.2", "right", "off", CONTACTS),
        ("wrong-tls", "127.0.0.1", "right", "require", CONTACTS),
        ("no-secret", "127.0.0.1", "missing", "off", CONTACTS),
        ("wrong-password", "127.0.0.1", "wrong", "off", CONTACTS),
        ("contacts", "127.0.0.1", "right", "off", CONTACTS),
        ("orders", "127.0.0.1", "right", "off", ORDERS),
    ] {
        node.put("destinations", name, &destination(port, host, secret, tls, table)).await;
    }
    node.put("channels", "ops", &format!("{{kind: slack, url: '{closed}', events: [held]}}")).await;
    apply(&node, POLICY).await;
    (node, backup)
}

#[tokio::test(flavor = "multi_thread")]
async fn one_run_names_every_mistake_and_its_cures_work() {
    let server = Postgres::start("listen_addresses = '127.0.0.1,127.0.0.2'\nautovacuum = off", &[]);
    let database = server.admin("postgres").await;
    let user = format!("CREATE ROLE gate LOGIN PASSWORD '{PASSWORD}'");
    database.batch_execute(&format!("{user}; {TABLES}")).await.unwrap();
    let home = TempDir::new().unwrap();
    let (mut node, broken_backup) = plant_mistakes(&home, server.port).await;

    let next_transaction = "SELECT pg_snapshot_xmax(pg_current_snapshot())::text";
    let before = value(&database, next_transaction).await;
    let (report, output) = (doctor(&node, &[]), as_admin(&node, &["doctor"]));
    let printed = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1));
    #[rustfmt::skip]
    assert_problems(&report, &[
        "forbidden address", "wrong-tls tls", "no-secret secrets", "wrong-password login",
        "contacts grants", "orders grants", "orders lookups", "orders undo_reviewers",
        "ops connection", "policies reviewers", "backup bucket",
    ]);
    for hidden in ["forbidden connection", "forbidden login", "wrong-tls grants", "no-secret login"]
    {
        find(&report, hidden, "not_tried");
        assert!(!with_result(&report, &CheckResult::Ok).contains(hidden), "{hidden}");
    }
    find(&report, "no-secret connection", "ok");
    assert!(!printed.contains(PASSWORD) && !printed.contains(WRONG_PASSWORD));
    assert_eq!(value(&database, next_transaction).await, before, "doctor has written");

    for statement in printed_sql(&printed) {
        database.batch_execute(statement).await.unwrap();
    }
    for column in [r#"'"Shop".contacts', 'salary'"#, r#"'"Shop".customers', 'card'"#] {
        let may_read = format!("SELECT has_column_privilege('gate', {column}, 'SELECT')::text");
        assert_eq!(value(&database, &may_read).await, "false", "{column} is not needed");
    }
    let cure = |label| find(&report, label, "problem").cure.clone().unwrap();
    let reviewers = add_reviewers(&node, &cure("orders undo_reviewers"));
    assert!(cure("wrong-tls tls").contains("set `tls: off`"));
    let plain = destination(server.port, "127.0.0.1", "right", "off", CONTACTS);
    node.put("destinations", "wrong-tls", &plain).await;
    for (label, secret) in [("no-secret secrets", "missing"), ("wrong-password login", "wrong")] {
        assert!(cure(label).contains(secret));
        fs::write(home.path().join(secret), PASSWORD).unwrap();
    }
    let (url, _) = receiver().await;
    node.put("channels", "ops", &format!("{{kind: slack, url: '{url}', events: [held]}}")).await;
    let network = cure("forbidden address").split('`').nth(1).unwrap().to_owned();
    let backup = format!("backup: {{bucket: {{url: 'file://{}/bucket'}}}}", home.path().display());
    node.configure(|config| {
        config
            .replace("allow: [", &format!("allow: ['{network}', "))
            .replace(&broken_backup, &backup)
    });
    node.stop();
    node.start_again().await;
    node.wait_for_backup().await;

    let output = as_admin(&node, &["doctor", "--strict", "--send-test"]);
    let printed = text(&output.stdout);
    assert!(output.status.success(), "{output:?}");
    assert!(printed.ends_with("0 problems, 0 warnings, 0 checks not tried\n"), "{printed}");
    write_and_undo(&node, &database, &reviewers).await;
}

/// Runs the command of a cure as often as it says, and returns the new API keys.
fn add_reviewers(node: &Node, cure: &str) -> Vec<String> {
    let count: usize = cure.split(' ').nth(1).unwrap().parse().unwrap();
    let register = |number| {
        let command = cure.split('`').nth(1).unwrap().replace("NAME", &format!("r{number}"));
        let command = command.replace("EMAIL", &format!("r{number}@example.com"));
        let words: Vec<&str> = command.split(' ').skip(1).chain(["--output", "json"]).collect();
        let output = as_admin(node, &words);
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap();
        answer["apiKey"].as_str().unwrap().to_owned()
    };
    (0..count).map(register).collect()
}

async fn write_and_undo(node: &Node, database: &Client, reviewers: &[String]) {
    let approve = |id: &str| {
        let admin = fs::read_to_string(node.home.join("admin.key")).unwrap();
        for key in reviewers.iter().map(String::as_str).chain([admin.trim()]) {
            let output = node.qgate(key, &["intent", "approve", id, "--yes"]);
            assert!(output.status.success(), "{output:?}");
        }
    };
    let contact = json!({ "records": [{ "id": 1, "set": { "email": "new@example.com" } }] });
    node.in_phase(&node.submit("contacts", contact).await, "succeeded").await;

    let rows = r#"SELECT string_agg(o::text, ' ' ORDER BY id) FROM "Shop".orders AS o"#;
    let original = value(database, rows).await;
    let records = json!([
        { "id": "a", "set": { "total": 11, "Note": "changed" } },
        { "op": "delete", "id": "b" },
        { "op": "insert", "id": "c", "set": { "total": 30 } },
    ]);
    let id = node.submit("orders", json!({ "records": records })).await;
    eventually("the intent has its preview", || async {
        let intent = node.admin.get(&["v1", "intents", &id]).await.unwrap().body;
        (intent["waiting_for"]["kind"] == "people").then_some(())
    })
    .await;
    approve(&id);
    node.in_phase(&id, "succeeded").await;
    assert_eq!(value(database, rows).await, "(a,1,11,changed) (c,3,30,)");

    let start = ["undo", "--resource", "orders", "--yes", "--no-approve", "--output", "json"];
    let output = node.qgate(&node.keys[0], &start);
    assert_eq!(output.status.code(), Some(10), "the undo is held: {output:?}");
    let held = node.admin.get(&["v1", "intents"]).await.unwrap().body;
    let is_undo = |intent: &&Value| intent["resource"] == "qgate.undo";
    let undo = held["intents"].as_array().unwrap().iter().find(is_undo).unwrap()["id"].as_str();
    approve(undo.unwrap());
    let output = node.qgate(&node.keys[0], &["undo", "--show", undo.unwrap()]);
    assert!(output.status.success(), "{output:?}");
    assert_eq!(value(database, rows).await, original);
}

async fn value(database: &Client, query: &str) -> String {
    database.query_one(query, &[]).await.unwrap().get(0)
}

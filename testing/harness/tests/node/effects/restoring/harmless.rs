//! An undo neither erases nor discloses what its writes did not touch.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::crm::Crm;
use test_support::effects::restoring::{
    POLICY, create_tables, destination, ended, plan, roll_back, rows, set_policy, undo, write,
};
use test_support::postgres::Postgres;

#[tokio::test(start_paused = true)]
async fn an_undo_through_put_sends_the_other_fields_as_they_are_now() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let contact =
        |id, name, phone, score| json!({ "id": id, "name": name, "phone": phone, "score": score });
    let crm = Crm::start(&["a", "b"].map(|id| contact(id, "Ann", "1", 70))).await;
    let url = format!("'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}'", crm.port);
    let document =
        format!("kind: rest\nread: {{url: {url}}}\nwrite: {{url: {url}, method: PUT}}\n");
    node.put("destinations", "crm.contacts", &document).await;
    let set = json!({ "name": "Ann", "phone": "2", "score": 0 });
    let records = ["a", "b"].map(|id| json!({ "id": id, "set": set }));
    write(&node.agent, "crm.contacts", json!(records)).await;
    crm.change("a", "name", json!("Anna"));
    crm.change("b", "phone", json!("3"));

    let result = undo(&node.reviewer, "crm.contacts").await;
    assert_eq!(result["counts"], json!({ "restored": 1, "changed": 1 }), "{result}");
    assert_eq!(crm.rows(), [contact("a", "Anna", "1", 70), contact("b", "Ann", "3", 70)]);

    let step = result["rest"][0]["step_id"].as_str().unwrap();
    let redo = roll_back(&node.reviewer, step).await;
    assert_eq!(ended(&node.reviewer, &redo).await["phase"], "succeeded");
    assert_eq!(crm.rows(), [contact("a", "Anna", "2", 0), contact("b", "Ann", "3", 0)]);
    node.stop().await;
}

const PROJECTS: &str = "
    CREATE TABLE projects (id int PRIMARY KEY, name text, budget int DEFAULT 4711,
        parent int REFERENCES projects ON DELETE CASCADE);
    CREATE TABLE tasks (id int PRIMARY KEY, project int REFERENCES projects ON DELETE CASCADE);
    CREATE TABLE notes (id int PRIMARY KEY, project int REFERENCES projects ON DELETE SET NULL)";

#[tokio::test]
async fn an_undo_does_not_cascade_even_to_declared_tables() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let database = create_tables(&node, &server, PROJECTS, &[]).await;
    let tables = async || {
        [
            rows(&database, "projects").await,
            rows(&database, "tasks").await,
            rows(&database, "notes").await,
        ]
    };
    let insert = |id| json!({ "op": "insert", "id": id, "set": { "name": "roof" } });
    for declared in ["public.projects, public.tasks, public.notes", "'*'"] {
        let document = format!("{}also_changes: [{declared}]\n", destination(&server, "projects"));
        node.put("destinations", "crm.projects", &document).await;
        write(&node.agent, "crm.projects", json!([1, 2, 3, 4].map(insert))).await;
        let add = "INSERT INTO tasks VALUES (9, 1); INSERT INTO notes VALUES (9, 2);
            INSERT INTO projects (id, parent) VALUES (9, 3)";
        database.batch_execute(add).await.unwrap();
        let mut expected = tables().await;
        expected[0].retain(|project| project["id"] != 4);

        let result = undo(&node.reviewer, "crm.projects").await;
        assert_eq!(result["counts"], json!({ "restored": 1, "failed": 3 }), "{result}");
        assert_eq!(tables().await, expected, "{declared}");

        let remove = "TRUNCATE tasks, notes; DELETE FROM projects WHERE id = 9";
        database.batch_execute(remove).await.unwrap();
        assert_eq!(undo(&node.reviewer, "crm.projects").await["counts"], json!({ "restored": 3 }));
    }
    node.stop().await;
}

#[tokio::test]
async fn a_plan_compares_other_columns_and_does_not_show_them() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, POLICY).await;
    let database = create_tables(&node, &server, PROJECTS, &[]).await;
    let document = format!("{}columns: [name]\n", destination(&server, "projects"));
    node.put("destinations", "crm.projects", &document).await;
    let insert = json!([{ "op": "insert", "id": 1, "set": { "name": "roof" } }]);
    write(&node.agent, "crm.projects", insert).await;
    database.batch_execute("UPDATE projects SET budget = 84211").await.unwrap();

    let planned = plan(&node.reviewer, "crm.projects").await;
    let result = undo(&node.reviewer, "crm.projects").await;
    for item in [&planned["items"][0], &result["rest"][0]] {
        let fields = item["fields"].as_array().unwrap();
        let names: Vec<_> = fields.iter().map(|one| one["field"].as_str().unwrap()).collect();
        assert_eq!((item["state"].as_str(), names), (Some("changed"), vec!["name"]), "{item}");
    }
    assert_eq!(rows(&database, "projects").await[0]["budget"], 84211);
    node.stop().await;
}

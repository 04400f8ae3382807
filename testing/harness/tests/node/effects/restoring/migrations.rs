//! Undos in tables that were altered after the writes.

use harness::Node;
use serde_json::json;
use test_support::effects::restoring::{Scene, plan_selection, undo_run};

const SCHEMA: &str = "
    CREATE TABLE leads (id int PRIMARY KEY, size text, fax text);
    INSERT INTO leads VALUES (1, '1', NULL), (2, '2', 'old fax'), (3, '3', 'other fax')";

#[tokio::test]
async fn an_added_column_counts_as_an_edit_unless_it_has_its_default() {
    let mut scene = Scene::start(Node::start, SCHEMA).await;
    scene.agent_runs("new", "INSERT INTO leads SELECT generate_series(4, 8)").await;
    let migration = "ALTER TABLE leads ADD note text, ADD tags int[] DEFAULT '{1}', \
            ADD seen timestamptz DEFAULT now(), ADD stage varchar(9);
        ALTER TABLE leads ALTER stage SET DEFAULT 'new';
        UPDATE leads SET stage = DEFAULT WHERE id = 4; UPDATE leads SET note = 'call' WHERE id = 6;
        UPDATE leads SET tags = NULL WHERE id = 7; UPDATE leads SET stage = 'won' WHERE id = 8";
    scene.person_runs(migration).await;
    let plan = plan_selection(&scene.node.reviewer, &json!({ "run": "new" })).await;
    assert_eq!(plan["counts"], json!({ "pending": 2, "changed": 3 }), "{plan}");
    let result = undo_run(&scene.node.reviewer, "new").await;
    assert_eq!(result["counts"], json!({ "restored": 2, "changed": 3 }), "{result}");
    assert_eq!(scene.text("SELECT id FROM leads WHERE id > 3").await, "(6) (7) (8)");
    scene.node.stop().await;
}

#[tokio::test]
async fn the_values_of_a_renamed_column_are_reported_until_it_is_back() {
    let mut scene = Scene::start(Node::start, SCHEMA).await;
    let script = "DELETE FROM leads WHERE id < 3; UPDATE leads SET size = NULL, fax = NULL";
    scene.agent_runs("old", script).await;
    scene.person_runs("ALTER TABLE leads RENAME fax TO telefax").await;
    let result = undo_run(&scene.node.reviewer, "old").await;
    assert_eq!(result["counts"], json!({ "restored": 1, "failed": 2 }), "{result}");
    assert!(result["rest"][0]["reason"].to_string().contains("no longer has `fax`"), "{result}");
    assert_eq!(scene.text("TABLE leads").await, "(1,1,) (2,2,) (3,3,)");
    let plan = plan_selection(&scene.node.reviewer, &json!({ "run": "old" })).await;
    assert_eq!(plan["counts"], json!({ "failed": 2 }), "{plan}");

    scene.person_runs("ALTER TABLE leads RENAME telefax TO fax").await;
    assert_eq!(undo_run(&scene.node.reviewer, "old").await["complete"], true);
    assert_eq!(scene.text("SELECT fax FROM leads").await, r#"("old fax") ("other fax") ()"#);
    scene.node.stop().await;
}

#[tokio::test]
async fn a_value_that_no_longer_fits_its_column_fails_no_other_record() {
    let mut scene = Scene::start(Node::start, SCHEMA).await;
    let script = "UPDATE leads SET size = CASE id WHEN 1 THEN 'large' ELSE '9' END";
    scene.agent_runs("sizes", script).await;
    scene
        .person_runs("ALTER TABLE leads ALTER size TYPE int USING nullif(size, 'large')::int")
        .await;
    let result = undo_run(&scene.node.reviewer, "sizes").await;
    assert_eq!(scene.text("SELECT id, size FROM leads").await, "(1,) (2,2) (3,3)", "{result}");
    scene.node.stop().await;
}

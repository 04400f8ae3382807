//! Rows that may be the last copy of something, and records that a constraint refuses at first.

use harness::Node;
use serde_json::{Value, json};
use test_support::effects::restoring::{
    Scene, destination, ended, finished, plan_selection, roll_back, start_request, start_selection,
    statements, undo_run, write_in_run,
};

const SCHEMA: &str = "
    CREATE TABLE users (id int PRIMARY KEY, email text UNIQUE, state text DEFAULT 'open');
    INSERT INTO users SELECT n, 'mail ' || n FROM generate_series(1, 3) AS n;
    CREATE TABLE archive (id int PRIMARY KEY, email text);
    CREATE TABLE log (line text);
    CREATE TABLE notes (id int PRIMARY KEY, owner int REFERENCES users ON DELETE CASCADE)";

const ARCHIVING: &str = "INSERT INTO archive SELECT id + 10, email FROM users WHERE id < 3;
    DELETE FROM users WHERE id < 3; INSERT INTO archive VALUES (20, 'no copy')";

fn reason(result: &Value, state: &str) -> String {
    let items = result.get("rest").unwrap_or(&result["items"]).as_array().unwrap();
    items.iter().find(|item| item["state"] == state).unwrap()["reason"].to_string()
}

#[tokio::test]
async fn added_rows_stay_until_later_deletions_are_restored_or_left_out() {
    let mut scene = Scene::start(Node::start, SCHEMA).await;
    let reviewer = &scene.node.reviewer;
    scene.agent_runs("address", ARCHIVING).await;
    scene.person_runs("INSERT INTO users VALUES (9, 'mail 2')").await;
    let result = undo_run(reviewer, "address").await;
    assert_eq!(result["counts"], json!({ "restored": 2, "failed": 1, "kept": 2 }), "{result}");
    assert_eq!(result["phase"], "failed");
    assert!(reason(&result, "kept").contains("until public.users 2 is restored"), "{result}");
    assert_eq!(scene.text("SELECT id FROM archive").await, "(11) (12)");
    scene.person_runs("DELETE FROM users WHERE id = 9").await;
    assert_eq!(undo_run(reviewer, "address").await["complete"], true);
    assert_eq!(scene.text("TABLE archive").await, "");

    // The plan can see that a key is taken.
    scene.agent_runs("key", ARCHIVING).await;
    scene.person_runs("INSERT INTO users VALUES (2, 'new')").await;
    let selection = json!({ "run": "key" });
    let plan = plan_selection(reviewer, &selection).await;
    assert_eq!(plan["counts"], json!({ "pending": 2, "changed": 1, "kept": 2 }), "{plan}");
    assert_eq!(undo_run(reviewer, "key").await["counts"]["kept"], 2);
    let request = json!({ "selection": selection, "except": [{ "record": "2" }] });
    let result = finished(reviewer, &start_request(reviewer, request).await).await;
    assert_eq!(result["complete"], true, "{result}");
    assert!(result["warning"].to_string().contains("last copy"), "{result}");
    assert_eq!(scene.text("TABLE archive").await, "");
    scene.node.stop().await;
}

#[tokio::test]
async fn a_cascade_keeps_added_rows_and_an_edit_or_an_addition_does_not() {
    let mut scene =
        Scene::start(Node::start, &format!("{SCHEMA}; INSERT INTO notes VALUES (1, 1)")).await;
    let reviewer = &scene.node.reviewer;
    let merge = "INSERT INTO notes VALUES (2, 2); DELETE FROM users WHERE id = 1";
    let writes = scene.agent_runs("merge", merge).await;
    let plan = plan_selection(reviewer, &json!({ "run": "merge" })).await;
    assert!(reason(&plan, "kept").contains(&writes[1]), "{plan}");
    let result = undo_run(reviewer, "merge").await;
    assert_eq!(result["counts"], json!({ "restored": 1, "irreversible": 1, "kept": 1 }));
    assert_eq!(scene.text("TABLE notes").await, "(2,2)");
    assert!(reason(&result, "kept").contains(&format!("--search {}", writes[0])), "{result}");
    let alone = start_selection(reviewer, &json!({ "search": writes[0] })).await;
    assert_eq!(finished(reviewer, &alone).await["complete"], true);
    assert_eq!(scene.text("TABLE notes").await, "");

    let script = "INSERT INTO archive VALUES (1, 'x'); UPDATE users SET email = NULL WHERE id = 3;
        INSERT INTO log VALUES ('done')";
    scene.agent_runs("edited", script).await;
    scene.person_runs("UPDATE users SET email = 'corrected' WHERE id = 3").await;
    let result = undo_run(reviewer, "edited").await;
    assert_eq!(result["counts"], json!({ "restored": 1, "changed": 1, "irreversible": 1 }));
    scene.node.stop().await;
}

#[tokio::test]
async fn a_recreated_row_goes_only_if_its_original_comes_back() {
    let mut scene =
        Scene::start(Node::start, &format!("{SCHEMA}; INSERT INTO archive VALUES (1, 'old')"))
            .await;
    // The first write is undone last, so a second pass follows.
    let script = "UPDATE archive SET email = NULL; DELETE FROM users; \
                  INSERT INTO users SELECT n + 10, 'mail ' || n FROM generate_series(1, 3) AS n";
    scene.agent_runs("again", script).await;
    let obstacles = "INSERT INTO users VALUES (1, 'new'); \
                     ALTER TABLE users ADD CONSTRAINT retired CHECK (id <> 2)";
    scene.person_runs(obstacles).await;
    let result = undo_run(&scene.node.reviewer, "again").await;
    assert_eq!(scene.text("SELECT id FROM users").await, "(1) (3) (11) (12)", "{result}");
    let rest = result["rest"].as_array().unwrap();
    let reason_at =
        |id: &str| rest.iter().find(|it| it["record"] == id).unwrap()["reason"].to_string();
    assert!(reason_at("2").contains("retired"), "{result}");
    assert!(reason_at("12").contains("until 2 can take its place"), "{result}");
    scene.node.stop().await;
}

#[tokio::test]
async fn a_refused_record_is_tried_again_after_others_are_restored() {
    let guard = "INSERT INTO notes VALUES (1, 1), (2, 2);
        CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            IF (SELECT state FROM users WHERE id = new.owner) <> 'open' THEN RAISE 'closed'; END IF;
            RETURN new; END $$;
        CREATE TRIGGER guard AFTER INSERT ON notes FOR EACH ROW EXECUTE FUNCTION guard()";
    let mut scene = Scene::start(Node::start, &format!("{SCHEMA}; {guard}")).await;
    let script = "INSERT INTO archive VALUES (1, 'copy'); DELETE FROM notes WHERE id = 1;
        UPDATE users SET state = 'closed' WHERE id = 1; DELETE FROM notes WHERE id = 2";
    scene.agent_runs("closing", script).await;
    let result = undo_run(&scene.node.reviewer, "closing").await;
    assert_eq!(result["counts"], json!({ "restored": 4 }), "{result}");
    assert_eq!((&result["phase"], &result["steps_done"]), (&json!("succeeded"), &json!(3)));
    assert_eq!(scene.text("TABLE notes").await, "(1,1) (2,2)");
    assert_eq!(scene.text("TABLE archive").await, "");
    scene.node.stop().await;
}

#[tokio::test]
async fn added_rows_stay_for_every_removal_that_the_gate_cannot_restore() {
    let more =
        "CREATE TABLE cards (id int PRIMARY KEY, owner int REFERENCES users ON DELETE SET NULL);
        INSERT INTO users SELECT n, 'mail ' || n FROM generate_series(4, 5) AS n;
        INSERT INTO cards VALUES (1, 1); CREATE VIEW states AS SELECT id, state FROM users";
    let mut scene = Scene::start(Node::start, &format!("{SCHEMA}; {more}")).await;
    let Scene { node, server, .. } = &scene;
    let copy = async |run: &str, id: u8| {
        scene.agent_runs(run, &format!("INSERT INTO archive VALUES ({id}, 'mail {id}')")).await;
    };
    let delete = |id: u8| format!("DELETE FROM users WHERE id = {id}");
    copy("detached", 1).await;
    scene.agent_runs("detached", &delete(1)).await;

    copy("view", 2).await;
    node.put("destinations", "crm.states", &destination(server, "states")).await;
    write_in_run(&node.agent, "view", "crm.states", json!([{ "op": "delete", "id": 2 }])).await;

    copy("removed", 3).await;
    node.put("destinations", "crm.other", &statements(server.port)).await;
    let intent =
        json!({ "resource": "crm.other", "payload": { "sql": delete(3) }, "run": "removed" });
    ended(&node.agent, &node.agent.submit(&intent, None).await.unwrap().id).await;
    let removal =
        client::Request::new(client::Method::Delete, &["v1", "destinations", "crm.other"]);
    node.admin.send(removal).await.unwrap();

    for run in ["detached", "view", "removed"] {
        let plan = plan_selection(&node.reviewer, &json!({ "run": run })).await;
        assert_eq!(plan["counts"]["irreversible"].is_null(), run == "view", "{run}: {plan}");
        for _ in 0..2 {
            assert_eq!(undo_run(&node.reviewer, run).await["counts"]["kept"], 1, "{run}");
        }
    }
    copy("erased", 4).await;
    let erased = scene.agent_runs("erased", &delete(4)).await.remove(0);
    let redaction = json!({ "reason": "request" });
    node.admin.post(&["v1", "intents", &erased, "redact"], &redaction).await.unwrap();
    assert_eq!(undo_run(&node.reviewer, "erased").await["counts"]["kept"], 1);
    assert_eq!(scene.text("SELECT id FROM archive").await, "(1) (2) (3) (4)");
    scene.node.stop().await;
}

#[tokio::test]
async fn a_row_whose_trigger_deleted_its_original_goes_only_by_a_rollback() {
    let trigger = "CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            DELETE FROM users WHERE id = new.id; RETURN new; END $$;
        CREATE TRIGGER move AFTER INSERT ON archive FOR EACH ROW EXECUTE FUNCTION move()";
    let mut scene = Scene::start(Node::start, &format!("{SCHEMA}; {trigger}")).await;
    let reviewer = &scene.node.reviewer;
    let write =
        scene.agent_runs("move", "INSERT INTO archive VALUES (1, 'mail 1')").await.remove(0);
    let result = undo_run(reviewer, "move").await;
    assert!(reason(&result, "kept").contains(&format!("intent rollback {write}")), "{result}");
    assert_eq!(ended(reviewer, &roll_back(reviewer, &write).await).await["phase"], "succeeded");
    assert_eq!(scene.text("TABLE archive").await, "");
    scene.node.stop().await;
}

#[tokio::test]
async fn a_swap_under_an_exclusion_constraint_is_reversed_as_it_was_made() {
    let schema = "CREATE TABLE slots (id int PRIMARY KEY, hours int4range, \
                  EXCLUDE USING gist (hours WITH &&)); \
                  INSERT INTO slots VALUES (1, '[1,3)'), (2, '[5,7)')";
    let mut scene = Scene::start(Node::start, schema).await;
    let before = scene.text("TABLE slots").await;
    let script = "UPDATE slots SET hours = '[20,22)' WHERE id = 1;
        UPDATE slots SET hours = '[2,4)' WHERE id = 2;
        UPDATE slots SET hours = '[6,8)' WHERE id = 1";
    scene.agent_runs("swap", script).await;
    assert_eq!(undo_run(&scene.node.reviewer, "swap").await["complete"], true);
    assert_eq!(scene.text("TABLE slots").await, before);
    scene.node.stop().await;
}

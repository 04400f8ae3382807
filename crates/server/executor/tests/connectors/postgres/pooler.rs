//! Writes behind PgBouncer in transaction mode, where each transaction may get another server.

use futures::future::join_all;
use serde_json::json;

use super::connections::{LITTERING, new_phone};
use super::support::{CANARY, Scene, described, statement};

#[tokio::test]
async fn records_and_statements_are_written_through_fewer_servers_than_clients() {
    let mut scene = Scene::of(40).await;
    let setup = "CREATE TYPE stage AS ENUM ('won'); ALTER TABLE contacts ADD stage stage;
        GRANT ALL ON contacts TO gate";
    scene.admin.batch_execute(setup).await.unwrap();
    // The statements below work only as long as this setting survives.
    let pooler = scene.server.pooler(("gate", CANARY), 2, "SET search_path = test1").await;
    scene.target.port = pooler.port;
    for ids in [1..=1, 2..=10, 11..=20] {
        for outcome in join_all(ids.map(|id| scene.carry_out(id, new_phone(id)))).await {
            assert_eq!(described(&outcome), "1 written now, 0 left");
        }
    }
    scene.take_statements();
    let sql = "UPDATE contacts SET phone = 'new', stage = $1 WHERE id = $2";
    for ids in [21..=30, 31..=40] {
        let writes = ids.map(|id| scene.carry_out(id, statement(sql, &json!(["won", id]))));
        for outcome in join_all(writes).await {
            assert_eq!(described(&outcome), "1 written now, 0 left");
        }
    }
    let counts = "count(*) AS phones, count(stage) AS stages";
    let counted = scene.rows(counts, "contacts WHERE phone = 'new'").await;
    assert_eq!(counted, [json!({"phones": 40, "stages": 20})]);
}

#[tokio::test]
async fn nothing_of_one_write_reaches_the_next_on_the_same_server() {
    let mut scene = Scene::of(3).await;
    scene.admin.batch_execute(LITTERING).await.unwrap();
    let pooler = scene.server.pooler(("gate", CANARY), 1, "SELECT 1").await;
    (scene.target.port, scene.target.also_changes) = (pooler.port, vec!["*".into()]);
    for id in 1..=3 {
        assert_eq!(described(&scene.carry_out(id, new_phone(id)).await), "1 written now, 0 left");
    }
    let found = scene.rows("pid, litter", "found").await;
    assert_eq!(found, vec![json!({"pid": found[0]["pid"], "litter": ""}); 3]);
}

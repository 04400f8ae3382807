//! Temporary namespaces, such as those of `qgate verify`.

use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::{eventually, refusal};

/// As if `qgate verify` had been killed.
#[tokio::test(start_paused = true)]
async fn a_temporary_namespace_expires_also_across_a_restart() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), "").await;
    let create = async |name: &str, lifetime: Value| {
        let body = json!({ "name": name, "expires_in": lifetime });
        node.admin.post(&["v1", "namespaces"], &body).await
    };
    for wrong in ["0s", "25h", "2d", "10", "soon"] {
        assert_eq!(refusal(create("trial", json!(wrong)).await).status, 400, "{wrong}");
    }
    create("sales", Value::Null).await.unwrap();
    assert!(refusal(node.admin.delete(&["v1", "namespaces", "sales"]).await).is("not_temporary"));
    let lasting = create("lasting", json!("1h")).await.unwrap().body;
    let inside = node.admin.with_key(lasting["admin"]["apiKey"].as_str().unwrap()).unwrap();
    let worker = json!({ "destinations": { "crm": "kind: worker" } });
    assert!(refusal(inside.put(&["v1", "destinations"], &worker).await).is("temporary_namespace"));
    create("trial", json!("1s")).await.unwrap();
    node.kill().await;
    node.start_again().await;
    eventually("it is removed, and the others are not", || async {
        let all = node.admin.get(&["v1", "namespaces"]).await.unwrap().body;
        (all["count"] == 3 && all["namespaces"][2]["name"] == "lasting").then_some(())
    })
    .await;
}

//! Sinks over HTTP: their documents, their cursors, and authorization.

use serde_json::{Value, json};

use crate::admin::settings::{delete, put_as, put_yaml};
use crate::support::TestApi;

const SYSLOG: &str = "kind: syslog\nhost: logs.example\n";
const HOOK: &str =
    "kind: webhook\nurl: https://a.example/in\nsecret: ${secret:known_sign}\nfrom: now\n";

#[tokio::test]
async fn a_sink_comes_says_how_far_it_is_and_goes() {
    let api = TestApi::open().await;
    let made = put_yaml(&api, "/v1/sinks/siem", "", SYSLOG).await.is(201);
    assert_eq!((made.text("name"), made.text("kind")), ("siem", "syslog"));
    put_yaml(&api, "/v1/sinks/hook", "1", HOOK).await.is(201);
    let list = api.get("/v1/sinks", &api.auditor).await.is(200);
    assert_eq!((&list.body["count"], &list.body["version"]), (&json!(2), &json!(2)));
    let [hook, siem] = [0_usize, 1].map(|at| &list.body["sinks"][at]);
    let shown = |row: &Value| json!([row["name"], row["to"], row["signed"], row["from"]]);
    assert_eq!(shown(hook), json!(["hook", "https://a.example/in", true, "now"]));
    assert_eq!(shown(siem), json!(["siem", "tls://logs.example:6514", false, "beginning"]));
    // The one has nothing yet, the other all but the leaf that says that it is there.
    assert_eq!((&siem["next_leaf"], &hook["lag_leaves"]), (&json!(0), &json!(1)));
    assert_eq!(siem["lag_leaves"].as_u64(), hook["next_leaf"].as_u64().map(|next| next + 1));
    assert!(siem["lag_since"].is_string() && siem["fault"].is_null(), "{siem}");

    let one = api.get("/v1/sinks/siem", &api.reviewer).await.is(200);
    assert_eq!((one.text("yaml"), &one.body["next_leaf"]), (SYSLOG, &json!(0)));
    put_yaml(&api, "/v1/sinks/siem", "1", HOOK).await.is(412);
    let set = json!({ "sinks": { "siem": SYSLOG } });
    let got = api.put("/v1/sinks", &api.admin, set).await.is(200);
    assert_eq!(got.body["sinks"], json!(["siem"]));
    delete(&api, &api.admin, "/v1/sinks/siem").await.is(200);
    let gone = delete(&api, &api.admin, "/v1/sinks/siem").await.is(404);
    assert_eq!(gone.text("error"), "Sink not found");
}

#[tokio::test]
async fn sinks_are_read_by_readers_and_changed_by_admins_with_documents_that_work() {
    let api = TestApi::open().await;
    put_yaml(&api, "/v1/sinks/a", "", SYSLOG).await.is(201);
    for path in ["/v1/sinks", "/v1/sinks/a"] {
        api.get(path, &api.agent).await.is(403);
        api.get(path, "").await.is(401);
    }
    for key in [&api.agent, &api.reviewer, &api.auditor] {
        put_as(&api, key, "/v1/sinks/a", "", SYSLOG).await.is(403);
        delete(&api, key, "/v1/sinks/a").await.is(403);
        api.put("/v1/sinks", key, json!({ "sinks": {} })).await.is(403);
    }
    let undeclared = HOOK.replace("known_sign", "other");
    let got = put_yaml(&api, "/v1/sinks/a", "", &undeclared).await.is(400);
    assert_eq!((got.text("error"), got.text("file")), ("invalid_sink", "a.yaml"));
    assert_eq!((&got.body["line"], &got.body["column"]), (&json!(3), &json!(9)));
    assert_eq!(api.get("/v1/sinks/a", &api.admin).await.text("yaml"), SYSLOG);
}

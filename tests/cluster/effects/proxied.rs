//! The proxy variables in the environment of a process.

use serde_json::json;
use tempfile::TempDir;

use crate::support::node::{LOOPBACK, Node};
use crate::support::target::Target;

#[tokio::test(flavor = "multi_thread")]
async fn the_proxy_variables_of_the_environment_are_ignored() {
    let home = TempDir::new().unwrap();
    let (mut proxy, mut target) = (Target::start().await, Target::start().await);
    let names = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "http_proxy", "https_proxy"];
    let set = names.map(|name| format!("{name}={}", proxy.url("")));
    let mut wrapper = vec!["env", "NO_PROXY=", "no_proxy="];
    wrapper.extend(set.iter().map(String::as_str));
    let node = Node::start_under(home.path(), LOOPBACK, &wrapper).await;
    let document = format!("kind: http\nrequest: {{url: '{}'}}\n", target.url("/"));
    node.put("destinations", "phone.calls", &document).await;
    let id = node.submit("phone.calls", json!({ "lead_id": "1" })).await;
    target.next().await.answer(200, "").await;
    node.in_phase(&id, "succeeded").await;
    proxy.nothing_more().await;
}

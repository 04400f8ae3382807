//! What doctor must not do: write, request a token, reach out from a copy, or serve other roles.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use client::{Method, Request};
use serde_json::json;
use tempfile::TempDir;
use tokio::net::TcpListener;

use super::{assert_problems, doctor, find, receiver, report_of, text};
use crate::support::node::{LOOPBACK, Node, refusal};
use crate::support::ports::base_port;
use crate::support::{client_settings, until};

#[tokio::test(flavor = "multi_thread")]
async fn neither_a_destination_nor_a_token_endpoint_gets_a_request() {
    let (home, (url, received)) = (TempDir::new().unwrap(), receiver().await);
    fs::write(home.path().join("refresh"), "refresh-token").unwrap();
    let oauth2 = format!("token_url: '{url}', client_id: gate, refresh_token: {{file: refresh}}");
    let secrets = format!("secrets: {{token: {{oauth2: {{{oauth2}}}, hosts: [127.0.0.1]}}}}");
    let node = Node::start(home.path(), &format!("{LOOPBACK}{secrets}")).await;
    let request = format!("url: '{url}', headers: {{Authorization: 'Bearer ${{secret:token}}'}}");
    node.put("destinations", "api", &format!("{{kind: http, request: {{{request}}}}}")).await;
    let channel = format!("{{kind: json, {request}, body: {{a: b}}, events: [failed]}}");
    node.put("channels", "ops", &channel).await;
    let closed = format!("http://127.0.0.1:{}", base_port());
    let [read, write] = [&url, &closed].map(|url| format!("{{url: '{url}/{{{{ record.id }}}}'}}"));
    node.put("destinations", "rest", &format!("{{kind: rest, read: {read}, write: {write}}}"))
        .await;
    let tls = format!("{{kind: http, request: {{url: '{}'}}}}", closed.replace("http", "https"));
    node.put("destinations", "tls", &tls).await;

    let report = doctor(&node, &["--send-test"]);
    assert_problems(&report, &["rest connection", "tls connection"]);
    for check in ["api oauth", "api login", "ops message", "tls tls"] {
        find(&report, check, "not_tried");
    }
    find(&report, "api connection", "ok");
    assert!(received.lock().unwrap().is_empty());

    fs::remove_file(home.path().join("refresh")).unwrap();
    assert_problems(&doctor(&node, &["--destination", "api"]), &["api secrets"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_copy_opens_no_connection() {
    let (home, listener) =
        (TempDir::new().unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let (port, connections) =
        (listener.local_addr().unwrap().port(), Arc::new(AtomicUsize::new(0)));
    let counted = connections.clone();
    tokio::spawn(async move {
        while listener.accept().await.is_ok() {
            counted.fetch_add(1, Ordering::SeqCst);
        }
    });
    let (path, url) = (home.path().display(), format!("file://{}/bucket", home.path().display()));
    let config =
        format!("{LOOPBACK}data_key_file: {path}/data.key\nbackup: {{bucket: {{url: '{url}'}}}}\n");
    let node = Node::start(home.path(), &config).await;
    let connect = format!("host: 127.0.0.1, port: {port}, database: d, user: u");
    let database = format!("{{kind: postgres, connect: {{{connect}}}, table: public.t, key: id}}");
    node.put("destinations", "database", &database).await;
    let channel = format!("{{kind: slack, url: 'http://127.0.0.1:{port}', events: [held]}}");
    node.put("channels", "ops", &channel).await;
    node.wait_for_backup().await;

    let key = fs::read_to_string(home.path().join("admin.key")).unwrap();
    for (id, options) in [(2, &["--from", &url, "--rehearsal"][..]), (3, &["--from", &url])] {
        let copy = node.restored(&home.path().join(id.to_string()), id, &config, options).await;
        let report = report_of(&copy.qgate(key.trim(), &["doctor", "--send-test", "--json"]));
        find(&report, "cluster mode", "warning");
        for check in ["database connection", "ops connection", "ops message", "backup bucket"] {
            find(&report, check, "not_tried");
        }
    }
    assert_eq!(connections.load(Ordering::SeqCst), 0);
    doctor(&node, &["--channel", "ops"]);
    until("the original connects", || (connections.load(Ordering::SeqCst) == 1).then_some(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_admins_and_operators_may_ask_and_other_namespaces_see_no_details() {
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), "secrets: {key: {file: absent-41d7, hosts: ['*']}}").await;
    for key in &node.keys {
        let output = node.qgate(key, &["doctor"]);
        assert_eq!(output.status.code(), Some(1));
        assert!(text(&output.stderr).contains("operator or admin"), "{output:?}");
    }
    let operator = node.register("operator").await;
    operator.post(&["v1", "doctor"], &json!({})).await.unwrap();
    let address = operator.post(&["v1", "doctor"], &json!({ "url": node.http })).await;
    assert_eq!(refusal(address).status, 400);

    let created =
        node.admin.post(&["v1", "namespaces"], &json!({ "name": "sales" })).await.unwrap();
    let key = created.body["admin"]["apiKey"].as_str().unwrap();
    let settings = client_settings(vec![node.http.parse().unwrap()]).with_key(key);
    let document = format!("{{kind: http, request: {{url: '{}/${{secret:key}}'}}}}", node.http);
    let put = Request::new(Method::Put, &["v1", "destinations", "own"]).yaml(document.into_bytes());
    client::Client::new(settings).unwrap().send(put).await.unwrap();
    let output = node.qgate(key, &["doctor", "--json"]);
    assert_problems(&report_of(&output), &["own secrets", "own address"]);
    for detail in ["absent-41d7", "127.0.0.1", "backup"] {
        assert!(!text(&output.stdout).contains(detail), "{output:?}");
    }
    assert_problems(&doctor(&node, &[]), &[]);
}

//! A cluster whose nodes differ, and groups that have lost their members.

use std::fs;
use std::path::Path;

use serde_json::json;
use tempfile::TempDir;

use super::{apply, as_admin, assert_problems, doctor, find, receiver, report_of, text};
use crate::support::cluster::Cluster;
use crate::support::node::Node;
use crate::support::ports::base_port;
use crate::support::qgate;

#[tokio::test(flavor = "multi_thread")]
async fn a_mistake_of_one_voter_is_named_with_that_voter() {
    let (home, (url, received)) = (TempDir::new().unwrap(), receiver().await);
    let (policies, key) = (home.path().join("policies"), home.path().join("key"));
    fs::create_dir(&policies).unwrap();
    let policy = "gates: [{name: all, resource: '*', policies: [require_approval: always]}]";
    fs::write(policies.join("gates.yaml"), policy).unwrap();
    fs::write(&key, "signing-key").unwrap();
    let (program, secret) = (env!("CARGO_BIN_EXE_qgate"), format!("key=file:{}", key.display()));
    let (size, more) = ((3, base_port()), ["--secret", &secret]);
    let mut cluster = Cluster::start_with(Path::new(program), home.path(), &policies, size, &more);
    let channel =
        format!("{{kind: webhook, url: '{url}', secret: '${{secret:key}}', events: [held]}}");
    let channels = json!({ "channels": { "ops": channel } });
    cluster.client("/admin_key", 0).put(&["v1", "channels"], &channels).await.unwrap();
    let edit = |node: usize, old: &str, new: &str| {
        let path = cluster.text(&format!("/nodes/{}/config", node - 1));
        let config = fs::read_to_string(path).unwrap();
        assert!(config.contains(old), "{config}");
        fs::write(path, config.replacen(old, new, 1)).unwrap();
    };
    edit(2, "\"127.0.0.0/8\",", "");
    edit(3, "  \"key\": {", "  \"other\": {");
    let (endpoint, key) =
        (cluster.text("/nodes/0/http").to_owned(), cluster.text("/admin_key").to_owned());
    let run = |options: &[&str]| {
        let mut command = qgate();
        command.env("QGATE_ENDPOINT", &endpoint).env("QGATE_API_KEY", &key);
        tokio::task::block_in_place(|| command.arg("doctor").args(options).output().unwrap())
    };

    // The edits take effect with the restart.
    let report = report_of(&run(&["--send-test", "--json"]));
    assert_problems(&report, &[]);
    assert_eq!(find(&report, "ops connection", "ok").nodes, [1, 2, 3]);
    assert_eq!(find(&report, "backup bucket", "warning").nodes, [1, 2, 3]);
    assert_eq!(received.lock().unwrap().len(), 1);

    cluster.use_long_timeouts().await;
    let report = report_of(&run(&["--json"]));
    assert_problems(&report, &["ops address", "ops secrets"]);
    assert_eq!(find(&report, "ops address", "problem").nodes, [2]);
    assert_eq!(find(&report, "ops connection", "not_tried").nodes, [2]);
    assert_eq!(find(&report, "ops secrets", "problem").nodes, [3]);

    cluster.stop(&[3]);
    cluster.ready(1).await;
    let output = run(&[]);
    let printed = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1));
    assert!(printed.contains("voters (node 3): nothing was tried from this voter"), "{printed}");
    assert!(printed.contains("secrets (nodes 1, 2)"), "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_that_has_lost_its_member_fails_its_rule_and_the_undo() {
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), "").await;
    let mut ids = Vec::new();
    for name in ["ada", "bob"] {
        let person = json!({ "name": name, "role": "reviewer" });
        let answer = node.admin.post(&["v1", "agents", "register"], &person).await.unwrap();
        ids.push(answer.text("agent_id").unwrap().to_owned());
    }
    let run = |words: &[&str]| assert!(as_admin(&node, words).status.success(), "{words:?}");
    run(&["group", "put", "finance", "--member", &ids[0]]);
    let policy = "gates: [{name: crm, resource: crm.deals, policies: [require_approval: always, \
        reviser_may_approve: false, require_approvals: {all_of: [{group: finance, count: 1}]}]}]";
    apply(&node, policy).await;
    let url = format!("{{url: 'http://127.0.0.1:{}/{{{{ record.id }}}}'}}", base_port());
    node.put("destinations", "crm.*", &format!("{{kind: rest, read: {url}, write: {url}}}")).await;
    let report = doctor(&node, &[]);
    find(&report, "policies reviewers", "ok");
    let starters = &find(&report, "crm.* undo_reviewers", "ok").message;
    assert!(starters.contains("other than ada or admin"), "{starters}");

    run(&["agent", "suspend", &ids[0]]);
    let report = doctor(&node, &[]);
    for check in ["policies reviewers", "crm.* undo_reviewers"] {
        let cure = find(&report, check, "problem").cure.as_deref();
        let expected = "add 1 more reviewer to `finance` in the group's file, \
                        or with `qgate group put`";
        assert_eq!(cure, Some(expected));
    }
    run(&["group", "put", "finance", "--member", &ids[1]]);
    assert_problems(&doctor(&node, &[]), &["crm.* address"]);
}

//! Editing the policies of a running `qgate dev`.

use std::fs;

use client::Verdict;
use serde_json::json;
use tempfile::TempDir;

use crate::support::ports::base_port;
use crate::support::{Dev, until};

fn policy(rule: &str) -> String {
    format!("gates:\n  - name: notes\n    resource: notes\n    policies:\n      - {rule}\n")
}

#[tokio::test]
async fn an_edit_is_applied_or_refused_with_its_reason() {
    let (data, policies) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let file = policies.path().join("gates.yaml");
    fs::write(&file, policy("require_approval: always")).unwrap();
    let dev = Dev::start(data.path(), policies.path(), base_port());
    let (agent, intent) = (dev.client("/agent_key"), json!({ "resource": "notes", "payload": {} }));
    assert_eq!(agent.submit(&intent, None).await.unwrap().verdict, Verdict::Held);

    let log = || fs::read_to_string(data.path().join("dev.log")).unwrap();
    let edit = async |rule: Option<&str>, expected: &str, verdict: Verdict| {
        let from = log().len();
        match rule {
            Some(rule) => fs::write(&file, policy(rule)).unwrap(),
            None => fs::remove_file(&file).unwrap(),
        }
        let said = until("`dev` reports the edit", || {
            Some(log().split_off(from)).filter(|said| said.contains("in force"))
        });
        assert!(said.contains(expected), "{rule:?}: {said}");
        assert_eq!(agent.submit(&intent, None).await.unwrap().verdict, verdict, "{rule:?}");
    };
    let block = Some("block_when: 'true'");
    edit(block, "Policies in force: version 2", Verdict::Blocked).await;
    let line = format!("{}:5:", file.display());
    edit(Some("require_aproval: always"), &line, Verdict::Blocked).await;
    edit(None, "no policy files", Verdict::Blocked).await;

    // The same file is saved again once its group exists.
    let of_group = Some("require_approval: always\n      - require_approvals: {group: legal}");
    edit(of_group, "no group is named `legal`", Verdict::Blocked).await;
    let admin = dev.client("/admin_key");
    admin.put(&["v1", "groups", "legal"], &json!({ "claims": ["legal"] })).await.unwrap();
    edit(of_group, "Policies in force: version 3", Verdict::Held).await;
    assert!(!log().contains("replaces"), "{}", log());

    let by_hand = json!({ "policies": { "other": policy("require_approval: always") } });
    admin.put(&["v1", "policies"], &by_hand).await.unwrap();
    edit(block, "replaces policies that were not applied by", Verdict::Blocked).await;
}

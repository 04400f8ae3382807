//! `qgate dev --folder`.

use std::fs;

use client::{Decision, Verdict};
use serde_json::json;

use super::{OF_GROUP, Site};
use crate::support::{Dev, until};

#[tokio::test]
async fn development_reviewers_stand_in_for_a_group_and_edits_are_applied() {
    let site = Site::init(&[]);
    site.write("groups/legal.yaml", "members: [alice, bob]");
    site.write("policies/notes.yaml", OF_GROUP);
    let dev = Dev::start_with(site.home.path(), "--folder", &site.folder, site.port);
    let intent = json!({ "resource": "notes", "payload": {} });
    let held = dev.client("/agent_key").submit(&intent, None).await.unwrap();
    assert_eq!(held.verdict, Verdict::Held);
    for (key, is_last) in [("/reviewer_keys/0", false), ("/reviewer_keys/1", true)] {
        let answer = dev.client(key).approve(&held.id, &Decision::default()).await.unwrap();
        assert_eq!(answer.text("status") == Some("approved"), is_last, "{}", answer.body);
    }

    let wait_for = |log: &str, text: &str| {
        let path = site.home.path().join(log);
        until(text, || fs::read_to_string(&path).unwrap().contains(text).then_some(()));
    };
    site.write("destinations/notes.yaml", "kind: wroker");
    wait_for("dev.log", "destinations/notes.yaml:1:7: ");
    site.write("destinations/notes.yaml", "kind: worker");
    wait_for("dev.out", "created destination notes");
    wait_for("dev.log", "this gate makes real writes");
    fs::remove_file(site.folder.join("destinations/notes.yaml")).unwrap();
    wait_for("dev.out", "deleted destination notes");
}

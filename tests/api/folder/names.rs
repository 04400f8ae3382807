//! Commands that name a resource which the gate does not know, or replace a key.

use super::{Site, assert_mentions};

#[test]
fn a_channel_may_name_a_resource_of_a_new_policy_in_its_folder() {
    let site = Site::running();
    let gates = "gates: [{name: notes, resource: notes, policies: [require_approval: always]}]";
    site.write("policies/notes.yaml", gates);
    let channel = "kind: slack\nurl: http://127.0.0.1:1/\nevents: [held]\nresources: ";
    site.write("channels/chat.yaml", format!("{channel}[note]"));
    for command in ["qgate apply . --dry-run", "qgate apply ."] {
        assert_mentions(&site.refused(command), &["chat.yaml:4:", "did you mean `notes`?"]);
    }
    site.write("channels/chat.yaml", format!("{channel}[notes]"));
    site.run("qgate apply . --dry-run");
    assert_mentions(&site.run("qgate apply ."), &["created policy notes\ncreated channel chat\n"]);
}

#[test]
fn a_misspelled_freeze_is_made_but_fails_with_the_nearest_name() {
    let site = Site::running();
    let said = site.run("qgate freeze resource crm.contact --reason incident 2>&1 || echo exit $?");
    assert_mentions(&said, &["did you mean `crm.contacts`?", "exit 1"]);
    site.run("qgate freeze resource crm.contacts --reason incident");
    let advice = said.split('`').find(|part| part.starts_with("qgate unfreeze")).unwrap();
    site.run(advice);
    assert_eq!(site.json("qgate freeze --list")["count"], 1);
}

#[test]
fn a_rotated_key_stops_working_unless_an_overlap_is_given() {
    let site = Site::running();
    let key = |command: &str| site.json(command)["apiKey"].as_str().unwrap().to_owned();
    let works = |key: &str| {
        site.command(&format!("qgate --key {key} whoami")).output().unwrap().status.success()
    };
    let first = key("qgate agent register bot");
    let unstated = site.command("qgate agent rotate-key bot").output().unwrap();
    assert!(String::from_utf8_lossy(&unstated.stderr).contains("--overlap") && works(&first));
    let second = key("qgate agent rotate-key bot --overlap 0s");
    assert!(!works(&first));
    key("qgate agent rotate-key bot --overlap 1h");
    assert!(works(&second));
}

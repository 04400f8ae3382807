//! `qgate init`: its printed commands work, its examples are right, and it overwrites nothing.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use super::{Site, shell, succeeded, write};
use crate::support::ports::base_port;
use crate::support::postgres::Postgres;
use crate::support::{qgate, until};

/// Checks that Git would commit exactly these files besides the common ones, and that only their
/// owner can read the keys.
fn assert_secrets_are_private(site: &Site, configurations: &str) {
    let committed = site.run("git init -q . && git add . && git ls-files | xargs");
    let expected = format!(
        ".gitignore channels/mail.yaml destinations/crm.contacts.yaml groups/reviewers.yaml \
         {configurations} policies/gates.test.yaml policies/gates.yaml sinks/.gitkeep\n"
    );
    assert_eq!(committed, expected);
    let keys = r"\( -name secrets -o -name '*.key' -o -name '*.env' -o -name '*.token' \)";
    assert_eq!(site.run(&format!("find . {keys} -perm /077")), "");
}

#[test]
fn the_printed_commands_start_a_node_and_apply_its_policy() {
    let mut site = Site::init(&[]);
    let printed = site.follow_instructions();
    assert!(printed.ends_with("created policy gates\nMade 1 change(s).\n"), "{printed}");
    site.run("qgate policy lint --strict policies");
    assert_eq!(site.run("qgate apply . 2>&1"), "Nothing to change.\n");
    site.run("qgate cluster backup");
    assert_secrets_are_private(&site, "node.yaml");
}

#[test]
fn three_nodes_form_a_cluster() {
    for options in [["--nodes", "3"], ["--hosts", "127.0.0.1,localhost,127.0.0.1"]] {
        let mut site = Site::init(&options);
        site.follow_instructions();
        until("three nodes vote", || {
            let status = site.json("qgate cluster status");
            let nodes = status["nodes"].as_array().unwrap();
            (nodes.iter().filter(|node| node["role"] == "voter").count() == 3).then_some(())
        });
        assert_secrets_are_private(&site, "node-1/node.yaml node-2/node.yaml node-3/node.yaml");
    }
}

#[test]
fn the_directory_of_a_node_is_complete_without_the_folder() {
    let site = Site::init(&["--hosts", "gate-1.example,192.0.2.2,2001:db8::3"]);
    let addresses = [
        (1, "0.0.0.0", "gate-1.example"),
        (2, "0.0.0.0", "192.0.2.2"),
        (3, "[::]", "[2001:db8::3]"),
    ];
    for ((id, listen, host), start) in addresses.into_iter().zip(&site.start) {
        let machine = TempDir::new().unwrap();
        let (name, port) = (format!("node-{id}"), site.port + 2);
        fs::rename(site.folder.join(&name), machine.path().join(&name)).unwrap();
        let config = fs::read_to_string(machine.path().join(&name).join("node.yaml")).unwrap();
        let peer = format!("listen: \"{listen}:{port}\"\n  advertise: \"{host}:{port}\"");
        assert!(config.contains(&peer), "{config}");
        let check = start.replace("serve", "serve --check 2>&1");
        let said = succeeded(&shell(machine.path(), &check).output().unwrap());
        assert_eq!(said, format!("{name}/node.yaml: valid\n"));
    }
}

#[test]
fn nothing_is_written_over_a_file_or_for_an_impossible_cluster() {
    let cases = [
        ("node.yaml", "--nodes=3", "node.yaml exists"),
        (".gitignore", "--nodes=1", ".gitignore exists"),
        ("secrets/data.key", "--nodes=1", "secrets exists"),
        ("data/raft/LOG", "--nodes=1", "data exists"),
        ("notes", "--nodes=2", "1, 3 or 5 nodes"),
        ("notes", "--hosts=a.example", "one host for each"),
        ("notes", "--hosts=a.example:4002,b,c", "without a port"),
        ("notes", "--hosts=localhost,b,c", "loopback"),
    ];
    for (existing, option, message) in cases {
        let home = TempDir::new().unwrap();
        write(&home.path().join(existing), "mine");
        let done = qgate().arg("init").arg(home.path()).arg(option).output().unwrap();
        assert!(!done.status.success(), "{done:?}");
        assert!(String::from_utf8_lossy(&done.stderr).contains(message), "{done:?}");
        assert_eq!(fs::read_dir(&home).unwrap().count(), 1, "{option}");
        assert_eq!(fs::read_to_string(home.path().join(existing)).unwrap(), "mine");
    }
}

#[tokio::test]
async fn the_uncommented_examples_guard_a_database() {
    let (database, closed_port) = (Postgres::start("", &[]), base_port());
    let mut site = Site::init(&[]);
    let example = fs::read_to_string(site.folder.join("destinations/crm.contacts.yaml")).unwrap();
    let grants: String = example.lines().filter_map(|line| line.strip_prefix("##   ")).collect();
    let admin = database.admin("postgres").await;
    let table = "CREATE USER gate PASSWORD 'swordfish';
        CREATE TABLE contacts (id int PRIMARY KEY, email text, phone text);
        INSERT INTO contacts SELECT generate_series(1, 11);";
    admin.batch_execute(&format!("{table}{grants}")).await.unwrap();
    site.run(
        r"sed -i -E '/http.pem|ca_file/!s/^( *)# /\1/; s/(db|mail)\.example/127.0.0.1/' node.yaml
        sed -i 's,10.0.0.0/8,127.0.0.0/8,' node.yaml
        echo swordfish | tee secrets/db_password > secrets/smtp_password",
    );
    site.follow_instructions();
    site.add_reviewers();
    let printed = site.run(&format!(
        r"sed -i -E 's/^( *)# /\1/; s/(db|mail)\.example/127.0.0.1/' */*.yaml
        sed -i 's/5432/{}/; s/tls: require/tls: off/; s/: crm$/: postgres/' destinations/*
        sed -i 's/587/{closed_port}/' channels/*
        qgate policy lint --strict policies
        qgate policy test policies
        qgate apply . 2>&1",
        database.port,
    ));
    assert!(printed.contains("warning: channel mail: connection"), "{printed}");
    assert!(!printed.contains("warning: destination"), "{printed}");

    let records: Vec<_> = (1..=11).map(|id| json!({ "id": id, "set": { "phone": "1" } })).collect();
    let intent = json!({ "resource": "crm.contacts", "payload": { "records": records } });
    site.write("intent.json", intent.to_string());
    let key = |command: &str| site.json(command)["apiKey"].as_str().unwrap().to_owned();
    let agent = key("qgate agent register bot");
    let alice = key("qgate agent rotate-key alice --overlap 0s");
    let held = site.json(&format!("qgate --key {agent} intent submit intent.json"));
    let id = held["intentId"].as_str().unwrap();
    let shown = || site.json(&format!("qgate intent show {id}"));
    until("it has its preview", || (shown()["waiting_for"]["kind"] == "people").then_some(()));
    site.run(&format!("qgate --key {alice} intent approve {id} --yes && qgate intent wait {id}"));
    let written = admin.query("SELECT id FROM contacts WHERE phone = '1'", &[]).await.unwrap();
    assert_eq!(written.len(), 11);
}

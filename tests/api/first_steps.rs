//! The first hour with `qgate dev`: the commands of the manual in the order of the README, and
//! what a second start says.

use std::fs;
use std::path::Path;
use std::process::Command;

use client::{Method, Request};
use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::node::refusal;
use crate::support::ports::base_port;
use crate::support::{Dev, fixture};

/// The first shell block of a page that has this text.
fn block(page: &str, text: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let page = fs::read_to_string(root.join(page)).unwrap();
    let mut blocks = page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    blocks.find(|block| block.contains(text)).expect(text).to_owned()
}

#[tokio::test]
async fn the_examples_run_in_order_also_without_the_first_node() {
    let home = TempDir::new().unwrap();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let (gate, port) = (Path::new(env!("CARGO_BIN_EXE_qgate")), base_port());
    let mut cluster = Cluster::start(gate, home.path(), &root.join("examples/policies"), 3, port);
    let shell = |script: &str| {
        let env = home.path().join("dev/env");
        let script = script.replace(".qgate/dev/env", env.to_str().unwrap());
        let path = format!("{}:/usr/bin:/bin", gate.parent().unwrap().display());
        let mut command = Command::new("bash");
        let done = command.args(["-ec", &script]).env("PATH", path).current_dir(&root).output();
        let done = done.unwrap();
        assert!(done.status.success(), "{script}\n{done:?}");
        String::from_utf8(done.stdout).unwrap()
    };
    let submit = format!(". .qgate/dev/env\n{}", block("docs/guides/agents/http.md", "ID=$(curl"));
    let approve = block("docs/guides/agents/http.md", "/approve");
    assert!(shell(&(submit + &approve)).contains("\"approved\""));

    cluster.signal(1, Signal::KILL);
    cluster.gone(1);
    assert!(
        shell(&block("docs/reference/workers.md", "agent register"))
            .contains("\"execution_token\"")
    );
    let phone = json!({ "destinations": { "leads.outbound_call": "kind: worker" } });
    cluster.client("/admin_key", 1).put(&["v1", "destinations"], &phone).await.unwrap();
    let bench = block("docs/reference/load-testing.md", "qgate bench --intent")
        .replace("--rate 500 --seconds 10", "--closed --seconds 1 --warm-up 0")
        .replace(":4003", &format!(":{}", port + 13));
    assert!(shell(&bench).contains("throughput"));
}

#[test]
fn git_ignores_what_dev_writes_and_nothing_else() {
    let (home, port) = (TempDir::new().unwrap(), base_port());
    let untracked = || {
        let script = "git init -q && git ls-files --others --exclude-standard dev";
        let done = Command::new("sh").args(["-c", script]).current_dir(&home).output().unwrap();
        assert!(done.status.success(), "{done:?}");
        String::from_utf8(done.stdout).unwrap()
    };
    let run_dev = || Dev::start(home.path(), &fixture(""), port).process.stop(Signal::TERM);
    let dev = Dev::start(home.path(), &fixture(""), port);
    assert_eq!(untracked(), "");
    drop(dev);

    // The directory exists already, and has files of the user's.
    let ignore_file = home.path().join("dev/.gitignore");
    fs::write(&ignore_file, "*.bak").unwrap();
    for name in ["dev/notes.bak", "dev/notes.md"] {
        fs::write(home.path().join(name), "mine").unwrap();
    }
    assert!(untracked().contains("dev/keys.json"));
    run_dev();
    assert_eq!(untracked(), "dev/.gitignore\ndev/notes.md\n");
    let once = fs::read_to_string(&ignore_file).unwrap();
    run_dev();
    assert_eq!(fs::read_to_string(&ignore_file).unwrap(), once);
}

#[tokio::test]
async fn dev_names_the_policies_in_force_and_how_to_declare_a_secret() {
    let (home, port) = (TempDir::new().unwrap(), base_port());
    let banner = || {
        crate::support::until("the banner is printed", || {
            let text = fs::read_to_string(home.path().join("dev.out")).unwrap();
            text.contains("Approve it").then_some(text)
        })
    };
    let mut dev = Dev::start(home.path(), &fixture(""), port);
    let first = banner();
    assert!(
        first.contains("Policies in force: version 1 (") && !first.contains("differ"),
        "{first}"
    );
    let admin = dev.client("/admin_key");
    let yaml =
        "kind: http\nrequest: {url: 'http://127.0.0.1/', headers: {X-Key: '${secret:phone}'}}";
    let put = Request::new(Method::Put, &["v1", "destinations", "phone"]).yaml(yaml.into());
    let refused = refusal(admin.send(put).await);
    assert!(refused.message.contains("--secret phone=env:"), "{refused}");

    let other = "gates: [{name: all, resource: crm.*, policies: [{require_approval: always}]}]";
    admin.put(&["v1", "policies"], &json!({ "policies": { "strict": other } })).await.unwrap();
    assert!(dev.process.stop(Signal::TERM).success());
    let _dev = Dev::start(home.path(), &fixture(""), port);
    let second = banner();
    assert!(second.contains("version 2 (strict)\nThey differ from "), "{second}");
}

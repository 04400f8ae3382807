//! Named contexts: which key goes to which gate, and the file that keeps them.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};
use std::sync::mpsc;

use serde_json::json;
use tempfile::TempDir;

use super::{assert_fails, json, stdout, words};
use crate::support::ports::base_port;
use crate::support::{Dev, Process, fixture, http, qgate};

/// A command as a shell reads it: variables first, then arguments.
fn command(home: &TempDir, line: &str) -> Command {
    let mut command = qgate();
    command.env("XDG_CONFIG_HOME", home.path()).current_dir(home.path());
    for word in words(line) {
        match word.split_once('=') {
            Some((name, value)) => command.env(name, value),
            None => command.arg(word),
        };
    }
    command
}

#[test]
fn contexts_switch_between_callers() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let run = |line: &str| command(&home, line).output().unwrap();
    for role in ["admin", "agent"] {
        let file = home.path().join("key");
        fs::write(&file, format!("\u{feff}{}\r\n", dev.text(&format!("/{role}_key")))).unwrap();
        let set =
            format!("context set {role} --key-stdin --endpoint {}", dev.text("/nodes/0/http"));
        stdout(command(&home, &set).stdin(File::open(file).unwrap()).output().unwrap());
    }
    assert_fails(&run("context current"), 1, "no context is in use");
    assert_fails(&run("context use other"), 2, "no context named `other`");
    assert!(!stdout(run("context use admin --json")).contains("gate_sk_"));
    assert_eq!(stdout(run("context current")), "admin\n");
    for (line, expected) in [
        ("whoami --json", "admin"),
        ("whoami -o json --context agent", "agent"),
        ("--json --context agent whoami", "agent"),
        ("QGATE_CONTEXT=agent whoami -ojson", "agent"),
    ] {
        let caller = json(run(line));
        assert_eq!([&caller["role"], &caller["context"]], [expected; 2], "{line}");
    }

    stdout(run(r#"--context agent intent submit --resource notes --context {"reason":"lost"}"#));
    let intent = &json(run("intent list --json"))["intents"][0];
    assert_eq!(intent["agent_name"], "dev-agent");
    let show = format!("intent show --json {}", intent["id"].as_str().unwrap());
    assert!(stdout(run(&show)).contains("lost"));
    assert_fails(&run("intent submit --resource notes --context agent"), 2, "before the command");
    assert_fails(&run("mcp --name files -- true"), 2, "no API key");

    for line in ["context unset", "context delete admin"] {
        stdout(run("context use admin"));
        stdout(run(line));
        assert_fails(&run("context current"), 1, "no context is in use");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_go_only_to_the_endpoints_they_were_given_for() {
    let home = TempDir::new().unwrap();
    let (sender, requests) = mpsc::channel();
    let gate = |name: &'static str| {
        let sender = sender.clone();
        http::serve(move |request| {
            let key = request.headers.get("authorization").map_or("none", |value| &value[7..]);
            sender.send(format!("{key} to {name}")).unwrap();
            let caller = json!({
                "id": "agt_1", "name": "rita", "role": "reviewer", "status": "active", "keys": [],
                "risk_tier": "standard", "allowed_policies": [], "allowed_destinations": [],
                "created_at": "", "metadata": null,
            });
            (200, caller)
        })
    };
    let (own, other) = (gate("own").await, gate("other").await);
    let run = |line: &str| {
        command(&home, &line.replace("OWN", &own).replace("OTHER", &other)).output().unwrap()
    };
    stdout(run("context set a --endpoint OWN --key saved"));
    stdout(run("context use a"));
    #[rustfmt::skip]
    let cases = [
        ("whoami",                                                  0, "saved to own"),
        ("whoami --endpoint OTHER",                                 0, "none to other"),
        ("QGATE_ENDPOINT=OTHER whoami",                             0, "none to other"),
        ("QGATE_ENDPOINT=OTHER QGATE_API_KEY=k whoami",             0, "k to other"),
        ("QGATE_ENDPOINT=OTHER QGATE_API_KEY=k whoami --context a", 0, "saved to own"),
        ("whoami --context a --key k",                              0, "k to own"),
        ("--key k whoami --context a",                              0, "k to own"),
        ("whoami --context a --endpoint OWN/",                      0, "saved to own"),
        ("whoami --context a --endpoint OWN,OTHER",                 2, ""),
        ("--endpoint OTHER whoami --context a",                     2, ""),
        ("QGATE_CONTEXT=a QGATE_ENDPOINT=OTHER whoami",             2, ""),
        ("QGATE_CONTEXT=a QGATE_API_KEY=k whoami",                  2, ""),
        ("QGATE_API_KEY=k context current",                         1, ""),
        ("QGATE_API_KEY= context current",                          1, ""),
        ("QGATE_API_KEY=k context set a --endpoint OTHER",          2, ""),
        ("context set a --endpoint OTHER --keep-key",               0, ""),
        ("whoami",                                                  0, "saved to other"),
    ];
    for (line, code, sent) in cases {
        let done = run(line);
        let received: String = requests.try_iter().collect();
        assert_eq!((done.status.code(), &*received), (Some(code), sent), "{line}: {done:?}");
    }
}

#[test]
fn the_file_is_private_and_keeps_concurrent_changes() {
    let home = TempDir::new().unwrap();
    let run = |line: &str| command(&home, line).output().unwrap();
    fs::write(home.path().join("ca.pem"), "").unwrap();
    let writers = ["a", "b", "c", "d", "e", "f"].map(|name| {
        let line = format!("context set {name} --endpoint https://gate.example --ca-file ca.pem");
        Process::start(command(&home, &line).stdout(Stdio::null()))
    });
    assert!(writers.into_iter().all(|mut writer| writer.wait().success()));
    let listed = &json(run("context list --json"))["contexts"];
    assert_eq!(listed.as_array().unwrap().len(), 6);
    assert!(listed[0]["ca_file"].as_str().unwrap().starts_with('/'));

    let file = home.path().join("qgate/contexts.json");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    fs::write(&file, "\u{feff}{\"current\": \"gone\"}\r\n").unwrap();
    assert_fails(&run("context current"), 2, "no context named `gone`");
    assert!(String::from_utf8(run("context list").stderr).unwrap().contains("`gone`"));
    fs::write(&file, "{\n  broken").unwrap();
    assert_fails(&run("context unset"), 2, "contexts.json:2:");
    assert_eq!(fs::read_to_string(&file).unwrap(), "{\n  broken");
    fs::set_permissions(&file, Permissions::from_mode(0o644)).unwrap();
    assert_fails(&run("context list"), 2, "chmod 600");
    stdout(run("completion bash"));
}

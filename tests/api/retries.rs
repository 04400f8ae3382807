//! What an operator tries again: a command without an answer, and a port that is still held.

use std::fs;
use std::io::{self, Read as _};
use std::net::{TcpListener, TcpStream};
use std::thread;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::ports::base_port;
use crate::support::{Dev, Process, fixture, log_file, qgate, until};

/// Passes each request on to a node, and loses the answer.
fn losing_answers(node: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let mut node = TcpStream::connect(&node).unwrap();
            let (mut from, mut to) = (client.try_clone().unwrap(), node.try_clone().unwrap());
            thread::spawn(move || io::copy(&mut from, &mut to));
            node.read_exact(&mut [0]).unwrap();
            client.shutdown(std::net::Shutdown::Both).unwrap();
        }
    });
    endpoint
}

#[test]
fn the_advice_after_a_lost_answer_makes_no_second_change() {
    let home = TempDir::new().unwrap();
    let dev = Dev::start(home.path(), &fixture(""), base_port());
    let (node, admin) = (dev.text("/nodes/0/http"), dev.text("/admin_key"));
    let lossy = losing_answers(node.trim_start_matches("http://").to_owned());
    let run = |endpoint: &str, words: &[&str]| {
        qgate().args(["--endpoint", endpoint, "--key", admin]).args(words).output().unwrap()
    };
    let count = |list: &str| {
        let page = run(node, &[list, "list", "--output", "json"]).stdout;
        serde_json::from_slice::<Value>(&page).unwrap()["count"].as_u64().unwrap()
    };
    let submit = ["intent", "submit", "--resource", "crm.contacts", "--payload", "{}"];
    let lines = home.path().join("intents.ndjson");
    fs::write(&lines, r#"{"resource": "crm.contacts", "payload": {}}"#).unwrap();
    let batch = ["intent", "submit", "--batch", lines.to_str().unwrap()];
    let batch = [&batch[..], &["--idempotency-key", "import"]].concat();
    for words in [&submit[..], &batch, &["agent", "register", "bot"]] {
        let before = count(words[0]);
        let advice = String::from_utf8(run(&lossy, words).stderr).unwrap();
        let key = advice
            .split("--idempotency-key ")
            .nth(1)
            .and_then(|rest| rest.split([' ', ';']).next());
        let words = words.strip_suffix(&["--idempotency-key", "import"]).unwrap_or(words);
        let again = run(node, &[words, &["--idempotency-key", key.expect(&advice)]].concat());
        assert!(again.status.success(), "{again:?}");
        assert_eq!(count(words[0]), before + 1, "{words:?}");
    }
    let freeze = ["freeze", "resource", "email.*", "--reason", "outage"];
    let advice = String::from_utf8(run(&lossy, &freeze).stderr).unwrap();
    assert!(advice.contains("unknown: run the same command again"), "{advice}");
    assert!(run(node, &freeze).status.success());
    let freezes = run(node, &["freeze", "--list", "--output", "json"]).stdout;
    assert_eq!(String::from_utf8(freezes).unwrap().matches("outage").count(), 1);
    let closed = format!("http://127.0.0.1:{}", base_port());
    let unsent = String::from_utf8(run(&closed, &submit).stderr).unwrap();
    assert!(unsent.contains("start a node"), "nothing was sent, so nothing is unknown: {unsent}");
    assert_eq!(
        run(node, &["hook", "--listen", "127.0.0.1:0", "--idempotency-key", "k"]).status.code(),
        Some(2)
    );
}

#[test]
fn a_node_waits_for_a_port_that_is_released_in_a_moment() {
    let (home, port) = (TempDir::new().unwrap(), base_port());
    let held = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let text = format!(
        "node: {{id: 1}}\ndata_dir: data\nhttp: {{listen: '127.0.0.1:{port}'}}\n\
         cluster: {{initialise: true}}\ndisk_ballast_bytes: 0\n"
    );
    fs::write(home.path().join("node.yaml"), text).unwrap();
    let mut serve = qgate();
    serve.args(["serve", "--config", "node.yaml"]).current_dir(home.path());
    serve.stdout(log_file(home.path(), "out.log")).stderr(log_file(home.path(), "node.log"));
    let _node = Process::start(&mut serve);
    let logs = |words| {
        fs::read_to_string(home.path().join("node.log")).unwrap().contains(words).then_some(())
    };
    until("it finds the port in use", || logs("port in use"));
    drop(held);
    until("it serves", || logs("serving"));
}

//! Channels, sinks and mail servers, with and without a test message.

use std::fs;
use std::sync::{Arc, Mutex};

use serde_json::json;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::{assert_problems, doctor, find, receiver};
use crate::support::http::serve;
use crate::support::node::{LOOPBACK, Node};
use crate::support::ports::base_port;

type Lines = Arc<Mutex<Vec<String>>>;

/// Starts a mail server without TLS, which refuses the sender `stranger`. Returns its port.
async fn mail_server(lines: Lines) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(mail_session(stream, lines.clone()));
        }
    });
    port
}

async fn mail_session(mut stream: TcpStream, heard: Lines) -> std::io::Result<()> {
    let (reader, mut writer) = stream.split();
    let (mut lines, mut is_in_mail) = (BufReader::new(reader).lines(), false);
    writer.write_all(b"220 ready\r\n").await?;
    while let Some(line) = lines.next_line().await? {
        heard.lock().unwrap().push(line.clone());
        let answer = match line.as_str() {
            "DATA" => "354 go on\r\n",
            "." => "250 accepted\r\n",
            _ if is_in_mail => continue,
            _ if line.contains("stranger") => "530 log in first\r\n",
            _ => "250 ok\r\n",
        };
        is_in_mail = line == "DATA";
        writer.write_all(answer.as_bytes()).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn mail_is_tried_up_to_its_sender_and_sent_only_on_request() {
    let (home, lines) = (TempDir::new().unwrap(), Lines::default());
    let (node, port) = (Node::start(home.path(), LOOPBACK).await, mail_server(lines.clone()).await);
    let server = |tls, from| {
        format!("server: {{host: 127.0.0.1, port: {port}, tls: {tls}}}, from: {from}@example.com")
    };
    for (name, tls, from) in [("plain", "off", "gate"), ("tls", "starttls", "gate")] {
        let channel = format!("kind: email, to: [ada@example.com], {}", server(tls, from));
        node.put("channels", name, &format!("{{{channel}, events: [held]}}")).await;
    }
    let mail = "kind: smtp, to: ada@example.com, subject: Hello, text: Hello";
    node.put("destinations", "mail", &format!("{{{mail}, {}}}", server("off", "stranger"))).await;
    let count = |start| lines.lock().unwrap().iter().filter(|one| one.starts_with(start)).count();

    let report = doctor(&node, &[]);
    assert_problems(&report, &["tls tls", "mail sender"]);
    find(&report, "plain sender", "ok");
    find(&report, "plain message", "not_tried");
    assert_eq!(count("RCPT"), 0);

    let report = doctor(&node, &["--send-test"]);
    find(&report, "plain message", "ok");
    find(&report, "tls message", "not_tried");
    assert_eq!((count("RCPT"), count("Subject: Test message from Quorum Gate")), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn each_http_channel_gets_a_test_message_in_its_format() {
    let (home, (url, received)) = (TempDir::new().unwrap(), receiver().await);
    let refusing = serve(|_| (403, json!({}))).await;
    let closed = format!("127.0.0.1:{}", base_port());
    fs::write(home.path().join("key"), "signing-key").unwrap();
    fs::write(home.path().join("hidden"), format!("http://{closed}/path-90c1")).unwrap();
    let secrets = "secrets: {key: {file: key, hosts: [127.0.0.1]}, \
                   hidden: {file: hidden, hosts: [127.0.0.1]}}";
    let node = Node::start(home.path(), &format!("{LOOPBACK}{secrets}")).await;
    let template = "body: {event: '{{ event }}', title: '{{ title }}'}";
    let person = json!({ "name": "ada", "role": "reviewer" });
    let person = node.admin.post(&["v1", "agents", "register"], &person).await.unwrap();
    let app = format!(
        "token: '${{secret:key}}', signing_secret: '${{secret:key}}', channel: C0123ABCDEF, \
         users: {{U0123ABCDEF: {}}}",
        person.text("agent_id").unwrap()
    );
    for (name, members) in [
        ("webhook", format!("kind: webhook, url: '{url}/webhook', secret: '${{secret:key}}'")),
        ("slack", format!("kind: slack, url: '{url}/slack'")),
        ("app", format!("kind: slack_app, url: '{url}', {app}")),
        ("json", format!("kind: json, url: '{url}/json', {template}")),
        ("refusing", format!("kind: slack, url: '{refusing}'")),
        ("hidden", "kind: slack, url: '${secret:hidden}'".to_owned()),
    ] {
        node.put("channels", name, &format!("{{{members}, events: [held]}}")).await;
    }
    let report = doctor(&node, &[]);
    assert_problems(&report, &["hidden connection"]);
    let all = format!("{report:?}");
    assert!(!all.contains(&closed) && !all.contains("path-90c1"), "{all}");
    assert!(received.lock().unwrap().is_empty());

    assert_problems(&doctor(&node, &["--send-test"]), &["hidden connection", "refusing message"]);
    let received = received.lock().unwrap();
    let at = |path: &str| received.iter().find(|one| one.line.ends_with(path)).unwrap();
    assert_eq!(received.len(), 4);
    assert_eq!(at("/webhook").json()["event"], "test");
    assert!(at("/webhook").headers.contains_key("x-gate-signature"));
    assert_eq!(at("/json").json()["event"], "test");
    for path in ["/slack", "/chat.postMessage"] {
        assert_eq!(at(path).json()["text"], "Test message from Quorum Gate");
        assert!(!at(path).body.contains("button"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sinks_are_tried_by_their_kind() {
    let (home, port) = (TempDir::new().unwrap(), base_port());
    let files = "sinks: {files: {here: audit.jsonl, nowhere: missing/audit.jsonl}}";
    let node = Node::start(home.path(), &format!("{LOOPBACK}{files}")).await;
    node.put("sinks", "here", "kind: file").await;
    node.put("sinks", "nowhere", "kind: file").await;
    node.put("sinks", "syslog", &format!("{{kind: syslog, host: 127.0.0.1, port: {port}}}")).await;
    let report = doctor(&node, &[]);
    assert_problems(&report, &["nowhere file", "syslog connection"]);
    find(&report, "here file", "ok");
    find(&report, "syslog tls", "not_tried");
    assert_problems(&doctor(&node, &["--sink", "here", "--sink", "none"]), &["none name"]);
}

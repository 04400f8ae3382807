//! `qgate proxy`: two proxies between clients, a node and a mock service.

use std::fs;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::RequestBuilder;
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::support::crm::Crm;
use crate::support::http::{MockRequest, MockResponse, serve};
use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::target::Target;
use crate::support::{Process, log_file, qgate, until};

const TOKEN: &str = "token-of-the-client";
const SECRET: &str = "canary-credential-4711";
const POLICY: &str = "gates:
  - {name: refunds, resource: refund, policies: [require_approval_when: int(payload.amount) > 100]}
  - {name: all, resource: '*', policies: [require_approval_over: 100]}
  - {name: contacts, resource: contacts, policies: [require_approval_if_clears: {over: 0}]}
";
const CONFIG: &str = "
listen: 127.0.0.1:0
outbound: { allow: [127.0.0.0/8] }
pass_through: ['OTHER_HOST']
secrets: { shop: { env: SECRET, hosts: [127.0.0.1] } }
clients: { bot: { token: { env: TOKEN }, api_key: { env: AGENT_KEY } } }
services:
  shop:
    origin: ORIGIN
    aliases: [shop.localhost]
    listen: 127.0.0.1:0
    wait: WAIT
    credentials: { Authorization: 'Bearer ${secret:shop}' }
    routes:
      - { match: POST /tips, resource: refund, repeats: true }
      - { match: 'POST /{answer}', resource: refund }
      - { match: 'PATCH /contacts/{id}', resource: contacts, record: id }
      - { match: GET /**, read: true }
";

struct Setup {
    /// The first never waits for an approval, and the second does.
    proxies: [Proxy; 2],
    node: Node,
    received: Arc<Mutex<Vec<MockRequest>>>,
    /// A host that is passed through.
    other_host: String,
    home: TempDir,
}

struct Proxy {
    process: Process,
    address: String,
    base_url: String,
    http: reqwest::Client,
}

struct Answer {
    /// The proxy's code, or else the status.
    code: String,
    intent: String,
    body: String,
}

impl Setup {
    async fn start() -> Self {
        let home = tempfile::tempdir().unwrap();
        let node = Node::start(home.path(), LOOPBACK).await;
        let policies = json!({ "policies": { "gates": POLICY } });
        node.admin.put(&["v1", "policies"], &policies).await.unwrap();
        let received = Arc::new(Mutex::new(Vec::new()));
        let log = received.clone();
        let origin = serve(move |request| {
            let mut log = log.lock().unwrap();
            log.push(request.clone());
            echo(&request, log.len())
        })
        .await;
        let other_host = serve(|_| (200_u16, json!("other"))).await.replace("http://", "");
        let config = CONFIG.replace("ORIGIN", &origin).replace("OTHER_HOST", &other_host);
        let proxies =
            ["0s", "3m"].map(|wait| Proxy::start(&node, wait, &config.replace("WAIT", wait)));
        Self { proxies, node, received, other_host, home }
    }

    fn bodies(&self) -> Vec<String> {
        self.received.lock().unwrap().iter().map(|request| request.body.clone()).collect()
    }

    fn review(&self, words: &[&str]) -> String {
        let output = self.node.qgate(&self.node.keys[0], words);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    async fn approve(&self, id: &str) {
        let intent = self.node.reviewer.get(&["v1", "intents", id]).await.unwrap().body;
        let vote = json!({ "digest": intent["approval_digest"] });
        self.node.reviewer.post(&["v1", "intents", id, "approve"], &vote).await.unwrap();
    }
}

/// Answers as the path says, and repeats the credential wherever it can.
fn echo(request: &MockRequest, number: usize) -> MockResponse {
    let key = &request.headers["authorization"];
    assert_eq!(*key, format!("Bearer {SECRET}"));
    assert!(!format!("{request:?}").contains(TOKEN));
    let (_, path) = request.line.split_once('/').unwrap();
    let header = match path {
        "cut" => "Transfer-Encoding: chunked",
        "zipped" => "Content-Encoding: gzip",
        _ => "Connection: close",
    };
    let headers = format!("{header}\r\nX-Key: {key}\r\nSet-Cookie: session=canary\r\n");
    let body = json!({ "number": number, "key": key, "encoded": STANDARD.encode(SECRET) });
    MockResponse::Reply(path.parse().unwrap_or(200), headers, body.to_string())
}

impl Proxy {
    fn start(node: &Node, name: &str, config: &str) -> Self {
        let (file, log) = (node.home.join(format!("{name}.yaml")), format!("{name}.log"));
        fs::write(&file, config).unwrap();
        let mut command = qgate();
        command.args(["proxy", "--config"]).arg(file).env("QGATE_ENDPOINT", &node.http);
        command.env("TOKEN", TOKEN).env("SECRET", SECRET).env("AGENT_KEY", &node.keys[1]);
        let output = log_file(&node.home, &log);
        let mut process =
            Process::start(command.stdout(output.try_clone().unwrap()).stderr(output));
        let [address, base] = ["proxy", "shop"].map(|listener| {
            until("the proxy listens", || {
                let has_ended = process.0.try_wait().unwrap().is_some();
                let text = fs::read_to_string(node.home.join(&log)).unwrap();
                assert!(!has_ended, "{text}");
                let (_, rest) = text.split_once(&format!("{listener} listening on "))?;
                Some(rest.split_once('\n')?.0.to_owned())
            })
        });
        let ca = Some(node.home.join("proxy-ca/ca.pem"));
        let http = client::TlsFiles { ca, identity: None }
            .transport(true)
            .unwrap()
            .proxy(reqwest::Proxy::https(format!("http://bot:{TOKEN}~run-7@{address}")).unwrap());
        Self { process, address, base_url: format!("http://{base}"), http: http.build().unwrap() }
    }

    /// An empty key is no key.
    fn post(&self, path: &str, amount: u32, key: &str) -> impl Future<Output = Answer> + use<> {
        let request = self.http.post(format!("https://shop.localhost/{path}"));
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        send(request.header("idempotency-key", key).body(format!("amount={amount}")))
    }

    async fn get(&self, path: &str, token: &str) -> Answer {
        send(self.http.get(format!("{}/{path}", self.base_url)).bearer_auth(token)).await
    }

    /// Asks for a tunnel, and returns it with the status.
    async fn connect(&self, host: &str, token: &str) -> (TcpStream, String) {
        let mut stream = TcpStream::connect(&self.address).await.unwrap();
        let head = format!("CONNECT {host} HTTP/1.1\r\nProxy-Authorization: {token}\r\n\r\n");
        stream.write_all(head.as_bytes()).await.unwrap();
        let mut answer = String::new();
        while !answer.ends_with("\r\n\r\n") {
            answer.push(stream.read_u8().await.unwrap().into());
        }
        (stream, answer.split(' ').nth(1).unwrap().to_owned())
    }
}

async fn send(request: RequestBuilder) -> Answer {
    let response = request.send().await.unwrap();
    let (status, headers) = (response.status(), response.headers().clone());
    let header = |name: &str| Some(headers.get(name)?.to_str().unwrap().to_owned());
    let body = response.text().await.unwrap();
    assert_no_secret(&format!("{headers:?} {body}"));
    let (code, intent) = (header("qgate-code"), header("qgate-intent"));
    assert!(code.is_none() || intent.is_none() || status == 403, "{status} {body}");
    let code = code.unwrap_or_else(|| status.as_str().to_owned());
    Answer { code, intent: intent.unwrap_or_default(), body }
}

fn assert_no_secret(text: &str) {
    for secret in ["canary", &STANDARD.encode("canary"), TOKEN] {
        assert!(!text.contains(secret), "{text}");
    }
}

#[tokio::test]
async fn two_proxies_tell_retries_from_new_writes() {
    let setup = Setup::start().await;
    #[rustfmt::skip]
    let steps = [
        // path, key, answer, requests at the service so far
        ("200",  "",  "200",       1),
        ("200",  "",  "duplicate", 1),
        ("201",  "a", "201",       2),
        ("201",  "a", "201",       2),
        ("201",  "b", "201",       3),
        ("tips", "",  "200",       4),
        ("tips", "",  "200",       5),
        ("429",  "",  "429",       6),
        ("429",  "",  "429",       7),
        ("500",  "a", "500",       8),
        ("500",  "a", "in_doubt",  8),
        ("500",  "b", "in_doubt",  8),
        ("cut",  "",  "in_doubt",  9),
        ("cut",  "",  "in_doubt",  9),
        ("302",  "",  "302",       10),
        ("302",  "",  "in_doubt",  10),
    ];
    let mut answers = Vec::new();
    for (at, (path, key, code, count)) in steps.into_iter().enumerate() {
        let answer = setup.proxies[at % 2].post(path, 1, key).await;
        assert_eq!((&*answer.code, setup.bodies().len()), (code, count), "{at}: {}", answer.body);
        answers.push(answer);
    }
    assert_eq!(answers[2].body, answers[3].body);
    let lost = &answers[12].intent;
    setup.review(&["intent", "resolve", lost, "--outcome", "succeeded", "--reason", "checked"]);
    assert_eq!(setup.proxies[0].post("cut", 1, "").await.code, "duplicate");

    let keys = ["a", "a", "b", "b", "c", "", ""].into_iter().enumerate();
    futures::future::join_all(keys.map(|(at, key)| setup.proxies[at % 2].post("200", 2, key)))
        .await;
    assert_eq!(setup.bodies()[10..], ["amount=2"; 4]);

    // This client leaves without reading its answer.
    let (mut stream, _) = setup.proxies[0].connect("shop.localhost:443", TOKEN).await;
    let request = "POST /200 HTTP/1.1\r\nAccept: */*\r\nIdempotency-Key: a\r\nContent-Length: 8\r\n\
                   Content-Type: application/x-www-form-urlencoded\r\n\r\namount=3";
    stream.write_all(request.as_bytes()).await.unwrap();
    eventually("the write arrives", || async { setup.bodies().get(14).cloned() }).await;
    drop(stream);
    assert_eq!(setup.proxies[1].post("200", 3, "a").await.code, "200");
    assert_eq!(setup.bodies().len(), 15);

    let freeze = setup.review(&["freeze", "resource", "refund", "--reason", "outage"]);
    for key in ["a", "b", "abandoned"] {
        assert_eq!(setup.proxies[0].post("200", 4, key).await.code, "deferred");
    }
    let freeze = freeze.split_whitespace().find(|word| word.starts_with("frz_")).unwrap();
    setup.review(&["unfreeze", freeze, "--reason", "over"]);
    for key in ["b", "a", "b", "a"] {
        assert_eq!(setup.proxies[0].post("200", 4, key).await.code, "200", "{key}");
    }
    assert_eq!(setup.bodies()[15..], ["amount=4"; 2]);

    // The second write connects early. Unlike a read, it is not sent again after this status.
    for status in ["200", "408"] {
        assert_eq!(setup.proxies[0].post(status, 5, "").await.code, status);
    }
    assert_eq!(setup.bodies()[17..], ["amount=5"; 2]);
}

#[tokio::test]
async fn an_approved_write_runs_once_for_the_client_that_asks() {
    let setup = Setup::start().await;
    let [hasty, patient] = &setup.proxies;
    let held = hasty.post("200", 500, "first").await;
    assert_eq!(held.code, "held", "{}", held.body);
    assert_eq!(hasty.post("200", 500, "second").await.intent, held.intent);
    let unsendable = ["intent", "revise", &held.intent, "--payload", r#"{"amount":null}"#, "--yes"];
    let refused = setup.node.qgate(&setup.node.keys[0], &unsendable);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("proxy cannot send"), "{refused:?}");
    setup.review(&["intent", "revise", &held.intent, "--payload", r#"{"amount":150}"#, "--yes"]);
    setup.approve(&held.intent).await;
    let intent = setup.node.agent.get(&["v1", "intents", &held.intent]).await.unwrap().body;
    assert_eq!(intent["phase"], "allowed");
    assert_eq!(intent["run"], "run-7");
    for (key, code) in [("third", "200"), ("third", "200"), ("first", "held")] {
        assert_eq!(hasty.post("200", 500, key).await.code, code, "{key}");
    }
    assert_eq!(setup.bodies(), ["amount=150"]);

    let held = hasty.post("200", 500, "second").await;
    assert_eq!(held.code, "held");
    let waiting = tokio::spawn(patient.post("200", 500, "fourth"));
    setup.node.trail(&held.intent, "intent_joined").await;
    setup.approve(&held.intent).await;
    assert_eq!(waiting.await.unwrap().body, hasty.post("200", 500, "fourth").await.body);
    let unmapped = hasty.post("200?x=1", 1, "").await;
    assert_eq!(unmapped.code, "held");
    assert!(unmapped.body.contains("matches /{answer}, but"), "{}", unmapped.body);
    assert_eq!(setup.bodies(), ["amount=150", "amount=500"]);
}

#[tokio::test]
async fn a_near_miss_keeps_the_blocks_and_freezes_of_its_route() {
    let setup = Setup::start().await;
    let policy =
        "gates: [{name: a, resource: refund, policies: [block_when: int(payload.amount) > 9]}]";
    let policies = json!({ "policies": { "gates": policy } });
    setup.node.admin.put(&["v1", "policies"], &policies).await.unwrap();
    let post = |amount| setup.proxies[0].post("200?expand[]=charge", amount, "");
    assert_eq!(post(10).await.code, "blocked");
    let held = post(9).await;
    assert_eq!(held.code, "held");
    setup.approve(&held.intent).await;
    setup.review(&["freeze", "resource", "refund", "--reason", "incident"]);
    assert_eq!(post(9).await.code, "deferred");
    assert!(setup.bodies().is_empty());
}

#[tokio::test]
async fn a_write_by_the_gate_takes_one_request_and_no_confirmed_read() {
    let setup = Setup::start().await;
    let target = serve(|_| (200_u16, json!({}))).await;
    let destination = format!("kind: http\nrequest: {{url: '{target}'}}\n");
    setup.node.put("destinations", "refund", &destination).await;
    let counts = || {
        let metrics = setup.node.metrics();
        ["gate_http_requests_total{route=\"/v1/", "gate_read_round_reads_sum"].map(|name| {
            let lines = metrics.lines().filter(|line| line.starts_with(name));
            lines.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum::<u64>()
        })
    };
    // Only a proxy's first write reads its outcome. A stalled machine can outlast a wait, so the
    // test takes the cheapest write.
    let mut costs = Vec::new();
    for amount in 1..5 {
        let before = counts();
        assert_eq!(setup.proxies[0].post("200", amount, "").await.code, "204");
        let after = counts();
        costs.push([after[0] - before[0], after[1] - before[1]]);
    }
    assert_eq!(costs.iter().min(), Some(&[1, 0]), "{costs:?}");
    assert!(setup.bodies().is_empty());
}

#[tokio::test]
async fn a_submit_that_loses_its_gate_during_the_write_asks_for_no_repeat() {
    let (mut setup, mut target) = (Setup::start().await, Target::start().await);
    let destination = format!("kind: http\nrequest: {{url: '{}'}}\n", target.url("/"));
    setup.node.put("destinations", "refund", &destination).await;
    let first = tokio::spawn(setup.proxies[0].post("200", 1, ""));
    target.next().await.answer(200, "{}").await;
    assert_eq!(first.await.unwrap().code, "204");
    let second = tokio::spawn(setup.proxies[0].post("200", 2, ""));
    let _unanswered = target.next().await;
    setup.node.kill_9();
    let told = second.await.unwrap().body;
    assert!(told.contains("Do not repeat"), "{told}");
}

// The CRM must answer while `qgate undo` blocks the test's thread.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_update_through_a_destination_has_a_preview_and_can_be_undone() {
    let setup = Setup::start().await;
    let crm = Crm::start(&[json!({ "id": "1", "phone": "555" })]).await;
    let url = format!("{{url: 'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}'}}", crm.port);
    let destination = format!("kind: rest\nexecute: on_request\nread: {url}\nwrite: {url}\n");
    setup.node.put("destinations", "contacts", &destination).await;
    let update = |phone: Value| {
        let request = setup.proxies[0].http.patch("https://shop.localhost/contacts/1");
        send(request.json(&json!({ "phone": phone })))
    };
    let allowed = update(json!("556")).await;
    assert_eq!(allowed.code, "204", "{}", allowed.body);
    let held = update(Value::Null).await;
    assert!(held.body.contains("require_approval_if_clears"), "{}", held.body);
    let other_record =
        json!({ "payload": { "records": [{ "id": "2", "set": { "phone": "1" } }] } });
    let refused =
        setup.node.reviewer.post(&["v1", "intents", &held.intent, "revise"], &other_record).await;
    assert!(matches!(refused, Err(client::Error::Refused(why)) if why.is("not_revised")));
    setup.approve(&held.intent).await;
    let restarted = |id: u32, phone: Value| {
        let Proxy { http, base_url, .. } = &setup.proxies[0];
        let request = http.patch(format!("{base_url}/contacts/{id}"));
        send(request.bearer_auth(format!("{TOKEN}~run-8")).json(&json!({ "phone": phone })))
    };
    assert_eq!(restarted(1, Value::Null).await.code, "204");
    let repeat = update(Value::Null).await;
    assert_eq!(repeat.code, "duplicate");
    assert!(repeat.body.contains("If you mean to write again"), "{}", repeat.body);
    assert_eq!((crm.state().writes, setup.bodies().len()), (2, 0));
    let missing = restarted(2, json!("557")).await.body;
    assert!(missing.contains("no such record"), "{missing}");
    setup.review(&["undo", "--run", "run-8", "--yes"]);
    assert_eq!(crm.rows()[0]["phone"], "556");

    let printed = setup.review(&["intent", "rollback", &allowed.intent]);
    let rollback = printed.split("intent execute ").nth(1).unwrap().lines().next().unwrap();
    setup.review(&["intent", "execute", rollback]);
    setup.review(&["intent", "wait", rollback, "--until", "done"]);
    assert_eq!(crm.rows()[0]["phone"], "555");
}

#[tokio::test]
async fn credentials_stay_in_the_proxy_and_only_reads_pass_without_the_gate() {
    let mut setup = Setup::start().await;
    let proxy = &mut setup.proxies[0];
    let id = proxy.post("200", 1, "key").await.intent;
    let intent = setup.node.in_phase(&id, "succeeded").await;
    let path = ["v1", "executions", intent["execution_id"].as_str().unwrap()];
    let stored = format!("{intent} {}", setup.node.admin.get(&path).await.unwrap().body);
    assert!(stored.contains("Bearer [secret]"), "{stored}");
    assert_no_secret(&stored);
    assert_eq!(proxy.get("zipped", TOKEN).await.code, "upstream_failed");
    assert_eq!(proxy.get("200", "wrong").await.code, "unauthenticated");
    for _ in 0..2 {
        send(proxy.http.get(&proxy.base_url).bearer_auth(TOKEN).header("shop-account", "7")).await;
    }
    let large = proxy.http.post(&proxy.base_url).bearer_auth(TOKEN).body(vec![b'a'; 9 << 20]);
    assert_eq!(send(large).await.code, "too_large");

    assert_eq!(proxy.connect(&setup.other_host, "wrong").await.1, "407");
    assert_eq!(proxy.connect(&setup.node.http.replace("http://", ""), TOKEN).await.1, "403");
    let (mut tunnel, mut answer) = proxy.connect(&setup.other_host, TOKEN).await;
    tunnel.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();
    tunnel.read_to_string(&mut answer).await.unwrap();
    assert!(answer.ends_with("\"other\""), "{answer}");

    let (mut tunnel, _) = proxy.connect("shop.localhost:443", TOKEN).await;
    tunnel.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    let log = || fs::read_to_string(setup.home.path().join("0s.log")).unwrap();
    until("HTTP/2 is refused", || log().contains("supports only HTTP/1.1").then_some(()));

    setup.node.kill_9();
    assert_eq!(proxy.post("200", 2, "").await.code, "gate_unavailable");
    assert!(proxy.get("200", TOKEN).await.body.contains("Bearer [secret]"));
    assert!(proxy.process.stop(Signal::TERM).success());
    assert_eq!(setup.bodies(), ["amount=1", "", "", "", ""]);
    assert_eq!(log().matches("shop-account").count(), 1, "a dropped header is logged once");
    assert_no_secret(&log());
}

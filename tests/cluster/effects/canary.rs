//! The value of a secret reaches its target and nothing else: the target echoes it in every answer,
//! and then every place that shows or stores something is searched for it.
//!
//! The table lists these places, each with a control word that the same search must find there.
//! Encodings that would hide the value are undone first. Leaves of the audit log are decoded from
//! base64. The log and the state are encrypted, so they are read through the store. Files are
//! searched as they are, too, for what no row shows any more.

use std::fs;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::json;
use store::state::StateStore;
use tempfile::TempDir;

use crate::support::node::{LOOPBACK, Node};
use crate::support::stored::{entries, holds, look_below, master_key, rows, state};
use crate::support::target::Target;

/// The value, which must be found nowhere but at the target.
const CANARY: &str = "canary-c5a1e0d2-4711";
/// A word of the payload.
const MARKER: &str = "marker-93b0f7aa-4711";
/// What the secret is called.
const NAME: &str = "phone_token";

/// A place that shows or stores something. `INTENT` and `ORDER` stand for every one of them.
enum Surface {
    /// What the gate answers to its admin.
    Answer(&'static str),
    /// What a command writes into the file that its last argument names.
    Export(&'static str),
    /// What the metrics port shows.
    Metrics,
    /// Files of the node, as they are once it has stopped.
    Files(&'static str),
    /// The entries of its Raft log.
    Log,
    /// The rows of its state.
    State,
    /// The rows of another node after it has installed a snapshot.
    Snapshot,
}

#[rustfmt::skip]
static PLACES: [(Surface, &str); 16] = [
    // Where it must not be,                              and what must be there
    (Surface::Answer("v1/intents"),                         "phone.calls"),
    (Surface::Answer("v1/intents/INTENT"),                  "phone.calls"),
    (Surface::Answer("v1/intents/INTENT/audit"),            "execution_in_doubt"),
    (Surface::Answer("v1/intents/INTENT/decision"),         "phone.calls"),
    (Surface::Answer("v1/executions/ORDER"),                "[secret]"),
    (Surface::Answer("v1/destinations"),                    "phone.calls"),
    (Surface::Answer("v1/destinations/phone.calls"),        NAME),
    (Surface::Answer("v1/audit/entries"),                   "execution_in_doubt"),
    (Surface::Export("intent receipt INTENT --out"),        "phone.calls"),
    (Surface::Export("audit export --out"),                 "phone.calls"),
    (Surface::Metrics,                                      "gate_executions_total"),
    (Surface::Files("serve-1.log"),                         "execution in doubt"),
    (Surface::Log,                                          MARKER),
    (Surface::Files("data"),                                "rocksdb"),
    (Surface::State,                                        MARKER),
    (Surface::Snapshot,                                     MARKER),
];

/// A node that has made calls, and each intent with its order.
struct Scene {
    node: Node,
    calls: Vec<[String; 2]>,
}

#[tokio::test(flavor = "multi_thread")]
async fn the_value_of_a_secret_is_nowhere_but_at_its_target() {
    let home = TempDir::new().unwrap();
    // Outside the node's directory, which is searched.
    let vault = TempDir::new().unwrap();
    let source = vault.path().join("phone.token");
    fs::write(&source, format!("{CANARY}\n")).unwrap();
    let declared = json!({ NAME: { "file": source, "hosts": ["127.0.0.1"] } });
    let more = format!("{LOOPBACK}secrets: {declared}\nlog: {{filter: \"debug,openraft=warn\"}}\n");
    let node = Node::start(home.path(), &more).await;
    let mut scene = Scene { node, calls: Vec::new() };
    scene.call().await;

    let (kept, shown): (Vec<_>, Vec<_>) = PLACES.iter().partition(|(place, _)| place.is_kept());
    for (place, control) in shown {
        scene.search(place, control).await;
    }
    scene.node.stop();
    for (place, control) in kept {
        scene.search(place, control).await;
    }
}

impl Surface {
    /// Whether it can be read only while the node is stopped.
    fn is_kept(&self) -> bool {
        matches!(self, Self::Files(_) | Self::Log | Self::State | Self::Snapshot)
    }
}

impl Scene {
    /// Makes calls with every outcome, to a target that echoes what it was sent.
    async fn call(&mut self) {
        let mut target = Target::start().await;
        let document = format!(
            "kind: http\nfailed_without_effect: [409]\nrequest:\n  url: \"{}\"\n  headers: \
             {{Authorization: \"Bearer ${{secret:{NAME}}}\"}}\n",
            target.url(&format!("/calls?token=${{secret:{NAME}}}"))
        );
        let node = &self.node;
        node.put("destinations", "phone.calls", &document).await;
        for (status, phase) in [(200_u16, "succeeded"), (409, "failed"), (500, "in_doubt")] {
            let payload = json!({ "lead_id": status.to_string(), "note": MARKER });
            let id = node.submit("phone.calls", payload).await;
            let called = target.next().await;
            assert_eq!(called.header("authorization"), format!("Bearer {CANARY}"));
            assert_eq!(called.path, format!("/calls?token={CANARY}"));
            let echo = json!({ "sent": [called.path, called.header("authorization")], "at": 7 });
            called.answer(status, &echo.to_string()).await;
            node.in_phase(&id, phase).await;
            let order = node.order(&id, 1).await;
            let body = order["result"].pointer("/body").or(order["result"].pointer("/answer/body"));
            assert_eq!(body.unwrap()["at"], 7, "the rest of the answer is kept: {order}");
            let outcome = format!("gate_executions_total{{kind=\"http\",outcome=\"{phase}\"}}");
            assert_eq!(node.metric(&outcome), 1.0);
            self.calls.push([id, order["executionId"].as_str().unwrap().to_owned()]);
        }
        assert_eq!(node.metric("gate_execution_seconds_count{kind=\"http\"}"), 3.0);
        assert_eq!(node.metric("gate_intents{phase=\"in_doubt\"}"), 1.0);
        assert!(node.metric("gate_executor_epoch") > 0.0);
        target.nothing_more().await;
    }

    /// Fails if the value is in a place, or the control is not.
    async fn search(&self, place: &Surface, control: &str) {
        let (mut holders, mut is_controlled) = (Vec::new(), false);
        let mut look = |name: &str, bytes: &[u8]| {
            if holds(bytes, CANARY) {
                holders.push(name.to_owned());
            }
            is_controlled |= holds(bytes, control);
        };
        let home = &self.node.home;
        match place {
            Surface::Answer(path) => {
                for path in self.each(path) {
                    let words: Vec<&str> = path.split('/').collect();
                    let answer = self.node.admin.get(&words).await.unwrap();
                    look(&path, &decoded(&answer.body.to_string()));
                }
            }
            Surface::Export(command) => {
                let file = home.join("export.txt").display().to_string();
                for command in self.each(command) {
                    let words: Vec<&str> = command.split(' ').chain([&*file]).collect();
                    let output = self.node.qgate(&self.node.keys[0], &words);
                    assert!(output.status.success(), "{output:?}");
                    look(&command, &decoded(&fs::read_to_string(&file).unwrap()));
                }
            }
            Surface::Metrics => look("metrics", self.node.metrics().as_bytes()),
            Surface::Files(path) => {
                look_below(&home.join(path), &mut |file, bytes| {
                    look(&file.to_string_lossy(), bytes);
                });
            }
            Surface::Log => look("the log", &entries(&home.join("data"))),
            Surface::State => {
                look("the state", &rows(&state(&home.join("data"))));
            }
            Surface::Snapshot => {
                let state = state(&home.join("data"));
                // A snapshot as Raft creates and installs it.
                let snapshot = state.checkpoint().unwrap();
                let other = TempDir::new().unwrap();
                let receiver = StateStore::open(other.path(), &master_key(home)).unwrap();
                receiver.install(&snapshot.dir).unwrap();
                look("a snapshot", &rows(&receiver));
            }
        }
        assert!(holders.is_empty(), "the value is in {holders:?}");
        assert!(is_controlled, "`{control}` is not found: the search would find nothing");
    }

    /// The same for each call.
    fn each(&self, text: &str) -> Vec<String> {
        let of =
            |[intent, order]: &[String; 2]| text.replace("INTENT", intent).replace("ORDER", order);
        let mut each: Vec<String> = self.calls.iter().map(of).collect();
        each.dedup();
        each
    }
}

/// A text, followed by those of its words that are base64, decoded.
fn decoded(text: &str) -> Vec<u8> {
    let mut bytes = text.as_bytes().to_vec();
    let is_of_word = |char: char| char.is_ascii_alphanumeric() || "+/=".contains(char);
    for word in text.split(|char| !is_of_word(char)) {
        bytes.extend(BASE64_STANDARD.decode(word).unwrap_or_default());
    }
    bytes
}

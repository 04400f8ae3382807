//! External witnesses as separate processes: they cosign what a node has signed, nobody waits for
//! one that is silent, and none accepts a log that was forked or rolled back.

use std::fs;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use tlog::{
    AddCheckpoint, Checkpoint, Hash, LogKey, LogKeys, Note, NoteSignature, SigningKey, VerifierKey,
    WitnessKey, leaf_hash, node_hash,
};

use crate::support::node::{LOOPBACK, Node};
use crate::support::ports::base_port;
use crate::support::{DEADLINE, Process, log_file, qgate, until};

const LOG: &str = "gate.example/1";

/// A running `qgate witness`.
struct Witness {
    home: PathBuf,
    port: u16,
    process: Process,
    key: WitnessKey,
    url: String,
}

impl Witness {
    /// Starts one whose files, and the keys of the log, are in the directory of the test.
    fn start(home: &Path, port: u16) -> Self {
        let mut command = qgate();
        command.args(["witness", "--output", "json", "--name", "witness.example"]);
        command.arg("--data").arg(home.join("witness")).arg("--keys").arg(home.join("keys.txt"));
        command.arg("--listen").arg(format!("127.0.0.1:{port}"));
        command.stdout(log_file(home, "witness.out")).stderr(log_file(home, "witness.log"));
        let process = Process::start(&mut command);
        let told: Value = until("the witness says who it is", || {
            serde_json::from_slice(&fs::read(home.join("witness.out")).ok()?).ok()
        });
        let text = |name: &str| told[name].as_str().expect(name).to_owned();
        let (key, url) = (text("key").parse().expect("a key"), text("url"));
        Self { home: home.to_owned(), port, process, key, url }
    }

    /// Restarts it on its own files.
    fn start_again(mut self) -> Self {
        let status = self.process.stop(Signal::TERM);
        assert!(status.success(), "{status}");
        let again = Self::start(&self.home, self.port);
        assert_eq!(again.key, self.key, "it keeps its key");
        again
    }

    /// Its answer to a request: the status and the text.
    async fn asked(&self, request: &AddCheckpoint) -> (u16, String) {
        let http = client::TlsFiles::default()
            .transport(false)
            .unwrap()
            .timeout(DEADLINE)
            .build()
            .expect("a client");
        let url = format!("{}/add-checkpoint", self.url);
        let answer = http.post(url).body(request.to_string()).send().await.expect("it answers");
        (answer.status().as_u16(), answer.text().await.expect("a text"))
    }
}

/// Retries a command that writes a file into the node's home until it succeeds.
fn write(node: &Node, words: &[&str], name: &str) -> PathBuf {
    let file = node.home.join(name);
    let out = file.display().to_string();
    until(&format!("{words:?} gives {name}"), || {
        let output = node.qgate(&node.keys[0], &[words, &["--out", &out]].concat());
        output.status.success().then_some(())
    });
    file
}

#[tokio::test(flavor = "multi_thread")]
async fn witnesses_cosign_what_is_signed_with_whichever_key() {
    let home = TempDir::new().expect("a directory");
    let witness = Witness::start(home.path(), base_port());
    // Accepts connections, and never answers.
    let silent = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
    let silent_url = format!("http://{}", silent.local_addr().expect("an address"));
    let public = SigningKey::of_seed(&[9; 32]).public();
    let silent_key = WitnessKey { name: "silent.example".into(), public };
    let asked = json!([
        { "key": witness.key.to_string(), "url": witness.url },
        { "key": silent_key.to_string(), "url": silent_url },
    ]);
    let more = format!("{LOOPBACK}audit: {{witnesses: {asked}}}\n");
    let mut node = Node::start(home.path(), &more).await;
    let policy = |quorum: &str| {
        let (one, other) = (&witness.key, &silent_key);
        let text = format!("witness one {one}\nwitness other {other}\nquorum {quorum}\n");
        let file = home.path().join(format!("{quorum}.txt"));
        fs::write(&file, text).expect("a file");
        file
    };
    let (one, other) = (policy("one"), policy("other"));
    let check = |file: &Path, witnesses: &Path| {
        let (file, witnesses) = (file.to_owned(), Some(witnesses.to_owned()));
        let keys = home.path().join("keys.txt");
        verify::check(&verify::Files { file, keys, witnesses, trusted: None })
    };

    write(&node, &["audit", "keys"], "keys.txt");
    let id = node.submit("phone.calls", json!({ "lead_id": 1 })).await;
    let before = write(&node, &["intent", "receipt", &id, "--need", "1"], "before.txt");
    check(&before, &one).expect("it is cosigned");
    let missing = check(&before, &other).expect_err("the other has not cosigned");
    assert_eq!(missing.exit_code(), 1, "{missing}");
    assert!(missing.to_string().ends_with("missing other"), "{missing}");
    let told = node.admin.get(&["v1", "audit", "checkpoint"]).await.expect("the head").body;
    let expected = json!({ "cosigned": ["witness.example"], "missing": ["silent.example"] });
    assert_eq!(told["witnesses"], expected, "{told}");
    assert!((node.metric("gate_witnesses_missing") - 1.0).abs() < f64::EPSILON);
    // With several endpoints it still waits for the answer of the first one.
    let endpoints = format!("{0},{0}", node.http);
    let unsaid = home.path().join("unsaid.txt").display().to_string();
    let words =
        ["intent", "receipt", &id, "--need", "2", "--endpoint", &endpoints, "--out", &unsaid];
    let refused = node.qgate(&node.keys[0], &words);
    let said = String::from_utf8_lossy(&refused.stderr);
    assert_eq!(refused.status.code(), Some(1), "{said}");
    assert!(said.contains("not_signed_yet"), "{said}");

    // The node loses its key, and signs with another from then on.
    node.stop();
    fs::remove_file(node.home.join("data/audit.key")).expect("its key");
    node.start_again().await;
    let id = node.submit("phone.calls", json!({ "lead_id": 2 })).await;
    until("the new key is known", || {
        let keys = write(&node, &["audit", "keys"], "keys.txt");
        (fs::read_to_string(keys).expect("the keys").lines().count() == 3).then_some(())
    });
    check(&before, &one).expect("signatures of the old key stay valid");
    let after = write(&node, &["intent", "receipt", &id, "--need", "1"], "after.txt");
    check(&after, &one).expect("the witness accepts the new key");
    let signer = |file: &Path| {
        let text = fs::read_to_string(file).expect("a receipt");
        let line = text.lines().rfind(|line| line.starts_with("\u{2014} quorum-gate/"));
        line.and_then(|line| line.rsplit(' ').next()).expect("a signature")[..5].to_owned()
    };
    assert_ne!(signer(&before), signer(&after), "another key has signed");
    node.stop();
}

/// A signed head of an invented log, with its consistency proof from an earlier one.
fn head(old: u64, proof: &[Hash], size: u64, root: Hash, seed: u8) -> AddCheckpoint {
    let signer = SigningKey::of_seed(&[seed; 32]);
    let text = Checkpoint { origin: LOG.into(), size, root }.text();
    let key = VerifierKey { name: LOG.into(), public: signer.public() }.id();
    let signature = NoteSignature { name: LOG.into(), key, bytes: signer.sign(&text).to_vec() };
    AddCheckpoint { old, proof: proof.to_vec(), note: Note { text, signatures: vec![signature] } }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_witness_refuses_what_was_forked_or_went_back_also_after_a_restart() {
    let home = TempDir::new().expect("a directory");
    let mut witness = Witness::start(home.path(), base_port());
    let [first, second, other] = [&b"first"[..], b"second", b"other"].map(leaf_hash);
    let (both, forked) = (node_hash(&first, &second), node_hash(&other, &second));
    let beginning = head(0, &[], 1, first, 1);
    assert_eq!(witness.asked(&beginning).await.0, 404, "this log is not configured");
    let public = SigningKey::of_seed(&[1; 32]).public();
    let key = LogKey { key: VerifierKey { name: LOG.into(), public }, since: 0, until: None };
    let keys = LogKeys::new(vec![key]).expect("one key");
    fs::write(home.path().join("keys.txt"), keys.to_string()).expect("a file");

    let before = [
        // what it is asked for, the status, and the size that it says
        ("a stranger's key", head(0, &[], 1, first, 2), 403, ""),
        ("the first head", beginning.clone(), 200, ""),
        ("another beginning", head(0, &[], 1, other, 1), 409, "1\n"),
        ("another head of this size", head(1, &[], 1, other, 1), 409, "1\n"),
        ("another past", head(1, &[second], 2, forked, 1), 422, ""),
        ("no proof", head(1, &[], 2, both, 1), 422, ""),
        ("the log grows", head(1, &[second], 2, both, 1), 200, ""),
    ];
    let after = [
        ("the first head again", beginning, 409, "2\n"),
        ("a log that went back", head(1, &[], 1, first, 1), 409, "2\n"),
        ("a log that shrinks", head(2, &[], 1, first, 1), 400, ""),
        ("another log of this size", head(2, &[], 2, forked, 1), 409, "2\n"),
        ("the same head", head(2, &[], 2, both, 1), 200, ""),
    ];
    for cases in [&before[..], &after[..]] {
        for (what, request, status, size) in cases {
            let (said, text) = witness.asked(request).await;
            assert_eq!(said, *status, "{what}: {text}");
            assert!(*status != 409 || text == *size, "{what}: {text}");
            let cosigned = format!("{}{text}", request.note).parse::<Note>();
            let cosignature = cosigned.ok().and_then(|note| witness.key.cosignature(&note));
            assert_eq!(cosignature.is_some(), *status == 200, "{what}: {text}");
        }
        witness = witness.start_again();
    }
}

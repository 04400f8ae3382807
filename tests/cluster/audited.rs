//! The audit log as an outsider verifies it: offline, from files alone, with every manipulation
//! detected.

use std::fs;
use std::path::PathBuf;

use client::Decision;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;
use tempfile::TempDir;
use verify::{Fault, check};

use crate::support::node::{LOOPBACK, Node};

/// Intents of the log that is exported.
const INTENTS: usize = 60;
/// Places at which each kind of manipulation is made.
const PLACES: usize = 50;
/// Manipulations of one receipt.
const MUTATIONS: usize = 10_000;

/// The files with which a gate is checked offline.
struct Files {
    home: TempDir,
}

impl Files {
    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect(name)
    }

    fn check(&self, text: &[u8]) -> Result<String, Fault> {
        let changed = self.path("changed.txt");
        fs::write(&changed, text).expect("a file");
        check(&self.with(changed, None))
    }

    /// One of them, with the file of the trusted head.
    fn with(&self, file: PathBuf, trusted: Option<PathBuf>) -> verify::Files {
        verify::Files { file, keys: self.path("keys.txt"), witnesses: None, trusted }
    }
}

/// Runs a gate until its log has some entries, writes all files, and stops it.
async fn written() -> Files {
    let files = Files { home: TempDir::new().expect("a directory") };
    let mut node = Node::start(files.home.path(), LOOPBACK).await;
    let [reviewer, _] = node.keys.clone();
    let mut last = String::new();
    for lead in 0..INTENTS {
        last = node.submit("phone.calls", json!({ "lead_id": lead })).await;
    }
    let held = node.submit("crm.contacts", json!({ "note": "nobody covers this" })).await;
    node.reviewer.approve(&held, &Decision::default()).await.expect("it is held");
    let run = |words: &[&str], out: &str| {
        let out = files.path(out).display().to_string();
        let output = node.qgate(&reviewer, &[words, &["--out", &out]].concat());
        assert!(output.status.success(), "{output:?}");
    };
    run(&["audit", "keys"], "keys.txt");
    run(&["audit", "export"], "first.txt");
    run(&["intent", "receipt", &held], "receipt.txt");
    node.submit("phone.calls", json!({ "lead_id": "one more" })).await;
    run(&["audit", "export"], "second.txt");
    run(&["intent", "receipt", &last], "other.txt");
    node.stop();
    files
}

/// Manipulates an export at a line; returns the leaf at which that must be detected.
type Change = fn(&mut Vec<Vec<u8>>, usize, &mut StdRng) -> u64;

#[tokio::test(flavor = "multi_thread")]
async fn every_change_is_found_without_the_gate() {
    let files = written().await;
    for name in ["first.txt", "second.txt", "receipt.txt", "other.txt"] {
        let found = check(&files.with(files.path(name), None));
        assert!(found.is_ok(), "{name}: {found:?}");
    }
    changes_are_named(&files);
    receipts_are_what_they_are(&files);
    logs_go_on(&files);
}

/// Five kinds of manipulation, each at fifty places: all are detected, at the right leaf.
fn changes_are_named(files: &Files) {
    let text = files.text("first.txt");
    let lines: Vec<Vec<u8>> =
        text.split_inclusive('\n').map(|line| line.as_bytes().to_vec()).collect();
    let leaves = lines.iter().filter(|line| line.starts_with(b"leaf ")).count();
    assert!(leaves > PLACES, "{leaves} leaves");
    // Each returns the leaf at which it must be detected; leaf 0 is in the third line.
    let changes: [(&str, Change); 5] = [
        ("another byte", |lines, at, numbers| {
            let length = lines[at + 2].len() - 1;
            lines[at + 2][numbers.random_range(0..length)] ^= numbers.random_range(1..=u8::MAX);
            at as u64
        }),
        ("one dropped", |lines, at, _| {
            lines.remove(at + 2);
            at as u64
        }),
        ("two swapped", |lines, at, _| {
            lines.swap(at + 2, at + 3);
            at as u64
        }),
        ("one inserted", |lines, at, _| {
            let other = lines[at + 3].clone();
            lines.insert(at + 2, other);
            at as u64
        }),
        ("truncated", |lines, at, numbers| {
            lines.truncate(at + 3);
            let length = lines[at + 2].len();
            lines[at + 2].truncate(numbers.random_range(0..length));
            at as u64
        }),
    ];
    let mut numbers = StdRng::seed_from_u64(6962);
    for (name, change) in changes {
        for _ in 0..PLACES {
            let at = numbers.random_range(0..leaves - 1);
            let mut changed = lines.clone();
            let expected = change(&mut changed, at, &mut numbers);
            match files.check(&changed.concat()) {
                Err(Fault::Leaf(Some(found), _)) if found == expected => {}
                other => panic!("{name} at leaf {expected}: {other:?}"),
            }
        }
    }
}

/// Removes what editors change when they save a file: line ends and trailing white space.
fn as_written(bytes: &[u8]) -> Vec<u8> {
    let mut text = bytes.trim_ascii_end().to_vec();
    let is_part = |text: &[u8], at: usize| text[at] == b'\r' && text.get(at + 1) == Some(&b'\n');
    (0..text.len()).rev().for_each(|at| {
        if is_part(&text, at) {
            text.remove(at);
        }
    });
    text
}

/// Every manipulation of a receipt is detected.
fn receipts_are_what_they_are(files: &Files) {
    let receipt = files.text("receipt.txt").into_bytes();
    let mut numbers = StdRng::seed_from_u64(6962);
    for _ in 0..MUTATIONS {
        let mut changed = receipt.clone();
        let at = numbers.random_range(0..changed.len());
        match numbers.random_range(0..4) {
            0 => drop(changed.remove(at)),
            1 => changed.insert(at, numbers.random()),
            2 => changed.truncate(at),
            _ => changed[at] ^= numbers.random_range(1..=u8::MAX),
        }
        if as_written(&changed) != as_written(&receipt) {
            let found = files.check(&changed);
            assert!(found.is_err(), "{found:?}: {}", String::from_utf8_lossy(&changed));
        }
    }
}

/// A trusted log is append-only.
fn logs_go_on(files: &Files) {
    let trusted = files.path("trusted.txt");
    let check = |name: &str| check(&files.with(files.path(name), Some(trusted.clone())));
    check("first.txt").expect("no head is trusted yet");
    check("second.txt").expect("it extends the trusted log");
    let back = check("first.txt").expect_err("it was rolled back");
    assert_eq!(back.exit_code(), 2, "{back}");
    check("second.txt").expect("the trusted head is unchanged");
}

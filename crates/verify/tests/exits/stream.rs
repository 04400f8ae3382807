//! Streams of sinks as files: repeats and parts are accepted, and every gap and change is detected.
use std::fs;
use std::path::PathBuf;

use audit_json::times::iso;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::forms::audit::{Leaf, LeafBody};
use serde_json::{Value, json};
use tempfile::TempDir;
use tlog::{
    Checkpoint, Edge, LogKey, LogKeys, Note, NoteSignature, SigningKey, VerifierKey, leaf_hash,
};
use types::codec::encode;
use types::limits::{SINK_AHEAD_MAX, SINK_LEAVES_MAX};
use types::{LogIndex, LogTime, NamespaceId};
use verify::{Fault, check_stream};

const ORIGIN: &str = "quorum-gate/test";
/// Every seventh leaf is of another namespace.
const FOREIGN: u64 = 7;

/// A growing log, and its lines as sinks receive them.
struct Log {
    edge: Edge,
    key: SigningKey,
}

impl Log {
    fn new() -> Self {
        Self { edge: Edge::new(), key: SigningKey::of_seed(&[7; 32]) }
    }

    /// The next part: the tree before it, so many leaves, and the signed head.
    fn part(&mut self, leaves: u64) -> Vec<String> {
        let edge = BASE64_STANDARD.encode(self.edge.encode());
        let mut lines = vec![json!({ "size": self.edge.size(), "edge": edge }).to_string()];
        lines.extend((0..leaves).map(|_| self.leaf(0)));
        lines.push(self.head());
        lines
    }

    fn leaf(&mut self, back_ms: u64) -> String {
        let sequence = self.edge.size();
        let leaf = Leaf {
            version: 2,
            sequence,
            index: LogIndex(sequence + 1),
            position: 0,
            time: LogTime(1_790_000_000_000 + sequence - back_ms),
            namespace: NamespaceId::DEFAULT,
            actor: None,
            intent: None,
            body: LeafBody::FeatureLevelRaised(1),
            previous: None,
        };
        let bytes = encode(&leaf);
        let hash = leaf_hash(&bytes);
        self.edge.append(hash, &mut |_, _| {});
        let hash = BASE64_STANDARD.encode(hash);
        if sequence % FOREIGN == FOREIGN - 1 {
            return json!({ "sequence": sequence, "leaf_hash": hash }).to_string();
        }
        json!({
            "sequence": sequence, "event_type": "feature_level_raised",
            "created_at": iso(leaf.time), "index": leaf.index.0, "namespace": 1,
            "actor": null, "actor_id": null, "intent_id": null, "reason": null,
            "metadata": { "level": 1 }, "leaf": BASE64_STANDARD.encode(&bytes), "leaf_hash": hash,
        })
        .to_string()
    }

    fn head(&self) -> String {
        let (size, root) = (self.edge.size(), self.edge.root());
        let text = Checkpoint { origin: ORIGIN.into(), size, root }.text();
        let key = VerifierKey { name: ORIGIN.into(), public: self.key.public() };
        let bytes = self.key.sign(&text).to_vec();
        let signature = NoteSignature { name: ORIGIN.into(), key: key.id(), bytes };
        let note = Note { text, signatures: vec![signature] };
        json!({ "size": size, "checkpoint": note.to_string() }).to_string()
    }
}

/// Files, and the trusted keys.
struct Files(TempDir);

impl Files {
    fn new() -> Self {
        let files = Self(TempDir::new().unwrap());
        let public = SigningKey::of_seed(&[7; 32]).public();
        let key = VerifierKey { name: ORIGIN.into(), public };
        let keys = LogKeys::new(vec![LogKey { key, since: 0, until: None }]).unwrap();
        fs::write(files.path("keys.txt"), keys.to_string()).unwrap();
        files
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// The result for these files together: the exit code, the leaf in question, and the message.
    fn check(&self, files: &[Vec<String>]) -> (u8, Option<u64>, String) {
        self.check_from(files, None)
    }

    fn check_from(
        &self,
        files: &[Vec<String>],
        trusted: Option<&str>,
    ) -> (u8, Option<u64>, String) {
        let write = |(number, lines): (usize, &Vec<String>)| {
            let path = self.path(&format!("{number}.ndjson"));
            let lines: String = lines.iter().map(|line| format!("{line}\n")).collect();
            fs::write(&path, lines).unwrap();
            path
        };
        let paths: Vec<PathBuf> = files.iter().enumerate().map(write).collect();
        let (file, keys) = (paths[0].clone(), self.path("keys.txt"));
        let trusted = trusted.map(|name| self.path(name));
        let first = verify::Files { file, keys, witnesses: None, trusted };
        match check_stream(&first, &paths[1..]) {
            Ok(found) => (0, None, found),
            Err(fault) => {
                let leaf = match &fault {
                    Fault::Leaf(leaf, _) => *leaf,
                    Fault::Meaning(leaf, _) => Some(*leaf),
                    _ => None,
                };
                (fault.exit_code(), leaf, fault.to_string())
            }
        }
    }
}

/// Changes one member of a line.
fn change(lines: &mut [String], at: usize, name: &str, value: Value) {
    let mut line: Value = serde_json::from_str(&lines[at]).unwrap();
    line[name] = value;
    lines[at] = line.to_string();
}

/// Puts a member of one line into another.
fn copy(lines: &mut [String], name: &str, from: usize, to: usize) {
    let line: Value = serde_json::from_str(&lines[from]).unwrap();
    change(lines, to, name, line[name].clone());
}

fn repeat_another(lines: &mut Vec<String>) {
    lines.insert(12, lines[7].clone());
    copy(lines, "leaf_hash", 5, 12);
}

type Change = fn(&mut Vec<String>);

/// Line 0 is the tree before leaf 0; leaf n stands in line n + 1, and the signed head in line 41.
/// Of leaf 6 there is only the hash.
#[test]
fn gaps_and_changes_are_found_with_their_leaf_and_repeats_are_taken() {
    let files = Files::new();
    let lines = Log::new().part(40);
    assert_eq!(lines.len(), 42);
    #[rustfmt::skip]
    let cases: [(&str, Change, u8, Option<u64>); 21] = [
        ("as it was sent",           |_| {},                                           0, None),
        ("one comes twice",          |l| l.insert(9, l[8].clone()),                    0, None),
        ("a part comes twice",       |l| l.extend_from_within(10..),                   0, None),
        ("one is dropped",           |l| drop(l.remove(13)),                           3, Some(12)),
        ("ten are dropped",          |l| drop(l.drain(5..15)),                         3, Some(4)),
        ("the first is dropped",     |l| drop(l.remove(1)),                            3, Some(0)),
        ("the last is dropped",      |l| drop(l.remove(40)),                           3, Some(39)),
        ("two are swapped",          |l| l.swap(20, 21),                               3, Some(19)),
        ("a leaf is another",        |l| copy(l, "leaf", 5, 4),                        3, Some(3)),
        ("a hash is another",        |l| copy(l, "leaf_hash", 5, 7),                   3, None),
        ("a repeat is another",      repeat_another,                                   3, Some(6)),
        ("its words are another's",  |l| change(l, 4, "event_type", json!("frozen")),  3, Some(3)),
        ("its time is another",      |l| change(l, 4, "created_at", json!("2026")),    3, Some(3)),
        ("it tells something else",  |l| change(l, 4, "metadata", json!({"level":2})), 3, Some(3)),
        ("it tells something more",  |l| change(l, 4, "more", json!(1)),               3, Some(3)),
        ("it tells less",            |l| change(l, 4, "metadata", json!({})),          0, None),
        ("words without their leaf", |l| l[4] = l[4].replace("\"leaf\"", "\"leef\""),  3, Some(3)),
        ("another way to write it",  |l| l[4].insert(1, ' '),                          3, Some(3)),
        ("no head is signed",        |l| drop(l.pop()),                                1, None),
        ("no tree before the first", |l| drop(l.remove(0)),                            5, None),
        ("nothing",                  Vec::clear,                                       5, None),
    ];
    for (name, change, code, leaf) in cases {
        let mut changed = lines.clone();
        change(&mut changed);
        let found = files.check(&[changed]);
        assert_eq!((found.0, found.1), (code, leaf), "{name}: {}", found.2);
    }
    // A head that an unknown key has signed, and one that covers a missing leaf.
    let stranger = Log { key: SigningKey::of_seed(&[8; 32]), ..Log::new() }.part(40).remove(41);
    assert_eq!(files.check(&[[&lines[..41], &[stranger]].concat()]).0, 1);
    let later = Log::new().part(41).remove(42);
    assert_eq!(files.check(&[[&lines[..], &[later]].concat()]).1, Some(40));
}

#[test]
fn time_that_goes_back_is_told() {
    let mut log = Log::new();
    let mut lines = log.part(3);
    lines.push(log.leaf(10));
    lines.push(log.head());
    let found = Files::new().check(&[lines]);
    assert_eq!((found.0, found.1), (4, Some(3)), "{}", found.2);
}

/// Two nodes were leader in turn, and each has written what it sent; the second began a little
/// before the first had ended.
#[test]
fn files_of_several_nodes_are_one_log() {
    let (files, mut log) = (Files::new(), Log::new());
    let parts: Vec<Vec<String>> = (0..6).map(|_| log.part(10)).collect();
    let first = [&parts[0][..], &parts[1], &parts[2], &parts[5]].concat();
    let second = [&parts[2][..], &parts[3], &parts[4]].concat();
    let alone = files.check(std::slice::from_ref(&first));
    assert_eq!((alone.0, alone.1), (3, Some(30)), "{}", alone.2);
    assert!(alone.2.contains("up to leaf 49"), "{}", alone.2);
    for order in [[first.clone(), second.clone()], [second, first]] {
        let found = files.check(&order);
        let expected = "leaves 0 to 59 of quorum-gate/test, foreign: 8, repeated: 10, not signed \
                        for yet: 0";
        assert_eq!((found.0, found.2.as_str()), (0, expected));
    }
    // The rest of a rotated file begins with a tree too.
    let rest = files.check(&[parts[4..].concat()]);
    assert!(rest.2.starts_with("leaves 40 to 59 of"), "{}", rest.2);
}

/// A killed node leaves an incomplete line, and the next one has sent the complete one.
#[test]
fn a_file_may_end_within_a_line() {
    let (files, mut log) = (Files::new(), Log::new());
    let parts: Vec<Vec<String>> = (0..3).map(|_| log.part(10)).collect();
    let write = |name: &str, lines: &[String], less: usize| {
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        fs::write(files.path(name), &text[..text.len() - less]).unwrap();
        files.path(name)
    };
    let file = write("killed.ndjson", &parts[..2].concat(), 9);
    let next = write("next.ndjson", &parts[1..].concat(), 0);
    let killed =
        verify::Files { file, keys: files.path("keys.txt"), witnesses: None, trusted: None };
    let alone = check_stream(&killed, &[]).unwrap();
    assert!(alone.ends_with("not signed for yet: 10"), "{alone}");
    let both = check_stream(&killed, &[next]).unwrap();
    assert!(both.starts_with("leaves 0 to 29 of"), "{both}");
}

/// Editors and mail change line endings; a missing or additional line between leaves is detected.
#[test]
fn how_a_stream_was_saved_makes_no_difference() {
    let (files, mut log) = (Files::new(), Log::new());
    let text: String = log.part(10).iter().map(|line| format!("{line}\n")).collect();
    let check = |text: &str| {
        let file = files.path("saved.ndjson");
        fs::write(&file, text).unwrap();
        let keys = files.path("keys.txt");
        check_stream(&verify::Files { file, keys, witnesses: None, trusted: None }, &[])
    };
    let whole = check(&text);
    assert!(whole.as_ref().is_ok_and(|said| said.ends_with("for yet: 0")), "{whole:?}");
    for saved in [
        text.replace('\n', "\r\n"),
        text.trim_end().to_owned(),
        format!("{text}\n\r\n"),
        format!("\u{feff}{text}"),
    ] {
        assert_eq!(check(&saved), whole, "{:?}", &saved[saved.len() - 9..]);
    }
    let torn = text.replacen('\n', "\n\n", 5);
    assert!(matches!(check(&torn), Err(Fault::Leaf(..))), "a blank line between leaves");
}

#[test]
fn the_log_continues_from_the_head_that_was_believed() {
    let (files, mut log) = (Files::new(), Log::new());
    let parts: Vec<Vec<String>> = (0..3).map(|_| log.part(10)).collect();
    let check = |lines: Vec<String>| files.check_from(&[lines], Some("trusted.txt")).0;
    assert_eq!(check(parts[..2].concat()), 0);
    assert_eq!(check(parts[..1].concat()), 2, "it was rolled back");
    assert_eq!(check(parts[2..].concat()), 0, "it begins where the other ended");
    assert_eq!(check(parts[..2].concat()), 2, "the newer one is trusted now");
    let mut other = Log::new();
    let mut forked = vec![parts[0][0].clone(), other.leaf(1)];
    forked.extend(other.part(39));
    assert_eq!(check(forked), 2, "another log is signed");
}

/// A repeat that comes later than any gate sends one is refused.
#[test]
fn what_is_remembered_is_bounded() {
    let (files, mut log) = (Files::new(), Log::new());
    let lines = log.part(SINK_AHEAD_MAX + SINK_LEAVES_MAX + 1);
    let with = |leaf: usize| [lines.clone(), vec![lines[leaf + 1].clone()]].concat();
    assert_eq!(files.check(&[with(1)]).0, 0);
    let late = files.check(&[with(0)]);
    assert_eq!((late.0, late.1), (3, Some(0)), "{}", late.2);
}

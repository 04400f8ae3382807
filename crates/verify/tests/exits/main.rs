//! `qgate-verify` as a script sees it: the exit code and the message for each kind of invalid file.
#![cfg(test)]

mod approvers;
mod archive;
mod heads;
mod log;
mod previews;
mod restore;
mod retries;
mod saved;
mod standing;
mod stream;
mod undo;

use std::fs;
use std::process::Command;

use ledger::forms::audit::Leaf;
use tempfile::TempDir;
use tlog::{ExportedLeaf, Note};
use types::{LogIndex, LogTime};

use crate::log::{
    AGENT, FREE, HELD, Node, ORIGIN, Step, allowed, approved, begun, bytes, cancelled, claimed,
    continued, doubted, export, held, leaves, receipt, repeated, reported, resolved, sound,
};

/// The node whose key is trusted.
const NODE: Node = Node(1, ORIGIN);

/// The output of the program for a file.
struct ProgramOutput {
    code: Option<i32>,
    text: String,
    /// The signed head that is trusted from then on.
    trusted: Option<String>,
}

/// Runs it with these files.
fn run(file: impl AsRef<[u8]>, keys: &str, trusted: Option<&str>) -> ProgramOutput {
    let home = TempDir::new().unwrap();
    let path = |name: &str| home.path().join(name);
    fs::write(path("file.txt"), file).unwrap();
    fs::write(path("keys.txt"), keys).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_qgate-verify"));
    command.arg(path("file.txt")).arg("--keys").arg(path("keys.txt"));
    if let Some(trusted) = trusted {
        if !trusted.is_empty() {
            fs::write(path("trusted.txt"), trusted).unwrap();
        }
        command.arg("--trusted").arg(path("trusted.txt"));
    }
    let output = command.output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    ProgramOutput {
        code: output.status.code(),
        text: String::from_utf8(text).unwrap(),
        trusted: fs::read_to_string(path("trusted.txt")).ok(),
    }
}

/// The same, compared with the expected output.
#[track_caller]
fn expect(file: &str, keys: &str, code: i32, says: &str) {
    let said = run(file, keys, None);
    assert_eq!(said.code, Some(code), "{says}: {}", said.text);
    assert!(said.text.contains(says), "{says}: {}", said.text);
}

fn keys() -> String {
    NODE.keys()
}

/// An export of these leaves with a signed head.
fn told(leaves: &[Leaf]) -> String {
    let leaves = bytes(leaves);
    export(&leaves, 0, &NODE.sign(&leaves))
}

#[test]
fn a_sound_log_is_0() {
    expect(&told(&leaves(&sound())), &keys(), 0, "ok: leaves 0 to 12 of quorum-gate/c0, 2 intents");
    // Its list of windows did not fit into the first leaf.
    let mut steps = sound();
    steps[1] = held(2, 0);
    steps.insert(2, continued(HELD));
    expect(&told(&leaves(&steps)), &keys(), 0, "ok: leaves 0 to 13 ");
    // A leaf of another namespace is a hash.
    let all = bytes(&leaves(&sound()));
    let shown = ExportedLeaf::of(0, all[0].clone());
    let hidden = ExportedLeaf { bytes: None, ..shown.clone() };
    let text = export(&all, 0, &NODE.sign(&all)).replace(&shown.to_string(), &hidden.to_string());
    expect(&text, &keys(), 0, "2 intents, foreign: 1");
    expect(&text, &keys(), 0, "or to restricted intents");
}

/// Violations of the rules that a gate might record, with a valid signature.
type Change = fn(&mut Vec<Step>);

#[test]
#[rustfmt::skip]
fn a_log_that_tells_of_what_must_not_be_is_4() {
    let cases: [(&str, Change); 29] = [
        ("in the place of its submitter",        |steps| {
            steps.insert(2, log::delegated(steps[2].actor, Some(AGENT)));
        }),
        ("approved twice by one person",         |steps| {
            steps.insert(2, log::delegated(steps[2].actor, steps[3].actor));
        }),
        ("approved twice by one person",         |steps| {
            steps.insert(3, log::delegated(steps[3].actor, steps[2].actor));
        }),
        ("number of approvals is wrong",         |steps| steps.insert(3, log::revised())),
        ("allowed without the required",         |steps| steps.insert(4, log::revised())),
        ("revised after it was allowed",         |steps| steps.insert(5, log::revised())),
        ("approved by its submitter",            |steps| steps[2].actor = Some(AGENT)),
        ("an approval without an approver",      |steps| steps[2].actor = None),
        ("approved twice by one person",         |steps| steps[3].actor = steps[2].actor),
        ("approved twice by one person",         |steps| steps[3] = approved(3, 2, 5, Some(20))),
        ("an approval of another digest",        |steps| steps[3] = approved(3, 2, 6, Some(30))),
        ("approved after it was allowed",        |steps| steps.insert(5, approved(4, 3, 5, None))),
        ("number of approvals is wrong",         |steps| drop(steps.remove(2))),
        ("another number of approvals",          |steps| steps[1] = held(3, 1)),
        ("allowed without the required",         |steps| drop(steps.remove(3))),
        ("allowed without the required",         |steps| steps.insert(5, allowed())),
        ("claimed, but not allowed",             |steps| drop(steps.remove(4))),
        ("claimed twice",                        |steps| steps.insert(6, claimed(HELD, 4, 51))),
        ("a claim with an older fence",          |steps| steps[11] = claimed(FREE, 3, 60)),
        ("started without a claim",              |steps| steps.insert(6, begun(HELD, 9))),
        ("in doubt about a claim that does",     |steps| steps[10] = doubted(FREE, 9)),
        ("resolved, not in doubt",               |steps| steps[12] = resolved(FREE)),
        ("the end of a claim that does not",     |steps| steps[6] = reported(HELD, 9)),
        ("ended while it was claimed",           |steps| steps.insert(6, cancelled(HELD))),
        ("an event after its end",               |steps| steps.insert(7, reported(HELD, 1))),
        ("submitted twice",                      |steps| steps.insert(2, held(2, 1))),
        ("never submitted",                      |steps| drop(steps.remove(1))),
        ("for a window that it never opened",    |steps| steps[7] = repeated(6)),
        ("continues a submit that is complete",  |steps| steps.insert(3, continued(HELD))),
    ];
    for (says, change) in cases {
        let mut steps = sound();
        change(&mut steps);
        expect(&told(&leaves(&steps)), &keys(), 4, says);
    }
    let mut late = leaves(&sound());
    late[5].time = LogTime(0);
    expect(&told(&late), &keys(), 4, "leaf 5: time went back");
    let mut early = leaves(&sound());
    early[5].index = LogIndex(0);
    expect(&told(&early), &keys(), 4, "leaf 5: its log position is before that");
}

#[test]
fn leaves_that_are_not_those_signed_for_are_3() {
    let (all, mut others) = (bytes(&leaves(&sound())), leaves(&sound()));
    let note = NODE.sign(&all);
    let text = export(&all, 0, &note);
    let line = |sequence: usize| {
        ExportedLeaf::of(sequence as u64, all[sequence].clone()).to_string() + "\n"
    };
    others[9].actor = Some(AGENT);
    let cases = [
        (text.replace(&line(4), ""), "leaf 4: another leaf is in its place"),
        (text.replace(&line(4), &line(5)), "leaf 4: another leaf is in its place"),
        (text.replace("leaf 4 ", "leaf 4  "), "leaf 4: its line was changed"),
        (text[..text.find("leaf 4 ").unwrap()].to_owned(), "leaf 4: the file ends here"),
        (text[..text.find("leaf 4 ").unwrap() + 20].to_owned(), "leaf 4: its line is truncated"),
        (text.replace(&line(12), ""), "leaf 12: it and those after it are missing"),
        // Each line is valid, but the log is another one.
        (export(&bytes(&others), 0, &note), "do not match the signed head"),
    ];
    for (text, says) in cases {
        expect(&text, &keys(), 3, says);
    }
    // The hash next to a leaf says which one it was.
    let other = ExportedLeaf::of(9, bytes(&others).remove(9));
    let mixed = ExportedLeaf { hash: ExportedLeaf::of(9, all[9].clone()).hash, ..other };
    expect(
        &text.replace(line(9).trim_end(), &mixed.to_string()),
        &keys(),
        3,
        "leaf 9: it was changed",
    );
}

#[test]
#[rustfmt::skip]
fn a_receipt_with_leaves_left_out_is_3() {
    let all = bytes(&leaves(&sound()));
    let note = NODE.sign(&all);
    let cases: [(&[u64], i32, &str); 8] = [
        (&[1, 2, 3, 4, 5, 6, 7],    0, "7 leaves of int_000000000000000a are in the log of 13"),
        // Only an export shows what was recorded later.
        (&[1, 2, 3, 4],             0, "4 leaves of"),
        (&[2, 3, 4, 5, 6, 7],       3, "leaf 2: leaf 1 of int_000000000000000a is missing"),
        (&[1, 2, 4, 5, 6, 7],       3, "leaf 4: leaf 3 of int_000000000000000a is missing"),
        (&[1, 2, 3, 4, 5, 7],       3, "leaf 7: leaf 6 of int_000000000000000a is missing"),
        (&[1, 3, 2, 4],             3, "leaf 3: leaf 2 of int_000000000000000a is missing"),
        (&[1, 2, 3, 4, 8],          4, "leaf 8: it belongs to another intent"),
        (&[0],                      4, "leaf 0: it belongs to another intent"),
    ];
    for (shown, code, says) in cases {
        expect(&receipt(&all, shown, &note), &keys(), code, says);
    }
    let mut others = leaves(&sound());
    others[3].actor = Some(AGENT);
    let forged = receipt(&bytes(&others), &[1, 2, 3], &note);
    expect(&forged, &keys(), 3, "leaf 1: it is not in the signed log");
}

#[test]
fn a_head_that_nobody_believed_has_signed_is_1() {
    let all = bytes(&leaves(&sound()));
    let note = NODE.sign(&all);
    let with = |change: &dyn Fn(&mut Note)| {
        let mut note = note.clone();
        change(&mut note);
        export(&all, 0, &note)
    };
    let stranger = Node(2, ORIGIN);
    let files = [
        export(&all, 0, &stranger.sign(&all)),
        with(&|note| note.signatures[0].bytes[9] ^= 1),
        with(&|note| note.signatures[0].name = "quorum-gate/c1".into()),
        // A second line in the name of the log would make another file of the same head.
        with(&|note| note.signatures.extend(stranger.sign(&all).signatures)),
        // Signed for an earlier tree.
        with(&|note| note.signatures = NODE.sign(&all[..12]).signatures),
        receipt(&all, &[1, 2, 3], &stranger.sign(&all)),
    ];
    for file in files {
        expect(&file, &keys(), 1, "no trusted key has signed this head");
    }
    // The same key is not trusted under the name of another cluster.
    let other = Node(1, "quorum-gate/c1").keys();
    expect(&export(&all, 0, &note), &other, 1, "no trusted key has signed this head");
}

#[test]
fn what_cannot_be_read_is_5() {
    let mut all = bytes(&leaves(&sound()));
    let sound = export(&all, 0, &NODE.sign(&all));
    let shown = receipt(&all, &[1, 2], &NODE.sign(&all));
    all[4] = vec![0xff];
    let strange = export(&all, 0, &NODE.sign(&all));
    let keys = keys();
    let cases: [(&str, &str, &str); 10] = [
        ("", &keys, "the file is empty"),
        ("hello\n", &keys, "line 1 does not begin a receipt or an export"),
        (&sound.replace("export/1", "export/2"), &keys, "lines 1 and 2"),
        // No log has so many leaves.
        (&sound.replace("/1 0 13\n", &format!("/1 0 {}\n", 1_u64 << 63)), &keys, "lines 1 and 2"),
        (&sound.replace("\n\n", "\n"), &keys, "invalid signed note"),
        (&sound.replace("checkpoint\n", "checkpoint\n\n"), &keys, "note is not a checkpoint"),
        (&shown.replace("leaf 2 ", "leaf 02 "), &keys, "is invalid in a receipt"),
        (&strange, &keys, "leaf 4: stored audit leaf does not decode"),
        (&sound, "", "line 1 is invalid in a list of keys"),
        (&sound, &keys.replace("key 0 - quorum", "key 0 - corum"), "line 2 is invalid in a list"),
    ];
    for (file, keys, says) in cases {
        expect(file, keys, 5, says);
    }
    // 2 is for a forked log, not for a mistyped command line.
    let output = Command::new(env!("CARGO_BIN_EXE_qgate-verify")).output().unwrap();
    assert_eq!(output.status.code(), Some(5), "{output:?}");
    let output = Command::new(env!("CARGO_BIN_EXE_qgate-verify")).arg("--help").output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{output:?}");
}

#[test]
fn a_log_that_does_not_go_on_from_what_was_believed_is_2() {
    let all = bytes(&leaves(&sound()));
    let mut others = leaves(&sound());
    others[0].actor = Some(AGENT);
    let others = bytes(&others);
    let moved = Node(1, "quorum-gate/c1");
    let keys = keys();
    let (early, late) = (NODE.sign(&all[..8]), NODE.sign(&all));
    let whole = export(&all, 0, &late);
    let (forked_early, forked) = (NODE.sign(&others[..8]), NODE.sign(&others));
    let (elsewhere, strange) = (moved.sign(&all), Node(2, ORIGIN).sign(&all));
    let cases = [
        // file, trusted head, exit code, message
        (whole.clone(), None, 0, "ok: leaves 0 to 12"),
        (whole.clone(), Some(&early), 0, "ok: leaves 0 to 12"),
        (whole.clone(), Some(&late), 0, "ok: leaves 0 to 12"),
        (export(&all, 8, &late), Some(&early), 0, "ok: leaves 8 to 12"),
        (export(&all[..8], 0, &early), Some(&late), 2, "the log was rolled back"),
        (whole.clone(), Some(&forked_early), 2, "the first 8 leaves do not match the trusted head"),
        (whole.clone(), Some(&forked), 2, "two heads of 13 leaves"),
        (whole.clone(), Some(&elsewhere), 1, "no trusted key has signed"),
        (whole.clone(), Some(&strange), 1, "no trusted key has signed"),
        (export(&all, 10, &late), Some(&early), 5, "export from there on, with --from 8"),
        (receipt(&all, &[1, 2], &late), Some(&early), 5, "check it without --trusted"),
    ];
    for (file, believed, code, says) in cases {
        let before = believed.map(Note::to_string).unwrap_or_default();
        let said = run(&file, &keys, Some(&before));
        assert_eq!(said.code, Some(code), "{says}: {}", said.text);
        assert!(said.text.contains(says), "{says}: {}", said.text);
        let after = if code == 0 { late.to_string() } else { before };
        assert_eq!(said.trusted, Some(after), "{says}: only a valid head is trusted from then on");
    }
}

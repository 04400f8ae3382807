//! The readable files of an archive: every changed, missing or repeated line and file is found.

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;

use audit_json::readable;
use clap::Parser;
use flate2::Compression;
use flate2::write::GzEncoder;
use ledger::forms::audit::CheckpointRow;
use ledger::forms::cluster::ClusterRow;
use ledger::forms::table::{self, Meta};
use ledger::query::MapState;
use serde_json::Value;
use tempfile::TempDir;
use tlog::Checkpoint;
use types::codec::encode;
use types::{Digest, LogTime};
use verify::{Fault, Findings};

use crate::NODE;
use crate::log::{Step, bytes, leaves, made, sound};

#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    options: verify::VerifyOptions,
}

/// The first twelve leaves of a log, in the files of three days.
struct Archive {
    home: TempDir,
    files: Vec<PathBuf>,
    texts: Vec<String>,
}

impl Archive {
    fn new(steps: &[Step]) -> Self {
        let (state, home) = (state(steps), TempDir::new().unwrap());
        fs::write(home.path().join("keys"), NODE.keys()).unwrap();
        let mut archive = Self { home, files: Vec::new(), texts: Vec::new() };
        for (day, from) in [0, 4, 8].into_iter().enumerate() {
            let file = readable::file(&state, from..12).unwrap();
            assert_eq!(file.name, format!("date=1970-01-0{}/{from:020}.jsonl.gz", day + 1));
            let (text, next) = readable::lines(&state, &file, from).unwrap();
            assert_eq!(next, from + 4);
            archive.files.push(archive.home.path().join("all").join(file.name));
            archive.write(day, &text);
            archive.texts.push(text);
        }
        archive
    }

    fn write(&self, day: usize, text: &str) {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(text.as_bytes()).unwrap();
        fs::create_dir_all(self.files[day].parent().unwrap()).unwrap();
        fs::write(&self.files[day], encoder.finish().unwrap()).unwrap();
    }

    /// `~` stands for the temporary directory.
    fn check(&self, arguments: &str) -> Result<Findings, Fault> {
        let line = format!("qgate-verify --keys ~/keys {arguments}");
        let home = self.home.path().to_str().unwrap();
        let words = line.split(' ').map(|word| word.replace('~', home));
        Arguments::try_parse_from(words).unwrap().options.check()
    }

    #[track_caller]
    fn assert_fails(&self, arguments: &str, code: u8, message: &str) {
        let fault = self.check(arguments).unwrap_err();
        assert!(fault.exit_code() == code && fault.to_string().contains(message), "{fault:?}");
    }
}

/// A signed log with four leaves a day.
fn state(steps: &[Step]) -> MapState {
    let mut leaves = leaves(steps);
    leaves.iter_mut().for_each(|leaf| leaf.time = LogTime(leaf.sequence * 6 * 3_600_000));
    let leaves = bytes(&leaves);
    let (note, mut edge) = (NODE.sign(&leaves), tlog::Edge::new());
    leaves.iter().for_each(|leaf| edge.append(tlog::leaf_hash(leaf), &mut |_, _| {}));
    let Checkpoint { size, root, .. } = Checkpoint::parse(&note.text).unwrap();
    let signature = note.signatures[0].bytes.clone().try_into().unwrap();
    let (key, at) = (NODE.verifier().public, LogTime(0));
    let head = CheckpointRow { size, root: Digest(root), key, signature, at };
    let cluster = ClusterRow::new("c0".into(), at);
    let mut state = MapState((0..).map(table::leaf).zip(leaves).collect());
    state.0.insert(table::meta(Meta::Checkpoint), encode(&head));
    state.0.insert(table::meta(Meta::Cluster), encode(&cluster));
    state.0.insert(table::meta(Meta::TreeEdge), edge.encode());
    state
}

#[test]
fn a_directory_some_dates_or_one_file_can_be_checked() {
    let archive = Archive::new(&sound());
    fs::write(archive.home.path().join("all/.DS_Store"), "other").unwrap();
    for (arguments, range, files, warnings) in [
        ("~/all", "0 to 11", 3, 0),
        ("--stream ~/all", "0 to 11", 3, 0),
        ("~/all --since 1970-01-02 --until 1970-01-03", "0 to 11", 3, 0),
        ("~/all/date=1970-01-03 ~/all/date=1970-01-02", "4 to 11", 2, 1),
        ("~/all/date=1970-01-03/00000000000000000008.jsonl.gz", "8 to 11", 1, 0),
    ] {
        let found = archive.check(arguments).unwrap();
        assert_eq!(found.summary, format!("leaves {range} of quorum-gate/c0, files: {files}"));
        assert_eq!(found.warnings.len(), warnings, "{arguments}");
    }
}

/// Files in buckets are never rewritten, so a later release must still accept these.
#[test]
fn the_lines_keep_their_form() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/readable.jsonl");
    let text = Archive::new(&sound()).texts.concat();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(path, &text).unwrap();
    }
    assert_eq!(text, fs::read_to_string(path).unwrap());
}

#[test]
fn every_changed_missing_or_repeated_line_is_found() {
    let archive = Archive::new(&sound());
    let text = &archive.texts[1];
    for line in text.split_inclusive('\n') {
        let row: Value = serde_json::from_str(line).unwrap();
        let mut edits = vec![String::new(), line.repeat(2)];
        for name in row.as_object().unwrap().keys().map(String::as_str).chain(["reason"]) {
            let mut edited = row.clone();
            for value in [Value::from("other"), serde_json::json!({})] {
                edited[name] = value;
                edits.push(format!("{edited}\n"));
            }
            edited.as_object_mut().unwrap().shift_remove(name);
            edits.push(format!("{edited}\n"));
        }
        for edit in edits.iter().filter(|edit| *edit != line) {
            archive.write(1, &text.replace(line, edit));
            archive.assert_fails("~/all", 3, "04.jsonl.gz, line ");
        }
    }
}

#[test]
fn a_missing_repeated_moved_or_damaged_file_is_found() {
    let archive = Archive::new(&sound());
    let messages = ["before leaf 4 are missing", "leaves 4 to 7 are missing", "later files"];
    for (day, message) in messages.into_iter().enumerate() {
        let (file, copy) = (&archive.files[day], archive.files[(day + 1) % 3].with_file_name("z"));
        archive.assert_fails(&format!("~/all ~/all/date=1970-01-0{}", day + 1), 3, "is repeated");
        let compressed = fs::read(file).unwrap();
        fs::rename(file, &copy).unwrap();
        archive.assert_fails("~/all", 3, "it belongs in date=");
        fs::remove_file(copy).unwrap();
        archive.assert_fails("~/all --until 1970-01-03", 3, message);
        for damaged in [&compressed[..compressed.len() - 1], &compressed.repeat(2)[..], &[]] {
            fs::write(file, damaged).unwrap();
            archive.assert_fails("~/all", 3, ".jsonl.gz");
        }
        fs::write(file, compressed).unwrap();
    }
    fs::remove_file(&archive.files[0]).unwrap();
    archive.check("~/all --since 1970-01-03").unwrap();
    archive.assert_fails("~/all --since 1970-01-02", 3, "earlier files");
}

#[test]
fn a_leaf_or_a_file_of_another_history_is_found() {
    let (archive, mut steps) = (Archive::new(&sound()), sound());
    steps[11] = made();
    let other = Archive::new(&steps);
    assert_eq!(archive.check("~/all --trusted ~/head").unwrap().warnings.len(), 1);
    assert!(archive.check("~/all --trusted ~/head").unwrap().warnings.is_empty());

    let [own, forged] = [&archive, &other].map(|one| one.texts[2].lines().nth(4).unwrap());
    archive.write(2, &archive.texts[2].replace(own, forged));
    archive.assert_fails("~/all", 3, "do not match its signed head");
    archive.write(2, &other.texts[2]);
    archive.assert_fails("~/all", 2, "forked");
    archive.assert_fails("~/all/date=1970-01-03 --trusted ~/head", 2, "forked");
}

//! The structure of the repository: crate dependencies, file headers, file sizes.
//!
//! Reads text only, with nothing but the standard library, so that it can check every crate.
//! Invariant: a new crate or file is covered without a change here, or makes a test fail.
#![cfg(test)]

mod cycles;
mod layers;
mod manual;

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

const FOLDERS: [&str; 9] =
    ["benches", "crates", "deploy", "docs", "examples", "proto", "scripts", "testing", "tests"];
/// The folders of `crates`. A crate imports only from its own group and from those before it.
const GROUPS: [&str; 8] =
    ["support", "network", "policy", "core", "cluster", "server", "clients", "cli"];
const FILE_LINES_MAX: usize = 500;
const LINE_COLUMNS_MAX: usize = 100;

/// What one crate may import from the workspace, and what it must not import from outside.
/// Only normal and build dependencies count: tests may reach further.
struct Arrows {
    name: &'static str,
    may: &'static [&'static str],
    never: &'static [&'static str],
}

const fn arrows(
    name: &'static str,
    may: &'static [&'static str],
    never: &'static [&'static str],
) -> Arrows {
    Arrows { name, may, never }
}

/// Clocks, randomness, files, sockets, threads: nothing for a pure crate.
const IMPURE: &[&str] = &[
    "tokio",
    "futures",
    "getrandom",
    "rand",
    "tempfile",
    "tracing",
    "metrics",
    "hyper",
    "reqwest",
    "axum",
    "tonic",
    "openraft",
    "rocksdb",
];
/// The big libraries with one importer each.
const ENGINES: &[&str] = &["openraft", "rocksdb"];
/// For the crate that assembles all others.
const ALL: &[&str] = &["*"];

/// Lowest level first. Crates of one level never import each other.
#[rustfmt::skip]
const TABLE: &[Arrows] = &[
    arrows("types", &[], IMPURE),
    arrows("failpoints", &[], IMPURE),
    arrows("backoff", &[], IMPURE),
    arrows("sse", &[], IMPURE),
    arrows("platform", &[], &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("expression", &[], IMPURE),
    arrows("policy", &["types"], IMPURE),
    arrows("payloads", &["expression", "policy", "types"], IMPURE),
    arrows("yaml-reader", &["expression", "payloads", "types"], IMPURE),
    arrows("policy-compiler", &["expression", "payloads", "policy", "types", "yaml-reader"],
           IMPURE),
    arrows("payload-views", &["expression", "payloads", "policy", "types"], IMPURE),
    arrows("documents", &["payloads", "types", "yaml-reader"], IMPURE),
    arrows("tlog", &[], IMPURE),
    arrows("telemetry", &[], &["openraft", "rocksdb", "axum", "tonic", "tokio"]),
    arrows("traces", &["types"], &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("tls", &["platform"], &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("api", &[], IMPURE),
    arrows("ledger", &["failpoints", "policy", "tlog", "types"], IMPURE),
    arrows("cluster-log", &["ledger", "types"], &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("cluster-keys", &["ledger", "types"], &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("audit-json", &["ledger", "types"], IMPURE),
    arrows("proto", &[], &["openraft", "rocksdb", "axum"]),
    arrows("outbound", &["backoff", "platform", "types"],
           &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("templates", &["types"], &["openraft", "rocksdb", "axum", "tonic", "tokio"]),
    arrows("bucket", &["outbound"], &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("gate", &["cluster-keys", "cluster-log", "documents", "failpoints", "ledger",
             "payload-views", "payloads", "platform", "policy", "policy-compiler", "telemetry",
             "templates", "traces", "types", "yaml-reader"],
           &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("store", &["failpoints", "ledger", "platform", "telemetry", "tlog", "types"],
           &["openraft", "axum", "tonic"]),
    arrows("notifier", &["audit-json", "backoff", "cluster-keys", "gate", "ledger", "outbound",
             "telemetry", "templates", "types"],
           &["openraft", "rocksdb", "axum"]),
    arrows("oidc", &["outbound", "types"], &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("service", &["api", "audit-json", "cluster-keys", "cluster-log", "gate", "ledger",
             "notifier", "oidc", "payload-views", "payloads", "platform", "policy",
             "policy-compiler", "telemetry", "traces", "types", "yaml-reader"],
           &["openraft", "rocksdb", "axum", "hyper", "tonic"]),
    arrows("http-api", &["api", "gate", "notifier", "oidc", "platform", "service", "telemetry",
             "tls", "types"],
           &["openraft", "rocksdb", "tonic"]),
    arrows("grpc-api", &["api", "platform", "proto", "sse", "tls", "types"],
           &["openraft", "rocksdb", "axum"]),
    arrows("executor", &["audit-json", "backoff", "failpoints", "gate", "ledger", "outbound",
             "telemetry", "templates", "traces", "types"],
           &["openraft", "rocksdb", "axum"]),
    arrows("archive", &["audit-json", "bucket", "cluster-keys", "failpoints", "gate", "ledger",
             "platform", "telemetry", "types"],
           &["openraft", "rocksdb", "axum"]),
    arrows("witnesses", &["backoff", "gate", "ledger", "outbound", "telemetry", "tlog", "types"],
           &["openraft", "rocksdb", "axum"]),
    arrows("doctor", &["api", "bucket", "cluster-log", "executor", "gate", "ledger", "notifier",
             "outbound", "service", "types"],
           &["openraft", "rocksdb", "axum"]),
    arrows("node", &["archive", "bucket", "cluster-keys", "cluster-log", "doctor", "executor",
             "gate", "http-api", "ledger", "notifier", "oidc", "outbound", "tlog", "traces",
             "types", "witnesses"],
           &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("replica", &["bucket", "cluster-keys", "cluster-log", "failpoints", "ledger", "platform",
             "proto", "store", "telemetry", "tls", "types"],
           &["rocksdb", "axum", "reqwest"]),
    arrows("client", &["api", "backoff", "sse"], &["openraft", "rocksdb", "axum"]),
    arrows("calls", &["api", "client", "traces"], &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("mcp", &["backoff", "calls", "client", "oidc", "outbound", "sse", "traces"],
           &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("proxy", &["calls", "client", "outbound", "payloads", "platform", "tls", "types",
             "yaml-reader"],
           &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("verify", &["audit-json", "ledger", "tlog", "types"], IMPURE),
    arrows("checker", &["types"], ENGINES),
    arrows("faulty-disk", &[], ENGINES),
    arrows("faulty-target", &["checker", "platform"], ENGINES),
    arrows("memory-log", &["cluster-log", "ledger", "types"], ENGINES),
    arrows("test-support", &["checker", "client", "faulty-target", "types"], ENGINES),
    arrows("harness", &["cluster-keys", "cluster-log", "gate", "grpc-api", "http-api", "memory-log",
             "node", "oidc", "outbound", "test-support", "types"],
           ENGINES),
    arrows("sim", &["archive", "bucket", "checker", "cluster-keys", "failpoints", "faulty-target",
             "gate", "http-api", "ledger", "node", "outbound", "platform", "replica", "store",
             "types"],
           &["openraft", "rocksdb", "axum", "tonic"]),
    arrows("ledger-tests", &[], &[]),
    arrows("tidy", &[], ENGINES),
    arrows("qgate-terminal", &["api", "client", "cluster-keys", "ledger", "payloads", "tls",
             "traces", "types"],
           ENGINES),
    arrows("qgate-node", &["archive", "bucket", "cluster-keys", "cluster-log", "gate", "grpc-api",
             "http-api", "ledger", "node", "oidc", "outbound", "platform", "qgate-terminal",
             "replica", "telemetry", "tls", "types", "yaml-reader"],
           ENGINES),
    arrows("qgate-commands", &["api", "audit-json", "client", "documents", "executor", "gate",
             "ledger", "mcp", "payload-views", "payloads", "policy", "policy-compiler", "proxy",
             "qgate-terminal", "service", "telemetry", "tlog", "tls", "types", "verify",
             "yaml-reader"],
           ENGINES),
    arrows("qgate-demo", &["api", "client", "cluster-keys", "ledger", "outbound", "policy-compiler",
             "qgate-commands", "qgate-node", "qgate-terminal", "tlog", "tls", "types"],
           ENGINES),
    arrows("qgate", ALL, ENGINES),
];

/// The line that keeps the standard library, and so clocks and sockets, out of a pure crate.
const NO_STD: &[(&str, &str)] = &[
    ("types", "#![no_std]"),
    ("tlog", "#![no_std]"),
    ("ledger", "#![no_std]"),
    ("policy", "#![no_std]"),
];

/// Pure crates whose parsers need the standard library.
const PURE_WITH_STD: &[&str] =
    &["payloads", "yaml-reader", "policy-compiler", "payload-views", "documents"];

/// What a pure crate must not name even where it has `std`.
const IMPURE_WORDS: &[&str] = &[
    "SystemTime",
    "Instant::now",
    "HashMap",
    "HashSet",
    "std::env",
    "std::fs",
    "std::net",
    "std::process",
    "std::thread",
];

#[test]
fn crates_import_only_along_the_arrows() {
    let crates = crate_folders();
    let names: BTreeSet<String> = crates.iter().map(|path| file_name(path)).collect();
    let mut faults = Vec::new();
    for folder in &crates {
        let name = file_name(folder);
        let manifest = read(&folder.join("Cargo.toml"));
        if !manifest.lines().any(|line| line.trim() == format!("name = \"{name}\"")) {
            faults.push(format!("{name}: the package is not named like its folder"));
        }
        let Some(row) = TABLE.iter().find(|row| row.name == name) else {
            faults.push(format!("{name}: give it a row in the table of testing/tidy"));
            continue;
        };
        for import in imports(&manifest) {
            let ours = names.contains(&import);
            if ours && row.may != ALL && !row.may.contains(&import.as_str()) {
                faults.push(format!("{name} must not import our crate {import}"));
            }
            if row.never.contains(&import.as_str()) {
                faults.push(format!("{name} must not import {import}"));
            }
        }
    }
    assert_none(&faults);
}

#[test]
fn groups_import_only_from_earlier_groups() {
    let group_of = |name: &str| {
        GROUPS.iter().position(|group| root().join("crates").join(group).join(name).exists())
    };
    let mut faults = Vec::new();
    for row in TABLE {
        let Some(group) = group_of(row.name) else { continue };
        for import in row.may.iter().filter(|import| group_of(import) > Some(group)) {
            faults.push(format!("{} imports {import}, which is in a later group", row.name));
        }
    }
    assert_none(&faults);
}

/// The code map of ARCHITECTURE.md says of each crate what the table says, as far as it exists.
#[test]
fn the_code_map_is_the_table() {
    let names: BTreeSet<String> = crate_folders().iter().map(|path| file_name(path)).collect();
    let mut faults = Vec::new();
    let mut mapped = BTreeSet::new();
    for line in read(&root().join("ARCHITECTURE.md")).lines() {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let ["", link, _, imports, ""] = cells.as_slice() else { continue };
        let name = link.strip_prefix("[`").and_then(|rest| rest.split_once("`]("));
        let Some((name, _)) = name else { continue };
        let Some(row) = TABLE.iter().find(|row| row.name == name) else {
            faults.push(format!("{name} is on the map and not in the table"));
            continue;
        };
        mapped.insert(name.to_owned());
        let shown: BTreeSet<&str> = imports.split(", ").collect();
        let expected: BTreeSet<&str> = match row.may {
            [] => ["nothing"].into(),
            may if may == ALL => ["all"].into(),
            may => may.iter().copied().filter(|import| names.contains(*import)).collect(),
        };
        if shown != expected {
            faults.push(format!("{name}: the map says {shown:?}, the table {expected:?}"));
        }
    }
    faults.extend(names.difference(&mapped).map(|name| format!("{name} is not on the map")));
    assert_none(&faults);
}

#[test]
fn pure_crates_keep_the_world_out() {
    let mut faults = Vec::new();
    for (name, line) in NO_STD {
        let file = sources_of(name).join("lib.rs");
        if !read(&file).lines().any(|found| found == *line) {
            faults.push(format!("{} lacks the line {line}", shown(&file)));
        }
    }
    for name in NO_STD.iter().map(|(name, _)| name).chain(PURE_WITH_STD) {
        for file in rust_files(&sources_of(name)) {
            for (number, text) in numbered(&file) {
                let code = text.split("//").next().unwrap_or_default();
                for word in IMPURE_WORDS.iter().filter(|word| code.contains(*word)) {
                    faults.push(format!("{}:{number} names {word}", shown(&file)));
                }
            }
        }
    }
    assert_none(&faults);
}

#[test]
fn files_open_with_their_purpose_and_keep_their_size() {
    let mut faults = Vec::new();
    for file in all_rust_files() {
        let (text, name) = (read(&file), shown(&file));
        if !text.starts_with("//! ") {
            faults.push(format!("{name} does not open with //! and its purpose"));
        }
        let lines = text.lines().count();
        if lines > FILE_LINES_MAX {
            faults.push(format!("{name} has {lines} lines, at most {FILE_LINES_MAX} are allowed"));
        }
        for (number, line) in numbered(&file) {
            let columns = line.chars().count();
            if columns > LINE_COLUMNS_MAX {
                faults.push(format!("{name}:{number} has {columns} columns"));
            }
        }
    }
    assert_none(&faults);
}

#[test]
fn nothing_is_put_off() {
    // In two parts, or this file would find itself.
    let words = [concat!("TO", "DO"), concat!("FIX", "ME"), concat!("XX", "X")];
    let mut faults = Vec::new();
    for file in all_rust_files() {
        for (number, line) in numbered(&file) {
            // Code may name the words: they are what people leave behind in templates.
            let comment = line.split_once("//").map_or("", |(_, comment)| comment);
            let mut found = comment.split(|letter: char| !letter.is_alphanumeric());
            if found.any(|word| words.contains(&word)) {
                faults.push(format!("{}:{number} puts work off", shown(&file)));
            }
        }
    }
    assert_none(&faults);
}

#[test]
fn manifests_are_read_in_every_spelling() {
    let manifest = r#"
        [package]
        name = "example"
        [dependencies]
        plain = "1"
        inherited.workspace = true # why
        "quoted" = { version = "1" }
        renamed = { package = "real-name", version = "1" }
        several = { version = "1", features = [
            "not-a-name",
        ] }
        [dependencies.table]
        version = "1"
        [target.'cfg(unix)'.dependencies]
        targeted = "1"
        [build-dependencies]
        build = "1"
        [dev-dependencies]
        dev = "1"
        [features]
        feature = ["dep:plain"]
    "#;
    let expected = [
        "build",
        "inherited",
        "plain",
        "quoted",
        "real-name",
        "renamed",
        "several",
        "table",
        "targeted",
    ];
    assert_eq!(imports(manifest), expected.map(str::to_owned).into());
}

/// The names under `[dependencies]` and its kin, without those of tests.
fn imports(manifest: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut inside = false;
    let mut depth = 0_usize;
    for line in manifest.lines().map(|line| line.split('#').next().unwrap_or_default().trim()) {
        if depth == 0 && line.starts_with('[') {
            let section = line.trim_matches(['[', ']']);
            let (before, last) = section.rsplit_once('.').unwrap_or(("", section));
            inside = is_section(last);
            if is_section(before.rsplit('.').next().unwrap_or_default()) {
                found.insert(unquoted(last));
            }
            continue;
        }
        let (key, value) = line.split_once('=').unwrap_or(("", line));
        if inside && depth == 0 && !key.is_empty() {
            let name = key.trim().split('.').next().unwrap_or_default();
            found.insert(unquoted(name));
            if let Some((_, rest)) = value.split_once("package = \"") {
                found.extend(rest.split('"').next().map(str::to_owned));
            }
        }
        depth += value.matches(['[', '{']).count();
        depth = depth.saturating_sub(value.matches([']', '}']).count());
    }
    found
}

fn is_section(name: &str) -> bool {
    matches!(name, "dependencies" | "build-dependencies")
}

fn unquoted(name: &str) -> String {
    name.trim().trim_matches('"').to_owned()
}

fn root() -> PathBuf {
    PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

fn crate_folders() -> Vec<PathBuf> {
    let mut folders = [entries(&root().join("crates")), entries(&root().join("testing"))].concat();
    folders.extend(GROUPS.iter().flat_map(|group| entries(&root().join("crates").join(group))));
    folders.retain(|path| path.join("Cargo.toml").exists());
    assert!(!folders.is_empty(), "no crates below {}", root().display());
    folders
}

fn sources_of(name: &str) -> PathBuf {
    let folder = crate_folders().into_iter().find(|folder| file_name(folder) == name);
    folder.unwrap_or_else(|| panic!("no crate is named {name}")).join("src")
}

fn all_rust_files() -> Vec<PathBuf> {
    let files: Vec<_> = FOLDERS.iter().flat_map(|name| rust_files(&root().join(name))).collect();
    assert!(!files.is_empty(), "no Rust files below {}", root().display());
    files
}

fn rust_files(folder: &Path) -> Vec<PathBuf> {
    files_of(folder, "rs")
}

fn files_of(folder: &Path, kind: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for path in entries(folder) {
        if path.is_dir() {
            if file_name(&path) != "target" {
                found.extend(files_of(&path, kind));
            }
        } else if path.extension().is_some_and(|extension| extension == kind) {
            found.push(path);
        }
    }
    found
}

/// What a folder holds, in order of names.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let listing = fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", shown(folder)));
    let mut paths: Vec<_> =
        listing.map(|entry| entry.expect("an entry is readable").path()).collect();
    // What running the examples and tests leaves behind.
    paths.retain(|path| !["node_modules", "dist", "__pycache__"].contains(&&*file_name(path)));
    paths.sort();
    paths
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", shown(path)))
}

fn numbered(path: &Path) -> Vec<(usize, String)> {
    (1..).zip(read(path).lines().map(str::to_owned)).collect()
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// The path from the root of the workspace on.
fn shown(path: &Path) -> String {
    path.strip_prefix(root()).unwrap_or(path).display().to_string()
}

fn assert_none(faults: &[String]) {
    assert!(faults.is_empty(), "{} fault(s):\n{}", faults.len(), faults.join("\n"));
}

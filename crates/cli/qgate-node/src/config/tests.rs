//! What a configuration may say, and how it is refused.

use super::*;

const LEAST: &str = "node: {id: 1}\ndata_dir: d\nhttp: {listen: \"127.0.0.1:4000\"}\n";

#[test]
#[rustfmt::skip]
fn faults_are_named_with_their_line() {
    let cases = [
        ("",                                              "ok"),
        ("peer: {listen: \"127.0.0.1:4002\"}\n",          "ok"),
        ("peer: {listen: \"0.0.0.0:4002\", tls: {ca: a, certificate: b, key: c}}\n",
                                                          " peer.listen is 0.0.0.0:4002"),
        ("log: {format: json, filter: debug}\n",          "ok"),
        ("cluster: {profile: lan, initialise: true}\n",   "ok"),
        ("cluster: {ask_first: {2: \"b:1\"}}\n",           " cluster.ask_first is for"),
        ("cluster: {initialise: true, ask_first: {2: \"b:1\"}}\n", " cluster.ask_first needs"),
        ("peer: {listen: \"127.0.0.1:4002\"}\n\
          cluster: {initialise: true, ask_first: {2: \"b:1\"}}\n", "ok"),
        ("registration: {open: true}\n",                  "ok"),
        ("audit: {witnesses: [{key: k, url: u}]}\n",       "ok"),
        ("trusted_proxies: [10.0.0.0/8, \"::1\"]\n",      "ok"),
        ("trusted_proxies: [proxy.example]\n",            " trusted_proxies has `proxy.example`"),
        ("audit: {public: true}\n",                       "ok"),
        ("audit: {publik: true}\n",                       "4:9: unknown field `publik`"),
        ("cluster: {snapshot_entries: 99}\n",             " cluster.snapshot_entries is 99;"),
        ("cluster: {log_kept_entries: 10000001}\n",       " cluster.log_kept_entries is 10000001"),
        ("erasure_delay_seconds: 43200\n",                "ok"),
        ("erasure_delay_seconds: 43201\n",                " erasure_delay_seconds is 43201"),
        ("executor_drain_seconds: 600\n",                 "ok"),
        ("executor_drain_seconds: 601\n",                 " executor_drain_seconds is 601"),
        ("disk_reserve_bytes: a lot\n",                   "4:21"),
        ("colour: red\n",                                 "4:1: unknown field `colour`"),
        ("log:\n  format: json\n  filtre: x\n",           "6:3: unknown field `filtre`"),
        ("log: {format: xml}\n",                          "4:15: `format` is text or json"),
        ("cluster: {profile: moon}\n",                    "4:20: `profile` is lan or"),
        ("peer: {listen: nowhere}\n",                     "4:16: `listen` is an address"),
        ("log: [\n",                                      "line"),
        ("metrics: {listen: \"127.0.0.1:4000\"}\n",       " metrics.listen and http.listen"),
        ("metrics: {listen: \"127.0.0.1:4003\"}\n",       "ok"),
        ("grpc: {listen: \"127.0.0.1:4000\"}\n",          " grpc.listen and http.listen"),
        ("grpc: {listen: \"127.0.0.1:4001\"}\n",          "ok"),
        ("grpc: {listen: \"10.0.0.1:4001\"}\n",           " grpc.listen is 10.0.0.1:4001"),
        ("grpc: {listen: \"10.0.0.1:4001\", plaintext: true}\n", "ok"),
        ("metrics: {listen: \"10.0.0.1:4003\"}\n",        " metrics.listen is 10.0.0.1:4003"),
        ("metrics: {listen: \"10.0.0.1:4003\", plaintext: true}\n", "ok"),
    ];
    for (more, expected) in cases {
        let result = Config::parse(&format!("{LEAST}{more}"));
        let shown = result.map_or_else(|what| what, |_| "ok".to_owned());
        let found = shown.starts_with(expected) || (expected == "line" && shown.contains(':'));
        assert!(found, "{more:?}: {shown}");
    }
}

/// Files and parts of them that the first release documented.
#[test]
fn configurations_of_the_first_release_are_read() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/fixtures/released/node");
    let mut read = 0;
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let mut text = std::fs::read_to_string(&path).unwrap();
        if !text.contains("\ndata_dir:") {
            text = format!("{LEAST}{text}");
        }
        if let Err(what) = Config::parse(&text) {
            panic!("{}:{what}", path.display());
        }
        read += 1;
    }
    assert_eq!(read, 10);
}

/// What a person can correct, whatever the key.
#[test]
#[rustfmt::skip]
fn a_value_that_cannot_be_read_is_told_by_its_key() {
    let whole = [
        ("",                                     " the file is empty"),
        ("# nothing\n",                          " the file is empty"),
        ("data_dir:\nhttp: {listen: \"127.0.0.1:1\"}\n", "`data_dir` is empty"),
        ("data_dir: d\nhttp: {listen: \"127.0.0.1:1\"}\n", "`node` is missing"),
        ("node: {id: 1}\ndata_dir: d\nhttp:\n", "`http` is empty"),
        ("node: {id: 1}\ndata_dir: d\nhttp: 4000\n",
                                                 "`http` is a mapping with keys of its own"),
        ("node: {id: one}\n",                    "`id` is a whole number from 0 up, not `one`"),
        ("node:\n  id:\n",                       "`id` is empty"),
    ];
    let more = [
        ("http: {listen: \"127.0.0.1:1\"}\n",   "4:1: duplicate key: `http` stands here twice"),
        ("disk_ballast_bytes: 1GB\n",
         "4:21: `disk_ballast_bytes` is a whole number of bytes; 1GB: write 1073741824"),
        ("disk_quota_bytes: 1.5 TiB\n",          "write 1649267441664"),
        ("disk_stop_bytes: 500,000,000\n",       "write 500000000"),
        ("disk_stop_bytes: 1.5\n",               "a whole number of bytes, not `1.5`"),
        ("disk_stop_bytes: -5\n",                "a whole number of bytes, not `-5`"),
        ("disk_stop_bytes: [5]\n",               "`disk_stop_bytes` is one value, not a list"),
        ("executor_drain_seconds: 2m\n",
         "`executor_drain_seconds` is a whole number of seconds; 2m: write 120"),
        ("cluster:\n  snapshot_entries: many\n", "`snapshot_entries` is a whole number"),
        ("cluster:\n  snapshot_bytes_per_second: 10 MB # fast\n", "write 10485760"),
        ("audit: {public: maybe}\n",             "`public` is true or false, not `maybe`"),
        ("audit: {witnesses: w}\n",              "`witnesses` is a list"),
        ("outbound: {allow: 10.0.0.0/8}\n",      "`allow` is a list"),
        ("outbound:\n  allow:\n",                "`allow` is empty"),
        ("backup: {bucket: {url: 's3://b', secret_access_key: swordfish}}\n", "not a single value"),
        ("peer: {listen:}\n",                    "`listen` is empty"),
        ("peer:\n  listen: 4002\n",              "`listen` is an address with a port"),
        ("secrets: {a: {env: A}}\n",             "`hosts` is missing"),
        ("audit: {publik: true}\n",              "unknown field `publik` (did you mean `public`?)"),
        ("log:\n\tformat: text\n",               "a tab cannot indent; use spaces"),
        ("log: [\n",                             ""),
    ];
    let whole = whole.iter().map(|(text, expected)| ((*text).to_owned(), *expected));
    let more = more.iter().map(|(text, expected)| (format!("{LEAST}{text}"), *expected));
    for (text, expected) in whole.chain(more) {
        let said = Config::parse(&text).map_or_else(|what| what, |_| "ok".to_owned());
        assert!(said.contains(expected), "{text:?}: {said}");
        let of_the_reader = ["Option", "serialize", "u64", "variant", "struct", "scalar"];
        assert!(!of_the_reader.iter().any(|word| said.contains(word)), "{text:?}: {said}");
    }
}

#[test]
#[rustfmt::skip]
fn other_machines_are_served_only_when_asked() {
    let cases = [
        // address, plaintext, open registration, refused with
        ("127.0.0.1:4000", false, true,  None),
        ("[::1]:4000",     false, true,  None),
        ("0.0.0.0:4000",   false, false, Some("plain text")),
        ("10.0.0.1:4000",  false, false, Some("plain text")),
        ("10.0.0.1:4000",  true,  false, None),
        ("10.0.0.1:4000",  true,  true,  Some("registration.open")),
    ];
    for (address, plaintext, open, refused) in cases {
        let text = format!(
            "node: {{id: 1}}\ndata_dir: d\n\
             http: {{listen: \"{address}\", plaintext: {plaintext}}}\n\
             registration: {{open: {open}}}\n"
        );
        match (Config::parse(&text), refused) {
            (Ok(_), None) => {}
            (Err(what), Some(word)) => assert!(what.contains(word), "{what}"),
            (other, _) => panic!("{address} {plaintext} {open}: {other:?}"),
        }
    }
}

#[test]
fn node_ids_fit_into_ids() {
    for (id, good) in [(0, false), (1, true), (NODE_ID_MAX, true), (NODE_ID_MAX + 1, false)] {
        let text = LEAST.replace("id: 1", &format!("id: {id}"));
        assert_eq!(Config::parse(&text).is_ok(), good, "{id}");
    }
}

#[test]
fn paths_are_relative_to_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("node.yaml");
    std::fs::write(&file, format!("{LEAST}admin_key_file: k/admin.key\n")).unwrap();
    let config = Config::load(&file).unwrap();
    assert_eq!(config.data_dir, dir.path().join("d"));
    assert_eq!(config.data_key_file, dir.path().join("data.key"));
    assert_eq!(config.admin_key_file, Some(dir.path().join("k/admin.key")));
}

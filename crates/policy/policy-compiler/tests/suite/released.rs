//! Documents of the first release's manual: they compile as long as the project lives.

use std::path::Path;

use policy_compiler::{SourceFile, compile};

/// The documents of one kind, by name.
fn released(kind: &str) -> Vec<(String, Vec<u8>)> {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/fixtures/released");
    let read = |entry: std::io::Result<std::fs::DirEntry>| {
        let path = entry.unwrap().path();
        (path.display().to_string(), std::fs::read(&path).unwrap())
    };
    std::fs::read_dir(Path::new(root).join(kind)).unwrap().map(read).collect()
}

#[test]
fn documents_of_the_first_release_are_read() {
    let mut counts = Vec::new();
    for kind in ["policies", "destinations", "channels", "sinks"] {
        let all = released(kind);
        counts.push(all.len());
        for (path, bytes) in all {
            let problems = match kind {
                "policies" => compile(&[SourceFile { name: "crm.yaml".into(), bytes }]).err(),
                "destinations" => documents::destination("crm.contacts", &bytes).err(),
                "channels" => documents::channel("ops", &bytes).err(),
                _ => documents::sink("siem", &bytes).err(),
            };
            assert!(problems.is_none(), "{path}: {problems:?}");
        }
    }
    assert_eq!(counts, [17, 4, 2, 1]);
}

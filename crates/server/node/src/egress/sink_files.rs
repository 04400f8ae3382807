//! Files of this node that sinks write the audit log to.
//!
//! Invariant: a replicated document never sets a path on a node; it can only name a file that is
//! listed here, and each sink has a file of its own.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::json;

/// Their paths, by the names of a namespace and of a sink.
pub(crate) type SinkFiles = BTreeMap<(String, String), PathBuf>;

/// This node's settings for sinks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Sinks {
    /// The output path for each sink of kind `file`, as `{SINK: path}`. For a sink outside the
    /// namespace `default`, use `NAMESPACE/SINK` as the key.
    files: BTreeMap<String, PathBuf>,
}

impl Sinks {
    /// The files, relative to `base`.
    ///
    /// # Errors
    /// A sink that is listed twice, and a file of two sinks.
    pub(crate) fn files(&self, base: &Path) -> Result<SinkFiles, String> {
        let mut files = SinkFiles::new();
        for (name, path) in &self.files {
            let (namespace, sink) = name.split_once('/').unwrap_or(("default", name));
            let path = base.join(path);
            if files.values().any(|other| *other == path) {
                let path = path.display();
                return Err(format!("sinks.files.{name}: {path} is the file of another sink"));
            }
            if files.insert((namespace.to_owned(), sink.to_owned()), path).is_some() {
                return Err(format!("sinks.files.{name}: this sink is listed twice"));
            }
        }
        Ok(files)
    }

    /// As the configuration writes it; empty without files.
    pub fn to_yaml(&self) -> String {
        if self.files.is_empty() {
            return String::new();
        }
        let files = self.files.iter().map(|(name, path)| (name.clone(), path.to_string_lossy()));
        // JSON is YAML.
        format!("sinks: {}\n", json!({ "files": files.collect::<BTreeMap<_, _>>() }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sink_has_a_file_of_its_own() {
        let read = |yaml: &str| {
            let sinks: Sinks = serde_yaml::from_str(yaml).unwrap();
            let again = sinks.to_yaml();
            let again = again.strip_prefix("sinks: ").unwrap_or("{}");
            assert_eq!(serde_yaml::from_str::<Sinks>(again).unwrap(), sinks);
            sinks.files(Path::new("/etc/qgate"))
        };
        let files = read("files: {audit: /var/log/a, blue/audit: b}").unwrap();
        let shown = |((namespace, sink), path): (&(String, String), &PathBuf)| {
            format!("{namespace} {sink} {}", path.display())
        };
        let found: Vec<String> = files.iter().map(shown).collect();
        assert_eq!(found, ["blue audit /etc/qgate/b", "default audit /var/log/a"]);
        for (yaml, fault) in [
            ("files: {a: x, b: x}", "the file of another sink"),
            ("files: {a: x, default/a: y}", "listed twice"),
        ] {
            assert!(read(yaml).unwrap_err().contains(fault), "{yaml}");
        }
    }
}

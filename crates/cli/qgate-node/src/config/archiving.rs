//! The section `archive` of a node's configuration.

use std::path::Path;
use std::time::Duration;

use node::Egress;
use qgate_terminal::failure::Failure;
use serde::Deserialize;
use serde_json::json;

use crate::config::backup::Backup;
use crate::config::object_storage::BucketSettings;

/// The archive.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Archive {
    /// Where the archive is stored. It must not overlap `backup.bucket`.
    bucket: BucketSettings,
    /// The age in seconds at which finished intents and their audit entries move to the archive.
    #[serde(default = "default_after_seconds")]
    #[schemars(range(min = 1))]
    after_seconds: u64,
    /// Whether to also write the audit entries of all namespaces as unencrypted JSON lines, without
    /// erasable text.
    #[serde(default)]
    readable: bool,
    /// How many seconds a replaced object is kept for restores from manual backups. The default is
    /// `backup.retention_seconds`. Without either, replaced objects are never deleted.
    #[schemars(range(min = 1))]
    keep_replaced_seconds: Option<u64>,
}

fn default_after_seconds() -> u64 {
    90 * 24 * 60 * 60
}

impl Archive {
    /// A readable archive in a directory, for `qgate dev`. `None` if the path is relative.
    #[must_use]
    pub fn in_directory(path: &Path, after_seconds: Option<u64>) -> Option<Self> {
        Some(Self {
            bucket: BucketSettings::directory(path)?,
            after_seconds: after_seconds.unwrap_or_else(default_after_seconds),
            readable: true,
            keep_replaced_seconds: None,
        })
    }

    /// Checks the section without making a request. Files are relative to `base`.
    pub(crate) fn settings(
        &self,
        backup: Option<&Backup>,
        egress: &Egress,
        base: &Path,
    ) -> Result<archive::Settings, Failure> {
        let invalid = |what: String| Failure::usage(what).next("see docs/reference/storage.md");
        self.check(backup).map_err(|what| invalid(what.to_owned()))?;
        let bucket = self.bucket.open(egress, base, bucket::Retries::Brief);
        let bucket = bucket.map_err(|why| invalid(format!("archive.bucket: {why}")))?;
        Ok(archive::Settings {
            keep_replaced: self.kept_seconds(backup).map(Duration::from_secs),
            readable: self.readable,
            ..archive::Settings::new(bucket, Duration::from_secs(self.after_seconds))
        })
    }

    /// The keys that [`Self::in_directory`] sets.
    pub(super) fn to_yaml(&self) -> String {
        let section = json!({
            "bucket": { "url": self.bucket.url },
            "after_seconds": self.after_seconds,
            "readable": self.readable,
        });
        format!("archive: {section}\n")
    }

    fn check(&self, backup: Option<&Backup>) -> Result<(), &'static str> {
        if self.after_seconds == 0 {
            return Err("archive.after_seconds must be at least 1");
        }
        if self.keep_replaced_seconds == Some(0) {
            return Err("archive.keep_replaced_seconds must be at least 1");
        }
        if backup.is_some_and(|backup| backup.bucket.overlaps(&self.bucket)) {
            return Err("archive.bucket overlaps backup.bucket; give each a prefix of its own");
        }
        Ok(())
    }

    fn kept_seconds(&self, backup: Option<&Backup>) -> Option<u64> {
        self.keep_replaced_seconds.or(backup.map(|backup| backup.retention_seconds))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn archive_must_not_overlap_the_backup() {
        let backup: Backup = serde_yaml::from_str("bucket: {url: 's3://b/gate'}").unwrap();
        let cases = [
            ("s3://b/gate/",         false),
            ("s3://b/gate/archive",  false),
            ("s3://b",               false),
            ("s3://b/gate-archive",  true),
            ("s3://other/gate",      true),
            ("file:///gate",         true),
        ];
        for (url, is_valid) in cases {
            let text = format!("bucket: {{url: '{url}'}}");
            let section: Archive = serde_yaml::from_str(&text).unwrap();
            assert_eq!(section.check(Some(&backup)).is_ok(), is_valid, "{url}");
        }
    }

    #[test]
    fn replaced_archive_objects_are_kept_unless_a_period_is_known() {
        let backup: Backup = serde_yaml::from_str("bucket: {url: 'file:///b'}").unwrap();
        let section = Archive::in_directory(Path::new("/a"), None).unwrap();
        assert_eq!(section.kept_seconds(None), None);
        assert_eq!(section.kept_seconds(Some(&backup)), Some(backup.retention_seconds));
    }
}

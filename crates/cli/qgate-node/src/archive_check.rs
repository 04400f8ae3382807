//! Checks that the archive has the objects that a backup or a restored state refers to.

use std::sync::Arc;

use bucket::Bucket;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Output, note};

use crate::config::Config;
use crate::config::egress::outward;
use crate::replication::archive_settings;

const OBJECTS_PER_REPORT: usize = 256;
const LISTED_MAX: usize = 50;

const REMEDY: &str = "check that archive.bucket is the one that the nodes used, or recover the \
                      objects from its versions or its replica";

/// Downloads all objects and compares their hashes.
pub(crate) async fn verify_all(
    config: &Config,
    names: &[String],
    output: Output,
) -> Result<(), Failure> {
    if names.is_empty() {
        return Ok(());
    }
    let bucket = open(config)?;
    let (mut done, mut damaged) = (0, Vec::new());
    for part in names.chunks(OBJECTS_PER_REPORT) {
        let found = archive::find_damaged(bucket.as_ref(), part).await;
        damaged.extend(found.map_err(|error| Failure::refused(error.to_string()))?);
        done += part.len();
        output.remark(&format!("checking the archive's objects: {done} of {}", names.len()));
    }
    if damaged.is_empty() {
        return Ok(());
    }
    list(&damaged);
    let count = damaged.len();
    let what =
        format!("missing or changed: {count} of the {done} archive objects that the backup needs");
    Err(Failure::refused(what).next(format!(
        "{REMEDY}. If the oldest base backup expired during the check, run it again"
    )))
}

/// Prints a warning unless the configured archive has all of these objects.
pub(crate) async fn warn_unless_present(config: &Config, names: &[String]) {
    if names.is_empty() {
        return;
    }
    let missing = match open(config) {
        Ok(bucket) => {
            archive::find_missing(bucket.as_ref(), names).await.map_err(|error| error.to_string())
        }
        Err(failure) => Err(failure.what),
    };
    match missing {
        Ok(missing) if missing.is_empty() => {}
        Ok(missing) => {
            note(&format!("warning: the new cluster lacks these objects of its archive; {REMEDY}"));
            list(&missing);
        }
        Err(why) => {
            note(&format!("warning: the new cluster cannot read its archived intents yet: {why}"));
        }
    }
}

fn list(lines: &[String]) {
    for line in lines.iter().take(LISTED_MAX) {
        note(&format!("  {line}"));
    }
    if lines.len() > LISTED_MAX {
        note(&format!("  and {} more", lines.len() - LISTED_MAX));
    }
}

fn open(config: &Config) -> Result<Arc<dyn Bucket>, Failure> {
    match archive_settings(config, &outward(config)?)? {
        Some(settings) => Ok(settings.bucket),
        None => Err(Failure::usage("the cluster has an archive, but `archive` is not configured")
            .next("copy that section from the nodes' configuration, or use --skip-archive")),
    }
}

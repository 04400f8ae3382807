//! Checks that the archive has the objects that a restored state refers to.

use std::sync::Arc;
use std::time::Duration;

use bucket::Bucket;
use ledger::archive::ObjectRef;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Output, note};
use replica::ArchiveObjects;

use crate::config::Config;
use crate::replication::archive_settings;
use crate::serve::outward;

/// A restored cluster can serve without its archive, so the restore waits only this long for it.
const SPOT_CHECK_WITHIN: Duration = Duration::from_secs(15);

/// Downloads all objects and compares their hashes. Returns their number.
pub(crate) async fn verify_all(
    config: &Config,
    mut objects: ArchiveObjects,
    output: Output,
) -> Result<usize, Failure> {
    let mut bucket: Option<Arc<dyn Bucket>> = None;
    let mut done = 0;
    while let Some(page) =
        objects.next_page().map_err(|error| Failure::refused(error.to_string()))?
    {
        if !page.is_empty() {
            let opened = bucket.take().map_or_else(|| open(config), Ok)?;
            verify(bucket.insert(opened), &page).await?;
            done += page.len();
            output.remark(&format!("checking the archive's objects: {done}"));
        }
    }
    Ok(done)
}

/// Prints a warning unless the configured archive has this object.
pub(crate) async fn warn_unless_present(config: &Config, object: &ObjectRef) {
    let check = async { verify(&open(config)?, std::slice::from_ref(object)).await };
    let why = match tokio::time::timeout(SPOT_CHECK_WITHIN, check).await {
        Ok(Ok(())) => return,
        Ok(Err(failure)) => failure.what,
        Err(_) => "the archive's bucket does not answer".to_owned(),
    };
    note(&format!("warning: the new cluster cannot read its archived intents yet: {why}"));
}

async fn verify(bucket: &Arc<dyn Bucket>, objects: &[ObjectRef]) -> Result<(), Failure> {
    let verified = archive::verify(bucket.as_ref(), objects).await;
    verified.map_err(|error| Failure::refused(error.to_string()))
}

fn open(config: &Config) -> Result<Arc<dyn Bucket>, Failure> {
    match archive_settings(config, &outward(config)?)? {
        Some(settings) => Ok(settings.bucket),
        None => Err(Failure::usage("the cluster has an archive, but `archive` is not configured")
            .next("copy that section from the nodes' configuration, or use --skip-archive")),
    }
}

//! Applies the folder of `qgate dev --folder`.
//!
//! The people that its groups name rarely exist in a development cluster, so the development
//! reviewers stand in for them.

use client::Client;
use qgate_commands::{ApplyOptions, Folder, apply_folder};
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Format, Output, note};

use crate::dev::keys::REVIEWERS;
use crate::dev::state::DevDir;

/// Brings the cluster to the folder's state, which includes deleting what has no file any more.
///
/// # Errors
/// A folder with problems, and errors of the gate.
pub(crate) async fn apply(dir: &DevDir, admin: &Client, folder: &Folder) -> Result<(), Failure> {
    let policies = folder.policies.as_ref();
    let compiled = policies.and_then(|sources| sources.compile().ok());
    let options = ApplyOptions {
        dry_run: false,
        prune: true,
        allow_forgetting: true,
        allow_missing_members: true,
        stand_ins: REVIEWERS.map(str::to_owned).to_vec(),
    };
    apply_folder(admin, folder, &options, Output::new(Format::Table)).await?;
    if folder.reaches_other_systems() {
        note(
            "warning: this gate makes real writes and sends real messages to the systems that the \
             folder names; make sure that they are not those of production",
        );
    }
    if let Some((sources, compiled)) = policies.zip(compiled) {
        dir.record_applied(sources, &compiled);
    }
    Ok(())
}

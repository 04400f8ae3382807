//! Applies edits of the policy directory or the folder while `qgate dev` runs.
//!
//! Promise: each save is either applied or refused with a reason, and a refused one leaves the
//! earlier policies in force.

use std::convert::Infallible;
use std::time::{Duration, SystemTime};

use client::Client;
use qgate_commands::{Folder, Sources};
use qgate_terminal::failure::{Exit, Failure};
use qgate_terminal::output::note;

use crate::dev::folder;
use crate::dev::policies::{Checked, describe};
use crate::dev::state::DevDir;

/// Polling also works on network and container mounts, which send no file events.
const READ_EVERY: Duration = Duration::from_millis(500);

/// The files of `--policies` or `--folder`.
#[derive(Clone)]
pub(crate) enum Watched {
    Policies(Sources),
    Folder(Folder),
}

/// What one read of the directory found.
#[derive(Clone)]
struct Content {
    sources: Result<Watched, Failure>,
    /// Saving a file unchanged counts too: the reason for a refusal may have been in the gate.
    saved_at: Vec<Option<SystemTime>>,
}

/// Applies every change from the files of the start. Without any, it only waits.
pub(crate) async fn apply_each(
    dir: &DevDir,
    admin: &Client,
    at_start: Option<Watched>,
) -> Infallible {
    let Some(at_start) = at_start else { return std::future::pending().await };
    let mut handled = Content::new(Ok(at_start.clone()));
    let mut previous = handled.clone();
    loop {
        tokio::time::sleep(READ_EVERY).await;
        let content = Content::new(at_start.read_again());
        // An editor may have written only a part, so two reads in a row must agree.
        if content == previous && content != handled {
            match apply(dir, admin, content.clone()).await {
                Ok(in_force) => note(&in_force),
                Err(failure) if matches!(failure.exit, Exit::Unreachable | Exit::NoQuorum) => {
                    note(&format!("{}; trying again to apply the edited policies", failure.what));
                    continue;
                }
                Err(failure) => {
                    note(&failure.to_string());
                    note("The earlier policies stay in force; save a policy file to try again");
                }
            }
            handled = content.clone();
        }
        previous = content;
    }
}

async fn apply(dir: &DevDir, admin: &Client, content: Content) -> Result<String, Failure> {
    match content.sources? {
        Watched::Folder(files) => folder::apply(dir, admin, &files).await?,
        Watched::Policies(sources) => {
            let policies = Checked::new(sources)?;
            let replaces_others = dir.has_other_policies(admin, &policies).await?;
            dir.apply(admin, &policies).await?;
            if replaces_others {
                note("This edit replaces policies that were not applied by `qgate dev`");
            }
        }
    }
    let active = admin.get(&["v1", "policies"]).await.and_then(|answer| answer.read());
    Ok(active.map_or_else(|_| "The edited policies are in force".into(), |list| describe(&list)))
}

impl Watched {
    fn read_again(&self) -> Result<Self, Failure> {
        match self {
            Self::Policies(sources) => {
                Sources::of_directory(&sources.directory).map(Self::Policies)
            }
            Self::Folder(files) => Folder::read(&files.directory).map(Self::Folder),
        }
    }

    fn saved_at(&self) -> Vec<Option<SystemTime>> {
        match self {
            Self::Policies(sources) => sources.saved_at(),
            Self::Folder(files) => files.saved_at(),
        }
    }

    fn has_same_files(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Policies(own), Self::Policies(others)) => own.has_same_policies(others),
            (Self::Folder(own), Self::Folder(others)) => own.has_same_files(others),
            _ => false,
        }
    }
}

impl Content {
    fn new(sources: Result<Watched, Failure>) -> Self {
        Self { saved_at: sources.as_ref().map(Watched::saved_at).unwrap_or_default(), sources }
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        match (&self.sources, &other.sources) {
            (Ok(own), Ok(others)) => own.has_same_files(others) && self.saved_at == other.saved_at,
            (Err(own), Err(others)) => own == others,
            _ => false,
        }
    }
}

//! Applies edits of the policy directory while `qgate dev` runs.
//!
//! Promise: each edit is either applied or refused with a reason, and a refused edit leaves the
//! earlier policies in force.

use std::convert::Infallible;
use std::time::Duration;

use client::Client;
use qgate_commands::Sources;
use qgate_terminal::failure::{Exit, Failure};
use qgate_terminal::output::note;

use crate::dev::policies::Checked;
use crate::dev::state::DevDir;

/// Polling also works on network and container mounts, which send no file events.
const READ_EVERY: Duration = Duration::from_millis(500);

/// What a read of the directory found.
type Content = Result<Sources, Failure>;

/// Applies every change from the policies of the start. Without any, it only waits.
pub(crate) async fn apply_each(
    dir: &DevDir,
    admin: &Client,
    at_start: Option<Sources>,
) -> Infallible {
    let Some(at_start) = at_start else { return std::future::pending().await };
    let directory = at_start.directory.clone();
    let mut handled: Content = Ok(at_start);
    let mut previous = handled.clone();
    loop {
        tokio::time::sleep(READ_EVERY).await;
        let content = Sources::of_directory(&directory);
        // An editor may have written only a part, so two reads in a row must agree.
        if is_same(&content, &previous) && !is_same(&content, &handled) {
            match apply(dir, admin, content.clone()).await {
                Ok(in_force) => note(&in_force),
                Err(failure) if matches!(failure.exit, Exit::Unreachable | Exit::NoQuorum) => {
                    note(&format!("{}; trying again to apply the edited policies", failure.what));
                    continue;
                }
                Err(failure) => {
                    note(&failure.to_string());
                    note("The edit was not applied; the earlier policies stay in force");
                }
            }
            handled = content.clone();
        }
        previous = content;
    }
}

async fn apply(dir: &DevDir, admin: &Client, content: Content) -> Result<String, Failure> {
    dir.apply(admin, &Checked::new(content?)?).await?;
    dir.policies_in_force(admin).await
}

fn is_same(one: &Content, other: &Content) -> bool {
    match (one, other) {
        (Ok(one), Ok(other)) => one.has_same_policies(other),
        (Err(one), Err(other)) => one == other,
        _ => false,
    }
}

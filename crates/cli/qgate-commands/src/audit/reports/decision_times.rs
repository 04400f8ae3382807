//! The report `decision-times`: how long reviewers took, from the submit to their decision.

use std::collections::BTreeMap;

use client::Client;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::Output;
use qgate_terminal::sheet::Sheet;

use crate::audit::entries::time;
use crate::audit::reports::Scope;

const REJECTED: &str = "rejected";

const COLUMNS: [&str; 7] =
    ["month", "resource", "approved", "rejected", "median_seconds", "p90_seconds", "max_seconds"];

/// The decisions of one month on one resource.
#[derive(Default)]
struct Decisions {
    rejected: u64,
    seconds: Vec<u64>,
}

pub(super) async fn run(client: &Client, output: Output, scope: &Scope) -> Result<(), Failure> {
    let zone = scope.period.zone();
    let mut groups: BTreeMap<(String, Option<String>), Decisions> = BTreeMap::new();
    let pages = scope.pages(client, &scope.period.resolve()?, &["approved", REJECTED]).await?;
    let counted = pages.for_each(|entry| {
        // Without an actor, policy has allowed the intent after its preview.
        let (Some(_), Some(submitted_at)) = (&entry.actor_id, &entry.submitted_at) else {
            return Ok(());
        };
        let decided_at = time(&entry.created_at)?;
        let waited = decided_at.duration_since(time(submitted_at)?);
        let month = zone.to_datetime(decided_at).strftime("%Y-%m").to_string();
        let group = groups.entry((month, entry.resource)).or_default();
        group.rejected += u64::from(entry.event_type == REJECTED);
        group.seconds.push(waited.as_secs().unsigned_abs());
        Ok(())
    });
    counted.await?;
    let mut sheet = Sheet::new(output, &zone, COLUMNS);
    for ((month, resource), Decisions { rejected, mut seconds }) in groups {
        seconds.sort_unstable();
        // The nearest rank, which is always one of the measured times.
        let percentile = |percent: usize| seconds[(seconds.len() * percent).div_ceil(100) - 1];
        sheet.push([
            month.into(),
            resource.into(),
            (seconds.len() as u64 - rejected).into(),
            rejected.into(),
            percentile(50).into(),
            percentile(90).into(),
            percentile(100).into(),
        ])?;
    }
    sheet.finish()
}

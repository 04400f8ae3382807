//! The report `conflicts`: votes by people who changed policy that day, or had revised the intent.
//!
//! Few votes are of that kind, so it searches for the votes of those people and days, and on those
//! intents. Invariant: every vote that is found is tested again, so a wider search changes no row.

use std::collections::{BTreeMap, HashMap, HashSet};

use client::{Client, Request};
use futures::{StreamExt as _, stream};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::Output;
use qgate_terminal::sheet::Sheet;

use crate::audit::entries::{self, Pages, time};
use crate::audit::period::{Period, start_of_day};
use crate::audit::reports::Scope;
use crate::audit::reports::approvals::{CONFIRMATION, VOTE, columns, row};

const STANDING_VOTE: &str = "standing_approval_approved";
/// With more searches than this, one search for all votes is faster.
const SEARCHES_MAX: usize = 1_000;
const SEARCHES_AT_A_TIME: usize = 4;

/// Who changed what, by their ids.
struct Changes {
    zone: TimeZone,
    policies: HashSet<(String, Date)>,
    /// The leaf of each person's first revision of an intent.
    revisions: HashMap<(String, String), u64>,
}

pub(super) async fn run(client: &Client, output: Output, scope: &Scope) -> Result<(), Failure> {
    let (period, zone) = (scope.period.resolve()?, scope.period.zone());
    let kinds = [VOTE, STANDING_VOTE, CONFIRMATION];
    let votes = entries::search(&Period::default()).query("kind", kinds.join(","));
    let votes = scope.intents.add(client, votes).await?;
    let changes = &Changes::read(client, zone.clone()).await?;
    let searches = changes.searches(&votes, &period)?.into_iter();
    let mut results = stream::iter(searches.map(|search| changes.conflicts_in(client, search)))
        .buffer_unordered(SEARCHES_AT_A_TIME);
    let mut found = BTreeMap::new();
    while let Some(conflicts) = results.next().await {
        found.extend(conflicts?.into_iter().map(|conflict| (conflict.0.sequence, conflict)));
    }
    let mut sheet = Sheet::new(output, &zone, columns("conflict"));
    for (vote, conflict) in found.into_values() {
        sheet.push(row(vote, None, conflict.into())?)?;
    }
    sheet.finish()
}

impl Changes {
    /// Reads all of them, because one may lie outside the period: earlier or later on the same day,
    /// or before the vote.
    async fn read(client: &Client, zone: TimeZone) -> Result<Self, Failure> {
        let mut all = Self { zone, policies: HashSet::new(), revisions: HashMap::new() };
        let search =
            entries::search(&Period::default()).query("kind", "policies_applied,intent_revised");
        let read = Pages::new(client, search).for_each(|entry| {
            let day = all.day_of(&entry)?;
            let Some(actor) = entry.actor_id else { return Ok(()) };
            match entry.intent_id {
                Some(intent) => _ = all.revisions.entry((actor, intent)).or_insert(entry.sequence),
                None => _ = all.policies.insert((actor, day)),
            }
            Ok(())
        });
        read.await?;
        Ok(all)
    }

    /// Narrows a search for votes to searches that together find every conflict in a period.
    fn searches(&self, votes: &Request, period: &Period) -> Result<Vec<Request>, Failure> {
        let during = |period: &Period| entries::during(votes.clone(), period);
        let mut searches = Vec::new();
        for (actor, day) in &self.policies {
            let next = day.tomorrow().unwrap_or(*day);
            let day =
                period.within(start_of_day(*day, &self.zone)?, start_of_day(next, &self.zone)?);
            searches.extend(day.map(|day| during(&day).query("actor", actor)));
        }
        if searches.len() + self.revisions.len() > SEARCHES_MAX {
            return Ok(vec![during(period)]);
        }
        let intents: HashSet<_> = self.revisions.keys().map(|(_, intent)| intent).collect();
        searches.extend(intents.into_iter().map(|intent| during(period).query("intent", intent)));
        Ok(searches)
    }

    async fn conflicts_in(
        &self,
        client: &Client,
        search: Request,
    ) -> Result<Vec<(api::AuditEntry, &'static str)>, Failure> {
        let mut found = Vec::new();
        let read = Pages::new(client, search).for_each(|vote| {
            found.extend(self.conflict(&vote)?.map(|conflict| (vote, conflict)));
            Ok(())
        });
        read.await?;
        Ok(found)
    }

    fn conflict(&self, vote: &api::AuditEntry) -> Result<Option<&'static str>, Failure> {
        let Some(actor) = &vote.actor_id else { return Ok(None) };
        let own = vote.intent_id.clone().map(|intent| (actor.clone(), intent));
        let revised_at = own.and_then(|own| self.revisions.get(&own));
        let has_revised = revised_at.is_some_and(|leaf| *leaf < vote.sequence);
        let has_changed = self.policies.contains(&(actor.clone(), self.day_of(vote)?));
        Ok(match (has_changed, has_revised) {
            (true, true) => Some("changed policy that day, and revised the intent"),
            (true, false) => Some("changed policy that day"),
            (false, true) => Some("revised the intent"),
            (false, false) => None,
        })
    }

    fn day_of(&self, entry: &api::AuditEntry) -> Result<Date, Failure> {
        Ok(self.zone.to_datetime(time(&entry.created_at)?).date())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_outside_the_period_are_skipped_and_many_searches_become_one() {
        let count = |revisions: usize, since: &str| {
            let days = [1, 2, 3].map(|day| ("agt_1".to_owned(), Date::constant(2026, 11, day)));
            let revised = (0..revisions).map(|at| (("agt_1".into(), format!("int_{at}")), 0));
            let changes = Changes {
                zone: TimeZone::UTC,
                policies: days.into(),
                revisions: revised.collect(),
            };
            let period = Period { since: Some(since.into()), until: None };
            changes
                .searches(&entries::search(&Period::default()), &period)
                .ok()
                .map(|all| all.len())
        };
        assert_eq!(count(2, "2026-11-01"), Some(5));
        assert_eq!(count(2, "2026-11-02T23:59Z"), Some(4));
        assert_eq!(count(0, "2026-11-04"), Some(0));
        assert_eq!(count(SEARCHES_MAX, "2026-11-01"), Some(1));
    }
}

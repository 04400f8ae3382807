//! The reports `approvals`, `standing` and `conflicts`, which list who approved what.

use std::collections::{HashMap, HashSet};

use client::Client;
use serde::Deserialize;

use crate::commands::audit::entries::{self, Pages, members, name, time};
use crate::commands::audit::period::Period;
use crate::commands::audit::reports::{Scope, require_joined};
use crate::terminal::failure::Failure;
use crate::terminal::output::Output;
use crate::terminal::sheet::{Cell, Sheet};

const VOTE: &str = "approval_vote_recorded";
const STANDING_VOTE: &str = "standing_approval_approved";
const STANDING_APPLIED: &str = "standing_approval_applied";
/// Directly precedes a decision that was made on behalf of someone else.
const DELEGATION_USED: &str = "delegation_used";

/// The members of a vote, or of the use of a standing approval.
#[derive(Deserialize)]
struct ApprovalDetails {
    channel: Option<String>,
    standing_approval_id: Option<String>,
}

#[derive(Deserialize)]
struct DelegationDetails {
    on_behalf_of: String,
}

pub(super) async fn approvals(
    client: &Client,
    output: Output,
    scope: &Scope,
) -> Result<(), Failure> {
    list(client, output, scope, &[VOTE, STANDING_APPLIED, DELEGATION_USED]).await?;
    output.remark("to see an approved payload: qgate intent show INTENT --revision REVISION");
    Ok(())
}

pub(super) async fn standing(
    client: &Client,
    output: Output,
    scope: &Scope,
) -> Result<(), Failure> {
    list(client, output, scope, &[STANDING_APPLIED]).await
}

pub(super) async fn conflicts(
    client: &Client,
    output: Output,
    scope: &Scope,
) -> Result<(), Failure> {
    let (period, zone) = (scope.period.resolve()?, scope.period.zone());
    let day =
        |entry: &api::AuditEntry| time(&entry.created_at).map(|at| zone.to_datetime(at).date());
    // Both may lie outside the period: earlier or later on the same day, or before the vote.
    let mut changed_policy = HashSet::new();
    let mut revised = HashMap::new();
    let changes =
        entries::search(&Period::default()).query("kind", "policies_applied,intent_revised");
    let changes = Pages::new(client, changes).for_each(|entry| {
        match entry.intent_id.clone() {
            Some(intent) => _ = revised.entry((entry.actor_id, intent)).or_insert(entry.sequence),
            None => _ = changed_policy.insert((day(&entry)?, entry.actor_id)),
        }
        Ok(())
    });
    changes.await?;
    let mut sheet = Sheet::new(output, &zone, columns("conflict"));
    let votes = scope.pages(client, &period, &[VOTE, STANDING_VOTE]).await?.for_each(|entry| {
        let own = entry.intent_id.clone().map(|intent| (entry.actor_id.clone(), intent));
        let has_revised =
            own.and_then(|own| revised.get(&own)).is_some_and(|at| *at < entry.sequence);
        let has_changed = changed_policy.contains(&(day(&entry)?, entry.actor_id.clone()));
        let conflict = match (has_changed, has_revised) {
            (true, true) => "changed policy that day, and revised the intent",
            (true, false) => "changed policy that day",
            (false, true) => "revised the intent",
            (false, false) => return Ok(()),
        };
        sheet.push(row(entry, None, conflict.into())?)
    });
    votes.await?;
    sheet.finish()
}

async fn list(
    client: &Client,
    output: Output,
    scope: &Scope,
    kinds: &[&str],
) -> Result<(), Failure> {
    let mut sheet = Sheet::new(output, &scope.period.zone(), columns("reason"));
    let pages = scope.pages(client, &scope.period.resolve()?, kinds).await?;
    let mut delegation = None;
    let rows = pages.for_each(|mut entry| {
        if entry.event_type == DELEGATION_USED {
            let DelegationDetails { on_behalf_of } = members(&entry.metadata)?;
            delegation = Some((entry.sequence + 1, name(&entry, &on_behalf_of).to_owned()));
            return Ok(());
        }
        let delegator = delegation.take().filter(|(vote, _)| *vote == entry.sequence);
        let reason = entry.reason.take();
        sheet.push(row(entry, delegator.map(|(_, name)| name), reason.into())?)
    });
    rows.await?;
    sheet.finish()
}

#[rustfmt::skip]
fn columns(last: &'static str) -> [&'static str; 12] {
    [
        "leaf", "time", "approver", "approver_id", "via", "intent", "revision", "agent", "agent_id",
        "resource", "records", last,
    ]
}

fn row(
    entry: api::AuditEntry,
    delegator: Option<String>,
    last: Cell,
) -> Result<[Cell; 12], Failure> {
    require_joined(&entry)?;
    let ApprovalDetails { channel, standing_approval_id } = members(&entry.metadata)?;
    let ids: Vec<&str> =
        entry.actor_id.iter().chain(&entry.approver_ids).map(String::as_str).collect();
    // For a vote through an approval link, `actor` names the link instead of the person.
    let names: Vec<&str> = ids.iter().map(|id| name(&entry, id)).collect();
    let (names, ids) = (names.join(", "), ids.join(", "));
    let via = standing_approval_id.or(channel).map(|via| match delegator {
        Some(delegator) => format!("{via}, on behalf of {delegator}"),
        None => via,
    });
    Ok([
        entry.sequence.into(),
        time(&entry.created_at)?.into(),
        names.into(),
        ids.into(),
        via.into(),
        entry.intent_id.into(),
        entry.revision.map(u64::from).into(),
        entry.agent.into(),
        entry.agent_id.into(),
        entry.resource.into(),
        entry.record_count.into(),
        last,
    ])
}

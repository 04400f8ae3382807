//! The reports `approvals` and `standing`, which list who approved what.

use client::Client;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::Output;
use qgate_terminal::sheet::{Cell, Sheet};
use serde::Deserialize;

use crate::audit::entries::{members, name, time};
use crate::audit::reports::Scope;

pub(super) const VOTE: &str = "approval_vote_recorded";
pub(super) const CONFIRMATION: &str = "confirmation_recorded";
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
    let kinds = [VOTE, STANDING_APPLIED, DELEGATION_USED, CONFIRMATION];
    list(client, output, scope, &kinds).await?;
    output.remark("to see an approved payload: qgate intent show INTENT --revision REVISION");
    output.remark("to see the values that it replaced: qgate intent diff INTENT --preview PREVIEW");
    Ok(())
}

pub(super) async fn standing(
    client: &Client,
    output: Output,
    scope: &Scope,
) -> Result<(), Failure> {
    list(client, output, scope, &[STANDING_APPLIED]).await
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
pub(super) fn columns(last: &'static str) -> [&'static str; 13] {
    [
        "leaf", "time", "approver", "approver_id", "via", "intent", "revision", "preview", "agent",
        "agent_id", "resource", "records", last,
    ]
}

pub(super) fn row(
    entry: api::AuditEntry,
    delegator: Option<String>,
    last: Cell,
) -> Result<[Cell; 13], Failure> {
    let ApprovalDetails { channel, standing_approval_id } = members(&entry.metadata)?;
    let ids: Vec<&str> =
        entry.actor_id.iter().chain(&entry.approver_ids).map(String::as_str).collect();
    // For a vote through an approval link, `actor` names the link instead of the person.
    let names: Vec<&str> = ids.iter().map(|id| name(&entry, id)).collect();
    let (names, ids) = (names.join(", "), ids.join(", "));
    let via = standing_approval_id.or(channel).map(|via| match delegator {
        Some(delegator) => format!("{via}, on behalf of {delegator}"),
        None if entry.event_type == CONFIRMATION => {
            format!("{via}, confirmed as the agent's owner")
        }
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
        entry.preview_number.map(u64::from).into(),
        entry.agent.into(),
        entry.agent_id.into(),
        entry.resource.into(),
        entry.record_count.into(),
        last,
    ])
}

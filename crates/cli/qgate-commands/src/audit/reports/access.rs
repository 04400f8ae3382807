//! The report `access`: freezes, refused sign-ins and actions, and every change to who may do what.

use std::collections::BTreeSet;

use client::Client;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::Output;
use serde::Deserialize;

use crate::audit::entries::{self, Pages, members};
use crate::audit::period::PeriodArgs;

const SIGNED_IN: &str = "signed_in";

#[rustfmt::skip]
const KINDS: [&str; 20] = [
    "frozen", "unfreeze_vote_recorded", "unfrozen",
    "agent_registered", "agent_suspended", "agent_resumed", "agent_revoked", "role_changed",
    "group_set", "group_removed", "delegation_created", "delegation_revoked",
    "key_rotated", "join_token_issued", "sign_in_refused", "action_refused", SIGNED_IN,
    "intent_opened", "receipt_disclosed", "audit_exported",
];

/// What the identity provider granted at a sign-in.
#[derive(Deserialize, PartialEq, Eq)]
struct Granted {
    role: String,
    groups: BTreeSet<String>,
}

pub(super) async fn run(client: &Client, output: Output, args: &PeriodArgs) -> Result<(), Failure> {
    let mut sheet = entries::sheet(output, &args.zone());
    let search = entries::search(&args.resolve()?).query("kind", KINDS.join(","));
    let rows = Pages::new(client, search).for_each(|entry| {
        if is_routine_sign_in(&entry)? { Ok(()) } else { sheet.push(entries::row(entry, output)?) }
    });
    rows.await?;
    sheet.finish()
}

/// Whether the provider granted the same role and groups as at the person's last sign-in.
fn is_routine_sign_in(entry: &api::AuditEntry) -> Result<bool, Failure> {
    match entry.previous.as_deref().filter(|_| entry.event_type == SIGNED_IN) {
        Some(previous) => Ok(members::<Granted>(previous)? == members(&entry.metadata)?),
        None => Ok(false),
    }
}

//! What the cluster knows about the nodes' secrets, from feature level 10 on: the encrypted tokens
//! of OAuth grants with the lease to renew them, and the destinations that wait for a secret.
//!
//! Invariants:
//!
//! - Nothing here has a secret in plain text, and nothing here enters the audit log.
//! - At most one node has the lease of a grant, and tokens are replaced only by tokens that were
//!   obtained with them. A server that rotates refresh tokens may revoke the whole grant when one
//!   is sent twice.
//! - A report of a missing secret covers only intents that were already waiting when it was made.
//!   The executor tries a secret only while an intent needs it, so a report can become outdated.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;

use types::codec::decode;
use types::limits::{OAUTH_GRANTS_MAX, OAUTH_LEASE_MS, OAUTH_TOKENS_BYTES_MAX};
use types::{Digest, LogIndex, NamespaceId, Stamp};

use crate::decide::access::credential::current;
use crate::decide::transition::Transition;
use crate::forms::secrets::{
    ChangeTokens, ReportSecrets, SecretEvent, TokenChange, TokenLease, TokenRow,
};
use crate::forms::table::{self, Table};
use crate::forms::{Event, Fault, Reply, Stop};
use crate::query::secrets::oauth_tokens;
use crate::query::state::go_on;
use crate::query::{Direction, Read};

/// Makes a change if its conditions are met.
///
/// # Errors
/// Faults only.
pub(crate) fn change(
    ledger: &impl Read,
    stamp: Stamp,
    command: &ChangeTokens,
) -> Result<Transition, Stop> {
    let mut done = Transition::reply(Reply::Done);
    let before = oauth_tokens(ledger, &command.grant)?;
    let is_new = before.is_none();
    let Some(row) = changed_row(before, stamp, command) else { return Ok(done) };
    let mut record = |event| done.events.push(Event::Secret(Box::new(event)));
    if is_new {
        let grants = grants(ledger)?;
        if grants.len() >= OAUTH_GRANTS_MAX {
            let Some(replaced) = oldest_replaced(grants, &command.secret) else {
                return Ok(Transition::reply(Reply::Done));
            };
            record(SecretEvent::TokensDropped(replaced));
        }
    }
    record(SecretEvent::TokensChanged(command.grant, row));
    Ok(done)
}

fn changed_row(before: Option<TokenRow>, stamp: Stamp, command: &ChangeTokens) -> Option<TokenRow> {
    let (version, sealed, lease) =
        before.map_or((0, Vec::new(), None), |row| (row.version, row.sealed, row.lease));
    if version != command.if_version {
        return None;
    }
    let (version, sealed, lease) = match &command.change {
        TokenChange::Lease(node) => {
            if lease.is_some_and(|lease| lease.node != *node && stamp.time < lease.until) {
                return None;
            }
            let until = stamp.time.plus_ms(OAUTH_LEASE_MS);
            (version, sealed, Some(TokenLease { node: *node, since: stamp.index, until }))
        }
        TokenChange::Release(since) if lease.is_some_and(|lease| lease.since == *since) => {
            (version, sealed, None)
        }
        TokenChange::Store(newer) if newer.len() <= OAUTH_TOKENS_BYTES_MAX => {
            (version.saturating_add(1), newer.clone(), None)
        }
        TokenChange::Release(_) | TokenChange::Store(_) => return None,
    };
    Some(TokenRow { secret: command.secret.clone(), version, sealed, lease, changed: stamp.index })
}

/// Every grant, with the index of its last change and the name of its secret.
fn grants(ledger: &impl Read) -> Result<Vec<(LogIndex, String, Digest)>, Fault> {
    let prefix = table::prefix(NamespaceId::CLUSTER, Table::OAuthTokens);
    let mut grants = Vec::new();
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |key, value| {
        let row = decode::<TokenRow>(value, "OAuth tokens");
        let grant = key.last_chunk().map(|grant| Digest(*grant));
        grants.extend(grant.map(|grant| row.map(|row| (row.changed, row.secret, grant))));
        go_on(true)
    })?;
    Ok(grants.into_iter().collect::<Result<_, _>>()?)
}

/// The oldest grant whose secret has used another grant since. The newest grant of a secret is
/// never dropped, because the nodes would then send its spent original.
fn oldest_replaced(mut grants: Vec<(LogIndex, String, Digest)>, adding: &str) -> Option<Digest> {
    grants.sort_by_key(|(changed, ..)| Reverse(*changed));
    let mut seen = BTreeSet::from([adding]);
    let mut oldest = None;
    for (_, secret, grant) in &grants {
        if !seen.insert(secret) {
            oldest = Some(*grant);
        }
    }
    oldest
}

/// Stores the executor's report.
///
/// # Errors
/// Refused for an older epoch.
pub(crate) fn report(ledger: &impl Read, command: &ReportSecrets) -> Result<Transition, Stop> {
    current(ledger, command.epoch)?;
    let destination = command.destination.clone();
    let event = match command.are_available {
        true => SecretEvent::Available(destination),
        false => SecretEvent::Unavailable(destination),
    };
    let mut done = Transition::reply(Reply::Done);
    done.events.push(Event::Secret(Box::new(event)));
    Ok(done)
}

//! Refused sign-ins: recording them within a limit, suspending people who have lost their role, and
//! erasing the names later.
//!
//! Invariant: the limit only drops records. It never keeps a person who has left from being
//! suspended.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec::Vec;

use types::codec::decode;
use types::limits::{REDACTED_SIGN_INS_MAX, REFUSED_SIGN_INS_MAX, REFUSED_SIGN_INS_WINDOW_MS};
use types::{AgentStatus, Digest, LogTime, NamespaceId, Stamp};

use crate::decide::access::principals::admin;
use crate::decide::access::suspension::end_sessions;
use crate::decide::transition::Transition;
use crate::forms::access::{
    AccessEvent, AgentRow, LeafAccess, RecentRefusals, RefusalCause, RefusedSignIn,
};
use crate::forms::people::{PeopleRefusal, SaltedReason, SuspendedBy};
use crate::forms::{Effect, Envelope, Event, Fault, Reply, Stop, table};
use crate::query::audit::trail;
use crate::query::people::grants::principal_of;
use crate::query::{Read, state};

/// Whether a refusal would change the ledger. A node proposes no other one, so that a flood of
/// refusals does not reach the replicated log either.
pub fn refusal_has_effect(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    refusal: &RefusedSignIn,
    now: LogTime,
) -> Result<bool, Fault> {
    Ok(!record(ledger, namespace, refusal, now)?.events.is_empty())
}

/// Records a refusal if there is room for it, and suspends a person whom it shows to have left.
pub(crate) fn record(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    refusal: &RefusedSignIn,
    now: LogTime,
) -> Result<Transition, Fault> {
    let mut done = Transition::reply(Reply::Done);
    let known = principal_of(ledger, namespace, &refusal.identity)?;
    let id = known.as_ref().map(|row| row.id);
    let leaver = known.filter(|row| has_no_role(row, refusal));
    let leaves_now = leaver.as_ref().is_some_and(|row| row.status == AgentStatus::Active);
    let mut recent = recent(ledger, namespace, now)?;
    let digest = digest(refusal, recent.since);
    if recent.seen.len() < REFUSED_SIGN_INS_MAX && !recent.seen.contains(&digest) {
        recent.seen.push(digest);
    } else if !leaves_now {
        return Ok(done);
    }
    done.events.push(AccessEvent::Refused(Box::new(refusal.clone()), id, recent).into());
    let Some(mut row) = leaver else { return Ok(done) };
    if let Some(identity) = &mut row.identity {
        identity.groups = Vec::new();
        identity.issued_at = identity.issued_at.max(refusal.identity.issued_at);
    }
    if leaves_now {
        for mut holder in key_holders(ledger, namespace, refusal, &row)? {
            done.events.push(suspend(&mut holder));
            done.events.push(AccessEvent::Updated(Box::new(holder), Vec::new()).into());
        }
        done.events.push(suspend(&mut row));
    }
    let ended = end_sessions(ledger, &row, now)?;
    done.events.push(AccessEvent::Updated(Box::new(row), ended).into());
    done.effects.push(Effect::PrincipalsChanged);
    Ok(done)
}

fn suspend(row: &mut AgentRow) -> Event {
    (row.status, row.suspended_by) = (AgentStatus::Suspended, Some(SuspendedBy::Provider));
    row.changes = row.changes.saturating_add(1);
    AccessEvent::FollowedProvider(row.id, row.status).into()
}

/// The principals with API keys that leave with a person. An admin stays if no other one would.
fn key_holders(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    refusal: &RefusedSignIn,
    leaver: &AgentRow,
) -> Result<Vec<AgentRow>, Fault> {
    let Some(ids) = &refusal.key_holders else { return Ok(Vec::new()) };
    let mut admins =
        state::active_admins(ledger, namespace)?.saturating_sub(leaver.is_active_admin().into());
    let mut rows = Vec::new();
    for id in ids.iter().collect::<BTreeSet<_>>() {
        let Some(row) = state::agent(ledger, namespace, *id)? else { continue };
        let is_needed = row.is_active_admin() && admins <= 1;
        if row.status == AgentStatus::Active && row.identity.is_none() && !is_needed {
            admins -= u64::from(row.is_active_admin());
            rows.push(row);
        }
    }
    Ok(rows)
}

/// Whether the provider's newest word on a person is that they have no role. A program may have
/// tokens with different scopes at the same time, so one without a role proves nothing.
fn has_no_role(row: &AgentRow, refusal: &RefusedSignIn) -> bool {
    let newest = row.identity.as_ref().and_then(|known| known.issued_at);
    let is_older = refusal.identity.issued_at.zip(newest).is_some_and(|(new, old)| new < old);
    refusal.cause == RefusalCause::NoRole && !row.role.is_for_programs() && !is_older
}

/// The current window, or a new one.
fn recent(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    now: LogTime,
) -> Result<RecentRefusals, Fault> {
    let key = table::recent_refusals(namespace);
    let stored = state::row(ledger, &key, |bytes| decode::<RecentRefusals>(bytes, "refusals"))?;
    let current = stored.filter(|row| now < row.since.plus_ms(REFUSED_SIGN_INS_WINDOW_MS));
    Ok(current.unwrap_or(RecentRefusals { since: now, seen: Vec::new() }))
}

fn digest(RefusedSignIn { identity, cause, .. }: &RefusedSignIn, since: LogTime) -> Digest {
    let (issuer, subject) = (identity.issuer.as_bytes(), identity.subject.as_bytes());
    Digest::of_parts(&[&since.0.to_be_bytes(), issuer, subject, cause.name().as_bytes()])
}

/// Erases the names and subjects of refused sign-ins. Their leaves stay, and so do all proofs.
///
/// # Errors
/// Refused for others than admins, and unless every entry is a refused sign-in of this namespace.
pub(crate) fn redact(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    entries: &[u64],
    reason: &SaltedReason,
) -> Result<Transition, Stop> {
    let by = admin(ledger, stamp, envelope)?;
    let expected = format!("expected 1 to {REDACTED_SIGN_INS_MAX} sequence numbers");
    let is_valid = (1..=REDACTED_SIGN_INS_MAX).contains(&entries.len());
    PeopleRefusal::unless(is_valid, "sequences", &expected)?;
    let mut readable = Vec::new();
    for sequence in entries.iter().copied() {
        let found = trail::leaf(ledger, sequence)?.filter(|(leaf, _)| {
            leaf.namespace == envelope.namespace && leaf.body.kind() == LeafAccess::REFUSED
        });
        let (_, detail) = found.ok_or_else(|| {
            let why = format!(
                "entry {sequence} is not a refused sign-in of this namespace; search the audit log \
                 for the kind `sign_in_refused`"
            );
            PeopleRefusal::Invalid("sequences".into(), why)
        })?;
        if detail.redacted.is_none() {
            readable.push(sequence);
        }
    }
    let mut done = Transition::reply(Reply::Done);
    if !readable.is_empty() {
        done.events.push(AccessEvent::Redacted(by.id, by.name, readable, reason.clone()).into());
    }
    Ok(done)
}

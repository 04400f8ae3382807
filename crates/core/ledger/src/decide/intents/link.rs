//! Approval links: a reviewer's decision on one intent, carried by a token that can be used once.
//!
//! The decision is the reviewer's own: together with a vote under the reviewer's key it counts
//! once, and submitters cannot decide their own intents through a link either. Invariant: a link is
//! used up by the first admitted decision, and by nothing else; it is invalid once the key that
//! requested it has ended.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{Phase, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::intents::approve::{Voter, cast, check_independent};
use crate::decide::intents::end;
use crate::decide::intents::expired::too_late;
use crate::decide::release::context::Context;
use crate::decide::rules::check::Pending;
use crate::decide::transition::Transition;
use crate::forms::intents::{Approve, DecideByLink, Factor, IssueLink, LinkEvent, LinkRow, Reject};
use crate::forms::{Envelope, Event, Refusal, Reply, Stop};
use crate::query::Read;
use crate::query::intents::links::{self, link_reviewer};
use crate::query::people::viewer::head_for;

/// Issues the one valid link of a reviewer to an intent; a repeated request returns the same.
///
/// # Errors
/// Refused for others than reviewers, for the submitter, and unless the intent is held.
pub(crate) fn issue(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &IssueLink,
) -> Result<Transition, Stop> {
    let namespace = envelope.namespace;
    let (person, key) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    let id = command.intent;
    let head = head_for(ledger, namespace, &person, id, stamp.time)?;
    if head.phase != Phase::Held {
        return Err(Refusal::NotHeld { id, phase: head.phase }.into());
    }
    if stamp.time >= head.expires_at {
        return Ok(too_late(&head, stamp.time));
    }
    let asked = command.who.as_ref().is_some_and(|who| who.asked);
    check_independent(ledger, namespace, &head, &person, key.id, asked)?;
    if let Some(issued) = links::link_of(ledger, namespace, id, person.id)?
        && link_reviewer(ledger, &issued, stamp.time)?.is_ok()
    {
        return Ok(Transition::reply(Reply::Link(Box::new(issued))));
    }
    let row = LinkRow {
        token_hash: command.token_hash,
        token_sealed: command.token_sealed.clone(),
        namespace,
        intent: id,
        reviewer: person.id,
        credential: key.id,
        issued_at: stamp.time,
        expires_at: head.expires_at,
        used_at: None,
    };
    Ok(Transition {
        reply: Reply::Link(Box::new(row.clone())),
        events: alloc::vec![Event::Link(LinkEvent::LinkIssued {
            row: Box::new(row),
            name: person.name
        })],
        effects: Vec::new(),
    })
}

/// Records a decision under a link's token.
///
/// # Errors
/// Refused for a link that is unknown, used or expired, for one whose reviewer may not decide any
/// more or whose key has ended, and wherever a decision under a key is refused.
pub(crate) fn decide(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &DecideByLink,
) -> Result<Transition, Stop> {
    let row = links::link(ledger, &command.token)?
        .filter(|row| row.namespace == envelope.namespace)
        .ok_or(Refusal::UnknownLink)?;
    let voter = Voter {
        person: link_reviewer(ledger, &row, stamp.time)??,
        credential: row.credential,
        factor: Some(Factor::Link),
    };
    let (intent, digest) = (row.intent, command.digest);
    let (reason, guard) = (command.reason.clone(), command.guard.clone());
    let mut done = if command.approves {
        let facts = command.facts.clone();
        let who = command.who.clone();
        let approve = Approve {
            intent,
            digest,
            facts,
            reason,
            guard,
            on_behalf_of: None,
            who,
            channel: None,
        };
        cast(
            &Context { ledger, namespace: row.namespace, stamp },
            &voter,
            &approve,
            &mut Pending::default(),
        )?
    } else {
        let requests_changes = command.requests_changes;
        let reject = Reject { intent, digest, reason, guard, channel: None, requests_changes };
        end::reject_as(ledger, stamp, row.namespace, &voter, &reject)?
    };
    let admitted = matches!(
        done.reply,
        Reply::VoteRecorded { .. } | Reply::Approved { already: false, .. } | Reply::Ended { .. }
    );
    if admitted {
        let rejected = matches!(done.reply, Reply::Ended { .. });
        let row = Box::new(LinkRow { used_at: Some(stamp.time), ..row });
        done.events.insert(0, Event::Link(LinkEvent::LinkUsed { row, rejected }));
    }
    Ok(done)
}

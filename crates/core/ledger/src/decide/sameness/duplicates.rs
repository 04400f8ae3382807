//! Refusing a submit as a duplicate, because of its `idempotency_key` or a dedup window.

use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;

use types::codec::decode;
use types::{AgentId, Digest, NamespaceId, Proposal};

use crate::decide::intents::judge::Judged;
use crate::decide::release::context::Context;
use crate::decide::sameness::submission::Submission;
use crate::decide::transition::Transition;
use crate::forms::intents::{DuplicateRefused, RefusedBy};
use crate::forms::sameness::IdempotencyKeyRow;
use crate::forms::{Duplicate, Event, Reply, Stop, table};
use crate::query::{Read, state};

/// The digest under which a body's `idempotency_key` is bound: per agent, and per verified user.
pub(crate) fn bound_key_digest(agent: AgentId, proposal: &Proposal) -> Option<Digest> {
    let (agent, key) = (agent.0.to_be_bytes(), proposal.idempotency_key.as_ref()?.as_bytes());
    Some(match proposal.verified_user() {
        None => Digest::of_parts(&[b"idempotency_key", &agent, key]),
        Some(user) => Digest::of_parts(&[b"idempotency_key of user", &agent, user.as_bytes(), key]),
    })
}

pub(crate) fn key_used(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
) -> Result<Option<Transition>, Stop> {
    let Context { ledger, namespace, stamp } = *context;
    let Submission { command, agent, .. } = submission;
    let Some(digest) = bound_key_digest(agent.id, &command.proposal) else { return Ok(None) };
    let Some(bytes) = ledger.get(&table::idempotency_key(namespace, &digest))? else {
        return Ok(None);
    };
    let row: IdempotencyKeyRow = decode(&bytes, "idempotency key")?;
    if stamp.time >= row.bound_until {
        return Ok(None);
    }
    let first = state::expect_head(ledger, namespace, row.first)?;
    let key = command.proposal.idempotency_key.as_deref().unwrap_or_default();
    let duplicate = Duplicate {
        first: first.id,
        phase: first.phase,
        message: format!("Duplicate intent — idempotency_key already used: {key}"),
        gate: None,
        rule: "idempotency_key".into(),
        window_ends_at: Some(row.bound_until),
    };
    Ok(Some(refused(submission, duplicate, RefusedBy::Key { digest })))
}

pub(crate) fn window_open(
    ledger: &impl Read,
    namespace: NamespaceId,
    submission: &Submission<'_>,
    judged: &Judged,
) -> Result<Option<Transition>, Stop> {
    let Some(of) = &judged.duplicate else { return Ok(None) };
    let first = state::expect_head(ledger, namespace, of.first)?;
    let message = judged.reasons.first().map(|reason| reason.message.clone()).unwrap_or_default();
    let duplicate = Duplicate {
        first: first.id,
        phase: first.phase,
        message,
        gate: Some(of.gate.clone()),
        rule: of.rule.clone(),
        window_ends_at: of.window_ends_at,
    };
    let by = RefusedBy::Window { gate: of.gate.clone(), fingerprint: of.fingerprint };
    Ok(Some(refused(submission, duplicate, by)))
}

pub(crate) fn refused(
    submission: &Submission<'_>,
    duplicate: Duplicate,
    by: RefusedBy,
) -> Transition {
    let Submission { command, agent, credential, .. } = *submission;
    let event = Event::DuplicateRefused(DuplicateRefused {
        first: duplicate.first,
        agent: agent.id,
        name: agent.name.clone(),
        payload_commitment: command
            .proposal
            .payload_digest
            .map(|digest| command.salt.commit(&digest.0)),
        salt: command.salt,
        credential,
        address: command.address,
        by,
    });
    Transition {
        reply: Reply::Duplicate(Box::new(duplicate)),
        events: alloc::vec![event],
        effects: Vec::new(),
    }
}

//! Joins: a repeated submit gets the equal intent that is still open, instead of a second one.
//!
//! Models repeat a call that was held, and two approvals would write twice. Intents that were held,
//! or submitted with the wish to join, are listed by a digest of agent and proposal until they end;
//! others cost nothing. Invariant: the digest is that of the first payload, also after a revision,
//! since that is what the agent repeats.

use alloc::vec::Vec;

use failpoints::Bug;
use types::{Digest, IntentId, Phase, Proposal};

use crate::decide::release::context::Context;
use crate::decide::sameness::submission::Submission;
use crate::decide::transition::Transition;
use crate::forms::intents::{Head, OpenEvent, SubmitIdentity};
use crate::forms::sameness::join_key;
use crate::forms::{Event, Fault, OpenIntent, Reply, table};
use crate::query::outward::keys;
use crate::query::{Read, state};

/// Equal intents that are looked at: there are several only if the agent did not ask to join.
const CANDIDATES_MAX: usize = 16;

/// The keys under which an equal submit may be stored, first the one that this submit gets. Below
/// feature level 17, every field of a payload counted.
pub(crate) fn call_keys(submission: &Submission<'_>) -> impl Iterator<Item = Digest> {
    let exact = || join_key(submission.agent.id, &submission.command.proposal);
    lasting_key(submission).into_iter().chain(core::iter::once_with(exact))
}

/// The [`join_key`] of a submit whose payload or metadata has fields that do not count.
pub(crate) fn lasting_key(submission: &Submission<'_>) -> Option<Digest> {
    let has_any =
        |it: &&SubmitIdentity| it.lasting_payload.is_some() || it.lasting_metadata.is_some();
    let identity = submission.identity.filter(has_any)?;
    let mut lasting = submission.command.proposal.clone();
    lasting.payload_digest = identity.lasting_payload.or(lasting.payload_digest);
    lasting.metadata = identity.lasting_metadata.clone().or(lasting.metadata);
    Some(join_key(submission.agent.id, &lasting))
}

/// The second key of a submit that states what stands for its metadata.
pub(crate) fn stated_key(submission: &Submission<'_>) -> Option<Digest> {
    let stated = submission.identity?.stated_metadata?;
    let rest = Proposal { metadata: None, ..submission.command.proposal.clone() };
    let rest = join_key(submission.agent.id, &rest);
    Some(Digest::of_parts(&[b"join with stated metadata", &rest.0, &stated.0]))
}

/// Joins the oldest open intent that is equal, if the submit asks for that and there is one.
pub(crate) fn join(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
) -> Result<Option<Transition>, Fault> {
    let (credential, address) = (submission.credential, submission.command.address);
    Ok(joinable(context, submission)?.map(|head| Transition {
        reply: Reply::Joined(OpenIntent::of(&head)),
        events: alloc::vec![Event::Open(OpenEvent::Joined {
            intent: head.id,
            credential,
            address
        })],
        effects: Vec::new(),
    }))
}

/// The intent that [`join`] would join.
pub(crate) fn joinable(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
) -> Result<Option<Head>, Fault> {
    if submission.command.joins != Some(true) {
        return Ok(None);
    }
    for key in call_keys(submission) {
        if let Some(head) = oldest_open(context, &key)? {
            return Ok(Some(head));
        }
    }
    stated_key(submission).map_or(Ok(None), |key| oldest_open(context, &key))
}

fn oldest_open(context: &Context<'_, impl Read>, key: &Digest) -> Result<Option<Head>, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    let list = table::joinable(namespace, key, None);
    for key in keys(ledger, &list, &table::end_of(&list), CANDIDATES_MAX)? {
        let id = IntentId(table::last_u64(&key).unwrap_or_default());
        let head = state::expect_head(ledger, namespace, id)?;
        // A tick may not have recorded the expiry yet.
        if matches!(head.phase, Phase::Held | Phase::Allowed) && stamp.time >= head.expires_at {
            continue;
        }
        if Bug::JoinMissesClaimed.is_planted() && head.phase == Phase::Claimed {
            continue;
        }
        return Ok(Some(head));
    }
    Ok(None)
}

//! Joins: a repeated submit gets the equal intent that is still open, instead of a second one.
//!
//! Models repeat a call that was held, and two approvals would write twice. Intents that were held,
//! or submitted with the wish to join, are listed by a digest of agent and proposal until they end;
//! others cost nothing. Invariant: the digest is that of the first payload, also after a revision,
//! since that is what the agent repeats.

use alloc::vec::Vec;

use failpoints::Bug;
use types::codec::encode;
use types::{AgentId, Digest, IntentId, KeyId, LogTime, NamespaceId, Phase, Proposal};

use crate::event::Event;
use crate::event::intent::OpenEvent;
use crate::query::outward::keys;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::reply::{OpenIntent, Reply};
use crate::rows::Head;
use crate::table;
use crate::transition::Transition;

/// Equal intents that are looked at: there are several only if the agent did not ask to join.
const CANDIDATES_MAX: usize = 16;

/// The same for all submits of an agent that differ in nothing but their time limit.
pub(crate) fn join_key(agent: AgentId, proposal: &Proposal) -> Digest {
    let timeless = encode(&Proposal { expires_in_ms: 0, ..proposal.clone() });
    Digest::of_parts(&[b"join", &agent.0.to_be_bytes(), &timeless])
}

/// Joins the oldest open intent that is equal, if there is one.
pub(crate) fn join(
    ledger: &impl Read,
    now: LogTime,
    (namespace, credential): (NamespaceId, KeyId),
    agent: AgentId,
    proposal: &Proposal,
) -> Result<Option<Transition>, Fault> {
    Ok(joinable(ledger, now, (namespace, agent), proposal)?.map(|head| Transition {
        reply: Reply::Joined(OpenIntent::of(&head)),
        events: alloc::vec![Event::Open(OpenEvent::Joined { intent: head.id, credential })],
        effects: Vec::new(),
    }))
}

/// The intent that [`join`] would join.
pub(crate) fn joinable(
    ledger: &impl Read,
    now: LogTime,
    (namespace, agent): (NamespaceId, AgentId),
    proposal: &Proposal,
) -> Result<Option<Head>, Fault> {
    let list = table::joinable(namespace, &join_key(agent, proposal), None);
    for key in keys(ledger, &list, &table::end_of(&list), CANDIDATES_MAX)? {
        let id = IntentId(table::last_u64(&key).unwrap_or_default());
        let head = state::expect_head(ledger, namespace, id)?;
        // A tick may not have recorded the expiry yet.
        if matches!(head.phase, Phase::Held | Phase::Allowed) && now >= head.expires_at {
            continue;
        }
        if Bug::JoinMissesClaimed.is_planted() && head.phase == Phase::Claimed {
            continue;
        }
        return Ok(Some(head));
    }
    Ok(None)
}

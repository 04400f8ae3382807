//! The head with which an intent begins.

use alloc::vec::Vec;

use policy::ApprovalRule;
use types::{AgentId, Digest, KeyId, Phase, Stamp};

use crate::decide::intents::judge::by_policy;
use crate::forms::intents::{ApprovalState, Head, Submit};

/// The head of a new intent, without windows and without a connector that runs it.
pub(crate) fn first_head(
    stamp: Stamp,
    command: &Submit,
    agent: AgentId,
    credential: KeyId,
    phase: Phase,
    rule: ApprovalRule,
) -> Head {
    let was_allowed = phase == Phase::Allowed;
    Head {
        id: command.intent,
        revision: 1,
        agent,
        credential,
        phase,
        submitted_at: stamp.time,
        expires_at: stamp.time.plus_ms(command.proposal.expires_in_ms),
        request_digest: command.request_digest,
        approval: ApprovalState {
            rule,
            votes: Vec::new(),
            digest: Digest([0; 32]),
            digests: 1,
            involved: None,
        },
        decided: (phase != Phase::Held).then(|| by_policy(stamp.time)),
        effect: None,
        was_allowed,
        has_windows: false,
        first_leaf: 0,
        changed_index: stamp.index,
        changed_at: stamp.time,
        attempts: 0,
        execution: None,
        runs_by: None,
        link: None,
        allowed_at: was_allowed.then_some(stamp.time),
        number: 0,
        undone_by: None,
        order_key: None,
        join_key: None,
        revised: None,
        standing: None,
        escalated_at: None,
        rejected_through: None,
        booked_at: None,
        counts_in_shadow: None,
        binds_ms: None,
        undo: None,
        repeat_binding: None,
        stated_join_key: None,
        key_lifetime_ms: None,
        revokes: None,
        rollbacks: None,
        last_leaf: None,
        has_early_claim: None,
        announced: None,
        revocations: None,
    }
}

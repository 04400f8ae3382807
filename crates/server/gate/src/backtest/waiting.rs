//! Counts the open intents that other policies would stop.
//!
//! Invariant: it writes nothing and reads no destination, so look-ups have their stored answers.

use std::sync::Arc;

use ledger::query::{self, Read};
use ledger::session::Rehearsal;
use policy::{Facts, PolicySet};
use policy_compiler::Engine;
use types::limits::{REHEARSED_BYTES_MAX, REHEARSED_INTENTS_MAX};
use types::{LogTime, NamespaceId, Phase};

use crate::errors::GateError;
use crate::intents::engines::InForce;
use crate::intents::open_intent::{Answers, OpenIntent, Restored, standing_chunks};
use crate::people::nominees::{Candidates, Nominator};

/// What other policies would do to the intents that are held, or that wait for an attempt.
#[derive(Debug, Default, Clone, Copy)]
pub struct Waiting {
    /// How many were judged.
    pub judged: u64,
    /// How many of those would be blocked, or would need a new approval.
    pub stopped: u64,
    /// How many need a look-up that is not stored, or are beyond the limits.
    pub not_judged: u64,
}

/// Judges the writes that the gate will resume, then the allowed intents as if they were claimed
/// from the oldest on, and then the held ones.
///
/// # Errors
/// [`GateError::Fault`] if state cannot be read.
pub fn waiting(
    state: &dyn Read,
    namespace: NamespaceId,
    set: Arc<PolicySet>,
    now: LogTime,
) -> Result<Waiting, GateError> {
    let mut rehearsal = Rehearsal::new(state, namespace, set.clone(), now)?;
    let engine = Engine::new(set, rehearsal.version());
    let destinations =
        query::settings_head(state, namespace)?.destinations.map(|head| head.version);
    let candidate = InForce::trying(Arc::new(engine), state, namespace, destinations)?;
    let (mut counts, mut bytes) = (Waiting::default(), 0);
    let mut people = Candidates::new(namespace);
    for phase in [Phase::InDoubt, Phase::Allowed, Phase::Held] {
        let (heads, more) = rehearsal.open_intents(phase, REHEARSED_INTENTS_MAX)?;
        counts.not_judged += more;
        for head in heads {
            if bytes > REHEARSED_BYTES_MAX {
                counts.not_judged += 1;
                continue;
            }
            let chunks = standing_chunks(state, namespace, &head)?;
            let stored = OpenIntent::read(state, (namespace, now), &head, chunks, Answers::Stored)?;
            bytes += stored.payload_bytes();
            let Restored { material, known, has_other_meanings, .. } = stored.restore(&candidate);
            let mut facts = Facts { has_other_meanings, ..material.facts(&candidate, &known) };
            if facts.wanted().is_empty() {
                let history = &material.history(facts.policy_version);
                let intent = Nominator { agent: head.agent, proposal: &material.proposal, history };
                people.complete(state, candidate.engine.set(), intent, &mut facts)?;
                counts.judged += 1;
                counts.stopped += u64::from(rehearsal.stops(&head, &facts)?);
            } else {
                counts.not_judged += 1;
            }
        }
    }
    Ok(counts)
}

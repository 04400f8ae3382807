//! Whether a write may start now, whatever the rules say of it.
//!
//! Invariant: every attempt passes [`may_start`], including the retry of a write in doubt. Only a
//! caller's [repeat](super::repeat) ignores the expiry.

use types::AgentStatus;

use crate::decide::release::context::Context;
use crate::forms::intents::Head;
use crate::forms::{Fault, Refusal, Stop};
use crate::query::access::submitter_acts;
use crate::query::{Read, freezes};

/// The answer of [`may_start`].
pub(crate) enum Start {
    Now,
    /// Its agent is suspended, or a freeze covers it.
    Later(Refusal),
    /// Its agent was revoked, which is permanent.
    Never(Refusal),
    Expired,
}

/// Checks the expiry of an intent, the status of its agent, and freezes.
pub(crate) fn may_start(context: &Context<'_, impl Read>, head: &Head) -> Result<Start, Fault> {
    let Context { ledger, namespace, stamp } = *context;
    if stamp.time >= head.expires_at {
        return Ok(Start::Expired);
    }
    let checked = submitter_acts(ledger, namespace, head)
        .and_then(|()| freezes::not_frozen(ledger, stamp.time, namespace, head));
    match checked {
        Ok(()) => Ok(Start::Now),
        Err(Stop::Refused(
            refusal @ Refusal::SubmitterInactive { status: AgentStatus::Revoked, .. },
        )) => Ok(Start::Never(refusal)),
        Err(Stop::Refused(refusal)) => Ok(Start::Later(refusal)),
        Err(Stop::Fault(fault)) => Err(fault),
    }
}

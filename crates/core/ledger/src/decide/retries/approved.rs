//! An approved intent whose look-up meets a passing fault waits, and is not judged meanwhile.
//!
//! Invariant: waiting changes neither its votes nor its bookings, and the end of the wait releases
//! nothing. The next claim reads the look-ups again, and is judged with their answers.

use alloc::vec::Vec;

use policy::Facts;
use types::{Feature, NamespaceId};

use crate::decide::release::context::Context;
use crate::decide::transition::Transition;
use crate::forms::intents::Head;
use crate::forms::retries::{LookupRetry, RetryEvent, UnavailableLookup};
use crate::forms::{Effect, Fault, Refusal, Reply};
use crate::query::retries::{awaited_lookup, lookup_retry};
use crate::query::{Read, state};

/// Refuses the start of an intent that has to wait for a look-up, and lists it for retries.
pub(crate) fn wait(
    context: &Context<'_, impl Read>,
    head: &Head,
    facts: &Facts,
) -> Result<Option<Transition>, Fault> {
    let Context { ledger, namespace, .. } = *context;
    let Some(request) = awaited_lookup(ledger, namespace, head, facts)? else { return Ok(None) };
    if !state::has_feature(ledger, Feature::LookupWaits)? {
        return Ok(None);
    }
    let (intent, lookup) = (head.id, request.name.clone());
    let retry = LookupRetry {
        namespace,
        intent,
        lookups: alloc::vec![lookup.clone()],
        destination: request.destination.clone(),
        until: head.expires_at,
        may_allow: false,
        is_approved: true,
    };
    let is_new = lookup_retry(ledger, head)?.as_ref() != Some(&retry);
    let refusal = Refusal::LookupUnavailable(UnavailableLookup { intent, lookup, is_held: false });
    Ok(Some(Transition {
        events: Vec::from_iter(is_new.then(|| RetryEvent::Began(retry).into())),
        ..Transition::reply(Reply::Refused(refusal))
    }))
}

/// Ends the wait of an intent, and wakes whoever may claim it.
pub(crate) fn resume(namespace: NamespaceId, head: &Head) -> Transition {
    Transition {
        reply: Reply::Done,
        events: alloc::vec![RetryEvent::Ended(head.id).into()],
        effects: alloc::vec![Effect::WorkChanged(namespace, head.id), Effect::Offered(head.id)],
    }
}

//! Setting a quota, and charging a submit to those that apply.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::limits::QUOTAS_MAX;
use types::{NamespaceId, Quota, QuotaSubject, Stamp};

use crate::decide::access::principals::admin;
use crate::decide::transition::Transition;
use crate::forms::intents::Submit;
use crate::forms::quotas::{QuotaEvent, QuotaRow, SetQuota};
use crate::forms::{Effect, Envelope, Event, Refusal, Reply, Stop, elsewhere};
use crate::query::quotas::{count, set_for};
use crate::query::state::agent;
use crate::query::{Read, state};

/// Replaces the limits that operators have set for one subject.
///
/// # Errors
/// Refused for others than admins, for an unknown agent, and beyond [`QUOTAS_MAX`]. Only admins of
/// `default` limit a namespace.
pub(crate) fn set(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    SetQuota { namespace, row }: &SetQuota,
) -> Result<Transition, Stop> {
    let by = admin(ledger, stamp, envelope)?;
    let QuotaRow { subject, quota } = row;
    let is_own_part = *namespace == envelope.namespace && *subject != QuotaSubject::Namespace;
    let may = is_own_part || envelope.namespace == NamespaceId::DEFAULT;
    if !may || state::namespace(ledger, *namespace)?.is_none() {
        let needed = "admin of namespace default".into();
        return Err(Refusal::Role { role: by.role, needed }.into());
    }
    if let QuotaSubject::Agent(id) = *subject
        && agent(ledger, *namespace, id)?.is_none()
    {
        return Err(Refusal::UnknownAgent { id }.into());
    }
    let before = set_for(ledger, *namespace, subject)?;
    if before == *quota {
        return Ok(Transition::reply(Reply::Done));
    }
    if before.is_empty() && count(ledger, *namespace)? >= QUOTAS_MAX {
        return Err(Refusal::QuotasFull.into());
    }
    let event = Event::Quota(Box::new(QuotaEvent::Set(row.clone(), by.id)));
    Ok(Transition {
        reply: Reply::Done,
        events: alloc::vec![elsewhere(*namespace, event)],
        effects: alloc::vec![Effect::SettingsChanged],
    })
}

/// Adds a submit to the use of daily quotas, if it records anything.
pub(crate) fn charge(done: &mut Transition, quotas: Vec<(QuotaSubject, Quota)>, submit: &Submit) {
    let daily = quotas.into_iter().filter(|(_, quota)| quota.is_daily());
    let subjects: Vec<QuotaSubject> = daily.map(|(subject, _)| subject).collect();
    if subjects.is_empty() || done.events.is_empty() {
        return;
    }
    let payload = submit.payload.as_ref().map_or(0, Vec::len);
    let metadata = submit.proposal.metadata.as_ref().map_or(0, alloc::string::String::len);
    let is_stored = done.accepted().is_some();
    let bytes = if is_stored { payload.saturating_add(metadata) } else { 0 };
    let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
    done.events.push(Event::Quota(Box::new(QuotaEvent::Used(subjects, bytes))));
}

//! What happens to an expired intent when somebody decides or claims it.

use types::{LogTime, NamespaceId, Phase};

use crate::decide::transition::Transition;
use crate::forms::intents::{Decided, Ended, Head};
use crate::forms::{Effect, Event, Refusal, Reply};

/// A decision on an expired intent: the expiry is recorded, and the decision refused.
pub(crate) fn too_late(head: &Head, now: LogTime) -> Transition {
    Transition {
        reply: Reply::Refused(Refusal::Expired { id: head.id }),
        events: alloc::vec![ended(head, now)],
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
    }
}

/// An intent expires.
pub(crate) fn expired(namespace: NamespaceId, head: &Head, now: LogTime) -> Event {
    Event::Elsewhere { namespace, event: alloc::boxed::Box::new(ended(head, now)) }
}

fn ended(head: &Head, now: LogTime) -> Event {
    let decided =
        Decided { at: now, by: None, name: "system".into(), reason: None, rejection: None };
    Event::Ended(Ended { intent: head.id, phase: Phase::Expired, decided })
}

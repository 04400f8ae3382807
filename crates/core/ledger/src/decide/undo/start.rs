//! Starts an undo: holds its plan for people, withdraws the waiting intents of its selection, and
//! stops those that are paused halfway.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec::Vec;

use policy::ApprovalRule;
use types::{NamespaceId, Outcome, Phase, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::execution::paused;
use crate::decide::intents::judge::Judged;
use crate::decide::intents::submit::{self, NewIntent};
use crate::decide::release::context::Context;
use crate::decide::release::undo::RULE;
use crate::decide::sameness::submission::Submission;
use crate::decide::transition::Transition;
use crate::forms::audit::LeafBody;
use crate::forms::intents::{Decided, Ended, Head, OpenEvent};
use crate::forms::people::PeopleRefusal;
use crate::forms::undo::{StartUndo, UndoEvent, UndoPart};
use crate::forms::{Effect, Envelope, Event, Fault, Stop};
use crate::query::people::viewer::head_for;
use crate::query::rules::policies::policy_in_force;
use crate::query::undo::undos::reserving_undo;
use crate::query::{Read, Sight, Viewer, paused_order, previews, state, trail_of};

/// Starts an undo.
///
/// # Errors
/// Refused for others than reviewers and admins, if a part of the plan is hidden from the caller,
/// and if the plan is out of date.
pub(crate) fn start(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &StartUndo,
) -> Result<Transition, Stop> {
    let (namespace, undo) = (envelope.namespace, command.submit.intent);
    if let Some(reply) = submit::resent(ledger, namespace, &command.submit)? {
        return Ok(Transition::reply(reply));
    }
    let (starter, key) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    if !command.is_confirmed || is_overtaken(ledger, namespace, command)? {
        return Err(PeopleRefusal::PlanChanged.into());
    }
    let context = Context { ledger, namespace, stamp };
    let judged = held(&context, command)?;
    let viewer = Viewer::new(ledger, namespace, &starter, stamp.time)?;
    if let Sight::Hidden(by) = viewer.sight_of_undo(&judged.approvals.restrictions, &command.row)? {
        return Err(PeopleRefusal::WouldBeHidden(undo, by).into());
    }
    let (content, part) =
        (submit::content(&command.submit, judged.decision(None)), UndoPart::Whole);
    let new =
        NewIntent { content, phase: Phase::Held, bound_key: None, runs_by: None, undo: Some(part) };
    let sent = Submission {
        command: &command.submit,
        agent: &starter,
        credential: key.id,
        identity: None,
    };
    let mut done = submit::accepted(&context, &sent, &judged, new);
    let open: BTreeSet<_> = command.open.iter().copied().collect();
    let planned = UndoEvent::Planned(command.row.clone());
    done.events.insert(0, Event::Open(OpenEvent::Undo(undo, planned)));
    let (steps, writes) = (command.row.steps, command.writes.clone());
    let started = UndoEvent::Started { steps, writes, withdrawn: open.len() as u64 };
    done.events.push(Event::Open(OpenEvent::Undo(undo, started)));
    for intent in open {
        let head = head_for(ledger, namespace, &starter, intent, stamp.time)?;
        let decided = Decided {
            at: stamp.time,
            by: Some(starter.id),
            name: starter.name.clone(),
            reason: Some(format!("Withdrawn by the undo {undo}")),
            rejection: None,
        };
        done.events.extend(withdraw(&context, &head, decided, command.leaves_seen)?);
        done.effects.push(Effect::PhaseChanged(intent));
    }
    Ok(done)
}

/// Ends an open intent, unless it has written something that the plan does not know of.
fn withdraw(
    context: &Context<'_, impl Read>,
    head: &Head,
    decided: Decided,
    leaves_seen: u64,
) -> Result<Vec<Event>, Stop> {
    let Context { ledger, namespace, .. } = *context;
    if matches!(head.phase, Phase::Held | Phase::Allowed) {
        let ended = Ended { intent: head.id, phase: Phase::Cancelled, decided };
        return Ok(alloc::vec![Event::Ended(ended)]);
    }
    let Some(order) = paused_order(ledger, namespace, head)? else {
        return Err(PeopleRefusal::PlanChanged.into());
    };
    let trail = trail_of(ledger, namespace, head, None, usize::MAX)?;
    let has_run_since = trail.entries.iter().any(|(leaf, _)| {
        leaf.sequence >= leaves_seen && matches!(leaf.body, LeafBody::OrderIssued { .. })
    });
    if has_run_since {
        return Err(PeopleRefusal::PlanChanged.into());
    }
    Ok(paused::stop(order, decided).events)
}

/// Whether another undo, a rollback or the archive has taken a write since it was read.
fn is_overtaken(
    ledger: &impl Read,
    namespace: NamespaceId,
    command: &StartUndo,
) -> Result<bool, Fault> {
    for write in &command.writes {
        let Some(head) = state::head(ledger, namespace, *write)? else { return Ok(true) };
        let rollback =
            head.undone_by.map(|id| state::expect_head(ledger, namespace, id)).transpose()?;
        if rollback.is_some_and(|head| head.first_leaf >= command.leaves_seen)
            || reserving_undo(ledger, namespace, *write)?.is_some()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn held(context: &Context<'_, impl Read>, command: &StartUndo) -> Result<Judged, Stop> {
    let policy = policy_in_force(context.ledger, context.namespace)?;
    let rule = ApprovalRule { restrictions: command.restrictions.clone(), ..Default::default() };
    let message = "An undo needs approval, which covers all of its rollbacks";
    Ok(Judged {
        outcome: Outcome::Hold,
        reasons: alloc::vec![previews::reason(RULE, message.into())],
        approvals: command.row.strictest_rule(&policy.set, rule),
        ..Judged::new(&policy, &command.submit.facts, context.stamp.time)
    })
}

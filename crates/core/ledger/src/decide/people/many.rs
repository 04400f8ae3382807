//! Decisions that come another way than one by one under a key: on many intents at once, and from
//! Slack. Each passes every check of a single decision, and has the same leaves.
//!
//! Invariant: a decision on many intents decides exactly those that it lists, as the person saw
//! them, or none.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use types::limits::{SELECTION_MAX, SELECTION_WINDOWS_MAX};
use types::{AgentId, AgentStatus, KeyId, NamespaceId, Phase, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::intents::approve::{Voter, cast};
use crate::decide::intents::end::reject_as;
use crate::decide::release::context::Context;
use crate::decide::rules::check::Pending;
use crate::decide::transition::Transition;
use crate::forms::intents::{Approve, Factor, Identities, Reject, VoteChannel};
use crate::forms::people::{
    Actor, DecideInSlack, DecideMany, PeopleEvent, PeopleRefusal, Selected,
};
use crate::forms::{Counted, Envelope, Event, Refusal, Reply, Stop};
use crate::query::sameness::windows;
use crate::query::state::agent;
use crate::query::{Read, state};

/// The credential of a vote from Slack; no key has this id.
pub const NO_KEY: KeyId = KeyId(0);

/// What is the same for every intent of a decision.
struct Verdict<'v> {
    voter: Voter,
    approves: bool,
    reason: Option<&'v String>,
    on_behalf_of: Option<&'v String>,
    same: &'v [AgentId],
    channel: Option<VoteChannel>,
    requests_changes: Option<bool>,
}

/// Approves or rejects every intent of a list.
///
/// # Errors
/// Refused for others than reviewers and admins, and beyond the limits. Where an intent cannot be
/// decided as it was seen, the reply is a refusal that names each such one.
pub(crate) fn decide(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &DecideMany,
) -> Result<Transition, Stop> {
    let namespace = envelope.namespace;
    let (person, key) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    check_size(ledger, namespace, &command.intents)?;
    let verdict = Verdict {
        voter: Voter { person, credential: key.id, factor: None },
        approves: command.approves,
        reason: command.reason.as_ref(),
        on_behalf_of: command.on_behalf_of.as_ref(),
        channel: command.channel,
        requests_changes: command.requests_changes,
        same: &command.same,
    };
    let (mut counted, mut changed) = (Vec::new(), Vec::new());
    let (mut decided, mut judged) =
        (Transition::reply(Reply::Done), Transition::reply(Reply::Done));
    let mut pending = Pending::default();
    for selected in &command.intents {
        let id = selected.intent;
        let done = match verdict.on(ledger, stamp, namespace, selected, &mut pending) {
            Err(Stop::Refused(refusal)) => Transition::reply(Reply::Refused(refusal)),
            done => done?,
        };
        match outcome(&done.reply, selected) {
            None => return Ok(done),
            Some(Ok(count)) => {
                counted.push(count);
                decided.events.extend(done.events);
                decided.effects.extend(done.effects);
            }
            Some(Err(refusal)) => {
                changed.push((id, refusal));
                // That it has expired, or that other rules hold it now, is true in any case.
                judged.events.extend(done.events);
                judged.effects.extend(done.effects);
            }
        }
    }
    Ok(if changed.is_empty() {
        Transition { reply: Reply::DecidedMany(counted), ..decided }
    } else {
        Transition { reply: Reply::Refused(Refusal::SelectionChanged(changed)), ..judged }
    })
}

/// What became of one intent; `None` if the node must send its facts.
fn outcome(reply: &Reply, selected: &Selected) -> Option<Result<Counted, Refusal>> {
    let id = selected.intent;
    let counted = |phase, votes, required| Ok(Counted { id, phase, votes, required });
    Some(match reply {
        Reply::VoteRecorded { votes, required, .. } => counted(Phase::Held, *votes, *required),
        Reply::Approved { votes: Some(votes), .. } => {
            let votes = u32::try_from(votes.len()).unwrap_or(u32::MAX);
            counted(Phase::Allowed, votes, votes)
        }
        Reply::Approved { .. } => Err(Refusal::NotHeld { id, phase: Phase::Allowed }),
        Reply::Ended { phase, .. } => counted(*phase, 0, 0),
        Reply::PolicyChanged { digest, .. } => {
            Err(Refusal::DigestMismatch { id, current: *digest })
        }
        Reply::Refused(refusal) => Err(refusal.clone()),
        _ => return None,
    })
}

/// One command must not hold up the log: it has few intents, each once, with few windows in all.
fn check_size(ledger: &impl Read, namespace: NamespaceId, all: &[Selected]) -> Result<(), Stop> {
    let ids: BTreeSet<_> = all.iter().map(|selected| selected.intent).collect();
    let fits = (1..=SELECTION_MAX).contains(&all.len()) && ids.len() == all.len();
    let expected = format!("expected 1 to {SELECTION_MAX} intents, each once");
    PeopleRefusal::unless(fits, "intents", &expected)?;
    let (mut held, mut has_accounts) = (0_usize, false);
    for id in ids.into_iter().filter(|_| all.len() > 1) {
        let Some(head) = state::head(ledger, namespace, id)? else { continue };
        held = held.saturating_add(windows::windows_of(ledger, namespace, &head)?);
        let grounds = state::content(ledger, namespace, id, head.revision)?.decision.grounds;
        has_accounts |= grounds.is_some();
        held = held.saturating_add(grounds.map_or(0, |grounds| grounds.rows()));
        if held > SELECTION_WINDOWS_MAX {
            let why = format!(
                "they hold over {SELECTION_WINDOWS_MAX} dedup windows{}; decide fewer at once",
                if has_accounts { " and keys of budgets" } else { "" }
            );
            return Err(PeopleRefusal::Invalid("intents".into(), why).into());
        }
    }
    Ok(())
}

/// Records the decision of the person whose Slack user pressed a button.
///
/// # Errors
/// Refused unless that is an active reviewer or admin, and wherever a decision under a key is.
pub(crate) fn in_slack(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &DecideInSlack,
) -> Result<Transition, Stop> {
    let (namespace, id) = (envelope.namespace, command.person);
    let person = agent(ledger, namespace, id)?.ok_or(Refusal::UnknownAgent { id })?;
    if person.status != AgentStatus::Active {
        return Err(Refusal::Inactive { status: person.status }.into());
    }
    if !person.role.may_decide() {
        return Err(Refusal::Role { role: person.role, needed: "reviewer or admin".into() }.into());
    }
    let used = PeopleEvent::SlackUsed(
        command.selected.intent,
        Actor::of(&person, None),
        !command.approves,
    );
    let verdict = Verdict {
        voter: Voter { person, credential: NO_KEY, factor: Some(Factor::Slack) },
        approves: command.approves,
        reason: command.reason.as_ref(),
        on_behalf_of: None,
        channel: None,
        requests_changes: None,
        same: &command.same,
    };
    let mut done =
        verdict.on(ledger, stamp, namespace, &command.selected, &mut Pending::default())?;
    let counts = outcome(&done.reply, &command.selected).is_some_and(|outcome| outcome.is_ok());
    if counts && !done.events.is_empty() {
        done.events.insert(0, Event::People(Box::new(used)));
    }
    Ok(done)
}

impl Verdict<'_> {
    fn on(
        &self,
        ledger: &impl Read,
        stamp: Stamp,
        namespace: NamespaceId,
        selected: &Selected,
        pending: &mut Pending,
    ) -> Result<Transition, Stop> {
        let (intent, digest, reason) =
            (selected.intent, Some(selected.digest), self.reason.cloned());
        if !self.approves {
            let Self { channel, requests_changes, .. } = *self;
            let reject = Reject { intent, digest, reason, guard: None, channel, requests_changes };
            return reject_as(ledger, stamp, namespace, &self.voter, &reject);
        }
        let approve = Approve {
            intent,
            digest,
            facts: selected.facts.as_deref().cloned(),
            reason,
            guard: None,
            on_behalf_of: self.on_behalf_of.cloned(),
            channel: self.channel,
            who: Some(Identities {
                same: self.same.to_vec(),
                asked: selected.asked,
                may_confirm: selected.may_confirm,
                arranged: selected.arranged.clone(),
            }),
        };
        cast(&Context { ledger, namespace, stamp }, &self.voter, &approve, pending)
    }
}

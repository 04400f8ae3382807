//! Previews: the current values that an intent would change are read at its target before anybody
//! decides, and policy judges again with them in view.
//!
//! The executor reads the rows and writes them into the log in chunks; one command ends a reading.
//! The ledger stores the rows that people see in a diff, and the write compares them with those of
//! the target. Invariant: nobody approves before the rows were read, and nothing is written whose
//! rows were not stored.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{Destination, Feature, IntentId, NamespaceId, Outcome, Phase, Role, Stamp};

use crate::decide::access::credential::{current, principal_who};
use crate::decide::intents::judge::{approval_digest, blocked_by_policy, by_policy};
use crate::decide::judgement::{HeldIntent, Occasion, judge};
use crate::decide::previews::invalid_statement;
use crate::decide::previews::needed::revised;
use crate::decide::previews::retry::{self, LateRows, UNREAD};
use crate::decide::release::context::Context;
use crate::decide::release::{self, Request};
use crate::decide::retries::begin::NewDecision;
use crate::decide::rules::verdict;
use crate::decide::transition::Transition;
use crate::forms::intents::{Allowed, ApprovalState, Content, Decision, Head, Involved, Judgement};
use crate::forms::previews::{
    EndReading, KeepEffect, KeepRows, MEASURED, PREVIEW_FAILED, PREVIEW_PENDING, PreviewEvent,
    PreviewRow, Reading, RowsWanted,
};
use crate::forms::{Effect, Envelope, Event, Fault, Refusal, Reply, Stop};
use crate::query::people::viewer::head_for;
use crate::query::previews::{next_preview_number, preview_row, reason};
use crate::query::rules::policies::policy_in_force;
use crate::query::{Read, outward, state};

/// Why an approved intent is held again.
const DRIFTED: &str = "rows_changed";

/// From this revision on people decide, also where policy alone has allowed the intent so far.
const REVISIONS_BY_POLICY_MAX: u32 = 5;

/// Nobody decides before the rows were read.
///
/// # Errors
/// Refused while a reading is pending.
pub(crate) fn is_read(ledger: &impl Read, namespace: NamespaceId, head: &Head) -> Result<(), Stop> {
    match preview_row(ledger, namespace, head.id)? {
        Some(PreviewRow { wanted: Some(_), .. }) if head.phase == Phase::Held => {
            Err(Refusal::PreviewPending { id: head.id }.into())
        }
        _ => Ok(()),
    }
}

/// Whether the rows that an intent would change are stored, where its target has rows. A target
/// that refuses to be read is called all the same, so that its refusal is the outcome.
pub(crate) fn is_kept(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    destination: &Destination,
) -> Result<bool, Fault> {
    if !destination.reads_rows() {
        return Ok(true);
    }
    let row = preview_row(ledger, namespace, head.id)?;
    Ok(row.is_some_and(|row| row.standing(head.revision).is_some() || row.is_refused))
}

/// A person requests a new preview.
///
/// # Errors
/// Refused for others than reviewers and admins, unless the intent is held, and where its target
/// has no rows.
pub(crate) fn ask(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    id: IntentId,
) -> Result<Transition, Stop> {
    let (person, _) =
        principal_who(ledger, envelope, stamp.time, Role::may_decide, "reviewer or admin")?;
    let namespace = envelope.namespace;
    let head = head_for(ledger, namespace, &person, id, stamp.time)?;
    if head.phase != Phase::Held || stamp.time >= head.expires_at {
        return Err(Refusal::NotHeld { id, phase: head.phase }.into());
    }
    let before = preview_row(ledger, namespace, id)?;
    let serving = outward::serving_intent(ledger, namespace, &head)?;
    if head.is_undo() || !serving.is_some_and(|found| found.reads_rows()) {
        return Err(Refusal::NoRows { id }.into());
    }
    if before.as_ref().is_some_and(|row| row.wanted.is_some()) {
        return Ok(Transition::reply(Reply::Done));
    }
    // During retries, this only brings the next one forward.
    let wanted = before.and_then(|row| row.due()).unwrap_or_default();
    Ok(Transition {
        reply: Reply::Done,
        events: alloc::vec![Event::Preview(PreviewEvent::RowsWanted {
            intent: id,
            wanted,
            by: Some((person.id, person.name))
        })],
        effects: alloc::vec![Effect::PhaseChanged(id)],
    })
}

/// Stores a chunk of a target's rows.
///
/// # Errors
/// Refused unless it belongs to the next reading of the present revision.
pub(crate) fn keep(
    ledger: &impl Read,
    envelope: &Envelope,
    command: &KeepRows,
) -> Result<Transition, Stop> {
    next(ledger, envelope.namespace, &command.reading)?;
    Ok(Transition {
        reply: Reply::Done,
        events: alloc::vec![Event::Preview(PreviewEvent::RowsKept {
            intent: command.reading.intent,
            number: command.reading.number,
            chunk: command.chunk,
            rows: command.rows.clone(),
        })],
        effects: Vec::new(),
    })
}

/// Stores a chunk of what a running write does.
///
/// # Errors
/// Refused unless its attempt is still running, so that it cannot replace a later one's effect.
pub(crate) fn keep_effect(
    ledger: &impl Read,
    envelope: &Envelope,
    command: &KeepEffect,
) -> Result<Transition, Stop> {
    let KeepEffect { intent: id, execution, chunk, .. } = *command;
    let head = state::head(ledger, envelope.namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
    if head.phase != Phase::Claimed || head.execution != Some(execution) {
        return Err(Refusal::NotAllowed { id, phase: head.phase }.into());
    }
    let event = Event::Preview(PreviewEvent::RowsKept {
        intent: id,
        number: MEASURED,
        chunk,
        rows: command.rows.clone(),
    });
    Ok(Transition { reply: Reply::Done, events: alloc::vec![event], effects: Vec::new() })
}

/// The intent and the state of its reading, if this is the next one. A retry counts as wanted.
fn next(
    ledger: &impl Read,
    namespace: NamespaceId,
    reading: &Reading,
) -> Result<(Head, PreviewRow), Stop> {
    current(ledger, reading.epoch)?;
    let id = reading.intent;
    let head = state::head(ledger, namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
    let before = preview_row(ledger, namespace, id)?.unwrap_or_default();
    let before = PreviewRow { wanted: before.due(), ..before };
    // A retry that was under way when people approved must not replace the rows that they saw.
    let is_overtaken = head.phase != Phase::Held
        && before.standing(head.revision).is_some()
        && state::has_feature(ledger, Feature::PreviewRetries)?;
    let is_next = reading.number == next_preview_number(ledger, namespace, id)? && !is_overtaken;
    let may_run = match head.phase {
        Phase::Held => before.wanted.is_some(),
        Phase::Allowed => true,
        Phase::Claimed => match head.execution {
            Some(order) => {
                state::order(ledger, namespace, order)?.is_some_and(|order| order.waits())
            }
            None => false,
        },
        _ => false,
    };
    if !is_next || !may_run || reading.revision != head.revision {
        return Err(Refusal::NotAllowed { id, phase: head.phase }.into());
    }
    Ok((head, before))
}

/// A reading has ended: a held intent is judged again, with its rows in view.
///
/// # Errors
/// As for [`keep`].
pub(crate) fn end(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &EndReading,
) -> Result<Transition, Stop> {
    let (namespace, reading) = (envelope.namespace, &command.reading);
    let (head, before) = next(ledger, namespace, reading)?;
    let retry = retry::after(ledger, &before, command)?;
    if let Some(done) = retry.as_ref().and_then(|retry| retry::postpone(&head, &before, retry)) {
        return Ok(done);
    }
    let row = PreviewRow {
        number: reading.number,
        revision: head.revision,
        at: Some(stamp.time),
        rows: command.rows,
        fault: command.fault.clone(),
        wanted: None,
        is_refused: head.phase != Phase::Held && command.rows.is_none(),
        measured: before.measured.clone(),
        is_voted_on: false,
        retry,
    };
    let effects = alloc::vec![Effect::PhaseChanged(head.id)];
    if head.phase != Phase::Held {
        let event = Event::Preview(PreviewEvent::RowsRead {
            intent: head.id,
            row: Box::new(row),
            judgement: None,
        });
        return Ok(Transition { reply: Reply::Done, events: alloc::vec![event], effects });
    }
    let content = state::content(ledger, namespace, head.id, head.revision)?;
    if invalid_statement::applies(ledger, &head, &before, command)? {
        let events = invalid_statement::block(stamp.time, &head, content.decision, row);
        return Ok(Transition { reply: Reply::Done, events, effects });
    }
    let context = Context { ledger, namespace, stamp };
    decide_again(&context, &head, &content, command, Readings { before, row })
}

/// The state of an intent's preview before a reading, and after it.
struct Readings {
    before: PreviewRow,
    row: PreviewRow,
}

/// Replaces the decision of a held intent at the end of a reading.
fn decide_again(
    context: &Context<'_, impl Read>,
    head: &Head,
    content: &Content,
    command: &EndReading,
    Readings { before, row }: Readings,
) -> Result<Transition, Stop> {
    let Context { ledger, namespace, stamp } = *context;
    let Some(mut judged) = Replacement::new(context, head, content, &before, command)? else {
        let version = policy_in_force(ledger, namespace)?.version;
        return Ok(Transition::reply(Reply::FactsNeeded { version }));
    };
    if command.rows.is_none() {
        judged.hold_unread(&row);
    }
    let decides_alone = before.wanted.is_some_and(|wanted| wanted.may_allow);
    let is_allowed =
        decides_alone && release::is_released(context, Request::Policy(&judged.decision))?;
    judged.is_blocked = decides_alone
        && judged.decision.outcome == Outcome::Block
        && state::has_feature(ledger, Feature::BlocksAfterPreview)?;
    let blocked =
        judged.is_blocked.then(|| blocked_by_policy(head.id, &judged.decision, stamp.time));
    let (intent, decision) = (head.id, &mut judged.decision);
    let retry = match command.rows.and(command.facts.as_ref()) {
        Some(facts) => {
            NewDecision { namespace, intent, decision, facts }.continue_retries(ledger, head)?
        }
        None => None,
    };
    let used = judged.used.take();
    let late =
        LateRows { before: &before, row: &row, decision: &judged.decision, rule: &judged.rule };
    if !is_allowed && late.keep_votes(context, head, content)? {
        // The approval digest stays that of the votes. The write still compares these rows.
        judged.decision.rows = None;
    }
    let has_other_lookups = judged.decision.lookups() != content.decision.lookups();
    let mut events =
        alloc::vec![judged.event(namespace, head, content, Readings { before, row }, is_allowed)];
    events.extend(verdict::evidence(head.id, command.facts.as_ref().filter(|_| has_other_lookups)));
    events.extend(retry.map(Event::from));
    events.extend(used);
    events.extend(blocked);
    if is_allowed {
        let runs_by = outward::runs_by(ledger, namespace, head)?;
        events.push(Event::Allowed(Allowed {
            intent: head.id,
            decided: by_policy(stamp.time),
            runs_by,
        }));
    }
    Ok(Transition {
        reply: Reply::Done,
        events,
        effects: alloc::vec![Effect::PhaseChanged(intent)],
    })
}

/// What replaces the decision of a held intent after a reading.
struct Replacement {
    decision: Decision,
    rule: policy::ApprovalRule,
    involved: Option<Involved>,
    /// The use of a standing approval.
    used: Option<Event>,
    /// Whether the decision ends the intent.
    is_blocked: bool,
}

impl Replacement {
    /// `None` if that needs other facts than the command has.
    fn new(
        context: &Context<'_, impl Read>,
        head: &Head,
        content: &Content,
        before: &PreviewRow,
        command: &EndReading,
    ) -> Result<Option<Self>, Fault> {
        let Context { ledger, namespace, .. } = *context;
        let rows = command.rows.as_ref();
        // What the rules said of the earlier rows does not outlast them.
        let loses_rows =
            before.rows.is_some() && before.revision == head.revision && !command.is_invalid;
        if rows.is_none() && !(loses_rows && state::has_feature(ledger, Feature::PresentRules)?) {
            let ApprovalState { rule, involved, .. } = head.approval.clone();
            return Ok(Some(Self {
                decision: content.decision.clone(),
                rule,
                involved,
                used: None,
                is_blocked: false,
            }));
        }
        let policy = policy_in_force(ledger, namespace)?;
        let Some(facts) = policy.current(ledger, namespace, command.facts.as_ref())? else {
            return Ok(None);
        };
        // Rows that have changed since a decision are for people to see. A reading that follows
        // retried look-ups voids no decision, and takes the place of a first one that failed.
        let is_first =
            |wanted: RowsWanted| wanted.may_allow && (before.number == 0 || !wanted.is_void);
        let may_cover = rows.is_some() && before.wanted.is_some_and(is_first);
        let serving = outward::serving(ledger, namespace, &content.proposal.destination)?;
        let held = HeldIntent { head, content, serving: serving.as_deref(), rows };
        let judged = judge(context, &policy, facts, Occasion::Preview { held, may_cover })?;
        let (decision, used) =
            (held.decision(&judged), judged.cover.used().map(|used| used.event(head.id)));
        Ok(Some(Self {
            decision,
            rule: judged.approvals,
            involved: judged.involved,
            used,
            is_blocked: false,
        }))
    }

    /// Nothing could be read: people decide, and see the reason.
    fn hold_unread(&mut self, row: &PreviewRow) {
        let decision = &mut self.decision;
        decision.outcome = decision.outcome.max(Outcome::Hold);
        decision
            .reasons
            .retain(|reason| ![PREVIEW_PENDING, PREVIEW_FAILED].contains(&reason.rule.as_str()));
        let why = row.fault.as_deref().unwrap_or("nobody says why");
        let message = alloc::format!("{UNREAD}: {why}");
        let retried = row.retry.as_ref().map(|retry| retry::explain(retry, false));
        decision.reasons.push(retried.unwrap_or_else(|| reason(PREVIEW_FAILED, message)));
        decision.rows = None;
    }

    /// Rows that differ from those that people have seen make another revision without votes.
    fn event(
        mut self,
        namespace: NamespaceId,
        head: &Head,
        content: &Content,
        Readings { before, mut row }: Readings,
        is_allowed: bool,
    ) -> Event {
        let digest = |row: &PreviewRow| row.rows.map(|rows| rows.digest);
        let is_first = before.number == 0;
        let is_void = before.wanted.is_some_and(|wanted| wanted.is_void);
        // The failed reading that a retry replaces has made the revision that was due.
        let is_retry = before.awaits_first_rows();
        let differs = !is_first && !is_retry && (is_void || digest(&before) != digest(&row));
        if !is_allowed {
            // People see why an intent is held again that they have allowed.
            let is_revised = head.revised.is_some();
            if is_revised && !self.decision.reasons.contains(&revised()) {
                self.decision.reasons.push(revised());
            }
            let was_allowed = self.decision.outcome == Outcome::Allow && !is_revised;
            let is_told = is_retry && row.rows.is_none();
            if was_allowed || (is_void && !is_first && !is_told) {
                let message = "The target's rows changed since this was decided: look again";
                self.decision.reasons.push(reason(DRIFTED, message.into()));
            }
            self.decision.outcome = self.decision.outcome.max(Outcome::Hold);
        }
        let mut changed = head.clone();
        if differs {
            changed.revision = head.revision.saturating_add(1);
            row.revision = changed.revision;
        }
        let before = head.approval.digest;
        changed.approval.rule = self.rule.clone();
        let digest = approval_digest(namespace, &changed, content, &self.decision);
        if digest != before {
            // The first one that people could vote for is the first there is.
            let digests = head.approval.digests.saturating_add(u32::from(!is_first));
            changed.approval = ApprovalState {
                rule: self.rule,
                votes: Vec::new(),
                digest,
                digests,
                involved: self.involved,
            };
        }
        Event::Preview(PreviewEvent::RowsRead {
            intent: head.id,
            row: Box::new(row),
            judgement: Some(Box::new(Judgement {
                decision: self.decision,
                approval: changed.approval,
                revision: changed.revision,
                is_final: self.is_blocked,
            })),
        })
    }
}

/// Whether policy may allow an intent again whose rows had changed since its decision.
pub(crate) fn after_drift(head: &Head) -> RowsWanted {
    let may_allow = !head.is_decided_by_people() && head.revision < REVISIONS_BY_POLICY_MAX;
    RowsWanted { may_allow, is_void: true }
}

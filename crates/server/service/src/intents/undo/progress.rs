//! The progress of an undo, which follows from its plan and the results of its steps.

use api::UndoState;
use gate::GateError;
use gate::rollbacks::effect_summary;
use gate::undo::{Attempt, Exception, Losses, Plan, Step, StepOutcome, Work, awaited};
use ledger::forms::intents::Head;
use ledger::query::{self, Read};
use serde_json::Value;
use types::{LogTime, NamespaceId, Phase};

use super::items::Items;
use super::tallies::{StepTallies, Tally};
use crate::intents::view::block_reason;

const NOT_RUN: &str = "The undo did not run this step; repeat the undo";
const MAY_HAVE_RUN: &str = "This step may have run before the cluster was restored";

pub(super) fn read(
    state: &dyn Read,
    namespace: NamespaceId,
    undo: &Head,
    now: LogTime,
    limit: usize,
    known: &StepTallies,
) -> Result<api::Undo, GateError> {
    let content = query::content(state, namespace, undo.id, undo.revision)?;
    let plan = Plan::read(state, namespace, undo)?.unwrap_or_default();
    let row = query::undo_row(state, namespace, undo.id)?;
    let is_open = is_open(undo);
    let mut ended = known.take(namespace, undo.id);
    // The result is always read anew, and this view may be older than that of the last poll.
    let usable = if is_open { row.next.saturating_sub(1) } else { 0 };
    ended.truncate(usize::try_from(usable).unwrap_or(0));
    let (tally, rest) = read_steps(state, namespace, undo, &plan, &mut ended, limit)?;
    if is_open {
        known.put(namespace, undo.id, ended);
    }
    let other = awaited(state, namespace, &row, &plan)?;
    let is_step_running = other.is_some() && row.last.is_some();
    let done = !is_open && !is_step_running;
    let waiting_for = match other {
        _ if undo.phase == Phase::Held => Some("approval".into()),
        Some(other) if !done => obstacle(state, namespace, &other, now)?,
        _ if query::waits_for_lookup(state, undo)? => Some("a look-up that does not answer".into()),
        _ => None,
    };
    let (total, restored) = (tally.total(), tally.count(&UndoState::Restored));
    let is_whole = restored + tally.count(&UndoState::LeftOut) == total;
    let Tally { counts, partly_restored, added_rows } = tally;
    Ok(api::Undo {
        intent_id: undo.id.to_string(),
        title: content.proposal.action,
        selection: serde_json::from_value(plan.selection).ok(),
        reason: parsed(content.proposal.metadata.as_deref())["reason"].as_str().map(Into::into),
        phase: undo.phase.name().into(),
        approval_digest: undo.approval.digest.to_string(),
        approvals: undo.approval.votes.len() as u64,
        approvals_required: undo.approval.rule.count,
        done,
        complete: done && is_whole && content.redacted.is_none(),
        steps: row.steps,
        steps_done: row.next.min(row.steps) - u64::from(is_step_running),
        waiting_for,
        withdrawn: plan.withdraws.len() as u64,
        restored,
        partly_restored,
        warning: plan.warning,
        total,
        counts,
        added_rows,
        except: plan.except.into_iter().map(exception_view).collect(),
        rest: rest.into_sorted().take(limit).collect(),
    })
}

/// Counts all items, and lists those that need attention. `ended` has the tallies of the first
/// steps, which are read again only to fill that list. Steps that have ended since are added.
fn read_steps(
    state: &dyn Read,
    namespace: NamespaceId,
    undo: &Head,
    plan: &Plan,
    ended: &mut Vec<Tally>,
    limit: usize,
) -> Result<(Tally, Items), GateError> {
    let next = query::undo_row(state, namespace, undo.id)?.next;
    let mut rest = Items::left_out_by(plan);
    let (mut tally, enough) = (rest.tally(), rest.listed() + limit);
    let (missing_state, missing_reason) = missing_step(state, namespace, undo)?;
    let mut losses = Losses::new(plan);
    for (number, step) in plan.steps.iter().enumerate() {
        if number as u64 >= next && is_open(undo) {
            tally.add_pending(match &step.work {
                Work::Records { records, .. } => records.len(),
                Work::Call { .. } => 1,
            });
        } else if let Some(known) = ended.get(number)
            && (known.count(&UndoState::Restored) == known.total() || rest.listed() >= enough)
        {
            tally.add(known);
        } else {
            let outcome = StepOutcome::read(state, namespace, undo.id, plan, number, next)?;
            let has_ended = outcome.attempts.iter().all(|it| it.head.phase.is_terminal());
            let (mut items, unsettled) = (Items::default(), outcome.unsettled());
            if outcome.attempts.is_empty() && step.rows.is_none() {
                items.add_step(step, &missing_state, Some(&missing_reason), None);
            }
            for &at in outcome.unsent.iter().filter(|_| step.rows.is_some()) {
                match losses.withholds(step, at).filter(|_| (number as u64) < next) {
                    // A later pass may still write it.
                    _ if is_open(undo) => {
                        items.add_part(step, [at], &UndoState::Pending, None, None);
                    }
                    Some(why) => items.add_withheld(step, at, &why),
                    None => items.add_part(step, [at], &missing_state, Some(&missing_reason), None),
                }
            }
            for attempt in outcome.attempts {
                add_submitted(&mut items, state, namespace, step, attempt)?;
            }
            unsettled.into_iter().for_each(|(at, _)| losses.add(step, at));
            let counted = items.tally();
            tally.add(&counted);
            if has_ended && number == ended.len() {
                ended.push(counted);
            }
            rest.add_rest(items);
        }
    }
    Ok((tally, rest))
}

fn exception_view(Exception { record, resource, table }: Exception) -> api::UndoException {
    api::UndoException { record, resource, table }
}

fn is_open(undo: &Head) -> bool {
    matches!(undo.phase, Phase::Held | Phase::Allowed)
}

/// The state and the reason of a step that this cluster has not submitted, and never will.
fn missing_step(
    state: &dyn Read,
    namespace: NamespaceId,
    undo: &Head,
) -> Result<(UndoState, String), GateError> {
    Ok(if undo.phase == Phase::InDoubt {
        (UndoState::InDoubt, format!("{MAY_HAVE_RUN}; resolve the undo {}, and repeat it", undo.id))
    } else if query::may_have_lost_steps(state, namespace, undo)? {
        (UndoState::Deferred, format!("{MAY_HAVE_RUN}; repeat the undo"))
    } else {
        (UndoState::Deferred, NOT_RUN.into())
    })
}

fn add_submitted(
    items: &mut Items,
    state: &dyn Read,
    namespace: NamespaceId,
    step: &Step,
    Attempt { head, records, .. }: Attempt,
) -> Result<(), GateError> {
    let (id, head) = (head.id, &head);
    let (item_state, reason): (_, Option<String>) = match head.phase {
        _ if query::is_under_way(state, namespace, head)? => (UndoState::Pending, None),
        Phase::Blocked => {
            let content = query::content(state, namespace, id, head.revision)?;
            (UndoState::Blocked, block_reason(head, &content).map(Into::into))
        }
        Phase::Cancelled | Phase::Expired => (UndoState::Deferred, Some(NOT_RUN.into())),
        _ if matches!(step.work, Work::Records { .. }) => {
            items.add_records(step, records, Some(id));
            items.add_effect(step, id, effect_summary(state, namespace, head)?.unwrap_or_default());
            return Ok(());
        }
        Phase::Succeeded => (UndoState::Restored, None),
        Phase::Failed => {
            let order = head.execution.map(|id| query::order(state, namespace, id)).transpose()?;
            let result = parsed(order.flatten().and_then(|order| order.report?.result).as_deref());
            let is_changed = result["changed"].as_bool() == Some(true);
            let reason = result["error"].as_str().map(Into::into);
            (if is_changed { UndoState::Changed } else { UndoState::Failed }, reason)
        }
        _ => (UndoState::InDoubt, Some(format!("Check the target, and resolve {id}"))),
    };
    let indexes = records.into_iter().map(|(index, _)| index);
    items.add_part(step, indexes, &item_state, reason.as_deref(), Some(id));
    Ok(())
}

/// Completes "waiting for", unless the awaited intent is a step that is simply running.
fn obstacle(
    state: &dyn Read,
    namespace: NamespaceId,
    other: &Head,
    now: LogTime,
) -> Result<Option<String>, GateError> {
    let id = other.id;
    if other.step_of().is_none() {
        return Ok(Some(format!("the end of {id}, which is still running")));
    }
    let holdup = query::holdup(state, namespace, other, now)?;
    if holdup.reason == Some("not_its_turn")
        && let Some(first) = query::before_it(state, namespace, other)?
        && let Some(head) = query::head(state, namespace, first)?
    {
        let holdup = query::holdup(state, namespace, &head, now)?;
        let why = match (holdup.frozen_by, holdup.reason) {
            _ if head.phase == Phase::InDoubt => " and is in doubt; resolve it to continue".into(),
            (Some(freeze), _) => format!(" and is frozen by {freeze}; cancel it to continue"),
            (None, Some(reason)) => format!(" and is held back: {reason}"),
            (None, None) => String::new(),
        };
        return Ok(Some(format!("the intent {first}, which must run first{why}")));
    }
    Ok(match (holdup.frozen_by, holdup.reason) {
        (Some(freeze), _) => Some(format!("the end of the freeze {freeze}")),
        (None, Some(reason)) => Some(format!("{id}, which is held back: {reason}")),
        _ if other.phase == Phase::Allowed && other.runs_by.is_none() => {
            let resource = query::resource(state, namespace, other)?;
            Some(format!("a worker that restores calls to {resource}"))
        }
        _ => None,
    })
}

fn parsed(text: Option<&str>) -> Value {
    text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}

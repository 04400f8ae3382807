//! The progress of an undo, which follows from its plan and the results of its steps.

use api::UndoState;
use gate::GateError;
use gate::restore::rollback_results;
use gate::undo::{Plan, Step, Work, awaited};
use ledger::{Head, Read, query};
use serde_json::Value;
use types::{IntentId, LogTime, NamespaceId, Phase};

use super::items::Items;

const NOT_RUN: &str = "The undo did not run this step; repeat the undo";

pub(super) fn read(
    state: &dyn Read,
    namespace: NamespaceId,
    undo: &Head,
    now: LogTime,
    limit: usize,
) -> Result<api::Undo, GateError> {
    let content = query::content(state, namespace, undo.id, undo.revision)?;
    let plan = Plan::read(state, namespace, undo)?.unwrap_or_default();
    let row = query::undo_row(state, namespace, undo.id)?;
    let is_open = matches!(undo.phase, Phase::Held | Phase::Allowed);
    let mut items = Items::left_out_by(&plan);
    for (number, step) in (0..).zip(&plan.steps) {
        match query::undo_step(state, namespace, undo.id, number)? {
            Some(id) => add_submitted(&mut items, state, namespace, step, id)?,
            None if is_open && number >= row.next => {
                items.add_step(step, &UndoState::Pending, None, None);
            }
            None => items.add_step(step, &UndoState::Deferred, Some(NOT_RUN), None),
        }
    }
    let other = awaited(state, namespace, &row, &plan)?;
    let is_step_running = other.is_some() && row.last.is_some();
    let done = !is_open && !is_step_running;
    let waiting_for = match other {
        _ if undo.phase == Phase::Held => Some("approval".into()),
        Some(other) if !done => obstacle(state, namespace, &other, now)?,
        _ => None,
    };
    let (total, counts) = (items.total(), items.counts());
    let restored = counts.get(UndoState::Restored.as_str()).copied().unwrap_or(0);
    let partly_restored = items.partly_restored();
    let rest = items
        .into_sorted()
        .filter(|item| !matches!(item.state, UndoState::Restored | UndoState::Pending));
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
        complete: done && restored == total && content.redacted.is_none(),
        steps: row.steps,
        steps_done: row.next - u64::from(is_step_running),
        waiting_for,
        withdrawn: plan.withdraws.len() as u64,
        restored,
        partly_restored,
        warning: plan.warning,
        total,
        counts,
        rest: rest.take(limit).collect(),
    })
}

fn add_submitted(
    items: &mut Items,
    state: &dyn Read,
    namespace: NamespaceId,
    step: &Step,
    id: IntentId,
) -> Result<(), GateError> {
    let head = query::head(state, namespace, id)?.ok_or(GateError::NotFound("the step"))?;
    let (item_state, reason): (_, Option<String>) = match head.phase {
        _ if query::is_under_way(state, namespace, &head)? => (UndoState::Pending, None),
        Phase::Blocked => {
            let reasons = query::content(state, namespace, id, head.revision)?.decision.reasons;
            let first = reasons.into_iter().next().map(|reason| reason.message);
            (UndoState::Blocked, head.decided.and_then(|decided| decided.reason).or(first))
        }
        Phase::Cancelled | Phase::Expired => (UndoState::Deferred, Some(NOT_RUN.into())),
        _ if matches!(step.work, Work::Records { .. }) => {
            let results = rollback_results(state, namespace, &head)?;
            if !results.is_empty() {
                items.add_records(step, results, Some(id));
                return Ok(());
            }
            (UndoState::InDoubt, Some("The result of its rollback has been erased".into()))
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
    items.add_step(step, &item_state, reason.as_deref(), Some(id));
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
    let resource = query::content(state, namespace, id, other.revision)?.proposal.destination;
    let holdup = query::holdup(state, namespace, (other, &resource), now)?;
    if holdup.reason == Some("not_its_turn")
        && let Some(first) = query::before_it(state, namespace, other)?
        && let Some(head) = query::head(state, namespace, first)?
    {
        let resource = query::content(state, namespace, first, head.revision)?.proposal.destination;
        let holdup = query::holdup(state, namespace, (&head, &resource), now)?;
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
            Some(format!("a worker that restores calls to {resource}"))
        }
        _ => None,
    })
}

fn parsed(text: Option<&str>) -> Value {
    text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}

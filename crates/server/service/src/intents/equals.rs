//! Equal intents in responses and decisions.
//!
//! Invariant: a second equal intent is approved only with an explicit `repeat: true`.

use std::sync::Arc;

use cluster_log::Progress;
use gate::{ErrorCode, Freshness, Gate, GateError};
use ledger::forms::intents::{Content, Head, WaitingFor};
use ledger::query::{self, Read};
use types::{IntentId, LogIndex, NamespaceId, Phase, Role};

use crate::intents::rejections::rejected_before;
use crate::intents::waiting;
use crate::request::call::bounded;
use crate::response::problem::Problem;

/// Equal intents in responses.
pub(crate) fn view(equal: &[Head]) -> Vec<api::EqualIntent> {
    let shown = |head: &Head| {
        let (phase, status) = (head.phase.name(), head.phase.status());
        api::EqualIntent { id: head.id.to_string(), phase: phase.into(), status: status.into() }
    };
    equal.iter().map(shown).collect()
}

/// Notes for the response to an intent that was just held: equal ones, an earlier rejection, and
/// why nobody can approve it. Omitted if they cannot be read.
pub(crate) async fn notes_at(
    gate: &Gate,
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
    min_index: LogIndex,
) -> api::ReviewNotes {
    if head.phase != Phase::Held {
        return api::ReviewNotes::default();
    }
    let read = gate.read(Freshness::including(min_index), |state, progress| {
        let equal = gate.equals().of(state, namespace, (head, content)).unwrap_or_default();
        let rejected = rejected_before(state, namespace, progress.time, head.agent, head, content)?;
        // The rest of the answer describes the intent as it was held, and this must agree with it.
        let waiting_for = match query::head(state, namespace, head.id)? {
            Some(now) if now.changed_index == head.changed_index => {
                gate.waiting_for(state, progress, namespace, &now)?
            }
            _ => None,
        };
        let waiting = waiting_for.as_ref();
        Ok(api::ReviewNotes {
            too_few_approvers: too_few(gate, state, progress, namespace, head, content, waiting)?,
            waiting_for: waiting_for
                .filter(|found| found.impasse().is_some())
                .map(|found| waiting::view(&found, Role::Agent)),
            equal_intents: view(&equal),
            rejected_before: rejected,
        })
    });
    bounded(read).await.map(|(notes, _)| notes).unwrap_or_default()
}

/// How many people may approve a held intent, if fewer than required.
pub(crate) fn too_few(
    gate: &Gate,
    state: &dyn Read,
    progress: Progress,
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
    waiting_for: Option<&WaitingFor>,
) -> Result<Option<api::TooFewApprovers>, GateError> {
    // An intent that waits for people has enough of them.
    if head.phase != Phase::Held || matches!(waiting_for, Some(WaitingFor::People(_))) {
        return Ok(None);
    }
    let needed = head.approval.rule.count.max(1);
    let possible = gate.count_approvers(state, progress, namespace, head, content)?;
    Ok((possible < needed).then_some(api::TooFewApprovers { needed, possible }))
}

/// Refuses to approve a held intent if an equal one was approved while it was held. The request
/// must have made a linearizable read.
///
/// # Errors
/// 409 `equal_intent_approved`, which names the other.
pub(crate) async fn refuse_unseen_repeat(
    gate: &Arc<Gate>,
    namespace: NamespaceId,
    id: IntentId,
) -> Result<(), Problem> {
    match gate.approved_equal(namespace, id).await? {
        None => Ok(()),
        Some((other, phase)) => {
            let message = format!(
                "the equal intent {other} was approved while {id} was held; send `repeat: true` \
                 to execute this one too, or reject it"
            );
            Err(Problem::new(ErrorCode::EqualIntentApproved, message)
                .with(|body| &mut body.equal_intent, other.to_string())
                .with(|body| &mut body.phase, phase.name()))
        }
    }
}

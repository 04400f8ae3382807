//! What the ledger, the log and the metrics are told of a connector's outcome.

use ledger::forms::execution::{AttemptEnd, OrderRow, ReportAttempt};
use serde_json::{Value, json};
use types::Effect;

use crate::connectors::Outcome;
use crate::meters::Counted;

/// Logs an attempt that has not succeeded.
pub(super) fn log(ended: AttemptEnd, order: &OrderRow, destination: &str, why: &str) {
    let OrderRow { intent, id: execution, attempt, .. } = *order;
    macro_rules! line {
        ($level:ident, $message:literal) => {
            tracing::$level!(%intent, %execution, destination, attempt, why, $message)
        };
    }
    match counted(ended) {
        Counted::Failed => line!(warn, "execution failed"),
        Counted::InDoubt => line!(warn, "execution in doubt"),
        Counted::NotStarted => line!(info, "execution not started"),
        Counted::Succeeded => {}
    }
}

/// Its label in metrics.
pub(super) fn counted(ended: AttemptEnd) -> Counted {
    match ended {
        AttemptEnd::Succeeded => Counted::Succeeded,
        AttemptEnd::Failed(_) | AttemptEnd::RuledOut => Counted::Failed,
        AttemptEnd::InDoubt | AttemptEnd::Interrupted => Counted::InDoubt,
        AttemptEnd::NotStarted | AttemptEnd::Drifted => Counted::NotStarted,
    }
}

/// How an attempt ended, its result, and why it has not succeeded.
type AttemptReport = (AttemptEnd, Option<Value>, Option<String>);

/// What is reported of an outcome.
pub(super) fn reported(outcome: Outcome) -> AttemptReport {
    match outcome {
        Outcome::Succeeded { answer, .. } => (AttemptEnd::Succeeded, Some(answer), None),
        Outcome::Failed { effect, why, answer } => {
            let result = json!({ "error": why, "answer": answer });
            (AttemptEnd::Failed(effect), Some(result), Some(why))
        }
        Outcome::Unreachable { why, answer } => {
            let result = json!({ "error": why, "answer": answer });
            (AttemptEnd::Failed(Effect::None), Some(result), Some(why))
        }
        Outcome::RuledOut { why, answer } => {
            let result = json!({ "error": why, "answer": answer });
            (AttemptEnd::RuledOut, Some(result), Some(why))
        }
        Outcome::Doubt { why, answer } => {
            (AttemptEnd::InDoubt, Some(json!({ "error": why, "answer": answer })), Some(why))
        }
        Outcome::Interrupted { why, answer, .. } => {
            (AttemptEnd::Interrupted, Some(json!({ "error": why, "answer": answer })), Some(why))
        }
        Outcome::Drifted { why } => (AttemptEnd::Drifted, None, Some(why)),
        Outcome::OverCeiling { why, measured } => (AttemptEnd::Drifted, Some(measured), Some(why)),
        Outcome::NotReady { why } | Outcome::Unavailable { why, .. } => not_started(&why),
    }
}

pub(super) fn not_started(why: &str) -> AttemptReport {
    (AttemptEnd::NotStarted, None, Some(why.to_owned()))
}

/// The command that records how the attempt of an order ended.
pub(super) fn command(order: &OrderRow, (ended, result, why): AttemptReport) -> ReportAttempt {
    ReportAttempt { execution: order.id, ended, result: result.map(|it| it.to_string()), why }
}

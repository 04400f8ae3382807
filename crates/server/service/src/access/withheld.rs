//! What agents and workers are not given of an intent that they may read.
//!
//! Invariant: they get no value that the gate has read at a target, whether for a preview, for a
//! look-up or after a write. A rollback consists of such values, so only its worker gets them.
//! Rows are changed after they are read, and never in the ledger.

use gate::without_quoted_values;
use ledger::forms::audit::LeafBody;
use ledger::forms::execution::OrderRow;
use ledger::forms::intents::{Content, Head};
use ledger::forms::previews::PreviewRow;
use ledger::query::TrailPage;
use serde_json::Value;
use types::{Reason, Role};

use crate::compat::trail::EXECUTOR;

/// The members of a write's report that have values of the target.
const READ_BACK: [&str; 5] = ["kept_as", "generated", "replaced", "literals", "defaults"];
/// The rules whose messages never quote a payload.
const RULES_WITHOUT_VALUES: [&str; 8] = [
    "block_when",
    "no_policy",
    "preview_failed",
    "preview_pending",
    "require_approval",
    "require_approval_if_changes_over",
    "require_approval_if_clears",
    "require_approval_when",
];

/// What one caller is not given of one intent.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Withheld {
    /// The values that the gate has read.
    pub(crate) values: bool,
    /// The payload, because it is that of a rollback.
    pub(crate) payload: bool,
}

impl Withheld {
    pub(crate) fn new(role: Role, head: &Head, content: &Content) -> Self {
        let is_rollback = content.proposal.undoes.is_some() || head.is_undo();
        let values = !role.may_read_all();
        Self { values, payload: values && is_rollback && !role.may_work() }
    }

    /// For an intent that is only simulated.
    pub(crate) fn in_simulation(role: Role) -> Self {
        Self { values: !role.may_read_all(), payload: false }
    }

    pub(crate) fn filter_head(self, head: &mut Head) {
        let by_gate = head.decided.as_mut().filter(|decided| decided.by.is_none());
        if let Some(reason) = by_gate.and_then(|decided| decided.reason.as_mut()) {
            self.filter_error(reason);
        }
    }

    pub(crate) fn filter_content(self, content: &mut Content) {
        let decision = &mut content.decision;
        let has_failed = decision.reasons.iter().any(|reason| reason.rule == "preview_failed");
        let is_target_read = has_failed || decision.rows.is_some() || decision.lookups().is_some();
        self.filter_reasons(&mut decision.reasons, is_target_read);
        if self.payload {
            // A digest without a salt confirms a guess.
            content.proposal.payload_digest = None;
        }
    }

    pub(crate) fn filter_reasons(self, reasons: &mut [Reason], is_target_read: bool) {
        for Reason { rule, message, hits, .. } in reasons.iter_mut().filter(|_| self.values) {
            self.filter_error(message);
            // Rules find the values of a preview under the `before` of each record.
            let is_about_before = |text: &String| text.contains(".before");
            let may_quote = self.payload
                || is_about_before(message)
                || hits.iter().any(|hit| is_about_before(&hit.path));
            let has_amounts = rule == "budgets" && is_target_read;
            let compares = rule == "require_approval_if_changes_over"
                && message.contains("(observed)")
                && hits.iter().any(|hit| hit.path != "$.sql");
            if may_quote && !RULES_WITHOUT_VALUES.contains(&rule.as_str()) {
                *message = format!("The rule `{rule}` applies; reviewers see its message");
            } else if has_amounts {
                remove_amounts(message);
            }
            if may_quote || has_amounts || compares {
                hits.iter_mut().for_each(|hit| hit.excerpt.clear());
            }
        }
    }

    pub(crate) fn filter_preview(self, preview: &mut PreviewRow) {
        if let Some(fault) = &mut preview.fault {
            self.filter_error(fault);
        }
    }

    /// A result that the agent or a worker has reported stays as it is.
    pub(crate) fn filter_order(self, order: &mut OrderRow) {
        if order.executor.is_some() {
            let result = order.report.as_mut().and_then(|report| report.result.as_mut());
            result.into_iter().chain(&mut order.account).for_each(|text| self.filter_result(text));
        }
    }

    pub(crate) fn filter_trail(self, trail: &mut TrailPage) {
        for (leaf, detail) in &mut trail.entries {
            let is_of_caller = matches!(leaf.body, LeafBody::Reported { .. })
                && detail.actor_name.as_deref() != Some(EXECUTOR);
            if let Some(text) = detail.reason.as_mut().filter(|_| !is_of_caller) {
                self.filter_result(text);
            }
        }
    }

    pub(crate) fn filter_error(self, error: &mut String) {
        if self.values {
            error.truncate(without_quoted_values(error, self.payload).len());
        }
    }

    /// Filters what the executor has reported, which is a JSON object or an error.
    fn filter_result(self, text: &mut String) {
        if !self.values {
            return;
        }
        match serde_json::from_str::<Value>(text) {
            Ok(mut result) if result.is_object() => {
                self.filter_report(&mut result);
                *text = result.to_string();
            }
            _ => self.filter_error(text),
        }
    }

    /// A failure has its report under `answer`, and a report has its refusals under `answers`.
    fn filter_report(self, report: &mut Value) {
        let Some(members) = report.as_object_mut() else { return };
        // The answer to a rollback may repeat what it has sent.
        members.retain(|name, _| {
            !(READ_BACK.contains(&name.as_str()) || self.payload && name == "body")
        });
        for (name, value) in members {
            match (name.as_str(), value) {
                ("error", Value::String(error)) => self.filter_error(error),
                ("answer", answer) => self.filter_report(answer),
                ("answers", Value::Array(answers)) => {
                    answers.iter_mut().for_each(|answer| self.filter_report(answer));
                }
                _ => {}
            }
        }
    }
}

/// Removes the amounts from the message of an exceeded budget. Its `sum` and its `max` may both
/// come from the target.
fn remove_amounts(message: &mut String) {
    const LAST: &str = " allowed";
    let start = message.find("` is exceeded").and_then(|at| Some(at + message[at..].find(": ")?));
    let end = message.rfind(LAST).map(|at| at + LAST.len());
    if let Some((start, end)) = start.zip(end).filter(|(start, end)| start < end) {
        message.replace_range(start..end, "");
    }
}

//! What agents and workers are not given of an intent that they may read.
//!
//! Invariant: they get no value that the gate has read at a target, whether for a preview, for a
//! look-up or after a write. A rollback consists of such values, so only its worker gets them.
//! Rows are changed after they are read, and never in the ledger.

use ledger::forms::audit::LeafBody;
use ledger::forms::execution::OrderRow;
use ledger::forms::intents::{Content, Head};
use ledger::forms::previews::PreviewRow;
use ledger::query::TrailPage;
use serde_json::Value;
use types::{Phase, Reason, Role};

use crate::audit::results::EXECUTOR;

/// The members of the executor's reports that have no value which it has read. They are those of
/// records, of HTTP answers, of mails and of statements.
#[rustfmt::skip]
const MEMBERS_WITHOUT_VALUES: &[&str] = &[
    "error", "answer", "answers", "attempt", "records", "record", "id", "answered_as", "written",
    "written_before", "refused", "changed_by_others", "in_doubt", "not_written", "unverified",
    "left", "ignored", "unrestored", "hidden", "dropped", "rewritten", "compared", "count",
    "fields", "http_status", "truncated", "accepted", "mails", "mail", "not_sent", "code", "text",
    "for_good", "tables", "side_effects",
];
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
/// After each of these, and a colon, a rule or PostgreSQL may quote a row.
const QUOTING_ERRORS: [&str; 6] = [
    "A new rule blocks ",
    "PostgreSQL error ",
    // These are in errors that were stored without a code.
    "invalid input syntax for ",
    "invalid input value for ",
    "field value out of range",
    "malformed array literal",
];
/// After each of these, and a colon, an HTTP target may repeat what it was sent.
const HTTP_ANSWERS: [&str; 2] = ["the target refused ", "its body says "];

/// What one caller is not given of one intent.
#[derive(Debug, Clone, Copy, Default)]
pub struct Withheld {
    /// The values that the gate has read.
    pub values: bool,
    /// The payload, because it is that of a rollback.
    pub payload: bool,
    /// The amounts of budgets, because the policy has read the target.
    amounts: bool,
    /// The message of the rule that has blocked the intent.
    verdict: bool,
}

impl Withheld {
    /// For a revision that has not been filtered yet.
    #[must_use]
    pub fn new(role: Role, head: &Head, Content { proposal, decision, .. }: &Content) -> Self {
        if role.may_read_all() {
            return Self::default();
        }
        let payload = (proposal.undoes.is_some() || head.is_undo()) && !role.may_work();
        let has_failed = decision.reasons.iter().any(|reason| reason.rule == "preview_failed");
        let amounts = has_failed || decision.rows.is_some() || decision.lookups().is_some();
        let withheld = Self { values: true, payload, amounts, verdict: false };
        let blocking = decision.reasons.first().filter(|_| head.phase == Phase::Blocked);
        Self { verdict: blocking.is_some_and(|reason| withheld.hides_message(reason)), ..withheld }
    }

    /// For an intent that is only simulated.
    #[must_use]
    pub fn in_simulation(role: Role) -> Self {
        Self { values: !role.may_read_all(), ..Self::default() }
    }

    /// For a reply or a simulation, whose reasons come without their look-ups.
    #[must_use]
    pub fn with_lookups(self, has_lookups: bool) -> Self {
        Self { amounts: self.amounts || self.values && has_lookups, ..self }
    }

    /// Filters the gate's own reason for ending an intent, which may repeat a rule's message.
    pub fn filter_verdict(self, text: &mut String) {
        self.filter_error(text);
        if self.verdict {
            *text = "A rule blocks it; reviewers see its message".into();
        } else if self.amounts {
            remove_amounts(text);
        }
    }

    /// Filters the reasons of a revision, and the digest of its payload.
    pub fn filter_content(self, content: &mut Content) {
        self.filter_reasons(&mut content.decision.reasons);
        if self.payload {
            // A digest without a salt confirms a guess.
            content.proposal.payload_digest = None;
        }
    }

    /// Filters the messages and the excerpts of rules.
    pub fn filter_reasons(self, reasons: &mut [Reason]) {
        for reason in reasons.iter_mut().filter(|_| self.values) {
            self.filter_error(&mut reason.message);
            let (may_quote, is_hidden) = (self.may_quote(reason), self.hides_message(reason));
            let Reason { rule, message, hits, .. } = reason;
            let has_amounts = rule == "budgets" && self.amounts;
            let compares = rule == "require_approval_if_changes_over"
                && message.contains("(observed)")
                && hits.iter().any(|hit| hit.path != "$.sql");
            if is_hidden {
                *message = format!("The rule `{rule}` applies; reviewers see its message");
            } else if has_amounts {
                remove_amounts(message);
            }
            if may_quote || has_amounts || compares {
                hits.iter_mut().for_each(|hit| hit.excerpt.clear());
            }
        }
    }

    fn may_quote(self, Reason { message, hits, .. }: &Reason) -> bool {
        // Rules find the values of a preview under the `before` of each record.
        let is_about_before = |text: &str| text.contains(".before");
        self.payload
            || is_about_before(message)
            || hits.iter().any(|hit| is_about_before(&hit.path))
    }

    fn hides_message(self, reason: &Reason) -> bool {
        self.may_quote(reason) && !RULES_WITHOUT_VALUES.contains(&reason.rule.as_str())
    }

    /// Filters the error of a preview.
    pub fn filter_preview(self, preview: &mut PreviewRow) {
        if let Some(fault) = &mut preview.fault {
            self.filter_error(fault);
        }
    }

    /// A result that the agent or a worker has reported stays as it is.
    pub fn filter_order(self, order: &mut OrderRow) {
        if order.executor.is_some() {
            let result = order.report.as_mut().and_then(|report| report.result.as_mut());
            result.into_iter().chain(&mut order.account).for_each(|text| self.filter_result(text));
        }
    }

    /// Filters the texts next to the leaves.
    pub fn filter_trail(self, trail: &mut TrailPage) {
        for (leaf, detail) in &mut trail.entries {
            let Some(text) = &mut detail.reason else { continue };
            match leaf.body {
                LeafBody::Reported { .. } if detail.actor_name.as_deref() != Some(EXECUTOR) => {}
                LeafBody::Reported { .. } => self.filter_result(text),
                LeafBody::Ended { .. } => self.filter_verdict(text),
                _ => self.filter_error(text),
            }
        }
    }

    /// Cuts an error off where its target may quote a value that the agent has not sent.
    pub fn filter_error(self, error: &mut String) {
        let signs = QUOTING_ERRORS.iter().chain(HTTP_ANSWERS.iter().filter(|_| self.payload));
        let start = signs.filter(|_| self.values).filter_map(|sign| error.find(*sign)).min();
        if let Some(end) = start.and_then(|start| Some(start + error[start..].find(": ")?)) {
            error.truncate(end);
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
            MEMBERS_WITHOUT_VALUES.contains(&name.as_str()) || name == "body" && !self.payload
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

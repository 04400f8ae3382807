//! What messages of every kind say: the event, the intent, why it is held and what would be lost.
//!
//! Invariant: text of agents is data. It is bounded and on one line, after words of the gate, so
//! that none passes for a line of the gate's own.

use std::cmp::Reverse;

use audit_json::times::iso;
use gate::{Dispatch, NotifiedIntent, NotifiedNeed, TargetChanges};
use ledger::forms::intents::WaitingFor;
use ledger::forms::outward::{DeliveryRow, DeliveryStatus, Receiver};
use ledger::forms::people::DelegationRow;
use ledger::forms::previews::DiffCounts;
use serde_json::{Value, json};
use types::words::counted;
use types::{AgentId, DeliveryId, Digest, IntentId, LogTime, NamespaceId, Notice, Outcome, Phase};

use crate::values::Values;

/// Characters of one reason.
pub(crate) const REASON_CHARS_MAX: usize = 300;
/// Reasons shown.
const REASONS_MAX: usize = 8;
/// Characters that the reasons of a hold share. With the other lines they fit a section of Slack.
const REASONS_CHARS_MAX: usize = 1_600;
/// Characters of a name.
pub(crate) const NAME_CHARS_MAX: usize = 120;
/// Characters of a name where several events are named: Slack refuses a section of more than 3,000
/// (<https://docs.slack.dev/reference/block-kit/blocks/section-block>).
pub(crate) const SHORT_NAME_CHARS_MAX: usize = 60;
/// Events of one message that are named; the others are counted.
const NAMED_MAX: usize = 10;
/// People whom one message lists as asked.
const ASKED_MAX: usize = 32;

/// How a receiver takes text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Style {
    /// As it is.
    Plain,
    /// With `&`, `<` and `>` escaped, so that no payload mentions a channel or hides a link
    /// (<https://docs.slack.dev/messaging/formatting-message-text>).
    Slack,
}

/// One message about one event, or about many of one kind.
pub(crate) struct Message {
    pub(crate) title: String,
    /// What the agent sent, if the channel shows that.
    pub(crate) values: Option<Values>,
    pub(crate) lines: Vec<String>,
    /// What to do next, in the gate's own words.
    pub(crate) next: &'static str,
    /// Where to do it: the intent's page, or the queue for several. It only shows.
    pub(crate) link: Option<String>,
    /// How to do it without the page.
    pub(crate) command: String,
}

impl Message {
    /// `others` are the further events in it; `page` is the address of the review page.
    pub(crate) fn of(
        dispatch: &Dispatch,
        others: &[Dispatch],
        page: Option<&str>,
        style: Style,
    ) -> Self {
        if dispatch.is_test {
            return Self::for_test(dispatch, page, style);
        }
        if let Some(delegation) = &dispatch.row.delegation {
            return Self::for_delegator(dispatch, delegation, page, style);
        }
        let (id, notice) = (dispatch.row.intent, dispatch.row.notice);
        let (next, command) = match notice {
            _ if notice.asks_for_approval() => ("Review and decide", "intent show"),
            Notice::InDoubt => ("Check the target, then resolve the doubt", "intent resolve"),
            _ => ("What happened", "audit show"),
        };
        let happened = match &dispatch.intent {
            intent if intent.is_confirmed => "Confirmed by the agent's owner",
            intent if intent.has_no_approver() => "Held, and nobody can approve",
            _ => happened(notice),
        };
        if others.is_empty() {
            return Self {
                title: format!("{happened}: {}", style.name(&dispatch.destination)),
                values: dispatch.values.as_ref().map(|values| Values::new(values, style)),
                lines: details(dispatch, style),
                next,
                link: page.map(|page| format!("{page}/#/intent/{id}")),
                command: format!("qgate {command} {id}"),
            };
        }
        Self {
            title: format!("{happened}: {} intents", others.len() + 1),
            values: None,
            lines: several([dispatch].into_iter().chain(others).collect(), style),
            next,
            link: page.map(|page| format!("{page}/")),
            command: "qgate intent list".into(),
        }
    }

    fn for_test(dispatch: &Dispatch, page: Option<&str>, style: Style) -> Self {
        let sender = style.name(&dispatch.row.actor);
        Self {
            title: "Test message from Quorum Gate".into(),
            values: None,
            lines: vec![format!("{sender} is testing this channel, and there is nothing to do")],
            next: "See what awaits approval",
            link: page.map(|page| format!("{page}/")),
            command: "qgate queue list".into(),
        }
    }

    fn for_delegator(
        dispatch: &Dispatch,
        delegation: &DelegationRow,
        page: Option<&str>,
        style: Style,
    ) -> Self {
        let from = dispatch.intent.asked.first().map_or("", |(_, name)| name);
        let [from, to, admin] =
            [from, &dispatch.agent, &dispatch.row.actor].map(|name| style.name(name));
        Self {
            title: format!("{}: {from}", happened(Notice::Delegated)),
            values: None,
            lines: vec![
                format!("The admin {admin} has arranged that {to} may approve in your place"),
                format!("Resources: {}", style.words(&dispatch.destination, REASON_CHARS_MAX)),
                format!("From {} until {}", iso(delegation.start()), iso(delegation.until)),
            ],
            next: "If you do not want that, revoke the delegation",
            link: page.map(|page| format!("{page}/#/people")),
            command: format!("qgate delegation revoke {}", delegation.id),
        }
    }
}

impl Style {
    pub(crate) fn name(self, text: &str) -> String {
        self.words(text, NAME_CHARS_MAX)
    }

    /// Text of somebody, on one line. Slack counts its characters as they are escaped.
    pub(crate) fn words(self, text: &str, chars_max: usize) -> String {
        let (mut line, mut length) = (String::new(), 0);
        for sign in text.chars() {
            let mut written = [0; 4];
            let written = match sign {
                '&' if self == Self::Slack => "&amp;",
                '<' if self == Self::Slack => "&lt;",
                '>' if self == Self::Slack => "&gt;",
                // Separators of lines, and what turns the direction of the text after it.
                '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => " ",
                sign if sign.is_control() => " ",
                sign => sign.encode_utf8(&mut written),
            };
            length += written.chars().count();
            if length > chars_max {
                line.push('…');
                break;
            }
            line.push_str(written);
        }
        line
    }
}

fn happened(notice: Notice) -> &'static str {
    match notice {
        Notice::Held => "Held for approval",
        Notice::Approved => "Approved",
        Notice::Rejected => "Rejected",
        Notice::Cancelled => "Cancelled",
        Notice::Escalated => "Escalated, since it still waits for approval",
        Notice::Expiring => "Expires soon, and nobody has decided",
        Notice::Expired => "Expired",
        Notice::Executed => "Executed",
        Notice::Failed => "Failed",
        Notice::InDoubt => "In doubt: it is unknown whether it was done",
        Notice::Delegated => "Approvals delegated",
    }
}

/// Many equal events: what they would lose together, and the first of them by what they would lose.
fn several(mut all: Vec<&Dispatch>, style: Style) -> Vec<String> {
    let mut lines = Vec::new();
    if all.iter().any(|one| one.row.notice.asks_for_approval()) {
        let lost = |one: &Dispatch| match one.intent.changes {
            TargetChanges::Read(counts) => (counts.cleared_fields, counts.unknown),
            _ => (0, 0),
        };
        all.sort_by_key(|one| Reverse(lost(one)));
        let (cleared, missing): (Vec<u64>, Vec<u64>) = all.iter().map(|one| lost(one)).unzip();
        lines.extend(losses(cleared.iter().sum(), missing.iter().sum()));
    }
    lines.extend(all.iter().take(NAMED_MAX).map(|dispatch| {
        let records = shown_count(dispatch.record_count);
        let short = |name: &str| style.words(name, SHORT_NAME_CHARS_MAX);
        let (what, by) = (short(&dispatch.destination), short(&dispatch.agent));
        format!("• {what}{records}, asked by {by}, {}", dispatch.row.intent)
    }));
    if all.len() > NAMED_MAX {
        lines.push(format!("and {} more", all.len() - NAMED_MAX));
    }
    lines
}

fn details(dispatch: &Dispatch, style: Style) -> Vec<String> {
    let Dispatch { row, intent, .. } = dispatch;
    let mut lines = vec![asked_by(dispatch, style)];
    if dispatch.is_restricted {
        lines.push("Its content is restricted, so this message does not show it".into());
    }
    if let Some(trigger) = &dispatch.trigger {
        lines.push(format!("Trigger: {}", style.name(trigger)));
    }
    if !row.notice.asks_for_approval() {
        lines.push(format!("By {}", style.name(&row.actor)));
        if let Some(reason) = &row.reason {
            lines.push(format!("Reason: {}", style.words(reason, REASON_CHARS_MAX)));
        }
        return lines;
    }
    // Rules of two documents may give the same reason; people read it once.
    let mut said: Vec<String> = Vec::new();
    for reason in dispatch.reasons.iter().filter(|reason| reason.outcome != Outcome::Allow) {
        let text = crate::values::reason_text(dispatch, reason);
        if !said.contains(&text) {
            said.push(text);
        }
    }
    let chars_max = REASONS_CHARS_MAX / said.len().clamp(1, REASONS_MAX);
    let shown = said.iter().take(REASONS_MAX);
    lines.extend(shown.map(|said| format!("• {}", style.words(said, chars_max))));
    if said.len() > REASONS_MAX {
        lines.push(format!("and {} more", said.len() - REASONS_MAX));
    }
    lines.extend(warning(intent));
    let obstacle = intent.waiting_for.iter().filter(|one| !matches!(one, WaitingFor::People(_)));
    lines.extend(obstacle.map(|one| one.message().into()));
    lines.extend(needed(intent).map(|needed| style.words(&needed, REASON_CHARS_MAX)));
    lines
}

/// The people whom an intent asks by name, for programs.
pub(crate) fn asked_people(intent: &NotifiedIntent) -> Value {
    let person = |(id, name): &(AgentId, String)| {
        let name = Style::Plain.words(name, SHORT_NAME_CHARS_MAX);
        json!({ "id": id.to_string(), "name": name })
    };
    intent.asked.iter().take(ASKED_MAX).map(person).collect()
}

/// Who asked for which intent.
pub(crate) fn asked_by(dispatch: &Dispatch, style: Style) -> String {
    let (by, records) = (style.name(&dispatch.agent), shown_count(dispatch.record_count));
    format!("Asked by {by}{records}, intent {}", dispatch.row.intent)
}

/// What an approval would lose, or that this is not known.
pub(crate) fn warning(intent: &NotifiedIntent) -> Option<String> {
    match intent.changes {
        TargetChanges::NotRead => None,
        TargetChanges::Pending => Some("What it would overwrite is still being read".into()),
        TargetChanges::Unreadable => {
            Some("Warning: the target could not be read, so what it overwrites is unknown".into())
        }
        TargetChanges::Read(counts) => losses(counts.cleared_fields, counts.unknown),
    }
}

fn losses(cleared: u64, missing: u64) -> Option<String> {
    let cleared = (cleared > 0).then(|| format!("{} would be cleared", counted(cleared, "field")));
    let missing =
        (missing > 0).then(|| format!("{} not found at the target", counted(missing, "record")));
    let both: Vec<String> = cleared.into_iter().chain(missing).collect();
    (!both.is_empty()).then(|| format!("Warning: {}", both.join("; ")))
}

/// Who must approve, unless any one reviewer is enough, and who may confirm instead.
fn needed(intent: &NotifiedIntent) -> Option<String> {
    if let Some((_, owner)) = intent.asked.first().filter(|_| intent.owner_may_confirm) {
        return Some(format!(
            "A reviewer can approve it, or its agent's owner can confirm it: {owner}"
        ));
    }
    let need = |need: &NotifiedNeed| {
        let mut names = need.names.clone();
        if let Some(group) = names.first_mut().filter(|_| need.is_fallback) {
            group.push_str(" (the fallback group)");
        }
        format!("{} of {}", need.count, names.join(" or "))
    };
    let needs: Vec<String> = intent.needs.iter().map(need).collect();
    let approvals = counted(intent.required, "approval");
    match needs.is_empty() {
        true => (intent.required > 1).then(|| format!("Needs {approvals}")),
        false => Some(format!("Needs {approvals}: {}", needs.join(", "))),
    }
}

/// The count of records, if there is one.
fn shown_count(count: Option<u64>) -> String {
    count.map(|count| format!(", {}", counted(count, "record"))).unwrap_or_default()
}

/// A notification to try templates with; `is_full` says whether it has all that may be missing.
pub(crate) fn sample(notice: Notice, is_full: bool) -> Dispatch {
    let at = LogTime(1_790_000_000_000);
    let read = TargetChanges::Read(DiffCounts::default());
    Dispatch {
        row: DeliveryRow {
            id: DeliveryId(9),
            to: Receiver::Channel("ops".into()),
            intent: IntentId(7),
            notice,
            fired_at: at,
            actor: "rita".into(),
            reason: is_full.then(|| "no".into()),
            attempts: 0,
            status: DeliveryStatus::Pending,
            at,
            error: None,
            posted: None,
            updates: None,
            delegation: None,
        },
        namespace: NamespaceId::DEFAULT,
        namespace_name: "default".into(),
        to: None,
        destination: "crm.contacts".into(),
        trigger: is_full.then(|| "write".into()),
        record_count: is_full.then_some(847),
        reasons: Vec::new(),
        agent: "enrichment-bot".into(),
        intent: NotifiedIntent {
            phase: Phase::Held,
            digest: Digest::of(b""),
            expires_at: at.plus_ms(3_600_000),
            required: 1,
            needs: Vec::new(),
            asked: Vec::new(),
            owner_may_confirm: false,
            is_confirmed: false,
            approvers: Vec::new(),
            changes: if is_full { read } else { TargetChanges::NotRead },
            waiting_for: None,
        },
        values: None,
        is_restricted: false,
        is_test: false,
        addresses: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::losing;

    #[test]
    fn a_count_is_shown_only_if_it_is_known() {
        assert_eq!(shown_count(Some(1)) + &shown_count(None), ", 1 record");
    }

    #[test]
    fn a_message_says_what_would_be_lost_and_who_is_needed() {
        let mut held = losing(705, 1);
        held.intent.required = 3;
        let need = |count, names| NotifiedNeed { count, names, ..NotifiedNeed::default() };
        held.intent.needs = vec![
            need(1, vec!["sales-ops".into()]),
            need(2, vec!["security".into(), "on-call".into()]),
        ];
        let lines = Message::of(&held, &[], None, Style::Plain).lines;
        let expected = [
            "Warning: 705 fields would be cleared; 1 record not found at the target",
            "Needs 3 approvals: 1 of sales-ops, 2 of security or on-call",
        ];
        assert_eq!(lines[3..], expected);
        held.intent.changes = TargetChanges::Unreadable;
        assert!(warning(&held.intent).unwrap().contains("could not be read"));
    }

    #[test]
    fn a_delegator_learns_who_stands_in_and_how_to_end_that() {
        let mut told = sample(Notice::Delegated, false);
        (told.agent, told.intent.asked) = ("<bob>".into(), vec![(AgentId(1), "ann".into())]);
        told.row.delegation = Some(Box::new(DelegationRow {
            id: types::DelegationId(5),
            from: AgentId(1),
            changes: 0,
            to: AgentId(2),
            resources: Vec::new(),
            until: LogTime(2_000),
            created_at: LogTime(0),
            revoked_at: None,
            reason: None,
            starts_at: Some(LogTime(1_000)),
            arranged_by: Some(AgentId(3)),
        }));
        let message = Message::of(&told, &[], None, Style::Slack);
        assert_eq!(message.title, "Approvals delegated: ann");
        let expected = [
            "The admin rita has arranged that &lt;bob&gt; may approve in your place",
            "Resources: crm.contacts",
            "From 1970-01-01T00:00:01.000Z until 1970-01-01T00:00:02.000Z",
        ];
        assert_eq!(message.lines, expected);
        assert_eq!(message.command, "qgate delegation revoke deleg_0000000000000005");
    }

    #[test]
    fn every_objection_is_shown_or_counted() {
        for (count, last) in [(5, "• Rule 5"), (11, "and 3 more")] {
            let mut held = losing(0, 0);
            let first = held.reasons[0].clone();
            let reason = |n| types::Reason { message: format!("Rule {n}"), ..first.clone() };
            held.reasons = (1..=count).map(reason).collect();
            let lines = Message::of(&held, &[], None, Style::Plain).lines;
            assert_eq!(lines.last().unwrap(), last);
        }
    }

    #[test]
    fn of_many_those_that_lose_something_are_named_first() {
        let mut others = vec![losing(0, 0); 30];
        others.extend([losing(5, 0), losing(700, 2)]);
        others[31].destination = "crm.worst".into();
        let lines = Message::of(&losing(0, 0), &others, None, Style::Plain).lines;
        let total = "Warning: 705 fields would be cleared; 2 records not found at the target";
        assert_eq!(lines[0], total);
        assert!(lines[1].starts_with("• crm.worst"), "{lines:?}");
    }
}

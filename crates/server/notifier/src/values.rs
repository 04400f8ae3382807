//! The values of an intent in a message, for channels with `show_values`.
//!
//! Invariant: every line with text of an agent begins with a bar, so that none passes for a line of
//! the gate. A value is shown in full, or the message says that it is not.

use gate::{Dispatch, KeyField, NotifiedValues, Target};
use types::name::visible;
use types::words::counted;
use types::{ChannelKind, Reason};

use crate::message::{REASON_CHARS_MAX, Style};

/// Characters that the title and the fields share. With the other lines they fit a section of
/// Slack, which has 3,000 (<https://docs.slack.dev/reference/block-kit/blocks/section-block>).
const CHARS_MAX: usize = 2_200;
/// Characters of the title.
const TITLE_CHARS_MAX: usize = 400;
const BAR: &str = "│ ";
/// Begins the further lines of one value.
const CONTINUED: &str = "\n│ ┆ ";
/// The rules whose explanations have counts and placeholders, but no values of the payload.
const RULES_WITHOUT_VALUES: [&str; 11] = [
    "block_unchecked",
    "destination_changed",
    "held_before_restore",
    "lookup_retrying",
    "lookups_changed",
    "require_approval",
    "require_approval_if_clears",
    "require_approval_if_template_error",
    "revised",
    "rules_changed",
    "unknown_windows",
];

/// What a message says about the action.
pub(crate) struct Values {
    pub(crate) lines: Vec<String>,
    /// Whether the lines have every value that matters, in full.
    pub(crate) is_complete: bool,
    /// Whether the lines warn of something.
    pub(crate) has_warning: bool,
}

impl Values {
    pub(crate) fn new(values: &NotifiedValues, style: Style) -> Self {
        let description = &values.description;
        let title = format!("{BAR}{}", style.words(&description.title, TITLE_CHARS_MAX));
        let mut room = CHARS_MAX.saturating_sub(length(&title));
        let (mut lines, mut too_long) = (vec![title], 0);
        let labels = [("(action)", &values.action), ("(on behalf of)", &values.on_behalf_of)];
        let labels = labels.into_iter().filter_map(|(name, value)| {
            Some(KeyField { name: name.into(), value: value.clone()?, omitted_chars: 0 })
        });
        for field in labels.chain(description.key_fields.iter().cloned()) {
            let escaped = |text: &str| style.words(&visible(text), usize::MAX);
            let value: Vec<String> = field.value.split('\n').map(escaped).collect();
            let value =
                if field.value.is_empty() { "(empty)".into() } else { value.join(CONTINUED) };
            let line = format!("{BAR}{}: {value}", escaped(&field.name));
            match room.checked_sub(length(&line) + 1).filter(|_| field.omitted_chars == 0) {
                Some(left) => {
                    room = left;
                    lines.push(line);
                }
                None => too_long += 1,
            }
        }
        if too_long > 0 {
            lines.push(format!("Too long for this message: {}", counted(too_long, "field")));
        }
        if let Some(more) = description.more_fields.filter(|more| *more > 0) {
            lines.push(format!("Not shown: {}", counted(more, "other value")));
        }
        if let Some(micros) = values.value_usd_micros {
            let dollars = format!("{}.{:06}", micros / 1_000_000, micros % 1_000_000);
            let dollars = dollars.trim_end_matches('0').trim_end_matches('.');
            lines.push(format!("The agent estimates the value at {dollars} USD"));
        }
        if let Some(reason) = &values.reason {
            lines.push("The agent's reason, which the gate has not verified:".into());
            lines.push(format!("{BAR}{}", style.words(&visible(reason), REASON_CHARS_MAX / 2)));
        }
        let warnings = [
            (description.is_destructive, "Warning: this deletes or overwrites something"),
            (values.has_placeholders, "Warning: unfilled placeholders would be sent as they are"),
            (values.empties_fields, "Warning: this sets a field to an empty value"),
            (values.was_rejected, "Warning: the same request was rejected before"),
        ];
        let has_warning = warnings.iter().any(|(applies, _)| *applies);
        lines.extend(
            warnings.iter().filter(|(applies, _)| *applies).map(|(_, text)| (*text).into()),
        );
        Self { lines, is_complete: description.is_complete && too_long == 0, has_warning }
    }
}

/// In UTF-16 code units, which is the strictest way in which a receiver may count.
fn length(text: &str) -> usize {
    text.encode_utf16().count()
}

/// A reason as a message gives it. Slack and email get an explanation that may quote a value only
/// if their channel shows values.
pub(crate) fn reason_text(dispatch: &Dispatch, reason: &Reason) -> String {
    let hides_values = match &dispatch.to {
        Some(Target::Channel(channel)) => {
            !channel.shows_values
                && matches!(
                    channel.kind,
                    ChannelKind::Slack | ChannelKind::SlackApp | ChannelKind::Email
                )
        }
        _ => false,
    };
    if hides_values && !RULES_WITHOUT_VALUES.contains(&reason.rule.as_str()) {
        return format!("Held by the rule {}", reason.rule);
    }
    reason.message.clone()
}

#[cfg(test)]
mod tests {
    use types::{Channel, Digest, Notice};

    use super::*;
    use crate::fixtures::dispatch;

    #[test]
    fn a_reason_that_may_quote_a_value_reaches_slack_only_with_show_values() {
        let cases = [
            ("budgets", ChannelKind::Slack, false, false),
            ("budgets", ChannelKind::Email, false, false),
            ("budgets", ChannelKind::SlackApp, true, true),
            ("budgets", ChannelKind::Json, false, true),
            ("require_approval", ChannelKind::Slack, false, true),
        ];
        for (rule, kind, shows_values, is_quoted) in cases {
            let channel = Channel {
                name: "ops".into(),
                kind,
                url: String::new(),
                secret: None,
                events: Vec::new(),
                resources: Vec::new(),
                digest: Digest::of(b""),
                source: Vec::new(),
                groups: None,
                settings: None,
                shows_values,
            };
            let to = Some(Target::Channel(Box::new(channel)));
            let held = Dispatch { to, ..dispatch(Notice::Held) };
            let reason = Reason { rule: rule.into(), ..held.reasons[0].clone() };
            assert_eq!(reason_text(&held, &reason) == reason.message, is_quoted, "{rule} {kind:?}");
        }
    }
}

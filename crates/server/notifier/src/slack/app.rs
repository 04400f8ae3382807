//! A Slack app: messages with buttons by `chat.postMessage`, and without them by `chat.update` once
//! they decide nothing any more (<https://docs.slack.dev/reference/methods/chat.postMessage>,
//! <https://docs.slack.dev/reference/methods/chat.update>).
//!
//! Invariant: the buttons of a message never change. Another digest gets a message of its own, so
//! that nobody approves what replaced the text that they have read. A message has Approve only if
//! it shows the values that matter.

use std::collections::BTreeSet;
use std::time::Duration;

use audit_json::times::iso;
use gate::Dispatch;
use ledger::forms::outward::PostedMessage;
use outbound::{OutboundAnswer, OutboundRequest};
use serde_json::{Value, json};
use types::{Channel, LogTime, Notice, SlackApp};

use super::clicks::{APPROVE, REJECT, WITH_VALUES};
use super::{payload, plain};
use crate::context::{Context, json_request};
use crate::message::{Message, REASON_CHARS_MAX, SHORT_NAME_CHARS_MAX, Style, asked_by, warning};
use crate::undelivered::{Undelivered, host_of};

/// Bytes of an answer that are read: it repeats the message.
const ANSWER_BYTES_MAX: usize = 256 * 1024;
/// Characters of a code or an id in an answer.
const WORD_CHARS_MAX: usize = 64;
/// Users whom one message mentions. With the longest ids they fit a section.
const MENTIONS_MAX: usize = 40;
/// Errors that come again however often the request is repeated. Others pass, or are mended by
/// inviting the app or by changing its token.
const FINAL: [&str; 9] = [
    "cant_update_message",
    "edit_window_closed",
    "invalid_blocks",
    "invalid_blocks_format",
    "is_archived",
    "is_inactive",
    "message_not_found",
    "msg_blocks_too_long",
    "msg_too_long",
];

/// Posts a message, or updates one; returns it if it has buttons.
pub(crate) async fn send(
    context: &Context,
    (channel, app): (&Channel, &SlackApp),
    dispatch: &Dispatch,
    others: &[Dispatch],
) -> Result<Option<PostedMessage>, Undelivered> {
    let page = context.page.as_deref();
    let has_buttons = others.is_empty() && dispatch.row.notice.asks_for_approval();
    let (method, body) = match &dispatch.row.updates {
        Some(posted) => ("chat.update", update(dispatch, posted, page)),
        None => {
            let message = Message::of(dispatch, others, page, Style::Slack);
            let mut body = match has_buttons {
                true => with_buttons(message, &channel.name, dispatch),
                false => payload(&message, None),
            };
            if let (Some(mentions), Some(blocks)) =
                (mentions(app, dispatch, others), body["blocks"].as_array_mut())
            {
                // The last block says what to do next.
                blocks.insert(blocks.len() - 1, mentions);
            }
            body["channel"] = app.conversation.as_str().into();
            ("chat.postMessage", body)
        }
    };
    let host = host_of(&channel.url)?;
    let token = context.secrets.resolve(&app.token, &dispatch.namespace_name, &host).await?;
    let headers = vec![("Authorization".to_owned(), format!("Bearer {}", token.expose()))];
    let request =
        json_request(format!("{}/{method}", channel.url), headers, body.to_string().into_bytes());
    let request = OutboundRequest { keeps: ANSWER_BYTES_MAX, ..request };
    let answer = accepted(&context.client.send(request).await?)?;
    let posted = word(&answer["channel"]).zip(word(&answer["ts"]));
    let posted = posted.filter(|_| has_buttons && dispatch.row.updates.is_none());
    let digest = dispatch.intent.digest;
    Ok(posted.map(|(conversation, ts)| PostedMessage { conversation, ts, digest }))
}

/// A block that notifies the app's users whom these intents ask by name.
fn mentions(app: &SlackApp, dispatch: &Dispatch, others: &[Dispatch]) -> Option<Value> {
    let asked = [dispatch].into_iter().chain(others).flat_map(|one| &one.intent.asked);
    let asked: BTreeSet<_> = asked.map(|(id, _)| id).collect();
    let users = app.users.iter().filter(|(_, principal)| asked.contains(principal));
    let users: Vec<String> = users.map(|(user, _)| format!("<@{user}>")).collect();
    let lead = if dispatch.row.delegation.is_some() { "For" } else { "Waiting for" };
    let mut text = format!("{lead} {}", users[..users.len().min(MENTIONS_MAX)].join(" "));
    if users.len() > MENTIONS_MAX {
        text = format!("{text} and {} more", users.len() - MENTIONS_MAX);
    }
    let text = json!({ "type": "mrkdwn", "text": text, "verbatim": true });
    (!users.is_empty()).then(|| json!({ "type": "section", "text": text }))
}

/// A message that asks for a decision on one intent.
fn with_buttons(mut message: Message, channel: &str, dispatch: &Dispatch) -> Value {
    let offers_approval = if dispatch.intent.has_no_approver() {
        false
    } else if dispatch.values.as_ref().is_some_and(|values| values.was_rejected) {
        message.lines.push("To approve it all the same, open it and confirm that.".into());
        false
    } else if message.values.as_ref().is_some_and(|values| values.is_complete) {
        true
    } else {
        message.lines.push("To approve it, open it and check its values.".into());
        false
    };
    let has_warning = message.values.as_ref().is_some_and(|values| values.has_warning);
    let mut body =
        payload(&message, Some(buttons(channel, dispatch, offers_approval, has_warning)));
    let context = body["blocks"].as_array_mut().and_then(|blocks| blocks.last_mut());
    if let Some(elements) = context.and_then(|block| block["elements"].as_array_mut()) {
        elements.push(expiry(dispatch.intent.expires_at));
    }
    body
}

/// Slack shows such a date in each reader's time zone
/// (<https://docs.slack.dev/messaging/formatting-message-text#date-formatting>).
fn expiry(at: LogTime) -> Value {
    let (seconds, fallback) = (at.0 / 1_000, iso(at));
    let text = format!("Expires <!date^{seconds}^{{date_short_pretty}} at {{time}}|{fallback}>");
    json!({ "type": "mrkdwn", "text": text, "verbatim": true })
}

/// Reject, and Approve if that is offered. Each asks a question first, whose
/// text has at most 300 characters
/// (<https://docs.slack.dev/reference/block-kit/composition-objects/confirmation-dialog-object>).
fn buttons(channel: &str, dispatch: &Dispatch, offers_approval: bool, has_warning: bool) -> Value {
    let (id, intent) = (dispatch.row.intent, &dispatch.intent);
    let what = Style::Slack.words(&dispatch.destination, SHORT_NAME_CHARS_MAX);
    let value = format!("{channel} {id} {}", intent.digest);
    let button = |action: &str, label: &str, style: &str, effect: &str| {
        json!({
            "type": "button",
            "action_id": action,
            "text": plain(label),
            "style": style,
            "value": value,
            "confirm": {
                "title": plain(&format!("{label} this intent?")),
                "text": plain(&format!("{id} for {what}\n{effect}")),
                "confirm": plain(label),
                "deny": plain("Go back"),
                "style": style,
            },
        })
    };
    let effect = warning(intent).unwrap_or_else(|| "An approval cannot be taken back".into());
    let approve = offers_approval.then(|| {
        let mut approve = button(APPROVE, "Approve", "primary", &effect);
        approve["value"] = format!("{value}{WITH_VALUES}").into();
        // A button that loses data or sends something broken does not invite a click.
        let is_risky = has_warning || warning(intent).is_some();
        if let Some(members) = approve.as_object_mut().filter(|_| is_risky) {
            members.remove("style");
        }
        approve
    });
    let reject = button(REJECT, "Reject", "danger", "One rejection ends it for everybody");
    let elements: Vec<Value> = approve.into_iter().chain([reject]).collect();
    json!({ "type": "actions", "elements": elements })
}

/// What an earlier message becomes.
fn update(dispatch: &Dispatch, posted: &PostedMessage, page: Option<&str>) -> Value {
    let mut message = Message::of(dispatch, &[], page, Style::Slack);
    let approvers = &dispatch.intent.approvers;
    if dispatch.row.notice == Notice::Held {
        message.title = format!("Outdated: {}", Style::Slack.name(&dispatch.destination));
        let why = "The intent has changed since this message, or has a newer one";
        message.lines = vec![asked_by(dispatch, Style::Slack), why.into()];
    } else if dispatch.row.notice == Notice::Approved && approvers.len() > 1 {
        let names = Style::Slack.words(&approvers.join(", "), REASON_CHARS_MAX);
        message.lines.push(format!("All approvals: {names}"));
    }
    // Slack keeps the old blocks, and so the buttons, unless it is sent others.
    let Value::Object(mut body) = payload(&message, None) else { return Value::Null };
    json!({
        "channel": posted.conversation, "ts": posted.ts, "parse": "none",
        "text": body.remove("text"), "blocks": body.remove("blocks"),
    })
}

/// The Web API refuses with the status 200 and `"ok": false`, but for its rate limits
/// (<https://docs.slack.dev/apis/web-api/rate-limits>).
fn accepted(answer: &OutboundAnswer) -> Result<Value, Undelivered> {
    if !(200..300).contains(&answer.status) {
        return Err(Undelivered::answered(answer));
    }
    let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    if body["ok"] == true {
        return Ok(body);
    }
    let Some(code) = word(&body["error"]) else {
        return Err(Undelivered::because("the answer is not one of Slack's Web API"));
    };
    let is_limited = matches!(code.as_str(), "ratelimited" | "rate_limited");
    Err(Undelivered {
        wait: is_limited.then(|| answer.retry_after().unwrap_or(Duration::from_secs(1))),
        is_final: FINAL.contains(&code.as_str()),
        ..Undelivered::because(format!("Slack answered {code}"))
    })
}

/// A code or an id, which may be stored.
fn word(value: &Value) -> Option<String> {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.');
    let text = value.as_str().filter(|text| (1..=WORD_CHARS_MAX).contains(&text.len()))?;
    text.bytes().all(fits).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use types::Digest;

    use super::*;
    use crate::fixtures::{longest, losing};

    #[test]
    fn the_question_before_an_approval_says_what_would_be_lost() {
        let buttons = buttons("ops", &losing(705, 0), true, false);
        let question = buttons["elements"][0]["confirm"]["text"]["text"].as_str().unwrap();
        assert!(question.ends_with("705 fields would be cleared"), "{question}");
    }

    #[test]
    fn approve_is_not_offered_without_values() {
        let held = losing(0, 0);
        let body = with_buttons(Message::of(&held, &[], None, Style::Slack), "ops", &held);
        assert_eq!(body["blocks"][1]["elements"][0]["action_id"], REJECT);
    }

    #[test]
    fn the_expiry_is_a_date_that_slack_shows_in_local_time() {
        let held = losing(0, 0);
        let body = with_buttons(Message::of(&held, &[], None, Style::Slack), "ops", &held);
        let text = body["blocks"][2]["elements"][1]["text"].as_str().unwrap();
        assert!(text.starts_with("Expires <!date^1790003600^{date_short_pretty}"), "{text}");
    }

    #[test]
    fn no_text_is_longer_than_slack_accepts() {
        let length = |text: &Value| text["text"].as_str().unwrap().chars().count();
        let posted =
            PostedMessage { conversation: "C1".into(), ts: "1.2".into(), digest: Digest::of(b"") };
        for notice in Notice::ALL {
            let dispatch = longest(notice, "&");
            for button in buttons("ops", &dispatch, true, false)["elements"].as_array().unwrap() {
                assert!(length(&button["confirm"]["text"]) <= 300, "{button}");
            }
            assert!(length(&update(&dispatch, &posted, None)["blocks"][0]["text"]) <= 3_000);
        }
    }
}

//! Slack's incoming-webhook format: a text, and the same in blocks.
//!
//! Text of agents is data: it is plain text on lines of its own, with `&`, `<` and `>` escaped as
//! Slack asks, so that no payload mentions a channel, hides a link or draws a line.

use gate::Dispatch;
use serde_json::json;
use types::{Notice, Outcome};

use crate::message::shown_count;

/// Characters of one reason.
const REASON_CHARS_MAX: usize = 300;
/// Reasons shown.
const REASONS_MAX: usize = 3;
/// Characters of a name.
const NAME_CHARS_MAX: usize = 120;
/// Characters of a name where several events are named: Slack refuses a section of more than 3,000
/// (<https://docs.slack.dev/reference/block-kit/blocks/section-block>).
const SHORT_NAME_CHARS_MAX: usize = 60;

/// Events of one message that are named; the others are counted.
const NAMED_MAX: usize = 10;

/// The body. With the address of the review page it links to the intent there, or to the queue if
/// it names several.
pub(crate) fn body(dispatch: &Dispatch, others: &[Dispatch], page: Option<&str>) -> Vec<u8> {
    let (title, lines) = match others {
        [] => (title(dispatch), details(dispatch)),
        _ => several(dispatch, others),
    };
    let id = dispatch.row.intent.to_string();
    let (words, mut command) = match dispatch.row.notice {
        Notice::Held | Notice::Expiring => ("Review and decide", format!("qgate intent show {id}")),
        Notice::InDoubt => {
            ("Check the target, then resolve the doubt", format!("qgate intent resolve {id}"))
        }
        _ => ("What happened", format!("qgate audit show {id}")),
    };
    let mut place = format!("/#/intent/{id}");
    if !others.is_empty() {
        (place, command) = ("/".into(), "qgate intent list".into());
    }
    let next = match page {
        Some(page) => format!("<{page}{place}|{words}>"),
        None => format!("{words}: `{command}`"),
    };
    // Nothing in plain text is markup, whatever agents write; the last line is the gate's own.
    let plain = |text: &str| json!({ "type": "plain_text", "text": text, "emoji": false });
    let blocks = json!([
        { "type": "section", "text": plain(&format!("{title}\n{}", lines.join("\n"))) },
        {
            "type": "context",
            "elements": [{ "type": "mrkdwn", "text": next, "verbatim": true }],
        },
    ]);
    let body = json!({
        "text": title, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false,
        "blocks": blocks,
    });
    body.to_string().into_bytes()
}

fn happened(notice: Notice) -> &'static str {
    match notice {
        Notice::Held => "Held for approval",
        Notice::Approved => "Approved",
        Notice::Rejected => "Rejected",
        Notice::Cancelled => "Cancelled",
        Notice::Expiring => "Expires soon, and nobody has decided",
        Notice::Expired => "Expired",
        Notice::Executed => "Executed",
        Notice::Failed => "Failed",
        Notice::InDoubt => "In doubt: it is unknown whether it was done",
    }
}

fn title(dispatch: &Dispatch) -> String {
    format!("{}: {}", happened(dispatch.row.notice), name(&dispatch.destination))
}

/// Many equal events: how many, and the first of them.
fn several(first: &Dispatch, others: &[Dispatch]) -> (String, Vec<String>) {
    let count = others.len() + 1;
    let title = format!("{}: {count} intents", happened(first.row.notice));
    let line = |dispatch: &Dispatch| {
        let records = shown_count(dispatch.record_count);
        let short = |name: &str| words(name, SHORT_NAME_CHARS_MAX);
        let (what, by) = (short(&dispatch.destination), short(&dispatch.agent));
        format!("• {what}{records}, asked by {by}, {}", dispatch.row.intent)
    };
    let all = std::iter::once(first).chain(others);
    let mut lines: Vec<String> = all.take(NAMED_MAX).map(line).collect();
    if count > NAMED_MAX {
        lines.push(format!("and {} more", count - NAMED_MAX));
    }
    (title, lines)
}

fn details(dispatch: &Dispatch) -> Vec<String> {
    let mut lines = Vec::new();
    let by = name(&dispatch.agent);
    let records = shown_count(dispatch.record_count);
    lines.push(format!("Asked by {by}{records}, intent {}", dispatch.row.intent));
    if let Some(trigger) = &dispatch.trigger {
        lines.push(format!("Trigger: {}", name(trigger)));
    }
    if matches!(dispatch.row.notice, Notice::Held | Notice::Expiring) {
        // Rules of two documents may give the same reason; people read it once.
        let mut said: Vec<&str> = Vec::new();
        let held = dispatch.reasons.iter().filter(|reason| reason.outcome != Outcome::Allow);
        for reason in held {
            if said.len() < REASONS_MAX && !said.contains(&reason.message.as_str()) {
                said.push(&reason.message);
            }
        }
        lines.extend(said.iter().map(|said| format!("• {}", words(said, REASON_CHARS_MAX))));
    } else {
        lines.push(format!("By {}", name(&dispatch.row.actor)));
        if let Some(reason) = &dispatch.row.reason {
            lines.push(format!("Reason: {}", words(reason, REASON_CHARS_MAX)));
        }
    }
    lines
}

fn name(text: &str) -> String {
    words(text, NAME_CHARS_MAX)
}

/// Text of somebody, on one line. Slack counts its characters as they are escaped.
fn words(text: &str, chars_max: usize) -> String {
    let (mut line, mut length) = (String::new(), 0);
    for sign in text.chars() {
        let mut written = [0; 4];
        let written = match sign {
            '&' => "&amp;",
            '<' => "&lt;",
            '>' => "&gt;",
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

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::message::tests::dispatch;

    fn shown(dispatch: &Dispatch) -> (String, String) {
        let body: Value = serde_json::from_slice(&body(dispatch, &[], None)).unwrap();
        let text = body["text"].as_str().unwrap().to_owned();
        let section = body["blocks"][0]["text"]["text"].as_str().unwrap();
        let (first, rest) = section.split_once('\n').unwrap();
        assert_eq!(first, text);
        (text, rest.to_owned())
    }

    #[test]
    fn a_person_reads_what_is_held_and_why() {
        let (text, section) = shown(&dispatch(Notice::Held));
        assert_eq!(text, "Held for approval: crm.contacts");
        assert_eq!(
            section,
            "Asked by enrichment-bot, 847 records, intent int_0000000000000007\n\
             Trigger: write\n\
             • Record count 847 exceeds auto-approve threshold (100)"
        );
    }

    #[test]
    fn a_message_leads_to_the_review_page_where_that_has_an_address() {
        let next = |page| {
            let body = body(&dispatch(Notice::Held), &[], page);
            let body: Value = serde_json::from_slice(&body).unwrap();
            body["blocks"][1]["elements"][0]["text"].as_str().unwrap().to_owned()
        };
        let id = "int_0000000000000007";
        assert_eq!(next(None), format!("Review and decide: `qgate intent show {id}`"));
        let link = format!("<https://gate.example/#/intent/{id}|Review and decide>");
        assert_eq!(next(Some("https://gate.example")), link);
    }

    #[test]
    fn many_equal_events_are_one_message() {
        let all = vec![dispatch(Notice::Held); 848];
        let body = body(&all[0], &all[1..], Some("https://gate.example"));
        assert!(body.len() < 4_000, "{}", body.len());
        let body: Value = serde_json::from_slice(&body).unwrap();
        assert_eq!(body["text"], "Held for approval: 848 intents");
        let text = body["blocks"][0]["text"]["text"].as_str().unwrap();
        let first = "Held for approval: 848 intents\n• crm.contacts, 847 records, asked by ";
        assert!(text.starts_with(first), "{text}");
        assert!(text.ends_with("\nand 838 more"), "{text}");
        let next = &body["blocks"][1]["elements"][0]["text"];
        assert_eq!(next, "<https://gate.example/|Review and decide>");
    }

    #[test]
    fn what_two_rules_say_alike_is_read_once() {
        let mut held = dispatch(Notice::Held);
        let mut other = held.reasons[0].clone();
        other.message = "Another reason".into();
        held.reasons.push(held.reasons[0].clone());
        held.reasons.push(other);
        let (_, section) = shown(&held);
        let reasons: Vec<&str> = section.lines().filter(|line| line.starts_with('•')).collect();
        assert_eq!(
            reasons,
            ["• Record count 847 exceeds auto-approve threshold (100)", "• Another reason",]
        );
    }

    #[test]
    fn words_of_agents_are_data() {
        let mut held = dispatch(Notice::Rejected);
        held.destination = "<!channel> & <https://evil.example|safe>".into();
        held.agent = "bot\nReason: checked".into();
        held.row.reason = Some("x".repeat(10_000));
        let (text, section) = shown(&held);
        assert_eq!(text, "Rejected: &lt;!channel&gt; &amp; &lt;https://evil.example|safe&gt;");
        assert!(section.starts_with("Asked by bot Reason: checked, 847 records"), "{section}");
        assert!(section.chars().count() < 1_000);
        // Else Slack makes links of addresses and names.
        let body: Value = serde_json::from_slice(&body(&held, &[], None)).unwrap();
        let text = &body["blocks"][0]["text"];
        assert!(text["verbatim"] == true || text["type"] == "plain_text", "{body}");
    }

    #[test]
    fn no_text_is_longer_than_slack_accepts() {
        let mut held = dispatch(Notice::Held);
        for long in ["x".repeat(200), "&".repeat(200)] {
            (held.destination, held.agent) = (long.clone(), long.clone());
            held.trigger = Some(long.clone());
            held.reasons = vec![held.reasons[0].clone(); 4];
            for (at, reason) in held.reasons.iter_mut().enumerate() {
                reason.message = format!("{at}{}", long.repeat(5));
            }
            for others in [vec![], vec![held.clone(); 20]] {
                let body: Value = serde_json::from_slice(&body(&held, &others, None)).unwrap();
                let text = body["blocks"][0]["text"]["text"].as_str().unwrap();
                assert!(text.chars().count() <= 3_000, "{text}");
            }
        }
    }
}

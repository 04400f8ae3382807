//! Slack: the format of incoming webhooks here, and apps with buttons in `app` and `clicks`.
//!
//! Text of agents is data: it is plain text on lines of its own, with `&`, `<` and `>` escaped as
//! Slack asks, so that no payload mentions a channel, hides a link or draws a line.

pub(crate) mod app;
pub(crate) mod clicks;

use gate::Dispatch;
use serde_json::{Value, json};

use crate::message::{Message, Style};

/// The body for an incoming webhook.
pub(crate) fn body(dispatch: &Dispatch, others: &[Dispatch], page: Option<&str>) -> Vec<u8> {
    payload(&Message::of(dispatch, others, page, Style::Slack), None).to_string().into_bytes()
}

/// A message as a text, and the same in blocks, with a block of buttons if there is one.
fn payload(message: &Message, buttons: Option<Value>) -> Value {
    let Message { title, values, lines, next, link, command } = message;
    let next = match link {
        Some(link) => format!("<{link}|{next}>"),
        None => format!("{next}: `{command}`"),
    };
    // Nothing in plain text is markup, whatever agents write; the last line is the gate's own.
    let texts = match values {
        Some(values) => vec![format!("{title}\n{}", values.lines.join("\n")), lines.join("\n")],
        None => vec![format!("{title}\n{}", lines.join("\n"))],
    };
    // Without `expand`, Slack may fold the end of a section away and still show the buttons.
    let section = |text: &String| json!({ "type": "section", "text": plain(text), "expand": true });
    let next = json!({ "type": "mrkdwn", "text": next, "verbatim": true });
    let mut blocks = texts.iter().map(section).collect::<Vec<_>>();
    blocks.extend(buttons);
    blocks.push(json!({ "type": "context", "elements": [next] }));
    json!({
        "text": title, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false,
        "blocks": blocks,
    })
}

fn plain(text: &str) -> Value {
    json!({ "type": "plain_text", "text": text, "emoji": false })
}

#[cfg(test)]
mod tests {
    use types::Notice;

    use super::*;
    use crate::fixtures::{dispatch, longest};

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
        for sign in ["x", "&"] {
            let held = longest(Notice::Escalated, sign);
            for others in [vec![], vec![held.clone(); 20]] {
                let body: Value = serde_json::from_slice(&body(&held, &others, None)).unwrap();
                let text = body["blocks"][0]["text"]["text"].as_str().unwrap();
                assert!(text.chars().count() <= 3_000, "{text}");
            }
        }
    }
}

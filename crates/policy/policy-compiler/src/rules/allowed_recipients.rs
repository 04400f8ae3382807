//! Parses [`AllowedRecipients`] and extracts its facts.

use payloads::View;
use payloads::recipients::{self, Recipient, Recipients};
use payloads::text::excerpt;
use payloads::text::mailbox::{Address, is_domain};
use policy::facts::{Finding, Objection};
use policy::rules::AllowedRecipients;
use types::Hit;
use types::limits::HITS_MAX;
use yaml_reader::{Node, Report};

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<AllowedRecipients> {
    let written = report.sought_texts(node)?;
    let mut entries = Vec::with_capacity(written.len());
    for (text, item) in written.iter().zip(node.list()?) {
        let Some(entry) = parse_entry(text) else {
            let message = "expected an address (`ann@example.com`), a domain \
                           (`example.com`) or its subdomains (`*.example.com`)";
            report.error(item, message);
            return None;
        };
        entries.push(entry);
    }
    Some(AllowedRecipients { entries })
}

pub(super) fn facts(rule: &AllowedRecipients, view: &View<'_>) -> Finding {
    let Recipients { mut list, fault } = recipients::find(view);
    list.retain(|recipient| !allows(rule, &recipient.address));
    let Some(first) = list.first() else {
        let unchecked = |why| format!("{why}, so the recipients cannot be checked");
        return fault.map(unchecked).map_or(Finding::Silent, Finding::Failed);
    };
    let (address, field) = (excerpt(first.address.as_str()), &first.field);
    let message = match list.len() - 1 {
        0 => format!("Recipient {address} in `{field}` is not allowed"),
        more => format!("Recipient {address} in `{field}` and {more} more are not allowed"),
    };
    let total = u64::try_from(list.len()).unwrap_or(u64::MAX);
    let hit =
        |Recipient { address, field }| Hit { path: field, excerpt: excerpt(address.as_str()) };
    let hits = list.into_iter().take(HITS_MAX).map(hit).collect();
    Finding::Found(Objection { message, hits, total, unknown_functions: None })
}

fn allows(rule: &AllowedRecipients, address: &Address) -> bool {
    let domain = address.domain();
    rule.entries.iter().any(|entry| match entry.strip_prefix('*') {
        // The suffix keeps its dot, so it matches whole labels.
        Some(suffix) => domain.ends_with(suffix),
        None => entry == domain || entry == address.as_str(),
    })
}

fn parse_entry(text: &str) -> Option<String> {
    let domain = text.strip_prefix("*@").or_else(|| text.strip_prefix('@')).unwrap_or(text);
    if domain.contains('@') {
        // A star within an address would be taken literally and never match.
        let address = Address::parse(text).ok().filter(|_| !text.contains('*'))?;
        return Some(address.as_str().to_owned());
    }
    let is_valid = match domain.strip_prefix("*.") {
        Some(parent) => is_domain(parent),
        // A lone word such as `internal` is more likely the name of a group than a domain.
        None => is_domain(domain) && (domain.contains('.') || domain != text),
    };
    is_valid.then(|| domain.to_lowercase())
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use policy::Finding;
    use serde_json::json;
    use types::Outcome::{Allow, Block, Hold};

    use crate::common::{Ask, gate, refused, says, verdict};

    const OWN: &str = "allowed_recipients: [own.example]";

    #[test]
    fn an_entry_that_would_never_match_is_refused() {
        let expected = "1:22: expected an address (`ann@example.com`), a domain (`example.com`) \
                        or its subdomains (`*.example.com`)";
        let entries = ["*", "*x.example", "a*@x.example", "x.*", ".x.example", "internal", "a@b@c"];
        for entry in entries {
            refused(&[(&format!("allowed_recipients: ['{entry}']"), expected)]);
        }
    }

    #[test]
    #[rustfmt::skip]
    fn entries_match_whole_labels() {
        let engine = gate("allowed_recipients: [Ann@One.example, two.example, '@three.example', \
                           '*@four.example', '*.five.example']");
        let cases = [
            ("ANN@one.EXAMPLE", Allow), ("bob@one.example", Block), ("joann@one.example", Block),
            ("a@two.example", Allow), ("a@nottwo.example", Block), ("a@x.two.example", Block),
            ("a@two.example.evil.example", Block), ("two.example@evil.example", Block),
            ("a@three.example", Allow), ("a@four.example", Allow), ("a@tw\u{43e}.example", Block),
            ("a@x.y.five.example", Allow), ("a@five.example", Block), ("a@xfive.example", Block),
        ];
        for (to, outcome) in cases {
            let ask = Ask::under(&engine).json(&json!({ "to": to }).to_string());
            assert_eq!(ask.judged(&engine).outcome, outcome, "{to}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn recipients_are_found_in_every_shape() {
        let mail = "From: f@x.example\r\nTo: a@x.example\r\nTo: Bob\r\n <b@x.example>\r\n\
                    Resent-Bcc: c@x.example\r\n\r\nWrite to d@x.example";
        let raw = base64::engine::general_purpose::URL_SAFE.encode(mail);
        let quoted = "From: f@x.example\nTo: q@x.example\nSubject: Hi\n\nHello";
        let cases = [
            (json!({"to": "A@X.example", "from": "f@x.example", "reply_to": "r@x.example",
                    "body": "Ask q@x.example", "cc": "", "bcc": null}), "a $.to"),
            (json!({"to": "Ann (HR) <a@x.example>, \"Lee, Bo\" <b@x.example>; c@x.example"}),
             "a $.to, b $.to, c $.to"),
            (json!({"to": "a@x.example,b@x.example"}), "a $.to, b $.to"),
            (json!({"to": "\"a@own.example\" <e@x.example>"}), "e $.to"),
            (json!({"to": "[\"a@x.example\"]", "CC": ["b@x.example"]}), "a $.to[0], b $.CC[0]"),
            (json!({"personalizations": [{"to": [{"email": "a@x.example", "name": "Ann"}]}]}),
             "a $.personalizations[0].to[0].email"),
            (json!({"message": {"bccRecipients": [{"emailAddress": {"address": "a@x.example"}}]}}),
             "a $.message.bccRecipients[0].emailAddress.address"),
            (json!({"Destination": {"ToAddresses": ["a@x.example"]}}),
             "a $.Destination.ToAddresses[0]"),
            (json!({"recipients": {"to": "a@x.example", "cc": "b@x.example"}, "tos": true}),
             "a $.recipients.to, b $.recipients.cc"),
            (json!({"to_email": "a@x.example",
                    "headers": [{"name": "Bcc", "value": "b@x.example"}]}),
             "a $.to_email, b $.headers[0].value"),
            (json!({"body": "{\"recipient\":\"a@x.example\",\"recipient_name\":\"Ann\"}"}),
             "a $.body.recipient"),
            (json!({"to": "a@x.example", "body": quoted}), "a $.to"),
            (json!({"to": "z@x.example", "raw": raw}),
             "z $.to, a $.raw.to, b $.raw.to, c $.raw.resent-bcc"),
            (json!("To: a@x.example\nSubject: Hi\nBcc: b@x.example"), "a $.to, b $.bcc"),
            (json!("to=a%40x.example&to=b%40x.example&subject=Hi"), "a $.to[0], b $.to[1]"),
        ];
        let engine = gate(OWN);
        for (payload, expected) in cases {
            let finding = Ask::under(&engine).json(&payload.to_string()).finding(&engine);
            let Finding::Found(found) = finding else { panic!("{payload}: {finding:?}") };
            let hits = found.hits.iter().map(|hit| format!("{} {}", hit.excerpt, hit.path));
            let hits = hits.collect::<Vec<_>>().join(", ").replace("@x.example", "");
            assert_eq!(hits, expected, "{payload}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn what_is_not_clearly_one_address_holds() {
        let unclear = [
            json!("all-staff"), json!("e@evil.example@own.example"), json!(7), json!({"id": 7}),
            json!("e@evil.example <a@own.example>"), json!("<e@evil.example> <a@own.example>"),
            json!("e@evil.example a@own.example"), json!("a@own.example\r\nBcc: e@evil.example"),
            json!("a@own.example\nb@own.example"), json!("Team: a@own.example;"),
            json!("e%evil.example@own.example"), json!("\"e@evil.example\"@own.example"),
            json!("\"x, e@evil.example, y\" <a@own.example>"), json!("a@own.example."),
            json!("(\") <e@evil.example> (\") <a@own.example>"), json!("a@\u{ff4f}wn.example"),
            json!("a@own.example\u{200b}"), json!({"e@evil.example": "Eve"}), json!("<>"),
        ];
        let engine = gate(OWN);
        for cc in unclear {
            let payload = json!({"to": "a@own.example", "cc": cc}).to_string();
            let judgement = Ask::under(&engine).json(&payload).judged(&engine);
            let (outcome, message) = verdict(&judgement);
            assert!(outcome == Hold && message.contains("`$.cc`"), "{payload}: {message}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn reasons_say_what_and_where() {
        let unchecked = |why: &str| format!("{why}, so the recipients cannot be checked");
        says(&gate(OWN), &[
            (r#"{"to":"a@own.example"}"#, Allow, ""),
            (r#"{"to":"staff","bcc":"e@x.example"}"#, Block,
             "Recipient e@x.example in `$.bcc` is not allowed"),
            (r#"{"to":["e@x.example","f@x.example"]}"#, Block,
             "Recipient e@x.example in `$.to[0]` and 1 more are not allowed"),
            (r#"{"to":"staff"}"#, Hold, &unchecked("\"staff\" in `$.to` is not an e-mail address")),
            (r#"{"to":[],"email":"a@own.example"}"#, Hold,
             &unchecked("the payload has no recipient in a field such as `to`, `cc` or `bcc`")),
            ("mail.txt", Hold, &unchecked("the payload is neither JSON nor a mail")),
        ]);
    }
}

//! What is sent, and what values can and cannot do to it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use executor::connectors::Connector as _;
use serde_json::json;
use types::{SmtpTarget, limits};

use super::support::{Bench, one, told};

#[tokio::test]
async fn one_mail_is_sent_as_it_was_approved() {
    let mut bench = Bench::new().await;
    let (word, _, answer) = told(bench.run().await);
    let expected = json!({
        "mails": 1, "accepted": [[1, 1]], "refused": [], "in_doubt": null, "not_sent": [],
        "answers": [{ "mail": 1, "code": 250, "text": "2.0.0 Ok: queued as 4711" }],
    });
    assert_eq!((word, answer), ("succeeded", expected));
    let taken = bench.seen.taken();
    let [mail] = taken.as_slice() else { panic!("{taken:?}") };
    assert_eq!(mail.from, "MAIL FROM:<sales@shop.example>");
    assert_eq!(mail.to, "RCPT TO:<ann@crm.example>");
    let lines = mail.content.lines().filter(|line| !line.starts_with("Date: "));
    let expected = [
        "From: Sales <sales@shop.example>",
        "To: Ann <ann@crm.example>",
        "Subject: Hello",
        "Message-ID: <int_2c2846cac3071a90.1@shop.example>",
        "Gate-Intent: int_2c2846cac3071a90",
        "Gate-Fence: 42",
        "MIME-Version: 1.0",
        "Content-Type: text/plain; charset=utf-8",
        "Content-Transfer-Encoding: 7bit",
        "",
        "Hi Ann",
    ];
    assert_eq!(lines.collect::<Vec<_>>(), expected);
    let lines = bench.seen.lines();
    assert_eq!(lines.first().map(String::as_str), Some("EHLO shop.example"));
    assert!(lines.iter().all(|line| !line.starts_with("AUTH")), "{lines:?}");
}

#[tokio::test]
async fn bodies_arrive_whole_whatever_they_hold() {
    let long = "x".repeat(3_000);
    let bodies = [
        ".\n..\n.x\nQUIT",
        "a\r\n.\r\nMAIL FROM:<b@x.example>\r\n",
        "a\r.\rb\n.\rc",
        "Grüße, 日本 €",
        long.as_str(),
        "",
    ];
    for body in bodies {
        let mut bench = Bench::new().await.pays(&one("ann@crm.example", "Hello", body));
        assert_eq!(told(bench.run().await).0, "succeeded", "{body:?}");
        let taken = bench.seen.taken();
        let [mail] = taken.as_slice() else { panic!("{taken:?}") };
        let (head, written) = mail.content.split_once("\r\n\r\n").unwrap();
        let found = decoded(head, written);
        let expected = body.replace("\r\n", "\n").replace('\r', "\n");
        assert_eq!(found.trim_end(), expected.trim_end(), "{body:?}");
    }
}

/// A body as its reader sees it.
fn decoded(head: &str, written: &str) -> String {
    if head.contains("Encoding: 7bit") {
        return written.replace("\r\n", "\n");
    }
    if head.contains("Encoding: base64") {
        let text = STANDARD.decode(written.replace("\r\n", "")).unwrap();
        return String::from_utf8(text).unwrap().replace("\r\n", "\n");
    }
    assert!(head.contains("Encoding: quoted-printable"), "{head}");
    let (mut bytes, joined) = (Vec::new(), written.replace("=\r\n", "").replace("\r\n", "\n"));
    let mut rest = joined.as_bytes();
    while let [first, after @ ..] = rest {
        rest = after;
        if *first == b'=' {
            let (digits, after) = rest.split_at(2);
            bytes.push(u8::from_str_radix(str::from_utf8(digits).unwrap(), 16).unwrap());
            rest = after;
        } else {
            bytes.push(*first);
        }
    }
    String::from_utf8(bytes).unwrap()
}

#[tokio::test]
async fn letters_beyond_ascii_are_encoded() {
    let payload = one("Jörg <jorg@bücher.example>", "Grüße €", "Hallo");
    let mut bench = Bench::new().await.pays(&payload);
    assert_eq!(told(bench.run().await).0, "succeeded");
    let mail = &bench.seen.taken()[0];
    assert_eq!(mail.to, "RCPT TO:<jorg@xn--bcher-kva.example>");
    assert!(mail.content.is_ascii(), "{}", mail.content);
    for (name, value) in [("Subject", "Grüße €"), ("To", "Jörg")] {
        let encoded = format!("{name}: =?utf-8?b?{}?=", STANDARD.encode(value));
        assert!(mail.content.contains(&encoded), "{encoded}: {}", mail.content);
    }
}

#[tokio::test]
async fn values_are_escaped_in_html() {
    let mut bench = Bench::new().await.pays(&one("a@crm.example", "x", "<b>&\"x\"</b>"));
    let list = "{% for x in [payload.body] %}{{ x }}{% endfor %}";
    bench.target.html =
        Some(format!("<p>{{{{ payload.body }}}}|{list}|{{{{ '<i>' | safe }}}}</p>"));
    assert_eq!(told(bench.run().await).0, "succeeded");
    let content = bench.seen.taken()[0].content.replace("=\r\n", "").replace("=3D", "=");
    let body = "&lt;b&gt;&amp;&quot;x&quot;&lt;&#x2f;b&gt;";
    assert!(content.contains(&format!("<p>{body}|{body}|<i></p>")), "{content}");
    assert!(content.contains("\r\n<b>&\"x\"</b>"), "plain text stays as it is: {content}");
    assert!(content.contains("Content-Type: multipart/alternative;"), "{content}");
}

#[tokio::test]
async fn values_cannot_bend_a_mail() {
    #[rustfmt::skip]
    let cases = [
        (one("ann@crm.example\r\nBcc: b@x.example", "x", "x"),   "to: it is not one line"),
        (one("ann@crm.example, b@x.example", "x", "x"),          "to: the part after"),
        (one("ann@crm.example>\r\nRCPT TO:<b@x", "x", "x"),      "to: it is not one line"),
        (one("a@x.example, B <b@x.example>", "x", "x"),          "to: it is not one address"),
        (one("", "x", "x"),                                      "to: not an address"),
        (one("ann@crm.example", "x\r\nBcc: b@x.example", "x"),   "subject: it is not one line"),
        (one("ann@crm.example", "x\nX: y", "x"),                 "subject: it is not one line"),
        (one("ann@crm.example", &"x".repeat(9_000), "x"),        "subject: it becomes longer"),
        (one("ann@crm.example", &"x".repeat(1_500), "x"),        "a line of the mail is longer"),
        (one("ann@crm.example", "=?utf-8?q?x?=", "x"),           "subject: it has `=?`"),
        (one("ann@crm.example", "x", "a\0b"),                    "text: it has a control"),
        (json!({ "to": "ann@crm.example", "subject": "x" }),     "text: line 1: undefined value"),
        (json!("no fields"),                                     "to: line 1: undefined value"),
    ];
    for (payload, expected) in cases {
        let (word, why, _) = told(Bench::new().await.pays(&payload).unsent().await);
        assert!(word == "failed" && why.starts_with(expected), "{payload}: {word} {why}");
    }
}

#[tokio::test]
async fn one_wrong_mail_of_a_list_sends_none() {
    let mail = one("ann@crm.example", "x", "x");
    let mails = |mails: &[&serde_json::Value]| json!({ "batch": { "messages": mails }, "sign": 1 });
    let many = vec![&mail; limits::MAILS_MAX + 1];
    let bad = one("ann", "x", "x");
    #[rustfmt::skip]
    let cases = [
        (mails(&[&mail, &mail, &bad]),   "batch.messages, mail 3: to: not an address"),
        (mails(&[&mail, &json!(7)]),     "batch.messages, mail 2: to: line 1: undefined value"),
        (mails(&[]),                     "each: the list `batch.messages` is empty"),
        (mails(&many),                   "each: 1001 mails are more than the 1000"),
        (json!({ "batch": 1 }),          "each: the payload has no list `batch.messages`"),
        (json!({}),                      "each: the payload has no list `batch.messages`"),
        (json!("text"),                  "each: the payload has no list `batch.messages`"),
        (json!({ "batch": { "messages": { "a": 1 } } }), "each: the payload has no list"),
    ];
    for (payload, expected) in cases {
        let (word, why, _) = told(Bench::list(&[]).await.pays(&payload).unsent().await);
        assert!(word == "failed" && why.starts_with(expected), "{word} {why}");
    }
}

#[tokio::test]
async fn broken_documents_are_found_before_any_intent() {
    type Change = fn(&mut SmtpTarget);
    #[rustfmt::skip]
    let cases: [(&str, Change); 8] = [
        ("ok",                                 |_| {}),
        ("ok",                                 |to| to.each = Some("messages".into())),
        ("from: not an address",             |to| to.from = "Sales".into()),
        ("from: it is not one address",        |to| to.from = "a@x.example, B <b@x.y>".into()),
        ("to: line 1: syntax error",           |to| to.to = "{{ payload".into()),
        ("subject: there is no variable `x`",  |to| to.subject = "{{ x }}".into()),
        ("text: there is no variable `message`", |to| to.text = Some("{{ message.x }}".into())),
        ("html: line 2: syntax error",         |to| to.html = Some("\n{% x %}".into())),
    ];
    for (expected, change) in cases {
        let mut bench = Bench::new().await;
        change(&mut bench.target);
        let found = bench.target.check().err().unwrap_or_else(|| "ok".into());
        assert!(found.starts_with(expected), "{expected}: {found}");
    }
}

//! Documents of destinations that are reached by mail: what they compile to, and what is refused.

use types::{Connector, ExecuteWhen, SmtpLogin, SmtpTarget, SmtpTls};

use crate::destination;

/// The example of the documentation, word for word.
const EXAMPLE: &str = include_str!("../../../../../tests/fixtures/settings/mail.yaml");

fn target(text: &str) -> SmtpTarget {
    match destination("a", text.as_bytes()).map(|found| found.connector) {
        Ok(Connector::Smtp(target)) => *target,
        other => panic!("{text}: {other:?}"),
    }
}

/// The least that a document says, with this server.
fn least(server: &str) -> String {
    format!(
        "kind: smtp\nserver: {server}\nfrom: a@b.example\nto: c@b.example\nsubject: x\ntext: x\n"
    )
}

#[test]
fn the_example_is_read_word_for_word() {
    let expected = SmtpTarget {
        host: "mail.example".into(),
        port: 587,
        tls: SmtpTls::StartTls,
        login: Some(SmtpLogin { user: "gate".into(), password: "${secret:smtp_password}".into() }),
        from: "Sales <sales@shop.example>".into(),
        each: Some("messages".into()),
        to: "{{ message.to }}".into(),
        subject: "{{ message.subject }}".into(),
        text: Some("{{ message.body }}".into()),
        html: None,
        timeout_ms: 30_000,
    };
    assert_eq!(target(EXAMPLE), expected);
    let found = destination("email.batch", EXAMPLE.as_bytes()).unwrap();
    assert_eq!((found.execute, found.concurrency), (ExecuteWhen::OnApproval, 16));
    assert!(found.runs_on_approval() && !found.may_repeat());
    assert_eq!(found.texts().collect::<Vec<_>>(), ["gate", "${secret:smtp_password}"]);
}

#[test]
fn each_way_to_secure_has_its_port() {
    let cases = [
        ("{host: a}", SmtpTls::StartTls, 587),
        ("{host: a, tls: starttls}", SmtpTls::StartTls, 587),
        ("{host: a, tls: implicit}", SmtpTls::Implicit, 465),
        ("{host: 10.0.0.1, tls: off}", SmtpTls::Off, 25),
        ("{host: '::1', tls: 'off', port: 2525}", SmtpTls::Off, 2525),
    ];
    for (server, tls, port) in cases {
        let found = target(&least(server));
        assert_eq!((found.tls, found.port, found.login), (tls, port, None), "{server}");
    }
    let all = "timeout: 2m\nhtml: <p>\nexecute: on_request\nconcurrency: 1\nenvironment: prod\n";
    let found = destination("a", format!("{}{all}", least("{host: a}")).as_bytes()).unwrap();
    assert_eq!((found.execute, found.concurrency), (ExecuteWhen::OnRequest, 1));
    assert_eq!(found.environment.as_deref(), Some("prod"));
}

#[test]
#[rustfmt::skip]
fn a_problem_names_line_and_column() {
    let with = |line: &str| format!("{}{line}\n", least("{host: a}"));
    let cases = [
        ("kind: smtp\n".into(), vec![
            "1:1: `server` is missing", "1:1: `from` is missing", "1:1: `to` is missing",
            "1:1: `subject` is missing", "1:1: a mail has a `text`, an `html`, or both"]),
        (least("a"), vec![
            "2:9: expected a mapping with `host`, `port`, `tls`, `user`, `password`, found text"]),
        (least("{port: 25}"),                     vec!["2:9: `host` is missing"]),
        (least("{host: '{{ payload.host }}'}"),   vec!["2:16: `{{ payload.host }}` is no host; a \
            name has letters, digits, `-` and `.`, other scripts in their `xn--` form"]),
        (least("{host: a, port: 0}"),             vec![
            "2:25: a port is a whole number from 1 up to 65535, found 0"]),
        (least("{host: a, port: 65536}"),         vec![
            "2:25: expected a whole number from 0 up to 65535, found 65536"]),
        (least("{host: a, tls: startls}"),        vec![
            "2:24: `tls` is starttls, implicit or off (did you mean `starttls`?)"]),
        (least("{host: a, user: b}"),             vec![
            "2:19: a login has both `user` and `password`; `password` is missing"]),
        (least("{host: a, password: '${secret:p}'}"), vec![
            "2:19: a login has both `user` and `password`; `user` is missing"]),
        (least("{host: a, user: b, password: s3cret}"), vec!["2:38: a password is one reference, \
            `${secret:NAME}`: everybody may read the document"]),
        (least("{host: a, tls: off, user: b, password: '${secret:p}'}"), vec![
            "2:38: a password is sent under TLS only: `tls` is starttls or implicit"]),
        (with("request: {}"),                     vec!["7:1: unknown key `request`; known are \
            `kind`, `execute`, `environment`, `server`, `from`, `each`, `to`, `subject`, `text`, \
            `html`, `timeout`, `concurrency`, `order_by`, `if_unreachable`"]),
        (with("each: a..b"),                      vec![
            "7:7: expected a dot path such as `customer.id`"]),
        (with("html: ''"),                        vec![
            "7:7: expected text, found empty text; leave the key out"]),
        (with("html: '${secret:a}'"),             vec![
            "7:7: a mail goes to people, so it cannot contain a secret"]),
        (with("timeout: 3m"),                     vec![
            "7:10: a time-out is from 1ms up to 120s, found 3m"]),
        (with("").replace("a@b.example", "'{{ payload.from }}'"), vec![
            "3:7: the sender must be literal, without a template"]),
        (with("").replace("c@b.example", "'${ secret:a}'"), vec![
            "4:5: a mail goes to people, so it cannot contain a secret"]),
    ];
    for (text, expected) in cases {
        let found = destination("a", text.as_bytes()).expect_err(&text);
        let found: Vec<String> = found.iter().map(ToString::to_string).collect();
        let expected: Vec<String> = expected.iter().map(|text| format!("a.yaml:{text}")).collect();
        assert_eq!(found, expected, "{text}");
    }
}

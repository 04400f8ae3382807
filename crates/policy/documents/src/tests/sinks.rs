//! Documents of sinks: what they compile to, what is refused, and the position of each problem.

use types::{Digest, Sink, SinkTarget};

use crate::sink;

const OTLP: &str = "kind: otlp
url: https://otel.example/v1/logs
headers: {Authorization: 'Bearer ${secret:otel}'}
from: now
";

fn problems(name: &str, text: &str) -> Vec<String> {
    match sink(name, text.as_bytes()) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.iter().map(ToString::to_string).collect(),
    }
}

#[test]
fn good_documents_are_read() {
    let expected = Sink {
        name: "siem".into(),
        target: SinkTarget::Otlp {
            url: "https://otel.example/v1/logs".into(),
            headers: vec![("Authorization".into(), "Bearer ${secret:otel}".into())],
        },
        from_now: true,
        digest: Digest::of(OTLP.as_bytes()),
        source: OTLP.as_bytes().to_vec(),
    };
    assert_eq!(sink("siem", OTLP.as_bytes()), Ok(expected));
    let syslog = |host: &str, port, tls| SinkTarget::Syslog { host: host.into(), port, tls };
    let url = "https://a.example/in".to_owned();
    let secret = Some("${secret:sign}".to_owned());
    let cases = [
        ("kind: file\n", SinkTarget::File),
        ("kind: syslog\nhost: a.example\n", syslog("a.example", 6514, true)),
        ("kind: syslog\nhost: \"::1\"\ntransport: tcp\n", syslog("::1", 514, false)),
        ("kind: syslog\nhost: a\ntransport: tls\nport: 7\n", syslog("a", 7, true)),
        (
            "kind: webhook\nurl: https://a.example/in\n",
            SinkTarget::Webhook { url: url.clone(), secret: None },
        ),
        (
            "kind: webhook\nurl: https://a.example/in\nsecret: ${secret:sign}\nfrom: beginning\n",
            SinkTarget::Webhook { url, secret },
        ),
    ];
    for (text, target) in cases {
        let found = sink("a", text.as_bytes()).expect(text);
        assert_eq!((found.target, found.from_now), (target, false), "{text}");
    }
}

#[test]
#[rustfmt::skip]
fn a_problem_names_line_column_and_the_nearest_word() {
    let cases = [
        ("kind: webhok\nurl: https://a/\n",
         "1:7: `kind` is webhook, syslog, otlp or file (did you mean `webhook`?)"),
        ("url: https://a/\n", "1:1: `kind` is missing"),
        ("kind: webhook\n", "1:1: `url` is missing"),
        ("kind: webhook\nurl: https://a/{{ payload }}\n",
         "2:6: a sink's url is no template; it may hold `${secret:NAME}`"),
        ("kind: webhook\nurl: https://a/\nsecret: hunter2\n",
         "3:9: documents hold no secrets; write `${secret:NAME}` and declare NAME on each node"),
        ("kind: file\npath: /etc/passwd\n", "2:1: unknown key `path`; known are `kind`, `from`"),
        ("kind: file\nfrom: today\n", "2:7: `from` is beginning or now"),
        ("kind: syslog\n", "1:1: `host` is missing"),
        ("kind: syslog\nhost: a\ntransport: udp\n",
         "3:12: `transport` is tls or tcp (did you mean `tcp`?)"),
        ("kind: syslog\nhost: a\nport: 0\n",
         "3:7: a port is a whole number from 1 up to 65535, found 0"),
        ("kind: otlp\nurl: https://a/\nheaders: {content-type: text/plain}\n",
         "3:10: `Content-Type` is set by the gate itself; leave it out"),
    ];
    for (text, expected) in cases {
        assert_eq!(problems("a", text), [format!("a.yaml:{expected}")], "{text:?}");
    }
    let expected = "sink.yaml:1:1: a sink's name has letters, digits, `.`, `_` and `-`, at most 64";
    assert_eq!(problems("a/b", OTLP), [expected]);
}

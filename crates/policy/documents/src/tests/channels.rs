//! Channel documents: what they compile to, what is refused, and the position of each problem.

use types::{
    AgentId, Channel, ChannelKind, ChannelSettings, Digest, EmailChannel, JsonChannel, Notice,
    SlackApp, SmtpTls,
};

use crate::channel;

const WEBHOOK: &str = "kind: webhook
url: https://hooks.example/in?token=${secret:in}
secret: ${secret:sign}
events: [held, in_doubt]
resources: [\"crm.*\", leads.outbound_call]
";

const SLACK_APP: &str = "kind: slack_app
token: ${secret:bot}
signing_secret: ${secret:sign}
channel: C01
users: {U01: agt_0000000000000007}
events: [held]
";

const EMAIL: &str = "kind: email
server: {host: smtp.example, user: gate, password: '${secret:smtp}'}
from: gate@example.com
to: [ann@example.com]
events: [held]
";

const JSON: &str = "kind: json
url: https://a/
headers: {X-Key: '${secret:head}'}
body: {key: '${secret:key}', text: 'a {{ title }}'}
events: [held]
";

fn problems(name: &str, text: &str) -> Vec<String> {
    match channel(name, text.as_bytes()) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.iter().map(ToString::to_string).collect(),
    }
}

#[test]
fn good_documents_are_read() {
    let expected = Channel {
        name: "ops".into(),
        kind: ChannelKind::Webhook,
        url: "https://hooks.example/in?token=${secret:in}".into(),
        secret: Some("${secret:sign}".into()),
        events: vec![Notice::Held, Notice::InDoubt],
        resources: vec!["crm.*".into(), "leads.outbound_call".into()],
        digest: Digest::of(WEBHOOK.as_bytes()),
        source: WEBHOOK.as_bytes().to_vec(),
        groups: None,
        settings: None,
        shows_values: false,
    };
    assert_eq!(channel("ops", WEBHOOK.as_bytes()), Ok(expected));

    let all: Vec<&str> = Notice::ALL.into_iter().map(Notice::name).collect();
    let all = all.join(", ");
    let text = format!("kind: slack\nurl: ${{secret:slack_url}}\nevents: [{all}]\n");
    let slack = channel("a.B_c-1", text.as_bytes()).expect("a good document");
    assert_eq!((slack.kind, slack.url.as_str()), (ChannelKind::Slack, "${secret:slack_url}"));
    assert_eq!((slack.events.as_slice(), slack.secret), (Notice::ALL.as_slice(), None));
    assert!(slack.resources.is_empty());

    for url in ["http://127.0.0.1:9/x", "https://a.example/${secret:path}?b=${secret:b}"] {
        let text = format!("kind: webhook\nurl: {url}\nevents: [failed]\n");
        assert_eq!(problems("a", &text), [""; 0], "{url}");
    }
}

#[test]
#[rustfmt::skip]
fn a_problem_names_line_column_and_the_nearest_word() {
    let cases = [
        ("kind: webhok\nurl: https://a/\nevents: [held]\n",
         "1:7: `kind` is webhook, slack, slack_app, email or json (did you mean `webhook`?)"),
        ("kind: slack\nurl: https://a/\nevent: [held]\n",
         "3:1: unknown key `event` (did you mean `events`?)"),
        ("kind: slack\nevents: [held]\n", "1:1: `url` is missing"),
        ("url: https://a/\nevents: [held]\n", "1:1: `kind` is missing"),
        ("kind: slack\nurl: https://a/\nsecret: ${secret:a}\nevents: [held]\n",
         "3:1: a slack channel has no `secret`: its url is the secret"),
        ("kind: webhook\nurl: https://a/\nsecret: hunter2\nevents: [held]\n",
         "3:9: documents hold no secrets; write `${secret:NAME}` and declare NAME on each node"),
        ("kind: webhook\nurl: https://a/\nsecret: ${secret:a}b\nevents: [held]\n",
         "3:9: documents hold no secrets; write `${secret:NAME}` and declare NAME on each node"),
        ("kind: webhook\nurl: https://a/\nsecret: ${secret:a b}\nevents: [held]\n",
         "3:9: a secret is referred to as `${secret:NAME}`, NAME of letters, digits, `.`, `_` \
          and `-`, at most 64"),
        ("kind: webhook\nurl: https://a/{{ intent.id }}\nevents: [held]\n",
         "2:6: a channel's url is no template; it may hold `${secret:NAME}`"),
        ("kind: webhook\nurl: ${secret:host}/x\nevents: [held]\n",
         "2:6: a url begins with `https://` or `http://`, written out"),
        ("kind: webhook\nurl: https://${secret:host}/x\nevents: [held]\n",
         "2:6: host and port of the url must be literal, without template or secret"),
        ("kind: webhook\nurl: https://a/\nevents: []\n",
         "3:9: `events` is empty; name at least one event"),
        ("kind: webhook\nurl: https://a/\nevents: held\n",
         "3:9: expected a list of events, found text"),
        ("kind: webhook\nurl: https://a/\nevents: [held, failed, held]\n",
         "3:24: duplicate entry `held`"),
        ("kind: webhook\nurl: https://a/\nevents: [canceled]\n",
         "3:10: `events` is held, approved, rejected, cancelled, escalated, expiring, expired, \
          executed, failed or in_doubt (did you mean `cancelled`?)"),
        ("kind: webhook\nurl: https://a/\nevents: [held]\nresources: []\n",
         "4:12: expected 1 to 256 entries, found 0"),
        ("kind: webhook\nurl: https://a/\nevents: [held]\nresources: ['a ']\n",
         "4:13: a resource's name has a space (U+0020) at its end"),
        ("kind: slack\n url: https://a/\n",
         "2:5: a `:` where no key is allowed: check the indentation, or put the text in quotes"),
        ("", "1:1: the document is empty"),
        ("- kind\n", "1:1: expected a mapping at the top, found a list"),
    ];
    for (text, expected) in cases {
        assert_eq!(problems("a", text), [format!("a.yaml:{expected}")], "{text:?}");
    }
}

#[test]
fn each_kind_has_its_settings_and_its_secrets() {
    let read = |text: &str| channel("a", text.as_bytes()).expect("a good document");
    let secrets = |channel: &Channel| -> Vec<String> {
        let names = channel.texts().into_iter().flat_map(types::destination::secret_names);
        names.map(str::to_owned).collect()
    };
    let slack = read(&format!("{SLACK_APP}groups: [security]\n"));
    let users = vec![("U01".into(), AgentId(7))];
    let app = SlackApp { token: "${secret:bot}".into(), conversation: "C01".into(), users };
    assert_eq!((slack.slack_app(), slack.url.as_str()), (Some(&app), "https://slack.com/api"));
    assert_eq!(secrets(&slack), ["sign", "bot"]);
    assert_eq!(slack.groups, Some(vec!["security".into()]));

    let email = read(EMAIL);
    assert_eq!(secrets(&email), ["smtp"]);
    assert!(matches!(
        email.settings.as_deref(),
        Some(ChannelSettings::Email(EmailChannel { port: 587, tls: SmtpTls::StartTls, .. }))
    ));

    let json = read(JSON);
    assert_eq!(secrets(&json), ["head", "key"]);
    let headers = vec![("X-Key".into(), "${secret:head}".into())];
    let body = r#"{"key":"${secret:key}","text":"a {{ title }}"}"#.into();
    let expected = ChannelSettings::Json(JsonChannel { headers, body, merges: false });
    assert_eq!(json.settings.as_deref(), Some(&expected));
}

#[test]
#[rustfmt::skip]
fn the_keys_of_a_kind_are_checked() {
    let many = format!("[{}]", ["a@example.com"; 51].join(", "));
    let cases = [
        (SLACK_APP, "${secret:bot}", "xoxb-1",      "2:8: documents hold no secrets"),
        (SLACK_APP, "${secret:sign}", "abc",        "3:17: documents hold no secrets"),
        (SLACK_APP, "C01", "'#approvals'",          "4:10: expected an id of Slack such as `C"),
        (SLACK_APP, "U01", "rita",                  "5:9: expected an id of Slack such as `U"),
        (SLACK_APP, "agt_0000000000000007", "rita", "5:14: expected the id of a principal"),
        (SLACK_APP, "{U01: agt_0000000000000007}", "{}", "5:8: expected a mapping of 1 to"),
        (SLACK_APP, "events", "url: https://a/?b\nevents", "6:6: expected the base of the Web"),
        (SLACK_APP, "events", "from: a\nevents",    "6:1: unknown key `from`"),
        (SLACK_APP, "slack_app", "slackapp",        "1:7: `kind` is webhook, slack, slack_app"),
        (EMAIL, "user:", "tls: off, user:",         "2:52: a password is sent under TLS only"),
        (EMAIL, "ann@example.com", "'{{ agent }}'", "4:6: a recipient must be literal"),
        (EMAIL, "[ann@", "[approvers, ann@",        "4:6: `approvers` must be the only"),
        (EMAIL, "[ann@example.com]", &many,         "4:5: more than 50 recipients"),
        (JSON, "X-Key", "Content-Type",             "3:10: `Content-Type` is set by the gate"),
        (JSON, "${secret:head}", "{{ title }}",     "3:10: a channel's header is no template"),
        (JSON, "${secret:key}", "${secret key}",    "4:7: a secret is referred to as"),
        (JSON, "{key: '${secret:key}', text: 'a {{ title }}'}", "'{{ title }}'",
         "4:7: expected a mapping or a list, found text"),
        (JSON, "events", "show_values: true\nevents", "5:1: unknown key `show_values`"),
        (JSON, "events", "groups: []\nevents",      "5:9: expected 1 to 256 entries"),
    ];
    for (document, old, new, expected) in cases {
        let found = problems("a", &document.replace(old, new));
        let is_expected = |one: &String| one.starts_with(&format!("a.yaml:{expected}"));
        assert!(found.len() == 1 && found.iter().all(is_expected), "{new}: {found:?}");
    }
}

/// Released nodes read what a channel of their kinds is stored as.
#[test]
fn a_channel_without_newer_keys_is_stored_with_eight_fields() {
    let stored = |text: &str| types::codec::encode(&channel("a", text.as_bytes()).unwrap());
    let fields = |bytes: Vec<u8>| bytes.into_iter().find(|byte| (0x80..0x98).contains(byte));
    assert_eq!((fields(stored(WEBHOOK)), fields(stored(JSON))), (Some(0x88), Some(0x8a)));
    let (plain, with_values) = (stored(EMAIL), stored(&format!("show_values: true\n{EMAIL}")));
    assert_eq!(with_values.last(), Some(&0xf5));
    assert_eq!((fields(plain), fields(with_values)), (Some(0x8a), Some(0x8b)));
}

#[test]
fn names_are_words() {
    let long = "a".repeat(64);
    for name in ["ops", "a.b_C-9", long.as_str()] {
        assert_eq!(problems(name, WEBHOOK), [""; 0], "{name}");
    }
    let longer = "a".repeat(65);
    for name in ["", "a b", "a/b", "ü", "a*", longer.as_str()] {
        let expected =
            "channel.yaml:1:1: a channel's name has letters, digits, `.`, `_` and `-`, at most 64";
        assert_eq!(problems(name, WEBHOOK), [expected], "{name}");
    }
}

#[test]
fn approvers_are_stored_in_a_field_that_other_channels_lack() {
    let stored = |to: &str| {
        let text = format!("kind: email\nserver: {{host: h}}\nfrom: f\nto: [{to}]\nevents: [held]");
        let settings = channel("a", text.as_bytes()).expect("a good document").settings;
        let Some(ChannelSettings::Email(email)) = settings.as_deref() else { panic!("{text}") };
        types::hex(&types::codec::encode(email))
    };
    assert_eq!(stored("t"), "86616819024b00f66166816174");
    assert_eq!(stored("approvers"), "87616819024b00f6616680f5");
}

#[test]
fn a_channel_without_events_reports_what_needs_a_person() {
    for text in ["kind: slack\nurl: https://a/\n", SLACK_APP, EMAIL, JSON] {
        let text = text.replace("events: [held]\n", "");
        let events = channel("ops", text.as_bytes()).unwrap().events;
        let names: Vec<_> = events.into_iter().map(Notice::name).collect();
        assert_eq!(names, ["held", "escalated", "expiring", "expired", "failed", "in_doubt"]);
    }
}

//! The document of a channel: who is notified of which events, and where.
//!
//! Invariant: signing keys, tokens and passwords are references, so that no document shows one.

use types::limits::LIST_ITEMS_MAX;
use types::{AgentId, ChannelKind, ChannelSettings, EmailChannel, JsonChannel, Notice, SlackApp};
use yaml_reader::{Fields, Node, Report};

use super::smtp::{Server, read_from, read_server};
use super::{json_body, key_node, request, resource_fault, secret, text_of, url};

/// Keys of every kind.
const KEYS: [&str; 4] = ["kind", "events", "resources", "groups"];
/// Everything that needs a person: a decision, or a write that is lost or in doubt.
const DEFAULT_EVENTS: [Notice; 6] = [
    Notice::Held,
    Notice::Escalated,
    Notice::Expiring,
    Notice::Expired,
    Notice::Failed,
    Notice::InDoubt,
];
/// The base of Slack's Web API.
const SLACK_API: &str = "https://slack.com/api";
/// Characters of the id of a Slack user or channel; those in use have about a dozen.
const SLACK_ID_CHARS_MAX: usize = 64;
/// Users of one Slack app.
const SLACK_USERS_MAX: usize = 1_000;
/// Recipients of one channel; each gets a mail of their own.
const RECIPIENTS_MAX: usize = 50;

/// What a document says.
pub(super) struct Parts {
    pub(super) kind: ChannelKind,
    pub(super) url: String,
    pub(super) secret: Option<String>,
    pub(super) events: Vec<Notice>,
    pub(super) resources: Vec<String>,
    pub(super) groups: Option<Vec<String>>,
    pub(super) settings: Option<ChannelSettings>,
    pub(super) shows_values: bool,
}

/// What the keys of one kind say.
struct Receiver {
    url: String,
    secret: Option<String>,
    settings: Option<ChannelSettings>,
}

/// Reads a document from its tree; all its problems are reported.
pub(super) fn read(root: &Node, report: &mut Report<'_>) -> Option<Parts> {
    let named = ChannelKind::ALL.into_iter().find(|one| Some(one.name()) == text_of(root, "kind"));
    // Without a valid kind the keys of all kinds pass, so that only the kind is reported.
    let kinds = ChannelKind::ALL.into_iter().filter(|one| named.is_none_or(|kind| kind == *one));
    let keys: Vec<&str> = KEYS.iter().chain(kinds.flat_map(keys_of)).copied().collect();
    let fields = report.fields(root, &keys)?;
    if let Some(node) = report.required(root, &fields, "kind") {
        report.word(node, "kind", &ChannelKind::ALL.map(ChannelKind::name));
    }
    let receiver = named.and_then(|kind| match kind {
        ChannelKind::Webhook | ChannelKind::Slack => read_webhook(kind, root, &fields, report),
        ChannelKind::SlackApp => read_slack_app(root, &fields, report),
        ChannelKind::Email => read_email(root, &fields, report),
        ChannelKind::Json => read_json(root, &fields, report),
    });
    let events = fields.get("events");
    let events = events.map_or(Some(DEFAULT_EVENTS.into()), |node| read_events(node, report));
    let resources = fields.get("resources").and_then(|node| read_resources(node, report));
    let groups = fields.get("groups").and_then(|node| report.text_list(node));
    let shows_values = fields.get("show_values").and_then(|node| report.flag(node)) == Some(true);
    let Receiver { url, secret, settings } = receiver?;
    let resources = resources.unwrap_or_default();
    let (kind, events) = (named?, events?);
    Some(Parts { kind, url, secret, events, resources, groups, settings, shows_values })
}

fn keys_of(kind: ChannelKind) -> &'static [&'static str] {
    match kind {
        ChannelKind::Webhook => &["url", "secret"],
        ChannelKind::Slack => &["url", "secret", "show_values"],
        ChannelKind::SlackApp => {
            &["token", "signing_secret", "channel", "users", "url", "show_values"]
        }
        ChannelKind::Email => &["server", "from", "to", "show_values"],
        ChannelKind::Json => &["url", "headers", "body", "merge"],
    }
}

fn read_webhook(
    kind: ChannelKind,
    root: &Node,
    fields: &Fields<'_>,
    report: &mut Report<'_>,
) -> Option<Receiver> {
    let url = report.required(root, fields, "url");
    let url = url.and_then(|node| read_url(node, "channel", report));
    let secret = fields.get("secret").and_then(|node| read_secret(node, report));
    if let (ChannelKind::Slack, Some(key)) = (kind, key_node(root, "secret")) {
        report.error(key, "a slack channel has no `secret`: its url is the secret");
    }
    Some(Receiver { url: url?, secret, settings: None })
}

fn read_slack_app(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<Receiver> {
    let url = fields.get("url").map_or(Some(SLACK_API.into()), |node| read_api(node, report));
    let [token, secret] = ["token", "signing_secret"]
        .map(|key| report.required(root, fields, key).and_then(|node| read_secret(node, report)));
    let conversation = report.required(root, fields, "channel");
    let conversation = conversation.and_then(|node| read_slack_id(node, "C0123ABCDEF", report));
    let users = report.required(root, fields, "users").and_then(|node| read_users(node, report));
    let app = SlackApp { token: token?, conversation: conversation?, users: users? };
    let settings = Some(ChannelSettings::SlackApp(app));
    Some(Receiver { url: url?, secret: Some(secret?), settings })
}

/// The base of an API, to which the names of methods are added.
fn read_api(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = read_url(node, "channel", report)?;
    if text.contains('?') || secret::is_meant(&text) {
        let message = format!("expected the base of the Web API, such as {SLACK_API}");
        report.error(node, &message);
        return None;
    }
    Some(text.trim_end_matches('/').to_owned())
}

/// An id, since names can be changed and taken by others.
fn read_slack_id(node: &Node, example: &str, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    let fits = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit();
    if text.len() > SLACK_ID_CHARS_MAX || !text.bytes().all(fits) {
        report.error(node, &format!("expected an id of Slack such as `{example}`, not a name"));
        return None;
    }
    Some(text)
}

fn read_users(node: &Node, report: &mut Report<'_>) -> Option<Vec<(String, AgentId)>> {
    let members = node.map().filter(|members| (1..=SLACK_USERS_MAX).contains(&members.len()));
    let Some(members) = members else {
        let message = format!("expected a mapping of 1 to {SLACK_USERS_MAX} users to principals");
        report.error(node, &message);
        return None;
    };
    let mut users: Vec<(String, AgentId)> = Vec::new();
    for (key, value) in members {
        let user = read_slack_id(key, "U0123ABCDEF", report);
        let principal = value.text().and_then(|text| text.parse().ok());
        if principal.is_none() {
            report.error(value, "expected the id of a principal, `agt_` and 16 hex digits");
        }
        match (user, principal) {
            (Some(user), _) if users.iter().any(|(earlier, _)| *earlier == user) => {
                report.error(key, &format!("duplicate user `{user}`"));
            }
            (Some(user), Some(principal)) => users.push((user, principal)),
            _ => {}
        }
    }
    Some(users)
}

fn read_email(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<Receiver> {
    let server = report.required(root, fields, "server").and_then(|node| read_server(node, report));
    let from = report.required(root, fields, "from").and_then(|node| read_from(node, report));
    let to = report.required(root, fields, "to").and_then(|node| read_recipients(node, report));
    let Server { host, port, tls, login } = server?;
    let (from, mut to) = (from?, to?);
    let mails_approvers = to.pop_if(|last| last == EmailChannel::APPROVERS).is_some();
    let email = EmailChannel { host, port, tls, login, from, to, mails_approvers };
    let settings = Some(ChannelSettings::Email(email));
    Some(Receiver { url: String::new(), secret: None, settings })
}

fn read_recipients(node: &Node, report: &mut Report<'_>) -> Option<Vec<String>> {
    let to = report.text_list(node)?;
    if to.len() > RECIPIENTS_MAX {
        let message = format!("more than {RECIPIENTS_MAX} recipients; use a mailing list");
        report.error(node, &message);
    }
    for (text, item) in to.iter().zip(node.list().unwrap_or_default()) {
        if url::has_template(text) || secret::is_meant(text) {
            report.error(item, "a recipient must be literal, without template or secret");
        }
        if text == EmailChannel::APPROVERS && to.len() > 1 {
            let message = "`approvers` must be the only recipient; add another channel for fixed \
                           addresses";
            report.error(item, message);
        }
    }
    Some(to)
}

fn read_json(root: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<Receiver> {
    let url = report.required(root, fields, "url");
    let url = url.and_then(|node| read_url(node, "channel", report));
    let headers = fields.get("headers").map_or_else(Vec::new, |node| {
        let headers = read_headers(node, report);
        if headers.iter().any(|(_, value)| url::has_template(value)) {
            report.error(node, "a channel's header is no template; it may hold `${secret:NAME}`");
        }
        headers
    });
    let body = report.required(root, fields, "body").and_then(|node| read_body(node, report));
    let merges = fields.get("merge").and_then(|node| report.flag(node)).unwrap_or(false);
    let settings = Some(ChannelSettings::Json(JsonChannel { headers, body: body?, merges }));
    Some(Receiver { url: url?, secret: None, settings })
}

/// Only a mapping or a list: there every value is in a place where it is escaped as JSON.
fn read_body(node: &Node, report: &mut Report<'_>) -> Option<String> {
    if !node.is_map() && node.list().is_none() {
        report.error(node, &format!("expected a mapping or a list, found {}", node.kind()));
        return None;
    }
    let template = json_body::template(node);
    if let Some(fault) = secret::fault(&template) {
        report.error(node, &fault);
    }
    Some(template)
}

/// Headers of a request whose body is the gate's JSON.
pub(super) fn read_headers(node: &Node, report: &mut Report<'_>) -> Vec<(String, String)> {
    let headers = request::read_headers(node, report);
    if headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("content-type")) {
        report.error(node, "`Content-Type` is set by the gate itself; leave it out");
    }
    headers
}

/// A url that is no template; as a whole it may be a secret. `of` says whose it is.
pub(super) fn read_url(node: &Node, of: &str, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if secret::is_reference(&text) {
        return Some(text);
    }
    let template = || {
        let message = format!("a {of}'s url is no template; it may hold `${{secret:NAME}}`");
        url::has_template(&text).then_some(message)
    };
    if let Some(fault) = secret::fault(&text).or_else(template).or_else(|| url::fault(&text)) {
        report.error(node, &fault);
        return None;
    }
    Some(text)
}

pub(super) fn read_secret(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let text = report.text(node)?;
    if !secret::is_reference(&text) {
        let fault = secret::fault(&text).unwrap_or_else(|| {
            "documents hold no secrets; write `${secret:NAME}` and declare NAME on each node".into()
        });
        report.error(node, &fault);
        return None;
    }
    Some(text)
}

fn read_events(node: &Node, report: &mut Report<'_>) -> Option<Vec<Notice>> {
    let Some(items) = node.list() else {
        let message = format!("expected a list of events, found {}", node.kind());
        report.error(node, &message);
        return None;
    };
    if items.is_empty() {
        report.error(node, "`events` is empty; name at least one event");
        return None;
    }
    // Repeats are refused, so a longer list has problems enough.
    let mut events = Vec::new();
    for item in items.iter().take(LIST_ITEMS_MAX) {
        let Some(word) = report.word(item, "events", &Notice::ALL.map(Notice::name)) else {
            continue;
        };
        let found = Notice::ALL.into_iter().find(|notice| notice.name() == word);
        match found {
            Some(notice) if !events.contains(&notice) => events.push(notice),
            _ => report.error(item, &format!("duplicate entry `{word}`")),
        }
    }
    Some(events)
}

fn read_resources(node: &Node, report: &mut Report<'_>) -> Option<Vec<String>> {
    let patterns = report.text_list(node)?;
    for (pattern, item) in patterns.iter().zip(node.list().unwrap_or_default()) {
        if let Some(fault) = resource_fault(pattern) {
            report.error(item, &fault);
        }
    }
    Some(patterns)
}

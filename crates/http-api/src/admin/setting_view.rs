//! Destinations and channels as JSON: in a list, or in full as compiled.
//!
//! Texts are shown as written: they contain only the names of secrets.

use ledger::BreakerRow;
use serde_json::{Map, Value, json};
use types::{
    AnswerCheck, Channel, ChannelKind, ChannelSettings, Connector, Destination, HttpTarget, Notice,
    Operation, PostgresTarget, RestResults, RestTarget, SmtpLogin, SmtpTarget, SmtpTls,
    StatusRange,
};

use crate::response::times::iso;

/// The delivery guarantee for calls to a target.
pub(crate) fn promise(destination: &Destination) -> &'static str {
    match destination.writer() {
        Connector::Worker if destination.read_only => {
            "read-only: look-ups read it, and the gate never writes to it"
        }
        Connector::Worker => {
            "worker orders: single use, 15 minutes; an order that nobody reports is in doubt"
        }
        Connector::Http(target) if target.honours_idempotency_key => {
            "at least once, with `Idempotency-Key: <intent id>`, the same on every attempt"
        }
        Connector::Http(_) | Connector::Smtp(_) => "at most once; doubt is shown",
        Connector::Rest(target) if target.has_versions => {
            "once for each record: `If-Match` lets no write come twice, or over another one"
        }
        Connector::Rest(target) if target.may_repeat() => {
            "at least once for each record, with an `Idempotency-Key`, the same on every attempt"
        }
        Connector::Rest(_) => "at most once for each record; doubt is shown",
        Connector::Postgres(_) => {
            "exactly once: the records and the note that they were written are one transaction"
        }
    }
}

/// What happens to the rest of a list after an error, if the destination has lists.
fn partial_failure(destination: &Destination) -> Option<&'static str> {
    match destination.writer() {
        Connector::Worker | Connector::Http(_) => None,
        Connector::Smtp(target) if target.each.is_none() => None,
        Connector::Postgres(_) => Some("all_or_nothing"),
        Connector::Rest(target) if target.may_repeat() => Some("resumable"),
        Connector::Rest(_) | Connector::Smtp(_) => Some("rest_is_left"),
    }
}

/// The name in the document, if its kind has one.
fn idempotency(destination: &Destination) -> Option<&'static str> {
    match destination.writer() {
        Connector::Worker | Connector::Postgres(_) | Connector::Smtp(_) => None,
        Connector::Http(target) => Some(header_or_none(target)),
        Connector::Rest(target) => Some(header_or_none(&target.write)),
    }
}

fn header_or_none(target: &HttpTarget) -> &'static str {
    if target.honours_idempotency_key { "header" } else { "none" }
}

/// A destination in a list.
pub(crate) fn destination_row(
    destination: &Destination,
    version: u64,
    breaker: Option<&BreakerRow>,
) -> Value {
    let execute = destination.has_connector().then(|| destination.execute.name());
    json!({
        "name": destination.name,
        "kind": destination.connector.kind(),
        "execute": execute,
        "environment": destination.environment,
        "idempotency": idempotency(destination),
        "promise": promise(destination),
        "digest": destination.digest.to_string(),
        "version": version,
        "paused": breaker.map(paused),
    })
}

/// The state of an open circuit breaker: why nothing is sent, and until when.
pub(crate) fn paused(breaker: &BreakerRow) -> Value {
    json!({
        "since": iso(breaker.since),
        "next_try_at": iso(breaker.probe_at),
        "times": breaker.times,
        "why": breaker.why,
    })
}

/// What an approval triggers: who executes the intent, when, and with which guarantee. The URL is
/// shown as written, with templates and the names of secrets.
pub(crate) fn carried_out_by(destination: &Destination) -> Value {
    let (method, url) = match destination.writer() {
        Connector::Http(target) => (Some(target.method.as_str()), Some(target.url.clone())),
        Connector::Postgres(target) => (Some(verbs(target)), Some(place(target))),
        Connector::Smtp(target) => (None, Some(server(&target.host, target.port, target.tls))),
        Connector::Rest(target) => {
            (Some(target.write.method.as_str()), Some(target.write.url.clone()))
        }
        Connector::Worker => (None, None),
    };
    let mut shown = json!({
        "name": destination.name,
        "kind": destination.writer().kind(),
        "execute": destination.has_connector().then(|| destination.execute.name()),
        "method": method,
        "url": url,
        "promise": promise(destination),
        "partial_failure": partial_failure(destination),
    });
    if let Connector::Smtp(target) = &destination.connector {
        shown["from"] = json!(target.from);
    }
    shown
}

/// A destination as compiled, with all defaults.
pub(crate) fn destination_compiled(destination: &Destination) -> Value {
    if destination.read_only { read_only(destination) } else { writable(destination) }
}

fn read_only(destination: &Destination) -> Value {
    let mut shown = json!({
        "kind": destination.connector.kind(),
        "environment": destination.environment,
        "read_only": true,
        "concurrency": destination.concurrency,
    });
    if let Connector::Http(target) = &destination.connector {
        shown["request"] = request(target);
    }
    if let Connector::Postgres(target) = &destination.connector {
        shown["connect"] = connect(target);
        shown["table"] = json!(target.has_table().then(|| target.table.to_string()));
        shown["key"] = json!(target.has_table().then_some(&target.key));
        shown["statement_timeout_ms"] = json!(target.statement_timeout_ms);
        shown["lock_timeout_ms"] = json!(target.lock_timeout_ms);
    }
    shown
}

fn writable(destination: &Destination) -> Value {
    let mut shown = Map::new();
    shown.insert("kind".into(), json!(destination.connector.kind()));
    shown.insert("environment".into(), json!(destination.environment));
    if let Some(path) = &destination.order_by {
        shown.insert("order_by".into(), json!(path));
    }
    if let Some(mode) = partial_failure(destination) {
        shown.insert("partial_failure".into(), json!(mode));
    }
    if let Connector::Http(target) = &destination.connector {
        shown.insert("execute".into(), json!(destination.execute.name()));
        shown.insert("request".into(), request(target));
        shown.insert("idempotency".into(), json!(idempotency(destination)));
        shown.insert("success".into(), ranges(&target.success));
        shown.insert("failed_without_effect".into(), ranges(&target.failed_without_effect));
        if let Some(checks) = &target.success_when {
            shown.insert("success_when".into(), answer_checks(checks));
        }
        if !target.failed_when.is_empty() {
            shown.insert("failed_without_effect_when".into(), answer_checks(&target.failed_when));
        }
        shown.insert("retry".into(), ranges(&target.retry));
        shown.insert("concurrency".into(), json!(destination.concurrency));
    }
    if let Connector::Rest(target) = &destination.connector {
        let RestTarget { read, write, written_at_a_time, has_versions, .. } = target.as_ref();
        let mut reads = request(&read.request);
        reads["records_at_a_time"] = json!(read.at_a_time);
        reads["list"] = json!(read.list);
        reads["id"] = json!((read.at_a_time > 1).then_some(&read.id));
        reads["fields"] = json!(read.fields);
        let mut writes = request(write);
        writes["records_at_a_time"] = json!(written_at_a_time);
        if let Some(RestResults { list, id, when }) = &target.results {
            writes["results"] = json!({ "list": list, "id": id, "when": answer_checks(when) });
        }
        if !target.names.is_empty() {
            let names = target.names.iter().map(|(ours, theirs)| (ours.clone(), json!(theirs)));
            shown.insert("names".into(), Value::Object(names.collect()));
        }
        if target.reads_late_ms > 0 {
            shown.insert("reads_late_ms".into(), json!(target.reads_late_ms));
        }
        shown.insert("execute".into(), json!(destination.execute.name()));
        shown.insert("read".into(), reads);
        shown.insert("write".into(), writes);
        shown.insert("drift".into(), json!(drift(target.whole_rows)));
        shown.insert("precondition".into(), json!(if *has_versions { "etag" } else { "none" }));
        shown.insert("idempotency".into(), json!(idempotency(destination)));
        shown.insert("concurrency".into(), json!(destination.concurrency));
    }
    if let Connector::Postgres(target) = &destination.connector {
        shown.insert("execute".into(), json!(destination.execute.name()));
        shown.insert("connect".into(), connect(target));
        if target.has_table() {
            shown.insert("table".into(), json!(target.table.to_string()));
            shown.insert("key".into(), json!(target.key));
            let columns = (!target.columns.is_empty()).then_some(&target.columns);
            shown.insert("columns".into(), json!(columns));
        }
        if let Some(key) = target.key_of_level_9() {
            shown.insert(key.into(), target.operations.iter().map(|one| one.name()).collect());
        }
        shown.insert("effects".into(), json!(target.effects.to_string()));
        shown.insert("statement_timeout_ms".into(), json!(target.statement_timeout_ms));
        shown.insert("lock_timeout_ms".into(), json!(target.lock_timeout_ms));
        shown.insert("drift".into(), json!(drift(target.whole_rows)));
        shown.insert("concurrency".into(), json!(destination.concurrency));
    }
    if let Connector::Smtp(target) = &destination.connector {
        shown.insert("execute".into(), json!(destination.execute.name()));
        shown.extend(mail(target));
        shown.insert("concurrency".into(), json!(destination.concurrency));
    }
    Value::Object(shown)
}

/// Paths in a response, with their values.
fn answer_checks(checks: &[AnswerCheck]) -> Value {
    let value = |text: &str| serde_json::from_str(text).unwrap_or(Value::Null);
    Value::Object(checks.iter().map(|one| (one.path.clone(), value(&one.value))).collect())
}

/// Columns that may change between the preview and the write.
fn drift(whole_rows: bool) -> &'static str {
    if whole_rows { "none" } else { "untouched" }
}

/// Server and table as a URL.
fn place(target: &PostgresTarget) -> String {
    let PostgresTarget { host, port, database, table, .. } = target;
    let host = if host.contains(':') { format!("[{host}]") } else { host.clone() };
    let server = format!("postgres://{host}:{port}/{database}");
    if target.has_table() { format!("{server} {table}") } else { server }
}

/// The SQL verb of a destination's writes, or `SQL` if it allows several.
fn verbs(target: &PostgresTarget) -> &'static str {
    match target.operations.as_slice() {
        [] | [Operation::Update] => "UPDATE",
        [Operation::Insert] => "INSERT",
        [Operation::Delete] => "DELETE",
        _ => "SQL",
    }
}

fn connect(target: &PostgresTarget) -> Value {
    json!({
        "host": target.host,
        "port": target.port,
        "database": target.database,
        "user": target.user,
        "password": target.password,
        "tls": if target.tls { "require" } else { "off" },
    })
}

/// A mail server as a URL.
fn server(host: &str, port: u16, tls: SmtpTls) -> String {
    let scheme = if tls == SmtpTls::Implicit { "smtps" } else { "smtp" };
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    format!("{scheme}://{host}:{port}")
}

fn mail_server(host: &str, port: u16, tls: SmtpTls, login: Option<&SmtpLogin>) -> Value {
    json!({
        "host": host,
        "port": port,
        "tls": tls.name(),
        "user": login.map(|login| &login.user),
        "password": login.map(|login| &login.password),
    })
}

fn mail(target: &SmtpTarget) -> Map<String, Value> {
    let members = [
        ("server", mail_server(&target.host, target.port, target.tls, target.login.as_ref())),
        ("from", json!(target.from)),
        ("each", json!(target.each)),
        ("to", json!(target.to)),
        ("subject", json!(target.subject)),
        ("text", json!(target.text)),
        ("html", json!(target.html)),
        ("timeout_ms", json!(target.timeout_ms)),
    ];
    members.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

fn request(target: &HttpTarget) -> Value {
    let headers: Map<String, Value> =
        target.headers.iter().map(|(name, value)| (name.clone(), json!(value))).collect();
    json!({
        "method": target.method,
        "url": target.url,
        "headers": headers,
        "body": target.body,
        "timeout_ms": target.timeout_ms,
    })
}

fn ranges(ranges: &[StatusRange]) -> Value {
    let shown = |range: &StatusRange| match range.first == range.last {
        true => json!(range.first),
        false => json!(format!("{}-{}", range.first, range.last)),
    };
    ranges.iter().map(shown).collect()
}

/// A channel in a list.
pub(crate) fn channel_row(channel: &Channel, version: u64) -> Value {
    let mut row = channel_compiled(channel);
    row["name"] = json!(channel.name);
    row["digest"] = json!(channel.digest.to_string());
    row["version"] = json!(version);
    row
}

/// A channel as compiled.
pub(crate) fn channel_compiled(channel: &Channel) -> Value {
    let events: Vec<&str> = channel.events.iter().copied().map(Notice::name).collect();
    let mut shown = json!({
        "kind": channel.kind.name(),
        "url": channel.url,
        "signed": channel.secret.is_some(),
        "events": events,
        "resources": channel.resources,
        "groups": channel.groups.as_deref().unwrap_or_default(),
    });
    if matches!(channel.kind, ChannelKind::Slack | ChannelKind::SlackApp | ChannelKind::Email) {
        shown["show_values"] = json!(channel.shows_values);
    }
    match channel.settings.as_deref() {
        None => {}
        Some(ChannelSettings::SlackApp(app)) => {
            let users = app.users.iter().map(|(user, id)| (user.clone(), json!(id.to_string())));
            shown["channel"] = json!(app.conversation);
            shown["users"] = Value::Object(users.collect());
        }
        Some(ChannelSettings::Email(email)) => {
            shown["url"] = json!(server(&email.host, email.port, email.tls));
            shown["server"] = mail_server(&email.host, email.port, email.tls, email.login.as_ref());
            shown["from"] = json!(email.from);
            shown["to"] = json!(email.to);
        }
        Some(ChannelSettings::Json(json)) => {
            let headers = json.headers.iter().map(|(name, value)| (name.clone(), json!(value)));
            shown["headers"] = Value::Object(headers.collect());
            shown["body"] = json!(json.body);
            shown["merge"] = json!(json.merges);
        }
    }
    shown
}

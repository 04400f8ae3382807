//! Destinations and channels as JSON: in a list, or in full as compiled.
//!
//! Texts are shown as written: they contain only the names of secrets.

use ledger::forms::execution::BreakerRow;
use serde_json::{Map, Value};
use types::{
    AnswerCheck, Channel, ChannelKind, ChannelSettings, Connector, Destination, HttpTarget,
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
        Connector::Http(target) if target.derives_key => {
            "at least once, with an `Idempotency-Key` that is derived from the caller's key"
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
        Connector::Http(target) => Some(idempotency_word(target)),
        Connector::Rest(target) => Some(idempotency_word(&target.write)),
    }
}

fn idempotency_word(target: &HttpTarget) -> &'static str {
    match (target.honours_idempotency_key, target.derives_key) {
        (_, true) => "derived",
        (true, false) => "header",
        (false, false) => "none",
    }
}

/// A destination in a list.
pub(crate) fn destination_row(
    destination: &Destination,
    version: u64,
    breaker: Option<&BreakerRow>,
) -> api::ListedDestination {
    let execute = destination.has_connector().then(|| destination.execute.name());
    api::ListedDestination {
        name: destination.name.clone(),
        kind: destination.connector.kind().into(),
        execute: execute.map(Into::into),
        environment: destination.environment.clone(),
        idempotency: idempotency(destination).map(Into::into),
        promise: promise(destination).into(),
        digest: destination.digest.to_string(),
        version,
        paused: breaker.map(paused),
    }
}

/// The state of an open circuit breaker: why nothing is sent, and until when.
pub(crate) fn paused(breaker: &BreakerRow) -> api::CircuitBreaker {
    api::CircuitBreaker {
        since: iso(breaker.since),
        next_try_at: iso(breaker.probe_at),
        times: breaker.times,
        why: breaker.why.clone(),
    }
}

/// What an approval triggers: who executes the intent, when, and with which guarantee. The URL is
/// shown as written, with templates and the names of secrets.
pub(crate) fn carried_out_by(destination: &Destination) -> api::CarriedOutBy {
    let (method, url) = match destination.writer() {
        Connector::Http(target) => (Some(target.method.as_str()), Some(target.url.clone())),
        Connector::Postgres(target) => (Some(verbs(target)), Some(place(target))),
        Connector::Smtp(target) => (None, Some(server(&target.host, target.port, target.tls))),
        Connector::Rest(target) => {
            (Some(target.write.method.as_str()), Some(target.write.url.clone()))
        }
        Connector::Worker => (None, None),
    };
    let from = match &destination.connector {
        Connector::Smtp(target) => Some(target.from.clone()),
        _ => None,
    };
    api::CarriedOutBy {
        name: destination.name.clone(),
        kind: destination.writer().kind().into(),
        execute: destination.has_connector().then(|| destination.execute.name().into()),
        method: method.map(Into::into),
        url,
        promise: promise(destination).into(),
        partial_failure: partial_failure(destination).map(Into::into),
        from,
    }
}

/// A destination as compiled, with all defaults.
pub(crate) fn destination_compiled(destination: &Destination) -> api::CompiledDestination {
    if destination.read_only { read_only(destination) } else { writable(destination) }
}

fn read_only(destination: &Destination) -> api::CompiledDestination {
    let mut shown = api::CompiledDestination {
        kind: destination.connector.kind().into(),
        environment: destination.environment.clone(),
        read_only: true,
        concurrency: Some(destination.concurrency),
        ..Default::default()
    };
    if let Connector::Http(target) = &destination.connector {
        shown.request = Some(request(target));
    }
    if let Connector::Postgres(target) = &destination.connector {
        shown.connect = Some(connect(target));
        shown.table = Some(target.has_table().then(|| target.table.to_string()));
        shown.key = Some(target.has_table().then(|| target.key.clone()));
        shown.statement_timeout_ms = Some(target.statement_timeout_ms);
        shown.lock_timeout_ms = Some(target.lock_timeout_ms);
    }
    shown
}

fn writable(destination: &Destination) -> api::CompiledDestination {
    let settings = match &destination.connector {
        Connector::Worker => api::CompiledDestination::default(),
        Connector::Http(target) => http_settings(target),
        Connector::Rest(target) => rest_settings(target),
        Connector::Postgres(target) => postgres_settings(target),
        Connector::Smtp(target) => {
            api::CompiledDestination { mail: Some(mail(target)), ..Default::default() }
        }
    };
    api::CompiledDestination {
        kind: destination.connector.kind().into(),
        environment: destination.environment.clone(),
        order_by: destination.order_by.clone(),
        if_unreachable: (destination.waits_if_unreachable.then(|| "wait".into()))
            .or_else(|| gate::fails_if_unreachable(destination).then(|| "fail".into())),
        partial_failure: partial_failure(destination).map(Into::into),
        execute: destination.has_connector().then(|| destination.execute.name().into()),
        idempotency: idempotency(destination).map(Into::into),
        concurrency: destination.has_connector().then_some(destination.concurrency),
        ..settings
    }
}

fn http_settings(target: &HttpTarget) -> api::CompiledDestination {
    api::CompiledDestination {
        request: Some(request(target)),
        success: Some(ranges(&target.success)),
        failed_without_effect: Some(ranges(&target.failed_without_effect)),
        success_when: target.success_when.as_deref().map(answer_checks),
        failed_without_effect_when: (!target.failed_when.is_empty())
            .then(|| answer_checks(&target.failed_when)),
        retry: Some(ranges(&target.retry)),
        ..Default::default()
    }
}

fn rest_settings(target: &RestTarget) -> api::CompiledDestination {
    let RestTarget { read, write, written_at_a_time, has_versions, .. } = target;
    let precondition = match (*has_versions, target.ignores_etags) {
        (true, _) => "etag",
        (false, true) => "ignore_etags",
        (false, false) => "none",
    };
    let results = |RestResults { list, id, when }: &RestResults| api::RestResults {
        list: list.clone(),
        id: id.clone(),
        when: answer_checks(when),
    };
    api::CompiledDestination {
        names: (!target.names.is_empty()).then(|| text_map(&target.names)),
        parallel_writes: target.writes_in_parallel.then_some(true),
        reads_late_ms: Some(target.reads_late_ms).filter(|ms| *ms > 0),
        read: Some(api::RestRead {
            request: request(&read.request),
            records_at_a_time: read.at_a_time,
            list: read.list.clone(),
            id: (read.at_a_time > 1).then(|| read.id.clone()),
            fields: read.fields.clone(),
        }),
        write: Some(api::RestWrite {
            request: request(write),
            records_at_a_time: *written_at_a_time,
            results: target.results.as_ref().map(results),
        }),
        drift: Some(drift(target.whole_rows).into()),
        precondition: Some(precondition.into()),
        ..Default::default()
    }
}

fn postgres_settings(target: &PostgresTarget) -> api::CompiledDestination {
    let verbs = || {
        (!target.operations.is_empty())
            .then(|| target.operations.iter().map(|one| one.name().into()).collect())
    };
    let columns = || (!target.columns.is_empty()).then(|| target.columns.clone());
    api::CompiledDestination {
        connect: Some(connect(target)),
        table: target.has_table().then(|| Some(target.table.to_string())),
        key: target.has_table().then(|| Some(target.key.clone())),
        columns: target.has_table().then(columns),
        operations: verbs().filter(|_| !target.takes_statements),
        statements: verbs().filter(|_| target.takes_statements),
        also_changes: (!target.also_changes.is_empty()).then(|| target.also_changes.clone()),
        effects: Some(target.effects.to_string()),
        statement_timeout_ms: Some(target.statement_timeout_ms),
        lock_timeout_ms: Some(target.lock_timeout_ms),
        drift: Some(drift(target.whole_rows).into()),
        ..Default::default()
    }
}

/// Pairs as a map of strings that keeps their order.
fn text_map(pairs: &[(String, impl ToString)]) -> Map<String, Value> {
    pairs.iter().map(|(name, value)| (name.clone(), value.to_string().into())).collect()
}

/// Paths in a response, with their values.
fn answer_checks(checks: &[AnswerCheck]) -> Map<String, Value> {
    let value = |text: &str| serde_json::from_str(text).unwrap_or(Value::Null);
    checks.iter().map(|one| (one.path.clone(), value(&one.value))).collect()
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

fn connect(target: &PostgresTarget) -> api::PostgresServer {
    api::PostgresServer {
        host: target.host.clone(),
        port: target.port,
        database: target.database.clone(),
        user: target.user.clone(),
        password: target.password.clone(),
        tls: if target.tls { "require" } else { "off" }.into(),
    }
}

/// A mail server as a URL.
fn server(host: &str, port: u16, tls: SmtpTls) -> String {
    let scheme = if tls == SmtpTls::Implicit { "smtps" } else { "smtp" };
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    format!("{scheme}://{host}:{port}")
}

fn mail_server(host: &str, port: u16, tls: SmtpTls, login: Option<&SmtpLogin>) -> api::MailServer {
    api::MailServer {
        host: host.into(),
        port,
        tls: tls.name().into(),
        user: login.map(|login| login.user.clone()),
        password: login.map(|login| login.password.clone()),
    }
}

fn mail(target: &SmtpTarget) -> api::MailTemplate {
    api::MailTemplate {
        server: mail_server(&target.host, target.port, target.tls, target.login.as_ref()),
        from: target.from.clone(),
        each: target.each.clone(),
        to: target.to.clone(),
        subject: target.subject.clone(),
        text: target.text.clone(),
        html: target.html.clone(),
        timeout_ms: target.timeout_ms,
    }
}

fn request(target: &HttpTarget) -> api::HttpRequest {
    api::HttpRequest {
        method: target.method.clone(),
        url: target.url.clone(),
        headers: text_map(&target.headers),
        body: target.body.clone(),
        timeout_ms: target.timeout_ms,
    }
}

fn ranges(ranges: &[StatusRange]) -> Vec<api::StatusRange> {
    let shown = |range: &StatusRange| match range.first == range.last {
        true => api::StatusRange::One(range.first),
        false => api::StatusRange::Range(format!("{}-{}", range.first, range.last)),
    };
    ranges.iter().map(shown).collect()
}

/// A channel in a list.
pub(crate) fn channel_row(channel: &Channel, version: u64) -> api::ListedChannel {
    api::ListedChannel {
        compiled: channel_compiled(channel),
        name: channel.name.clone(),
        digest: channel.digest.to_string(),
        version,
    }
}

/// A channel as compiled.
pub(crate) fn channel_compiled(channel: &Channel) -> api::CompiledChannel {
    let mut shown = api::CompiledChannel {
        kind: channel.kind.name().into(),
        url: channel.url.clone(),
        signed: channel.secret.is_some(),
        events: channel.events.iter().map(|event| event.name().into()).collect(),
        resources: channel.resources.clone(),
        groups: channel.groups.clone().unwrap_or_default(),
        ..Default::default()
    };
    if matches!(channel.kind, ChannelKind::Slack | ChannelKind::SlackApp | ChannelKind::Email) {
        shown.show_values = Some(channel.shows_values);
    }
    match channel.settings.as_deref() {
        None => {}
        Some(ChannelSettings::SlackApp(app)) => {
            shown.channel = Some(app.conversation.clone());
            shown.users = Some(text_map(&app.users));
        }
        Some(ChannelSettings::Email(email)) => {
            shown.url = server(&email.host, email.port, email.tls);
            shown.server =
                Some(mail_server(&email.host, email.port, email.tls, email.login.as_ref()));
            shown.from = Some(email.from.clone());
            let approvers = email.mails_approvers.then(|| types::EmailChannel::APPROVERS.into());
            shown.to = Some(email.to.iter().cloned().chain(approvers).collect());
        }
        Some(ChannelSettings::Json(json)) => {
            shown.headers = Some(text_map(&json.headers));
            shown.body = Some(json.body.clone());
            shown.merge = Some(json.merges);
        }
    }
    shown
}

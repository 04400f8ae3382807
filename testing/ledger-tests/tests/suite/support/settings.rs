//! Destinations and channels for tests.

use types::*;

/// A destination with a connector of its own.
pub fn http_destination(name: &str, honours_idempotency_key: bool) -> Destination {
    Destination {
        name: name.into(),
        environment: None,
        connector: Connector::Http(Box::new(HttpTarget {
            method: "POST".into(),
            url: "http://127.0.0.1:1/".into(),
            headers: vec![("X-One".into(), "two".into())],
            body: Some("{{ payload }}".into()),
            timeout_ms: 1_000,
            honours_idempotency_key,
            success: vec![StatusRange { first: 200, last: 299 }],
            failed_without_effect: vec![StatusRange { first: 400, last: 400 }],
            ..HttpTarget::default()
        })),
        execute: ExecuteWhen::OnApproval,
        concurrency: 1,
        digest: Digest::of(&[u8::from(honours_idempotency_key)]),
        source: b"kind: http".to_vec(),
        order_by: None,
        read_only: false,
        waits_if_unreachable: false,
    }
}

/// A destination whose records are written to a table.
pub fn postgres_destination(name: &str) -> Destination {
    let table = |name: &str| TableName { schema: "public".into(), name: name.into() };
    let target = PostgresTarget {
        host: "db.example".into(),
        port: 5432,
        database: "crm".into(),
        user: "gate".into(),
        password: Some("${secret:crm}".into()),
        tls: true,
        table: table("contacts"),
        key: "id".into(),
        columns: vec!["email".into()],
        effects: table("quorum_gate_effects"),
        statement_timeout_ms: 30_000,
        lock_timeout_ms: 5_000,
        whole_rows: false,
        operations: Vec::new(),
        takes_statements: false,
        also_changes: Vec::new(),
        composite_key: Vec::new(),
    };
    let connector = Connector::Postgres(Box::new(target));
    Destination { connector, ..http_destination(name, false) }
}

/// A destination that is reached by mail.
pub fn smtp_destination(name: &str) -> Destination {
    let login = SmtpLogin { user: "gate".into(), password: "${secret:mail}".into() };
    let target = SmtpTarget {
        host: "mail.example".into(),
        port: 587,
        tls: SmtpTls::StartTls,
        login: Some(login),
        from: "Sales <sales@shop.example>".into(),
        each: Some("messages".into()),
        to: "{{ message.to }}".into(),
        subject: "{{ message.subject }}".into(),
        text: Some("{{ message.body }}".into()),
        html: None,
        timeout_ms: 30_000,
    };
    Destination { connector: Connector::Smtp(Box::new(target)), ..http_destination(name, false) }
}

/// A channel that is notified of these events.
pub fn channel(name: &str, events: &[Notice], resources: &[&str]) -> Channel {
    Channel {
        name: name.into(),
        kind: ChannelKind::Webhook,
        url: "http://127.0.0.1:1/".into(),
        secret: Some("${secret:hook}".into()),
        events: events.to_vec(),
        resources: resources.iter().map(|one| (*one).into()).collect(),
        digest: Digest::of(name.as_bytes()),
        source: b"kind: webhook".to_vec(),
        groups: None,
        settings: None,
        shows_values: false,
    }
}

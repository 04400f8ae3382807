//! Documents of destinations that are tables of PostgreSQL: what they compile to, and what is
//! refused.

use types::{Connector, ExecuteWhen, Operation, PostgresTarget, TableName};

use crate::destination;

/// The example of the documentation, word for word.
const EXAMPLE: &str = include_str!("../../../../../tests/fixtures/settings/contacts.yaml");
const LEAST: &str =
    "kind: postgres\nconnect: {host: a, database: b, user: c}\ntable: s.t\nkey: id\n";
const STATEMENTS: &str = "kind: postgres\nconnect: {host: a, database: b, user: c}\n\
                          statements: [delete]\neffects: s.e\n";

fn target(text: &str) -> PostgresTarget {
    match destination("a", text.as_bytes()).map(|found| found.connector) {
        Ok(Connector::Postgres(target)) => *target,
        other => panic!("{text}: {other:?}"),
    }
}

fn table(schema: &str, name: &str) -> TableName {
    TableName { schema: schema.into(), name: name.into() }
}

#[test]
fn the_example_is_read_word_for_word() {
    let expected = PostgresTarget {
        host: "db.example".into(),
        port: 5432,
        database: "crm".into(),
        user: "gate".into(),
        password: Some("${secret:crm_password}".into()),
        tls: true,
        table: table("public", "contacts"),
        key: "id".into(),
        columns: vec!["email".into(), "phone".into()],
        effects: table("public", "quorum_gate_effects"),
        statement_timeout_ms: 30_000,
        lock_timeout_ms: 5_000,
        whole_rows: false,
        operations: Vec::new(),
        takes_statements: false,
        also_changes: Vec::new(),
        composite_key: Vec::new(),
    };
    assert_eq!(target(EXAMPLE), expected);
    let found = destination("crm.contacts", EXAMPLE.as_bytes()).unwrap();
    assert_eq!((found.execute, found.concurrency), (ExecuteWhen::OnApproval, 16));
    assert!(found.runs_on_approval() && found.may_repeat());
    assert_eq!(found.texts().collect::<Vec<_>>(), ["${secret:crm_password}"]);
}

#[test]
fn every_key_has_its_say() {
    let least = target(LEAST);
    assert_eq!((least.password, least.columns.len(), least.tls), (None, 0, true));
    let all = "kind: postgres\n\
               connect: {host: '::1', port: 5433, database: my db, user: c, tls: off}\n\
               table: Sales.Big \"Deals\nkey: ID\neffects: gate.done\nstatement_timeout: 2m\n\
               lock_timeout: 500ms\nexecute: on_request\nconcurrency: 1\nenvironment: prod\n";
    let found = target(all);
    assert_eq!((found.host.as_str(), found.port, found.tls), ("::1", 5433, false));
    assert_eq!((found.database.as_str(), found.key.as_str()), ("my db", "ID"));
    assert_eq!(found.table, table("Sales", "Big \"Deals"));
    assert_eq!(found.effects, table("gate", "done"));
    assert_eq!((found.statement_timeout_ms, found.lock_timeout_ms), (120_000, 500));
    let found = destination("a", all.as_bytes()).unwrap();
    assert_eq!((found.execute, found.concurrency), (ExecuteWhen::OnRequest, 1));
    assert_eq!(found.environment.as_deref(), Some("prod"));
}

#[test]
#[rustfmt::skip]
fn inserts_deletes_and_statements_are_opted_into() {
    let records = format!("{LEAST}operations: [insert, update]");
    let cases = [
        // insert, update, delete
        (LEAST,            [false, true, false]),
        (records.as_str(), [true, true, false]),
        (STATEMENTS,       [false, false, true]),
    ];
    for (text, allowed) in cases {
        assert_eq!(Operation::ALL.map(|one| target(text).allows(one)), allowed, "{text}");
        let found = destination("a", text.as_bytes()).unwrap();
        assert!(found.reads_rows(), "{text}");
        assert_eq!(found.takes_statements(), text == STATEMENTS, "{text}");
    }
}

#[test]
#[rustfmt::skip]
fn a_problem_has_its_place() {
    let with = |from: &str, to: &str| LEAST.replace(from, to);
    let cases = [
        (with("key: id\n", ""),                     "1:1: `key` is missing"),
        (with("host: a, ", ""),                     "2:10: `host` is missing"),
        (with("host: a", "host: 'a/b'"),            "2:17: `a/b` is no host"),
        (with("user: c", "user: c, port: 0"),       "a port is a whole number from 1"),
        (with("user: c", "user: c, tls: on"),       "`tls` is require or off"),
        (with("user: c", "user: c, password: x"),   "a password is a reference, `${secret:NAME}`"),
        (with("s.t", "t"),                          "3:8: a table is written with its schema"),
        (with("s.t", "a.b.c"),                      "3:8: a table is written with its schema"),
        (with("key: id", "key: id\ncolumns: [id]"), "5:11: the key says which record it is"),
        (with("key: id", "key: id\ncolumns: [a, a]"), "5:14: duplicate entry `a`"),
        (with("key: id", "key: id\ncolumns: []"),   "5:10: expected 1 to 256 entries"),
        (with("key: id", "key: id\neffects: s.t"),  "5:10: the effects have a table of their own"),
        (format!("{LEAST}operations: [upsert]"),    "5:14: expected one of insert, update, delete"),
        (format!("{LEAST}operations: []"),          "5:13: expected 1 to 256 entries"),
        (format!("{STATEMENTS}table: s.t"),         "with `statements` has no `table`"),
        (format!("{STATEMENTS}read_only: true"),    "has no `statements`"),
        (STATEMENTS.replace("effects: s.e", ""),    "`effects` is missing"),
        (with("key: id", "key: id\nrequest: {}"),   "5:1: unknown key `request`"),
        (with("key: id", "key: id\nlock_timeout: 3m"), "5:15: a time-out is from 1ms up to 120s"),
        (with("key: id", &format!("key: {}", "x".repeat(64))), "4:6: a name has at most 63 bytes"),
    ];
    for (text, expected) in cases {
        let problems = destination("a", text.as_bytes()).expect_err(&text);
        let found: Vec<String> = problems.iter().map(ToString::to_string).collect();
        assert!(found.iter().any(|problem| problem.contains(expected)), "{text}: {found:?}");
    }
}

#[test]
fn also_changes_is_stored_as_the_sixteenth_field() {
    let bytes =
        types::codec::encode(&PostgresTarget { also_changes: vec!["t".into()], ..target(LEAST) });
    assert!(bytes.starts_with(b"\x90") && bytes.ends_with(b"\x81\x61t"), "{bytes:x?}");
}

//! The privileges of other kinds of PostgreSQL destinations, and the warnings of `destination put`.

use std::fs;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use serde_json::json;
use tempfile::TempDir;
use tokio_postgres::Client;

use super::{apply, as_admin, assert_problems, doctor, find, printed_sql, text};
use crate::support::node::{LOOPBACK, Node};
use crate::support::postgres::Postgres;

const TABLES: &str = "CREATE ROLE open LOGIN; \
    CREATE TABLE notes (id int PRIMARY KEY, body text, author text); \
    CREATE TABLE tags (note int, tag text); INSERT INTO notes VALUES (1, 'first', 'ada')";

async fn start() -> (Postgres, Client, Node, TempDir) {
    let (server, home) = (Postgres::start("", &[]), TempDir::new().unwrap());
    let database = server.admin("postgres").await;
    database.batch_execute(TABLES).await.unwrap();
    (server, database, Node::start(home.path(), LOOPBACK).await, home)
}

fn document(server: &Postgres, members: &str) -> String {
    let connect = format!("host: 127.0.0.1, port: {}, database: postgres", server.port);
    format!("{{kind: postgres, connect: {{{connect}, user: open, tls: off}}, {members}}}")
}

#[tokio::test(flavor = "multi_thread")]
async fn put_warns_on_stderr_until_its_sql_has_run() {
    let (server, database, node, home) = start().await;
    let file = home.path().join("notes.yaml");
    let members = "table: public.notes, key: id, columns: [body], operations: [insert]";
    fs::write(&file, document(&server, members)).unwrap();
    let put = ["destination", "put", "notes", file.to_str().unwrap(), "--output", "json"];
    assert_eq!(text(&as_admin(&node, &[&put[..], &["--dry-run"]].concat()).stderr), "");

    let output = as_admin(&node, &put);
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice::<api::DocumentSaved>(&output.stdout).unwrap();
    let warnings = text(&output.stderr);
    assert!(warnings.starts_with("warning: destination notes: grants: "), "{warnings}");
    let undo = "GRANT SELECT (author), UPDATE (body), DELETE ON public.notes TO open;";
    assert!(warnings.contains(undo), "{warnings}");
    for statement in printed_sql(&warnings).into_iter().filter(|line| !line.contains(undo)) {
        database.batch_execute(statement).await.unwrap();
    }
    assert!(as_admin(&node, &["doctor", "--destination", "notes"]).status.success());
    let strict = as_admin(&node, &["doctor", "--destination", "notes", "--strict"]);
    assert_eq!(strict.status.code(), Some(1));
    database.batch_execute(undo).await.unwrap();
    assert_eq!(text(&as_admin(&node, &put).stderr), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn statements_and_lookups_get_the_grants_that_they_need() {
    let (server, database, node, _home) = start().await;
    database.batch_execute("GRANT DELETE, SELECT (id) ON notes TO open").await.unwrap();
    let sql = document(&server, "statements: [delete], effects: public.done");
    node.put("destinations", "sql", &sql).await;
    let reader = document(&server, "read_only: true, table: public.tags, key: note");
    node.put("destinations", "reader", &reader).await;
    let policy = "lookups:\n  \
        row: {destination: reader, id: payload.id}\n  \
        join: {destination: reader, rows: all, query: 'select body, tag from notes \
          join tags on note = id where id = $1', params: [payload.id]}\n\
        gates: [{name: sql, resource: sql, policies: [require_approval_over: 10]}]";
    apply(&node, policy).await;
    let report = doctor(&node, &[]);
    assert_problems(&report, &["sql grants", "reader lookups"]);
    find(&report, "sql undo_grants", "warning");
    for statement in report.checks.iter().flat_map(|check| &check.sql) {
        database.batch_execute(statement).await.unwrap();
    }
    let report = doctor(&node, &["--destination", "sql", "--destination", "reader"]);
    assert_eq!((report.problems, report.warnings, report.not_tried), (0, 0, 0), "{report:#?}");

    let id = node.submit("sql", json!({ "sql": "DELETE FROM notes WHERE id = 1" })).await;
    node.in_phase(&id, "succeeded").await;
    let undo = node.qgate(&node.keys[0], &["undo", "--resource", "sql", "--yes"]);
    assert!(undo.status.success(), "{undo:?}");
    assert_eq!(database.query("SELECT FROM notes", &[]).await.unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_names_and_settings_are_named() {
    let (server, database, node, _home) = start().await;
    let setup = "CREATE DATABASE closed; REVOKE CONNECT ON DATABASE closed FROM PUBLIC; \
        GRANT CREATE ON SCHEMA public TO open; GRANT SELECT, UPDATE (body) ON notes TO open";
    for statement in setup.split(';') {
        database.batch_execute(statement).await.unwrap();
    }
    let notes = document(&server, "table: public.notes, key: id");
    #[rustfmt::skip]
    let cases = [
        ("table",    "public.notes",       "public.Notes",       "grants", "does not exist"),
        ("key",      "key: id",            "key: uuid",          "grants", "no column `uuid`"),
        ("database", "database: postgres", "database: none",     "login",  "correct `database`"),
        ("connect",  "database: postgres", "database: closed",   "login",  "GRANT CONNECT"),
        ("password", "user: open",         "user: admin",        "login",  "add `password`"),
        ("effects",  "key: id", "key: id, effects: public.tags", "grants", "a new table"),
    ];
    for (name, old, new, ..) in cases {
        node.put("destinations", name, &notes.replace(old, new)).await;
    }
    node.put("destinations", "notes", &notes).await;
    let policy = "lookups:\n  \
        typo: {destination: notes, query: 'select bdoy from notes'}\n  \
        lost: {destination: gone, query: 'select 1'}\n\
        gates: [{name: notes, resource: notes, policies: [block_when: before.athor == 'ada']}]";
    apply(&node, policy).await;
    let report = doctor(&node, &[]);
    assert!(find(&report, "notes rules", "warning").message.contains("`before.athor`"));
    for (name, _, _, check, expected) in cases {
        let found = format!("{:?}", find(&report, &format!("{name} {check}"), "problem"));
        assert!(found.contains(expected), "{found}");
    }
    assert!(find(&report, "notes lookups", "problem").message.contains("bdoy"));
    find(&report, "gone lookups", "problem");
    let others = &find(&report, "notes grants", "warning").sql;
    assert_eq!(*others, ["GRANT UPDATE (author) ON public.notes TO open;"]);

    let read_only = "ALTER ROLE open SET default_transaction_read_only = on";
    database.batch_execute(read_only).await.unwrap();
    let report = doctor(&node, &["--destination", "notes"]);
    assert!(find(&report, "notes grants", "problem").message.contains("accepts no writes"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_requires_tls_leads_to_its_mode_and_its_authority() {
    let pem = |what: &str, der: &[u8]| {
        format!("-----BEGIN {what}-----\n{}\n-----END {what}-----\n", STANDARD.encode(der))
    };
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let (key, own) = (KeyPair::generate().unwrap(), CertificateParams::new(["127.0.0.1".into()]));
    let certificate = own.unwrap().signed_by(&key, &authority).unwrap();
    let files = [
        ("server.crt", &*pem("CERTIFICATE", certificate.der())),
        ("server.key", &*pem("PRIVATE KEY", &key.serialize_der())),
        ("pg_hba.conf", "hostssl all all 127.0.0.1/32 trust\n"),
    ];
    let (server, home) = (Postgres::start("ssl = on", &files), TempDir::new().unwrap());
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let plain = document(&server, "read_only: true").replace("user: open", "user: admin");
    node.put("destinations", "shop", &plain).await;
    let cure = |check| find(&doctor(&node, &[]), check, "problem").cure.clone().unwrap();
    assert!(cure("shop login").starts_with("set `tls: require`"));

    node.put("destinations", "shop", &plain.replace("tls: off", "tls: require")).await;
    assert!(cure("shop tls").contains("add its CA to `outbound.ca_file`"));

    fs::write(home.path().join("ca.pem"), pem("CERTIFICATE", authority.der())).unwrap();
    node.configure(|config| config.replace("outbound: {", "outbound: {ca_file: ca.pem, "));
    node.stop();
    node.start_again().await;
    let report = doctor(&node, &[]);
    assert_problems(&report, &[]);
    find(&report, "shop login", "ok");
}

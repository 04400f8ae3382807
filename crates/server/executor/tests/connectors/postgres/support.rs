//! A table of contacts for each test, on a server of its own.

use std::time::Duration;

use base64::Engine as _;
use executor::connectors::postgres::{Differing, SessionContext, Write, Written, execute};
use executor::connectors::records::{Fault, Record, records};
use executor::connectors::{Connector as _, Order, Reader, call};
use executor::{
    CallGuard, Context, EffectStore, Expected, Measurement, Outcome, Payload, RetryPolicy,
    TemplateData,
};
use futures::future::BoxFuture;
use ledger::forms::previews::{TargetRow, TargetRows};
use outbound::{AddressRule, Client, Roots, SecretDeclaration, SecretSource, Secrets};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::postgres::Postgres;
use types::{IntentId, LogIndex, PostgresTarget, TableName};

/// The password of the gate's user: it must show up nowhere.
pub(crate) const CANARY: &str = "canary-4711/é";
pub(crate) const INTENT: IntentId = IntentId(0x2c28_46ca_c307_1a90);

const TABLE: &str = "
    CREATE TABLE contacts (
        id bigint PRIMARY KEY, email text UNIQUE, phone varchar(12), score numeric(6,2),
        industry text NOT NULL DEFAULT 'none', seen timestamptz, tags jsonb, secret text,
        CONSTRAINT score_is_positive CHECK (score >= 0));
    INSERT INTO contacts (id, email, phone, score)
        SELECT n, 'a' || n || '@example.com', '555-' || n, n % 100 FROM generate_series(1, ROWS) n;
    GRANT USAGE, CREATE ON SCHEMA SCHEMA TO gate;
    GRANT SELECT (id, email, phone, score, industry, seen, tags),
        UPDATE (email, phone, score, industry, seen, tags) ON contacts TO gate;
";

/// Starts a server; returns it with the certificate of its authority.
fn start_server() -> (Postgres, String) {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let own = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
    let own = own.signed_by(&key, &issuer).unwrap();
    let files = [
        ("server.crt", pem("CERTIFICATE", own.der())),
        ("server.key", pem("PRIVATE KEY", &key.serialize_der())),
    ];
    let files = files.each_ref().map(|(name, text)| (*name, text.as_str()));
    let server = Postgres::start("ssl = on\nlog_statement = all", &files);
    (server, pem("CERTIFICATE", issuer.der()))
}

fn pem(what: &str, der: &[u8]) -> String {
    let text = base64::engine::general_purpose::STANDARD.encode(der);
    format!("-----BEGIN {what}-----\n{text}\n-----END {what}-----\n")
}

/// A table of its own, and what writing to it needs.
pub(crate) struct Scene {
    pub(crate) server: Postgres,
    /// The certificate of the authority that certifies the server.
    pub(crate) authority: String,
    pub(crate) admin: tokio_postgres::Client,
    pub(crate) target: PostgresTarget,
    pub(crate) context: Context,
    pub(crate) folder: TempDir,
}

impl Scene {
    /// Contacts with the ids from 1.
    pub(crate) async fn of(rows: u32) -> Self {
        let (server, authority) = start_server();
        let schema = "test1".to_owned();
        let admin = server.admin("postgres").await;
        let user = format!("CREATE ROLE gate LOGIN PASSWORD '{CANARY}'");
        admin.batch_execute(&user).await.unwrap();
        let begin = format!("CREATE SCHEMA {schema}; SET search_path = {schema}");
        admin.batch_execute(&begin).await.unwrap();
        let table = TABLE
            .replace("ROWS", &rows.to_string())
            .replace("SCHEMA SCHEMA", &format!("SCHEMA {schema}"));
        admin.batch_execute(&table).await.unwrap();
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("crm"), CANARY).unwrap();
        let declared = SecretDeclaration {
            name: "crm".into(),
            source: SecretSource::File(folder.path().join("crm")),
            namespaces: vec!["default".into()],
            hosts: vec!["127.0.0.1".into(), "localhost".into()],
        };
        let table = |name: &str| TableName { schema: schema.clone(), name: name.into() };
        let target = PostgresTarget {
            host: "127.0.0.1".into(),
            port: server.port,
            database: "postgres".into(),
            user: "gate".into(),
            password: Some("${secret:crm}".into()),
            tls: false,
            table: table("contacts"),
            key: "id".into(),
            columns: Vec::new(),
            effects: table("quorum_gate_effects"),
            statement_timeout_ms: crate::TIMEOUT_MS,
            lock_timeout_ms: crate::TIMEOUT_MS,
            whole_rows: false,
            operations: Vec::new(),
            takes_statements: false,
            also_changes: Vec::new(),
            composite_key: Vec::new(),
        };
        let retries = RetryPolicy {
            tries_max: 1,
            within: Duration::from_secs(60),
            first_pause: Duration::ZERO,
        };
        let context = Context {
            client: Client::new(AddressRule::new(&["127.0.0.0/8"]).unwrap(), Roots::none()),
            secrets: Secrets::new(vec![declared]).unwrap(),
            retries,
            pools: std::sync::Arc::default(),
            drain: Duration::ZERO,
        };
        Self { server, authority, admin, target, context, folder }
    }

    pub(crate) fn place(&self) -> SessionContext<'_> {
        SessionContext { context: &self.context, target: &self.target, namespace: "default" }
    }

    /// Writes records under a fence.
    pub(crate) async fn write(&self, fence: u64, all: &Value) -> Result<Written, Fault> {
        self.write_records(fence, &read(all), Differing::Refuse, &|| true).await
    }

    pub(crate) async fn write_records(
        &self,
        fence: u64,
        records: &[Record],
        differing: Differing,
        wanted: &dyn CallGuard,
    ) -> Result<Written, Fault> {
        let write =
            Write { intent: INTENT, fence: LogIndex(fence), records, differing, effects: None };
        execute(&self.place(), &write, wanted).await
    }

    /// One attempt, as the executor makes it.
    pub(crate) async fn call(&self, attempt: u32, fence: u64, all: &Value) -> Outcome {
        self.attempt((attempt, fence), payload(all), &Expected::Anything).await
    }

    /// The same for any payload, with what its target must hold.
    pub(crate) async fn attempt(
        &self,
        (attempt, fence): (u32, u64),
        payload: Payload,
        expected: &Expected,
    ) -> Outcome {
        let order = Order {
            namespace: "default",
            intent: INTENT,
            derived_key: None,
            fence: LogIndex(fence),
            attempt,
            material: &TemplateData { payload, metadata: Value::Null, intent: Value::Null },
            expected,
            account: None,
            effects: None,
            slots: &crate::SLOTS,
        };
        call(&self.target, &self.context, &order, &|| true).await
    }

    /// The preview of a payload, if the destination takes statements.
    pub(crate) async fn preview_statement(&self, payload: Payload) -> Option<TargetRows> {
        let material = &TemplateData { payload, metadata: Value::Null, intent: Value::Null };
        self.target.preview_statement(&self.context, ("default", material), None).await.unwrap()
    }

    /// What a write expects after the preview of a payload.
    pub(crate) async fn preview(&self, payload: Payload) -> Expected {
        if let Some(counted) = self.preview_statement(payload.clone()).await {
            return at_most(counted.tables);
        }
        let records = records(&payload).unwrap();
        let material = &TemplateData { payload, metadata: Value::Null, intent: Value::Null };
        let reader =
            Reader { namespace: "default", intent: INTENT, material, slots: &crate::SLOTS };
        let reading = self.target.preview(&self.context, reader, &records).await.unwrap();
        let rows = reading.of_last(&records).await.unwrap().into_iter().map(|row| TargetRow {
            before: row.found.then(|| json!(row.before).to_string()),
            ..TargetRow::default()
        });
        Expected::Rows(rows.collect(), gate::JudgedFields::new())
    }

    /// Previews a payload and carries it out, as the executor does for the intent of this number.
    pub(crate) async fn carry_out(&self, number: u64, payload: Payload) -> Outcome {
        let (namespace, intent, slots) = ("default", IntentId(number), &*crate::SLOTS);
        let expected = &self.preview(payload.clone()).await;
        let material = &TemplateData { payload, metadata: Value::Null, intent: Value::Null };
        let (fence, attempt, account) = (LogIndex(number), 1, None);
        let effects = Some(&Forgetful as &dyn EffectStore);
        let order = Order {
            namespace,
            intent,
            derived_key: None,
            fence,
            attempt,
            material,
            expected,
            account,
            effects,
            slots,
        };
        call(&self.target, &self.context, &order, &|| true).await
    }

    /// Makes the destination take statements instead of records.
    pub(crate) fn take_statements(&mut self) {
        self.target.takes_statements = true;
        self.target.operations = types::Operation::ALL.to_vec();
        (self.target.table, self.target.key) = (TableName::default(), String::new());
    }

    /// The rows as JSON objects of these columns, in the order of their ids.
    pub(crate) async fn rows(&self, columns: &str, from: &str) -> Vec<Value> {
        let statement =
            format!("SELECT to_jsonb(s)::text FROM (SELECT {columns} FROM {from} ORDER BY 1) AS s");
        let rows = self.admin.query(&statement, &[]).await.unwrap();
        rows.iter().map(|row| serde_json::from_str(row.get(0)).unwrap()).collect()
    }

    /// Lets the next attempt run as that of another intent.
    pub(crate) async fn forget_effects(&self) {
        self.admin.batch_execute("DROP TABLE IF EXISTS quorum_gate_effects").await.unwrap();
    }

    /// Fence and state of the intent's effect.
    pub(crate) async fn effect(&self) -> Option<(i64, String)> {
        let statement = "SELECT fence, state FROM quorum_gate_effects WHERE intent = $1";
        let row = self.admin.query_opt(statement, &[&INTENT.to_string()]).await.unwrap()?;
        Some((row.get(0), row.get(1)))
    }
}

/// A ledger that accepts every effect.
struct Forgetful;

impl EffectStore for Forgetful {
    fn keep(&self, _: Measurement) -> BoxFuture<'_, Result<(), Fault>> {
        Box::pin(async { Ok(()) })
    }
}

/// A payload with a statement.
pub(crate) fn statement(sql: &str, params: &Value) -> Payload {
    Payload::Json(json!({ "sql": sql, "params": params }).to_string())
}

/// A payload with these records.
pub(crate) fn payload(records: &Value) -> Payload {
    Payload::Json(json!({ "records": records }).to_string())
}

pub(crate) fn read(all: &Value) -> Vec<Record> {
    records(&payload(all)).unwrap()
}

/// Why it was refused.
#[track_caller]
pub(crate) fn refused<T: std::fmt::Debug>(result: Result<T, Fault>) -> String {
    match result {
        Err(Fault::Refused(refused)) => refused.why,
        other => panic!("not refused: {other:?}"),
    }
}

/// An outcome in a few words, with its reason or its answer.
pub(crate) fn described(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Succeeded { answer, .. } => {
            let (records, left) = (&answer["records"], &answer["left"]["count"]);
            let when = if answer["written_before"] == true { "before" } else { "now" };
            format!("{records} written {when}, {} left", left.as_u64().unwrap_or_default())
        }
        Outcome::Failed { why, .. } => format!("failed: {why}"),
        Outcome::RuledOut { why, .. } => format!("ruled out: {why}"),
        Outcome::Drifted { why } => format!("drifted: {why}"),
        Outcome::OverCeiling { why, .. } => format!("over the ceiling: {why}"),
        other => format!("{other:?}"),
    }
}

/// What a statement expects that no rule on values has judged.
pub(crate) fn at_most(tables: Vec<ledger::forms::previews::AffectedTable>) -> Expected {
    Expected::AtMost(tables, gate::ValueRules::default())
}

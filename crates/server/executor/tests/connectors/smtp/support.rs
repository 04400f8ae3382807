//! A mail server on loopback for each test, and what a call to it needs.

use std::time::Duration;

use executor::connectors::{Order, call};
use executor::{CallGuard, Context, Expected, Outcome, Payload, RetryPolicy, TemplateData};
use outbound::{AddressRule, Client, Roots, SecretDeclaration, SecretSource, Secrets};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use types::{Effect, IntentId, LogIndex, SmtpTarget, SmtpTls};

use super::server::{Script, ServerBehaviour, SmtpFault, Transcript, serve};

/// A value that must show up nowhere but on the wire.
pub(crate) const CANARY: &str = "canary-4711/é";

pub(crate) struct Bench {
    pub(crate) listener: Option<TcpListener>,
    pub(crate) manner: ServerBehaviour,
    pub(crate) seen: Transcript,
    pub(crate) target: SmtpTarget,
    pub(crate) material: TemplateData,
    pub(crate) context: Context,
    _folder: tempfile::TempDir,
}

impl Bench {
    pub(crate) async fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("password"), CANARY).unwrap();
        let declared = |name: &str, host: &str| SecretDeclaration {
            name: name.into(),
            source: SecretSource::File(folder.path().join(name)),
            namespaces: vec!["default".into()],
            hosts: vec![host.into()],
        };
        let secrets = Secrets::new(vec![
            declared("password", "localhost"),
            declared("missing", "localhost"),
            declared("elsewhere", "mail.example"),
        ]);
        Self {
            listener: Some(listener),
            manner: ServerBehaviour {
                script: |_, _| None,
                tls: None,
                is_implicit: false,
                auth: "",
            },
            seen: Transcript::default(),
            target: SmtpTarget {
                host: "127.0.0.1".into(),
                port,
                tls: SmtpTls::Off,
                login: None,
                from: "Sales <sales@shop.example>".into(),
                each: None,
                to: "{{ payload.to }}".into(),
                subject: "{{ payload.subject }}".into(),
                text: Some("{{ payload.body }}".into()),
                html: None,
                timeout_ms: crate::TIMEOUT_MS,
            },
            material: TemplateData {
                payload: Payload::Json(
                    one("Ann <ann@crm.example>", "Hello", "Hi Ann\n").to_string(),
                ),
                metadata: json!({}),
                intent: json!({ "id": "int_2c2846cac3071a90" }),
            },
            context: Context {
                client: Client::new(AddressRule::new(&["127.0.0.0/8"]).unwrap(), Roots::none()),
                secrets: secrets.unwrap(),
                retries: RetryPolicy { tries_max: 0, ..RetryPolicy::default() },
                pools: std::sync::Arc::default(),
                drain: Duration::ZERO,
            },
            _folder: folder,
        }
    }

    /// One whose payload is a list of mails to these names.
    pub(crate) async fn list(names: &[&str]) -> Self {
        let mut bench = Self::new().await;
        bench.target.each = Some("batch.messages".into());
        bench.target.to = "{{ message.to }}".into();
        bench.target.subject = "{{ message.subject }}".into();
        bench.target.text = Some("{{ message.body }} {{ payload.sign }}".into());
        let mail = |name: &&str| one(&format!("{name}@crm.example"), name, "Hi");
        let mails: Vec<Value> = names.iter().map(mail).collect();
        let payload = json!({ "batch": { "messages": mails }, "sign": "Bye" });
        bench.material.payload = Payload::Json(payload.to_string());
        bench
    }

    pub(crate) fn pays(mut self, payload: &Value) -> Self {
        self.material.payload = Payload::Json(payload.to_string());
        self
    }

    pub(crate) fn script(mut self, script: Script) -> Self {
        self.manner.script = script;
        self
    }

    /// Makes the call while the server serves.
    pub(crate) async fn run(&mut self) -> Outcome {
        self.run_if(&|| true).await
    }

    pub(crate) async fn run_if(&mut self, wanted: &dyn CallGuard) -> Outcome {
        let listener = self.listener.take().unwrap();
        let server = serve(listener, self.manner.clone(), self.seen.clone());
        let outcome = self.call(wanted).await;
        server.abort();
        assert!(!server.await.is_err_and(|error| error.is_panic()), "{outcome:?}");
        outcome
    }

    /// Makes a call that must end without anybody having connected.
    pub(crate) async fn unsent(&self) -> Outcome {
        let outcome = self.call(&|| true).await;
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        let listener = self.listener.as_ref().unwrap();
        assert!(listener.poll_accept(&mut context).is_pending(), "{outcome:?}");
        outcome
    }

    async fn call(&self, wanted: &dyn CallGuard) -> Outcome {
        let order = Order {
            namespace: "default",
            intent: IntentId(0x2c28_46ca_c307_1a90),
            derived_key: None,
            fence: LogIndex(42),
            attempt: 1,
            material: &self.material,
            expected: &Expected::Anything,
            account: None,
            effects: None,
            slots: &crate::SLOTS,
        };
        call(&self.target, &self.context, &order, wanted).await
    }
}

pub(crate) fn one(to: &str, subject: &str, body: &str) -> Value {
    json!({ "to": to, "subject": subject, "body": body })
}

/// An outcome in one word, what it says, and the answer.
pub(crate) fn told(outcome: Outcome) -> (&'static str, String, Value) {
    match outcome {
        Outcome::Succeeded { status: 250, answer } => ("succeeded", String::new(), answer),
        Outcome::Failed { effect, why, answer } => {
            let word = match effect {
                Effect::None => "failed",
                Effect::Partial => "partial",
                Effect::Unknown => "unknown",
            };
            (word, why, answer.unwrap_or_default())
        }
        Outcome::Unreachable { why, answer } => ("failed", why, answer.unwrap_or_default()),
        Outcome::Doubt { why, answer } => ("doubt", why, answer.unwrap_or_default()),
        Outcome::NotReady { why } => ("not ready", why, Value::Null),
        other => panic!("{other:?}"),
    }
}

/// At one line of the first connection something else is done.
pub(crate) fn at(line: &str, wanted: &str, does: SmtpFault) -> Option<SmtpFault> {
    line.starts_with(wanted).then_some(does)
}

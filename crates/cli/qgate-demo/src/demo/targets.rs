//! The targets: a CRM that behaves like Salesforce (`salesforce.rs`), a phone line, a mail server
//! and a chat channel. Each does what it is asked and counts the effects.
//!
//! Invariant: they know nothing of the gate; whoever sends to them directly is served as well.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use hyper::StatusCode;
use qgate_node::config::secret_sources::Secret;
use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use qgate_terminal::files::Readable;
use serde_json::{Value, json};

use crate::demo::fixtures;
use crate::demo::salesforce::{CLIENT_ID, Salesforce, TOKEN_PATH};
use crate::demo::server::{Received, Server, Target, TargetResponse};

/// How the gate reaches Salesforce: the example of this repository.
const SALESFORCE: &str = include_str!("../../../../../examples/destinations/salesforce.yaml");

/// The address in it.
const SALESFORCE_URL: &str = "https://acme.my.salesforce.com";

/// A resource that only the default policy guards.
pub(crate) const LEADS: &str = "crm.leads";

/// Where the phone line accepts calls.
pub(crate) const PHONE_PATH: &str = "/calls";

/// Where the mail server accepts batches.
pub(crate) const MAIL_PATH: &str = "/batches";

/// Where the chat accepts messages.
pub(crate) const CHAT_PATH: &str = "/services/gate";

/// One set of targets.
pub(crate) struct Targets {
    pub(crate) crm: Server<Salesforce>,
    /// Another CRM, which serves [`LEADS`].
    pub(crate) leads: Server<Salesforce>,
    pub(crate) phone: Server<Phone>,
    pub(crate) mail: Server<Mail>,
    pub(crate) chat: Server<Chat>,
}

impl Targets {
    /// Starts all of them, the CRM with the rows of the fixture.
    ///
    /// # Errors
    /// Errors of the operating system.
    pub(crate) async fn start() -> Result<Self, Failure> {
        let secret = types::hex(&cluster_keys::random::<16>());
        let crm = || Salesforce::holding(fixtures::crm_rows(), secret.clone());
        Ok(Self {
            crm: Server::start(crm()).await?,
            leads: Server::start(crm()).await?,
            phone: Server::start(Phone::default()).await?,
            mail: Server::start(Mail::default()).await?,
            chat: Server::start(Chat::default()).await?,
        })
    }

    /// The destinations that lead to them: name and document.
    pub(crate) fn destinations(&self) -> [(&'static str, String); 4] {
        let leads = SALESFORCE.replace("secret:salesforce", "secret:leads");
        [
            ("crm.contacts", SALESFORCE.replace(SALESFORCE_URL, &self.crm.url(""))),
            (LEADS, leads.replace(SALESFORCE_URL, &self.leads.url(""))),
            ("leads.outbound_call", destination(&self.phone.url(PHONE_PATH), "none")),
            ("email.batch", destination(&self.mail.url(MAIL_PATH), "header")),
        ]
    }

    /// Secrets of the gate for the targets, stored in a directory of their own.
    ///
    /// # Errors
    /// I/O errors.
    pub(crate) fn secrets(&self, home: &Path) -> Result<BTreeMap<String, Secret>, Failure> {
        let file = home.join("salesforce.secret");
        let secret = self.crm.seen(|crm| crm.secret().to_owned());
        files::replace(&file, secret.as_bytes(), Readable::Owner)
            .map_err(|error| Failure::refused(error.to_string()))?;
        let login = |(name, crm): (&str, &Server<Salesforce>)| {
            let text = json!({
                "oauth2": {
                    "token_url": crm.url(TOKEN_PATH),
                    "client_id": CLIENT_ID,
                    "client_secret": { "file": file },
                },
                "hosts": ["127.0.0.1"],
            });
            let secret: Secret = serde_json::from_value(text).expect("it is written as it is read");
            (name.to_owned(), secret)
        };
        Ok(BTreeMap::from([("salesforce", &self.crm), ("leads", &self.leads)].map(login)))
    }

    /// The channel that notifies people: name and document.
    pub(crate) fn channel(&self) -> (&'static str, String) {
        let url = self.chat.url(CHAT_PATH);
        let told = "events: [held]\nresources: [\"email.*\", \"crm.*\"]\n";
        ("ops", format!("kind: slack\nurl: {url}\n{told}"))
    }
}

fn destination(url: &str, idempotency: &str) -> String {
    format!(
        "kind: http\n\
         execute: on_approval\n\
         request: {{method: POST, url: \"{url}\", body: \"{{{{ payload }}}}\"}}\n\
         idempotency: {idempotency}\n"
    )
}

/// The headers of a request that show its origin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Stamped {
    /// `Gate-Intent`.
    pub(crate) intent: Option<String>,
    /// `Idempotency-Key`.
    pub(crate) key: Option<String>,
}

impl Stamped {
    fn of(request: &Received) -> Self {
        Self { intent: request.header("Gate-Intent"), key: request.header("Idempotency-Key") }
    }
}

/// Calls, by lead.
#[derive(Debug, Default)]
pub(crate) struct Phone {
    calls: BTreeMap<String, u64>,
    /// The origin of each call.
    pub(crate) from: Vec<Stamped>,
}

impl Phone {
    /// How often a lead was called.
    pub(crate) fn calls_to(&self, lead: &str) -> u64 {
        self.calls.get(lead).copied().unwrap_or_default()
    }
}

impl Target for Phone {
    fn take(&mut self, request: &Received) -> TargetResponse {
        let lead = request.body.get("lead_id").and_then(Value::as_str).unwrap_or_default();
        *self.calls.entry(lead.to_owned()).or_default() += 1;
        self.from.push(Stamped::of(request));
        (StatusCode::OK, json!({ "call": self.from.len(), "lead_id": lead }))
    }
}

/// Batches of mails. It honours `Idempotency-Key`: a repeated key sends nothing again.
#[derive(Debug, Default)]
pub(crate) struct Mail {
    keys: BTreeSet<String>,
    /// Mails that were sent.
    pub(crate) sent: u64,
    /// Those of them that show a token of their template.
    pub(crate) broken: u64,
    /// The origin of each request.
    pub(crate) from: Vec<Stamped>,
}

impl Target for Mail {
    fn take(&mut self, request: &Received) -> TargetResponse {
        let stamped = Stamped::of(request);
        let known = stamped.key.as_ref().is_some_and(|key| !self.keys.insert(key.clone()));
        self.from.push(stamped);
        if known {
            return (StatusCode::OK, json!({ "sent": 0 }));
        }
        let messages = request.body.get("messages").and_then(Value::as_array);
        let messages = messages.map_or(&[][..], Vec::as_slice);
        let broken =
            messages.iter().filter(|message| message.to_string().contains(fixtures::TOKEN));
        self.broken += count(broken.count());
        self.sent += count(messages.len());
        (StatusCode::OK, json!({ "sent": messages.len() }))
    }
}

/// Messages to people, in Slack's format.
#[derive(Debug, Default)]
pub(crate) struct Chat {
    messages: Vec<Value>,
}

impl Chat {
    /// The text of the message about an intent.
    pub(crate) fn about(&self, intent: &str) -> Option<String> {
        let section = |message: &Value| {
            message.pointer("/blocks/0/text/text").and_then(Value::as_str).map(str::to_owned)
        };
        self.messages.iter().filter_map(section).find(|text| text.contains(intent))
    }

    /// How many there are about an intent.
    pub(crate) fn count(&self, intent: &str) -> u64 {
        let about = |message: &&Value| message.to_string().contains(intent);
        count(self.messages.iter().filter(about).count())
    }
}

impl Target for Chat {
    fn take(&mut self, request: &Received) -> TargetResponse {
        self.messages.push(request.body.clone());
        (StatusCode::OK, json!({ "ok": true }))
    }
}

/// Lengths as counts.
pub(crate) fn count(length: usize) -> u64 {
    u64::try_from(length).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::*;

    fn request(body: Value, headers: &[(&str, &str)]) -> Received {
        let mut request = Request::post("/");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        Received::of(request.body(body).unwrap())
    }

    #[test]
    fn the_incidents_do_to_their_targets_what_they_are_known_for() {
        let mut mail = Mail::default();
        mail.take(&request(fixtures::broken_batch()["payload"].clone(), &[]));
        assert_eq!((mail.sent, mail.broken), (312, 104));
        mail.take(&request(fixtures::corrected_batch()["payload"].clone(), &[]));
        assert_eq!((mail.sent, mail.broken), (624, 104));
    }

    #[test]
    fn a_known_key_sends_nothing_again_and_a_call_is_always_a_call() {
        let (mut mail, mut phone) = (Mail::default(), Phone::default());
        let batch = fixtures::corrected_batch()["payload"].clone();
        let call = fixtures::call()["payload"].clone();
        for key in ["one", "one", "two"] {
            mail.take(&request(batch.clone(), &[("Idempotency-Key", key)]));
            phone.take(&request(call.clone(), &[("Idempotency-Key", key)]));
        }
        assert_eq!((mail.sent, mail.from.len()), (624, 3));
        assert_eq!((phone.calls_to("lead-20931"), phone.calls_to("lead-1")), (3, 0));
    }
}

//! Look-ups: reads of a destination that the gate makes before it judges an intent.
//!
//! Every node reads for the submits that it receives. A read may be dropped at any point; its
//! connection is then closed, never reused.
//! Invariant: a read changes nothing at its destination, a key stays a value, and no result holds a
//! secret.

mod before;
mod http;
mod install;
mod meters;
mod pages;
mod postgres;
mod records;
mod row_security;
pub(crate) mod statement;
mod url;

use std::sync::Arc;

use gate::{Asker, LookupRead};
use outbound::Redactor;
use serde_json::Value;
use types::limits::LOOKUP_ANSWER_BYTES_MAX;
use types::{Connector, Destination, Incomplete, LookupRequest, LookupResult, LookupSource};

use self::meters::LookupMeters;
use crate::connectors::postgres::SessionContext;
use crate::connectors::records::{Fault, refused};
use crate::connectors::short;
use crate::connectors::transport::Transport;
use crate::context::Context;
use crate::slots::{DestinationSlots, Slots};

pub use self::install::install;
pub use self::url::path;

/// Sessions of one node at one database. Each is a process of a server that allows few of them.
const SQL_SESSIONS_MAX: u16 = 8;

/// The JSON text of a record, `None` if there is no such record, or why it could not be read.
type ReadResult = Result<Option<String>, Fault>;

/// Reads look-ups.
pub struct Lookups {
    context: Arc<Context>,
    /// These are not the executor's, so that no submit waits for a slow write.
    slots: DestinationSlots,
    meters: LookupMeters,
}

impl Lookups {
    /// A reader that uses the connections and secrets of this context.
    #[must_use]
    pub fn new(context: Arc<Context>) -> Self {
        Self { context, slots: DestinationSlots::default(), meters: LookupMeters::default() }
    }

    /// Makes one read, with the secrets of the namespace of this name. It waits while the
    /// destination has as many reads in flight as it allows, so the caller sets a deadline.
    pub async fn read(
        &self,
        namespace: &str,
        destination: &Destination,
        request: &LookupRequest,
        asker: Asker<'_>,
    ) -> LookupRead {
        let measurement = self.meters.start(namespace, &destination.name);
        let read = match &request.source {
            LookupSource::Before(names) => {
                self.read_before(namespace, destination, &request.keys, names, asker).await
            }
            _ => self.read_by_kind(namespace, destination, request).await,
        };
        let result = match read {
            Ok(Some(json)) if json.len() > LOOKUP_ANSWER_BYTES_MAX => {
                LookupRead::Final(LookupResult::Failed(too_large()))
            }
            Ok(Some(json)) => LookupRead::Final(LookupResult::Found(json)),
            Ok(None) => LookupRead::Final(LookupResult::NotFound),
            Err(fault) if fault.is_passing() => LookupRead::PassingFault(short(fault.into_why())),
            Err(fault) => LookupRead::Final(LookupResult::Failed(short(fault.into_why()))),
        };
        measurement.finish(&result);
        result
    }

    fn slots(&self, namespace: &str, destination: &Destination) -> Arc<Slots> {
        let is_database = matches!(destination.connector, Connector::Postgres(_));
        let most = if is_database { SQL_SESSIONS_MAX } else { u16::MAX };
        self.slots.get(namespace, destination, most)
    }

    async fn read_by_kind(
        &self,
        namespace: &str,
        destination: &Destination,
        request: &LookupRequest,
    ) -> ReadResult {
        let (context, slots) = (&*self.context, self.slots(namespace, destination));
        let (get, write) = match &destination.connector {
            Connector::Http(target) => (http::Get::from_http(target, request)?, &**target),
            Connector::Rest(target) => (http::Get::from_rest(target, request)?, &target.write),
            Connector::Postgres(target) => {
                let _slot = slots.take().await;
                let place = SessionContext { context, target, namespace };
                return postgres::read(&place, request).await;
            }
            Connector::Smtp(_) | Connector::Worker => {
                return Err(refused(format!(
                    "a destination of kind {} cannot be read; look-ups need http, rest or postgres",
                    destination.connector.kind()
                )));
            }
        };
        let transport = Transport::for_read(context, namespace, LOOKUP_ANSWER_BYTES_MAX);
        get.read(&transport, write, &slots).await
    }
}

/// A JSON text without secrets. Where it has none it stays as it was written.
fn redacted(json: &str, redactor: &Redactor) -> Result<String, serde_json::Error> {
    let text = redactor.text(json);
    let value: Value = serde_json::from_str(&text)?;
    // Escapes may have hidden a secret from the first pass.
    let clean = redactor.json(value.clone());
    Ok(if clean == value { text } else { clean.to_string() })
}

/// The failure for a sign of an incomplete answer.
fn incomplete(sign: Incomplete, why: &str) -> String {
    format!("{why}; if that is intended, add `accept: [{}]` to the look-up", sign.name())
}

fn too_large() -> String {
    format!("the answer is larger than {LOOKUP_ANSWER_BYTES_MAX} bytes; ask for less data")
}

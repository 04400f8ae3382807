//! Connects the reader of look-ups to a node's gate.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use gate::restore::{CurrentRows, RecordsToRead, TableFacts};
use gate::{Asker, Gate, LookupReader};
use types::{Destination, LookupRequest, LookupResult, NamespaceId};

use super::Lookups;
use crate::material::material;

/// A connection that no read has used for this long is closed.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// How often idle connections are looked for.
const SWEEP_EVERY: Duration = Duration::from_secs(5);

/// Makes the gate read its look-ups with `lookups`. The returned future closes idle connections and
/// never ends; the caller spawns it, and aborts it when the node stops.
pub fn install(gate: &Arc<Gate>, lookups: Lookups) -> impl Future<Output = ()> + use<> {
    let reader = Arc::new(GateReader { gate: Arc::downgrade(gate), lookups });
    gate.read_lookups_with(reader.clone());
    async move {
        loop {
            tokio::time::sleep(SWEEP_EVERY).await;
            reader.lookups.close_idle(IDLE_MAX);
        }
    }
}

/// What the gate calls. The gate owns it, so it refers to the gate weakly.
struct GateReader {
    gate: Weak<Gate>,
    lookups: Lookups,
}

impl GateReader {
    fn namespace_name(&self, namespace: NamespaceId) -> Result<String, String> {
        let gate = self.gate.upgrade().ok_or("this node is stopping")?;
        gate.namespace_name(namespace).map_err(|error| error.to_string())
    }
}

impl LookupReader for GateReader {
    fn read<'a>(
        &'a self,
        namespace: NamespaceId,
        destination: &'a Destination,
        request: &'a LookupRequest,
        asker: Asker<'a>,
    ) -> BoxFuture<'a, LookupResult> {
        Box::pin(async move {
            match self.namespace_name(namespace) {
                Ok(name) => self.lookups.read(&name, destination, request, asker).await,
                Err(why) => LookupResult::Failed(why),
            }
        })
    }

    fn read_records<'a>(
        &'a self,
        namespace: NamespaceId,
        destination: &'a Destination,
        records: RecordsToRead<'a>,
    ) -> BoxFuture<'a, CurrentRows> {
        Box::pin(async move {
            let gate = self.gate.upgrade().ok_or("this node is stopping")?;
            let work = gate.work(namespace, records.intent).map_err(|error| error.to_string())?;
            let work = work.ok_or("the intent that wrote it is not stored any more")?;
            let intent = material(&work).intent;
            self.lookups.read_records(&work.namespace_name, destination, records, intent).await
        })
    }

    fn table_facts<'a>(
        &'a self,
        namespace: NamespaceId,
        table: &'a types::PostgresTarget,
    ) -> BoxFuture<'a, Option<TableFacts>> {
        Box::pin(async move {
            let name = self.namespace_name(namespace).ok()?;
            self.lookups.table_facts(&name, table).await
        })
    }
}

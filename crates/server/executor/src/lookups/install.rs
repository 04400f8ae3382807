//! Connects the reader of look-ups to a node's gate.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use gate::rollbacks::{CurrentRows, RecordsToRead, TableFacts};
use gate::{Asker, Gate, LookupRead, LookupReader, woken};
use ledger::forms::Effect;
use types::{Destination, LookupRequest, NamespaceId};

use super::Lookups;
use crate::material::material;
use crate::pool::IDLE_MAX;

/// How often idle connections are looked for.
const SWEEP_EVERY: Duration = Duration::from_secs(5);

/// Makes the gate read its look-ups with `lookups`. The returned future closes the connections that
/// are idle or were opened for other settings. It never ends; the caller spawns it, and aborts it
/// when the node stops.
pub fn install(gate: &Arc<Gate>, lookups: Lookups) -> impl Future<Output = ()> + use<> {
    let (pools, mut effects) = (lookups.context.pools.clone(), gate.effects());
    gate.read_lookups_with(Arc::new(GateReader { gate: Arc::downgrade(gate), lookups }));
    async move {
        let mut sweeps = tokio::time::interval(SWEEP_EVERY);
        loop {
            tokio::select! {
                _ = sweeps.tick() => pools.close_idle(IDLE_MAX),
                () = woken(&mut effects, &[Effect::SettingsChanged]) => pools.clear(),
            }
        }
    }
}

/// What the gate calls. The gate owns it, so it refers to the gate weakly.
struct GateReader {
    gate: Weak<Gate>,
    lookups: Lookups,
}

impl GateReader {
    /// The gate, if it may read destinations.
    async fn gate(&self) -> Result<Arc<Gate>, String> {
        let gate = self.gate.upgrade().ok_or("this node is stopping")?;
        gate.log().wait_for_successor_check().await.map_err(|error| error.to_string())?;
        let is_silent = "this cluster is a restored copy or was replaced, and reads no destination \
                         until it takes over";
        gate.is_in_production().then_some(gate).ok_or_else(|| is_silent.to_owned())
    }

    async fn namespace_name(&self, namespace: NamespaceId) -> Result<String, String> {
        self.gate().await?.namespace_name(namespace).map_err(|error| error.to_string())
    }
}

impl LookupReader for GateReader {
    fn read<'a>(
        &'a self,
        namespace: NamespaceId,
        destination: &'a Destination,
        request: &'a LookupRequest,
        asker: Asker<'a>,
    ) -> BoxFuture<'a, LookupRead> {
        Box::pin(async move {
            match self.namespace_name(namespace).await {
                Ok(name) => self.lookups.read(&name, destination, request, asker).await,
                Err(why) => LookupRead::PassingFault(why),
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
            let gate = self.gate().await?;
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
            let name = self.namespace_name(namespace).await.ok()?;
            self.lookups.table_facts(&name, table).await
        })
    }
}

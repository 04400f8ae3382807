//! Connects the reader of look-ups to a node's gate.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use gate::{Gate, LookupReader};
use types::levels::LOOKUP_OPTIONS_LEVEL;
use types::{Destination, Incomplete, LookupRequest, LookupResult, NamespaceId};

use super::Lookups;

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

impl LookupReader for GateReader {
    fn read<'a>(
        &'a self,
        namespace: NamespaceId,
        destination: &'a Destination,
        request: &'a LookupRequest,
    ) -> BoxFuture<'a, LookupResult> {
        Box::pin(async move {
            match self.prepare(namespace, request).await {
                Ok((name, request)) => self.lookups.read(&name, destination, &request).await,
                Err(why) => LookupResult::Failed(why),
            }
        })
    }
}

impl GateReader {
    /// Returns the name of the namespace, and the request to make. Incomplete answers are accepted
    /// until the feature level lets a policy declare them.
    async fn prepare(
        &self,
        namespace: NamespaceId,
        request: &LookupRequest,
    ) -> Result<(String, LookupRequest), String> {
        let gate = self.gate.upgrade().ok_or("this node is stopping")?;
        let level =
            gate.level_for(LOOKUP_OPTIONS_LEVEL).await.map_err(|error| error.to_string())?;
        let mut request = request.clone();
        if level < LOOKUP_OPTIONS_LEVEL {
            request.options.accepted = Incomplete::ALL.into();
        }
        Ok((gate.namespace_name(namespace).map_err(|error| error.to_string())?, request))
    }
}

//! Reads `before` for rules, with the requests or statements of a preview.

use std::collections::BTreeMap;

use gate::Asker;
use types::{Connector, Destination};

use super::{Lookups, ReadResult};
use crate::connectors::records::Fault;
use crate::material::material_of_asker;

impl Lookups {
    /// Reads the named fields of some records, within the same limits as other look-ups.
    pub(super) async fn read_before(
        &self,
        namespace: &str,
        destination: &Destination,
        ids: &[String],
        names: &[String],
        asker: Asker<'_>,
    ) -> ReadResult {
        let reading = async {
            let material = material_of_asker(namespace, asker);
            let connector = crate::connectors::of(destination.writer());
            let rows = connector.preview(&self.context, (namespace, asker.intent, &material), &[]);
            let rows = rows.await.map_err(Fault::into_why)?;
            let found = rows.fields(ids, names).await.map_err(Fault::into_why)?;
            rows.end().await;
            let by_id: BTreeMap<_, _> = ids.iter().zip(found).collect();
            serde_json::to_string(&by_id).map(Some).map_err(|error| error.to_string())
        };
        if matches!(destination.connector, Connector::Postgres(_)) {
            let pool = self.sessions.get(namespace, destination);
            let _slot = pool.lease().await;
            reading.await
        } else {
            let pool = self.connections.get(namespace, destination);
            let _slot = pool.lease().await;
            reading.await
        }
    }
}

//! Reads `before` for rules, with the requests or statements of a preview.

use std::collections::BTreeMap;

use gate::Asker;
use types::{Connector, Destination, LookupRequest, LookupResult, LookupSource};

use super::{Lookups, ReadResult, SQL_SESSIONS_MAX};
use crate::connectors::records::Fault;
use crate::material::material_of_asker;

impl Lookups {
    /// Reads the fields of some records. It counts against the same limits as [`Self::read`].
    pub async fn read_before(
        &self,
        namespace: &str,
        destination: &Destination,
        request: &LookupRequest,
        asker: Asker<'_>,
    ) -> LookupResult {
        let limited = async {
            let reading = self.read_fields(namespace, destination, request, asker);
            if matches!(destination.connector, Connector::Postgres(_)) {
                let size = destination.concurrency.min(SQL_SESSIONS_MAX);
                let pool = self.sessions.get(namespace, destination, size);
                let _slot = pool.lease().await;
                reading.await
            } else {
                let pool = self.connections.get(namespace, destination, destination.concurrency);
                let _slot = pool.lease().await;
                reading.await
            }
        };
        self.measured(namespace, destination, limited).await
    }

    async fn read_fields(
        &self,
        namespace: &str,
        destination: &Destination,
        request: &LookupRequest,
        asker: Asker<'_>,
    ) -> ReadResult {
        let LookupSource::Before(names) = &request.source else {
            return Err("this look-up does not read `before`".into());
        };
        let material = material_of_asker(namespace, asker);
        let connector = crate::connectors::of(destination.writer());
        let rows = connector.preview(&self.context, (namespace, asker.intent, &material), &[]);
        let rows = rows.await.map_err(Fault::into_why)?;
        let found = rows.fields(&request.keys, names).await.map_err(Fault::into_why)?;
        rows.end().await;
        let by_id: BTreeMap<_, _> = request.keys.iter().zip(found).collect();
        serde_json::to_string(&by_id).map(Some).map_err(|error| error.to_string())
    }
}

//! Reads the records of an undo's plan, in the same way as a preview.

use gate::restore::{CurrentRows, RecordsToRead, StatementTable, TableFacts};
use serde_json::Value;
use templates::data::{Payload, TemplateData};
use types::{Destination, PostgresTarget};

use super::Lookups;
use crate::connectors::postgres::{SessionContext, table_facts};
use crate::connectors::records::{Fault, expect, records};
use crate::context::Context;
use crate::expected::Expected;

impl Lookups {
    /// The current values of records. `intent` is what templates see under that name.
    pub(super) async fn read_records(
        &self,
        namespace: &str,
        destination: &Destination,
        read: RecordsToRead<'_>,
        intent: Value,
    ) -> CurrentRows {
        let payload = Payload::Json(serde_json::json!({ "records": read.records }).to_string());
        let mut records = records(&payload)?;
        expect(&mut records, &Expected::OwnWords)?;
        let material = TemplateData { payload, metadata: read.metadata.clone().into(), intent };
        let table = StatementTable::from_metadata(read.metadata);
        let writer = StatementTable::writer(table.as_ref(), destination.writer());
        let connector = crate::connectors::of(&writer);
        let reading =
            connector.preview(&self.context, (namespace, read.intent, &material), &records);
        let reading = reading.await.map_err(Fault::into_why)?;
        let rows = reading.of(&records).await.map_err(Fault::into_why)?;
        reading.end().await;
        Ok(rows.iter().map(|row| row.found.then(|| row.before.values())).collect())
    }

    /// See [`gate::LookupReader::table_facts`].
    pub(super) async fn table_facts(
        &self,
        namespace: &str,
        target: &PostgresTarget,
    ) -> Option<TableFacts> {
        let Context { client, secrets, .. } = &self.context;
        table_facts(&SessionContext { client, secrets, target, namespace }).await.ok()
    }
}

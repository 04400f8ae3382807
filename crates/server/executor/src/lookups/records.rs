//! Reads the records of an undo's plan, in the same way as a preview.

use gate::rollbacks::{CurrentRows, RecordsToRead, StatementTable, TableFacts};
use serde_json::Value;
use templates::data::{Payload, TemplateData};
use types::{Destination, PostgresTarget};

use super::Lookups;
use crate::connectors::postgres::{SessionContext, table_facts};
use crate::connectors::records::{Fault, expect, records};
use crate::connectors::{self, Reader};
use crate::expected::Expected;
use crate::slots::Slots;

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
        // A plan may have many records, and no submit is to wait for them.
        let slots = &Slots::new(destination.concurrency);
        let _slot = slots.take().await;
        let reader = Reader { namespace, intent: read.intent, material: &material, slots };
        let reading = connectors::of(&writer).preview(&self.context, reader, &records);
        let reading = reading.await.map_err(Fault::into_why)?;
        let rows = reading.of_last(&records).await.map_err(Fault::into_why)?;
        Ok(rows.iter().map(|row| row.found.then(|| row.before.values())).collect())
    }

    /// See [`gate::LookupReader::table_facts`].
    pub(super) async fn table_facts(
        &self,
        namespace: &str,
        target: &PostgresTarget,
    ) -> Option<TableFacts> {
        table_facts(&SessionContext { context: &self.context, target, namespace }).await.ok()
    }
}

//! Reads `before` for rules, with the requests or statements of a preview.

use std::collections::BTreeMap;

use gate::Asker;
use types::Destination;

use super::{Lookups, ReadResult};
use crate::connectors::records::refused;
use crate::connectors::{self, Reader};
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
        let slots = self.slots(namespace, destination);
        let _slot = slots.take().await;
        let material = &material_of_asker(namespace, asker);
        let reader = Reader { namespace, intent: asker.intent, material, slots: &slots };
        let rows = connectors::of(destination.writer()).preview(&self.context, reader, &[]);
        let rows = rows.await?;
        let found = rows.fields(ids, names).await?;
        let by_id: BTreeMap<_, _> = ids.iter().zip(found).collect();
        serde_json::to_string(&by_id).map(Some).map_err(|error| refused(error.to_string()))
    }
}

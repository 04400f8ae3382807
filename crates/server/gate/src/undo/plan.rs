//! The plan of an undo, which is stored as its payload.
//!
//! Invariant: members are only added, because a leader of a later release may run the plan.

use std::collections::BTreeMap;

use ledger::forms::intents::Head;
use ledger::forms::previews::SideEffect;
use ledger::query::{self, Read};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use types::words::counted;
use types::{IntentId, NamespaceId};

use crate::errors::GateError;
use crate::intents::candidate::SubmitRequest;
use crate::intents::guarded_rollback;
use crate::intents::rollback::rollback_request;
use crate::rollbacks::{Hints, StoredTable};
use crate::undo::exceptions::{Exception, LeftOut};

/// In [`Plan::losses`], the name for a database that is not known.
pub(super) const ANY_DATABASE: &str = "";

/// What an undo does, and what it leaves out. Intents appear by their ids.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Plan {
    /// The filters that selected the intents.
    pub selection: Value,
    /// The rollbacks, in the order in which they run.
    pub steps: Vec<Step>,
    /// The rollbacks that a rule blocks, each with the reason.
    pub blocked: Vec<(Step, String)>,
    /// The intents that may have written something, and that it does not restore.
    pub omitted: Vec<Omitted>,
    /// The intents that it withdraws, or stops if they are paused halfway.
    pub withdraws: Vec<String>,
    /// The number of intents that matched.
    pub selected: u64,
    /// What the selection may have missed, besides the omitted intents.
    pub warning: Option<String>,
    /// What its starter asked to leave out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<Exception>,
    /// The records that this has left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<LeftOut>,
    /// The rows that the triggers of its writes have added, by table.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub added_rows: BTreeMap<String, u64>,
    /// For each database, the newest write that has deleted or overwritten what no step restores.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub losses: BTreeMap<String, Loss>,
}

/// Something that a write has deleted or overwritten, and that is not restored.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Loss {
    /// The rows that were added at this [position](Rows::positions) or before may be its copies.
    pub position: usize,
    /// The write.
    pub intent: String,
    /// The table and the id of its record, if the gate can name one.
    pub record: Option<String>,
}

/// Where the records of a step are, and when they were written.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Rows {
    /// Their table.
    pub table: StoredTable,
    /// The [`crate::rollbacks::NetChange::origin`] of each.
    pub positions: Vec<usize>,
}

/// One rollback.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Step {
    /// The resource that it writes to.
    pub resource: String,
    /// The writes that it restores. The rollback names the first one.
    pub writes: Vec<String>,
    /// What it restores.
    pub work: Work,
    /// The message of a blocking rule that cannot read it, and leaves it to the approvers.
    pub warning: Option<String>,
    /// Whether an earlier step may write any of the same records.
    #[serde(default)]
    pub follows_alias: bool,
    /// The indexes of the records for which that is not so, in ascending order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unshared: Vec<usize>,
    /// Present for records in PostgreSQL, unless release 0.2.0 or an older one made the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rows: Option<Rows>,
    /// The only fields that people are shown, if its destination is limited to some columns.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub columns: Vec<String>,
}

/// What a step restores.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Work {
    /// Records that the gate wrote.
    Records {
        /// The `records` of the rollback.
        records: Vec<Value>,
        /// The newest write of each record.
        written_by: Vec<String>,
        /// The metadata that the destination needs.
        metadata: Map<String, Value>,
    },
    /// The state from before a guarded call.
    Call {
        /// The name of the guarded function.
        function: String,
        /// The beginning of the JSON of its arguments.
        arguments: String,
        /// The state after the call.
        from: Value,
        /// The state before it.
        to: Value,
    },
}

/// An intent, or a part of its effect, that an undo does not restore.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Omitted {
    /// Its id.
    pub intent: String,
    /// Its resource, which is empty if the intent is unchecked or hidden from the starter.
    pub resource: String,
    /// The kind of reason.
    pub cause: Cause,
    /// The reason, for people.
    pub reason: String,
    /// The number of rows that this is about, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rows: Option<u64>,
}

/// Why an undo leaves an intent out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// It was running when the plan was made.
    Running,
    /// Nobody knows what it wrote.
    InDoubt,
    /// The gate cannot restore what it wrote.
    Irreversible,
    /// Another undo can restore it.
    Deferred,
    /// It is hidden or erased, so the selection could not tell whether it matches.
    Unchecked,
}

impl Plan {
    /// Reads the plan of an undo, unless it was erased.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        undo: &Head,
    ) -> Result<Option<Self>, GateError> {
        let payload = query::payload(state, namespace, undo.id, undo.revision)?;
        Ok(payload.and_then(|bytes| serde_json::from_slice(&bytes).ok()))
    }

    /// A stored plan as people may read it: without the values of columns that are only compared.
    #[must_use]
    pub fn masked(stored: Vec<u8>) -> Vec<u8> {
        let plan = serde_json::from_slice::<Self>(&stored).ok();
        let is_limited = |plan: &Self| plan.all_steps().any(|step| !step.columns.is_empty());
        let Some(mut plan) = plan.filter(is_limited) else { return stored };
        let blocked = plan.blocked.iter_mut().map(|(step, _)| step);
        for step in plan.steps.iter_mut().chain(blocked).filter(|step| !step.columns.is_empty()) {
            let Work::Records { records, .. } = &mut step.work else { continue };
            for record in records {
                mask(record, &step.columns);
            }
        }
        plan.to_bytes()
    }

    /// The writes whose values it contains, each once.
    #[must_use]
    pub fn writes(&self) -> Vec<IntentId> {
        let mut writes: Vec<_> = self.all_steps().flat_map(|step| ids(&step.writes)).collect();
        writes.sort_unstable();
        writes.dedup();
        writes
    }

    /// Notes that no step restores something that a write has deleted or overwritten.
    pub(super) fn add_loss(&mut self, database: &str, position: usize, write: IntentId) {
        let loss = Loss { position, intent: write.to_string(), record: None };
        loss.note_in(&mut self.losses, database);
    }

    /// Its steps, including the blocked ones.
    pub(super) fn all_steps(&self) -> impl Iterator<Item = &Step> {
        self.steps.iter().chain(self.blocked.iter().map(|(step, _)| step))
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        payloads::json::canonical(&json!(self)).into_bytes()
    }
}

impl Loss {
    /// Adds it to a map that has the newest loss of each database.
    pub(super) fn note_in(self, losses: &mut BTreeMap<String, Self>, database: &str) {
        if losses.get(database).is_none_or(|newest| newest.position < self.position) {
            losses.insert(database.to_owned(), self);
        }
    }
}

impl Step {
    /// The write that its rollback names.
    #[must_use]
    pub fn undoes(&self) -> Option<IntentId> {
        ids(&self.writes).next()
    }

    /// The entries of its rollback's `records`. A call has none.
    #[must_use]
    pub fn records(&self) -> &[Value] {
        match &self.work {
            Work::Records { records, .. } => records,
            Work::Call { .. } => &[],
        }
    }

    /// Whether an earlier step may write the record at this index too.
    #[must_use]
    pub fn is_shared(&self, index: usize) -> bool {
        self.follows_alias && self.unshared.binary_search(&index).is_err()
    }

    pub(super) fn bytes(&self) -> usize {
        serde_json::to_vec(self).map_or(0, |bytes| bytes.len())
    }

    /// Builds its rollback, of all records or `only` those at some indexes. There is none for a
    /// call that has been redacted.
    pub(super) fn request(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        only: Option<&[usize]>,
    ) -> Result<Option<SubmitRequest>, GateError> {
        let Some(write) = self.undoes() else { return Ok(None) };
        if let Work::Records { records, metadata, .. } = &self.work {
            let records: Vec<&Value> = match only {
                Some(indexes) => indexes.iter().map(|index| &records[*index]).collect(),
                None => records.iter().collect(),
            };
            let (resource, payload) = (self.resource.clone(), json!({ "records": records }));
            return Ok(Some(rollback_request(resource, write, payload, metadata.clone(), None)));
        }
        let Some(call) = query::head(state, namespace, write)? else { return Ok(None) };
        guarded_rollback::request(state, namespace, &call, None)
    }
}

/// What an undo says about the rows that triggers and cascades have overwritten.
#[must_use]
pub fn side_effect_reason(cause: &str, effect: &SideEffect) -> String {
    let rows = |count: u64| counted(count, "row");
    let what = match (effect.updated, effect.deleted) {
        (updated, 0) => format!("updated {}", rows(updated)),
        (0, deleted) => format!("deleted {}", rows(deleted)),
        (updated, deleted) => format!("updated {updated} and deleted {}", rows(deleted)),
    };
    format!(
        "Through triggers or cascades, {cause} {what} of {}, which the gate does not restore; \
         check that table by hand",
        effect.table
    )
}

fn mask(record: &mut Value, columns: &[String]) {
    let keep = |fields: Option<&mut Value>| {
        if let Some(Value::Object(fields)) = fields {
            fields.retain(|name, _| name == Hints::MEMBER || columns.contains(name));
        }
    };
    keep(record.get_mut("set"));
    keep(record.get_mut("before"));
    if let Some(hints) = record.get_mut("before").and_then(|before| before.get_mut(Hints::MEMBER)) {
        keep(hints.get_mut("literals"));
        keep(hints.get_mut("via"));
    }
}

pub(super) fn ids(texts: &[String]) -> impl Iterator<Item = IntentId> {
    texts.iter().filter_map(|text| text.parse().ok())
}

//! Open calls that a hook of an earlier release submitted with their label in the payload.
//!
//! The gate cannot join a repeat to them, so they are read once and compared here.

use std::time::Duration;

use calls::json::Object;
use calls::{Fingerprint, Gate, Intent};
use client::Error;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::Value;
use tokio::sync::OnceCell;

use super::agent::Agent;
use super::input::LABEL;
use crate::limits::READS_MAX;

#[derive(Default)]
pub(super) struct Earlier(OnceCell<Vec<(String, Fingerprint)>>);

impl Earlier {
    /// The one that this call repeats.
    pub(super) async fn repeated(
        &self,
        gate: &Gate,
        tool: &str,
        (payload, origin): (&Object, &Value),
    ) -> Result<Option<Intent>, Error> {
        if !has_label(tool) {
            return Ok(None);
        }
        let all = self.0.get_or_try_init(|| load(gate)).await?;
        let wanted = fingerprint(serde_json::to_value(payload).unwrap_or_default());
        for (id, _) in all.iter().filter(|(_, found)| *found == wanted) {
            let is_equal = |it: &Intent| it.tool == tool && it.origin == *origin;
            let intent = gate.read(id, Duration::ZERO).await?.filter(is_equal);
            if let Some(intent) = intent.filter(|intent| intent.phase.is_open()) {
                return Ok(Some(intent));
            }
        }
        Ok(None)
    }
}

async fn load(gate: &Gate) -> Result<Vec<(String, Fingerprint)>, Error> {
    let ids: Vec<String> = gate.open(has_label).await?.into_iter().map(|(id, _)| id).collect();
    let read = |id: String| async move {
        let asked = gate.asked(&id).await?;
        Ok::<_, Error>(asked.get(LABEL).is_some().then(|| (id, fingerprint(asked))))
    };
    let all: Vec<_> = stream::iter(ids).map(read).buffered(READS_MAX).try_collect().await?;
    Ok(all.into_iter().flatten().collect())
}

fn has_label(tool: &str) -> bool {
    Agent::Claude.has_label(tool)
}

fn fingerprint(arguments: Value) -> Fingerprint {
    Fingerprint::new("", arguments, |name| name == LABEL)
}

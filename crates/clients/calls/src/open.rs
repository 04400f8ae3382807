//! Open calls that this process did not submit, and how equal calls are recognised among them.

use client::{Error, Request};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::gate::{Gate, parse};
use crate::intent::Phase;
use crate::limits::WATCHED_MAX;
use crate::user::UserId;

/// Equal for two calls of one tool whose arguments differ at most in order and in labels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fingerprint([u8; 32]);

impl Fingerprint {
    /// Leaves out the arguments that are labels.
    pub fn new(tool: &str, mut arguments: Value, is_label: impl Fn(&str) -> bool) -> Self {
        if let Some(members) = arguments.as_object_mut() {
            members.retain(|name, _| !is_label(name));
        }
        arguments.sort_all_objects();
        Self(Sha256::digest(format!("{tool}\n{arguments}")).into())
    }

    /// The digest.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Equal only to that of the same user's call.
    pub fn for_user(self, user: Option<&UserId>) -> Self {
        let Some(user) = user else { return self };
        Self(Sha256::new_with_prefix(self.0).chain_update(user.as_str()).finalize().into())
    }
}

impl Gate {
    /// The ids and phases of the open intents of its tools.
    pub async fn open(&self) -> Result<Vec<(String, Phase)>, Error> {
        let mut open = Vec::new();
        // In the order in which an intent passes them, so that none slips between two lists.
        for phase in [Phase::Held, Phase::Allowed, Phase::Claimed, Phase::InDoubt] {
            let (mut before, full) = (None, open.len() + WATCHED_MAX);
            loop {
                let request = Request::get(&["v1", "intents"])
                    .query("phase", phase.name())
                    .query("limit", "1000")
                    .query_if("before", before);
                let page: api::IntentList = self.client.fetch(request).await?.data;
                let rows = page.intents.into_iter().map(|row| row.summary);
                let own = rows.filter(|row| self.tool_in(row, &Value::Null).is_some());
                open.extend(own.map(|row| (row.id, phase)));
                before = page.next;
                if before.is_none() || open.len() >= full {
                    break;
                }
            }
        }
        Ok(open)
    }

    /// The arguments that the agent sent, which are those that it repeats after a revision.
    pub async fn asked(&self, id: &str) -> Result<Value, Error> {
        let request = Request::get(&["v1", "intents", id, "revisions", "1"]);
        parse(&self.client.fetch::<api::Revision>(request).await?.data.payload)
    }
}

//! Rollbacks: builds the intent that restores what another one changed.

use std::sync::Arc;

use ledger::forms::{Refusal, Reply, RequestKey};
use ledger::query::{self, Read};
use payloads::Payload;
use policy::coverage::ROLLBACK_TRIGGER;
use serde_json::{Map, Value, json};
use types::limits::EXPIRES_IN_MS_DEFAULT;
use types::{IntentId, PayloadKind, Phase, Proposal};

use crate::archive::fetch::{RECALL_TRIES_MAX, overtaken};
use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::candidate::SubmitRequest;
use crate::intents::guarded_rollback;
use crate::people::caller::{Caller, CommandReply};
use crate::read::Freshness;
use crate::rollbacks::{History, Unrestorable};
use crate::undo::earlier::erased_rollback;

/// What the rollback of an intent is made from.
enum Source {
    Records { history: History, phase: Phase, earlier: Option<IntentId>, last: Option<IntentId> },
    Ready(Box<SubmitRequest>),
    Refused(Refusal),
}

impl Gate {
    /// Submits an intent that restores what another one changed, as far as earlier rollbacks have
    /// not. Values that others have changed since are kept.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn roll_back(
        self: &Arc<Self>,
        caller: &Caller,
        id: IntentId,
        reason: Option<String>,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        for _ in 0..RECALL_TRIES_MAX {
            let answer = self.submit_rollback(caller, id, reason.clone(), request_key).await?;
            if !self.recall_unknown(caller.namespace, Some(caller.key), &answer).await? {
                return Ok(answer);
            }
        }
        Err(overtaken())
    }

    async fn submit_rollback(
        self: &Arc<Self>,
        caller: &Caller,
        id: IntentId,
        reason: Option<String>,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let read = |state: &dyn Read, _| {
            let is_retry = match &request_key {
                Some(key) => query::knows_request(state, caller.namespace, key, None)?,
                None => false,
            };
            Source::read(state, caller, id, reason.as_deref(), is_retry)
        };
        let (source, point) = self.read(Freshness::default(), read).await?;
        let request = match source {
            Source::Records { history, phase, earlier, last } => {
                let (history, _) = self.with_later_writes(caller, history).await?;
                let bytes = history.bytes();
                let build = move || restore(history, id, earlier, last.is_none(), reason);
                let request = self.pool().run(bytes, build).await?;
                request.ok_or(match last {
                    Some(by) => Refusal::RolledBack { id, by },
                    None => Refusal::NothingWritten { id, phase },
                })
            }
            Source::Ready(request) => Ok(*request),
            Source::Refused(refusal) => Err(refusal),
        };
        match request {
            Ok(request) => self.submit(caller, SubmitRequest { request_key, ..request }).await,
            Err(refusal) => {
                let reply = Reply::Refused(refusal);
                Ok(CommandReply { reply, index: point.index, term: point.term })
            }
        }
    }
}

impl Source {
    fn read(
        state: &dyn Read,
        caller: &Caller,
        id: IntentId,
        reason: Option<&str>,
        is_retry: bool,
    ) -> Result<Self, GateError> {
        let namespace = caller.namespace;
        let Some(head) = query::head(state, namespace, id)? else {
            return Ok(Self::Refused(Refusal::UnknownIntent { id }));
        };
        // Checked first, so that others do not learn the intent's phase.
        if !head.may_be_undone_by(&caller.agent) {
            return Ok(Self::Refused(Refusal::NotYours { id }));
        }
        let (mut history, phase) = (History::default(), head.phase);
        Ok(match history.add(state, namespace, &head)? {
            // An agent would read the rows of its statement in the rollback.
            None if history.is_statement(id) && !caller.agent.role.may_decide() => {
                Self::Refused(Refusal::NoRows { id })
            }
            None => {
                let earlier = query::succeeded_rollback(state, namespace, &head)?;
                // The ledger does not know that a failed step may have restored all of this write.
                let last = head.undone_by.filter(|_| !is_retry);
                match last.and(erased_rollback(state, namespace, &head)?) {
                    Some(by) => Self::Refused(Refusal::RolledBack { id, by }),
                    None => Self::Records { history, phase, earlier, last },
                }
            }
            Some(Unrestorable::NothingWritten) => {
                Self::Refused(Refusal::NothingWritten { id, phase })
            }
            // The ledger refuses this request, unless it has an earlier answer to replay.
            Some(Unrestorable::Redacted) => {
                let resource = query::resource(state, namespace, &head)?;
                let payload = json!({ "records": [] });
                Self::Ready(Box::new(rollback_request(resource, id, payload, Map::new(), None)))
            }
            Some(Unrestorable::Statement { .. } | Unrestorable::NoRows) => {
                match guarded_rollback::request(state, namespace, &head, reason)? {
                    Some(request) => Self::Ready(Box::new(request)),
                    None => Self::Refused(Refusal::NoRows { id }),
                }
            }
        })
    }
}

/// The rollback of one write; `None` if there is nothing to restore.
fn restore(
    mut history: History,
    id: IntentId,
    earlier: Option<IntentId>,
    asks_ledger: bool,
    reason: Option<String>,
) -> Option<SubmitRequest> {
    let mut changes = history.net_changes();
    let continues = earlier.filter(|_| !changes.is_empty());
    if changes.is_empty() && asks_ledger {
        // If it is rolled back already, the ledger says so, or replays its earlier answer.
        history.forget_rollbacks();
        changes = history.net_changes();
    }
    let first = changes.first()?;
    let (resource, metadata) = (first.resource.clone(), first.metadata.clone());
    let records: Value = changes.into_iter().map(|change| change.record).collect();
    let payload = Value::from_iter([("records", records)]);
    let request = rollback_request(resource, id, payload, metadata, reason);
    Some(SubmitRequest { continues, body_bytes: history.bytes(), ..request })
}

/// The request for a rollback. The caller sets its `request_key` and `body_bytes`.
pub(crate) fn rollback_request(
    destination: String,
    undoes: IntentId,
    payload: Value,
    mut metadata: Map<String, Value>,
    reason: Option<String>,
) -> SubmitRequest {
    metadata.extend(reason.map(|reason| ("reason".to_owned(), Value::String(reason))));
    SubmitRequest {
        proposal: Proposal {
            action: destination.clone(),
            destination,
            trigger: Some(ROLLBACK_TRIGGER.into()),
            policy: None,
            payload_kind: PayloadKind::Json,
            payload_digest: None,
            payload_type: None,
            record_count_claim: None,
            value_usd_micros: None,
            sensitivity_tags: Vec::new(),
            idempotency_key: None,
            on_behalf_of: None,
            on_behalf_of_verified: None,
            expires_in_ms: EXPIRES_IN_MS_DEFAULT,
            metadata: None,
            profile: None,
            peer_spelling: false,
            undoes: Some(undoes),
        },
        payload: Payload::Json(payload),
        metadata: (!metadata.is_empty()).then_some(Value::Object(metadata)),
        context: None,
        run: None,
        joins: false,
        claim: None,
        refuses_twins: false,
        continues: None,
        run_start: None,
        repeats: None,
        request_key: None,
        identity: ledger::forms::intents::SubmitIdentity::default(),
        body_as_sent: None,
        body_bytes: 0,
    }
}

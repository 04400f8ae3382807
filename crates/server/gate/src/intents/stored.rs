//! What the facts of a stored intent are made from.

use std::borrow::Cow;
use std::sync::Arc;

use ledger::forms::access::AgentRow;
use ledger::forms::audit::LeafBody;
use ledger::forms::intents::{Content, Head};
use ledger::forms::people::StandingRow;
use ledger::forms::previews::TargetRow;
use ledger::query::{self, Read};
use payloads::{Inputs, Payload, Subject};
use policy::visibility::Restriction;
use policy::{Facts, PolicySet};
use serde_json::Value;
use types::{
    AgentId, IntentId, LogTime, LookupAnswer, NamespaceId, OverwrittenField, PayloadKind, Phase,
    Proposal, TraceContext,
};

use crate::errors::GateError;
use crate::intents::candidate::agent_view;
use crate::intents::engines::InForce;
use crate::intents::guarded_rollback::judged_payload;
use crate::intents::lookup_reader::Asker;
use crate::intents::rows_in_payload::with_rows;

/// All that the facts of a stored intent are made from, apart from its look-ups.
pub(crate) struct Material {
    pub(super) namespace: NamespaceId,
    intent: IntentId,
    pub(crate) proposal: Proposal,
    pub(crate) payload: Payload,
    /// See [`Inputs::submitted`].
    submitted: Option<Vec<u8>>,
    pub(super) metadata: Option<Value>,
    context: Option<Value>,
    agent: Option<AgentRow>,
    /// The value that `now` had at the submit.
    now: LogTime,
    /// See [`Inputs::write_time`].
    write_time: Option<LogTime>,
    /// The policies of the submit, if it is still open.
    first_policies: Option<Arc<PolicySet>>,
    has_rows: bool,
    is_irreversible: bool,
    overwritten: Option<Vec<OverwrittenField>>,
    /// Whether it is held, so that a standing approval may cover it once its rows are read.
    is_held: bool,
    /// Whether its look-ups are retried, after which a standing approval may cover it too.
    pub(super) is_retried: bool,
    /// The standing approval that allowed it, whose bounds may depend on look-ups.
    standing: Option<StandingRow>,
    /// Whether the stated count is that of a statement's preview, and not the agent's.
    is_count_measured: bool,
    restrictions: Vec<Restriction>,
    pub(super) revisers: Vec<AgentId>,
    /// The policy version under which this payload was last judged. A revision has none.
    pub(super) judged_under: Option<u64>,
    /// Look-ups that are read again belong to the trace of the submit.
    pub(super) trace: Option<TraceContext>,
}

/// What an intent's past means for who can approve it.
#[derive(Default)]
pub struct History {
    /// The restrictions that the intent keeps, even if no gate imposes them any more.
    pub(crate) restrictions: Vec<Restriction>,
    pub(crate) revisers: Vec<AgentId>,
    /// Somebody besides the requester who cannot approve, such as the starter of an undo.
    pub(crate) excluded: Option<AgentId>,
}

/// A reading's number, and its number of chunks.
pub(crate) type Chunks = (u32, u32);

/// The target's rows of one reading, and how many rows a statement affects.
pub(crate) struct Reading {
    rows: Vec<TargetRow>,
    affected: Option<u64>,
    is_irreversible: bool,
    overwritten: Option<Vec<OverwrittenField>>,
}

impl History {
    /// That of a new intent. A rollback inherits the restrictions of its original.
    pub(crate) fn at_submit(
        state: &dyn Read,
        namespace: NamespaceId,
        proposal: &Proposal,
    ) -> Result<Self, GateError> {
        let original = match proposal.undoes {
            Some(id) => query::head(state, namespace, id)?,
            None => None,
        };
        let restrictions = original.map(|head| head.approval.rule.restrictions).unwrap_or_default();
        Ok(Self { restrictions, ..Self::default() })
    }
}

impl Reading {
    pub(crate) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        intent: IntentId,
        chunks: Chunks,
    ) -> Result<Self, GateError> {
        let (number, count) = chunks;
        let first = query::preview_rows(state, namespace, intent, number, 0)?;
        let (affected, overwritten) = (first.affected(), first.overwritten().map(Vec::from));
        // A statement's preview that was stored below feature level 17 has no summary.
        let is_irreversible =
            first.summary.map_or(affected.is_some(), |summary| summary.obstacle().is_some());
        let mut rows = first.rows;
        for chunk in 1..count {
            rows.extend(query::preview_rows(state, namespace, intent, number, chunk)?.rows);
        }
        Ok(Self { rows, affected, is_irreversible, overwritten })
    }
}

impl Material {
    /// That of a stored intent, still without its payload.
    pub(crate) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
        content: Content,
    ) -> Result<Self, GateError> {
        let parsed = |text: Option<&str>| serde_json::from_str(text?).ok();
        let standing = match head.standing {
            Some(id) => query::standing_approval(state, namespace, head.agent, id)?,
            None => None,
        };
        Ok(Self {
            namespace,
            intent: head.id,
            write_time: None,
            first_policies: None,
            standing,
            payload: Payload::Absent,
            submitted: None,
            metadata: parsed(content.proposal.metadata.as_deref()),
            context: parsed(content.context.as_deref()),
            agent: query::agent(state, namespace, head.agent)?,
            now: content.decision.grounds.map_or(head.submitted_at, |grounds| grounds.now),
            has_rows: false,
            is_irreversible: false,
            overwritten: None,
            is_held: head.phase == Phase::Held,
            is_retried: false,
            is_count_measured: false,
            restrictions: head.approval.rule.restrictions.clone(),
            revisers: head.approval.involved.iter().flat_map(|by| &by.revisers).copied().collect(),
            judged_under: Some(content.decision.policy_version),
            trace: content.trace,
            proposal: content.proposal,
        })
    }

    /// The same for an intent that is still open, and is judged again at this time.
    pub(crate) fn read_open(
        state: &dyn Read,
        (namespace, now): (NamespaceId, LogTime),
        head: &Head,
        content: Content,
    ) -> Result<Self, GateError> {
        let material = Self::read(state, namespace, head, content)?;
        let version = match query::leaf(state, head.first_leaf)?.map(|(leaf, _)| leaf.body) {
            Some(LeafBody::Submitted { policy_version, .. }) => Some(policy_version),
            _ => None,
        };
        // The steps of an undo are judged in the same way under all policies.
        let first_policies = match version.filter(|_| head.undo.is_none()) {
            Some(0) => Some(Arc::new(PolicySet::empty())),
            Some(version) => Some(state.compiled(namespace, version)?),
            None => None,
        };
        Ok(Self { write_time: Some(now.max(material.now)), first_policies, ..material })
    }

    /// Adds the payload as it was submitted.
    pub(crate) fn add_payload(&mut self, bytes: Option<&[u8]>) {
        self.payload = judged_payload(&self.proposal, bytes)
            .unwrap_or_else(|| stored_payload(self.proposal.payload_kind, bytes));
    }

    /// Puts the target's rows into the payload.
    pub(crate) fn add_reading(&mut self, reading: Reading) {
        let Reading { rows, affected, is_irreversible, overwritten } = reading;
        (self.is_irreversible, self.overwritten) = (is_irreversible, overwritten);
        // Rules on counts use the larger of the stated count and their own, so the rows that a
        // statement affects are stated here.
        let claim = self.proposal.record_count_claim;
        self.proposal.record_count_claim = claim.max(affected);
        self.is_count_measured = affected.is_some() && claim.is_none();
        self.has_rows = true;
        self.submitted = self.payload.canonical_bytes().map(Cow::into_owned);
        self.payload = with_rows(std::mem::replace(&mut self.payload, Payload::Absent), rows);
    }

    /// What outlasts a judgement under a policy version. Only the same policy, on the same payload,
    /// can lift a provisional restriction.
    pub(crate) fn history(&self, version: u64) -> History {
        let is_kept =
            |one: &&Restriction| !one.is_provisional || self.judged_under != Some(version);
        let restrictions = self.restrictions.iter().filter(is_kept).cloned().collect();
        History { restrictions, revisers: self.revisers.clone(), excluded: None }
    }

    /// The name of its agent.
    pub(crate) fn agent_name(&self) -> Option<&str> {
        self.agent.as_ref().map(|agent| agent.name.as_str())
    }

    /// Who asks for its look-ups.
    pub(super) fn asker(&self) -> Asker<'_> {
        Asker { intent: self.intent, agent: self.agent.as_ref(), proposal: &self.proposal }
    }

    pub(crate) fn subject<'a>(&'a self, answers: &'a [LookupAnswer]) -> Subject<'a> {
        let (agent, context) = (self.agent.as_ref().map(agent_view), self.context.as_ref());
        Subject {
            namespace: self.namespace,
            proposal: &self.proposal,
            payload: &self.payload,
            metadata: self.metadata.as_ref(),
            has_rows: self.has_rows,
            inputs: Inputs {
                now: self.now,
                agent,
                context,
                answers,
                submitted: self.submitted.as_deref(),
                write_time: self.write_time,
                has_destination: false,
                target: None,
                is_irreversible: self.is_irreversible,
                overwritten: self.overwritten.as_deref(),
            },
        }
    }

    pub(crate) fn facts(&self, in_force: &InForce, answers: &[LookupAnswer]) -> Facts {
        let subject = self.subject(answers);
        let covered =
            self.agent.as_ref().filter(|_| self.is_held && (self.has_rows || self.is_retried));
        let mut facts = match &self.standing {
            Some(standing) => in_force.facts_under(&subject, standing),
            None => in_force.facts_for(&subject, covered.map(|agent| agent.id)),
        };
        if self.is_count_measured {
            // A statement that lists more ids than exist has not understated anything.
            facts.claimed_count = facts.count();
        }
        if let Some(first) = &self.first_policies {
            facts.note_new_order_rules(in_force.engine.set(), first);
        }
        facts
    }
}

/// The payload as it was submitted. Erased bytes are no payload, for which count rules hold. JSON
/// that this build refuses to parse is text, for which rules report the error and hold.
fn stored_payload(kind: PayloadKind, bytes: Option<&[u8]>) -> Payload {
    let Some(bytes) = bytes else { return Payload::Absent };
    let text = || String::from_utf8_lossy(bytes).into_owned();
    match kind {
        PayloadKind::Absent => Payload::Absent,
        PayloadKind::Text => Payload::Text(text()),
        PayloadKind::Reference => Payload::Reference(text()),
        PayloadKind::Json if payloads::json::is_dense(bytes) => Payload::Dense(text()),
        PayloadKind::Json => match payloads::json::parse(bytes) {
            Ok(value) => Payload::Json(value),
            Err(_) => Payload::Text(text()),
        },
    }
}

#[cfg(test)]
mod tests {
    use types::limits::JSON_KEY_BYTES_MAX;

    use super::*;

    /// Rules hold for text that the JSON parser refuses; without a payload some do not match.
    #[test]
    fn a_stored_payload_that_is_not_read_any_more_is_not_absent() {
        let stored = |kind, text: &str| stored_payload(kind, Some(text.as_bytes()));
        let long = format!("{{\"{}\":1}}", "k".repeat(JSON_KEY_BYTES_MAX + 1));
        assert_eq!(stored(PayloadKind::Json, &long), Payload::Text(long.clone()));
        assert_eq!(stored(PayloadKind::Json, "[1]"), Payload::Json(serde_json::json!([1])));
        assert_eq!(stored(PayloadKind::Text, "[1]"), Payload::Text("[1]".into()));
        assert_eq!(stored_payload(PayloadKind::Json, None), Payload::Absent);
    }
}

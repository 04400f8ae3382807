//! The facts of a stored intent, extracted again for the active policy or for a new payload.

use std::borrow::Cow;
use std::sync::Arc;

use ledger::{AgentRow, Content, Head, Read, StandingRow, TargetRow, query};
use payload_views::Declared;
use payloads::{Inputs, Payload, Subject};
use policy::Facts;
use serde_json::Value;
use types::{
    IntentId, LogTime, LookupAnswer, NamespaceId, PayloadKind, Phase, Proposal, TraceContext,
};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::candidate::agent_view;
use crate::intents::describe::judging_policies;
use crate::intents::engines::InForce;
use crate::intents::guarded_rollback::judged_payload;
use crate::intents::previews::{Chunks, with_rows};

/// All that the facts of a stored intent are made from, apart from its look-ups.
pub(crate) struct Material {
    namespace: NamespaceId,
    pub(crate) proposal: Proposal,
    pub(crate) payload: Payload,
    /// See [`Inputs::submitted`].
    submitted: Option<Vec<u8>>,
    metadata: Option<Value>,
    context: Option<Value>,
    agent: Option<AgentRow>,
    /// The value that `now` had at the submit.
    now: LogTime,
    has_rows: bool,
    /// Whether it is held, so that a standing approval may cover it once its rows are read.
    is_held: bool,
    /// Whether its look-ups are retried, after which a standing approval may cover it too.
    is_retried: bool,
    /// The standing approval that allowed it, whose bounds may depend on look-ups.
    standing: Option<StandingRow>,
    /// Whether the stated count is that of a statement's preview, and not the agent's.
    is_count_measured: bool,
    /// Look-ups that are read again belong to the trace of the submit.
    trace: Option<TraceContext>,
}

/// The target's rows of one reading, and how many rows a statement affects.
pub(crate) struct Reading {
    rows: Vec<TargetRow>,
    affected: Option<u64>,
}

impl Reading {
    pub(crate) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        intent: IntentId,
        chunks: Chunks,
    ) -> Result<Self, GateError> {
        let affected = match chunks {
            // A statement has one chunk.
            (number, 1) => query::preview_rows(state, namespace, intent, (number, 0))?.affected(),
            _ => None,
        };
        Ok(Self { rows: query::all_preview_rows(state, namespace, intent, chunks)?, affected })
    }
}

/// Which answers of look-ups new facts are made with.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Answers {
    /// Those that the intent was judged with. Only what they lack is read, unless a blocking rule
    /// could not be evaluated with them.
    Stored,
    /// All are read now.
    Fresh,
    /// All are read now, for a judgement that may release a held intent.
    Retried,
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
            standing,
            payload: Payload::Absent,
            submitted: None,
            metadata: parsed(content.proposal.metadata.as_deref()),
            context: parsed(content.context.as_deref()),
            agent: query::agent(state, namespace, head.agent)?,
            now: content.decision.grounds.map_or(head.submitted_at, |grounds| grounds.now),
            has_rows: false,
            is_held: head.phase == Phase::Held,
            is_retried: false,
            is_count_measured: false,
            trace: content.trace,
            proposal: content.proposal,
        })
    }

    /// Adds the payload as it was submitted.
    pub(crate) fn add_payload(&mut self, bytes: Option<&[u8]>) {
        self.payload = judged_payload(&self.proposal, bytes)
            .unwrap_or_else(|| stored_payload(self.proposal.payload_kind, bytes));
    }

    /// Puts the target's rows into the payload.
    pub(crate) fn add_reading(&mut self, Reading { rows, affected }: Reading) {
        // Rules on counts use the larger of the stated count and their own, so the rows that a
        // statement affects are stated here.
        let claim = self.proposal.record_count_claim;
        self.proposal.record_count_claim = claim.max(affected);
        self.is_count_measured = affected.is_some() && claim.is_none();
        self.has_rows = true;
        self.submitted = self.payload.canonical_bytes().map(Cow::into_owned);
        self.payload = with_rows(std::mem::replace(&mut self.payload, Payload::Absent), rows);
    }

    /// The name of its agent.
    pub(crate) fn agent_name(&self) -> Option<&str> {
        self.agent.as_ref().map(|agent| agent.name.as_str())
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
        facts
    }
}

impl Gate {
    /// Facts of a stored intent for the active version; `None` if the intent does not exist here.
    pub(crate) async fn facts_again(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
        answers: Answers,
    ) -> Result<Option<Facts>, GateError> {
        let (standing, _) = self.look(|state, _| {
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
            let preview = query::preview(state, namespace, intent)?;
            let rows = preview.as_ref().and_then(|row| Some((row, row.standing(head.revision)?)));
            Ok(rows.map(|(row, rows)| (row.number, rows.chunks)))
        })?;
        self.facts_with(namespace, intent, standing, answers).await
    }

    /// The same, with these chunks of the target's rows.
    pub(crate) async fn facts_with(
        &self,
        namespace: NamespaceId,
        intent: IntentId,
        chunks: Option<Chunks>,
        answers: Answers,
    ) -> Result<Option<Facts>, GateError> {
        // This comes first: a decision that replaces the one below is then by these policies, or
        // by newer ones, for which the ledger refuses these facts.
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        let (stored, _) = self.look(|state, _| {
            let Some(head) = query::head(state, namespace, intent)? else { return Ok(None) };
            let reading = chunks.map(|chunks| Reading::read(state, namespace, intent, chunks));
            let (content, payload) =
                query::content_and_payload(state, namespace, intent, head.revision)?;
            let are_kept = answers == Answers::Stored && !content.decision.retries_lookups();
            let known = match content.decision.lookups().filter(|_| are_kept) {
                Some(digest) => query::lookups(state, namespace, intent, Some(digest))?,
                None => None,
            };
            let judged_by = judging_policies(state, namespace, &content)?;
            let material = Material::read(state, namespace, &head, content)?;
            Ok(Some((material, payload, reading.transpose()?, known, judged_by)))
        })?;
        let Some((mut material, payload, reading, known, judged_by)) = stored else {
            return Ok(None);
        };
        material.is_retried = answers == Answers::Retried;
        let bytes = payload.as_ref().map_or(0, Vec::len);
        let active = in_force.clone();
        let restore = move || {
            material.add_payload(payload.as_deref());
            let shape =
                active.shape(&material.proposal, &material.payload, material.metadata.as_ref());
            let meanings = |set| Declared::read(set, &material.proposal, &material.payload);
            let has_other_meanings = judged_by.digest != active.engine.set().digest
                && !meanings(&judged_by).means_the_same(&meanings(active.engine.set()));
            if let Some(reading) = reading {
                material.add_reading(reading);
            }
            (material, shape, has_other_meanings)
        };
        let (material, shape, has_other_meanings) = self.pool().run(bytes, restore).await?;
        let known = known.map(|row| row.answers).unwrap_or_default();
        let facts = self.facts_from(in_force, material, bytes, known).await?;
        Ok(Some(Facts { shape: Some(shape), has_other_meanings, ..facts }))
    }

    /// Extracts facts, and reads the look-ups that are not `known`.
    pub(crate) async fn facts_from(
        &self,
        in_force: InForce,
        material: Material,
        payload_bytes: usize,
        known: Vec<LookupAnswer>,
    ) -> Result<Facts, GateError> {
        let mut lookups = self.lookups_after(material.namespace, &in_force, known);
        let material = Arc::new(material);
        loop {
            let (own, in_force, answers) = (material.clone(), in_force.clone(), lookups.answers());
            let extract = move || own.facts(&in_force, &answers);
            let facts = self.pool().run(payload_bytes + lookups.bytes(), extract).await?;
            if !traces::scope(material.trace, lookups.read(facts.wanted())).await {
                // Dropping a large payload takes time too.
                self.pool().run(payload_bytes, move || drop(material)).await?;
                return Ok(facts);
            }
        }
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

//! The facts of an open intent, extracted again for the active policy or for a new payload.

use std::sync::Arc;

use ledger::forms::intents::Head;
use ledger::query::{self, Read};
use payload_views::Declared;
use policy::{Facts, PolicySet, Shape};
use types::{IntentId, LogTime, LookupAnswer, LookupResult, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::describe::judging_policies;
use crate::intents::engines::InForce;
use crate::intents::stored::{Chunks, Material, Reading};
use crate::people::nominees::Nominator;

/// Which answers of look-ups new facts are made with.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Answers {
    /// Those that the intent was judged with. Only what they lack is read, unless a blocking rule
    /// could not be evaluated with them.
    Stored,
    /// All are read now. A write in doubt keeps those that its first claim got.
    Fresh,
    /// All are read now, for a judgement that may release a held intent.
    Retried,
}

/// What is stored of an open intent. Nothing in it is parsed yet.
pub(crate) struct OpenIntent {
    material: Material,
    payload: Option<Vec<u8>>,
    reading: Option<Reading>,
    known: Vec<LookupAnswer>,
    judged_by: Arc<PolicySet>,
}

/// An open intent that is ready for some policies.
pub(crate) struct Restored {
    pub(crate) material: Material,
    /// The answers that need not be read again.
    pub(crate) known: Vec<LookupAnswer>,
    pub(crate) shape: Shape,
    /// See [`Facts::has_other_meanings`].
    pub(crate) has_other_meanings: bool,
}

impl OpenIntent {
    /// Reads it with these chunks of the target's rows, for a judgement at a time.
    pub(crate) fn read(
        state: &dyn Read,
        (namespace, now): (NamespaceId, LogTime),
        head: &Head,
        chunks: Option<Chunks>,
        answers: Answers,
    ) -> Result<Self, GateError> {
        let reading = chunks.map(|chunks| Reading::read(state, namespace, head.id, chunks));
        let (content, payload) =
            query::content_and_payload(state, namespace, head.id, head.revision)?;
        let are_kept = answers == Answers::Stored && !content.decision.retries_lookups();
        let known = match content.decision.lookups().filter(|_| are_kept) {
            Some(digest) => query::lookups(state, namespace, head.id, Some(digest))?,
            // A write that has started must not be judged by its own effects.
            None if head.phase == Phase::InDoubt => {
                query::lookups(state, namespace, head.id, None)?
            }
            None => None,
        };
        let judged_by = judging_policies(state, namespace, &content)?;
        let mut material = Material::read_open(state, (namespace, now), head, content)?;
        material.is_retried = answers == Answers::Retried;
        let mut known = known.map(|row| row.answers).unwrap_or_default();
        if head.phase == Phase::InDoubt {
            known.retain(|answer| !matches!(answer.result, LookupResult::Failed(_)));
        }
        Ok(Self { material, payload, reading: reading.transpose()?, known, judged_by })
    }

    pub(crate) fn payload_bytes(&self) -> usize {
        self.payload.as_ref().map_or(0, Vec::len)
    }

    /// Parses the payload, which takes time in proportion to its size.
    pub(crate) fn restore(self, in_force: &InForce) -> Restored {
        let Self { mut material, payload, reading, known, judged_by } = self;
        material.add_payload(payload.as_deref());
        let Material { proposal, payload, metadata, .. } = &material;
        let (shape, set) =
            (in_force.shape(proposal, payload, metadata.as_ref()), in_force.engine.set());
        let meanings = |set| Declared::read(set, proposal, payload);
        let has_other_meanings =
            judged_by.digest != set.digest && !meanings(&judged_by).means_the_same(&meanings(set));
        if let Some(reading) = reading {
            material.add_reading(reading);
        }
        Restored { material, known, shape, has_other_meanings }
    }
}

/// The chunks of the preview that an intent's present revision has.
pub(crate) fn standing_chunks(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<Chunks>, GateError> {
    let preview = query::preview(state, namespace, head.id)?;
    Ok(preview.and_then(|row| Some((row.number, row.standing(head.revision)?.chunks))))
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
            standing_chunks(state, namespace, &head)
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
            OpenIntent::read(state, (namespace, self.now()), &head, chunks, answers).map(Some)
        })?;
        let Some(stored) = stored else { return Ok(None) };
        let (bytes, active) = (stored.payload_bytes(), in_force.clone());
        let Restored { material, known, shape, has_other_meanings } =
            self.pool().run(bytes, move || stored.restore(&active)).await?;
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
            let mut facts = self.pool().run(payload_bytes + lookups.bytes(), extract).await?;
            if !traces::scope(material.trace, lookups.read(material.asker(), facts.wanted())).await
            {
                lookups.mark_passing_faults(&mut facts);
                if let Some(agent) = material.asker().agent {
                    let (namespace, proposal) = (material.namespace, &material.proposal);
                    let history = &material.history(facts.policy_version);
                    let intent = Nominator { agent: agent.id, proposal, history };
                    self.find_approvers(namespace, intent, &mut facts)?;
                }
                // Dropping a large payload takes time too.
                self.pool().run(payload_bytes, move || drop(material)).await?;
                return Ok(facts);
            }
        }
    }
}

//! Reading the look-ups of one intent, in rounds: the answers of one give the keys of the next.
//!
//! Invariant: every wanted look-up gets an answer, in bounded time and space. What cannot be read
//! is a failure, for which the rules hold the intent.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use policy::Facts;
use tokio::time::{Instant, timeout_at};
use traces::{Span, SpanKind};
use types::limits::{
    LOOKUP_ANSWER_BYTES_MAX, LOOKUP_ANSWERS_BYTES_MAX, LOOKUP_CHAIN_MAX, LOOKUPS_MS_MAX,
};
use types::{LookupAnswer, LookupRequest, LookupResult, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::engines::InForce;
use crate::intents::lookup_reader::{Asker, LookupRead, LookupReader};

/// One chain decides a gate's `when`, and another one its rules.
const ROUNDS_MAX: usize = 2 * LOOKUP_CHAIN_MAX;

/// The characters of a failure that are kept.
const FAILURE_CHARS_MAX: usize = 500;

/// The look-ups of one intent that were read so far.
pub struct Lookups<'g> {
    gate: &'g Gate,
    namespace: NamespaceId,
    in_force: InForce,
    answers: Arc<Vec<LookupAnswer>>,
    /// The requests that have met a passing fault.
    passing_faults: Vec<LookupRequest>,
    deadline: Instant,
    rounds: usize,
}

impl Gate {
    /// Sets what reads look-ups on this node. Only the first call has an effect.
    pub fn read_lookups_with(&self, reader: Arc<dyn LookupReader>) {
        _ = self.lookup_reader.set(reader);
    }

    /// Begins to read the look-ups of one intent, at the destinations in force.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn lookups(&self, namespace: NamespaceId) -> Result<Lookups<'_>, GateError> {
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        Ok(self.lookups_after(namespace, &in_force, Vec::new()))
    }

    /// The same, where these answers are known already.
    pub(crate) fn lookups_after(
        &self,
        namespace: NamespaceId,
        in_force: &InForce,
        answers: Vec<LookupAnswer>,
    ) -> Lookups<'_> {
        Lookups {
            gate: self,
            namespace,
            in_force: in_force.clone(),
            answers: Arc::new(answers),
            passing_faults: Vec::new(),
            deadline: Instant::now() + Duration::from_millis(LOOKUPS_MS_MAX),
            rounds: 0,
        }
    }
}

impl Lookups<'_> {
    /// Reads what some facts [want](policy::Facts::wanted), all at once. Returns whether there are
    /// new answers, with which the facts must be extracted again.
    pub async fn read(&mut self, asker: Asker<'_>, wanted: &[LookupRequest]) -> bool {
        if wanted.is_empty() || self.rounds == ROUNDS_MAX {
            return false;
        }
        self.rounds += 1;
        let results = join_all(wanted.iter().map(|request| self.read_traced(asker, request))).await;
        let mut bytes = self.bytes();
        for (request, read) in wanted.iter().cloned().zip(results) {
            if matches!(read, LookupRead::PassingFault(_)) {
                self.passing_faults.push(request.clone());
            }
            let result = bounded(read.into_result(), &mut bytes);
            Arc::make_mut(&mut self.answers).push(LookupAnswer { request, result });
        }
        true
    }

    /// Notes in some facts which of their failures may pass. Returns whether that changed them.
    pub(crate) fn mark_passing_faults(&self, facts: &mut Facts) -> bool {
        let Some(evidence) = &mut facts.evidence else { return false };
        if self.passing_faults.is_empty() {
            return false;
        }
        evidence.passing_faults = (0..)
            .zip(&evidence.answers)
            .filter_map(|(at, one)| self.passing_faults.contains(&one.request).then_some(at))
            .collect();
        true
    }

    /// The answers so far.
    #[must_use]
    pub fn answers(&self) -> Arc<Vec<LookupAnswer>> {
        self.answers.clone()
    }

    /// Their size, which extracting facts with them costs.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let size = |answer: &LookupAnswer| match &answer.result {
            LookupResult::Found(text) => text.len(),
            LookupResult::NotFound | LookupResult::Failed(_) => 0,
        };
        self.answers.iter().map(size).sum()
    }

    async fn read_traced(&self, asker: Asker<'_>, request: &LookupRequest) -> LookupRead {
        let mut span = Span::child("gate.lookup", SpanKind::Client, traces::current());
        span.set("gate.lookup.name", || request.name.clone());
        span.set(traces::DESTINATION, || request.destination.clone());
        let result = traces::scope(span.context(), self.read_one(asker, request)).await;
        match result {
            LookupRead::Final(LookupResult::Found(_)) => span.set("gate.lookup.found", || true),
            LookupRead::Final(LookupResult::NotFound) => span.set("gate.lookup.found", || false),
            LookupRead::Final(LookupResult::Failed(_)) | LookupRead::PassingFault(_) => {
                span.fail("lookup_failed");
            }
        }
        result
    }

    async fn read_one(&self, asker: Asker<'_>, request: &LookupRequest) -> LookupRead {
        let name = &request.destination;
        let failed = |why| LookupRead::Final(LookupResult::Failed(why));
        let Some(destination) = self.in_force.destination(name) else {
            return failed(format!(
                "there is no destination `{name}`; add it with `qgate destination put`"
            ));
        };
        let Some(reader) = self.gate.lookup_reader.get() else {
            return failed("this node cannot read destinations".into());
        };
        let reading = reader.read(self.namespace, destination, request, asker);
        timeout_at(self.deadline, reading).await.unwrap_or_else(|_| {
            LookupRead::PassingFault(format!("`{name}` did not answer within {LOOKUPS_MS_MAX} ms"))
        })
    }
}

/// A result that fits the limits and is strict JSON, or a failure that says why it is not.
fn bounded(result: LookupResult, bytes: &mut usize) -> LookupResult {
    let why = match result {
        LookupResult::Found(text) if text.len() > LOOKUP_ANSWER_BYTES_MAX => {
            format!("the answer is longer than {LOOKUP_ANSWER_BYTES_MAX} bytes")
        }
        LookupResult::Found(text) if *bytes + text.len() > LOOKUP_ANSWERS_BYTES_MAX => {
            format!("the answers for this intent are longer than {LOOKUP_ANSWERS_BYTES_MAX} bytes")
        }
        LookupResult::Found(text) => match payloads::json::parse_str(&text) {
            Ok(_) => {
                *bytes += text.len();
                return LookupResult::Found(text);
            }
            Err(error) => format!("the answer is not valid JSON: {error}"),
        },
        LookupResult::NotFound => return LookupResult::NotFound,
        LookupResult::Failed(why) => why,
    };
    LookupResult::Failed(why.chars().take(FAILURE_CHARS_MAX).collect())
}

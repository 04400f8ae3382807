//! Health of destinations: consecutive failed calls open a circuit breaker, and the next successful
//! one closes it.
//!
//! Invariant: a refusal is an answer; only silence, and answers that prove nothing, count against
//! the target itself.

use std::collections::HashMap;
use std::time::Duration;

use gate::{Gate, GateError};
use parking_lot::Mutex;
use serde_json::Value;
use types::limits::BREAKER_FAULTS;
use types::{Destination, Digest, Effect, LogIndex, NamespaceId};

use crate::connectors::Outcome;

/// Destinations that are remembered; with more, some counts start again.
const DESTINATIONS_MAX: usize = 4_096;

/// Consecutive failures, by the document of a destination.
#[derive(Default)]
pub(crate) struct Health(Mutex<HashMap<(NamespaceId, Digest), u32>>);

/// What a call shows of its target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum HealthSignal {
    /// It works.
    Healthy,
    /// It does not work, or is unreachable.
    Failing(String),
    /// It accepts no calls for long, with its `Retry-After`.
    Unavailable(String, Duration),
    /// Nothing: it was not called.
    None,
}

impl HealthSignal {
    pub(crate) fn of(outcome: &Outcome) -> Self {
        match outcome {
            Outcome::Succeeded { .. }
            | Outcome::RuledOut { .. }
            | Outcome::Drifted { .. }
            | Outcome::OverCeiling { .. } => Self::Healthy,
            Outcome::Failed { effect: Effect::None, answer: Some(_), .. } => Self::Healthy,
            // It has answered a batch, and refused some of the items.
            Outcome::Failed { answer: Some(answer), .. } if answer["http_status"].is_u64() => {
                Self::Healthy
            }
            Outcome::Unreachable { why, .. } => Self::Failing(why.clone()),
            Outcome::Unavailable { why, retry_after }
            | Outcome::Interrupted { why, retry_after: Some(retry_after), .. } => {
                Self::Unavailable(why.clone(), *retry_after)
            }
            Outcome::Doubt { why, answer } => Self::of_doubt(why, answer.as_ref()),
            // It was not called, or a part succeeded.
            Outcome::Failed { .. } | Outcome::NotReady { .. } | Outcome::Interrupted { .. } => {
                Self::None
            }
        }
    }

    fn of_doubt(why: &str, answer: Option<&Value>) -> Self {
        let member = |name: &str| answer.and_then(|answer| answer.get(name));
        let status = member("http_status").and_then(Value::as_u64);
        // Who rejects a request is reachable; time-outs and rate limits are the target's own.
        if status
            .is_some_and(|status| (400..500).contains(&status) && ![408, 429].contains(&status))
        {
            return Self::Healthy;
        }
        // A list that was stopped between two steps shows nothing.
        let in_doubt = member("in_doubt");
        if in_doubt.and_then(Value::as_array).is_some_and(Vec::is_empty) {
            return Self::None;
        }
        Self::Failing(why.to_owned())
    }
}

impl Health {
    /// Records a call, and opens or closes the destination's circuit breaker where that changes it.
    ///
    /// # Errors
    /// [`GateError`]: the next call tries again.
    pub(crate) async fn take_note(
        &self,
        (gate, epoch): (&Gate, LogIndex),
        namespace: NamespaceId,
        destination: &Destination,
        signal: HealthSignal,
    ) -> Result<(), GateError> {
        let is_open = gate.is_paused(namespace, destination)?;
        let retry_after = match signal {
            HealthSignal::Unavailable(_, retry_after) => retry_after,
            _ => Duration::ZERO,
        };
        let fault = {
            let mut faults = self.0.lock();
            if faults.len() >= DESTINATIONS_MAX {
                faults.clear();
            }
            let key = (namespace, destination.digest);
            match signal {
                HealthSignal::None => return Ok(()),
                HealthSignal::Healthy => {
                    faults.remove(&key);
                    None
                }
                HealthSignal::Unavailable(why, _) => Some(why),
                HealthSignal::Failing(why) => {
                    let count = faults.entry(key).or_default();
                    *count += 1;
                    // While it is open one call is tried, and its failure is enough.
                    if *count < BREAKER_FAULTS && !is_open {
                        return Ok(());
                    }
                    Some(why)
                }
            }
        };
        if fault.is_none() && !is_open {
            return Ok(());
        }
        let name = &destination.name;
        match &fault {
            Some(why) if is_open => {
                tracing::info!(destination = name, why, "circuit breaker stays open");
            }
            Some(why) => tracing::warn!(destination = name, why, "circuit breaker opened"),
            None => tracing::info!(destination = name, "circuit breaker closed"),
        }
        gate.switch_breaker(epoch, namespace, destination, (fault, retry_after)).await
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_batch_with_refused_items_closes_an_open_breaker() {
        let answer = Some(json!({ "http_status": 200, "accepted": [[1, 1]], "refused": [[2, 2]] }));
        let outcome = Outcome::Failed { effect: Effect::Partial, why: String::new(), answer };
        assert_eq!(HealthSignal::of(&outcome), HealthSignal::Healthy);
    }
}

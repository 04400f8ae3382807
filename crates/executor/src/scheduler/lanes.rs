//! Lanes: each destination has a limit of concurrent calls, and waiting for one blocks no other.
//!
//! Waiting intents are checked in every round, so what is needed for that is cached: an intent's
//! resource, and for one round the destination that serves it.

use std::collections::HashMap;

use gate::{Gate, GateError};
use types::limits::EXECUTIONS_AT_A_TIME_MAX;
use types::{IntentId, NamespaceId};

/// Resources that are cached.
const RESOURCES_MAX: usize = 16_384;

/// Namespace and destination; the empty one where no destination serves the resource any more.
type Share = (NamespaceId, String);

/// What runs, by destination.
#[derive(Default)]
pub(crate) struct Lanes {
    running: HashMap<IntentId, (Share, bool)>,
    taken: HashMap<Share, usize>,
    /// The calls among them, without reads and claims that were open.
    calls: HashMap<Share, usize>,
    /// By intent its resource, and whether it has a key by which it waits for its turn: neither
    /// ever changes.
    resources: HashMap<IntentId, (String, bool)>,
    /// By namespace and resource: the share, its limit of concurrent tasks, and that of new calls.
    serving: HashMap<(NamespaceId, String), (Share, usize, usize)>,
}

impl Lanes {
    /// Documents may have changed since the last round.
    pub(crate) fn begin_round(&mut self) {
        self.serving.clear();
        if self.resources.len() > RESOURCES_MAX {
            self.resources.clear();
        }
    }

    pub(crate) fn runs(&self, intent: IntentId) -> bool {
        self.running.contains_key(&intent)
    }

    /// No intent of any destination can start.
    pub(crate) fn are_full(&self) -> bool {
        self.running.len() >= EXECUTIONS_AT_A_TIME_MAX
    }

    /// Takes a slot for an intent; false if its destination has none, or if another one has its
    /// turn. What is not new, an open claim or a read, needs no turn.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub(crate) fn enter(
        &mut self,
        gate: &Gate,
        namespace: NamespaceId,
        intent: IntentId,
        is_new: bool,
    ) -> Result<bool, GateError> {
        let (resource, has_key) = match self.resources.get(&intent) {
            Some(known) => known.clone(),
            None => {
                let Some(resource) = gate.resource(namespace, intent)? else { return Ok(false) };
                let has_key = gate.waits_for_turn(namespace, intent)?.is_some();
                self.resources.insert(intent, (resource.clone(), has_key));
                (resource, has_key)
            }
        };
        if is_new && has_key && gate.waits_for_turn(namespace, intent)? == Some(true) {
            return Ok(false);
        }
        let key = (namespace, resource);
        let (share, at_a_time, calls_max) = match self.serving.get(&key) {
            Some(known) => known.clone(),
            None => {
                // Where no destination serves it any more it is left to people, or released.
                let found = match gate.serving(namespace, &key.1)? {
                    Some(destination) => {
                        let at_a_time = usize::from(destination.concurrency.max(1));
                        // While the circuit breaker is open, one call tests whether the target
                        // works again.
                        let calls_max =
                            gate.breaker(namespace, &destination)?.map_or(at_a_time, usize::from);
                        ((namespace, destination.name.clone()), at_a_time, calls_max)
                    }
                    None => ((namespace, String::new()), 1, 1),
                };
                self.serving.insert(key, found.clone());
                found
            }
        };
        let taken = self.taken.entry(share.clone()).or_default();
        let calls = self.calls.entry(share.clone()).or_default();
        if *taken >= at_a_time || (is_new && *calls >= calls_max) {
            return Ok(false);
        }
        *taken += 1;
        *calls += usize::from(is_new);
        self.running.insert(intent, (share, is_new));
        Ok(true)
    }

    /// Releases the slot of an intent.
    pub(crate) fn leave(&mut self, intent: IntentId) {
        self.resources.remove(&intent);
        let Some((share, is_new)) = self.running.remove(&intent) else { return };
        if let Some(calls) = self.calls.get_mut(&share) {
            *calls -= usize::from(is_new);
            if *calls == 0 {
                self.calls.remove(&share);
            }
        }
        if let Some(taken) = self.taken.get_mut(&share) {
            *taken -= 1;
            if *taken == 0 {
                self.taken.remove(&share);
            }
        }
    }
}

//! A cache of each namespace's active policies and destinations, compiled for extracting facts.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use cluster_log::Log;
use ledger::forms::people::{StandingBounds, StandingRow};
use ledger::query::{self, Read};
use parking_lot::Mutex;
use payload_views::{Declared, Outline};
use payloads::{Inputs, Payload, Subject};
use policy::facts::Shape;
use policy::{Facts, PolicySet};
use policy_compiler::{CompiledBounds, Engine};
use serde_json::Value;
use types::limits::NAMESPACES_MAX;
use types::{
    AgentId, Destination, Digest, LogIndex, LogTime, NamespaceId, Proposal, StandingId, destination,
};

use crate::errors::GateError;

/// Active versions by namespace, each with the log index of the last change; only the newest
/// version is cached.
#[derive(Default)]
pub(crate) struct Engines {
    kept: Mutex<BTreeMap<NamespaceId, (LogIndex, InForce)>>,
}

/// A set of destinations, and its version.
type Destinations = (u64, Arc<Vec<Destination>>);

/// Policies and destinations of one consistent view.
#[derive(Clone)]
pub(crate) struct InForce {
    pub(crate) engine: Arc<Engine>,
    destinations: Option<Destinations>,
    has_freezes: bool,
    /// The standing approvals of each agent that had not ended when this was read.
    standing: Arc<BTreeMap<AgentId, Vec<StandingCondition>>>,
}

/// What facts need to know of a standing approval.
struct StandingCondition {
    id: StandingId,
    resource: String,
    until: LogTime,
    bounds: Option<StandingBounds>,
    /// The bounds are compiled when the first intent needs them.
    compiled: OnceLock<CompiledBounds>,
}

impl StandingCondition {
    fn compiled(&self, engine: &Engine) -> Option<&CompiledBounds> {
        let bounds = self.bounds.as_ref()?;
        Some(self.compiled.get_or_init(|| compile(engine, self.id, bounds)))
    }
}

fn compile(engine: &Engine, id: StandingId, bounds: &StandingBounds) -> CompiledBounds {
    let StandingBounds { condition, total } = bounds;
    engine.bounds(id, (condition.as_deref(), total.as_ref().map(|total| total.sum.as_str())))
}

impl InForce {
    /// The policies and destinations of earlier versions, to extract facts with.
    pub(crate) fn of(
        state: &dyn Read,
        namespace: NamespaceId,
        (policies, destinations): (u64, Option<u64>),
    ) -> Result<Self, GateError> {
        Self::trying(engine_of(state, namespace, policies)?, state, namespace, destinations)
    }

    /// Any policies, with the destinations of a version.
    pub(crate) fn trying(
        engine: Arc<Engine>,
        state: &dyn Read,
        namespace: NamespaceId,
        destinations: Option<u64>,
    ) -> Result<Self, GateError> {
        let destinations = destinations_of(state, namespace, destinations)?;
        Ok(Self { engine, destinations, has_freezes: false, standing: Arc::default() })
    }

    /// The destination that serves a resource.
    pub(crate) fn serving(&self, resource: &str) -> Option<&Destination> {
        self.destinations.as_ref().and_then(|(_, set)| destination::serving(set, resource))
    }

    /// The destination of exactly this name.
    pub(crate) fn destination(&self, name: &str) -> Option<&Destination> {
        self.destinations.as_ref()?.1.iter().find(|destination| destination.name == name)
    }

    /// The versions that facts are stamped with.
    pub(crate) fn versions(&self) -> (u64, Option<u64>) {
        (self.engine.version(), self.destinations.as_ref().map(|(version, _)| *version))
    }

    /// Whether a freeze, an order of execution or a circuit breaker is possible at all.
    pub(crate) fn may_hold_back(&self) -> bool {
        self.has_freezes || self.destinations.is_some()
    }

    /// Whether a standing approval may cover what an agent submits to a resource now.
    pub(crate) fn may_cover(&self, agent: AgentId, resource: &str, now: LogTime) -> bool {
        self.standing_of(agent, resource).any(|standing| now < standing.until)
    }

    /// What an intent must have in common with the sample of a standing approval.
    pub(crate) fn shape(
        &self,
        proposal: &Proposal,
        payload: &Payload,
        metadata: Option<&Value>,
    ) -> Shape {
        let declared = Declared::read(self.engine.set(), proposal, payload);
        let resource = Some(proposal.destination.as_str());
        declared.narrow(Outline::shape_for_resource(resource, payload, metadata))
    }

    fn standing_of(
        &self,
        agent: AgentId,
        resource: &str,
    ) -> impl Iterator<Item = &StandingCondition> {
        self.standing.get(&agent).into_iter().flatten().filter(move |one| one.resource == resource)
    }

    /// Whether some facts lack the check of a standing approval's bounds.
    pub(crate) fn has_unchecked_bounds(
        &self,
        agent: AgentId,
        resource: &str,
        facts: &Facts,
    ) -> bool {
        let is_checked = |id| facts.bounds.iter().flatten().any(|check| check.standing == id);
        self.standing_of(agent, resource).any(|one| one.bounds.is_some() && !is_checked(one.id))
    }

    /// Extracts the facts, in the environment that the destination declares, if any.
    pub(crate) fn facts(&self, subject: &Subject<'_>) -> Facts {
        self.facts_for(subject, None)
    }

    /// Extracts the facts, and checks the bounds of this agent's standing approvals.
    pub(crate) fn facts_for(&self, subject: &Subject<'_>, agent: Option<AgentId>) -> Facts {
        let resource = &subject.proposal.destination;
        let standing = agent.into_iter().flat_map(|agent| self.standing_of(agent, resource));
        let bounds: Vec<_> = standing.filter_map(|one| one.compiled(&self.engine)).collect();
        self.facts_with_bounds(subject, &bounds)
    }

    /// Extracts the facts of an intent that a standing approval allowed. That may have ended since.
    pub(crate) fn facts_under(&self, subject: &Subject<'_>, standing: &StandingRow) -> Facts {
        let bounds = standing.bounds.as_ref().map(|one| compile(&self.engine, standing.id, one));
        self.facts_with_bounds(subject, bounds.as_ref().as_slice())
    }

    fn facts_with_bounds(&self, subject: &Subject<'_>, bounds: &[&CompiledBounds]) -> Facts {
        let serving = self.serving(&subject.proposal.destination);
        let (placed, declared) = self.at_destination(subject);
        let mut facts = self.engine.facts_with_bounds(&placed, declared, bounds);
        facts.destinations_version = self.versions().1;
        facts.order_key = serving.and_then(|found| order_key(found, subject));
        facts
    }

    /// Extracts the facts of the gates in shadow mode, if any of them is concerned.
    pub(crate) fn shadow_facts(&self, subject: &Subject<'_>) -> Option<Box<Facts>> {
        if self.engine.set().shadow_gates.is_empty() {
            return None;
        }
        let (placed, declared) = self.at_destination(subject);
        self.engine.shadow_facts(&placed, declared).map(Box::new)
    }

    /// The subject with the target that `before` is read at, and the environment that its
    /// destination declares. A near miss without a destination has that of what it resembles.
    fn at_destination<'a>(&'a self, subject: &Subject<'a>) -> (Subject<'a>, Option<&'a str>) {
        let resource = &subject.proposal.destination;
        let of_resembled = || {
            self.destinations.as_ref()?;
            let names = self.engine.resembled(resource, subject.metadata);
            names.iter().find_map(|name| self.serving(name))
        };
        let found = self.serving(resource).or_else(of_resembled);
        let target = found.filter(|found| found.reads_rows()).map(|found| found.name.as_str());
        let inputs = Inputs { has_destination: found.is_some(), target, ..subject.inputs };
        let placed = Subject { inputs, ..*subject };
        (placed, found.and_then(|found| found.environment.as_deref()))
    }
}

/// The ordering key: intents of a destination with the same one are executed one after the other.
/// Those without a value share a key.
fn order_key(destination: &Destination, subject: &Subject<'_>) -> Option<Digest> {
    let value = subject.payload.key_at(destination.order_by.as_ref()?).unwrap_or_default();
    Some(Digest::of_parts(&[destination.name.as_bytes(), value.as_bytes()]))
}

impl Engines {
    /// The compiled policies that are in force in a view that is open already.
    pub(crate) fn engine_in_view(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
    ) -> Result<Arc<Engine>, GateError> {
        let version = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
        let kept = self.kept.lock().get(&namespace).map(|(_, kept)| kept.engine.clone());
        match kept.filter(|engine| engine.version() == version) {
            Some(engine) => Ok(engine),
            None => Ok(self.in_view(state, namespace)?.engine),
        }
    }

    /// The policies and destinations of a view that is open already, to extract facts with.
    pub(crate) fn in_view(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
    ) -> Result<InForce, GateError> {
        let kept = self.kept.lock().get(&namespace).map(|(_, kept)| kept.engine.clone());
        let found = look_up(state, namespace, kept.as_ref())?;
        if kept.is_none_or(|kept| kept.version() < found.engine.version()) {
            // No change has this index, so only the compiled engine is used again.
            self.kept.lock().insert(namespace, (LogIndex(u64::MAX), found.clone()));
        }
        Ok(found)
    }

    /// The versions that are active on this node.
    pub(crate) fn in_force(
        &self,
        log: &dyn Log,
        namespace: NamespaceId,
    ) -> Result<InForce, GateError> {
        let changed = log.cache_version().changed;
        let kept = self.kept.lock().get(&namespace).cloned();
        let kept = match kept {
            Some((since, kept)) if since == changed => return Ok(kept),
            kept => kept.map(|(_, kept)| kept.engine),
        };
        let mut found = Ok(None);
        log.with_state(&mut |state, _| {
            found = look_up(state, namespace, kept.as_ref()).map(Some);
        })?;
        let found: InForce =
            found?.ok_or_else(|| ledger::forms::Fault("state was not read".into()))?;
        let mut kept = self.kept.lock();
        if kept.len() > NAMESPACES_MAX as usize {
            // Some are of removed namespaces.
            kept.clear();
        }
        kept.insert(namespace, (changed, found.clone()));
        Ok(found)
    }
}

fn look_up(
    state: &dyn Read,
    namespace: NamespaceId,
    kept: Option<&Arc<Engine>>,
) -> Result<InForce, GateError> {
    let version = query::settings_head(state, namespace)?.destinations.map(|head| head.version);
    let destinations = destinations_of(state, namespace, version)?;
    let has_freezes = query::has_freezes(state, namespace)?;
    let mut standing: BTreeMap<AgentId, Vec<StandingCondition>> = BTreeMap::new();
    let now = query::log_time(state)?;
    for row in query::standing_approvals(state, namespace, None)? {
        if row.is_open(now) {
            standing.entry(row.agent).or_default().push(StandingCondition {
                id: row.id,
                resource: row.resource,
                until: row.limits.until,
                bounds: row.bounds,
                compiled: OnceLock::new(),
            });
        }
    }
    let version = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
    let engine = match kept.filter(|kept| kept.version() == version) {
        Some(engine) => engine.clone(),
        None => engine_of(state, namespace, version)?,
    };
    Ok(InForce { engine, destinations, has_freezes, standing: Arc::new(standing) })
}

fn engine_of(
    state: &dyn Read,
    namespace: NamespaceId,
    version: u64,
) -> Result<Arc<Engine>, GateError> {
    let set = match version {
        0 => Arc::new(PolicySet::empty()),
        version => state.compiled(namespace, version)?,
    };
    Ok(Arc::new(Engine::new(set, version)))
}

fn destinations_of(
    state: &dyn Read,
    namespace: NamespaceId,
    version: Option<u64>,
) -> Result<Option<Destinations>, GateError> {
    version.map(|version| Ok((version, state.destinations(namespace, version)?))).transpose()
}

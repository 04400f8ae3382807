//! Bootstrap of the cluster, recovery of its admin, and its feature level.

use alloc::boxed::Box;

use types::levels::{FEATURE_LEVEL, FIRST_FEATURE_LEVEL};
use types::{Feature, NamespaceId, NodeId, Stamp};

use crate::decide::access::principals::{admin, first_agent, first_is_taken, first_key};
use crate::decide::transition::Transition;
use crate::forms::access::AgentEvent;
use crate::forms::cluster::{Bootstrap, Bootstrapped, ClusterChange, ClusterEvent, FirstKey};
use crate::forms::{Effect, Envelope, Event, Refusal, Reply, Stop};
use crate::query::{Read, state};

/// Gives the cluster its id and its first admin. Once.
///
/// # Errors
/// Refused if it has them already.
pub(crate) fn bootstrap(
    ledger: &impl Read,
    stamp: Stamp,
    command: &Bootstrap,
) -> Result<Transition, Stop> {
    if state::cluster(ledger)?.is_some() {
        return Err(Refusal::AlreadyInitialised.into());
    }
    Ok(Transition {
        reply: Reply::Done,
        events: alloc::vec![Event::Bootstrapped(Bootstrapped {
            cluster_id: command.cluster_id.clone(),
            admin: Box::new(first_agent(&command.admin, stamp.time)),
            key: first_key(&command.admin, NamespaceId::DEFAULT, stamp.time),
            node: command.node,
            level: command.level.unwrap_or(FIRST_FEATURE_LEVEL),
        })],
        effects: alloc::vec![Effect::PrincipalsChanged],
    })
}

/// Adds an admin of `default`, and records on which node that was requested.
pub(crate) fn recover_admin(
    ledger: &impl Read,
    stamp: Stamp,
    node: NodeId,
    new: &FirstKey,
) -> Result<Transition, Stop> {
    if first_is_taken(ledger, NamespaceId::DEFAULT, new)? {
        return Ok(Transition::reply(Reply::IdTaken));
    }
    let agent = Box::new(first_agent(new, stamp.time));
    let key = first_key(new, NamespaceId::DEFAULT, stamp.time);
    let by = new.agent;
    let mut events = alloc::vec![
        Event::Agent(AgentEvent::AgentRegistered { agent: agent.clone(), key, by: None }),
        Event::Cluster(ClusterEvent::ClusterChangeRequested {
            change: ClusterChange::RecoverAdmin,
            node: Some(node),
            by
        }),
    ];
    if !state::has_feature(ledger, Feature::AdminRecovery)? {
        events.push(Event::Cluster(ClusterEvent::FeatureLevelRaised {
            level: Feature::AdminRecovery.level(),
            by: Some(by),
        }));
    }
    let effects = alloc::vec![Effect::PrincipalsChanged];
    Ok(Transition { reply: Reply::Agent(agent), events, effects })
}

/// Accepts commands of a newer level from now on. Without a key, the cluster itself has asked.
///
/// # Errors
/// Refused for others than cluster admins, for a lower level, and for one that this build does
/// not know.
pub(crate) fn raise_feature_level(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    wanted: u32,
) -> Result<Transition, Stop> {
    let by = envelope.credential.map(|_| cluster_admin(ledger, stamp, envelope)).transpose()?;
    let current = state::feature_level(ledger)?;
    if wanted == current {
        return Ok(Transition::reply(Reply::Done));
    }
    if wanted < current || wanted > FEATURE_LEVEL {
        return Err(Refusal::FeatureLevel { wanted, current, known: FEATURE_LEVEL }.into());
    }
    Ok(Transition {
        reply: Reply::Done,
        events: alloc::vec![Event::Cluster(ClusterEvent::FeatureLevelRaised { level: wanted, by })],
        effects: alloc::vec![],
    })
}

/// The admin of `default` who sent a command.
pub(crate) fn cluster_admin(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
) -> Result<types::AgentId, Stop> {
    let who = admin(ledger, stamp, envelope)?;
    if envelope.namespace == NamespaceId::DEFAULT {
        Ok(who.id)
    } else {
        let needed = "admin of namespace default".into();
        Err(Refusal::Role { role: who.role, needed }.into())
    }
}

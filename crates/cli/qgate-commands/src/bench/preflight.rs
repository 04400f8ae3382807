//! Before the load: who answers, and what becomes of such an intent.
//!
//! A bench writes real intents into a real log. Promise: what else the gate would do with them is
//! asked first, before anything is stored.

use client::{Client, Endpoint, Error, Request, Verdict};
use qgate_terminal::failure::Failure;
use qgate_terminal::global::Global;
use serde_json::{Value, json};

use crate::bench::load::Load;
use crate::bench::tally::Tally;

/// A node and its answer, if there was one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) endpoint: String,
    /// `None` if it did not answer.
    pub(crate) version: Option<String>,
    /// `None` if this key may not read the cluster.
    pub(crate) id: Option<u64>,
}

/// What this key may see of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Cluster {
    pub(crate) id: String,
    pub(crate) leader: Option<u64>,
    pub(crate) term: u64,
    pub(crate) voters: usize,
    pub(crate) learners: usize,
}

/// Asks each endpoint for its identity, and the first that may report it for the cluster's status.
///
/// # Errors
/// If none answers, or something answers that is no gate.
pub(crate) async fn look(
    global: &Global,
    endpoints: &[Endpoint],
) -> Result<(Vec<Node>, Option<Cluster>), Failure> {
    let (mut nodes, mut cluster, mut silent) = (Vec::new(), None, None);
    for endpoint in endpoints {
        let client = global.client_of(vec![endpoint.clone()])?;
        let health = Request::get(&["health"]).anonymous();
        let mut node = Node { endpoint: endpoint.to_string(), version: None, id: None };
        match client.fetch::<api::Health>(health).await {
            Ok(answer) => {
                node.version = Some(answer.data.version);
                let seen = cluster_of(&client).await?;
                node.id = seen.as_ref().map(|status| status.node_id);
                cluster = cluster.or_else(|| seen.as_ref().map(Cluster::of));
            }
            Err(error @ (Error::Unreachable(_) | Error::NoQuorum(_))) => silent = Some(error),
            Err(error) => return Err(error.into()),
        }
        nodes.push(node);
    }
    match silent {
        Some(error) if nodes.iter().all(|node| node.version.is_none()) => Err(error.into()),
        _ => Ok((nodes, cluster)),
    }
}

/// The cluster as a node knows it, if this key may read it.
async fn cluster_of(client: &Client) -> Result<Option<api::Cluster>, Failure> {
    match client.send(Request::get(&["v1", "cluster"])).await {
        Ok(answer) => Ok(Some(answer.read()?)),
        // Whether the key is valid at all shows when it asks about an intent.
        Err(Error::Refused(refusal)) if matches!(refusal.status, 401 | 403) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

impl Cluster {
    fn of(status: &api::Cluster) -> Self {
        let with =
            |role: api::NodeRole| status.nodes.iter().filter(|node| node.role == role).count();
        Self {
            id: status.cluster_id.clone(),
            leader: status.leader_id,
            term: status.term,
            voters: with(api::NodeRole::Voter),
            learners: with(api::NodeRole::Learner),
        }
    }

    /// For programs.
    pub(crate) fn to_json(&self) -> Value {
        json!({
            "cluster_id": self.id,
            "leader_id": self.leader,
            "term": self.term,
            "voters": self.voters,
            "learners": self.learners,
        })
    }
}

/// Reasons against a load of such intents, by policies and destinations; nothing is stored.
///
/// # Errors
/// If the gate refuses such an intent.
pub(crate) async fn concerns(client: &Client, intent: &str) -> Result<Vec<String>, Failure> {
    let request = Request::new(client::Method::Post, &["v1", "policies", "simulate"]);
    let answer = client.send(request.json_text(intent.to_owned())).await?;
    let simulation: api::Simulation = answer.read()?;
    let verdict = Verdict::of_status(&simulation.status);
    let mut found: Vec<String> = objection(verdict).map(str::to_owned).into_iter().collect();
    found.extend(effect(simulation.carried_out));
    Ok(found)
}

/// What a decision means for a load of such intents.
fn objection(verdict: Option<Verdict>) -> Option<&'static str> {
    match verdict {
        Some(Verdict::Allowed) => None,
        Some(Verdict::Held) => Some("such intents are held: each would wait for people"),
        Some(Verdict::Blocked) => Some("such intents are blocked: only refusals would be measured"),
        Some(Verdict::Duplicate) => Some("intent is a duplicate: only refusals would be measured"),
        None => Some("the gate answers with a decision unknown to this build"),
    }
}

/// What a destination means for it; one that executes on request only does nothing.
fn effect(carried_out: Option<api::SimulatedExecution>) -> Option<String> {
    let api::SimulatedExecution { kind, execute } = carried_out?;
    if execute.as_deref() == Some("on_request") {
        return None;
    }
    Some(match kind.as_str() {
        "worker" => "the destination is served by workers: each would be an order".to_owned(),
        kind => format!("destination of kind {kind} carries out allowed intents: each is a call"),
    })
}

/// Sends the first intents, one after the other: one if it repeats intentionally, else two, since
/// the second shows whether they differ for the policies. Returns how many were sent, and
/// the reason against continuing, if there is one.
///
/// # Errors
/// If one is refused.
pub(crate) async fn probe(
    load: &Load,
    tally: &mut Tally,
    repeats: bool,
) -> Result<(u64, Option<&'static str>), Failure> {
    let probes = if repeats { 1 } else { 2 };
    let Some(client) = load.clients.first() else { return Ok((0, None)) };
    for number in 0..probes {
        let answer = load.send(client, number).await;
        tally.add(&answer, None);
        let verdict = answer?.verdict;
        let concern = match (verdict, number) {
            (Verdict::Duplicate, _) if repeats => None,
            (Verdict::Duplicate, 1) => {
                Some("the second is a duplicate of the first: the policies see no difference")
            }
            (verdict, _) => objection(Some(verdict)),
        };
        if let Some(concern) = concern {
            return Ok((number + 1, Some(concern)));
        }
    }
    Ok((probes, None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn destinations_that_act_by_themselves_speak_against_a_load() {
        let cases = [
            (json!(null),                                          None),
            (json!({"kind": "http", "execute": "on_request"}),     None),
            (json!({"kind": "http", "execute": "on_approval"}),    Some("each is a call")),
            (json!({"kind": "worker", "execute": null}),           Some("each would be an order")),
            (json!({"kind": "smtp"}),                              Some("of kind smtp")),
        ];
        for (carried_out, expected) in cases {
            let said = effect(serde_json::from_value(carried_out.clone()).unwrap());
            assert_eq!(said.is_some(), expected.is_some(), "{carried_out}: {said:?}");
            let said = said.unwrap_or_default();
            assert!(said.contains(expected.unwrap_or_default()), "{carried_out}: {said}");
        }
    }

    #[test]
    fn the_cluster_is_read_as_far_as_it_is_told() {
        let node = |role| {
            json!({
                "id": 1, "role": role, "region": "", "priority": 0, "http": "", "peer": "",
            })
        };
        let body = json!({
            "cluster_id": "c1", "node_id": 2, "leader_id": null, "term": 7,
            "nodes": [node("voter"), node("voter"), node("learner")], "committed_index": 1,
            "applied_index": 1, "changing": false, "profile": "lan", "warnings": [],
        });
        let found = Cluster::of(&client::decode(&body).unwrap());
        assert_eq!((found.voters, found.learners, found.leader, found.term), (2, 1, None, 7));
        assert!(client::decode::<api::Cluster>(&json!({"ok": true})).is_err());
    }
}

//! What each endpoint says of itself and of its cluster.
//!
//! Invariant: only the endpoints that the caller named are asked, never those that nodes advertise:
//! they get an admin's key.

use client::{Client, Endpoint, Error, Request};
use futures::future::join_all;
use qgate_terminal::failure::Failure;
use qgate_terminal::global::Global;

/// An endpoint that answered.
pub(super) struct Node {
    pub(super) id: u64,
    pub(super) endpoint: Endpoint,
    /// Asks this endpoint alone, with the caller's key.
    pub(super) client: Client,
    /// Its answer to `GET /v1/cluster`.
    pub(super) status: api::Cluster,
}

/// The named endpoints.
pub(super) struct Survey {
    /// At least one.
    pub(super) nodes: Vec<Node>,
    /// Why the others are of no use.
    pub(super) troubles: Vec<String>,
    /// Asks any of `nodes`, with the caller's key.
    pub(super) any: Client,
}

impl Survey {
    /// # Errors
    /// If no endpoint shows its cluster.
    pub(super) async fn take(global: &Global) -> Result<Self, Failure> {
        let asked = global.endpoints()?.into_iter().map(|endpoint| ask(global, endpoint));
        let (mut nodes, mut failures) = (Vec::<Node>::new(), Vec::new());
        for answer in join_all(asked).await {
            match (answer, nodes.first()) {
                (Ok(node), Some(first)) if node.status.cluster_id != first.status.cluster_id => {
                    let (this, other) = (&node.endpoint, &first.endpoint);
                    failures.push(Failure::refused(format!(
                        "{this} is of another cluster than {other}"
                    )));
                }
                (Ok(node), _) => nodes.push(node),
                (Err(failure), _) => failures.push(failure),
            }
        }
        if nodes.is_empty() && !failures.is_empty() {
            return Err(failures.swap_remove(0));
        }
        let any = global.client_of(nodes.iter().map(|node| node.endpoint.clone()).collect())?;
        let troubles = failures.into_iter().map(|failure| failure.what).collect();
        Ok(Self { nodes, troubles, any })
    }

    /// The nodes of the cluster, as the first endpoint sees them.
    pub(super) fn members(&self) -> &[api::Node] {
        self.nodes.first().map_or(&[], |node| &node.status.nodes)
    }

    /// Whether one of the endpoints is this member.
    pub(super) fn reaches(&self, member: &api::Node) -> bool {
        self.nodes.iter().any(|node| member.id == node.id)
    }
}

async fn ask(global: &Global, endpoint: Endpoint) -> Result<Node, Failure> {
    let client = global.client_of(vec![endpoint.clone()])?;
    match client.fetch::<api::Cluster>(Request::get(&["v1", "cluster"])).await {
        Ok(answer) => Ok(Node { id: answer.data.node_id, endpoint, client, status: answer.data }),
        Err(error @ Error::Refused(_)) => {
            let failure = Failure::from(error);
            Err(Failure { what: format!("{endpoint}: {}", failure.what), ..failure })
        }
        Err(error) => Err(error.into()),
    }
}

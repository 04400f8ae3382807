//! The addresses of the nodes, so that a client can turn to another one.

use crate::request::call::Authed;
use crate::response::answer::Success;

/// `GET /v1/nodes`: as this node knows them, also without a quorum.
pub(super) async fn list(call: Authed) -> Success {
    let status = call.app.gate.log().status();
    let nodes = status
        .members
        .iter()
        .map(|one| api::NodeAddress { id: one.node.0, http: one.http.clone() });
    let leader_id = status.leader.map(|leader| leader.0);
    Success::ok(&api::NodeList { node_id: status.node.0, nodes: nodes.collect(), leader_id })
}

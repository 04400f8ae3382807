//! The addresses of the nodes, so that a client can turn to another one.

use crate::access::permission::Permission;
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered};

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listNodes", "/v1/nodes", Permission::ANY_KEY, list)
            .summary("List the addresses of the nodes"),
    ]
}

/// As this node knows them, also without a quorum.
async fn list(call: Authed) -> Answered<api::NodeList> {
    let status = call.app.gate.log().status();
    let nodes = status
        .members
        .iter()
        .map(|one| api::NodeAddress { id: one.node.0, http: one.http.clone() });
    let leader_id = status.leader.map(|leader| leader.0);
    Ok(Answer::ok(&api::NodeList { node_id: status.node.0, nodes: nodes.collect(), leader_id }))
}

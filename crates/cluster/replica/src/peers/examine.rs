//! Carries the requests and results of `qgate doctor` between nodes, without reading them.

use std::sync::{Arc, Weak};

use cluster_log::ExamineError;
use proto::peer::{ExamineReply, ExamineRequest};
use tonic::Status;
use types::NodeId;

use crate::peers::connections::{At, Purpose, cause};
use crate::shared::Core;

/// Asks another member.
pub(crate) async fn ask(
    core: &Core,
    node: NodeId,
    request: Vec<u8>,
) -> Result<Vec<u8>, ExamineError> {
    let address = core.address_of(node.0);
    let address = address.ok_or_else(|| ExamineError("it is not a member".into()))?;
    let asked = async {
        let mut client = core.peers.client(At::member(node.0, &address), Purpose::Forward)?;
        client.examine(ExamineRequest { request: request.into() }).await
    };
    let reply = asked.await.map_err(|status| ExamineError(cause(&status)))?;
    Ok(reply.into_inner().checks.into())
}

/// Answers another member. It gives up when this node stops, so that it keeps no disk open.
pub(crate) async fn answer(
    core: Arc<Core>,
    request: ExamineRequest,
) -> Result<ExamineReply, Status> {
    let examiner = core.examiner.get().and_then(Weak::upgrade);
    let examiner = examiner.ok_or_else(|| Status::unavailable("it is starting or stopping"))?;
    let mut stopping = core.stopping.subscribe();
    tokio::select! {
        checks = examiner.examine(request.request.into()) => {
            Ok(ExamineReply { checks: checks.map_err(Status::unavailable)?.into() })
        }
        _ = stopping.wait_for(|stopping| *stopping) => Err(Status::unavailable("it is stopping")),
    }
}

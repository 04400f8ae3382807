//! The service `Audit`: leaves in pages and as a stream, the tree's head, and proofs.

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use proto::gate::audit_server::Audit;
use proto::gate::{
    AuditEntry, CheckpointReply, CheckpointRequest, ConsistencyReply, ConsistencyRequest,
    InclusionReply, InclusionRequest, QueryReply, QueryRequest, SignedHead, TailReply, TailRequest,
};
use tonic::{Request, Response, Status};

use crate::http::{Http, reply, share_of};
use crate::question::Question;
use crate::tail::replies;
use crate::texts::{from_base64, from_hex, iso, time};

/// Implements it.
pub(crate) struct AuditService(pub(crate) Http);

#[tonic::async_trait]
impl Audit for AuditService {
    type TailStream = BoxStream<'static, Result<TailReply, Status>>;

    async fn query(&self, request: Request<QueryRequest>) -> Result<Response<QueryReply>, Status> {
        let (caller, _, message) = request.into_parts();
        let limit = Some(u64::from(message.limit)).filter(|limit| *limit > 0);
        let question = Question::get(&["v1", "audit", "entries"])
            .about(message.filter)
            .with("since", &iso(message.since).unwrap_or_default())
            .with("until", &iso(message.until).unwrap_or_default())
            .with("order", if message.newest_first { "newest" } else { "" })
            .with_number("limit", limit)
            .with_number("after", message.after)
            .with("cursor", &message.cursor)
            .with_freshness(message.freshness);
        let reply = self.0.ask_aside(question, &caller, |answer| {
            let page: api::AuditEntries = answer.read()?;
            Ok(QueryReply {
                entries: page.entries.into_iter().map(entry_message).collect::<Result<_, _>>()?,
                cursor: page.cursor.unwrap_or_default(),
                size: page.size,
            })
        });
        reply.await
    }

    async fn tail(
        &self,
        request: Request<TailRequest>,
    ) -> Result<Response<Self::TailStream>, Status> {
        let (caller, _, TailRequest { filter, from, freshness }) = request.into_parts();
        let question = Question::get(&["v1", "audit", "stream"]).about(filter);
        let question = question.with_number("from", from).with_freshness(freshness);
        let (head, events) = self.0.begin(question, &caller).await?.into_parts();
        Ok(reply(&head.headers, replies(events, share_of(&head)?).boxed()))
    }

    async fn checkpoint(
        &self,
        request: Request<CheckpointRequest>,
    ) -> Result<Response<CheckpointReply>, Status> {
        let (caller, _, message) = request.into_parts();
        let question = Question::get(&["v1", "audit", "checkpoint"]);
        let answer = self.0.ask(question.with_freshness(message.freshness), &caller).await?;
        let head: api::Checkpoint = answer.read()?;
        Ok(answer.reply(CheckpointReply {
            size: head.size,
            root: from_hex(&head.root)?,
            signed: head.signed.map(head_message).transpose()?,
            cosigned: head.cosigned.map(head_message).transpose()?,
        }))
    }

    async fn inclusion(
        &self,
        request: Request<InclusionRequest>,
    ) -> Result<Response<InclusionReply>, Status> {
        let (caller, _, InclusionRequest { leaf, size, freshness }) = request.into_parts();
        let question = Question::get(&["v1", "audit", "proof", "inclusion"])
            .with_number("leaf", Some(leaf))
            .with_number("size", size)
            .with_freshness(freshness);
        let answer = self.0.ask(question, &caller).await?;
        let proof: api::InclusionProof = answer.read()?;
        Ok(answer.reply(InclusionReply {
            size: proof.size,
            root: from_hex(&proof.root)?,
            leaf_hash: from_base64(&proof.leaf_hash)?,
            proof: hashes(&proof.proof)?,
        }))
    }

    async fn consistency(
        &self,
        request: Request<ConsistencyRequest>,
    ) -> Result<Response<ConsistencyReply>, Status> {
        let (caller, _, ConsistencyRequest { from, to, freshness }) = request.into_parts();
        let question = Question::get(&["v1", "audit", "proof", "consistency"])
            .with_number("from", Some(from))
            .with_number("to", to)
            .with_freshness(freshness);
        let answer = self.0.ask(question, &caller).await?;
        let proof: api::ConsistencyProof = answer.read()?;
        let (root, hashes) = (from_hex(&proof.root)?, hashes(&proof.proof)?);
        Ok(answer.reply(ConsistencyReply { to: proof.to, root, proof: hashes }))
    }
}

fn hashes(proof: &[String]) -> Result<Vec<Bytes>, Status> {
    proof.iter().map(|hash| from_base64(hash)).collect()
}

fn head_message(head: api::SignedHead) -> Result<SignedHead, Status> {
    Ok(SignedHead { size: head.size, at: Some(time(&head.at)?), note: head.note })
}

/// Converts a leaf of a page or of a stream.
pub(crate) fn entry_message(entry: api::AuditEntry) -> Result<AuditEntry, Status> {
    Ok(AuditEntry {
        sequence: entry.sequence,
        kind: entry.event_type,
        at: Some(time(&entry.created_at)?),
        index: entry.index,
        namespace: entry.namespace,
        actor: entry.actor.unwrap_or_default(),
        actor_id: entry.actor_id.unwrap_or_default(),
        intent_id: entry.intent_id.unwrap_or_default(),
        reason: entry.reason.unwrap_or_default(),
        metadata: entry.metadata.get().to_owned(),
        leaf: from_base64(&entry.leaf)?,
        resource: entry.resource.unwrap_or_default(),
        agent_id: entry.agent_id.unwrap_or_default(),
        agent: entry.agent.unwrap_or_default(),
        submitted_at: entry.submitted_at.as_deref().map(time).transpose()?,
        revision: entry.revision.unwrap_or_default(),
        preview_number: entry.preview_number,
        record_count: entry.record_count,
        previous: entry.previous.map(|previous| previous.get().to_owned()).unwrap_or_default(),
        approver_ids: entry.approver_ids,
        names: entry.names.into_iter().collect(),
        submitted_with: entry.submitted_with.unwrap_or_default(),
        submitted_from: entry.submitted_from.unwrap_or_default(),
        node_id: entry.node_id,
    })
}

//! Converts Raft's messages to and from their wire form, and validates what arrives.
//!
//! Invariant: an invalid message becomes an error, never a guess.

use openraft::impls::leader_id_adv::LeaderId;
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, TransferLeaderError, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use proto::peer;
use tonic::Status;

use crate::raft::codec;
use crate::raft::types::{Entry, LogId, TypeConfig, Vote};

fn missing(what: &str) -> Status {
    Status::invalid_argument(format!("the message has no {what}"))
}

pub(crate) fn log_id(id: &LogId) -> peer::LogId {
    let LeaderId { term, node_id: node } = id.leader_id;
    peer::LogId { term, node, index: id.index }
}

pub(crate) fn log_id_of(id: peer::LogId) -> LogId {
    LogId { leader_id: LeaderId { term: id.term, node_id: id.node }, index: id.index }
}

pub(crate) fn vote(vote: &Vote) -> peer::Vote {
    let LeaderId { term, node_id: node } = vote.leader_id;
    peer::Vote { term, node, committed: vote.committed }
}

pub(crate) fn vote_of(vote: Option<peer::Vote>) -> Result<Vote, Status> {
    let peer::Vote { term, node, committed } = vote.ok_or_else(|| missing("vote"))?;
    Ok(Vote { leader_id: LeaderId { term, node_id: node }, committed })
}

pub(crate) fn append_request(request: &AppendEntriesRequest<TypeConfig>) -> peer::AppendRequest {
    let entry = |entry: &Entry| {
        let (header, batch) = codec::entry_parts(entry);
        peer::Entry { index: entry.log_id.index, header: header.into(), batch }
    };
    peer::AppendRequest {
        vote: Some(vote(&request.vote)),
        previous: request.prev_log_id.as_ref().map(log_id),
        entries: request.entries.iter().map(entry).collect(),
        committed: request.leader_commit.as_ref().map(log_id),
    }
}

/// Refuses entries with a gap, and the commit of a later leader than the sender. Either would
/// corrupt this node.
pub(crate) fn append_request_of(
    request: peer::AppendRequest,
) -> Result<AppendEntriesRequest<TypeConfig>, Status> {
    let entry = |peer::Entry { index, header, batch }| {
        codec::decode_parts(index, &header, batch)
            .map_err(|error| Status::invalid_argument(format!("entry {index}: {error}")))
    };
    let first = request.previous.map_or(0, |previous| previous.index.saturating_add(1));
    if request.entries.first().is_some_and(|entry| entry.index != first) {
        return Err(Status::invalid_argument(format!("the entries do not begin at {first}")));
    }
    let (vote, leader_commit) = (vote_of(request.vote)?, request.committed.map(log_id_of));
    if leader_commit.is_some_and(|commit| commit.leader_id > vote.leader_id) {
        return Err(Status::invalid_argument("the commit is that of a later leader"));
    }
    Ok(AppendEntriesRequest {
        vote,
        prev_log_id: request.previous.map(log_id_of),
        entries: request.entries.into_iter().map(entry).collect::<Result<_, _>>()?,
        leader_commit,
    })
}

pub(crate) fn append_reply(result: &AppendResult<TypeConfig>) -> peer::AppendReply {
    use peer::append_reply::Result as Wire;
    let result = match result {
        Ok(matching) => Wire::Matching(peer::Matching { log_id: matching.as_ref().map(log_id) }),
        Err(AppendError::Conflict { log_id: at, .. }) => Wire::Conflict(log_id(at)),
        Err(AppendError::HigherVote(higher)) => Wire::HigherVote(vote(higher)),
    };
    peer::AppendReply { result: Some(result) }
}

pub(crate) fn append_reply_of(
    reply: peer::AppendReply,
) -> Result<AppendResult<TypeConfig>, Status> {
    use peer::append_reply::Result as Wire;
    match reply.result.ok_or_else(|| missing("result"))? {
        Wire::Matching(peer::Matching { log_id }) => Ok(Ok(log_id.map(log_id_of))),
        Wire::Conflict(at) => Ok(Err(AppendError::Conflict { log_id: log_id_of(at), hint: None })),
        Wire::HigherVote(higher) => Ok(Err(AppendError::HigherVote(vote_of(Some(higher))?))),
    }
}

pub(crate) fn vote_request(request: &VoteRequest<TypeConfig>) -> peer::VoteRequest {
    peer::VoteRequest {
        vote: Some(vote(&request.vote)),
        last: request.last_log_id.as_ref().map(log_id),
        leadership_transfer_from: request.leadership_transfer_from.as_ref().map(vote),
    }
}

pub(crate) fn vote_request_of(
    request: peer::VoteRequest,
) -> Result<VoteRequest<TypeConfig>, Status> {
    let mut asked =
        VoteRequest::<TypeConfig>::new(vote_of(request.vote)?, request.last.map(log_id_of));
    asked.leadership_transfer_from =
        request.leadership_transfer_from.map(|from| vote_of(Some(from))).transpose()?;
    Ok(asked)
}

pub(crate) fn vote_reply(reply: &VoteResponse<TypeConfig>) -> peer::VoteReply {
    peer::VoteReply {
        vote: Some(vote(&reply.vote)),
        granted: reply.vote_granted,
        last: reply.last_log_id.as_ref().map(log_id),
    }
}

pub(crate) fn vote_reply_of(reply: peer::VoteReply) -> Result<VoteResponse<TypeConfig>, Status> {
    let vote = vote_of(reply.vote)?;
    Ok(VoteResponse::new(vote, reply.last.map(log_id_of), reply.granted))
}

pub(crate) fn transfer_request(
    request: &TransferLeaderRequest<TypeConfig>,
) -> peer::TransferRequest {
    peer::TransferRequest {
        from: Some(vote(request.from_leader())),
        to: *request.to_node_id(),
        last: request.last_log_id().map(log_id),
    }
}

pub(crate) fn transfer_request_of(
    request: peer::TransferRequest,
) -> Result<TransferLeaderRequest<TypeConfig>, Status> {
    let from = vote_of(request.from)?;
    Ok(TransferLeaderRequest::new(from, request.to, request.last.map(log_id_of)))
}

pub(crate) fn transfer_reply(reply: &TransferLeaderResponse<TypeConfig>) -> peer::TransferReply {
    use peer::transfer_reply::Refused;
    let refused = match reply {
        Ok(()) => None,
        Err(TransferLeaderError::VoteChanged { actual, .. }) => {
            Some(Refused::OtherVote(vote(actual)))
        }
        Err(TransferLeaderError::LogNotFlushed { actual, .. }) => {
            let log_id = actual.as_ref().map(log_id);
            Some(Refused::Behind(peer::Matching { log_id }))
        }
    };
    peer::TransferReply { refused }
}

pub(crate) fn transfer_reply_of(
    reply: peer::TransferReply,
    asked: &TransferLeaderRequest<TypeConfig>,
) -> Result<TransferLeaderResponse<TypeConfig>, Status> {
    use peer::transfer_reply::Refused;
    Ok(match reply.refused {
        None => Ok(()),
        Some(Refused::OtherVote(actual)) => {
            let (expected, actual) = (*asked.from_leader(), vote_of(Some(actual))?);
            Err(TransferLeaderError::VoteChanged { expected, actual })
        }
        Some(Refused::Behind(peer::Matching { log_id })) => {
            let (expected, actual) = (asked.last_log_id().copied(), log_id.map(log_id_of));
            Err(TransferLeaderError::LogNotFlushed { expected, actual })
        }
    })
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use openraft::entry::RaftEntry as _;

    use super::*;
    use crate::raft::types::{BatchBytes, Payload};

    fn id(index: u64) -> LogId {
        LogId { leader_id: LeaderId { term: 7, node_id: 3 }, index }
    }

    fn a_vote() -> Vote {
        Vote { leader_id: LeaderId { term: 8, node_id: 2 }, committed: true }
    }

    #[test]
    fn what_travels_arrives() {
        for (previous, batches, last) in [(None, 0, 0), (Some(id(4)), 3, 8)] {
            let entries = (0..batches).map(|at| {
                let batch = BatchBytes(Bytes::from(vec![7; at]));
                Entry::new(id(5 + at as u64), Payload::Normal(batch))
            });
            let request = AppendEntriesRequest::<TypeConfig> {
                vote: a_vote(),
                prev_log_id: previous,
                entries: entries.chain([Entry::new(id(last), Payload::Blank)]).collect(),
                leader_commit: previous,
            };
            let arrived = append_request_of(append_request(&request)).expect("whole");
            assert_eq!(format!("{arrived:?}"), format!("{request:?}"));
        }
        for result in [
            Ok(None),
            Ok(Some(id(9))),
            Err(AppendError::Conflict { log_id: id(2), hint: None }),
            Err(AppendError::HigherVote(a_vote())),
        ] {
            assert_eq!(append_reply_of(append_reply(&result)).expect("whole"), result);
        }
        let mut request = VoteRequest::<TypeConfig>::new(a_vote(), Some(id(3)));
        request.leadership_transfer_from = Some(a_vote());
        assert_eq!(vote_request_of(vote_request(&request)).expect("whole"), request);
        let reply = VoteResponse::<TypeConfig>::new(a_vote(), Some(id(3)), true);
        assert_eq!(vote_reply_of(vote_reply(&reply)).expect("whole"), reply);
        let transfer = TransferLeaderRequest::<TypeConfig>::new(a_vote(), 3, Some(id(3)));
        assert_eq!(transfer_request_of(transfer_request(&transfer)).expect("whole"), transfer);
    }

    #[test]
    fn a_gap_and_the_commit_of_a_later_leader_are_refused() {
        for (first, commit_term, is_valid) in [(5, 8, true), (6, 8, false), (5, 9, false)] {
            let leader_id = LeaderId { term: commit_term, node_id: 2 };
            let request = AppendEntriesRequest::<TypeConfig> {
                vote: a_vote(),
                prev_log_id: Some(id(4)),
                entries: vec![Entry::new(id(first), Payload::Blank)],
                leader_commit: Some(LogId { leader_id, index: 9 }),
            };
            let arrived = append_request_of(append_request(&request));
            assert_eq!(arrived.is_ok(), is_valid, "entry {first}, commit of term {commit_term}");
        }
    }

    #[test]
    fn what_makes_no_sense_is_refused() {
        assert!(append_request_of(peer::AppendRequest::default()).is_err(), "no vote");
        let entry =
            peer::Entry { index: 0, header: Bytes::from_static(&[9]), ..Default::default() };
        let vote = Some(vote(&a_vote()));
        let request = peer::AppendRequest { vote, entries: vec![entry], ..Default::default() };
        assert!(append_request_of(request).is_err(), "an unknown format");
        assert!(append_reply_of(peer::AppendReply::default()).is_err());
        assert!(vote_request_of(peer::VoteRequest::default()).is_err());
        assert!(transfer_request_of(peer::TransferRequest::default()).is_err());
    }
}

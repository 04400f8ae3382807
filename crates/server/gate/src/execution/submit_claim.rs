//! Claims that come with a submit.
//!
//! The answer to a submit is replayed to everyone who sends its `Idempotency-Key`, so the order is
//! not part of that answer. Invariant: an order is returned only for the nonce that claimed it.

use failpoints::Bug;
use ledger::forms::execution::{OrderRow, SubmitClaim};
use ledger::forms::intents::{Content, Head};
use ledger::query;
use types::{Digest, ExecutionId, IntentId, NamespaceId, Phase};

use crate::errors::GateError;
use crate::handle::Gate;

/// An order that a submit has claimed, with its intent.
#[derive(Debug)]
pub struct SubmitOrder {
    /// The order as it is now.
    pub order: OrderRow,
    /// The intent's head.
    pub head: Head,
    /// Its proposal and decision.
    pub content: Content,
    /// Its payload.
    pub payload: Option<Vec<u8>>,
}

impl Gate {
    /// The claim for a submit; `None` while the cluster may be replaced. The caller then asks for
    /// the order.
    #[must_use]
    pub fn new_submit_claim(
        &self,
        nonce: Digest,
        lease_ms: Option<u64>,
    ) -> Option<Box<SubmitClaim>> {
        if self.may_be_replaced() {
            return None;
        }
        let execution = ExecutionId(self.ids.next());
        let (token_hash, token_sealed) = self.new_token(execution);
        let claim =
            SubmitClaim { execution, token_hash, token_sealed, lease_ms, nonce, target_key: None };
        Some(Box::new(claim))
    }

    /// The order that a submit with this nonce has claimed, as long as it can be reported. A reply
    /// arrives after its entry is applied here, so this sees the claim.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn order_of_submit(
        &self,
        (namespace, intent): (NamespaceId, IntentId),
        nonce: Digest,
    ) -> Result<Option<SubmitOrder>, GateError> {
        let is_open = |head: &Head| matches!(head.phase, Phase::Claimed | Phase::InDoubt);
        // An order has an account once its holder has reported a doubt.
        let is_own = |order: &OrderRow| {
            order.account.is_none()
                && (order.nonce == Some(nonce) || Bug::ClaimIgnoresNonce.is_planted())
        };
        let (found, _) = self.look(|state, _| {
            let Some(head) = query::head(state, namespace, intent)?.filter(is_open) else {
                return Ok(None);
            };
            let order = head.execution.map(|id| query::order(state, namespace, id)).transpose()?;
            let Some(order) = order.flatten().filter(is_own) else { return Ok(None) };
            let (content, payload) =
                query::content_and_payload(state, namespace, intent, head.revision)?;
            Ok(Some(SubmitOrder { order, head, content, payload }))
        })?;
        Ok(found)
    }

    /// Whether this node knows the hash as that of an order which a submit has claimed. A token
    /// never changes, so its report then needs no round trip to the leader before it is proposed.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn is_token_of_submit(&self, id: ExecutionId, hash: Digest) -> Result<bool, GateError> {
        let (found, _) = self.look(|state, _| Ok(query::find_order(state, id)?))?;
        Ok(found.is_some_and(|(_, order)| order.nonce.is_some() && order.token_hash == hash))
    }
}

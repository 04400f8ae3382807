//! The headers with which a submit claims its intent, and the order in its answer.
//!
//! They are headers so that they are no part of the request that an `Idempotency-Key` is bound to.

use std::ops::RangeInclusive;

use gate::SubmitOrder;
use http::{HeaderMap, HeaderName};
use ledger::forms::Reply;
use ledger::forms::execution::SubmitClaim;
use types::{Digest, NamespaceId};

use crate::approvals::evidence::{EvidenceKey, evidence};
use crate::executions::target_key::read_target_key;
use crate::executions::work::{LEASE_EXPECTED, Work, order_view};
use crate::request::call::only_one;
use crate::request::spans::lease_ms;
use crate::response::problem::Problem;
use crate::state::App;

const CLAIM: HeaderName = HeaderName::from_static("gate-claim");
const LEASE: HeaderName = HeaderName::from_static("gate-lease");
/// The lower bound refuses a constant such as `true`, under which two callers would get one order.
const NONCE_CHARS: RangeInclusive<usize> = 16..=255;

/// `Gate-Claim`, `Gate-Lease` and `Gate-Target-Key`.
pub(crate) struct ClaimHeaders {
    nonce: Option<Digest>,
    lease_ms: Option<u64>,
    target_key: Option<String>,
}

impl ClaimHeaders {
    pub(crate) fn new(headers: &HeaderMap) -> Result<Self, Problem> {
        let lease = only_one(headers, &LEASE)?;
        let Some(nonce) = only_one(headers, &CLAIM)? else {
            return match lease {
                Some(_) => Err(Problem::field("Gate-Lease", "needs the header `Gate-Claim`")),
                None => Ok(Self { nonce: None, lease_ms: None, target_key: None }),
            };
        };
        let nonce = nonce.as_bytes();
        if !NONCE_CHARS.contains(&nonce.len()) || !nonce.iter().all(u8::is_ascii_graphic) {
            let message = "expected a random value of 16 to 255 visible characters, such as a UUID";
            return Err(Problem::field("Gate-Claim", message));
        }
        let lease_ms = lease.map(|lease| {
            let span = lease.to_str().ok().and_then(lease_ms);
            span.ok_or_else(|| Problem::field("Gate-Lease", LEASE_EXPECTED))
        });
        let target_key = read_target_key(headers)?;
        Ok(Self { nonce: Some(Digest::of(nonce)), lease_ms: lease_ms.transpose()?, target_key })
    }

    /// Whether the caller has offered to make the write itself.
    pub(crate) fn asks_for_claim(&self) -> bool {
        self.nonce.is_some()
    }

    /// The claim for the command, if one was asked for and the cluster can make it.
    pub(crate) fn claim(&self, app: &App) -> Option<Box<SubmitClaim>> {
        let mut claim = app.gate.new_submit_claim(self.nonce?, self.lease_ms)?;
        claim.target_key.clone_from(&self.target_key);
        Some(claim)
    }

    /// The order for the answer of a submit, if this caller has claimed the intent.
    pub(crate) fn work(
        &self,
        app: &App,
        namespace: NamespaceId,
        reply: &Reply,
    ) -> Result<Option<Box<Work>>, Problem> {
        let found = match (self.nonce, reply) {
            (Some(nonce), Reply::Submitted(head, _)) => {
                app.gate.order_of_submit((namespace, head.id), nonce)?
            }
            (Some(nonce), Reply::Joined(open)) => {
                app.gate.order_of_submit((namespace, open.id), nonce)?
            }
            _ => None,
        };
        let Some(SubmitOrder { order, head, content, payload }) = found else { return Ok(None) };
        let evidence = evidence(&EvidenceKey::of(&app.gate), &head, &content, Some(&order));
        let token = app.gate.token_of(&order);
        let view = order_view(&order, &content, token.as_deref(), evidence);
        Ok(Some(Box::new(Work { view, revision: head.revision, content, payload })))
    }
}

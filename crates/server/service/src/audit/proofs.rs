//! Verification of the audit tree by third parties: keys of nodes, signed head, proofs, receipts.
//!
//! Promise: a proof refers to a signed head. Requests for newer leaves wait until the leader has
//! signed them.

use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use cluster_log::ReadPoint;
use gate::ErrorCode;
use ledger::forms::access::Disclosed;
use ledger::forms::audit::{CheckpointRow, ProofError, ProvenLeaf, Receipt, origin};
use ledger::forms::cluster::ClusterRow;
use ledger::query::{self, Read};
use serde::Serialize;
use tokio::time::{Instant, sleep, timeout_at};
use types::limits::{
    CHECKPOINT_WAIT_MS_MAX, COSIGNED_WAIT_MS_MAX, PAGE_BYTES_MAX, RECEIPT_LEAVES_MAX, WITNESSES_MAX,
};
use types::{Digest, IntentId, NamespaceId, Role};

use crate::access::permission::Permission;
use crate::access::reader::Reader;
use crate::audit::disclosure::disclosure;
use crate::intents::read::intent_id;
use crate::operation::{Operation, READ, get};
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::times::iso;

/// Poll interval; the state changes more often, but heads are signed at most ten times a second.
const LOOK_EVERY: Duration = Duration::from_millis(50);
pub(crate) const NONE_SIGNED: &str = "no head of the tree is signed yet; retry in a moment";

const DISCLOSE: Permission =
    Permission::role(Role::may_read_all, "a disclosure needs role reviewer, auditor or admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getReceipt", "/v1/intents/{id}/receipt", Permission::READ_INTENT, receipt)
            .summary("Get an intent's audit entries and proofs")
            .query(&["witnesses", "disclose", "consistency", "min_index"])
            .section("Intents"),
        get("listAuditKeys", "/v1/audit/keys", Permission::ANY_KEY, keys)
            .summary("List the nodes' signing keys")
            .query(READ),
        get("getInclusionProof", "/v1/audit/proof/inclusion", Permission::ANY_KEY, inclusion)
            .summary("Prove that an entry is in the audit log")
            .query(&["leaf", "size", "consistency", "min_index"]),
        get("getConsistencyProof", "/v1/audit/proof/consistency", Permission::ANY_KEY, consistency)
            .summary("Prove that the audit log extends an earlier version")
            .query(&["from", "to", "consistency", "min_index"]),
    ]
}

async fn keys(call: Authed) -> Answered<api::AuditKeys> {
    // There are none before the first signature.
    let (body, point) = once_signed(&call, |state, _| {
        let rows = query::audit_keys(state)?;
        let cluster = cluster(state)?;
        let keys = rows.iter().map(|row| api::AuditKey {
            key: row.verifier(&cluster).to_string(),
            node_id: row.node.0,
            since_leaf: row.since,
            until_leaf: row.until,
            at: iso(row.at),
        });

        let body =
            api::AuditKeys { origin: origin(&cluster), keys: keys.collect(), count: rows.len() };
        Ok((!rows.is_empty()).then_some(body))
    })
    .await?;
    Ok(Answer::ok(&body).at(point))
}

/// Proves that a leaf is in a tree.
async fn inclusion(call: Authed) -> Answered<api::InclusionProof> {
    let leaf = call.query_number("leaf")?;
    let leaf = leaf.ok_or_else(|| Problem::field("leaf", "required: the leaf's sequence"))?;
    let size = call.query_number("size")?;
    call.answer(|state, _, _| {
        let (head, size) = signed(state, size, "size")?;
        proof(state, leaf, size, root(state, size, &head)?)
    })
    .await
}

fn proof(
    state: &dyn Read,
    leaf: u64,
    size: u64,
    root: Digest,
) -> Result<api::InclusionProof, Problem> {
    let proven = proven(state, leaf, size)?;
    Ok(api::InclusionProof {
        leaf,
        size,
        root: root.to_string(),
        leaf_hash: BASE64_STANDARD.encode(ledger::forms::audit::leaf_hash(&proven.bytes)),
        proof: base64(&proven.proof),
        checkpoint: None,
    })
}

/// The inclusion proof of a leaf for the first signed head that covers it, with that head; `None`
/// if no node signs in time, although the leaf is committed.
pub(crate) async fn proof_of(call: &Authed, leaf: u64) -> Option<api::InclusionProof> {
    let found = once_signed(call, |state, _| {
        let covers = leaf.saturating_add(1);
        let Some(signed) = query::head_with(state, covers, 0)? else { return Ok(None) };
        let mut proof = proof(state, leaf, signed.head.size, signed.head.root)?;
        proof.checkpoint = Some(signed.note(&cluster(state)?).to_string());
        Ok(Some(proof))
    });
    found.await.ok().map(|(proof, _)| proof)
}

/// Proves that a tree extends an earlier one.
async fn consistency(call: Authed) -> Answered<api::ConsistencyProof> {
    let from = call.query_number("from")?;
    let from = from.ok_or_else(|| Problem::field("from", "required: the earlier size"))?;
    let to = call.query_number("to")?;
    call.answer(|state, _, _| {
        let (head, to) = signed(state, to, "to")?;
        signed(state, Some(from), "from")?;
        let proof = query::consistency_proof(state, from, to).map_err(|error| match error {
            ProofError::Nodes(fault) => fault.into(),
            other => Problem::field("from", other.to_string()),
        })?;
        Ok(api::ConsistencyProof {
            from,
            to,
            root: root(state, to, &head)?.to_string(),
            proof: base64(&proof),
        })
    })
    .await
}

/// Every leaf of an intent with its proof.
async fn receipt(call: Authed) -> Answered<api::Receipt> {
    let id = intent_id(&call, "Proposal not found")?;
    let (namespace, witnesses) = (call.namespace(), witnesses(&call)?);
    let discloses = call.query_flag("disclose")?;
    let answer = once_cosigned(&call, witnesses, move |state, reader| {
        reader.intent(state, id)?;
        if discloses {
            reader.require(&DISCLOSE)?;
        }
        let receipt = receipt_of(state, namespace, id, witnesses, discloses)?;
        Ok(receipt.map(|receipt| api::Receipt { intent_id: id.to_string(), receipt }))
    })
    .await?;
    call.record(discloses.then_some(Disclosed::Receipt(id))).await?;
    Ok(answer)
}

/// How many cosignatures the caller requires.
pub(crate) fn witnesses(call: &Authed) -> Result<usize, Problem> {
    let asked = call.query_number("witnesses")?.unwrap_or(0);
    let asked = usize::try_from(asked).ok().filter(|asked| *asked <= WITNESSES_MAX);
    asked.ok_or_else(|| {
        Problem::field("witnesses", format!("a cluster has at most {WITNESSES_MAX} of them"))
    })
}

/// Repeats a read after each change until it has a result, for as long as a signature may take.
pub(crate) async fn once_signed<T>(
    call: &Authed,
    read: impl Fn(&dyn Read, &Reader) -> Result<Option<T>, Problem>,
) -> Result<(T, ReadPoint), Problem> {
    repeat_until_signed(call, 0, || call.read(|state, reader, _| read(state, reader))).await
}

/// Repeats a long read for as long as cosignatures may take, and answers with its result.
pub(crate) async fn once_cosigned<R, T: Serialize + 'static>(
    call: &Authed,
    witnesses: usize,
    read: R,
) -> Answered<T>
where
    R: Fn(&dyn Read, &Reader) -> Result<Option<T>, Problem> + Clone + Send + 'static,
{
    let freshness = call.freshness()?;
    let attempt = move || {
        let read = read.clone();
        call.read_aside(freshness, move |state, reader, _| {
            Ok(read(state, reader)?.map(|body| Answer::ok(&body)))
        })
    };
    let (answer, point) = repeat_until_signed(call, witnesses, attempt).await?;
    Ok(answer.at(point))
}

async fn repeat_until_signed<T, F>(
    call: &Authed,
    witnesses: usize,
    attempt: impl Fn() -> F,
) -> Result<(T, ReadPoint), Problem>
where
    F: Future<Output = Result<(Option<T>, ReadPoint), Problem>>,
{
    let wait_ms = if witnesses == 0 { CHECKPOINT_WAIT_MS_MAX } else { COSIGNED_WAIT_MS_MAX };
    let ends = Instant::now() + Duration::from_millis(wait_ms);
    let mut progress = call.app.gate.log().progress();
    loop {
        progress.mark_unchanged();
        let (found, point) = attempt().await?;
        if let Some(found) = found {
            return Ok((found, point));
        }
        if !matches!(timeout_at(ends, progress.changed()).await, Ok(Ok(()))) {
            let message = match witnesses {
                0 => "the newest leaves are not signed yet; retry in a moment".into(),
                _ => format!(
                    "the newest leaves are not cosigned by {witnesses} witness(es) yet; retry in a \
                     moment, or check /v1/audit/checkpoint for missing ones"
                ),
            };
            return Err(Problem::new(ErrorCode::NotSignedYet, message).at(point));
        }
        sleep(LOOK_EVERY).await;
    }
}

/// The receipt of an intent, once all of its leaves are below a signed head.
fn receipt_of(
    state: &dyn Read,
    namespace: NamespaceId,
    id: IntentId,
    witnesses: usize,
    discloses: bool,
) -> Result<Option<String>, Problem> {
    let page = query::trail(state, namespace, id, None, RECEIPT_LEAVES_MAX)?;
    if page.next.is_some() {
        let message = format!(
            "a receipt has at most {RECEIPT_LEAVES_MAX} leaves and {PAGE_BYTES_MAX} bytes of them, \
             and it has more"
        );
        return Err(Problem::field("id", message));
    }
    let covers = page.entries.last().map_or(0, |(leaf, _)| leaf.sequence.saturating_add(1));
    let Some(signed) = query::head_with(state, covers, witnesses)? else { return Ok(None) };
    let size = signed.head.size;
    let leaves = page.entries.iter().map(|(leaf, _)| proven(state, leaf.sequence, size));
    let leaves = leaves.collect::<Result<_, _>>()?;
    let receipt = Receipt { leaves, note: signed.note(&cluster(state)?) };
    let opened = if discloses { disclosure(state, id, &page.entries)? } else { String::new() };
    Ok(Some(format!("{opened}{receipt}")))
}

/// A leaf with its proof.
fn proven(state: &dyn Read, leaf: u64, size: u64) -> Result<ProvenLeaf, Problem> {
    query::proven_leaf(state, leaf, size).map_err(|error| match error {
        ProofError::Nodes(fault) => fault.into(),
        other => Problem::field("leaf", other.to_string()),
    })
}

/// The newest signed head, and the requested size, which defaults to that of the head.
pub(crate) fn signed(
    state: &dyn Read,
    size: Option<u64>,
    field: &'static str,
) -> Result<(CheckpointRow, u64), Problem> {
    let none = || Problem::new(ErrorCode::NotSignedYet, NONE_SIGNED);
    let head = query::checkpoint(state)?.ok_or_else(none)?;
    match size {
        Some(size) if size > head.size => {
            Err(Problem::field(field, format!("{} leaves are signed so far", head.size)))
        }
        size => {
            let size = size.unwrap_or(head.size);
            Ok((head, size))
        }
    }
}

fn root(state: &dyn Read, size: u64, head: &CheckpointRow) -> Result<Digest, Problem> {
    if size == head.size { Ok(head.root) } else { Ok(query::root_at(state, size)?) }
}

pub(crate) fn cluster(state: &dyn Read) -> Result<ClusterRow, Problem> {
    query::cluster(state)?.ok_or_else(Problem::internal)
}

fn base64(hashes: &[[u8; 32]]) -> Vec<String> {
    hashes.iter().map(|hash| BASE64_STANDARD.encode(hash)).collect()
}

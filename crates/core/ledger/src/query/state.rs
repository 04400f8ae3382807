//! The present state of the ledger: the rows of the cluster, of principals, intents and policies.

use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::ControlFlow;

use tlog::Edge;
use types::codec::{CodecError, decode};
use types::limits::TICK_PAUSE_MS;
use types::{AgentId, Digest, ExecutionId, Feature, IntentId, KeyId, LogTime, NamespaceId, Phase};

use crate::forms::access::{AgentRow, KeyRow};
use crate::forms::cluster::{ClusterRow, NamespaceRow};
use crate::forms::execution::OrderRow;
use crate::forms::intents::{ApprovalWaits, Content, ContentRow, Head, PayloadRow};
use crate::forms::outward::SettingsHead;
use crate::forms::rules::{PolicyHead, PolicySourceRow};
use crate::forms::table::{self, Meta, Table, inline, phase_byte};
use crate::forms::{Fault, Reply, missing};
use crate::query::decoded;
use crate::query::read::{Direction, Read};

pub(crate) fn row<T>(
    ledger: &(impl Read + ?Sized),
    key: &[u8],
    read: impl Fn(&[u8]) -> Result<T, CodecError>,
) -> Result<Option<T>, Fault> {
    match ledger.get_borrowed(key)? {
        Some(bytes) => Ok(Some(read(&bytes)?)),
        None => Ok(None),
    }
}

/// The cluster's own row, once it is initialised.
pub fn cluster(ledger: &(impl Read + ?Sized)) -> Result<Option<ClusterRow>, Fault> {
    row(ledger, &inline::meta(Meta::Cluster), |bytes| decode(bytes, "cluster"))
}

/// The log time of the last applied entry.
pub fn log_time(ledger: &(impl Read + ?Sized)) -> Result<LogTime, Fault> {
    let time = row(ledger, &inline::meta(Meta::LogTime), |bytes| decode(bytes, "log time"))?;
    Ok(time.unwrap_or_default())
}

/// Feature level in force.
pub fn feature_level(ledger: &(impl Read + ?Sized)) -> Result<u32, Fault> {
    let level = decoded::row(ledger, &inline::meta(Meta::FeatureLevel), "feature level")?;
    Ok(level.map_or(types::levels::FIRST_FEATURE_LEVEL, |level| *level))
}

/// Whether the feature level in force has a feature.
pub fn has_feature(ledger: &(impl Read + ?Sized), feature: Feature) -> Result<bool, Fault> {
    Ok(feature.is_on_at(feature_level(ledger)?))
}

/// Size and root of the audit tree.
pub fn tree(ledger: &(impl Read + ?Sized)) -> Result<(u64, Digest), Fault> {
    let edge = edge(ledger)?;
    Ok((edge.size(), Digest(edge.root())))
}

/// Size of the audit tree, for callers that need no root: that one is hashed each time.
pub fn tree_size(ledger: &(impl Read + ?Sized)) -> Result<u64, Fault> {
    Ok(edge(ledger)?.size())
}

fn edge(ledger: &(impl Read + ?Sized)) -> Result<Edge, Fault> {
    match ledger.get(&inline::meta(Meta::TreeEdge))? {
        Some(bytes) => Edge::decode(&bytes).map_err(|e| Fault(alloc::format!("tree edge: {e}"))),
        None => Ok(Edge::new()),
    }
}

/// A namespace by name.
pub fn namespace_by_name(
    ledger: &(impl Read + ?Sized),
    name: &str,
) -> Result<Option<NamespaceId>, Fault> {
    row(ledger, &table::namespace_name(name), |bytes| decode(bytes, "namespace name"))
}

/// Every namespace, by number.
pub fn namespaces(ledger: &(impl Read + ?Sized)) -> Result<Vec<NamespaceRow>, Fault> {
    let prefix = table::prefix(NamespaceId::CLUSTER, Table::Namespaces);
    let mut rows: Vec<NamespaceRow> = collect(ledger, &prefix, |bytes| decode(bytes, "namespace"))?;
    rows.retain(|row| row.removal.is_none());
    Ok(rows)
}

/// A namespace by its number.
pub fn namespace(
    ledger: &(impl Read + ?Sized),
    id: NamespaceId,
) -> Result<Option<NamespaceRow>, Fault> {
    Ok(stored_namespace(ledger, id)?.filter(|row| row.removal.is_none()))
}

/// The same, also while its rows are being deleted.
pub(crate) fn stored_namespace(
    ledger: &(impl Read + ?Sized),
    id: NamespaceId,
) -> Result<Option<NamespaceRow>, Fault> {
    row(ledger, &table::namespace(id), |bytes| decode(bytes, "namespace"))
}

/// The highest number that a namespace ever had.
pub(crate) fn last_namespace(ledger: &(impl Read + ?Sized)) -> Result<u32, Fault> {
    let key = inline::meta(Meta::NamespaceCount);
    Ok(row(ledger, &key, |bytes| decode(bytes, "namespace count"))?.unwrap_or(0))
}

/// Whether a namespace existed, and was removed. Any of its rows may be gone then.
pub(crate) fn is_removed(ledger: &(impl Read + ?Sized), id: NamespaceId) -> Result<bool, Fault> {
    let is_permanent = id == NamespaceId::CLUSTER || id == NamespaceId::DEFAULT;
    Ok(!is_permanent && namespace(ledger, id)?.is_none() && id.0 <= last_namespace(ledger)?)
}

/// A key by the SHA-256 of its text.
pub fn key_by_hash(ledger: &(impl Read + ?Sized), hash: &Digest) -> Result<Option<KeyRow>, Fault> {
    let id: Option<KeyId> = row(ledger, &table::key_hash(hash), |b| decode(b, "key hash"))?;
    id.map_or(Ok(None), |id| key(ledger, id))
}

/// A key, whether it has ended or not.
pub fn key(ledger: &(impl Read + ?Sized), id: KeyId) -> Result<Option<KeyRow>, Fault> {
    row(ledger, &table::key(id), |bytes| decode(bytes, "key"))
}

/// A principal.
pub fn agent(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: AgentId,
) -> Result<Option<AgentRow>, Fault> {
    Ok(shared_agent(ledger, namespace, id)?.map(Rc::unwrap_or_clone))
}

/// The same without a copy.
pub(crate) fn shared_agent(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: AgentId,
) -> Result<Option<Rc<AgentRow>>, Fault> {
    decoded::row(ledger, &inline::agent(namespace, id), "agent")
}

/// Every principal of a namespace, oldest first, from `after` on, at most `limit`.
pub fn agents(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    after: Option<AgentId>,
    limit: usize,
) -> Result<Vec<AgentRow>, Fault> {
    let prefix = table::prefix(namespace, Table::Agents);
    let from = match after {
        Some(id) => table::agent(namespace, AgentId(id.0.saturating_add(1))),
        None => prefix.clone(),
    };
    let mut rows = Vec::new();
    let mut broken = None;
    ledger.scan(&from, &table::end_of(&prefix), Direction::Ascending, &mut |_, value| {
        match decode(value, "agent") {
            Ok(row) => rows.push(row),
            Err(error) => broken = Some(error),
        }
        go_on(broken.is_none() && rows.len() < limit)
    })?;
    broken.map_or(Ok(rows), |error| Err(error.into()))
}

/// The number of active admins of a namespace. State from before they were counted is counted here.
pub(crate) fn active_admins(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<u64, Fault> {
    let key = table::admin_count(namespace);
    if let Some(count) = row(ledger, &key, |bytes| decode(bytes, "admin count"))? {
        return Ok(count);
    }
    let all = agents(ledger, namespace, None, usize::MAX)?;
    Ok(all.iter().filter(|agent| agent.is_active_admin()).count() as u64)
}

/// The head of an intent.
pub fn head(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
) -> Result<Option<Head>, Fault> {
    Ok(decoded_head(ledger, namespace, id)?.map(Rc::unwrap_or_clone))
}

/// The head of an intent that another row names.
pub(crate) fn expect_head(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
) -> Result<Head, Fault> {
    shared_head(ledger, namespace, id).map(Rc::unwrap_or_clone)
}

/// The same without a copy.
pub(crate) fn shared_head(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
) -> Result<Rc<Head>, Fault> {
    decoded_head(ledger, namespace, id)?.ok_or_else(|| missing("an intent"))
}

fn decoded_head(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
) -> Result<Option<Rc<Head>>, Fault> {
    decoded::row(ledger, &inline::intent(namespace, id), "intent")
}

/// The proposal in a revision of an intent, and its judgement.
pub fn content(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
    revision: u32,
) -> Result<Content, Fault> {
    content_row(ledger, namespace, id, revision).map(|row| row.content)
}

/// The resource that an intent writes to. Reading it costs much less than reading the content.
pub fn resource(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<String, Fault> {
    row(ledger, &inline::content(namespace, head.id, head.revision), ContentRow::decode_resource)?
        .ok_or_else(|| missing("an intent's content"))
}

/// Whether the texts of an intent have been erased.
pub fn is_redacted(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<bool, Fault> {
    Ok(content(ledger, namespace, head.id, head.revision)?.redacted.is_some())
}

/// The current content of an intent, decoded only once for all commands of a session.
pub(crate) fn shared_content(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Rc<Content>, Fault> {
    Ok(shared_row(ledger, namespace, head)?.content.clone())
}

/// A [`ContentRow`] without its payload.
pub(crate) struct SharedRow {
    content: Rc<Content>,
    pub(crate) windows: Vec<(Digest, u64)>,
}

pub(crate) fn shared_row(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Rc<SharedRow>, Fault> {
    let key = inline::content(namespace, head.id, head.revision);
    let shared = decoded::derived(ledger, &key, |bytes| {
        let ContentRow { content, windows, .. } = decode(bytes, "content")?;
        Ok(SharedRow { content: Rc::new(content), windows })
    })?;
    shared.ok_or_else(|| missing("an intent's content"))
}

pub(crate) fn content_row(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
    revision: u32,
) -> Result<ContentRow, Fault> {
    row(ledger, &inline::content(namespace, id, revision), |bytes| decode(bytes, "content"))?
        .ok_or_else(|| missing("an intent's content"))
}

/// The proposal in a revision of an intent, and its payload, if there is one and it was not erased.
pub fn content_and_payload(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
    revision: u32,
) -> Result<(Content, Option<Vec<u8>>), Fault> {
    let ContentRow { content, payload, payload_of, .. } =
        content_row(ledger, namespace, id, revision)?;
    if payload.is_some() || content.proposal.payload_digest.is_none() {
        return Ok((content, payload));
    }
    let key = table::payload(namespace, id, payload_of.unwrap_or(revision));
    let found: Option<PayloadRow> = row(ledger, &key, |b| decode(b, "payload"))?;
    Ok((content, found.map(|row| row.bytes)))
}

/// The payload of a revision, if there is one and it was not erased.
pub fn payload(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
    revision: u32,
) -> Result<Option<Vec<u8>>, Fault> {
    content_and_payload(ledger, namespace, id, revision).map(|(_, payload)| payload)
}

/// The first reply to the submit of an intent.
pub fn submitted(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
) -> Result<Reply, Fault> {
    let first = row(ledger, &table::first_answer(namespace, id), |b| decode(b, "first answer"))?;
    let (mut head, mut content): (Head, Content) = match first {
        Some(first) => first,
        None => (expect_head(ledger, namespace, id)?, content(ledger, namespace, id, 1)?),
    };
    head.phase = match content.decision.outcome {
        types::Outcome::Allow => Phase::Allowed,
        types::Outcome::Block => Phase::Blocked,
        types::Outcome::Hold | types::Outcome::Duplicate => Phase::Held,
    };
    content.decision.grounds = None;
    Ok(Reply::Submitted(Box::new(head), Box::new(content)))
}

/// An execution order.
pub fn order(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: ExecutionId,
) -> Result<Option<OrderRow>, Fault> {
    row(ledger, &table::order(namespace, id), |bytes| decode(bytes, "order"))
}

/// An execution order of whatever namespace, for reporters that have only its token.
pub fn find_order(
    ledger: &(impl Read + ?Sized),
    id: ExecutionId,
) -> Result<Option<(NamespaceId, OrderRow)>, Fault> {
    let found: Option<NamespaceId> =
        row(ledger, &table::order_namespace(id), |bytes| decode(bytes, "order namespace"))?;
    let Some(namespace) = found else { return Ok(None) };
    if is_removed(ledger, namespace)? {
        return Ok(None);
    }
    let order = order(ledger, namespace, id)?.ok_or_else(|| missing("an order"))?;
    Ok(Some((namespace, order)))
}

/// The number of intents in each phase.
pub fn phase_counts(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Vec<(Phase, u64)>, Fault> {
    let mut counts = Vec::new();
    for phase in Phase::ALL {
        let key = table::phase_count(namespace, phase_byte(phase));
        let count = row(ledger, &key, |bytes| decode(bytes, "count"))?;
        counts.push((phase, count.unwrap_or(0)));
    }
    Ok(counts)
}

/// How many submits were refused as duplicates, ever.
pub fn duplicate_count(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<u64, Fault> {
    let key = table::duplicate_count(namespace);
    Ok(row(ledger, &key, |bytes| decode(bytes, "count"))?.unwrap_or(0))
}

/// How long people took to allow what was held.
pub fn approval_waits(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<ApprovalWaits, Fault> {
    let key = table::approval_waits(namespace);
    Ok(row(ledger, &key, |bytes| decode(bytes, "approval waits"))?.unwrap_or_default())
}

/// The policies in force, as applied; `None` before the first set.
pub fn policy_head(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Option<PolicyHead>, Fault> {
    row(ledger, &table::policy_head(namespace), |bytes| decode(bytes, "policy head"))
}

/// The documents of a version as written.
pub fn policy_source(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    version: u64,
) -> Result<Option<PolicySourceRow>, Fault> {
    row(ledger, &table::policy_source(namespace, version), |b| decode(b, "policy source"))
}

/// Everything due before this time was processed, and nothing is scheduled before it any more.
pub(crate) fn swept_to(ledger: &(impl Read + ?Sized)) -> Result<LogTime, Fault> {
    let time = row(ledger, &inline::meta(Meta::SweptTo), |bytes| decode(bytes, "swept to"))?;
    Ok(time.unwrap_or_default())
}

/// When the next thing is due.
pub fn next_due(ledger: &(impl Read + ?Sized)) -> Result<Option<LogTime>, Fault> {
    let (from, to) = table::due_range(swept_to(ledger)?, LogTime(u64::MAX));
    let mut next = None;
    ledger.scan(&from, &to, Direction::Ascending, &mut |key, _| {
        next = table::parse_due(key).map(|(at, ..)| at);
        ControlFlow::Break(())
    })?;
    Ok(next)
}

/// When the leader ticks next. Deadlines shortly after a tick wait for others, so that a busy
/// cluster needs few ticks. Work that the last tick has left does not wait.
pub fn next_tick(ledger: &(impl Read + ?Sized)) -> Result<Option<LogTime>, Fault> {
    let last = swept_to(ledger)?;
    let gathered = |at: LogTime| if at <= last { at } else { at.max(last.plus_ms(TICK_PAUSE_MS)) };
    Ok(next_due(ledger)?.map(gathered))
}

/// The versions of destinations, channels and sinks in force.
pub fn settings_head(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<SettingsHead, Fault> {
    let head = decoded::row(ledger, &inline::settings_head(namespace), "settings head")?;
    Ok(head.map_or_else(SettingsHead::default, |head| *head))
}

fn collect<T>(
    ledger: &(impl Read + ?Sized),
    prefix: &[u8],
    read: impl Fn(&[u8]) -> Result<T, CodecError>,
) -> Result<Vec<T>, Fault> {
    let mut rows = Vec::new();
    let mut broken = None;
    ledger.scan(prefix, &table::end_of(prefix), Direction::Ascending, &mut |_, value| {
        match read(value) {
            Ok(row) => rows.push(row),
            Err(error) => broken = Some(error),
        }
        go_on(broken.is_none())
    })?;
    broken.map_or(Ok(rows), |error| Err(error.into()))
}

pub(crate) fn go_on(more: bool) -> ControlFlow<()> {
    if more { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
}

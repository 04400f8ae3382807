//! Reading policies: the active set, one document, and its versions.
//!
//! Any key may list ids, as existing clients expect; the rules need a role that may read all.

use http::HeaderValue;
use http::header::ETAG;
use ledger::forms::rules::{PolicyHead, PolicySourceRow, SourceFile};
use ledger::query::{self, Read};
use types::limits::{PAGE_ROWS_DEFAULT, POLICY_VERSIONS_PAGE_MAX};
use types::{Digest, NamespaceId};

use crate::access::permission::{Permission, may_inspect};
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::times::iso;

const READ_RULES: Permission = Permission::role(
    may_inspect,
    "reading rules needs a key of role reviewer, auditor, operator or admin",
);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listPolicies", "/v1/policies", Permission::ANY_KEY, list)
            .summary("List the ids of the active policies")
            .query(&["version", "consistency", "min_index"]),
        get("getPolicy", "/v1/policies/{id}", READ_RULES, one)
            .summary("Read the YAML source of a policy")
            .query(&["version", "consistency", "min_index"]),
        get("listPolicyVersions", "/v1/policies/{id}/versions", READ_RULES, versions)
            .summary("List versions of a policy")
            .query(&["limit", "before", "consistency", "min_index"]),
    ]
}

async fn list(call: Authed) -> Answered<api::PolicyList> {
    let (namespace, version) = (call.namespace(), call.query_number("version")?);
    let read = call.read(|state, reader, _| {
        let head = match version {
            None => query::policy_head(state, namespace)?,
            Some(_) => {
                reader.require(&READ_RULES)?;
                sources(state, namespace, version)?.map(|row| row.head)
            }
        };
        let Some(head) = head else { return Ok(api::PolicyList::default()) };
        let set = state.compiled(namespace, head.version)?;
        let ids = set.documents.iter().map(|file| file.id.clone()).collect();
        let gates = set.gates.iter().map(|gate| gate.name.clone()).collect();
        Ok(api::PolicyList {
            policies: ids,
            version: head.version,
            digest: Some(head.digest.to_string()),
            applied_at: Some(iso(head.applied_at)),
            applied_by: Some(head.by.to_string()),
            origin: Some(head.origin.clone()),
            gates: Some(gates),
            shadow_gates: set.shadow_gates.iter().map(|gate| gate.name.clone()).collect(),
        })
    });
    let (body, point) = read.await?;
    Ok(Answer::ok(&body).at(point).header(ETAG, etag(body.version)))
}

async fn one(call: Authed) -> Answered<api::Policy> {
    let (namespace, version) = (call.namespace(), call.query_number("version")?);
    let read = call.read(|state, _, _| {
        let row = sources(state, namespace, version)?.ok_or_else(unknown)?;
        let file = document(&row.files, call.path("id")).ok_or_else(unknown)?;
        let body = api::Policy {
            id: call.path("id").into(),
            file: file.name.clone(),
            yaml: String::from_utf8_lossy(&file.bytes).into(),
            version: row.head.version,
            digest: Digest::of(&file.bytes).to_string(),
            applied_at: iso(row.head.applied_at),
        };
        Ok((body, row.head.version))
    });
    let ((body, version), point) = read.await?;
    Ok(Answer::ok(&body).at(point).header(ETAG, etag(version)))
}

/// Versions of the set in which this document changed, newest
/// first. One page searches a bounded number of versions; `next` continues from there.
async fn versions(call: Authed) -> Answered<api::PolicyVersions> {
    let limit = call.limit(PAGE_ROWS_DEFAULT)?.min(POLICY_VERSIONS_PAGE_MAX);
    let before = call.query_number("before")?;
    let namespace = call.namespace();
    let id = call.path("id").to_owned();
    call.answer_aside(move |state, _, _| {
        let head = query::policy_head(state, namespace)?.ok_or_else(unknown)?;
        let newest =
            before.map_or(head.version, |before| head.version.min(before.saturating_sub(1)));
        let page = history(state, namespace, &id, newest, limit)?;
        // An empty first page is a 404; later pages may be empty.
        let is_unknown = before.is_none() && page.count == 0 && page.next.is_none();
        if is_unknown { Err(unknown()) } else { Ok(page) }
    })
    .await
}

fn history(
    state: &dyn Read,
    namespace: NamespaceId,
    id: &str,
    newest: u64,
    limit: usize,
) -> Result<api::PolicyVersions, Problem> {
    let oldest = newest.saturating_sub(limit as u64);
    let mut changes: Vec<_> = Vec::new();
    let mut newer: Option<(PolicyHead, Option<Digest>)> = None;
    // One version more than the page shows, to tell whether its last one changed the document.
    for version in (oldest..=newest).rev() {
        let row = match version {
            0 => None,
            version => query::policy_source(state, namespace, version)?,
        };
        let digest = row
            .as_ref()
            .and_then(|row| document(&row.files, id).map(|file| Digest::of(&file.bytes)));
        if let Some((head, shown)) = newer
            && shown != digest
        {
            changes.push(api::PolicyVersion {
                version: head.version,
                digest: shown.map(|digest| digest.to_string()),
                deleted: shown.is_none(),
                set_digest: head.digest.to_string(),
                applied_at: iso(head.applied_at),
                applied_by: head.by.to_string(),
                origin: head.origin,
            });
        }
        newer = row.map(|row| (row.head, digest));
        if newer.is_none() {
            break;
        }
    }
    let next = (oldest > 0).then_some(oldest + 1);
    Ok(api::PolicyVersions { id: id.into(), count: changes.len(), versions: changes, next })
}

/// The documents of a version, or the active ones.
fn sources(
    state: &dyn Read,
    namespace: NamespaceId,
    version: Option<u64>,
) -> Result<Option<PolicySourceRow>, Problem> {
    let newest = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
    let row = query::policy_source(state, namespace, version.unwrap_or(newest))?;
    if row.is_none() && version.is_some() {
        let message = match newest {
            0 => "no policies have been applied yet".to_owned(),
            _ => format!("the policies have versions 1 to {newest}"),
        };
        return Err(Problem::not_found("Policy not found", message));
    }
    Ok(row)
}

/// A document by its id.
fn document<'f>(files: &'f [SourceFile], id: &str) -> Option<&'f SourceFile> {
    files.iter().find(|file| {
        let stem = file.name.strip_suffix(".yaml").or_else(|| file.name.strip_suffix(".yml"));
        stem == Some(id)
    })
}

/// The version as an entity tag, for `If-Match`.
pub(crate) fn etag(version: u64) -> HeaderValue {
    HeaderValue::from_str(&format!("\"{version}\"")).unwrap_or(HeaderValue::from_static("\"0\""))
}

/// 404.
pub(crate) fn unknown() -> Problem {
    Problem::not_found("Policy not found", "no such policy; GET /v1/policies lists them")
}

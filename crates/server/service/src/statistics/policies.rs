//! The rules of a policy version, and the history of all versions.

use std::collections::{BTreeMap, BTreeSet};

use gate::backtest::recent_traffic;
use ledger::forms::Fault;
use ledger::forms::rules::PolicyHead;
use ledger::query::{self, Read};
use types::limits::{PAGE_BYTES_MAX, PAGE_ROWS_DEFAULT, POLICY_VERSIONS_PAGE_MAX};
use types::{Digest, NamespaceId, Role};

use crate::access::permission::Permission;
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::problem::{Problem, places};
use crate::response::times::iso;
use crate::statistics::catalog::Catalog;

const LIST: Permission = Permission::role(
    Role::may_read_all,
    "this list needs a key of role reviewer, auditor or admin",
);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listPolicyRules", "/v1/policy-rules", LIST, rules)
            .summary("List the rules of a version of the policies")
            .query(&["version", "unmatched", "consistency", "min_index"]),
        get("listPolicyHistory", "/v1/policy-history", LIST, history)
            .summary("List versions of the policies")
            .query(&["limit", "before", "consistency", "min_index"]),
    ]
}

/// What is compared between two versions. Version 0 has nothing.
#[derive(Default)]
struct Outline {
    head: Option<PolicyHead>,
    bytes: usize,
    documents: BTreeMap<String, Digest>,
    /// Scopes of different kinds may have the same name.
    gates: BTreeMap<String, Vec<GateOutline>>,
}

#[derive(PartialEq, Eq)]
struct GateOutline {
    is_shadow: bool,
    resource: Option<String>,
    trigger: Option<String>,
    rules: BTreeSet<String>,
}

async fn rules(call: Authed) -> Answered<api::PolicyRules> {
    let (namespace, wanted) = (call.namespace(), call.query_number("version")?);
    let compares = call.query_flag("unmatched")?;
    call.answer_aside(move |state, reader, _| {
        let active_version = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
        if wanted.is_some_and(|version| !(1..=active_version).contains(&version)) {
            let message = match active_version {
                0 => "no policies have been applied yet".to_owned(),
                newest => format!("the policies have versions 1 to {newest}"),
            };
            return Err(Problem::not_found("Policy not found", message));
        }
        let version = wanted.unwrap_or(active_version);
        let Catalog { documents, gates, .. } = Catalog::read(state, namespace, version)?;
        let mut unmatched = compares.then(api::PolicyUnmatched::default);
        if compares && version > 0 {
            let viewer = reader.viewer(state)?;
            let traffic = recent_traffic(state, namespace, version, &viewer)?;
            let (intents, notes) = (traffic.intents(), places(&traffic.notes()));
            unmatched = Some(api::PolicyUnmatched { intents, notes });
        }
        Ok(api::PolicyRules { version, active_version, documents, gates, unmatched })
    })
    .await
}

/// A page of large versions is shorter than its limit.
async fn history(call: Authed) -> Answered<api::PolicyHistory> {
    let limit = call.limit(PAGE_ROWS_DEFAULT)?.min(POLICY_VERSIONS_PAGE_MAX);
    let (namespace, before) = (call.namespace(), call.query_number("before")?);
    call.answer_aside(move |state, _, _| {
        let active = query::policy_head(state, namespace)?.map_or(0, |head| head.version);
        let newest = before.map_or(active, |before| active.min(before.saturating_sub(1)));
        let mut newer = Outline::read(state, namespace, newest)?;
        let (mut page, mut bytes) = (api::PolicyHistory::default(), 0);
        while let Some(head) = newer.head.take() {
            if page.versions.len() == limit || bytes >= PAGE_BYTES_MAX {
                page.next = Some(head.version + 1);
                break;
            }
            let older = Outline::read(state, namespace, head.version - 1)?;
            page.versions.push(api::PolicySetVersion {
                version: head.version,
                applied_at: iso(head.applied_at),
                applied_by: head.by.to_string(),
                applied_by_name: query::agent(state, namespace, head.by)?.map(|row| row.name),
                origin: head.origin,
                documents: differences(&older.documents, &newer.documents),
                gates: differences(&older.gates, &newer.gates),
            });
            bytes += newer.bytes;
            newer = older;
        }
        Ok(page)
    })
    .await
}

impl Outline {
    fn read(state: &dyn Read, namespace: NamespaceId, version: u64) -> Result<Self, Fault> {
        let Some(row) = query::policy_source(state, namespace, version)? else {
            return Ok(Self::default());
        };
        let set = state.compiled(namespace, version)?;
        let mut gates: BTreeMap<String, Vec<GateOutline>> = BTreeMap::new();
        for gate in Catalog::read(state, namespace, version)?.gates {
            gates.entry(gate.name).or_default().push(GateOutline {
                is_shadow: gate.shadow,
                resource: gate.resource,
                trigger: gate.trigger,
                rules: gate.rules.into_iter().map(|rule| rule.id).collect(),
            });
        }
        Ok(Self {
            bytes: row.files.iter().map(|file| file.bytes.len()).sum(),
            head: Some(row.head),
            documents: set.documents.iter().map(|one| (one.id.clone(), one.digest)).collect(),
            gates,
        })
    }
}

fn differences<T: PartialEq>(
    older: &BTreeMap<String, T>,
    newer: &BTreeMap<String, T>,
) -> Vec<api::PolicyDifference> {
    let names: BTreeSet<&String> = older.keys().chain(newer.keys()).collect();
    let difference = |name: &String| {
        let change = match (older.get(name), newer.get(name)) {
            (None, _) => "added",
            (_, None) => "removed",
            (before, after) if before != after => "changed",
            _ => return None,
        };
        Some(api::PolicyDifference { name: name.clone(), change: change.into() })
    };
    names.into_iter().filter_map(difference).collect()
}

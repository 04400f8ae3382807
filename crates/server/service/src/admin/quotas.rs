//! Quotas with what is used of them, and who sends most.

use std::collections::BTreeMap;

use api::{QuotaRequest, field};
use gate::Sent;
use ledger::forms::Reply;
use ledger::forms::quotas::QuotaRow;
use ledger::query::{self, Read};
use types::limits::{PAGE_ROWS_DEFAULT, QUOTA_MAX};
use types::{AgentId, NamespaceId, Quota, QuotaSubject, Role};

use crate::access::permission::{Permission, Scope, may_inspect};
use crate::access::reader::Reader;
use crate::operation::{Operation, get, put};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::{not_accepted, refused};
use crate::response::times::iso;
use crate::state::App;

const LIST: Permission =
    Permission::ANY_KEY.note("Agents and workers can list only their own quotas.");
const INSPECT: Permission =
    Permission::role(may_inspect, "this needs a key of role reviewer, auditor, operator or admin");
const SET: Permission =
    Permission::role(Role::may_administer, "setting quotas needs a key of role admin");
const OTHER_NAMESPACE: Permission = Permission::role(
    Role::may_administer,
    "naming a namespace needs an admin of namespace default",
)
.on(Scope::Cluster);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listQuotas", "/v1/quotas", LIST, list)
            .summary("List quotas and their current usage")
            .query(&["agent", "namespace", "consistency", "min_index"]),
        put("setQuota", "/v1/quotas", SET, set).summary("Set or remove a quota"),
        get("listTopAgents", "/v1/agents/top", INSPECT, top)
            .summary("List this node's busiest callers in the last minute")
            .query(&["by", "limit"]),
    ]
}

async fn set(call: Authed, Json(body, _): Json<QuotaRequest>) -> Answered<api::Quota> {
    let mut fields = Fields::of(body.value);
    let named = (
        fields.words(field!(QuotaRequest, agent))?,
        fields.words(field!(QuotaRequest, owner))?,
        fields.words(field!(QuotaRequest, namespace))?,
    );
    let mut limit = |field| match fields.whole(field, QUOTA_MAX)? {
        Some(0) => Err(Problem::invalid(field, "at least 1; leave it out for no limit")),
        limit => Ok(limit),
    };
    let quota = Quota {
        requests_per_second: limit(field!(QuotaRequest, requests_per_second))?,
        bytes_per_second: limit(field!(QuotaRequest, bytes_per_second))?,
        intents_per_day: limit(field!(QuotaRequest, intents_per_day))?,
        stored_bytes_per_day: limit(field!(QuotaRequest, stored_bytes_per_day))?,
    };
    fields.nothing_else(&[])?;
    let (namespace, subject) = match named {
        (Some(id), None, None) => {
            let id = id.parse::<AgentId>();
            let id = id.map_err(|error| {
                Problem::invalid(field!(QuotaRequest, agent), error.to_string())
            })?;
            (call.namespace(), QuotaSubject::Agent(id))
        }
        (None, Some(owner), None) => (call.namespace(), QuotaSubject::Owner(owner)),
        (None, None, Some(name)) => {
            let read = call.read(|state, reader, _| namespace_named(reader, state, &name));
            (read.await?.0, QuotaSubject::Namespace)
        }
        _ => return Err(Problem::field("$", "name one of `agent`, `owner` and `namespace`")),
    };
    let shown = quota_view(&subject, quota);
    let answer =
        call.app.gate.set_quota(&call.caller, namespace, QuotaRow { subject, quota }).await?;
    let Reply::Done = &answer.reply else { return Err(not_accepted(&answer)) };
    Ok(Answer::ok(&shown).committed(&answer))
}

fn namespace_named(reader: &Reader, state: &dyn Read, name: &str) -> Result<NamespaceId, Problem> {
    reader.require(&OTHER_NAMESPACE)?;
    query::namespace_by_name(state, name)?.ok_or_else(|| {
        Problem::not_found(
            "Namespace not found",
            "no such namespace; `qgate namespace list` has all",
        )
    })
}

/// Those of one agent, by default of the caller if it is one; else the
/// namespace's and all that operators have set.
async fn list(call: Authed) -> Answered<api::QuotaList> {
    let (named, elsewhere) = (call.query_id::<AgentId>("agent")?, call.query("namespace")?);
    let elsewhere = elsewhere.map(str::to_owned);
    let app = call.app.clone();
    call.answer_aside(move |state, reader, progress| {
        let namespace = match &elsewhere {
            Some(name) => namespace_named(reader, state, name)?,
            None => reader.namespace,
        };
        let named = named.or((reader.role == Role::Agent).then_some(reader.id));
        if named != Some(reader.id) {
            reader.require(&INSPECT)?;
        }
        let quotas = in_force(state, namespace, named)?;
        let (now, mut rows) = (progress.time.max(app.gate.now()), Vec::new());
        let rates = rates(&app, state, namespace)?;
        for (subject, quota) in quotas {
            let used = quota.is_daily().then(|| query::used_today(state, namespace, &subject, now));
            let used = used.transpose()?;
            let (requests, bytes) = rates.get(&subject).copied().unwrap_or_default();
            rows.push(api::QuotaUsage {
                quota: quota_view(&subject, quota),
                intents_today: used.as_ref().map(|used| used.intents),
                stored_bytes_today: used.as_ref().map(|used| used.stored_bytes),
                resets_at: used.map(|used| iso(used.ends_at)),
                requests_last_minute: requests,
                bytes_last_minute: bytes,
            });
        }
        let written = query::policy_set(state, namespace)?.quotas.unwrap_or_default();
        let defaults = [("agent", written.per_agent), ("owner", written.per_owner)];
        let defaults = defaults.into_iter().filter(|(_, quota)| !quota.is_empty());
        let defaults = defaults.map(|(scope, quota)| api::Quota {
            scope: scope.into(),
            ..quota_view(&QuotaSubject::Namespace, quota)
        });
        Ok(api::QuotaList { quotas: rows, defaults: defaults.collect::<Vec<_>>() })
    })
    .await
}

fn quota_view(subject: &QuotaSubject, quota: Quota) -> api::Quota {
    let (agent, owner) = match subject {
        QuotaSubject::Namespace => (None, None),
        QuotaSubject::Owner(owner) => (None, Some(owner.clone())),
        QuotaSubject::Agent(id) => (Some(id.to_string()), None),
    };
    api::Quota {
        scope: subject.kind().into(),
        agent,
        owner,
        requests_per_second: quota.requests_per_second,
        bytes_per_second: quota.bytes_per_second,
        intents_per_day: quota.intents_per_day,
        stored_bytes_per_day: quota.stored_bytes_per_day,
    }
}

fn in_force(
    state: &dyn Read,
    namespace: NamespaceId,
    agent: Option<AgentId>,
) -> Result<Vec<(QuotaSubject, Quota)>, Problem> {
    let policy = query::policy_set(state, namespace)?;
    if let Some(id) = agent {
        let agent = query::agent(state, namespace, id)?;
        let agent = agent.ok_or_else(|| refused(&ledger::forms::Refusal::UnknownAgent { id }))?;
        return Ok(query::quotas_of(state, namespace, &policy, &agent)?);
    }
    let set = query::quotas_set(state, namespace)?.into_iter().map(|row| row.subject);
    let others = set.filter(|subject| *subject != QuotaSubject::Namespace);
    let mut all = Vec::new();
    for subject in [QuotaSubject::Namespace].into_iter().chain(others) {
        let quota = query::quota_in_force(state, namespace, &policy, &subject)?;
        all.extend((!quota.is_empty()).then_some((subject, quota)));
    }
    Ok(all)
}

/// The requests and bytes that each subject has sent to this node in the last minute.
fn rates(
    app: &App,
    state: &dyn Read,
    namespace: NamespaceId,
) -> Result<BTreeMap<QuotaSubject, (u64, u64)>, Problem> {
    let mut sums = BTreeMap::<QuotaSubject, (u64, u64)>::new();
    for (_, id, sent) in app.gate.traffic().last_minute(Some(namespace)) {
        let agent = query::agent(state, namespace, id)?.filter(|agent| agent.role == Role::Agent);
        let Some(agent) = agent else { continue };
        let own = [QuotaSubject::Namespace, QuotaSubject::Agent(id)];
        for subject in own.into_iter().chain(agent.owner.map(QuotaSubject::Owner)) {
            let (requests, bytes) = sums.entry(subject).or_default();
            (*requests, *bytes) = (*requests + sent.requests, bytes.saturating_add(sent.bytes));
        }
    }
    Ok(sums)
}

/// Of all namespaces for an admin of `default`. Needs no quorum, since it is
/// wanted when the cluster is overloaded.
async fn top(call: Authed) -> Answered<api::TopAgents> {
    let weight: fn(&Sent) -> u64 = match call.query("by")? {
        None | Some("requests") => |sent| sent.requests,
        Some("bytes") => |sent| sent.bytes,
        Some("refused") => |sent| sent.refused,
        Some(_) => return Err(Problem::field("by", "expected requests, bytes or refused")),
    };
    let sees_all =
        call.namespace() == NamespaceId::DEFAULT && call.caller.agent.role.may_administer();
    let mut all = call.app.gate.traffic().last_minute((!sees_all).then(|| call.namespace()));
    all.sort_by_key(|(.., sent)| std::cmp::Reverse(weight(sent)));
    all.truncate(call.limit(PAGE_ROWS_DEFAULT)?);
    let named = call.read_at(gate::Freshness::LOCAL, |state, _, _| {
        let mut rows = Vec::new();
        for &(namespace, id, Sent { requests, bytes, refused }) in &all {
            let Some(agent) = query::agent(state, namespace, id)? else { continue };
            rows.push(api::TopAgent {
                id: id.to_string(),
                name: agent.name,
                owner: agent.owner,
                namespace: query::namespace(state, namespace)?.map(|row| row.name),
                requests,
                bytes,
                refused,
            });
        }
        Ok(rows)
    });
    let (agents, _) = named.await?;
    Ok(Answer::ok(&api::TopAgents { node_id: call.app.gate.log().status().node.0, agents }))
}

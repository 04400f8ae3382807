//! Readiness, and counts of intents.

use cluster_log::Consistency;
use http::StatusCode;
use ledger::query;
use types::limits::PAGE_LOOKS_MAX;
use types::{LogIndex, Phase};

use crate::access::permission::Permission;
use crate::access::principal::Principal;
use crate::operation::{Operation, READ, get};
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::times::iso;
use crate::selection::Selection;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("countIntents", "/v1/metrics", Permission::ANY_KEY, metrics)
            .summary("Count intents by status")
            .query(READ),
        get("getReadiness", "/readyz", Permission::OPEN, ready)
            .summary("Check that the node is ready to serve requests")
            .statuses(&[200, 503])
            .query(&["verbose"]),
    ]
}

/// Whether this node can serve requests. `?verbose` lists the checks.
async fn ready(call: Principal) -> Answered<api::Readiness> {
    let verbose = match call.query("verbose")? {
        None | Some("false" | "0") => false,
        Some(_) => true,
    };
    let log = call.app.gate.log();
    let status = log.status();
    let limit = log.ready_wait();
    let fresh = log.read_point(Consistency::Linearizable, LogIndex(0));
    let fresh = tokio::time::timeout(limit, fresh).await.is_ok_and(|point| point.is_ok());
    let is_replaced = log.cluster_mode() == Some(query::ClusterMode::Replaced);
    let checks = [
        ("log_healthy", status.healthy, "the replicated log on this node works"),
        ("leader_known", status.leader.is_some(), "a leader is known"),
        ("read_index", fresh, "a majority confirmed a read index in time"),
        ("feature_level", call.app.gate.is_serving(), "the feature level lets this node serve"),
        ("not_replaced", !is_replaced, "no other cluster has taken over"),
    ];
    // These do not make the node unready: it can still do much, and a restart would not help.
    let takes_new = log.has_room();
    let lesser = [
        ("takes_new", takes_new, "disks have space, so new intents are accepted"),
        ("disk_has_room", status.has_room, "this node's disk is not full to its reserve or quota"),
    ];
    let passed = checks.iter().all(|(_, passed, _)| *passed);
    let failed = checks.iter().find(|(_, passed, _)| !passed);
    let degraded = lesser.iter().filter(|(_, passed, _)| !passed).map(|(name, ..)| (*name).into());
    let all = checks.iter().map(|check| (check, true));
    let all = all.chain(lesser.iter().map(|check| (check, false)));
    let listed = all.map(|(&(name, ok, means), required)| api::ReadinessCheck {
        name: name.into(),
        ok,
        means: means.into(),
        required,
    });
    let body = api::Readiness {
        status: if passed { "ok" } else { "unavailable" }.into(),
        message: failed.map(|(name, ..)| format!("not ready: the check `{name}` failed")),
        degraded: degraded.collect(),
        checks: verbose.then(|| listed.collect()),
    };
    let status = if passed { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    Ok(Answer::new(status, &body))
}

/// Intents of the caller's namespace by status and phase, and the average time
/// to approval.
async fn metrics(call: Authed) -> Answered<api::IntentCounts> {
    let namespace = call.namespace();
    let read = call.read(|state, reader, _| {
        let is_limited = reader.role.may_read_all() && reader.viewer(state)?.is_limited();
        let duplicates = query::duplicate_count(state, namespace)?;
        let waits = query::approval_waits(state, namespace)?;
        let live_since = Selection::default().live_since(state, namespace)?;
        Ok((query::phase_counts(state, namespace)?, duplicates, waits, is_limited, live_since))
    });
    let ((counts, duplicates, waits, is_limited, live_since), point) = read.await?;
    let restricted = if is_limited { count_restricted(&call).await? } else { 0 };
    let with_status = |status: api::Status| -> u64 {
        let counted = counts.iter().filter(|(phase, _)| phase.status() == status.as_str());
        counted.map(|(_, count)| count).sum()
    };
    let in_phase = |wanted: Phase| -> u64 {
        counts.iter().filter(|(phase, _)| *phase == wanted).map(|(_, count)| count).sum()
    };
    let phases =
        counts.iter().map(|(phase, count)| (phase.name().to_owned(), (*count).into())).collect();
    let all: u64 = counts.iter().map(|(_, count)| count).sum();
    let body = api::IntentCounts {
        actions_attempted: all,
        actions_blocked: with_status(api::Status::Blocked),
        actions_pending: with_status(api::Status::PendingApproval),
        actions_approved: with_status(api::Status::Approved),
        actions_scheduled: with_status(api::Status::Scheduled),
        actions_succeeded: with_status(api::Status::Succeeded),
        actions_failed: with_status(api::Status::Failed),
        actions_expired: with_status(api::Status::Expired),
        actions_in_doubt: with_status(api::Status::InDoubt),
        duplicate_actions: duplicates,
        policy_violations: in_phase(Phase::Blocked),
        avg_approval_latency_ms: waits.average_ms(),
        period: if live_since.is_some() { "live" } else { "all_time" }.into(),
        live_since: live_since.map(iso),
        phases,
        restricted: (restricted > 0).then_some(restricted),
    };
    Ok(Answer::ok(&body).at(point))
}

/// Counts the intents that wait for a person and are hidden from the caller.
async fn count_restricted(call: &Authed) -> Result<usize, Problem> {
    let gate = call.app.gate.clone();
    let read = call.read_aside(call.freshness()?, move |state, reader, _| {
        let (viewer, mut hidden) = (reader.viewer(state)?, 0);
        for held in &gate.review_queues().of(state, reader.namespace)?.intents {
            let (resource, trigger) = (&held.summary.resource, held.summary.trigger.as_deref());
            hidden += usize::from(!viewer.sight_with(&held.head, resource, trigger)?.has_content());
        }
        let in_doubt = query::IntentFilter {
            phases: &[Phase::InDoubt],
            limit: PAGE_LOOKS_MAX,
            ..Default::default()
        };
        for head in query::intents(state, reader.namespace, in_doubt)?.heads {
            hidden += usize::from(!viewer.sight(&head)?.has_content());
        }
        Ok(hidden)
    });
    Ok(read.await?.0)
}

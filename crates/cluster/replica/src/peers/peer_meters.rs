//! Metrics of the other nodes, one series per node, and what is counted for them.
//!
//! Invariant: series are created for members alone, at each scrape, so a removed node disappears,
//! and there are never more than the cluster has nodes.

use std::sync::atomic::Ordering;

use openraft::async_runtime::watch::WatchReceiver as _;
use telemetry::number;

use crate::meters::seconds;
use crate::peers::detours;
use crate::shared::Core;

/// Another node of the membership.
struct Peer {
    node: u64,
    is_voter: bool,
    /// Known on the leader.
    lag: Option<u64>,
}

/// Creates the current series on the active recorder.
pub(crate) fn sample(core: &Core) {
    for Peer { node, is_voter, lag } in peers(core) {
        let label = [node.to_string()];
        let gauge =
            |metric: &telemetry::Metric, value: f64| metric.passing_gauge(&label).set(value);
        if let Some(lag) = lag {
            gauge(&telemetry::PEER_REPLICATION_LAG, number(lag));
        }
        gauge(&telemetry::PEER_IS_VOTER, f64::from(u8::from(is_voter)));
        let seen = core.look.of(node);
        let is_healthy = seen.as_ref().is_some_and(|seen| seen.healthy && !seen.behind);
        gauge(&telemetry::PEER_IS_HEALTHY, f64::from(u8::from(is_healthy)));
        let is_behind = seen.as_ref().is_some_and(|seen| seen.behind);
        gauge(&telemetry::PEER_IS_BEHIND, f64::from(u8::from(is_behind)));
        let is_relayed = detours::relay_of(core, node).is_some();
        gauge(&telemetry::PEER_IS_RELAYED, f64::from(u8::from(is_relayed)));
        if let Some(age) = core.look.contact_age(node) {
            gauge(&telemetry::PEER_CONTACT_AGE_SECONDS, age.as_secs_f64());
        }
        if let Some(seen) = seen {
            gauge(&telemetry::PEER_ROUND_TRIP_SECONDS, seen.round_trip.as_secs_f64());
            gauge(&telemetry::PEER_CLOCK_OFFSET_SECONDS, seconds(seen.clock_offset_us));
        }
        let tally = core.peers.tallies.of(node);
        let failures = tally.heartbeat_failures.load(Ordering::Relaxed);
        telemetry::PEER_HEARTBEAT_FAILURES.passing_counter(&label).absolute(failures);
        let is_sending = tally.snapshots_sending.load(Ordering::Relaxed) > 0;
        gauge(&telemetry::PEER_SNAPSHOT_SENDING, f64::from(u8::from(is_sending)));
    }
    certificates(core);
}

fn peers(core: &Core) -> Vec<Peer> {
    let metrics = core.metrics.borrow_watched();
    let members = metrics.membership_config.membership();
    let voters: Vec<u64> = members.voter_ids().collect();
    let last = metrics.last_log_index.unwrap_or(0);
    let lag = |node: u64| {
        let matched = metrics.replication.as_ref()?.get(&node)?.as_ref();
        Some(last.saturating_sub(matched.map_or(0, |id| id.index)))
    };
    let others = members.nodes().map(|(node, _)| *node).filter(|node| *node != metrics.id);
    others.map(|node| Peer { node, is_voter: voters.contains(&node), lag: lag(node) }).collect()
}

/// A node without certificates has no series of them.
fn certificates(core: &Core) {
    let Some(identity) = &core.config.identity else { return };
    let now_us = core.config.time.read().wall_us.cast_signed();
    let ends = [("node", identity.expires_at()), ("authority", identity.authorities_expire_at())];
    for (certificate, at_s) in ends {
        let at_us = at_s.cast_signed().saturating_mul(1_000_000);
        let gauge = telemetry::CERTIFICATE_EXPIRY_SECONDS.passing_gauge(&[certificate.to_owned()]);
        gauge.set(seconds(at_us.saturating_sub(now_us)));
    }
}

#[cfg(test)]
mod tests {
    use metrics_exporter_prometheus::PrometheusBuilder;

    use super::*;
    use crate::peers::tallies::Tallies;

    #[test]
    fn a_snapshot_counts_while_it_is_on_its_way_and_a_node_while_it_is_one() {
        let recorder = PrometheusBuilder::new().build_recorder();
        let tallies = metrics::with_local_recorder(&recorder, Tallies::default);
        let sending = || tallies.of(2).snapshots_sending.load(Ordering::Relaxed);
        let failures = || tallies.of(2).heartbeat_failures.load(Ordering::Relaxed);
        let (given_up, arrives) = (tallies.sending(2), tallies.sending(2));
        tallies.heartbeat_failed(2);
        assert_eq!((sending(), failures()), (2, 1));
        drop(given_up);
        arrives.installed();
        drop(arrives);
        assert_eq!(sending(), 0);
        let text = recorder.handle().render();
        assert!(text.contains("gate_snapshot_send_seconds_count 1\n"), "{text}");
        tallies.keep(|node| node == 2);
        assert_eq!(failures(), 1);
        tallies.keep(|node| node == 3);
        assert_eq!(failures(), 0);
    }
}

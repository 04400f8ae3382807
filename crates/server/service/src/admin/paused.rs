//! The warnings of the cluster's status about destinations whose circuit breaker is open.

use cluster_log::{Status, Warning};
use ledger::forms::Fault;
use ledger::query::{self, Read};

/// An outage of the network can pause every destination, and a few of them show the cause.
const WARNINGS_MAX: usize = 20;

pub(super) fn warnings(state: &dyn Read, status: &Status) -> Result<Vec<Warning>, Fault> {
    let mut warnings = Vec::new();
    for namespace in query::namespaces(state)? {
        let paused = query::paused_destinations(state, namespace.id)?;
        for (name, breaker) in paused.into_iter().take(WARNINGS_MAX - warnings.len()) {
            let message = format!(
                "writes to destination {name} of namespace {} are paused ({}): check that the \
                 target works, and that the leader can reach it",
                namespace.name, breaker.why
            );
            // The cluster itself is healthy.
            let (code, is_only_advice) = ("destination_paused", true);
            warnings.push(Warning { code, is_only_advice, node: status.leader, message });
        }
    }
    Ok(warnings)
}

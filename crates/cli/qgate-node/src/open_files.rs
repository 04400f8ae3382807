//! Raises the limit of open files when a node starts, and says what the limit allows.

use platform::OpenFiles;
use types::limits::CONNECTIONS_MAX;

/// The name of this module in log lines and filters.
const LOG_TARGET: &str = "qgate::node::open_files";

/// With less, the reserve for outbound calls is smaller than what the executor may use.
const RECOMMENDED_MIN: usize = 16_384;

/// Call it before the databases and listeners are opened, which take their shares of the limit.
pub(crate) fn raise_limit() {
    if let Err(error) = OpenFiles::raise_limit() {
        tracing::warn!(target: LOG_TARGET, %error, "cannot raise the soft limit of open files");
    }
    let OpenFiles { limit, client_connections, .. } = OpenFiles::current();
    let connections = client_connections.min(CONNECTIONS_MAX);
    if limit < RECOMMENDED_MIN {
        tracing::warn!(
            target: LOG_TARGET,
            "the limit of open files is only {limit}, so HTTP and gRPC serve {connections} \
             connections each; raise the hard limit to 65536 \
             (docs/guides/operate/operations.md#open-files)"
        );
    } else {
        tracing::info!(target: LOG_TARGET, limit, connections, "limit of open files");
    }
}

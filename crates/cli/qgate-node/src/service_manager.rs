//! Notifies systemd, if that started this process, of its state.
//!
//! Promise: without a service manager nothing happens, and a lost notification changes only what
//! the manager knows.

use sd_notify::NotifyState;

/// The name of this module in log lines and filters.
const LOG_TARGET: &str = "qgate::node::service_manager";

/// Ready: requests are accepted, though perhaps answered with 503 until a leader is known.
pub(crate) fn serving() {
    tell(NotifyState::Ready);
}

/// Stopping, after a stop signal.
pub(crate) fn stopping() {
    tell(NotifyState::Stopping);
}

fn tell(state: NotifyState<'_>) {
    if let Err(error) = sd_notify::notify(&[state]) {
        tracing::warn!(target: LOG_TARGET, %error, "cannot notify the service manager");
    }
}

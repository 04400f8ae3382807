//! Notifies systemd, if that started this process, of its state.
//!
//! Promise: without a service manager nothing happens, and a lost notification changes only what
//! the manager knows.

use sd_notify::NotifyState;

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
        tracing::warn!(%error, "cannot notify the service manager");
    }
}

//! Events of outgoing work: destinations, channels, the executor and notifications.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::{Channel, Destination, IntentId, LogTime};

use crate::rows::outward::{DeliveryRow, ExecutorRow, SetHead, WebhookRow};

/// What happens to destinations, channels, the executor and notifications.
#[derive(Debug, Clone, PartialEq)]
pub enum OutwardEvent {
    /// A set of destinations is in force.
    DestinationsApplied {
        /// Version, digest, by whom.
        head: SetHead,
        /// The set.
        set: Vec<Destination>,
    },
    /// A set of channels is in force.
    ChannelsApplied {
        /// Version, digest, by whom.
        head: SetHead,
        /// The set.
        set: Vec<Channel>,
    },
    /// An executor began.
    ExecutorTookOver {
        /// Its epoch and node.
        row: ExecutorRow,
    },
    /// The executor will not run an intent again; people may handle it.
    LeftToPeople {
        /// Which.
        intent: IntentId,
    },
    /// People are notified that a held intent expires soon.
    Expiring {
        /// Which.
        intent: IntentId,
    },
    /// A webhook was registered for the decision on an intent.
    WebhookRegistered {
        /// Which intent.
        intent: IntentId,
        /// The registration.
        row: WebhookRow,
        /// The name of who registered it.
        name: String,
    },
    /// An attempt to deliver a notification ended.
    DeliveryReported {
        /// Until when it had waited.
        was_due: LogTime,
        /// The notification with the attempt counted.
        row: Box<DeliveryRow>,
    },
}

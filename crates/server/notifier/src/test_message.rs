//! The test message of `qgate doctor`, which takes the same way as a notification.
//!
//! Invariant: it is about no intent, has no buttons, and has an event that no real one has.

use cluster_keys::random;
use gate::ids::unix_ms;
use gate::{Dispatch, Target};
use types::{Channel, DeliveryId, IntentId, LogTime, Notice};

use crate::context::Context;
use crate::message::sample;
use crate::send::attempted;

/// The value of `event` in webhooks and templates.
pub(crate) const TEST_EVENT: &str = "test";

/// Sends one test message, in the name of the person who asked for it. It is not retried.
///
/// # Errors
/// Why it was not delivered, without any host, address or secret.
pub async fn send_test(
    context: &Context,
    channel: &Channel,
    namespace: &str,
    sender: &str,
) -> Result<(), String> {
    // This notice asks for no decision.
    let mut dispatch = Dispatch {
        namespace_name: namespace.to_owned(),
        to: Some(Target::Channel(Box::new(channel.clone()))),
        destination: TEST_EVENT.into(),
        agent: sender.to_owned(),
        is_test: true,
        ..sample(Notice::Executed, false)
    };
    // Receivers and mail programs drop a message whose id they have seen.
    dispatch.row.id = DeliveryId(u64::from_be_bytes(random()));
    dispatch.row.intent = IntentId(0);
    dispatch.row.fired_at = LogTime(unix_ms());
    dispatch.intent.expires_at = dispatch.row.fired_at;
    sender.clone_into(&mut dispatch.row.actor);
    attempted(context, &dispatch, &[], 1).await.map(drop).map_err(|failure| failure.why)
}

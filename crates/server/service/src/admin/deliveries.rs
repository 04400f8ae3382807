//! Deliveries of a channel's notifications.

use ledger::forms::outward::{DeliveryRow, DeliveryStatus};
use ledger::query;
use types::DeliveryId;
use types::limits::PAGE_ROWS_DEFAULT;

use crate::admin::settings::{INSPECT, channel_in_force, unknown_channel};
use crate::operation::{Operation, get};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::times::iso;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listDeliveries", "/v1/channels/{name}/deliveries", INSPECT, list)
            .summary("List a channel's deliveries")
            .query(&["limit", "before", "consistency", "min_index"]),
    ]
}

/// Newest first. The list of a deleted channel remains until
/// its last entry expires.
async fn list(call: Authed) -> Answered<api::DeliveryList> {
    let limit = call.limit(PAGE_ROWS_DEFAULT)?;
    let before = call.query_id::<DeliveryId>("before")?;
    let namespace = call.namespace();
    let name = call.path("name").to_owned();
    call.answer_aside(move |state, _, _| {
        let rows = query::channel_deliveries(state, namespace, &name, before, limit)?;
        // Later pages, and the list of a channel without deliveries, may be empty.
        let may_be_empty = before.is_some() || limit == 0;
        if rows.is_empty() && !may_be_empty && channel_in_force(state, namespace, &name)?.is_none()
        {
            return Err(unknown_channel());
        }
        let last = rows.last().filter(|_| rows.len() == limit);
        let next = last.map(|row| row.id.to_string());
        let shown: Vec<_> = rows.iter().map(view).collect();
        Ok(api::DeliveryList { deliveries: shown, count: rows.len(), next })
    })
    .await
}

fn view(row: &DeliveryRow) -> api::Delivery {
    let (next_attempt_at, ended_at) = match row.status {
        DeliveryStatus::Pending => (Some(iso(row.at)), None),
        DeliveryStatus::Delivered | DeliveryStatus::Failed => (None, Some(iso(row.at))),
    };
    api::Delivery {
        id: row.id.to_string(),
        intent_id: if row.delegation.is_some() { String::new() } else { row.intent.to_string() },
        event: row.notice.name().into(),
        updates_message: row.updates.is_some(),
        status: row.status.name().into(),
        attempts: row.attempts,
        error: row.error.clone(),
        fired_at: iso(row.fired_at),
        next_attempt_at,
        ended_at,
    }
}

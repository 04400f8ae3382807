//! `--exit-decision` of an allowed intent: 0 only if nothing holds it back.

use client::Client;
use serde_json::Value;

use crate::terminal::failure::{Exit, Outcome};

/// The exit code of the answer about an allowed intent. Nodes of older builds say it only when the
/// intent is read.
pub(crate) async fn exit_of_allowed(client: &Client, answer: &Value) -> Outcome {
    let is_held_back = match answer.get("held_back") {
        Some(reason) => !reason.is_null(),
        None => {
            let intent = client.intent(answer["intentId"].as_str().unwrap_or_default()).await?;
            !intent.body["held_back"].is_null()
        }
    };
    Ok(if is_held_back { Exit::HeldBack } else { Exit::Done })
}

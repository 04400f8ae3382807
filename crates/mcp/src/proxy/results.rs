//! Results of tools that the proxy makes: from an intent's state, or from what was reported.
//!
//! Invariant: all but a success have `isError`. That is true, and clients then do not check them
//! against the tool's `outputSchema`.

use client::Error;
use serde_json::{Value, json};

use super::state::State;
use crate::gate::{Intent, Phase};
use crate::wire::json::{Object, Raw, raw};

/// The member of `_meta` that names the intent for programs.
const META_INTENT: &str = "quorum-gate/intent";

pub(super) const REVISED: &str =
    "A reviewer changed the arguments before approving; the call ran with the changed ones.";

/// The result of an intent's call, or why there is none.
pub(super) async fn of(state: &State, intent: &Intent) -> Result<Object, Error> {
    let mut text = intent.described();
    let result = match intent.phase {
        Phase::Succeeded | Phase::Failed | Phase::InDoubt => {
            reported(intent, &state.gate.result(intent).await?)
        }
        phase => {
            if phase.is_pending() {
                let (tool, id) = (&state.settings.result_tool, &intent.id);
                text += &format!(
                    " Do not repeat the call or work around it: it is carried out once it may be. \
                     Continue with other work; {tool} with intent_id {id} returns its result."
                );
            }
            failure(&text)
        }
    };
    let named = json!({"id": intent.id, "phase": intent.phase.name()});
    Ok(result.editing("_meta", |meta| meta.with(META_INTENT, &named)))
}

pub(super) fn failure(text: &str) -> Object {
    noting(Object::default(), text).with("isError", &true)
}

pub(super) fn unreadable(error: &Error) -> Object {
    failure(&format!(
        "The state of the call cannot be read from Quorum Gate now: {error}. It may have been \
         carried out. Do not repeat it; ask again later."
    ))
}

/// With one more text at the end of its content.
pub(super) fn noting(result: Object, text: &str) -> Object {
    let mut content: Vec<Raw> = result.get("content").unwrap_or_default();
    content.push(raw(&json!({"type": "text", "text": text})));
    result.with("content", &content)
}

fn reported(intent: &Intent, stored: &Value) -> Object {
    let has_failed = intent.phase != Phase::Succeeded;
    let value = &stored["value"];
    let mut result = if value["content"].is_array() || value.get("structuredContent").is_some() {
        let result = Object::of(value);
        if has_failed { noting(result, &intent.described()) } else { result }
    } else {
        // The proxy's own note, the server's error, or what a connector or a person reported.
        let detail = stored["message"].as_str().map(str::to_owned);
        let detail = detail.or_else(|| stored.is_object().then(|| stored.to_string()));
        let detail = detail.map(|detail| format!(" Reported: {detail}")).unwrap_or_default();
        noting(Object::default(), &(intent.described() + &detail))
    };
    if intent.is_revised {
        result = noting(result, REVISED);
    }
    if has_failed { result.with("isError", &true) } else { result }
}

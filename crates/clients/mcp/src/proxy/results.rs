//! Results of tools that the proxy makes: from an intent's state, or from what was reported.
//!
//! Invariant: all but a success have `isError`. That is true, and clients then do not check them
//! against the tool's `outputSchema`. So has a success whose notes do not fit that schema.

use calls::json::{Object, Raw};
use calls::{Intent, Phase};
use client::Error;
use serde_json::{Value, json};

use super::caller::Caller;
use super::identity::Source;
use super::state::State;
use super::structured::{self, OutputSchema, text_block};
use super::tools;
use crate::wire::message::CALL;

/// The member of `_meta` that names the intent for programs.
const META_INTENT: &str = "quorum-gate/intent";

const WRITE_AGAIN: &str = "If you mean to write a second time, make the call once more.";

/// The result of an intent's call, or why there is none.
pub(super) async fn of(state: &State, caller: &Caller, intent: &Intent) -> Result<Object, Error> {
    let intent = &state.corrected(intent.clone());
    let (result, mut notes) = match intent.phase {
        Phase::Succeeded | Phase::Failed | Phase::InDoubt => {
            let kept = state.kept.lock().get(&intent.id);
            let stored = match kept {
                Some(kept) => kept,
                None => state.gate.result(intent).await?,
            };
            reported(intent, &stored)
        }
        _ => (failure(&status(state, caller, intent)), Vec::new()),
    };
    let is_repeat = !intent.is_new && caller.params.is("name", &intent.tool);
    // After a restart, the caller that made the call cannot be told from one that joined it.
    let is_shared = intent.was_joined || state.deliveries.has_joined(caller.client, &intent.id);
    let is_replayed =
        (is_repeat || is_shared) && matches!(intent.phase, Phase::Succeeded | Phase::Failed);
    if is_repeat {
        notes.extend(repeat_note(intent));
    } else if is_replayed && caller.method != CALL {
        // A repeat that became a task has not been told that it is one.
        notes.push(format!(
            "Several equal calls have shared {}, and the tool was called only once for all of \
             them. {WRITE_AGAIN}",
            intent.id
        ));
    }
    let result = annotated(state, caller, &intent.tool, result, &notes).await;
    // After a failure, a late success may still have to answer a repeat.
    if matches!(intent.phase, Phase::Succeeded | Phase::Undone) {
        state.deliveries.deliver(caller, &intent.id);
    }
    let result = naming(result, &intent.id, intent.phase);
    Ok(if is_replayed { replayed(result) } else { result })
}

/// A result of this tool with notes that the caller's model must see.
pub(super) async fn annotated(
    state: &State,
    caller: &Caller,
    tool: &str,
    result: Object,
    notes: &[String],
) -> Object {
    if notes.is_empty() {
        return result;
    }
    // The result tool has no output schema, whereas a task's result has that of the task's tool.
    let is_result_tool = caller.params.is("name", &state.settings.result_tool);
    let schema = match is_result_tool || structured::is_unstructured(&result) {
        true => OutputSchema::Absent,
        false => tools::definition(state, &caller.peer, tool).await.output_schema,
    };
    structured::with_notes(result, notes, schema)
}

/// A result that names its intent for programs.
pub(super) fn naming(result: Object, intent: &str, phase: Phase) -> Object {
    let named = json!({"id": Some(intent).filter(|id| !id.is_empty()), "phase": phase.name()});
    result.editing("_meta", |meta| meta.with(META_INTENT, &named))
}

/// An intent's state for a model, and what to do while it is pending.
fn status(state: &State, caller: &Caller, intent: &Intent) -> String {
    let (text, tool, id) = (intent.described(), &state.settings.result_tool, &intent.id);
    let withdraw = match intent.phase {
        Phase::Held | Phase::Allowed => " With withdraw set to true, it withdraws the call.",
        Phase::Claimed => "",
        _ => return text,
    };
    let needs_proxy = !intent.runs_on_approval;
    if needs_proxy && !state.relation(intent).is_own() && intent.phase != Phase::Claimed {
        return format!(
            "{text} It was made through a proxy with another environment, and only such a proxy \
             runs it. If that proxy is gone, call {tool} with intent_id {id} and withdraw set to \
             true, and then make the call again."
        );
    }
    if needs_proxy && state.is_misplaced(intent, &caller.peer) {
        let advice = match Source::from_metadata(&intent.origin) {
            Some(_) => "It was made for other roots, and runs only for a client that offers them.",
            None => {
                "Its roots were not recorded. If it is meant for the present ones, repeat it \
                     with exactly the same arguments; its approval then applies."
            }
        };
        return format!("{text} {advice} {tool} with intent_id {id} returns its state.{withdraw}");
    }
    if state.needs_repeat(intent) && intent.phase != Phase::Claimed {
        let when = if intent.phase == Phase::Held { "Once it is approved, check" } else { "Check" };
        return format!(
            "{text} It does not run by itself. {when} that it is still right, and then repeat it \
             with exactly the same arguments. Do not work around it. {tool} with intent_id {id} \
             returns its state.{withdraw}"
        );
    }
    let earlier = state.held_before(id).or_else(|| state.backlog.lock().predecessor(id));
    let earlier =
        earlier.filter(|_| needs_proxy && intent.phase == Phase::Allowed).map(|earlier| {
            format!(" It waits for the earlier call {earlier}; ask {tool} about that one.")
        });
    format!(
        "{text}{} Do not repeat the call or work around it: it is carried out once it may be. \
         Continue with other work; {tool} with intent_id {id} returns its result.{withdraw}",
        earlier.unwrap_or_default()
    )
}

/// The note for a call that repeats this intent's, and has no write of its own.
fn repeat_note(intent: &Intent) -> Option<String> {
    let id = &intent.id;
    match intent.phase {
        Phase::Succeeded | Phase::Failed => Some(format!(
            "This is the recorded result of the equal call {id}. The tool was not called again. \
             {WRITE_AGAIN}"
        )),
        phase if phase.is_pending() => {
            Some(format!("{id} is an earlier, equal call. This call adds no second write."))
        }
        _ => None,
    }
}

/// Tells programs that an outcome is that of an earlier call.
fn replayed(result: Object) -> Object {
    let marked = |named: Object| named.with("replayed", &true);
    result.editing("_meta", |meta| meta.editing(META_INTENT, marked))
}

/// Only the phase of a call that was made elsewhere, so that a model does not simply repeat it.
pub(super) fn foreign(intent: &Intent) -> Object {
    failure(&format!(
        "No call of this server has this intent_id. The call {} was made through a proxy with \
         another server, directory or credentials, or with another API key for Quorum Gate, as \
         before a rotation, and only such a proxy runs it or returns its result. Its phase is \
         {}. Tell the user before you make it again.",
        intent.id,
        intent.phase.name()
    ))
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
    content.push(text_block(text));
    result.with("content", &content)
}

/// The server's result, which is empty if there is none, and the notes that belong to it.
fn reported(intent: &Intent, stored: &Value) -> (Object, Vec<String>) {
    let has_failed = intent.phase != Phase::Succeeded;
    let (result, mut notes) = if is_servers(stored) {
        let result = Object::of(&stored["value"]);
        (if has_failed { noting(result, &intent.described()) } else { result }, Vec::new())
    } else {
        // The proxy's own note, the server's error, or what a connector or a person reported.
        let detail = stored["message"].as_str().filter(|_| stored.get("error").is_none());
        let detail = detail.map(str::to_owned);
        let detail = detail.or_else(|| stored.is_object().then(|| stored.to_string()));
        let detail = detail.map(|detail| format!(" Reported: {detail}")).unwrap_or_default();
        let text = intent.described() + &detail;
        if has_failed { (failure(&text), Vec::new()) } else { (Object::default(), vec![text]) }
    };
    notes.extend(intent.revision.clone());
    (if has_failed { result.with("isError", &true) } else { result }, notes)
}

/// Whether what was reported has the server's own result.
fn is_servers(stored: &Value) -> bool {
    let value = &stored["value"];
    value["content"].is_array() || value.get("structuredContent").is_some()
}

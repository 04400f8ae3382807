//! An intent as people see it: its content, votes, outcome and reasons, and what an approval would
//! set off.

use client::Client;
use serde_json::{Value, json};

use crate::commands::audit::whole_trail;
use crate::commands::intent::diff::in_short;
use crate::commands::intent::{action, grounds};
use crate::commands::reasons;
use crate::terminal::failure::Failure;
use crate::terminal::output::{Column, Output, table_of};

const ONE: &[Column] = &[
    ("intent", &["intentId", "id"]),
    ("status", &["status"]),
    ("phase", &["phase"]),
    ("redacted", &["/redacted/at"]),
    ("held back", &["held_back"]),
    ("frozen by", &["frozen_by"]),
    ("why", &["/shown/why"]),
    ("equal to", &["/shown/equal"]),
    ("rejected before", &["/shown/rejected"]),
    ("effect", &["effect"]),
    ("resource", &["destination"]),
    ("named action", &["/shown/action"]),
    ("trigger", &["trigger"]),
    ("on behalf of", &["on_behalf_of"]),
    ("policy", &["policy_id"]),
    ("agent", &["/shown/agent", "sender_agent_id"]),
    ("records", &["estimated_records", "record_count"]),
    ("counted", &["counted"]),
    ("changes", &["/shown/changes"]),
    ("reason", &["block_reason"]),
    ("payload hash", &["payload_hash"]),
    ("approvals", &["/shown/approvals"]),
    ("too few", &["/shown/too_few"]),
    ("runs", &["/shown/runs"]),
    ("promise", &["/carried_out_by/promise"]),
    ("order", &["execution_id"]),
    ("digest", &["approval_digest"]),
    ("created", &["created_at"]),
    ("expires", &["expires_at"]),
];

const PAYLOAD_CHANGES: &[Column] =
    &[("place", &["path"]), ("before", &["before"]), ("after", &["after"])];

/// Prints all that a person needs to decide; the body as it is in JSON output.
///
/// Errors of the gate, where the trail is longer than the body's own part of it.
pub(crate) async fn print_whole(
    client: &Client,
    output: Output,
    body: &Value,
) -> Result<(), Failure> {
    if output.is_json() {
        output.fields(body, ONE);
        return Ok(());
    }
    let id = text(body, "/intentId");
    let mut events = body["auditTrail"].as_array().cloned().unwrap_or_default();
    if body["audit_next"].is_u64() {
        let whole = whole_trail(client, id).await?;
        events = whole["events"].as_array().cloned().unwrap_or_default();
    }
    let mut shown = body.clone();
    shown["shown"] = json!({
        "action": body.get("action").filter(|action| **action != body["destination"]),
        "agent": agent(body, &events),
        "why": why(body, &events),
        "equal": equal(body),
        "rejected": rejected_before(body),
        "too_few": too_few(body),
        "approvals": approvals(body),
        "runs": runs(body),
        "changes": body.get("preview").filter(|preview| !preview.is_null()).map(in_short),
    });
    let all = format!("qgate intent show {id} --output json");
    action::print(output, body, &all);
    if body["revised"].is_object() && body["redacted"].is_null() {
        output.say("\nrevised by a reviewer; compared with what the agent sent:");
        print_changes(output, &body["revised"]);
    }
    grounds::print(output, body, &all);
    output.say("");
    output.fields(&shown, ONE);
    reasons(output, body);
    if !body["preview"].is_null() {
        output.say(&format!("\neach change: qgate intent diff {id}"));
    }
    Ok(())
}

/// Prints the difference between two payloads.
pub(crate) fn print_changes(output: Output, difference: &Value) {
    let listed = difference["changes"].as_array().map_or(&[][..], Vec::as_slice);
    if listed.is_empty() {
        return output.say("no difference");
    }
    let row = |change: &Value| {
        let or = |name: &str, otherwise| change[name].as_str().unwrap_or(otherwise).to_owned();
        let (before, after) = (or("before", "(not there)"), or("after", "(removed)"));
        json!({ "path": change["path"], "before": before, "after": after })
    };
    output.say(&table_of(&listed.iter().map(row).collect::<Vec<_>>(), PAYLOAD_CHANGES));
    let total = difference["changes_total"].as_u64().unwrap_or_default();
    if total > listed.len() as u64 {
        output.say(&format!("the first {} of {total} changes", listed.len()));
    }
}

fn text<'v>(body: &'v Value, pointer: &str) -> &'v str {
    body.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// The name that the agent had when it submitted the intent, with its id.
fn agent(body: &Value, events: &[Value]) -> Option<String> {
    let proposed = events.iter().find(|event| event["event_type"] == "proposed")?;
    Some(format!("{} ({})", proposed["actor"].as_str()?, text(body, "/sender_agent_id")))
}

/// Why a call failed or is in doubt, from the trail.
fn why(body: &Value, events: &[Value]) -> Option<String> {
    if !matches!(text(body, "/phase"), "failed" | "in_doubt" | "allowed") {
        return None;
    }
    let told = events.iter().rev().find_map(|event| {
        let metadata = &event["metadata"];
        match text(event, "/event_type") {
            "execution_failed" => Some(&metadata["result"]),
            "execution_in_doubt" | "execution_resolved" | "execution_given_back" => {
                Some(&metadata["reason"])
            }
            _ => None,
        }
    })?;
    match told {
        Value::Null if text(body, "/phase") == "in_doubt" => {
            Some("no report for the order".to_owned())
        }
        Value::Null => None,
        Value::String(words) => Some(words.clone()),
        other => Some(other["error"].as_str().map_or_else(|| other.to_string(), str::to_owned)),
    }
}

/// Intents of the agent that ask for the same: `int_… (held), int_… (executed)`.
pub(crate) fn equal(body: &Value) -> Option<String> {
    let shown = |equal: &Value| format!("{} ({})", text(equal, "/id"), text(equal, "/phase"));
    let equal: Vec<String> = body["equal_intents"].as_array()?.iter().map(shown).collect();
    (!equal.is_empty()).then(|| equal.join(", "))
}

/// Who rejected an equal request, when and why.
pub(crate) fn rejected_before(body: &Value) -> Option<String> {
    let earlier = body.get("rejected_before").filter(|earlier| earlier.is_object())?;
    let [id, name, at, reason] =
        ["/intent", "/by_name", "/at", "/reason"].map(|pointer| text(earlier, pointer));
    Some(format!("{name} rejected the equal request {id} at {at}: {reason}"))
}

/// Fewer people may approve it than it takes.
pub(crate) fn too_few(body: &Value) -> Option<String> {
    let possible = body["too_few_approvers"]["possible"].as_u64()?;
    let has_groups = body["approval"]["needs"][0]["group"].is_string();
    let remedy = if has_groups { "add members to its groups" } else { "register another reviewer" };
    Some(format!("{possible} people may approve it: {remedy}, or it expires"))
}

/// Votes out of those needed, with names; `None` where policy needs none.
fn approvals(body: &Value) -> Option<String> {
    let none = Vec::new();
    let votes = body["votes"].as_array().unwrap_or(&none);
    let reasons = body["reasons"].as_array().unwrap_or(&none);
    let asked = reasons.iter().any(|reason| text(reason, "/outcome") == "hold");
    if votes.is_empty() && !asked && text(body, "/phase") != "held" {
        return None;
    }
    let name = |vote: &Value| match vote["on_behalf_of"]["name"].as_str() {
        Some(other) => format!("{} for {other}", text(vote, "/name")),
        None => text(vote, "/name").to_owned(),
    };
    let names: Vec<String> = votes.iter().map(name).collect();
    let needed = &body["required_approvals"];
    let by = if names.is_empty() { String::new() } else { format!(": {}", names.join(", ")) };
    let void: Vec<&str> = body["void_votes"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|vote| text(vote, "/name"))
        .collect();
    let void = match void.as_slice() {
        [] => String::new(),
        void => format!(
            " (no longer {}: suspended, revoked, in another role or group, or no delegate now)",
            void.join(", ")
        ),
    };
    let open = |need: &Value| {
        let missing = need["count"].as_u64()?.saturating_sub(need["approved"].as_u64()?);
        (missing > 0).then(|| format!("; {missing} more of {}", text(need, "/group")))
    };
    let needs = body["approval"]["needs"].as_array().unwrap_or(&none);
    let open: String = needs.iter().filter_map(open).collect();
    Some(format!("{} of {needed}{by}{void}{open}", names.len()))
}

/// Who carries it out, and when.
fn runs(body: &Value) -> Option<String> {
    let by = body.get("carried_out_by").filter(|by| !by.is_null())?;
    let name = text(by, "/name");
    if text(by, "/kind") == "worker" {
        return Some(format!("by a worker, with an order of destination {name}"));
    }
    let when = match text(by, "/execute") {
        "on_approval" => "as soon as it is allowed",
        _ => "when it is executed",
    };
    let (method, url) = (text(by, "/method"), text(by, "/url"));
    Some(format!("{method} {url} by destination {name}, {when}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn why_it_failed_or_is_in_doubt_is_said() {
        let event =
            |kind: &str, metadata: Value| json!({ "event_type": kind, "metadata": metadata });
        let failed = [
            event("execution_claimed", json!({})),
            event("execution_failed", json!({ "result": { "status": 500 } })),
            event("webhook_delivered", json!({})),
        ];
        let doubt = [event("execution_in_doubt", json!({ "reason": "timed out" }))];
        let silent = [event("execution_in_doubt", json!({ "reason": null }))];
        let cases = [
            ("failed", &failed[..], Some("{\"status\":500}")),
            ("in_doubt", &doubt, Some("timed out")),
            ("in_doubt", &silent, Some("no report for the order")),
            ("succeeded", &failed, None),
            ("held", &[], None),
        ];
        for (phase, events, expected) in cases {
            let found = why(&json!({ "phase": phase }), events);
            assert_eq!(found.as_deref(), expected, "{phase}");
        }
    }

    #[test]
    fn approvals_are_shown_where_somebody_was_asked() {
        let held = json!({
            "phase": "held", "required_approvals": 2, "votes": [{ "name": "rita" }],
            "reasons": [{ "outcome": "hold" }],
        });
        assert_eq!(approvals(&held).as_deref(), Some("1 of 2: rita"));
        let allowed = json!({
            "phase": "allowed", "required_approvals": 1, "votes": [], "reasons": [],
        });
        assert_eq!(approvals(&allowed), None);
    }

    #[test]
    fn what_an_approval_sets_off_is_said() {
        let http = json!({ "carried_out_by": {
            "name": "crm.*", "kind": "http", "execute": "on_approval", "method": "POST",
            "url": "https://crm.example/", "promise": "at most once; doubt is shown",
        }});
        let said = runs(&http).unwrap();
        assert_eq!(
            said,
            "POST https://crm.example/ by destination crm.*, as soon as it is allowed"
        );
        assert_eq!(runs(&json!({ "carried_out_by": null })), None);
    }
}

//! The lives of intents, read from the entries of `GET /v1/audit/entries`.
//!
//! Invariant: every entry of an intent is a step of its life, or known not to be one.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde_json::Value;

use crate::life::{ExecutionEnd, Lifecycle, Step};

/// What an intent may do; most are allowed at once by policy, run once, and never expire.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Kind {
    /// The number of people who must approve it.
    pub votes_needed: usize,
    /// It may be retried while it is in doubt.
    pub may_repeat: bool,
    /// How long it may wait until it starts.
    pub expires_after_ms: Option<u64>,
}

/// What the intents of a run are.
#[derive(Debug, Clone, Default)]
pub struct Kinds {
    /// By their ids, where they differ from the default.
    pub of: BTreeMap<String, Kind>,
    /// Those that are not checked.
    pub others: BTreeSet<String>,
}

/// The lives of all intents.
///
/// # Errors
/// An entry that is malformed, or of a kind that nothing in the run can cause.
pub fn lives(entries: &[Value], kinds: &Kinds) -> Result<Vec<Lifecycle>, String> {
    let mut lives: BTreeMap<&str, Lifecycle> = BTreeMap::new();
    for entry in entries {
        let Some(intent) = entry["intent_id"].as_str() else { continue };
        if kinds.others.contains(intent) {
            continue;
        }
        let read = read(entry).map_err(|what| format!("{intent}: {what}: {entry}"))?;
        let (at_ms, step) = read;
        let kind = kinds.of.get(intent).copied().unwrap_or_default();
        let is_first = !lives.contains_key(intent);
        if is_first != (entry["event_type"] == "intent_submitted") {
            return Err(format!("{intent}: its life does not begin with its submission: {entry}"));
        }
        let life = lives.entry(intent).or_insert_with(|| Lifecycle {
            intent: intent.to_owned(),
            votes_needed: kind.votes_needed,
            may_repeat: kind.may_repeat,
            expires_ms: kind.expires_after_ms.map(|after| at_ms + after),
            steps: Vec::new(),
        });
        life.steps.extend(step.map(|step| (at_ms, step)));
    }
    Ok(lives.into_values().collect())
}

/// Its time, and its step in a life.
fn read(entry: &Value) -> Result<(u64, Option<Step>), String> {
    let text = |value: &Value, name: &str| {
        value[name].as_str().map(str::to_owned).ok_or_else(|| format!("no {name}"))
    };
    let at_ms = time_ms(entry)?;
    let metadata = &entry["metadata"];
    let execution = || text(metadata, "executionId");
    let step = match text(entry, "event_type")?.as_str() {
        "intent_submitted" if metadata["phase"] == "blocked" => Some(Step::Blocked),
        "intent_submitted" => (metadata["phase"] == "allowed").then_some(Step::Released),
        "approval_vote_recorded" | "confirmation_recorded" => {
            Some(Step::Vote(text(entry, "actor_id")?))
        }
        "intent_revised" => Some(Step::Revised),
        "intent_joined" => Some(Step::Joined),
        "approved" => Some(Step::Released),
        // Nothing is cancelled.
        "rejected" => Some(Step::Refused(text(entry, "actor_id")?)),
        "expired" => Some(Step::Expired),
        "execution_requested" => {
            let fence = metadata["fence"].as_u64().ok_or("no fence")?;
            Some(Step::Claim { execution: execution()?, fence })
        }
        "execution_succeeded" => Some(Step::Ended(execution()?, ExecutionEnd::Succeeded)),
        "execution_failed" => Some(Step::Ended(execution()?, ExecutionEnd::Failed)),
        "execution_in_doubt" => Some(Step::Ended(execution()?, ExecutionEnd::Doubt)),
        "execution_given_back" => Some(Step::Ended(execution()?, ExecutionEnd::GivenBack)),
        "execution_drifted" => Some(Step::Ended(execution()?, ExecutionEnd::Drifted)),
        "preview_requested" | "preview_read" | "preview_failed" => None,
        "left_to_people" | "duplicate_refused" | "intent_redacted" | "expiring" => None,
        "action_refused" | "intent_opened" | "receipt_disclosed" | "approvers_named" => None,
        "approval_impossible" | "approval_requested_again" | "approvers_replaced" => None,
        "execution_reported_late" => Some(Step::Late(execution()?)),
        other => return Err(format!("nothing in the run causes {other}")),
    };
    Ok((at_ms, step))
}

/// The log time of an entry, in milliseconds.
pub(crate) fn time_ms(entry: &Value) -> Result<u64, String> {
    let text = entry["created_at"].as_str().ok_or("no created_at")?;
    let at: Timestamp = text.parse().map_err(|error| format!("{error}"))?;
    u64::try_from(at.as_millisecond()).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn entry(second: u64, event: &str, metadata: &Value) -> Value {
        json!({
            "created_at": format!("2026-11-27T10:00:{second:02}.250Z"), "event_type": event,
            "intent_id": "int_1", "actor_id": "agt_1", "metadata": metadata,
        })
    }

    #[test]
    fn entries_are_lives() {
        let execution = json!({ "executionId": "exe_1", "fence": 7 });
        let entries = [
            entry(1, "intent_submitted", &json!({ "phase": "held" })),
            json!({ "event_type": "executor_took_over", "intent_id": null }),
            entry(2, "approval_vote_recorded", &json!({})),
            entry(3, "approved", &json!({})),
            entry(4, "execution_requested", &execution),
            entry(5, "execution_in_doubt", &execution),
            entry(6, "execution_succeeded", &execution),
        ];
        let kind = Kind { votes_needed: 1, may_repeat: false, expires_after_ms: Some(9_000) };
        let kinds = Kinds { of: [("int_1".to_owned(), kind)].into(), ..Kinds::default() };
        let lives = lives(&entries, &kinds).unwrap();
        let from_ms = lives[0].expires_ms.unwrap() - 9_000;
        let at = |second: u64, step: Step| (from_ms + (second - 1) * 1_000, step);
        let ended = |became| Step::Ended("exe_1".to_owned(), became);
        let expected = [
            at(2, Step::Vote("agt_1".to_owned())),
            at(3, Step::Released),
            at(4, Step::Claim { execution: "exe_1".to_owned(), fence: 7 }),
            at(5, ended(ExecutionEnd::Doubt)),
            at(6, ended(ExecutionEnd::Succeeded)),
        ];
        assert_eq!((lives.len(), lives[0].votes_needed), (1, 1));
        assert_eq!(lives[0].steps, expected);
        let unknown = Kinds { others: ["int_1".to_owned()].into(), ..kinds };
        assert!(super::lives(&entries, &unknown).unwrap().is_empty());
    }

    #[test]
    fn an_entry_that_is_none_is_told() {
        for (entry, expected) in [
            (entry(1, "made_up", &json!({})), "int_1: nothing in the run causes made_up"),
            (entry(1, "execution_requested", &json!({})), "int_1: no fence"),
            (entry(1, "execution_failed", &json!({})), "int_1: no executionId"),
            (json!({ "intent_id": "int_1" }), "int_1: no created_at"),
            (
                entry(1, "approved", &json!({})),
                "int_1: its life does not begin with its submission",
            ),
        ] {
            let what = lives(&[entry], &Kinds::default()).unwrap_err();
            assert!(what.starts_with(expected), "{what}");
        }
    }
}

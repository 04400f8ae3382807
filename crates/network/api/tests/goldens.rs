//! A client that reads the golden answers of the contract tests with these types loses nothing.

use std::fs;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

const GOLDENS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/contract/golden");

/// Covers the types that combine flattening with numbers, raw JSON or optional nulls.
#[test]
fn answers_are_read_without_loss() {
    let mut checked = 0;
    for file in fs::read_dir(GOLDENS).unwrap() {
        for line in fs::read_to_string(file.unwrap().path()).unwrap().lines() {
            let (route, status, body): (String, u16, Value) = serde_json::from_str(line).unwrap();
            let has = |member| body.get(member).is_some();
            let check = match route.as_str() {
                _ if has("duplicate_of") => round_trip::<api::DuplicateAnswer>,
                _ if status >= 400 => round_trip::<api::Problem>,
                _ if has("auditTrail") => round_trip::<api::Intent>,
                _ if has("run_by") && has("payload") => round_trip::<api::ClaimedOrder>,
                "POST /v1/intents" if !has("intentId") => round_trip::<api::MinimalAnswer>,
                "POST /v1/intents" => round_trip::<api::SubmitAnswer>,
                "POST /v1/intents/batch" => batch_line,
                "POST /v1/intents/{id}/approve" => round_trip::<api::DecideAnswer>,
                "GET /v1/intents" => round_trip::<api::IntentList>,
                "GET /v1/intents/{id}/audit" => round_trip::<api::AuditTrail>,
                "GET /v1/intents/{id}/decision" => round_trip::<api::Decision>,
                "GET /v1/intents/{id}/diff" => round_trip::<api::Diff>,
                "GET /v1/approval-links/{token}" => round_trip::<api::LinkView>,
                "GET /v1/destinations/{name}" => round_trip::<api::Destination>,
                "GET /v1/channels" => round_trip::<api::ChannelList>,
                "GET /v1/queue" => round_trip::<api::Queue>,
                "GET /v1/quotas" => round_trip::<api::QuotaList>,
                _ => continue,
            };
            match &body {
                Value::Array(lines) => lines.iter().for_each(check),
                body => check(body),
            }
            checked += 1;
        }
    }
    assert!(checked > 200, "{checked}");
}

fn batch_line(line: &Value) {
    if line["status"] == 200 && line.get("intentId").is_none() {
        round_trip::<api::MinimalLine>(line);
    } else {
        round_trip::<api::BatchLine>(line);
    }
}

#[test]
fn an_answer_without_its_id_or_phase_is_not_read() {
    let mut checked = 0;
    for file in fs::read_dir(GOLDENS).unwrap() {
        for line in fs::read_to_string(file.unwrap().path()).unwrap().lines() {
            let (route, status, body): (String, u16, Value) = serde_json::from_str(line).unwrap();
            if body.get("auditTrail").is_some() {
                requires::<api::Intent>(&body, &["id", "phase", "status", "approval_digest"]);
            } else if body.get("run_by").and(body.get("payload")).is_some() {
                requires::<api::ClaimedOrder>(&body, &["execution_id", "intent_id", "payload"]);
            } else if route == "POST /v1/intents" && status == 200 {
                requires::<api::SubmitAnswer>(&body, &["intent_id", "phase", "status"]);
            } else {
                continue;
            }
            checked += 1;
        }
    }
    assert!(checked > 20, "{checked}");
}

fn requires<T: DeserializeOwned>(answer: &Value, members: &[&str]) {
    for member in members {
        let mut partial = answer.clone();
        partial.as_object_mut().and_then(|all| all.remove(*member)).expect("the answer has it");
        assert!(serde_json::from_str::<T>(&partial.to_string()).is_err(), "{member}: {answer}");
    }
}

fn round_trip<T: Serialize + DeserializeOwned>(answer: &Value) {
    let mut newer = answer.clone();
    newer["member_of_a_later_release"] = 1.5.into();
    let written = serde_json::from_str::<T>(&newer.to_string()).and_then(serde_json::to_value);
    assert_eq!(&written.unwrap_or_else(|error| panic!("{error}: {answer}")), answer);
}

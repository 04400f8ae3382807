//! What a target's answer reveals: that it is a web page, that it is compressed, or that nothing
//! was done under a status that means success.
//!
//! Many interfaces answer 200 and report errors in the body: GraphQL has `errors`, Slack
//! `ok`, Salesforce `success` for each record, 207 (RFC 4918, 13) a status for each.

use std::time::Duration;

use outbound::OutboundAnswer;
use serde_json::Value;
use types::{AnswerCheck, AnswerSign, HttpTarget, StatusRange};

/// Some of the requested changes were made.
const MULTI_STATUS: u16 = 207;
/// It will be done, or not (RFC 9110, 15.3.3).
const ACCEPTED: u16 = 202;

/// Nested objects that are searched: `data.contactUpdate.userErrors`.
const DEPTH_MAX: usize = 4;

/// Members that hold errors.
const ERRORS: [&str; 8] = [
    "error",
    "errors",
    "usererrors",
    "errormessage",
    "errormessages",
    "errorcode",
    "exception",
    "fault",
];
/// Members whose `false` means that it was not done.
const FLAGS: [&str; 5] = ["issuccess", "ok", "succeeded", "success", "successful"];
/// Members whose `true` means that something failed.
const FAILURES: [&str; 3] = ["failed", "haserrors", "iserror"];
/// Values of a `status` that mean a refusal.
const REFUSALS: [&str; 8] =
    ["denied", "error", "errored", "fail", "failed", "failure", "invalid", "rejected"];
/// Values of a `status` that mean that it is not done yet.
const PENDING: [&str; 9] = [
    "accepted",
    "in_progress",
    "inprogress",
    "pending",
    "processing",
    "queued",
    "running",
    "scheduled",
    "waiting",
];

/// The body as text without a byte-order mark, or why it is not text.
///
/// # Errors
/// What the target sent instead.
pub(crate) fn text(answer: &OutboundAnswer) -> Result<&str, String> {
    let packed = answer.header("content-encoding").map(str::trim);
    if let Some(packed) =
        packed.filter(|how| !how.is_empty() && !how.eq_ignore_ascii_case("identity"))
    {
        return Err(format!("the target's answer is compressed ({packed}), though not requested"));
    }
    let text = match std::str::from_utf8(&answer.body) {
        Ok(text) => text,
        // It was cut within a character.
        Err(error) if answer.truncated && error.error_len().is_none() => {
            answer.body.utf8_chunks().next().map_or("", |chunk| chunk.valid())
        }
        Err(_) => return Err("the target's answer is not UTF-8".into()),
    };
    let text = text.trim_start_matches('\u{feff}');
    if answer.truncated && text.trim_start().starts_with(['{', '[']) {
        let most = answer.body.len();
        return Err(format!(
            "the target's answer is JSON of more than the {most} bytes that are read"
        ));
    }
    let is_page = answer.header("content-type").is_some_and(|kind| kind.contains("text/html"));
    let begins = |tag: &str| {
        text.trim_start().get(..tag.len()).is_some_and(|start| start.eq_ignore_ascii_case(tag))
    };
    if is_page && !text.trim().is_empty() || begins("<!doctype html") || begins("<html") {
        let title = title(text).map_or_else(String::new, |title| format!(" ({title:?})"));
        return Err(format!("the target answered with a web page{title}, perhaps a login form"));
    }
    Ok(text)
}

fn title(page: &str) -> Option<&str> {
    const CHARACTERS_MAX: usize = 60;
    let start = page.find("<title>")? + "<title>".len();
    let title = page[start..].split('<').next()?.trim();
    let end = title.char_indices().nth(CHARACTERS_MAX).map_or(title.len(), |(at, _)| at);
    Some(&title[..end]).filter(|title| !title.is_empty())
}

/// Why an answer was not a success although its status says so.
pub(super) fn denial(
    answer: &OutboundAnswer,
    success: &[StatusRange],
    when: Option<&[AnswerCheck]>,
) -> Option<String> {
    let status = answer.status;
    if let Some(checks) = when {
        let body = json(answer);
        let missed = checks.iter().find(|check| !holds(body.as_ref(), check))?;
        if let Err(why) = text(answer) {
            return Some(why);
        }
        return Some(format!("its body does not say that `{}` is {}", missed.path, missed.value));
    }
    let is_named = success.iter().any(|range| range.first == status && range.last == status);
    if status == MULTI_STATUS && !is_named {
        return Some("207 says that some of it may not have been done".into());
    }
    let text = match text(answer) {
        Ok(text) => text,
        Err(why) => return Some(why),
    };
    let body: Value = serde_json::from_str(text).ok()?;
    said_no(&body, status == ACCEPTED && !is_named, DEPTH_MAX)
}

/// Why the target accepts no calls for longer than one can wait, and its `Retry-After`: a quota is
/// exceeded, or an answer that `is_retried` asks for more time than is `left`.
pub(super) fn throttled(
    answer: &OutboundAnswer,
    target: &HttpTarget,
    is_retried: bool,
    left: Duration,
) -> Option<(String, Duration)> {
    let is_said = |sign: &AnswerSign| {
        StatusRange::any_holds(&sign.status, answer.status) && says(answer, &sign.when)
    };
    let asked = answer.retry_after().unwrap_or_default();
    let line = answer.status_line();
    let why = if target.over_quota.as_ref().is_some_and(is_said) {
        format!("quota exceeded: the target answered {line}, and accepts no calls for now")
    } else if is_retried && asked > left {
        format!(
            "rate limited: the target answered {line} with a `Retry-After` of {} s",
            asked.as_secs()
        )
    } else {
        return None;
    };
    Some((why, asked))
}

/// Whether the body of an answer has all these values.
pub(super) fn says(answer: &OutboundAnswer, checks: &[AnswerCheck]) -> bool {
    let body = json(answer);
    checks.iter().all(|check| holds(body.as_ref(), check))
}

pub(super) fn json(answer: &OutboundAnswer) -> Option<Value> {
    serde_json::from_str(text(answer).ok()?).ok()
}

/// Whether the body has a value at a path; in a list every item must have it.
pub(super) fn holds(body: Option<&Value>, check: &AnswerCheck) -> bool {
    fn at(value: &Value, path: &str, wanted: &Value) -> bool {
        if let Value::Array(items) = value {
            return !items.is_empty() && items.iter().all(|item| at(item, path, wanted));
        }
        let (name, rest) = path.split_once('.').unwrap_or((path, ""));
        match (value.get(name), rest) {
            (Some(found), "") => gate::is_same(found, wanted),
            (Some(found), rest) => at(found, rest, wanted),
            (None, _) => false,
        }
    }
    let wanted = serde_json::from_str(&check.value).unwrap_or_default();
    body.is_some_and(|body| at(body, &check.path, &wanted))
}

fn said_no(body: &Value, may_be_pending: bool, depth: usize) -> Option<String> {
    if depth == 0 {
        return None;
    }
    match body {
        Value::Array(items) => {
            items.iter().find_map(|item| said_no(item, may_be_pending, depth - 1))
        }
        Value::Object(members) => members.iter().find_map(|(name, value)| {
            let letters = name.replace(['_', '-'], "").to_ascii_lowercase();
            let is_in = |list: &[&str]| list.contains(&letters.as_str());
            let is_no = is_in(&ERRORS) && is_something(value)
                || is_in(&FLAGS) && *value == Value::Bool(false)
                || is_in(&FAILURES) && *value == Value::Bool(true)
                || is_in(&["status", "state", "result"])
                    && value.as_str().is_some_and(|word| {
                        let word = word.to_ascii_lowercase();
                        // What has an id is a record, and its status a field.
                        depth == DEPTH_MAX
                            && !members.contains_key("id")
                            && REFUSALS.contains(&&*word)
                            || may_be_pending && PENDING.contains(&&*word)
                    });
            if is_no {
                return Some(format!("its body says `{name}`: {}", short(value)));
            }
            said_no(value, may_be_pending, depth - 1)
        }),
        _ => None,
    }
}

/// Not `null`, `false`, 0 or an empty list.
fn is_something(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => false,
        Value::Bool(true) => true,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.trim().is_empty() && text != "0",
        Value::Array(items) => !items.is_empty(),
        Value::Object(members) => !members.is_empty(),
    }
}

fn short(value: &Value) -> String {
    const CHARACTERS_MAX: usize = 120;
    let text = value.to_string();
    match text.char_indices().nth(CHARACTERS_MAX) {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_body_may_say_no_under_any_status() {
        let cases = [
            (json!({"data": null, "errors": [{"message": "denied"}]}),   Some("errors")),
            (json!([{"id": "1", "success": true}, {"success": false}]),  Some("success")),
            (json!({"ok": false, "error": "not_found"}),                 Some("ok")),
            (json!({"data": {"contactUpdate": {"userErrors": [{}]}}}),   Some("userErrors")),
            (json!({"results": [{"id": 1}], "error_code": "E17"}),       Some("error_code")),
            (json!({"status": "FAILED"}),                                Some("status")),
            (json!({"id": 1, "success": true, "errors": []}),            None),
            (json!({"ok": true, "error": null, "error_code": 0}),        None),
            (json!({"status": "pending"}),                               None),
            (json!({"id": 4, "status": "rejected"}),                     None),
            (json!({"id": 7, "phone": "error"}),                         None),
            (json!("ok"),                                                None),
        ];
        for (body, expected) in cases {
            let found = said_no(&body, false, DEPTH_MAX);
            let name = found.as_deref().and_then(|why| why.split('`').nth(1));
            assert_eq!(name, expected, "{body}: {found:?}");
        }
        assert!(said_no(&json!({"status": "pending"}), true, DEPTH_MAX).is_some());
    }

    #[test]
    fn a_document_may_say_what_counts() {
        let body = json!({"results": [{"success": true}, {"success": true}], "code": 0});
        let check =
            |path: &str, value: &str| AnswerCheck { path: path.into(), value: value.into() };
        assert!(holds(Some(&body), &check("results.success", "true")));
        assert!(holds(Some(&body), &check("code", "0.0")));
        assert!(!holds(Some(&body), &check("results.success", "false")));
        assert!(!holds(Some(&body), &check("nothing", "null")));
        assert!(!holds(None, &check("code", "0")));
    }
}

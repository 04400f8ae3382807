//! Logs of OpenTelemetry over HTTP, in JSON: each line is the body of one record.
//!
//! A collector may accept a request and reject records of it. The protocol has clients drop those;
//! an audit log has no gaps, so the part is sent again until the collector is repaired.

use gate::ids::unix_ms;
use outbound::OutboundAnswer;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::sinks::SinkContext;
use crate::sinks::lines::Line;
use crate::sinks::send::{self, Part, SendGuard};
use crate::undelivered::Undelivered;

/// `SEVERITY_NUMBER_INFO`.
const SEVERITY: u8 = 9;

/// Posts a part to a url with headers that may hold secrets.
pub(super) async fn post(
    context: &SinkContext,
    part: &Part,
    (url, written): (&str, &[(String, String)]),
    wanted: SendGuard<'_>,
) -> Result<(), Undelivered> {
    let (url, host) = send::resolved(context, part, url).await?;
    let mut headers = vec![("Content-Type".to_owned(), "application/json".to_owned())];
    for (name, value) in written {
        let value = context.secrets.resolve(value, &part.namespace, &host).await?;
        headers.push((name.clone(), value.expose().to_owned()));
    }
    let body = request(&part.lines, unix_ms()).to_string().into_bytes();
    let sent = Instant::now();
    let answer = match send::post(context, &url, headers, body, wanted).await {
        Err(undelivered) if undelivered.is_unauthorized => {
            // The part is sent again, with another access token.
            let texts = written.iter().map(|(_, value)| value.as_str());
            context.secrets.renew(texts, sent).await;
            return Err(undelivered);
        }
        answer => answer?,
    };
    let why = match refused(&answer.body) {
        Some(0) => return Ok(()),
        Some(count) => format!("the collector refused {count} records of an accepted request"),
        None => not_a_collectors(&answer),
    };
    Err(Undelivered::because(why))
}

/// The body is not quoted: it may echo a secret.
fn not_a_collectors(answer: &OutboundAnswer) -> String {
    let (status, kind) = (answer.status_line(), answer.header("content-type").unwrap_or_default());
    let what = if let Some(encoding) = answer.header("content-encoding") {
        format!("a body compressed with {encoding:.16}")
    } else if kind.contains("html") || answer.body.trim_ascii_start().starts_with(b"<") {
        "a web page, perhaps a login form".into()
    } else if answer.truncated {
        format!("more than {} bytes", answer.body.len())
    } else {
        "a body that is not an OTLP/JSON response".into()
    };
    format!("the collector answered {status} with {what}")
}

fn request(lines: &[Line], now_ms: u64) -> Value {
    let text = |value: &str| json!({ "stringValue": value });
    // Whole numbers of 64 bits are text in this encoding.
    let nanoseconds = |ms: u64| format!("{ms}000000");
    let records = lines.iter().map(|line| {
        let mut record = json!({
            "observedTimeUnixNano": nanoseconds(now_ms),
            "severityNumber": SEVERITY,
            "severityText": "INFO",
            "eventName": format!("quorum_gate.{}", line.kind),
            "body": text(&line.text),
        });
        if let Some(at) = line.at {
            record["timeUnixNano"] = nanoseconds(at.0).into();
        }
        if let Some(trace) = line.trace {
            record["traceId"] = trace.trace_id_hex().into();
            record["spanId"] = trace.span_id_hex().into();
            record["flags"] = u8::from(trace.is_sampled).into();
        }
        record
    });
    let service = json!({ "key": "service.name", "value": text("quorum-gate") });
    let scope = json!({ "name": "quorum-gate.audit" });
    let records: Vec<Value> = records.collect();
    json!({
        "resourceLogs": [{
            "resource": { "attributes": [service] },
            "scopeLogs": [{ "scope": scope, "logRecords": records }],
        }],
    })
}

/// Records that an answer reports as rejected; `None` if it is not in the protocol's form, such as
/// a login page, or a list of errors that was cut off.
fn refused(answer: &[u8]) -> Option<u64> {
    let answer = types::text::unmarked(answer);
    if answer.trim_ascii().is_empty() {
        return Some(0);
    }
    let answer: Value = serde_json::from_slice(answer).ok().filter(Value::is_object)?;
    match &answer["partialSuccess"]["rejectedLogRecords"] {
        Value::Null => Some(0),
        count => count.as_u64().or_else(|| count.as_str()?.parse().ok()),
    }
}

#[cfg(test)]
mod tests {
    use types::LogTime;

    use super::*;

    #[test]
    fn requests_are_those_of_the_protocol() {
        let line = |at, kind, text: &str| Line { at, kind, text: text.into(), trace: None };
        let lines = [line(None, "head", "{}"), line(Some(LogTime(1)), "frozen", "{\"a\":1}")];
        let record = |name: &str, text: &str| {
            json!({
                "observedTimeUnixNano": "7000000", "severityNumber": 9, "severityText": "INFO",
                "eventName": name, "body": { "stringValue": text },
            })
        };
        let mut second = record("quorum_gate.frozen", "{\"a\":1}");
        second["timeUnixNano"] = "1000000".into();
        let expected = json!([record("quorum_gate.head", "{}"), second]);
        let request = request(&lines, 7);
        assert_eq!(request["resourceLogs"][0]["scopeLogs"][0]["logRecords"], expected);
    }

    #[test]
    #[rustfmt::skip]
    fn refused_records_are_seen() {
        let cases = [
            ("",                                                                  Some(0)),
            ("{}",                                                                Some(0)),
            (r#"{"partialSuccess":{}}"#,                                          Some(0)),
            (r#"{"partialSuccess":{"rejectedLogRecords":"0"}}"#,                  Some(0)),
            (r#"{"partialSuccess":{"rejectedLogRecords":"3","errorMessage":""}}"#, Some(3)),
            (r#"{"partialSuccess":{"rejectedLogRecords":3}}"#,                    Some(3)),
            (r#"{"partialSuccess":{"errorMessage":"line 1: too long, line 2: to"#, None),
            ("<html>Log in</html>",                                               None),
        ];
        for (answer, count) in cases {
            assert_eq!(refused(answer.as_bytes()), count, "{answer}");
        }
    }
}

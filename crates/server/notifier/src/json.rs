//! JSON in the format of its receiver, by the template of a channel.
//!
//! Every text is bounded, so a body that names each variable once fits the 28 KB of Teams.
//! Invariant: no value adds a member or ends a text, and no template sees a secret.

use std::time::Duration;

use audit_json::times::iso;
use gate::{Dispatch, TargetChanges};
use serde_json::{Value, json};
use templates::body::escaped;
use templates::data::of_json;
use templates::secret_marks::{Marks, Piece};
use templates::template::{self, TemplateKind};
use types::{Channel, JsonChannel, Notice};

use crate::context::{Context, json_request};
use crate::message::{Message, REASON_CHARS_MAX, Style, asked_people, sample};
use crate::test_message::TEST_EVENT;
use crate::undelivered::{Undelivered, host_of};

/// Bytes of `summary`: PagerDuty takes 1,024 characters.
const SUMMARY_BYTES_MAX: usize = 1_024;
/// Statuses that refuse the body itself, which is the same at every attempt.
const FINAL: [u16; 3] = [400, 413, 422];
/// After a 429 without `Retry-After`, as PagerDuty's Events API asks.
const UNNAMED_WAIT: Duration = Duration::from_secs(30);

/// Tries a template with each of its events, with and without the values that may be null.
pub(crate) fn check(
    json: &JsonChannel,
    events: &[Notice],
    page: Option<&str>,
) -> Result<(), String> {
    let hidden = Marks::draw()?.hide(&json.body)?;
    let has = |page| {
        let all = variables(&sample(Notice::Held, true), &[], page);
        let names = all.as_object().into_iter().flat_map(|all| all.keys().map(String::as_str));
        template::check(&hidden, TemplateKind::Text, &names.collect::<Vec<_>>())
    };
    has(Some(""))?;
    has(page).map_err(|_| "`link` needs `outbound.page_url` in the nodes' configuration")?;
    // An escalation may come to a channel that asks for `held`.
    let escalated = events.contains(&Notice::Held).then_some(&Notice::Escalated);
    for notice in events.iter().chain(escalated) {
        for is_full in [true, false] {
            let values = variables(&sample(*notice, is_full), &[], page);
            rendered(json, &values).map_err(|why| format!("for `{}`: {why}", notice.name()))?;
        }
    }
    Ok(())
}

/// Sends one request.
pub(crate) async fn send(
    context: &Context,
    (channel, json): (&Channel, &JsonChannel),
    dispatch: &Dispatch,
    others: &[Dispatch],
) -> Result<(), Undelivered> {
    let (secrets, namespace) = (&context.secrets, dispatch.namespace_name.as_str());
    let values = variables(dispatch, others, context.page.as_deref());
    let (marks, text) = rendered(json, &values).map_err(|detail| Undelivered {
        detail: Some(detail),
        ..Undelivered::because("the channel's template cannot be filled in")
    })?;
    let url = secrets.resolve_url(&channel.url, namespace).await?;
    let host = host_of(url.expose())?;
    let mut headers = vec![("X-Gate-Delivery-ID".to_owned(), dispatch.row.id.to_string())];
    for (name, value) in &json.headers {
        let value = secrets.resolve(value, namespace, &host).await?;
        headers.push((name.clone(), value.expose().to_owned()));
    }
    let mut body = String::with_capacity(text.len());
    for piece in marks.split(&text) {
        match piece {
            Piece::Text(text) => body.push_str(text),
            // In a mapping a reference is always between quotes.
            Piece::Secret { name, .. } => {
                body.push_str(&escaped(secrets.reveal(name, namespace, &host).await?.expose()));
            }
        }
    }
    let request = json_request(url.expose().to_owned(), headers, body.into_bytes());
    let answer = context.client.send(request).await?;
    if (200..300).contains(&answer.status) {
        return Ok(());
    }
    let told = Undelivered::answered(&answer);
    let wait = told.wait.map(|_| answer.retry_after().unwrap_or(UNNAMED_WAIT));
    Err(Undelivered { is_final: FINAL.contains(&answer.status), wait, ..told })
}

/// The body, with marks in place of its secrets.
fn rendered(json: &JsonChannel, values: &Value) -> Result<(Marks, String), String> {
    let mut marks = Marks::draw()?;
    let body = template::render_body(&marks.hide(&json.body)?, &of_json(values), &marks)?;
    match serde_json::from_str::<Value>(&body.text) {
        Ok(_) => Ok((marks, body.text)),
        Err(error) => Err(format!("it does not become JSON: {error}")),
    }
}

/// What a template sees. With several events, all but the message is of the first.
fn variables(dispatch: &Dispatch, others: &[Dispatch], page: Option<&str>) -> Value {
    let Message { title, lines, link, .. } = Message::of(dispatch, others, page, Style::Plain);
    let mut summary = format!("{title}. {}", lines.join(". ").replace("• ", ""));
    if summary.len() > SUMMARY_BYTES_MAX {
        summary.truncate(summary.floor_char_boundary(SUMMARY_BYTES_MAX - '…'.len_utf8()));
        summary.push('…');
    }
    let Dispatch { row, intent, .. } = dispatch;
    let counts = match intent.changes {
        TargetChanges::Read(counts) => Some(counts),
        _ => None,
    };
    let cleared_fields = counts.filter(|counts| !counts.is_incomplete || counts.cleared_fields > 0);
    let reason = row.reason.as_deref().unwrap_or_default();
    let mut all = json!({
        "event": if dispatch.is_test { TEST_EVENT } else { row.notice.name() },
        "title": title,
        "text": lines.join("\n"),
        "summary": summary,
        "count": others.len() + 1,
        "actor": Style::Plain.name(&row.actor),
        "reason": Style::Plain.words(reason, REASON_CHARS_MAX),
        "fired_at": iso(row.fired_at),
        "asked": asked_people(intent),
        "intent": {
            "id": row.intent.to_string(),
            "namespace": dispatch.namespace_name,
            "resource": Style::Plain.name(&dispatch.destination),
            "agent": Style::Plain.name(&dispatch.agent),
            "expires_at": iso(intent.expires_at),
            "records": dispatch.record_count,
            "cleared_fields": cleared_fields.map(|counts| counts.cleared_fields),
            "missing_records": counts.map(|counts| counts.unknown),
        },
    });
    if let Some(link) = link {
        all["link"] = link.into();
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{dispatch, longest};

    const PAGE: Option<&str> = Some("https://gate.example");

    fn channel(body: &str) -> JsonChannel {
        JsonChannel { headers: Vec::new(), body: body.into(), merges: false }
    }

    #[test]
    #[rustfmt::skip]
    fn a_template_is_tried_when_it_is_put() {
        let cases = [
            (r#"{"a":"{{ title }} ${secret:a}","b":{{ (intent.records) | tojson }}}"#, PAGE, ""),
            (r#"{"a":"{{ link }}"}"#,             PAGE, ""),
            (r#"{"a":"{{ link }}"}"#,             None, "`link` needs `outbound.page_url`"),
            (r#"{"a":"{{ payload }}"}"#,          PAGE, "there is no variable `payload`"),
            (r#"{"a":"{{ intent.di }}"}"#,        PAGE, "for `held`: line 1: undefined value"),
            (r#"{"a":"n {{ intent.records }}"}"#, PAGE, "a value is null"),
            (r#"{"a":"{{ title"}"#,               PAGE, "syntax error"),
            (r#"{"a":"{{ '${secret:a}' }}"}"#,    PAGE, "put it outside of them"),
            (r#"{"a":"{{ intent.x if event == 'expired' else 1 }}"}"#, PAGE, "for `expired`"),
        ];
        for (body, page, expected) in cases {
            let found = check(&channel(body), &[Notice::Held, Notice::Expired], page).err();
            let why = found.unwrap_or_default();
            let fits = why.contains(expected) && why.is_empty() == expected.is_empty();
            assert!(fits, "{body}: {why}");
        }
    }

    #[test]
    fn a_value_stays_a_value() {
        let mut held = dispatch(Notice::Held);
        held.agent = r#"x","b":"${secret:a} \"#.into();
        let json = channel(r#"{"a":"by {{ intent.agent | safe }}"}"#);
        let (marks, text) = rendered(&json, &variables(&held, &[], None)).unwrap();
        assert_eq!(marks.split(&text).len(), 1, "no secret is filled in");
        let expected = json!({ "a": format!("by {}", held.agent) });
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), expected);
    }

    #[test]
    fn the_longest_values_fit_teams_and_pagerduty() {
        for others in [vec![], vec![longest(Notice::Held, "😀"); 20]] {
            let all = variables(&longest(Notice::Held, "😀"), &others, PAGE);
            assert!(all["summary"].as_str().unwrap().len() <= 1_024);
            assert!(all.to_string().len() < 24_000, "{}", all.to_string().len());
        }
    }

    #[test]
    fn the_page_names_every_variable() {
        let page = include_str!("../../../../docs/reference/channels.md");
        let all = variables(&dispatch(Notice::Held), &[], PAGE);
        for name in [&all, &all["intent"]].iter().flat_map(|all| all.as_object().unwrap().keys()) {
            assert!(page.contains(&format!("`{name}`")), "{name} is not on the page");
        }
    }
}

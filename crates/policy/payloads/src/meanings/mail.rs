//! Declared recipients and attachments, from fields or from a whole mail.

use std::borrow::Cow;

use serde_json::Value;

use super::evaluation::{Evaluation, leaves};
use crate::reading::encoded::from_base64;
use crate::reading::mail::attachment_names;
use crate::recipients::{self, Recipient};
use crate::text::{excerpt, mailbox};

/// What a declared `mime` contains.
#[derive(Default)]
pub(super) struct Mime {
    recipients: Vec<Recipient>,
    attachments: Vec<String>,
}

pub(super) fn read_mime(source: &str, evaluation: &Evaluation<'_>) -> Result<Mime, String> {
    let unreadable = || "the value of `mime` is not a mail that the gate can read".to_owned();
    let sent = match evaluation.value(source)? {
        Value::Null => return Ok(Mime::default()),
        Value::String(text) => text,
        _ => return Err(unreadable()),
    };
    // Every header has a colon, and base64 has none.
    let bytes = if sent.contains(':') {
        Cow::Borrowed(sent.as_bytes())
    } else {
        let digits = sent.trim().trim_end_matches('=');
        Cow::Owned(from_base64(digits.as_bytes()).ok_or_else(unreadable)?)
    };
    let text = String::from_utf8_lossy(&bytes);
    let attachments = attachment_names(&text).ok_or_else(unreadable)?;
    Ok(Mime { recipients: recipients::from_headers(&text)?, attachments })
}

pub(super) fn recipients(
    sources: &[String],
    mime: &Mime,
    evaluation: &Evaluation<'_>,
) -> Result<Vec<Recipient>, String> {
    let mut found = mime.recipients.clone();
    for source in sources {
        let (value, field) = (evaluation.value(source)?, excerpt(source));
        for item in leaves(&value) {
            let text = item.as_str().ok_or_else(|| format!("`{field}` must give strings"))?;
            for (written, address) in mailbox::list(text) {
                let address = address.map_err(|why| {
                    format!("{} in `{field}` {why}", Value::from(excerpt(written)))
                })?;
                found.push(Recipient { address, field: field.clone() });
            }
        }
    }
    Ok(found)
}

pub(super) fn attachments(
    sources: &[String],
    mime: &Mime,
    evaluation: &Evaluation<'_>,
) -> Result<Vec<String>, String> {
    let mut names = mime.attachments.clone();
    for source in sources {
        add_names(evaluation.value(source)?, &mut names);
    }
    Ok(names)
}

/// A file counts even if its name is blank.
fn add_names(value: Value, names: &mut Vec<String>) {
    match value {
        Value::Null => {}
        Value::Array(items) => items.into_iter().for_each(|item| add_names(item, names)),
        Value::String(name) => names.push(name),
        _ => names.push(String::new()),
    }
}

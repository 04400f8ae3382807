//! Answers that come in pages: the signs of a next page, and the joining of pages.
//!
//! Invariant: a list that exceeds a limit is a failure, never a shorter list.

use outbound::OutboundAnswer;
use serde_json::{Map, Value};
use types::limits::{LOOKUP_ANSWER_BYTES_MAX, LOOKUP_PAGES_MAX};

use super::too_large;

/// The last word of a name such as `nextPageToken`, as opposed to `next_payment_date`.
const POINTERS: [&str; 7] = ["page", "token", "cursor", "offset", "link", "url", "uri"];

/// The pages before the last one.
#[derive(Default)]
pub(super) struct Pages {
    items: Vec<Value>,
    count: usize,
    bytes: usize,
}

impl Pages {
    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Adds a page that has a successor.
    pub(super) fn push(&mut self, page: &str) -> Result<(), String> {
        self.count += 1;
        self.bytes += page.len();
        if self.count == LOOKUP_PAGES_MAX {
            return Err(format!(
                "the answer has more than {LOOKUP_PAGES_MAX} pages; ask for larger pages"
            ));
        }
        if self.bytes > LOOKUP_ANSWER_BYTES_MAX {
            return Err(too_large());
        }
        self.items.append(list(&mut page.parse().unwrap_or_default())?);
        Ok(())
    }

    /// The last page, with the items of all pages in its list.
    pub(super) fn join(self, last: String) -> Result<String, String> {
        if self.is_empty() {
            return Ok(last);
        }
        let mut joined: Value = last.parse().unwrap_or_default();
        list(&mut joined)?.splice(..0, self.items);
        Ok(joined.to_string())
    }
}

/// The target of the link with the relation `next` (RFC 8288).
pub(super) fn next_link(answer: &OutboundAnswer) -> Option<String> {
    let is_next = |parameter: &&str| {
        parameter.split_once('=').is_some_and(|(name, value)| {
            name.trim().eq_ignore_ascii_case("rel")
                && value.split([' ', '\t', '"', '\'']).any(|word| word.eq_ignore_ascii_case("next"))
        })
    };
    answer.header_lines("link").iter().flat_map(|line| split(line, ',')).find_map(|link| {
        let parts = split(link, ';');
        let (target, parameters) = parts.split_first()?;
        parameters.iter().any(is_next).then(|| target.trim().trim_matches(['<', '>']).to_owned())
    })
}

/// The header or member, other than a `Link`, which says that there are more items than in `json`.
pub(super) fn sign_of_more(answer: &OutboundAnswer, json: &str) -> Option<String> {
    let mut body: Value = json.parse().ok()?;
    if let Ok(items) = list(&mut body) {
        let total = |name| answer.header(name)?.rsplit('/').next()?.trim().parse::<usize>().ok();
        for name in ["content-range", "x-total-count"] {
            if total(name).is_some_and(|total| total > items.len()) {
                return Some(name.into());
            }
        }
    }
    pointer(body.as_object().filter(|_| has_list(&body))?, true).map(Into::into)
}

/// The items of a page, which is a list or an object with exactly one list.
fn list(page: &mut Value) -> Result<&mut Vec<Value>, &'static str> {
    let found = match page {
        Value::Object(members) => {
            let mut lists = members.values_mut().filter_map(Value::as_array_mut);
            lists.next().filter(|_| lists.next().is_none())
        }
        other => other.as_array_mut(),
    };
    found.ok_or("the pages cannot be joined: each must be a list, or an object with one list")
}

fn has_list(value: &Value) -> bool {
    value.is_array() || value.as_object().is_some_and(|members| members.values().any(has_list))
}

/// The member that points to a next page. The items of lists are data, and are not searched.
fn pointer(members: &Map<String, Value>, is_top: bool) -> Option<&str> {
    members.iter().find_map(|(name, value)| {
        // `@odata.nextLink` and `next_link` both become `nextlink`.
        let word = name.rsplit('.').next()?.replace(['_', '-'], "").to_ascii_lowercase();
        let is_set = match value {
            Value::Null | Value::Array(_) => false,
            Value::Bool(flag) => *flag,
            Value::Number(number) => number.as_u64().is_some_and(|number| number > 0),
            Value::String(text) => !text.is_empty(),
            Value::Object(members) => members.values().any(|value| !value.is_null()),
        };
        let is_pointer = match word.as_str() {
            "hasmore" | "hasnext" | "hasnextpage" => true,
            // A record may have a field of this name, such as the next step of a workflow.
            "next" => value.as_str().map_or(!is_top, |text| text.contains(['/', '?'])),
            _ => word.starts_with("next") && POINTERS.iter().any(|end| word.ends_with(end)),
        };
        if is_set && is_pointer { Some(name.as_str()) } else { pointer(value.as_object()?, false) }
    })
}

/// Splits a header at a separator that is outside of `<…>` and of quotes.
fn split(text: &str, separator: char) -> Vec<&str> {
    let (mut closer, mut is_escaped) = (None, false);
    let is_separator = |letter: char| {
        match (closer, letter) {
            _ if is_escaped => is_escaped = false,
            (Some('"'), '\\') => is_escaped = true,
            (Some(end), _) if end == letter => closer = None,
            (None, '<') => closer = Some('>'),
            (None, '"') => closer = Some('"'),
            _ => {}
        }
        closer.is_none() && letter == separator
    };
    text.split(is_separator).collect()
}

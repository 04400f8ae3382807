//! Forms and queries, with the bracket notation of Stripe, Rails and PHP.
//!
//! Invariant: a form that two servers could read differently is refused.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode, utf8_percent_encode};
use serde_json::{Map, Value};

/// Levels in the name of a form's field.
const FORM_DEPTH_MAX: usize = 16;
/// Names in a form, counting each one in brackets.
const FORM_NAMES_MAX: usize = 100_000;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Names and values, in their order.
pub type Pairs = Vec<(String, String)>;

/// Decodes the fields of a form.
///
/// # Errors
/// A field that is not text in UTF-8, or too many fields.
pub fn decode(bytes: &[u8]) -> Result<Pairs, String> {
    let (mut pairs, mut names) = (Pairs::new(), 0);
    for field in bytes.split(|byte| *byte == b'&').filter(|field| !field.is_empty()) {
        let mut parts = field.splitn(2, |byte| *byte == b'=');
        let name = text(parts.next().unwrap_or_default())?;
        names += 1 + name.matches('[').count();
        if names > FORM_NAMES_MAX {
            return Err(format!("a form can have at most {FORM_NAMES_MAX} fields"));
        }
        pairs.push((name, text(parts.next().unwrap_or_default())?));
    }
    Ok(pairs)
}

/// Escapes everything that a server could take for a separator.
#[must_use]
pub fn encode(pairs: &[(String, String)]) -> String {
    let escape = |text: &str| utf8_percent_encode(text, ESCAPED).to_string();
    let fields = pairs.iter().map(|(name, value)| format!("{}={}", escape(name), escape(value)));
    fields.collect::<Vec<_>>().join("&")
}

/// Builds the payload: `a[b]=1&c[0]=2` becomes `{"a": {"b": "1"}, "c": ["2"]}`.
///
/// # Errors
/// A malformed name, or two fields for one place.
pub fn nest(pairs: &[(String, String)]) -> Result<Value, String> {
    let mut members = Map::new();
    for (name, value) in pairs {
        let (place, appends) = name.strip_suffix("[]").map_or((&name[..], false), |to| (to, true));
        let keys = keys(place, appends)
            .ok_or_else(|| format!("the field name `{name:.80}` is malformed"))?;
        insert(&mut members, &keys, value, appends)
            .ok_or_else(|| format!("the field `{name:.80}` conflicts with an earlier one"))?;
    }
    members.values_mut().for_each(make_lists);
    Ok(Value::Object(members))
}

/// The reverse of [`nest`]. Numbers and Booleans become text. Returns `None` if no form says
/// exactly this, as for a null or an empty list.
#[must_use]
pub fn flatten(mut payload: Value) -> Option<Pairs> {
    let mut pairs = Pairs::new();
    for (name, value) in payload.as_object_mut()? {
        add_fields(name.clone(), value, &mut pairs);
    }
    (nest(&pairs).ok()? == payload).then_some(pairs)
}

fn text(encoded: &[u8]) -> Result<String, String> {
    let spaced: Vec<u8> =
        encoded.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect();
    let decoded = String::from_utf8(percent_decode(&spaced).collect()).ok();
    decoded.filter(|text| !text.contains('\0')).ok_or_else(|| "a field is not text in UTF-8".into())
}

fn keys(name: &str, appends: bool) -> Option<Vec<&str>> {
    let keys: Vec<&str> = match name.split_once('[') {
        None => vec![name],
        Some((first, rest)) => {
            [first].into_iter().chain(rest.strip_suffix(']')?.split("][")).collect()
        }
    };
    let are_plain = keys.iter().all(|key| !key.is_empty() && !key.contains(['[', ']']));
    // PHP ignores spaces before a name.
    (are_plain && keys.len() + usize::from(appends) <= FORM_DEPTH_MAX && !name.starts_with(' '))
        .then_some(keys)
}

fn insert(
    mut members: &mut Map<String, Value>,
    keys: &[&str],
    value: &str,
    appends: bool,
) -> Option<()> {
    let (last, parents) = keys.split_last()?;
    for key in parents {
        members = members.entry(*key).or_insert_with(|| Map::new().into()).as_object_mut()?;
    }
    if appends {
        members.entry(*last).or_insert(Value::Array(Vec::new())).as_array_mut()?.push(value.into());
        return Some(());
    }
    members.insert((*last).to_owned(), value.into()).is_none().then_some(())
}

/// Turns every object with the keys 0, 1, 2 and so on into a list.
fn make_lists(value: &mut Value) {
    let Value::Object(members) = value else { return };
    members.values_mut().for_each(make_lists);
    let indexes = (0..members.len()).map(|index| index.to_string());
    if indexes.clone().all(|index| members.contains_key(&index)) {
        *value = indexes.filter_map(|index| members.remove(&index)).collect();
    }
}

fn add_fields(name: String, value: &mut Value, pairs: &mut Pairs) {
    match value {
        Value::Null => {}
        Value::String(text) => pairs.push((name, text.clone())),
        Value::Bool(_) | Value::Number(_) => {
            *value = Value::String(value.to_string());
            add_fields(name, value, pairs);
        }
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                add_fields(format!("{name}[{index}]"), item, pairs);
            }
        }
        Value::Object(members) => {
            for (key, member) in members {
                add_fields(format!("{name}[{key}]"), member, pairs);
            }
        }
    }
}

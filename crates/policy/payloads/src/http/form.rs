//! Forms and queries, with the bracket notation of Stripe, Rails and PHP.
//!
//! Invariant: a form that two servers could read differently is refused.

use std::collections::BTreeSet;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode, utf8_percent_encode};
use serde_json::{Map, Value};

/// Levels in the name of a form's field.
const FORM_DEPTH_MAX: usize = 16;
/// Names in a form, counting each one in brackets.
pub(super) const FORM_NAMES_MAX: usize = 100_000;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Names and values, in their order.
pub type Pairs = Vec<(String, String)>;

/// The fields of a payload while they are collected.
struct Flattened<'l> {
    fields: Vec<(String, Value)>,
    lists: &'l [String],
    is_field: fn(&Value) -> bool,
}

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
    nest_values(pairs.iter().map(|(name, value)| (name.as_str(), value.as_str().into())), &[])
}

/// The same for fields of any type. The values of a name in `lists` become a list.
///
/// # Errors
/// As for [`nest`].
pub fn nest_values<'n>(
    fields: impl Iterator<Item = (&'n str, Value)>,
    lists: &[String],
) -> Result<Value, String> {
    let lists: BTreeSet<&str> = lists.iter().map(String::as_str).collect();
    let mut members = Map::new();
    for (name, value) in fields {
        let (place, appends) =
            name.strip_suffix("[]").map_or((name, lists.contains(name)), |to| (to, true));
        let keys = keys(place, appends)
            .ok_or_else(|| format!("the field name `{name:.80}` is malformed"))?;
        insert(&mut members, &keys, value, appends).ok_or_else(|| {
            format!(
                "the field `{name:.80}` conflicts with an earlier one; if the service takes it \
                 several times, add it to the route's `lists`"
            )
        })?;
    }
    members.values_mut().for_each(make_lists);
    Ok(Value::Object(members))
}

/// The reverse of [`nest_values`]. Numbers and Booleans become text. Returns `None` if no form says
/// exactly this, as for a null or an empty list.
#[must_use]
pub fn flatten(payload: Value, lists: &[String]) -> Option<Pairs> {
    let fields = flatten_values(payload, lists, |_| false)?.into_iter();
    fields.map(|(name, value)| Some((name, value.as_str()?.to_owned()))).collect()
}

/// The same for a form in which some objects are the value of one field.
pub(super) fn flatten_values(
    mut payload: Value,
    lists: &[String],
    is_field: fn(&Value) -> bool,
) -> Option<Vec<(String, Value)>> {
    let mut flat = Flattened { fields: Vec::new(), lists, is_field };
    for (name, value) in payload.as_object_mut()? {
        flat.add(name.clone(), value);
    }
    let fields = flat.fields.iter().map(|(name, value)| (name.as_str(), value.clone()));
    (nest_values(fields, lists).ok()? == payload).then_some(flat.fields)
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
    value: Value,
    appends: bool,
) -> Option<()> {
    let (last, parents) = keys.split_last()?;
    for key in parents {
        members = members.entry(*key).or_insert_with(|| Map::new().into()).as_object_mut()?;
    }
    if appends {
        members.entry(*last).or_insert(Value::Array(Vec::new())).as_array_mut()?.push(value);
        return Some(());
    }
    members.insert((*last).to_owned(), value).is_none().then_some(())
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

impl Flattened<'_> {
    fn add(&mut self, name: String, value: &mut Value) {
        match value {
            Value::Null => {}
            Value::Bool(_) | Value::Number(_) => {
                *value = Value::String(value.to_string());
                self.add(name, value);
            }
            Value::Array(items) => {
                let is_repeated = self.lists.contains(&name);
                for (index, item) in items.iter_mut().enumerate() {
                    self.add(
                        if is_repeated { name.clone() } else { format!("{name}[{index}]") },
                        item,
                    );
                }
            }
            _ if value.is_string() || (self.is_field)(value) => {
                self.fields.push((name, value.clone()));
            }
            _ => {
                for (key, member) in value.as_object_mut().into_iter().flatten() {
                    self.add(format!("{name}[{key}]"), member);
                }
            }
        }
    }
}

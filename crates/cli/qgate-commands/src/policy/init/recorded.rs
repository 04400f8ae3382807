//! Schemas from the payloads of recorded intents.
//!
//! Invariant: every payload that was read fits its schema, which contains none of its values.

use std::collections::{BTreeMap, BTreeSet};

use client::{Client, Request};
use policy_compiler::folded_name;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{harmless, note};
use serde_json::{Map, Value, json};
use types::limits::PAGE_ROWS_MAX;

use super::files::{Draft, Resource};

/// How many of the newest intents are listed.
const INTENTS_MAX: usize = 10_000;
/// How many payloads of one resource are read.
const SAMPLES_MAX: usize = 100;
/// An object with more names than this is a map, whose keys are data.
const FIELDS_MAX: usize = 200;
/// Values below this depth are not described, which keeps a schema within YAML's limit on nesting.
const DEPTH_MAX: usize = 10;

const HEADING: &str = "\
# The fields and types that recorded intents had. Your tools may accept others, such as null, so
# compare each schema with its tool, and list the `required` fields.
#
";

/// The listed intents of one resource.
#[derive(Default)]
struct Samples {
    /// The newest that can be read.
    ids: Vec<String>,
    approved: usize,
    restricted: usize,
}

/// What was seen at one position of the payloads.
#[derive(Default)]
struct Shape {
    types: BTreeSet<&'static str>,
    fields: BTreeMap<String, Shape>,
    is_map: bool,
    items: Option<Box<Shape>>,
}

/// Declares the resources that match `pattern`, or all of them.
pub(super) async fn draft(client: &Client, pattern: Option<&str>) -> Result<Draft, Failure> {
    let samples = usable(samples(client, pattern).await?);
    if samples.is_empty() {
        return Err(Failure::refused("there are no intents to read; nothing was written")
            .next("let the agent submit some, and use the key of a reviewer or an admin"));
    }
    let mut resources = Vec::new();
    for (name, Samples { ids, .. }) in samples {
        let mut shape = Shape::default();
        for id in &ids {
            let intent = client.whole(Request::get(&["v1", "intents", id])).await?.data;
            // The gate builds the payload of a rollback itself.
            if intent.undoes.is_none()
                && let Ok(payload) = serde_json::from_str::<Value>(intent.payload.get())
            {
                let inner: Option<Value> =
                    payload.as_str().and_then(|text| serde_json::from_str(text).ok());
                shape.add(&inner.unwrap_or(payload), 0);
            }
        }
        resources.push(Resource { name, schema: Some(shape.schema()), gate: None });
    }
    Ok(Draft { id: "resources".into(), heading: HEADING.into(), resources })
}

/// Leaves out what cannot be read, and all but the most approved spelling of each name. Declaring
/// a misspelling would stop the gate from holding it.
fn usable(all: BTreeMap<String, Samples>) -> BTreeMap<String, Samples> {
    let mut ranked: Vec<_> = all.into_iter().collect();
    ranked.sort_by_key(|(_, samples)| (samples.approved, samples.ids.len() + samples.restricted));
    let (mut spellings, mut kept) = (BTreeMap::new(), BTreeMap::new());
    for (name, samples) in ranked.into_iter().rev() {
        if samples.restricted > 0 {
            note(&harmless(&format!(
                "skipped the restricted intents of {name}; use the key of someone who may see them"
            )));
        }
        let usual = spellings.entry(folded_name(&name)).or_insert_with(|| name.clone());
        if *usual != name {
            note(&harmless(&format!("skipped {name}, which is another spelling of {usual}")));
        } else if !samples.ids.is_empty() {
            kept.insert(name, samples);
        }
    }
    kept
}

/// Each resource's newest intents.
async fn samples(
    client: &Client,
    pattern: Option<&str>,
) -> Result<BTreeMap<String, Samples>, Failure> {
    let mut samples = BTreeMap::<String, Samples>::new();
    let (mut listed, mut before) = (0, None::<String>);
    while listed < INTENTS_MAX {
        let request = Request::get(&["v1", "intents"])
            .query("limit", PAGE_ROWS_MAX.to_string())
            .query_if("resource", pattern)
            .query_if("before", before.as_deref());
        let page = client.fetch::<api::IntentList>(request).await?.data;
        listed += page.intents.len();
        for row in page.intents.into_iter().filter(|row| is_sample(&row.summary)) {
            let found = samples.entry(row.summary.resource).or_default();
            found.approved += usize::from(matches!(
                row.summary.status,
                api::Status::Approved | api::Status::Succeeded | api::Status::Delivered
            ));
            if row.restricted == Some(true) {
                found.restricted += 1;
            } else if found.ids.len() < SAMPLES_MAX {
                found.ids.push(row.summary.id);
            }
        }
        if page.next.is_none() || page.next == before {
            return Ok(samples);
        }
        before = page.next;
    }
    note(&format!("read only the newest {listed} intents; reach older ones with --resource"));
    Ok(samples)
}

/// A refused call may have had wrong fields, and a name with `*` would be declared as a pattern.
fn is_sample(intent: &api::IntentSummary) -> bool {
    intent.status != api::Status::Blocked
        && intent.redacted.is_none()
        && !intent.resource.contains('*')
}

impl Shape {
    fn add(&mut self, value: &Value, depth: usize) {
        self.types.insert(match value {
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            Value::Array(_) => "array",
            Value::Object(_) => "object",
        });
        if depth == DEPTH_MAX {
            return;
        }
        for item in value.as_array().into_iter().flatten() {
            self.items.get_or_insert_default().add(item, depth + 1);
        }
        for (name, member) in value.as_object().into_iter().flatten() {
            self.is_map |= self.fields.len() > FIELDS_MAX || is_data(name);
            if self.is_map {
                self.fields.clear();
                return;
            }
            self.fields.entry(name.clone()).or_default().add(member, depth + 1);
        }
    }

    fn schema(&self) -> Value {
        let types: Vec<&str> = self.types.iter().copied().collect();
        let mut schema = match types.as_slice() {
            // Null alone does not show what a field contains when it is set.
            [] | ["null"] => json!({}),
            [only] => json!({ "type": only }),
            several => json!({ "type": several }),
        };
        if !self.fields.is_empty() {
            let fields = self.fields.iter().map(|(name, shape)| (name.clone(), shape.schema()));
            schema["properties"] = fields.collect::<Map<_, _>>().into();
        }
        if let Some(items) = &self.items {
            schema["items"] = items.schema();
        }
        schema
    }
}

/// Whether a key is a number, a date or an address, which must not end up in a policy.
fn is_data(key: &str) -> bool {
    !key.contains(char::is_alphabetic) || key.find('@').is_some_and(|position| position > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restricted_intents_and_misspellings_are_not_declared() {
        let read =
            |count, approved| Samples { ids: vec![String::new(); count], approved, restricted: 0 };
        let hidden = Samples { restricted: 1, ..Samples::default() };
        let all = [("Pay", read(1, 1)), ("pay", read(3, 0)), ("mail", read(1, 0)), ("hr", hidden)];
        let kept = usable(all.map(|(name, samples)| (name.to_owned(), samples)).into());
        assert_eq!(kept.into_keys().collect::<Vec<_>>(), ["Pay", "mail"]);
    }

    #[test]
    fn a_schema_has_the_types_of_all_samples_and_none_of_their_data() {
        let mut shape = Shape::default();
        shape.add(&json!({"total": 5, "note": null, "lines": [{"sku": "a"}], "by": {"x": 1}}), 0);
        shape.add(&json!({"total": "5.10", "lines": [], "by": {"ann@example.com": 1}}), 0);
        let line = json!({"type": "object", "properties": {"sku": {"type": "string"}}});
        let properties = json!({
            "by": {"type": "object"},
            "lines": {"type": "array", "items": line},
            "note": {},
            "total": {"type": ["number", "string"]},
        });
        assert_eq!(shape.schema(), json!({"type": "object", "properties": properties}));
    }
}

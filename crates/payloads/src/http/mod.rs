//! How the payload of a proxied request corresponds to its body.
//!
//! The proxy and the gate share this, so the gate accepts only revisions that the proxy can send.

pub mod form;

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// The entries of `metadata.http.resembles` that count. Any agent can send that list.
pub const RESEMBLED_ROUTES_MAX: usize = 16;
/// No resource is longer than this.
const RESEMBLED_BYTES_MAX: usize = 1_024;

/// The members of `metadata.http` that say how a payload becomes a body.
#[derive(Debug, Deserialize)]
pub struct Encoding {
    /// The format of the body.
    pub format: Format,
    /// What the payload has besides the body.
    pub from_url: FromUrl,
}

/// The format of a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    /// There is no body.
    None,
    /// A JSON object or list.
    Json,
    /// A URL-encoded form.
    Form,
    /// Other text.
    Text,
    /// Anything else.
    Binary,
}

/// The values that a payload takes from the URL.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FromUrl {
    /// The payload is the body with these further fields.
    Fields(BTreeMap<String, String>),
    /// The payload updates the record with this id, in the format of destinations.
    Record(String),
}

/// Whether this is the metadata of a request for which the proxy has no route.
#[must_use]
pub fn is_unmapped(metadata: Option<&Value>) -> bool {
    metadata.is_some_and(|metadata| metadata["http"]["unmapped"] == true)
}

/// The resources of the routes that a request without a route nearly matches.
pub fn resembled_routes(metadata: Option<&Value>) -> impl Iterator<Item = &str> {
    let listed = metadata.filter(|_| is_unmapped(metadata)).map(|all| &all["http"]["resembles"]);
    let names = listed.and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str);
    names.filter(|name| name.len() <= RESEMBLED_BYTES_MAX).take(RESEMBLED_ROUTES_MAX)
}

impl Encoding {
    /// Reads the stored metadata of an intent. Returns `None` unless it has the proxy's form.
    #[must_use]
    pub fn from_metadata(metadata: &str) -> Option<Self> {
        Self::deserialize(crate::json::parse_str(metadata).ok()?.get("http")?).ok()
    }

    /// The body that says exactly what a revised payload says. `restated` has the fields of the
    /// original body that repeat a value from the URL.
    ///
    /// # Errors
    /// What the reviewer must change.
    pub fn body(&self, payload: &Value, restated: Map<String, Value>) -> Result<Vec<u8>, String> {
        let mut body = self.from_url.body(payload)?;
        if let Some(members) = body.as_object_mut() {
            members.extend(restated);
        }
        self.format.encode(body).ok_or_else(|| self.format.requirement().to_owned())
    }
}

impl FromUrl {
    /// The payload for a decoded body.
    #[must_use]
    pub fn payload(&self, mut body: Value) -> Value {
        match self {
            Self::Record(id) => json!({ "records": [{ "id": id, "set": body }] }),
            Self::Fields(added) => {
                if let Some(members) = body.as_object_mut() {
                    members.extend(added.iter().map(|(name, value)| (name.clone(), json!(value))));
                }
                body
            }
        }
    }

    /// The fields of a body that repeat a value from the URL.
    #[must_use]
    pub fn restated_in(&self, body: &Value) -> Map<String, Value> {
        let Self::Fields(added) = self else { return Map::new() };
        added.keys().filter_map(|name| Some((name.clone(), body.get(name)?.clone()))).collect()
    }

    fn body(&self, payload: &Value) -> Result<Value, String> {
        let Self::Fields(added) = self else {
            let set = &payload["records"][0]["set"];
            let fits = set.is_object() && self.payload(set.clone()) == *payload;
            let why = "the URL names the record, so only the fields in its `set` can change";
            return fits.then(|| set.clone()).ok_or_else(|| why.to_owned());
        };
        let mut body = payload.clone();
        for (name, value) in added {
            let revised = body.as_object_mut().and_then(|members| members.shift_remove(name));
            if revised != Some(json!(value)) {
                return Err(format!("{name:?} is part of the URL, so it must stay as it is"));
            }
        }
        Ok(body)
    }
}

impl Format {
    fn encode(self, value: Value) -> Option<Vec<u8>> {
        match self {
            Self::None => value.as_object()?.is_empty().then(Vec::new),
            Self::Json => (value.is_object() || value.is_array()).then(|| value.to_string().into()),
            Self::Form => Some(form::encode(&form::flatten(value)?).into()),
            Self::Text => Some(value.as_str()?.into()),
            Self::Binary => {
                let members = value.as_object().filter(|members| members.len() == 1)?;
                STANDARD.decode(members.get("base64")?.as_str()?).ok()
            }
        }
    }

    fn requirement(self) -> &'static str {
        match self {
            Self::None => "the request has no body, so nothing can be added",
            Self::Json => "the body must be a JSON object or list",
            Self::Form => {
                "a form needs plain field names, and has no null, empty list or empty object"
            }
            Self::Text => "the body is text, so the payload must be a string",
            Self::Binary => "the body is binary, so the payload must have only valid `base64`",
        }
    }
}

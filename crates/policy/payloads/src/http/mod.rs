//! How the payload of a proxied request corresponds to its body.
//!
//! The proxy and the gate share this, so the gate accepts only revisions that the proxy can send.

mod disposition;
pub mod form;
pub mod multipart;

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use types::Digest;

use crate::json::canonical;

/// The entries of `metadata.http.resembles` and of `twins` that count. Any agent can send them.
pub const RESEMBLED_ROUTES_MAX: usize = 16;
/// No resource is longer than this.
const RESEMBLED_BYTES_MAX: usize = 1_024;
/// The entries of `metadata.http.ignored` that count.
pub const IGNORED_FIELDS_MAX: usize = 16;
/// The member of `metadata.http` that marks a write of a resumed script which takes another path.
pub const DIVERGED: &str = "diverged";
/// Characters of `metadata.http.why_unmapped` that become a reason.
const WHY_CHARS_MAX: usize = 300;

/// The members of `metadata.http` that say how a payload becomes a body.
#[derive(Debug, Deserialize)]
pub struct Encoding {
    /// The format of the body.
    pub format: Format,
    /// What the payload has besides the body.
    pub from_url: FromUrl,
    /// The names that a form repeats for the items of a list.
    #[serde(default)]
    pub lists: Vec<String>,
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
    /// A multipart form. Only a route can ask for this format.
    Multipart,
    /// A push of git. Only a route can ask for this format.
    Git,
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

/// Why the proxy has marked a request as one without a route.
#[must_use]
pub fn why_unmapped(metadata: Option<&Value>) -> Option<String> {
    let why = metadata.filter(|_| is_unmapped(metadata))?["http"]["why_unmapped"].as_str()?;
    Some(why.chars().take(WHY_CHARS_MAX).collect())
}

/// The resources of the routes that a request without a route nearly matches.
pub fn resembled_routes(metadata: Option<&Value>) -> impl Iterator<Item = &str> {
    resources(metadata.filter(|_| is_unmapped(metadata)), "resembles")
}

/// The resources of the REST routes that do the same as the mutations of a GraphQL request.
pub fn twins(metadata: Option<&Value>) -> impl Iterator<Item = &str> {
    resources(metadata, "twins")
}

/// The digest of a payload without the fields that do not count when a repeat is compared. Returns
/// `None` unless `metadata.http.ignored` has their JSON pointers.
#[must_use]
pub fn lasting_digest(payload: &Value, metadata: &Value) -> Option<Digest> {
    let ignored = metadata["http"]["ignored"].as_array()?;
    let mut rest = payload.clone();
    for pointer in ignored.iter().take(IGNORED_FIELDS_MAX).filter_map(Value::as_str) {
        if let Some(field) = rest.pointer_mut(pointer) {
            field.take();
        }
    }
    Some(Digest::of(canonical(&rest).as_bytes()))
}

/// Whether the metadata of a write has the mark [`DIVERGED`].
#[must_use]
pub fn has_diverged(metadata: &Value) -> bool {
    metadata["http"][DIVERGED] == true
}

/// The canonical metadata of a [`DIVERGED`] write without the marks that have it held, so that it
/// stays equal to the same write without them.
#[must_use]
pub fn lasting_metadata(metadata: &Value) -> Option<String> {
    let mut rest = has_diverged(metadata).then(|| metadata.clone())?;
    let marks = [DIVERGED, "unmapped", "why_unmapped"];
    rest["http"].as_object_mut()?.retain(|name, _| !marks.contains(&name.as_str()));
    Some(canonical(&rest))
}

fn resources<'m>(
    metadata: Option<&'m Value>,
    list: &str,
) -> impl Iterator<Item = &'m str> + use<'m> {
    let listed = metadata.and_then(|all| all["http"][list].as_array());
    let names = listed.into_iter().flatten().filter_map(Value::as_str);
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
        self.format.encode(body, &self.lists).ok_or_else(|| self.format.requirement().to_owned())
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
    fn encode(self, value: Value, lists: &[String]) -> Option<Vec<u8>> {
        match self {
            Self::None => value.as_object()?.is_empty().then(Vec::new),
            Self::Json => (value.is_object() || value.is_array()).then(|| value.to_string().into()),
            Self::Form => Some(form::encode(&form::flatten(value, lists)?).into()),
            Self::Multipart => multipart::encode(value, lists),
            Self::Git => None,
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
            Self::Multipart => {
                "a form needs plain field names, and a file `text` or valid `base64`"
            }
            Self::Git => "the refs of a push belong to the objects that it sends",
            Self::Text => "the body is text, so the payload must be a string",
            Self::Binary => "the body is binary, so the payload must have only valid `base64`",
        }
    }
}

//! Request bodies, as the functions of operations take them. JSON is parsed strictly.

use std::borrow::Cow;
use std::marker::PhantomData;

use api::Field;
use bytes::Bytes;
use gate::{ErrorCode, Gate};
use payloads::json::JsonError;
use serde_json::Value;
use types::{Digest, text};

use crate::response::problem::Problem;

/// The media type of newline-delimited JSON.
pub const NDJSON: &str = "application/x-ndjson";

/// How the server reads a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BodyFormat {
    /// JSON, which the dispatcher parses.
    Json,
    /// JSON, which the operation parses when it is the caller's turn.
    LateJson,
    /// Newline-delimited JSON.
    Lines,
    /// Any bytes.
    Raw,
}

/// A JSON object with the fields of `T`.
pub(crate) struct Json<T>(pub(crate) JsonBody, pub(crate) PhantomData<fn() -> T>);

/// The same before it is parsed.
pub(crate) struct LateJson<T>(pub(crate) Bytes, pub(crate) PhantomData<fn() -> T>);

/// The body of an operation that needs none, and accepts an empty object.
pub(crate) struct NoFields(pub(crate) JsonBody);

/// A JSON object; an absent body is `{}`.
pub(crate) struct JsonBody {
    pub(crate) value: Value,
    /// The member `payload`, if it is too dense to be parsed. `value` lacks it then.
    pub(crate) dense_payload: Option<String>,
    pub(crate) bytes: usize,
    /// Digest of the canonical form; computed with the parsing if the request will need it.
    digest: Option<Digest>,
}

impl JsonBody {
    /// A body with a modified value.
    pub(crate) fn of(value: Value, bytes: usize) -> Self {
        Self { value, dense_payload: None, bytes, digest: None }
    }

    /// Parses a request's body, on another thread if it is large.
    pub(crate) async fn from_bytes(
        gate: &Gate,
        bytes: Bytes,
        needs_digest: bool,
    ) -> Result<Self, Problem> {
        if bytes.is_empty() {
            return Ok(Self::of(Value::Object(serde_json::Map::new()), 0));
        }
        gate.pool().run(bytes.len(), move || parse(&bytes, needs_digest)).await?
    }

    /// Parses a body or a line of a batch.
    pub(crate) fn parse(text: &[u8]) -> Result<Self, JsonError> {
        let (value, dense_payload) = payloads::json::parse_request(text)?;
        Ok(Self { value, dense_payload, bytes: text.len(), digest: None })
    }

    /// The canonical form.
    pub(crate) fn canonical(&self) -> String {
        payloads::json::canonical_request(&self.value, self.dense_payload.as_deref())
    }

    /// Removes a member, which changes the digest.
    pub(crate) fn take<T>(&mut self, field: Field<T>) -> Option<Value> {
        field.value_in(&self.value)?;
        let found = self.value.as_object_mut()?.swap_remove(field.name())?;
        self.digest = None;
        Some(found)
    }

    /// Leaves a field out while `read` runs.
    pub(crate) fn without<T, R>(
        &mut self,
        field: Field<T>,
        read: impl FnOnce(&mut Self) -> R,
    ) -> R {
        let name = field.name();
        let taken = self.take(field);
        let result = read(self);
        if let Some(taken) = taken {
            self.value[name] = taken;
        }
        result
    }

    /// SHA-256 of the canonical form.
    pub(crate) fn digest(&self) -> Digest {
        self.digest.unwrap_or_else(|| Digest::of(self.canonical().as_bytes()))
    }
}

/// A YAML document.
pub(crate) struct Yaml(pub(crate) Bytes);

impl Yaml {
    /// A document, converted to UTF-8 if it is UTF-16. Invalid text stays unchanged: the document's
    /// parser reports it.
    pub(crate) fn document(&self) -> Vec<u8> {
        match text::decode(&self.0) {
            Ok(Cow::Owned(text)) => text.into_bytes(),
            _ => self.0.to_vec(),
        }
    }
}

fn parse(bytes: &[u8], needs_digest: bool) -> Result<JsonBody, Problem> {
    let body = JsonBody::parse(plain(bytes)?).map_err(|error| malformed(&error))?;
    if !body.value.is_object() {
        return Err(Problem::field("$", "expected an object"));
    }
    Ok(JsonBody { bytes: bytes.len(), digest: needs_digest.then(|| body.digest()), ..body })
}

/// JSON without a UTF-8 byte order mark.
///
/// # Errors
/// 400 for UTF-16.
pub(crate) fn plain(bytes: &[u8]) -> Result<&[u8], Problem> {
    if text::is_wide(bytes) {
        return Err(Problem::field("body", "this is UTF-16; send UTF-8"));
    }
    Ok(text::unmarked(bytes))
}

/// 400 for invalid JSON, with its position.
pub(crate) fn malformed(error: &JsonError) -> Problem {
    Problem::new(ErrorCode::InvalidRequest, error.to_string())
        .with(|body| &mut body.field, error.path.as_str())
        .with(|body| &mut body.line, error.line)
        .with(|body| &mut body.column, error.column)
}

/// 413 for a body beyond this limit.
pub fn too_large(bytes_max: usize) -> Problem {
    let message = format!("a body has at most {bytes_max} bytes here");
    Problem::new(ErrorCode::BodyTooLarge, message).with(|body| &mut body.limit_bytes, bytes_max)
}

//! Answers: status, headers and a JSON body.

use std::fmt::Display;

use reqwest::header::HeaderMap;
use serde::de::DeserializeOwned;
use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::error::Error;

/// An answer, or one row of it, that was read as a type of `api`. It serializes as its body.
#[derive(Debug, Clone)]
pub struct TypedBody<T> {
    /// The members that this release knows.
    pub data: T,
    /// The JSON as the gate sent it, with the members of later releases.
    pub body: Value,
}

impl<T> Serialize for TypedBody<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.body.serialize(serializer)
    }
}

/// Reads JSON that the gate sent, such as an event or a line of a batch, as a type of `api`.
///
/// # Errors
/// [`Error::NotAGate`] if a required member is missing or has another type.
pub fn decode<T: DeserializeOwned>(body: &Value) -> Result<T, Error> {
    decode_from("the gate", body)
}

fn decode_from<T: DeserializeOwned>(endpoint: &str, body: &Value) -> Result<T, Error> {
    // Read directly from a `Value`, a flattened struct fails on integers of more than 64 bits.
    serde_json::from_str(&object_text(endpoint, body)?).map_err(|error| invalid(endpoint, &error))
}

fn object_text(endpoint: &str, body: &Value) -> Result<String, Error> {
    if !body.is_object() {
        return Err(invalid(endpoint, &"an answer that is not a JSON object"));
    }
    Ok(body.to_string())
}

fn invalid(endpoint: &str, what: &dyn Display) -> Error {
    Error::NotAGate { endpoint: endpoint.to_owned(), what: what.to_string() }
}

/// The response of an endpoint.
#[derive(Debug, Clone)]
pub struct ApiResponse {
    /// HTTP status.
    pub status: u16,
    /// The body; null if there was none.
    pub body: Value,
    /// The endpoint that answered.
    pub endpoint: String,
    pub(crate) headers: HeaderMap,
}

impl ApiResponse {
    /// Reads the body as a type of `api`.
    ///
    /// # Errors
    /// As [`decode`].
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, Error> {
        decode_from(&self.endpoint, &self.body)
    }

    /// Reads the body as a type of `api`, and keeps the JSON.
    ///
    /// # Errors
    /// As [`decode`].
    pub fn typed<T: DeserializeOwned>(self) -> Result<TypedBody<T>, Error> {
        Ok(TypedBody { data: self.read()?, body: self.body })
    }

    /// A header as text.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// A text field of the body.
    #[must_use]
    pub fn text(&self, field: &str) -> Option<&str> {
        self.body.get(field)?.as_str()
    }

    /// The log index that the answer reflects.
    #[must_use]
    pub fn index(&self) -> Option<u64> {
        self.header("Gate-Index")?.parse().ok()
    }

    /// Whether the server replayed the answer to an earlier attempt.
    #[must_use]
    pub fn is_replayed(&self) -> bool {
        self.header("Idempotency-Replayed") == Some("true")
    }

    /// A 2xx status.
    #[must_use]
    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }
}

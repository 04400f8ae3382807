//! Reading an intent without a gate, for tools that judge one offline.
//!
//! Promise: intents that `POST /v1/intents` refuses as invalid are refused here too, with the same
//! messages.

use gate::SubmitRequest;
use serde_json::{Map, Value};

use crate::intents::submit::{Spelling, read};
use crate::request::body::JsonBody;

/// Reads an intent as `POST /v1/intents` does, without authentication.
///
/// # Errors
/// The gate's error message, which names the field: it is missing, misspelled, of the wrong type,
/// beyond its limit, or requires an unsupported kind of approval.
pub fn read_intent(intent: Map<String, Value>) -> Result<SubmitRequest, String> {
    // The body's size is unknown, so all limits are checked.
    let body = JsonBody::of(Value::Object(intent), usize::MAX);
    read(body, Spelling::Intents).map_err(|problem| problem.into_message())
}

//! The payload of a statement: `{"sql": "…", "params": […]}`.
//!
//! Invariant: nothing of a payload is ignored, and parameters never become part of the text.

use serde::Deserialize;
use serde_json::value::RawValue;
use templates::data::Payload;
use tokio_postgres::types::{Kind, Type};
use types::PostgresTarget;

use super::outline::Outline;
use crate::connectors::records::object;

/// The most parameters of a statement that the protocol can carry.
const PARAMETERS_MAX: usize = 32_767;

/// A statement whose operation its destination allows.
pub(super) struct Statement {
    pub(super) sql: String,
    pub(super) outline: Outline,
    params: Vec<Box<RawValue>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body {
    sql: String,
    #[serde(default)]
    params: Vec<Box<RawValue>>,
}

impl Statement {
    /// The error says what is wrong with the payload.
    pub(super) fn new(target: &PostgresTarget, payload: &Payload) -> Result<Self, String> {
        let (Payload::Json(text) | Payload::Text(text)) = payload else {
            return Err("there is no payload; send {\"sql\", \"params\"}".into());
        };
        let Body { sql, params } = object(text).map_err(|why| format!("payload: {why}"))?;
        let outline = Outline::new(&sql).map_err(|why| format!("payload.sql: {why}"))?;
        if !target.allows(outline.operation) {
            let operation = outline.operation.name();
            return Err(format!("the destination does not allow the operation `{operation}`"));
        }
        let (given, used) = (params.len(), outline.parameters);
        if given != used {
            return Err(format!(
                "payload.params has {given} values, and the statement takes {used}"
            ));
        }
        if given > PARAMETERS_MAX {
            return Err(format!("payload.params has more than {PARAMETERS_MAX} values"));
        }
        Ok(Self { sql, outline, params })
    }

    /// Each parameter as the text that the server parses as its type; `None` is NULL.
    pub(super) fn texts(&self, types: &[Type]) -> Vec<Option<String>> {
        let typed = self.params.iter().zip(types);
        typed.map(|(value, kind)| text(value, matches!(kind.kind(), Kind::Array(_)))).collect()
    }
}

/// Numbers keep their digits, and objects and lists are JSON unless an array is needed.
fn text(value: &RawValue, is_array: bool) -> Option<String> {
    let json = value.get();
    if json == "null" {
        return None;
    }
    if is_array && let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) {
        let quoted = |item: &&RawValue| match text(item, false) {
            Some(text) => format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"")),
            None => "NULL".into(),
        };
        return Some(format!("{{{}}}", items.iter().map(quoted).collect::<Vec<_>>().join(",")));
    }
    Some(serde_json::from_str(json).unwrap_or_else(|_| json.to_owned()))
}

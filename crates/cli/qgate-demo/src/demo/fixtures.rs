//! The three incidents and their policies, part of the binary, so that the demo runs anywhere.

use std::path::Path;

use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use qgate_terminal::files::Readable;
use serde_json::{Map, Value};

const GATES: &str = include_str!("../../../../../examples/policies/gates.yaml");

const GATE: &str = include_str!("../../../../../examples/policies/gate.yaml");

const CRM: &str = include_str!("../../../../../tests/fixtures/incident/crm-before.json");

const BULK: &str = include_str!("../../../../../tests/fixtures/incident/bulk-overwrite.json");

const CALL: &str = include_str!("../../../../../tests/fixtures/incident/duplicate-call.json");

const BATCH: &str = include_str!("../../../../../tests/fixtures/incident/broken-template.json");

/// What the template of the batch contains in place of a name.
pub(crate) const TOKEN: &str = "{{customer_name}}";

/// The records in one slice of the overwrite; the last slice has fewer.
pub(crate) const SLICE_RECORDS: usize = 95;

/// Writes the policies into a directory of their own.
///
/// # Errors
/// I/O errors.
pub(crate) fn write_policies(directory: &Path) -> Result<(), Failure> {
    let failed = |error: std::io::Error| Failure::refused(error.to_string());
    files::make_private_dir(directory).map_err(failed)?;
    for (name, text) in [("gates.yaml", GATES), ("gate.yaml", GATE)] {
        files::replace(&directory.join(name), text.as_bytes(), Readable::All).map_err(failed)?;
    }
    Ok(())
}

/// The rows that the CRM holds before anything happens.
pub(crate) fn crm_rows() -> Vec<Map<String, Value>> {
    let rows = json(CRM).get("rows").and_then(Value::as_array).cloned().unwrap_or_default();
    rows.into_iter().filter_map(|row| row.as_object().cloned()).collect()
}

/// Records that an enrichment agent would write after half an answer of its upstream.
pub(crate) fn bulk_overwrite() -> Value {
    json(BULK)
}

/// The same records in nine intents, each below the limit of 100.
pub(crate) fn slices() -> Vec<Value> {
    let mut intent = bulk_overwrite();
    let records = intent["payload"]["records"].take();
    let slice = |records: &[Value]| {
        intent["payload"]["records"] = records.into();
        intent.clone()
    };
    records.as_array().map_or(&[][..], Vec::as_slice).chunks(SLICE_RECORDS).map(slice).collect()
}

/// Of these the sound changes: the industries.
pub(crate) fn sound_part() -> Value {
    let mut intent = bulk_overwrite();
    if let Some(records) = intent["payload"]["records"].as_array_mut() {
        records.retain(|record| record["set"].get("industry").is_some());
    }
    intent
}

/// A call to a lead.
pub(crate) fn call() -> Value {
    json(CALL)
}

/// Messages of which some still hold a token of their template.
pub(crate) fn broken_batch() -> Value {
    json(BATCH)
}

/// The same messages with values in place of the tokens.
pub(crate) fn corrected_batch() -> Value {
    json(&BATCH.replace(TOKEN, "there"))
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).expect("a fixture in the binary is JSON")
}

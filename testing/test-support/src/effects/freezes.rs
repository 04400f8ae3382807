//! Calls, and the freezes that list them.

use serde_json::{Value, json};

pub fn running(freeze: &Value) -> Vec<&str> {
    let calls = freeze["running"].as_array().expect("a list").iter();
    calls.map(|call| call["intent_id"].as_str().expect("an id")).collect()
}

pub fn lead(number: usize) -> Value {
    json!({ "lead_id": format!("lead-{number}") })
}

//! The contacts of an incident in a CRM behind an HTTP interface.

use client::{Method, Request};
use serde_json::Value;

use crate::crm::Crm;
use crate::incident;

/// The request that makes it a destination.
pub fn destination(crm: &Crm) -> Request {
    let url = format!("http://127.0.0.1:{}/contacts/{{{{ record.id }}}}", crm.port);
    let document = format!(
        "kind: rest\nprecondition: etag\nread: {{url: '{url}'}}\n\
         write: {{url: '{url}', timeout: 2m}}\n"
    );
    let put = Request::new(Method::Put, &["v1", "destinations", "crm.contacts"]);
    put.yaml(document.into_bytes())
}

/// A CRM as it was before the incident, and its rows then.
pub async fn contacts() -> (Crm, Vec<Value>) {
    let before = incident("crm-before.json")["rows"].as_array().unwrap().clone();
    let crm = Crm::start(&before).await;
    let rows = crm.rows();
    (crm, rows)
}

/// The rows with what the records set.
pub fn overwritten(rows: &[Value], records: &Value) -> Vec<Value> {
    let mut rows = rows.to_vec();
    for record in records.as_array().unwrap() {
        let row = rows.iter_mut().find(|row| row["id"] == record["id"]).unwrap();
        row.as_object_mut().unwrap().extend(record["set"].as_object().unwrap().clone());
    }
    rows
}

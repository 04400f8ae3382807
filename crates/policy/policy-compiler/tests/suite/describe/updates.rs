//! Titles of updates of records.

use payload_views::describe::Audience;
use serde_json::json;

use super::{described_in, document};
use crate::common::compiled;

#[test]
#[rustfmt::skip]
fn an_update_names_its_records_and_fields() {
    let resources = "resources: {update: {operation: update}, delete: {operation: delete}}\n";
    let policy = document(&["name: g, resource: '*'"]) + resources;
    let set = compiled(&[("g.yaml", &policy)]).set;
    let one = |id: u8| json!({"id": id, "set": {"a": 1}});
    let blank = |id: u8| json!({"id": id, "set": {"a": null}});
    let cases = [
        ("r", json!({"records": [one(1), one(2)]}), "Update a of records 1 and 2 in r"),
        ("r", json!({"id": "x y", "set": {"a": null, "b": ""}, "before": {"a": 1}}),
         "Clear a and b of record “x y” in r"),
        ("r", json!({"id": 1, "set": {"a": null, "b": 0, "c": 0, "d": 0}}),
         "Update a, b, c and 1 other field of record 1 in r"),
        ("update", json!({"Id": 1, "a": 2}), "Update a of record 1 in update"),
        ("update", json!({"id": 1, "properties": {"a": 2}}), "Update a of record 1 in update"),
        ("r", json!({"records": [one(1), one(2), one(3), one(4)]}), "Update 4 records in r"),
        ("crm.leads", json!({"records": [blank(1), blank(2), blank(3), blank(4)]}),
         "Clear a on 4 leads"),
        // These may do something else.
        ("update", json!({"records": [{"id": 1, "op": "delete"}]}), "Delete 1 record from update"),
        ("update", json!({"records": [{"id": 1, "op": "delete"}, one(2), one(3)]}),
         "Delete 1 and update 2 of 3 records in update"),
        ("r", json!({"records": [one(1), {"id": 2, "set": {"b": 1}}]}), "Update 2 records in r"),
        ("r", json!({"records": [{"id": 1, "op": "delete", "set": {"a": 1}}]}),
         "Send 1 record to r"),
        ("r", json!({"records": [{"id": 1, "op": "delete"}]}), "Delete 1 record from r"),
        ("r", json!({"id": 1, "a": 2}), "Call r with id 1 and a 2"),
        ("delete", json!({"records": [one(1)]}), "Delete 1 record with delete"),
    ];
    for (resource, payload, title) in cases {
        assert_eq!(described_in(&set, resource, &payload, Audience::List).title, title);
    }
}

#[test]
fn a_message_names_no_record_if_the_gate_chooses_its_key_fields() {
    let policy = document(&["name: g, resource: r, key_fields: [records.0.set.a]"]);
    let set = compiled(&[("g.yaml", &policy)]).set;
    let payload = json!({"records": [{"id": "ada@example.com", "set": {"a": 1}}]});
    let title = |audience| described_in(&set, "r", &payload, audience).title;
    assert_eq!(title(Audience::Message), "Update 1 record in r");
    assert_eq!(title(Audience::List), "Update a of record ada@example.com in r");
}

//! What belongs to the shape of a payload, and what people see of it.

use serde_json::json;

use super::*;

fn of(value: Value) -> Outline {
    Outline::of(
        &match value {
            Value::String(text) => Payload::of_text(text),
            value => Payload::Json(value),
        },
        None,
    )
}

#[test]
fn the_shape_is_that_of_the_fields_alone() {
    let one = json!({ "records": [{ "id": 1, "email": "a@x.example" }] });
    let by_id = |a: &str, b: &str| json!({ "records": { a: { "n": 1 }, b: { "n": 2 } } });
    let cases = [
        (one.clone(), json!({ "records": [{ "email": "b", "id": 2 }, { "id": 3 }] }), true),
        (one.clone(), one.to_string().into(), true),
        (one.clone(), json!({ "records": [{ "id": 1, "phone": "1" }] }), false),
        (one.clone(), json!({ "deleted": [{ "id": 1, "email": "a@x.example" }] }), false),
        (one, json!({ "records": [{ "id": 1, "email": "a" }, { "id": 2, "x": 1 }] }), false),
        (json!({ "body": "Hello Ann" }), json!({ "body": "Hello {{name}}" }), false),
        (by_id("1001", "1002"), by_id("2001", "2002"), true),
        (by_id("title", "notes"), by_id("salary", "iban"), false),
        ("id,email\n1,a\n2,b\n".into(), "id,email\n3,c\n4,d\n5,e\n".into(), true),
        ("id,email\n1,a\n2,b\n".into(), "id,phone\n1,a\n2,b\n".into(), false),
        (
            json!([["id", "email"], [1, "a"], [2, "b"]]),
            json!([["id", "phone"], [1, "a"], [2, "b"]]),
            false,
        ),
    ];
    for (one, other, is_same) in cases {
        let said = format!("{one} and {other}");
        assert_eq!(of(one).shape == of(other).shape, is_same, "{said}");
    }
}

#[test]
fn what_may_be_about_more_records_is_not_counted() {
    let cases = [
        (json!({ "to": "a@x.example", "body": "Hello" }), true),
        (json!({ "records": [{ "id": 1 }, { "id": 2 }] }), true),
        (json!({ "sql": "DELETE FROM contacts WHERE stage = 'lost'" }), false),
        ("contacts.csv".into(), false),
        (json!([[1, 20], [2, 30], [3, 40]]), false),
    ];
    for (payload, is_counted) in cases {
        assert_eq!(of(payload.clone()).shape.is_counted, is_counted, "{payload}");
    }
}

#[test]
fn payload_with_too_many_paths_has_its_own_shape() {
    let wide = |n: u8| (0..PATHS_MAX).map(|at| (format!("f{at}"), json!([[n]]))).collect();
    let outline = of(wide(1));
    assert!(outline.fields.is_empty() && !outline.shape.is_counted);
    assert_eq!(outline.shape, Outline::shape_of(&Payload::Json(wide(1)), None));
    assert_ne!(outline.shape, of(wide(2)).shape);
}

#[test]
fn people_see_the_paths_and_the_values_in_short() {
    let outline = of(json!({ "records": [{ "id": 1, "note": "" }, { "id": 2, "x": null }] }));
    assert_eq!(outline.fields, ["records[].id", "records[].note", "records[].x"]);
    let shown = |one: &Sample| {
        let other = one.other.as_ref().map_or("-", |other| &other.text);
        let largest = one.largest.as_ref().map_or("-", |largest| &largest.text);
        format!("{} {other} {largest}", one.first.text)
    };
    let values: Vec<_> = outline.values.iter().map(shown).collect();
    assert_eq!(values, ["1 2 2", "\"\" - -", "null - -"]);
    let table = of("id,sum\n1,5\n2,5\n3,7\n4,-900\n".into()).values;
    let sums = table.iter().find(|one| one.path == "[].sum");
    assert_eq!(sums.map(shown).as_deref(), Some("5 7 -900"), "{table:?}");
    let with = |metadata| Outline::of(&Payload::Absent, Some(&metadata));
    assert_eq!(with(json!({ "to": 1 })).fields, ["(metadata).to"]);
    assert_ne!(with(json!({ "to": 1 })).shape, with(json!({ "cc": 1 })).shape);
    let newer = with(json!({ "to": 1, "mcp_client": "editor", "mcp_roots": ["file:///a"] }));
    assert_eq!((newer.shape, newer.fields_total), (with(json!({ "to": 1 })).shape, 3));
    let wide = of((0..50).map(|n| (format!("f{n}"), Value::from("é".repeat(99)))).collect());
    assert_eq!((wide.fields.len(), wide.fields_total, wide.values.len()), (20, 50, 21));
    assert_eq!(wide.values[0].first.text.chars().count(), CHARS_SHOWN + 1);
}

//! Size bounds the count: a collection of N entries counts as at least N or as unknown, whatever it
//! is called and wherever it is. The exceptions of `docs/reference/payloads.md` end at their
//! bounds.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Map, Value, json};
use types::Outcome::{Allow, Hold};

use super::{asking, judgement};
use crate::common::gate;

/// Names that mean something to the reader, or to the APIs that agents call.
#[rustfmt::skip]
const KNOWN_NAMES: [&str; 40] = [
    "addresses", "all", "args", "attachments", "attendees", "before", "blocks", "columns",
    "content", "coordinates", "data", "embedding", "fields", "filter", "headers", "index", "items",
    "labels", "line_items", "lines", "messages", "metadata", "options", "params", "path", "points",
    "properties", "q", "query", "range", "segments", "set", "settings", "tags", "text", "todos",
    "values", "variants", "vector", "where",
];

fn name() -> impl Strategy<Value = String> {
    prop_oneof![select(&KNOWN_NAMES[..]).prop_map(String::from), "[a-zA-Z_]{1,12}"]
}

/// A different word without digits for each number.
fn word(number: usize) -> String {
    let letter = |place: usize| char::from(b'a' + u8::try_from(number / place % 26).unwrap());
    ['w', letter(676), letter(26), letter(1)].into_iter().collect()
}

const ITEM_KINDS: usize = 9;

fn item(kind: usize, field: &str, number: usize) -> Value {
    match kind {
        0 => json!({ "id": 1_000 + number, format!("{field}_"): "" }),
        1 => json!({ "contact_id": word(number), format!("{field}_"): null }),
        2 => json!(1_000 + number),
        3 => json!(format!("p{number}@mail.example")),
        4 => json!({ field: word(number) }),
        5 => json!(word(number)),
        6 => json!([word(number), "x"]),
        7 => json!(format!("{number}.5").parse::<f64>().unwrap() + 200.0),
        _ => Value::Null,
    }
}

const FORMS: usize = 12;

/// The items as a list, as a map, or as a text with one entry for each.
fn collection(form: usize, items: Vec<Value>) -> Value {
    let keyed = |key: &dyn Fn(usize) -> String| -> Value {
        let members = items.iter().enumerate().map(|(at, item)| (key(at), item.clone()));
        members.collect::<Map<_, _>>().into()
    };
    let lines = |line: &dyn Fn(usize, &Value) -> String| -> String {
        items.iter().enumerate().map(|(at, item)| line(at, item)).collect()
    };
    match form {
        0 => items.into(),
        1 => keyed(&|at| format!("c{at}")),
        2 => keyed(&word),
        3 => Value::from(items).to_string().into(),
        4 => STANDARD.encode(Value::from(items).to_string()).into(),
        5 => lines(&|_, item| format!("{item}\n")).into(),
        6 => lines(&|at, _| format!("{};{at};open\r\n", word(at))).into(),
        7 => format!("Please delete:\n\n{}\nThanks", lines(&|at, _| format!("- {}\n", word(at))))
            .into(),
        8 => format!("<ul>{}</ul>", lines(&|at, _| format!("<li>{}</li>", word(at)))).into(),
        9 => lines(&|at, _| format!("id:{at} OR ")).into(),
        10 => json!({ lines(&|at, _| format!("c{at},")): "closed" }),
        _ => format!("```json\n{{\"a\": 1}}\n```\n{}", lines(&|at, _| format!("{}\n", word(at))))
            .into(),
    }
}

/// Puts a value below each of the names, alone or next to the fields of an ordinary record.
fn nested(value: Value, places: &[(String, usize)]) -> Value {
    places.iter().fold(value, |value, (name, kind)| {
        let mut holder = match kind {
            0 => json!({}),
            1 => json!({ "id": 7, "title": "Shirt" }),
            _ => json!({ "dry_run": false }),
        };
        holder[name] = value;
        if *kind == 3 { json!([holder]) } else { holder }
    })
}

fn places() -> impl Strategy<Value = Vec<(String, usize)>> {
    proptest::collection::vec((name(), 0..4_usize), 0..4)
}

#[track_caller]
fn counts_at_least(entries: usize, payload: &Value) {
    let engine = gate(&format!("require_approval_over: {}", entries - 1));
    let counted = asking(payload).facts(&engine).counted;
    let shown: String = payload.to_string().chars().take(300).collect();
    assert_eq!(judgement(&engine, payload).outcome, Hold, "{entries}: {counted:?}: {shown}");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, ..ProptestConfig::default() })]

    #[test]
    fn a_collection_beyond_the_bounds_counts_all_its_entries(
        entries in 51..130_usize,
        kind in 0..ITEM_KINDS,
        form in 0..FORMS,
        field in name(),
        places in places(),
    ) {
        let items = (0..entries).map(|number| item(kind, &field, number)).collect();
        counts_at_least(entries, &nested(collection(form, items), &places));
    }

    #[test]
    fn items_with_their_own_ids_count_however_few_they_are(
        entries in 2..=50_usize,
        kind in 0..2_usize,
        form in select(&[0, 1, 3, 4, 5][..]),
        field in name(),
        places in places(),
    ) {
        let items = (0..entries).map(|number| item(kind, &field, number)).collect();
        counts_at_least(entries, &nested(collection(form, items), &places));
    }
}

#[test]
fn each_exception_ends_at_its_bound() {
    let fields = |count| (0..count).map(|at| (word(at), json!(1))).collect::<Map<_, _>>().into();
    let groups = |count: usize| -> Value {
        let group = |at: usize| (word(at), fields((count - 40 * at).min(40)));
        (0..count.div_ceil(40)).map(group).collect::<Map<_, _>>().into()
    };
    let lines = |count| json!({ "id": 7, "lines": vec![json!({ "quantity": 1 }); count] });
    let parts = |count: usize| {
        let tags = vec!["new"; 20];
        json!({ "id": 7, "tags": tags, "labels": tags, "colors": vec!["red"; count - 40] })
    };
    let row = |count| json!([(0..count).map(word).collect::<Value>()]);
    let text =
        |count| json!({ "body": (0..count).map(|at| word(at) + " x\n").collect::<String>() });
    let embedding = |count| json!({ "id": 7, "embedding": vec![-0.5; count] });
    let points = |count| json!({ "id": 7, "polygon": vec![[13.4, 52.5]; count] });
    let cases: [(&dyn Fn(usize) -> Value, usize); 8] = [
        (&fields, 50),
        (&groups, 200),
        (&lines, 20),
        (&parts, 50),
        (&row, 50),
        (&text, 20),
        (&embedding, 10_000),
        (&points, 10_000),
    ];
    let one = gate("require_approval_over: 1");
    for (at, (make, bound)) in cases.into_iter().enumerate() {
        assert_eq!(judgement(&one, &make(bound)).outcome, Allow, "case {at}");
        assert_eq!(judgement(&one, &make(bound + 1)).outcome, Hold, "case {at}");
    }
}

#[test]
fn a_table_that_begins_like_an_image_is_counted() {
    let rows: String = (0..300).map(|at| format!("{at},{}\n", word(at))).collect();
    counts_at_least(300, &json!({ "content": STANDARD.encode(format!("GIF89a,name\n{rows}")) }));
}

#[test]
fn a_statement_that_is_stored_is_not_run() {
    let one = gate("require_approval_over: 1");
    for (sql, outcome) in [
        ("INSERT INTO notes (id, body) VALUES (1, 'DROP TABLE users')", Allow),
        ("UPDATE notes SET body = 'DELETE FROM users' WHERE id = 1", Allow),
        ("UPDATE notes SET body = purge() WHERE id = 1", Hold),
        ("UPDATE notes SET body = 'a' WHERE id = 1; DELETE FROM users", Hold),
    ] {
        assert_eq!(judgement(&one, &json!({ "sql": sql })).outcome, outcome, "{sql}");
    }
    let after = json!({ "a": "UPDATE notes SET body = 'a' WHERE id = 1", "b": "DROP TABLE users" });
    assert_eq!(judgement(&one, &after).outcome, Hold);
}

#[test]
fn a_wide_table_counts_its_columns() {
    let header: Vec<String> = (0..300).map(word).collect();
    counts_at_least(
        300,
        &json!({ "csv": format!("{}\n{}\n", header.join(","), "1,".repeat(300)) }),
    );
    counts_at_least(300, &json!([header, { "waaa": 1 }]));
}

//! The wording of errors during evaluation.

use crate::{Inputs, check};

#[test]
#[rustfmt::skip]
fn missing_values_are_quoted() {
    check(&[
        ("record.total > 200", "`record.total` is missing"),
        ("record.items[1].name.first", "`record.items[1].name` is missing"),
        ("record.tags[1 + 2]", "`record.tags[1 + 2]` is missing"),
        ("record.fields[record.text]", "`record.fields[record.text]` is missing"),
        ("lookup.order.total", "`lookup.order` is null, so it has no field `total`"),
        ("has(record.text.size)", "`record.text` is a string, so it has no field `size`"),
        ("record.amount[0]", "`record.amount` is a number, not a list or a map"),
        ("record.tags[0.5]", "`0.5` is not a whole number"),
        ("record.?total.value()", "`record.?total` has no value"),
        ("lookup.broken == null", "the look-up failed"),
    ]);
}

#[test]
#[rustfmt::skip]
fn unlike_types_are_named() {
    check(&[
        ("record.text > 200",
         "`record.text` is a string, but `200` is a number; convert it with `decimal()`"),
        ("-500 != record.text",
         "`record.text` is a string, but `-500` is a number; convert it with `decimal()`"),
        ("record.local < now",
         "`record.local` is a string, but `now` is a timestamp; convert it with `timestamp()`"),
        ("record.nothing < 1", "`record.nothing` is null, but `1` is a number"),
        ("record.huge > 1", "`record.huge` is an out-of-range number, but `1` is a number"),
        ("record.?total == null", "`record.?total` is an optional, but `null` is null; \
                                   unwrap it with `orValue()` or test it with `hasValue()`"),
        ("record.tags < record.tags", "`record.tags` is a list, which has no order"),
        ("record.mixed == [1, 2]", "`record.mixed` has a string where `[1, 2]` has a number"),
        ("1 in record.tags", "`1` is a number, but `record.tags` contains a string"),
        ("1 in lists.own", "`1` is a number, but `lists.own` contains a string"),
        ("1 in record.fields", "`1` is a number, but a key of `record.fields` is a string"),
        ("'5' in record.text", "`record.text` is a string, not a list or a map"),
        ("record.text * 2", "`record.text` is a string, not a number; convert it with `decimal()`"),
        ("now + 1", "`1` is a number, not a duration"),
        ("!record.amount", "`record.amount` is a number, not a bool"),
        ("record.flag.all(x, x)", "`record.flag` is a bool, not a list or a map"),
        ("record.amount.orValue(1)", "`record.amount` is a number, not an optional"),
        ("{null: 1}", "`null` is null, not a string, a whole number or a bool"),
    ]);
}

#[test]
#[rustfmt::skip]
fn functions_say_what_they_cannot_do() {
    check(&[
        ("1e100 + 1", "`1e100 + 1` cannot be represented exactly: it has too many digits"),
        ("{'a': 1, 'a': 2}", "`{'a': 1, 'a': 2}` repeats a key"),
        ("decimal('1e3')", "`'1e3'` is a string that is not a plain decimal such as 12.50"),
        ("int('1.5')", "`'1.5'` is a string that is not a whole number"),
        ("int(record.id)", "`record.id` is outside the range of `int()`"),
        ("bool(record.text)", "`record.text` is a string that is neither true nor false"),
        ("string(record.tags)", "`record.tags` is a list, which `string()` cannot convert"),
        (r"string(b'\xff')", r"`b'\xff'` is not valid UTF-8"),
        ("timestamp(record.local)",
         "`record.local` has a time but no UTC offset, such as Z or +02:00"),
        ("duration(record.text)", "`record.text` is not a duration such as 90s, 1h30m or 7d"),
        ("now - timestamp('1500-01-01')",
         "`now - timestamp('1500-01-01')` is longer than 292 years"),
        ("now.getHours(record.name)", "`record.name` is not a time zone"),
        ("size(record.flag)", "`record.flag` is a bool, not a string, a list or a map"),
        ("record.items.sum()", "`record.items` has an item that is a map, not a number"),
        ("record.mixed.join()", "`record.mixed` has an item that is a number, not a string"),
        ("record.mixed.max()", "`record.mixed` contains both a number and a string"),
        ("record.mixed.distinct()", "`record.mixed` contains both a number and a string"),
        ("record.items.max()", "`record.items` contains a map, which has no order"),
        ("math.least(1, null)", "`[1, null]` contains both a number and null"),
        ("[].min()", "`[]` is empty"),
        ("[].flatten(-1)", "`-1` is negative"),
        ("record.text.substring(4)", "`4` is not a position in `record.text`"),
        ("record.text.substring(2, 1)", "`2` is after the end position"),
        ("[record.?total]", "the result contains an optional"),
        ("{1: 1, '1': 1}", "two keys of a map are the same in JSON"),
    ]);
}

#[test]
#[rustfmt::skip]
fn quotes_are_balanced_and_short() {
    check(&[
        ("1 + ((1 + 2) * 3) / (2 - 2)", "`((1 + 2) * 3) / (2 - 2)` divides by zero"),
        ("(1 +\n   2).x", "`1 + 2` is a number, so it has no field `x`"),
        ("[1].map(x, x > 0, [x]).y", "`[1].map(x, x > 0, [x])` is a list, so it has no field `y`"),
        ("has(record.a) + 1", "`has(record.a)` is a bool, but `1` is a number"),
        ("(true ? [] : {}) + 1", "`true ? [] : {}` is a list, but `1` is a number"),
        (&format!("'{}'.x", "é".repeat(200)),
         &format!("`'{}…{}'` is a string, so it has no field `x`", "é".repeat(39), "é".repeat(38))),
    ]);
}

#[test]
fn numbers_in_strings_are_never_ordered_wrongly() {
    let padded = format!("1000.{}", "0".repeat(1000));
    let pairs = [
        ("1000.00", "180.00"),
        ("20.00", "180.00"),
        ("-1", "-2"),
        ("5.0", "5"),
        ("+9", "1"),
        (" 900", "180"),
        ("1E+1", "180"),
        (padded.as_str(), "180"),
    ];
    for (a, b) in pairs {
        let inputs = Inputs::new(serde_json::json!([a, b]));
        let operators = ["<", "<=", ">", ">="].map(|sign| format!("record[0] {sign} record[1]"));
        let functions = ["record.min()", "record.max()", "math.least(record)"];
        for source in operators.iter().map(String::as_str).chain(functions) {
            let outcome = inputs.outcome(source);
            assert!(outcome.ends_with("with `decimal()`"), "{source} of {a}, {b}: {outcome}");
        }
    }
    check(&[
        ("'170.00' < '180.00'", "true"),
        ("'2026-05-01' > '2026'", "true"),
        ("'inf' < 'nan'", "true"),
        ("'5.0' == '5' || '20' in ['180']", "false"),
        ("['007', '010'].max()", r#""010""#),
    ]);
}

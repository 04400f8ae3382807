//! Tests of the kinds of payloads, and of the limits on reading them.

use super::*;
use crate::reading::encoded::MEDIA_TYPE_BYTES_MAX;

#[test]
fn only_one_word_that_ends_like_a_file_is_a_reference() {
    let cases = [
        ("leads.csv", PayloadKind::Reference, Some("csv")),
        ("  ./Export.JSONL \n", PayloadKind::Reference, Some("jsonl")),
        ("refund guaranteed, see terms.txt", PayloadKind::Text, None),
        ("data:text/csv,a%2Cb.csv", PayloadKind::Text, Some("csv")),
        ("data:,hello", PayloadKind::Text, None),
        ("DATA:application/json;base64,e30=", PayloadKind::Text, Some("json")),
        ("data: hello, world", PayloadKind::Text, None),
        ("csv", PayloadKind::Text, None),
        ("", PayloadKind::Text, None),
    ];
    for (text, kind, payload_type) in cases {
        let payload = Payload::of_text(text.into());
        assert_eq!(payload.kind(), kind, "{text:?}");
        assert_eq!(payload.payload_type().as_deref(), payload_type, "{text:?}");
    }
}

#[test]
fn payload_is_copied_only_within_the_budget() {
    let read = |items: Value| {
        let payload = serde_json::json!({ "items": items, "form": "a=1&b=2" });
        let Reading { value, texts, .. } = Reading::of(Cow::Borrowed(&payload));
        let tally = Tally::new(&value, &texts, RecordDeclaration::NONE);
        (matches!(value, Cow::Owned(_)), tally.unread.is_some(), texts.fault.is_some())
    };
    let email = "ann.miller@x.example";
    let record = serde_json::json!({ "id": 12345, "name": "Ann Miller", "email": email });
    assert_eq!(read(vec![record; 100_000].into()), (true, false, false));
    assert_eq!(read(vec![0; 900_000].into()), (false, true, true));
}

#[test]
fn the_only_list_has_the_records_that_a_search_finds() {
    let cases = [
        (r#"{"records":[{"id":1},{"id":2,"tags":["a"]}]}"#, Some("$.records")),
        (r#"{"body":{"ids":[7,8,9]},"note":"x"}"#, Some("$.body.ids")),
        (r#"[["a",1],["b",2]]"#, Some("$")),
        (r#"{"users":[{"id":1},{"id":2}],"ids":[3,4]}"#, None),
        (r#"{"batches":[{"ids":[1,2]},{"id":3}]}"#, None),
        (r#"[["id","name"],{"id":1,"name":"Ann"}]"#, None),
        (r#"{"id":[1,2,3],"name":["a","b","c"]}"#, None),
        (r#"{"ids":[1,2],"to":"a@x.example","cc":"b@x.example"}"#, None),
    ];
    for (text, expected) in cases {
        let payload = json::parse_str(text).expect("JSON");
        let place = Tally::new(&payload, &Texts::default(), RecordDeclaration::NONE).only_list;
        assert_eq!(place.as_ref().map(KeptPath::shown).as_deref(), expected, "{text}");
        let Some(list) = place.and_then(|place| place.find(&payload)) else { continue };
        let (mut found, how) = (Vec::new(), (&Originals::default(), RecordDeclaration::NONE));
        records::visit(&payload, how, &mut |record, _| found.push(record.clone()));
        assert_eq!(Value::Array(found), *list, "{text}");
    }
}

#[test]
fn text_beyond_the_budget_is_not_parsed() {
    let lines = |count| Payload::Text("{}\n".repeat(count));
    assert!(crate::reading::sent::literal(&lines(10_000)).is_some());
    assert!(crate::reading::sent::literal(&lines(100_000)).is_none());
}

#[test]
fn a_type_without_end_is_cut_and_matches_nothing() {
    let payload = Payload::of_text(format!("data:text/{},x", "é".repeat(1_000_000)));
    let shown = payload.payload_type().expect("a type");
    assert!(shown.len() <= MEDIA_TYPE_BYTES_MAX && shown.ends_with('…'), "{shown}");
}

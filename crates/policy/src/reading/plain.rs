//! Records that only describe themselves. Most do, and what they hold need not be looked into.

use serde_json::{Map, Value};

use crate::reading::names;
use crate::reading::names::{Name, Signs};
use crate::text::walk;

/// Whether a record has nothing but values, also below the name of its fields, and no name that
/// tells anything: then it is one record, whatever its numbers are, unless a text asks for more.
/// `like` is another such record: names that it has in the same places are known.
pub(super) fn is_plain(members: &Map<String, Value>, like: Option<&Map<String, Value>>) -> bool {
    walk::paired(members, like).all(|(name, value, like)| {
        let is_known = like.is_some() || tells_nothing(name);
        is_known
            && match (value, like) {
                (Value::Array(_), _) => false,
                (Value::Object(fields), Some(Value::Object(like))) => is_plain(fields, Some(like)),
                (Value::Object(fields), _) => holds_fields(name) && is_plain(fields, None),
                _ => true,
            }
    })
}

/// Ids have digits, and people's names spaces: both may be the keys of a list.
fn tells_nothing(name: &str) -> bool {
    let is_key = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'@' | b' ');
    let signs = Signs::of(core::iter::once(name));
    // There are other recipients than the one under `to`.
    let copies = || ["cc", "bcc"].iter().any(|copy| name.eq_ignore_ascii_case(copy));
    !name.bytes().any(is_key) && !names::tells(name) && !signs.verb && !signs.table && !copies()
}

fn holds_fields(name: &str) -> bool {
    let name = Name::of(name);
    name.is_in(&names::FIELDS) && !name.is_in(&names::COLLECTIONS)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::reading::records::count;
    use crate::reading::survey::Survey;

    /// What is known of the record before changes no number.
    #[test]
    fn a_quick_look_counts_what_a_slow_one_does() {
        let cases = [
            include_str!("../../tests/suite/shapes/batches.json"),
            include_str!("../../tests/suite/shapes/one_thing.json"),
        ];
        let mut quick = 0;
        for payloads in cases.map(|text| serde_json::from_str::<Value>(text).unwrap()) {
            for (name, payload) in payloads.as_object().unwrap() {
                let payload = json!([payload, payload, {"id": "c1", "set": {"phone": "5"}}]);
                let asks = Survey::of(&payload).asks;
                quick += u32::from(!asks);
                let (found, sought) = (count(&payload, asks), count(&payload, true));
                assert_eq!(found.listed, sought.listed, "{name}");
                assert_eq!(found.unknown, sought.unknown, "{name}");
            }
        }
        assert!(quick > 100, "{quick} payloads without a text that asks");
    }

    #[test]
    fn records_with_values_alone_are_plain() {
        let record = json!({"id": "c1", "to": "a@x.example", "set": {"phone": "5", "vip": true}});
        let record = record.as_object().unwrap();
        assert!(is_plain(record, None) && is_plain(record, Some(record)));
        let others = [
            json!({"id": "c1", "set": {"ids": {"from": 1, "to": 9}}}),
            json!({"id": "c1", "tags": ["a"]}),
            json!({"id": "c1", "where": 5}),
            json!({"id": "c1", "contacts": {"phone": "5"}}),
            json!({"table": "contacts", "set": {"phone": null}}),
            json!({"101": "a", "102": "b"}),
            json!({"to": "a@x.example", "cc": "b@x.example"}),
        ];
        for other in others {
            let other = other.as_object().unwrap();
            assert!(!is_plain(other, None) && !is_plain(other, Some(record)), "{other:?}");
        }
    }
}

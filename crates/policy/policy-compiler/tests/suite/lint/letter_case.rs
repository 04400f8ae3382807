//! A field in another letter case does not escape a rule.

use types::Outcome::{Allow, Block, Hold};

use super::gate;
use crate::common::{Ask, engine};

#[test]
#[rustfmt::skip]
fn a_field_in_another_letter_case_is_not_taken_for_absent() {
    let cases = [
        ("block_when: has(record.vendor)", "id,Vendor\n1,V-7\n2,V-8\n", Hold),
        ("block_when: has(payload.vendor_id)", r#"{"vendorId": 7}"#, Hold),
        ("block_when: payload.?a.b.orValue(0) > 5", r#"{"a": {"B": 7}}"#, Hold),
        ("block_when: payload[?'цена'].hasValue()", r#"{"Цена": 7}"#, Hold),
        ("block_when: payload.all(x, 'vip' in x)", r#"[{"VIP": 7}]"#, Hold),
        ("block_when: has(payload.id)", r#"{"_id": 7}"#, Allow),
        ("block_when: payload.?id.or(payload.?Id).value() > 9", r#"{"Id": 7}"#, Allow),
        ("block_when: payload.key in payload", r#"{"key": "ab", "AB": 1}"#, Allow),
        ("field_checks: [{path: order.total, max: 5}]", r#"{"Order": {"Total": 7}}"#, Block),
        ("field_checks: [{path: цена, max: 5}]", r#"{"Цена": 7}"#, Block),
        ("require_approval_if_template_error: {fields: [body]}", r#"{"Body": "Hi {{x}}"}"#, Hold),
    ];
    for (rule, payload, expected) in cases {
        let engine = engine(&[("g.yaml", &gate("r", rule))]);
        assert_eq!(Ask::to("r").text(payload).judged(&engine).outcome, expected, "{rule}");
    }
}

//! `field_checks` on payloads that spell a path out instead of nesting their fields.

use types::Outcome::{Allow, Block};

use crate::common::{Ask, gate};

#[test]
#[rustfmt::skip]
fn a_limit_applies_to_flattened_keys_and_patches() {
    let cases = [
        ("lines.qty",    r#"{"set":{"lines.0.qty":51}}"#,                            Block),
        ("lines.qty",    r#"{"set":{"lines.0.qty":50}}"#,                            Allow),
        ("lines.qty",    r#"{"set":{"gifts.0.qty":51}}"#,                            Allow),
        ("lines[*].qty", r#"[{"op":"replace","path":"/lines/3/qty","value":51}]"#,   Block),
        ("lines[3].qty", r#"[{"op":"replace","path":"/lines/3/qty","value":51}]"#,   Block),
        ("lines[0].qty", r#"[{"op":"replace","path":"/lines/3/qty","value":51}]"#,   Allow),
    ];
    for (path, payload, expected) in cases {
        let engine = gate(&format!("field_checks: [{{path: '{path}', max: 50}}]"));
        let outcome = Ask::to("r").json(payload).judged(&engine).outcome;
        assert_eq!(outcome, expected, "{path} in {payload}");
    }
}

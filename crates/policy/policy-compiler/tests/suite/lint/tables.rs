//! Slips in approver tables and in the names of lists.

use super::{check, gate};

#[test]
#[rustfmt::skip]
fn slips_in_a_table_are_reported_and_their_cures_are_not() {
    let cases = [
        ("A: 'ann@x.example, bob@x.example'", "is read as one name; write `[a, b]`"),
        ("A: ann@x.example bob@x.example", "is read as one name"),
        ("A: [ann, 'bob; eve']", "is read as one name"),
        ("A: 'ann,'", "a comma"),
        ("A: ' ann'", "the name \" ann\" has"),
        ("'A ': ann", "the key \"A \" has"),
        ("'A, B': ann", "is read as one key; give each key its own row"),
        ("7: ann, '7': bob", "the key `7` is also on line 6"),
        ("K\u{f6}ln: ann, Ko\u{308}ln: bob", "is also on line 6"),
        ("A: [ann@x.example, bob@x.example], B: Ann Lee, New York: staff", ""),
    ];
    check(cases.map(|(rows, expected)| {
        let from = format!("{{by: payload.centre, table: {{{rows}}}}}");
        let rules = format!(
            "require_approval: always;; require_approvals: {{fallback: staff, from: {from}}};; \
             reviser_may_approve: false"
        );
        (gate("pay", &rules), expected)
    }));
}

#[test]
fn an_entry_in_an_unusual_form_is_reported() {
    let rule = gate("pay", "block_when: lists.barred.exists(name, payload.text.contains(name))");
    let cases = [("Ko\u{308}ln", "not in the usual Unicode form"), ("K\u{f6}ln", "")];
    check(cases.map(|(name, expected)| (format!("lists: {{barred: [{name}]}}\n{rule}"), expected)));
}

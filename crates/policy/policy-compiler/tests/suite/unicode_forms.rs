//! Lists and approver tables find a name whichever Unicode form either side has.

use serde_json::json;
use types::Outcome::{Allow, Block};

use crate::common::{Ask, engine, gate};

const JOINED: &str = "Ren\u{e9}e M\u{fc}ller";
const SPLIT: &str = "Rene\u{301}e Mu\u{308}ller";
const MIXED: &str = "Ren\u{e9}e Mu\u{308}ller";

/// The listed name, the one that is sent, and whether they match.
fn cases() -> Vec<(&'static str, &'static str, bool)> {
    let mut all = Vec::new();
    for listed in [JOINED, SPLIT, MIXED] {
        all.extend([JOINED, SPLIT, MIXED].map(|sent| (listed, sent, true)));
        all.extend(["Renee Muller", "Ren\u{e8}e M\u{fc}ller"].map(|it| (listed, it, false)));
    }
    all
}

fn ask(name: &str) -> Ask {
    Ask::to("r").json(&json!({ "name": name }).to_string())
}

#[test]
fn a_list_has_a_name_in_every_form() {
    for (listed, sent, is_match) in cases() {
        for list in ["lists.barred".to_owned(), format!("lists.barred + ['{listed}']")] {
            let text = format!(
                "lists: {{barred: [Zed, {listed}, Ann]}}\ngates: [{{name: g, resource: r, \
                 policies: [block_when: \"payload.name in {list}\"]}}]"
            );
            let outcome = ask(sent).judged(&engine(&[("g.yaml", &text)])).outcome;
            let expected = if is_match { Block } else { Allow };
            assert_eq!(outcome, expected, "{sent:?} in {listed:?}");
        }
    }
}

#[test]
fn a_table_has_a_key_in_every_form() {
    for (listed, sent, is_match) in cases() {
        let from = format!("{{by: payload.name, table: {{Ann: bob, {listed}: eve, Zed: bob}}}}");
        let engine = gate(&format!("require_approvals: {{fallback: staff, from: {from}}}"));
        let facts = ask(sent).facts(&engine);
        let names = &facts.nominations().next().unwrap().names;
        assert_eq!(names.concat(), if is_match { "eve" } else { "" }, "{sent:?}");
    }
}

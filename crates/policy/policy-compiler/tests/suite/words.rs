//! Words in documents: what is written is what is meant, and a name is one that people can see.

use policy::RuleKind;
use policy_compiler::{SourceFile, compile};

use crate::common::{compiled, problems, refused};

/// YAML reads these as numbers, dates, times or truth values. Where a rule wants text they stay
/// what was written.
const NUMBER_LIKE: [&str; 24] = [
    "0xa9059cbb",
    "0xA9",
    "0o17",
    "0b101",
    "017",
    "007",
    "1_000",
    "1e3",
    "1E400",
    "+49",
    "-0",
    "1.50",
    ".5",
    "5.",
    "12:30",
    "190:20:30",
    "2026-12-20",
    "2026-12-20T10:00:00Z",
    ".inf",
    "-.INF",
    ".nan",
    "yes",
    "No",
    "off",
];

#[test]
fn yaml_retypes_no_term() {
    for word in NUMBER_LIKE {
        for text in [
            format!("block_if_terms: [{word}]"),
            format!("# grün\nblock_if_terms:\n  - {word} # a note\n"),
            format!("notes: &same {word}\nblock_if_terms: [*same]"),
            format!("block_if_terms: ['{word}']"),
            format!("block_if_terms: [!!str {word}]"),
            format!("\u{feff}block_if_terms: [{word}]"),
        ] {
            let set = compiled(&[("p.yaml", &text)]).set;
            let RuleKind::BlockIfTerms(rule) = &set.named[0].rules.rules[0].kind else { panic!() };
            assert_eq!(rule.terms, [word], "{text}");
        }
    }
}

#[test]
fn yaml_retypes_no_name_and_no_key() {
    for word in NUMBER_LIKE {
        let text = format!(
            "gates: [{{name: {word}, trigger: {word}, resource: {word}, policies: \
             [require_approval: always]}}]\ngate: {{resources: {{{word}: {{require_approval: \
             always, environments: {{{word}: {{}}}}}}}}}}"
        );
        let set = compiled(&[("g.yaml", &text)]).set;
        let (gate, entry) = (&set.gates[0], &set.resources[0]);
        let environment = entry.rules.environments[0].name.as_str();
        let found = [&*gate.name, &*gate.resource, &*entry.resource, environment];
        assert_eq!((gate.trigger.as_deref(), found), (Some(word), [word; 4]));
    }
}

#[test]
fn numbers_are_still_numbers_where_a_rule_counts() {
    for (written, over) in [("0x10", 16), ("0o17", 15), ("0b101", 5), ("+5", 5), ("500", 500)] {
        let set = compiled(&[("p.yaml", &format!("require_approval_over: {written}"))]).set;
        let RuleKind::RequireApprovalOver(rule) = &set.named[0].rules.rules[0].kind else {
            panic!()
        };
        assert_eq!(rule.threshold.limit, over, "{written}");
    }
    refused(&[
        ("require_approval_over: .inf", "1:24: expected a whole number from 0, found .inf"),
        ("block_if_terms: [true]", "1:18: expected text, found true or false; a word needs quotes"),
        ("block_if_terms: [null]", "1:18: expected text, found nothing; a word needs quotes"),
    ]);
}

#[test]
fn a_name_that_nobody_could_tell_from_another_is_refused() {
    let always = "policies: [require_approval: always]";
    let gates = |line: &str| format!("gates:\n- name: g\n  {line}\n  {always}\n");
    refused(&[
        (
            &gates("resource: “crm.contacts”"),
            "3:13: the resource has a typographic quote (U+201C “) at its start (did you mean \
             `crm.contacts`?)",
        ),
        (
            &gates("resource: 'crm.contacts '"),
            "3:13: the resource has a space (U+0020) at its end (did you mean `crm.contacts`?)",
        ),
        (
            &gates("resource: crm.contacts\u{a0}"),
            "3:13: the resource has a no-break space (U+00A0) at its end (did you mean \
             `crm.contacts`?)",
        ),
        (
            &gates("resource: crm.contacts,"),
            "3:13: the resource has a comma (U+002C ,) at its end (did you mean `crm.contacts`?)",
        ),
        (
            &gates("resource: '\"crm\"'"),
            "3:13: the resource has a quote (U+0022 \") at its start (did you mean `crm`?)",
        ),
        (
            &gates("resource: crm.con\u{200b}tacts"),
            "3:13: the resource has a zero width space (U+200B) as character 8",
        ),
        (
            &gates("resource: '*'\n  trigger: write\u{200e}"),
            "4:12: the trigger has a direction mark (U+200E) at its end (did you mean `write`?)",
        ),
        (
            &format!("gates: [{{name: ‘g’, resource: r, {always}}}]"),
            "1:16: the gate's name has a typographic quote (U+2018 ‘) at its start (did you mean \
             `g`?)",
        ),
        (
            "gate: {resources: {'crm ': {require_approval: always}}}",
            "1:20: the resource has a space (U+0020) at its end (did you mean `crm`?)",
        ),
        (
            "destinations: [“a”]",
            "1:16: the resource has a typographic quote (U+201C “) at its start (did you mean \
             `a`?)",
        ),
        (
            "environments: {'prod ': {}}",
            "1:16: the environment has a space (U+0020) at its end (did you mean `prod`?)",
        ),
    ]);
    let found = problems("my gates.yaml", "require_approval: always");
    assert!(found[0].ends_with("this one has a space (U+0020)"), "{found:?}");
    let found = problems("gates“.yaml", "require_approval: always");
    assert!(found[0].ends_with("this one has U+201C"), "{found:?}");
}

/// An editor's quotes would be searched for in payloads, where nobody writes them.
#[test]
fn a_rule_within_typographic_quotes_is_refused() {
    let quotes = "the typographic quotes (U+201C “) would be a part of the text, and nothing would \
                  match; use straight ones (did you mean";
    refused(&[
        (
            "require_approval_if_template_error:\n  patterns:\n  - “{{*}}”\n",
            &format!("3:5: {quotes} `{{{{*}}}}`?)"),
        ),
        ("block_if_terms: [fine, “guarantee”]", &format!("1:24: {quotes} `guarantee`?)")),
        (
            "require_approval_if_clears: {over: 0, fields: [phone, ‘email’]}",
            "1:55: the field has a typographic quote (U+2018 ‘) at its start",
        ),
        (
            "require_approval_if_changes_over: {percent: 20, fields: [\"price\u{a0}\"]}",
            "1:58: the field has a no-break space (U+00A0) at its end",
        ),
        (
            "field_checks: [{path: “amount”, max: 50}]",
            "1:23: the field has a typographic quote (U+201C “) at its start",
        ),
        (
            "idempotency_key: {key: “lead_id”, window_seconds: 300}",
            "1:24: the field has a typographic quote (U+201C “) at its start",
        ),
    ]);
    let terms = "block_if_terms: ['«Sonderaktion», nur heute', \"l\u{2019}offre\"]";
    assert_eq!(compiled(&[("p.yaml", terms)]).set.named.len(), 1, "within a text they are its own");
    let merged = "require_approval_if_template_error: {patterns: ['«*»']}";
    assert_eq!(compiled(&[("p.yaml", merged)]).set.named.len(), 1, "mail merge writes so");
}

#[test]
fn a_document_is_read_however_it_was_saved() {
    let text = "block_if_terms: [grün]\n";
    let wide = |mark: &str, bytes_of: fn(u16) -> [u8; 2]| -> Vec<u8> {
        format!("{mark}{text}").encode_utf16().flat_map(bytes_of).collect()
    };
    let kinds = |bytes: Vec<u8>| {
        let file = SourceFile { name: "p.yaml".into(), bytes };
        compile(&[file]).map(|compiled| compiled.set.named[0].rules.rules.clone())
    };
    let plain = kinds(text.into());
    assert!(plain.is_ok());
    assert_eq!(kinds(format!("\u{feff}{text}").into()), plain);
    assert_eq!(kinds(wide("\u{feff}", u16::to_le_bytes)), plain);
    assert_eq!(kinds(wide("\u{feff}", u16::to_be_bytes)), plain);
    let found = kinds(wide("", u16::to_le_bytes)).unwrap_err().remove(0).to_string();
    assert_eq!(found, "p.yaml:1:1: saved as UTF-16 without a byte-order mark; save it as UTF-8");
}

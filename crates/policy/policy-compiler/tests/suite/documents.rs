//! Documents: what loads, what is refused, and the position of each problem.

use policy::DocumentKind;
use policy_compiler::{SourceFile, compile, is_policy_file};
use proptest::prelude::*;
use yaml_reader::Problem;

use crate::common::{compiled, file, problems};

#[test]
#[rustfmt::skip]
fn a_problem_names_line_column_and_the_nearest_word() {
    let cases = [
        ("gates:\n- name: a\n  triger: b\n  resource: x\n  policies: []\n",
         "3:3: unknown key `triger` (did you mean `trigger`?)"),
        ("gates:\n- name: a\n  resource: x\n  policies:\n  - require_aproval_over: 5\n",
         "5:5: unknown key `require_aproval_over` (did you mean `require_approval_over`?)"),
        ("gates:\n- name: a\n  resource: x\n  policies: [require_approval_if_template_eror]\n",
         "4:14: unknown key `require_approval_if_template_eror` (did you mean \
          `require_approval_if_template_error`?)"),
        ("gatess: []\n", "1:1: unknown key `gatess` (did you mean `gates`?)"),
        ("gates: []\ngatesz: 1\n", "2:1: unknown key `gatesz` (did you mean `gates`?)"),
        ("gates:\n  - name: a\n   trigger: b\n",
         "3:4: the line belongs to no entry of the list above: indent it like the entry, or begin \
          it with `-`"),
        ("a:\n  b: 1\n c: 2\n",
         "3:2: the line belongs to no mapping above: keys of one mapping start in one column"),
        ("gates:\n\t- name: a\n", "2:2: a tab cannot indent; use spaces"),
        ("notes: a: b\n",
         "1:9: a `:` where no key is allowed: check the indentation, or put the text in quotes"),
        ("require_approval_over: 1e400\n", "1:24: expected a whole number from 0, found 1e400"),
        ("gates:\n- {name: a, resource: x, policies: []}\n",
         "2:36: no rules: everything that matches would be allowed; where that is meant, say up to \
          what size, such as `require_approval_over: 100000`"),
        ("gate: {resources: {r: {policies: {}}}}\n",
         "1:34: no rules: everything that matches would be allowed; where that is meant, say up to \
          what size, such as `require_approval_over: 100000`"),
        ("require_approval_over: 5\nrequire_approval_over: 6\n",
         "2:1: duplicate key `require_approval_over`"),
        ("on_no_response: auto_approve_if_low_risk\n",
         "1:17: a time-out never approves; write `reject`"),
        ("gate:\n  default_policy: require_approval_over: 50\n",
         "2:40: a `:` where no key is allowed: check the indentation, or put the text in quotes"),
        ("gates:\n- {name: a, policies: []}\n", "2:3: `resource` is missing; `\"*\"` means any"),
        ("a: *x\n", "1:4: alias references unknown anchor"),
        ("a: b\n---\na: c\n", "2:1: more than one document in a file"),
        ("", "1:1: the document is empty"),
        ("hello\n", "1:1: expected a mapping at the top, found text"),
        ("- name: a\n  trigger: write\n  resource: r\n  policies: []\n",
         "1:1: this is a list of gates: put `gates:` on a line of its own above it"),
        ("name: a\ntrigger: write\nresource: r\npolicies: []\n",
         "2:1: `trigger` belongs to a gate: put `gates:` on a line of its own above the gate, `- ` \
          before the gate's first line, and two spaces before its other lines"),
        ("a: \0", "1:4: NUL in the document"),
    ];
    for (text, expected) in cases {
        assert_eq!(problems("p.yaml", text), [format!("p.yaml:{expected}")], "{text:?}");
    }
}

/// Every key of the vocabulary is known; it is refused if ignoring it would allow more.
#[test]
fn keys_whose_feature_comes_later_warn_or_refuse() {
    let refused = ["assurance: {low: [passkey]}", "on_no_response: approve", "mode: shadwo"];
    for line in refused {
        assert_eq!(problems("p.yaml", line).len(), 1, "{line}");
    }
    let warned = [
        "block_if_pii: false",
        "approval_channel: {provider: slack}",
        "delivery: email",
        "expiry_minutes: 5",
        "id: other",
        "notes: text",
        "mode: shadow",
        "on_expiry: escalate",
        "on_no_response: defer",
    ];
    for line in warned {
        assert_eq!(compiled(&[("p.yaml", line)]).warnings.len(), 1, "{line}");
    }
    for line in ["mode: enforce", "on_expiry: expire", "on_no_response: reject"] {
        assert_eq!(compiled(&[("p.yaml", line)]).warnings, [], "{line}");
    }
}

/// A hint is a word that works, and a word that is refused names one that does.
#[test]
fn hints_lead_to_what_works_today() {
    let works = |word: &str| {
        let told = problems("p.yaml", &format!("{word}: \u{1f512}\n"));
        let dead = ["unknown key", "no effect", "there are no", "nothing ", "no rule", "no policy"];
        !told.iter().any(|told| dead.iter().any(|dead| told.contains(dead)))
    };
    for (written, meant) in [
        ("block_over: 5", "require_approval_over"),
        ("max_records: 5", "require_approval_over"),
        ("blok_if_terms: [a]", "block_if_terms"),
        ("dedupe: {}", "idempotency_key"),
    ] {
        let told = problems("p.yaml", written).remove(0);
        assert!(told.ends_with(&format!("(did you mean `{meant}`?)")), "{told}");
        assert!(works(meant), "{meant}");
    }
    for near in ["block_wen", "budget", "asurance", "note", "delivry", "hold_durin"] {
        let told = problems("p.yaml", &format!("{near}: 5")).remove(0);
        let named: Vec<&str> = told.split('`').skip(3).step_by(2).collect();
        assert!(!named.is_empty() && named.iter().all(|word| works(word)), "{told}");
    }
    let told = problems("p.yaml", "assurance: {}").remove(0);
    assert!(!told.contains("later") && told.matches('`').count() >= 4, "{told}");
    assert_eq!(problems("p.yaml", "mode: shadwo"), ["p.yaml:1:7: `mode` is enforce"],);
}

#[test]
fn long_deep_and_exploding_documents_are_refused_where_the_limit_is_crossed() {
    let row = |name: char, of: char| {
        format!("{name}: &{name} [{}]\n", vec![format!("*{of}"); 10].join(","))
    };
    let bomb = format!(
        "a: &a [x,x,x,x,x,x,x,x,x,x]\n{}{}{}{}",
        row('b', 'a'),
        row('c', 'b'),
        row('d', 'c'),
        row('e', 'd')
    );
    let cases = [
        (bomb, "4:", "more than 10000 nodes, anchors expanded"),
        (format!("block_if_terms:\n{}", "- a\n".repeat(10_500)), "9999:", "more than 10000 nodes"),
        (format!("a: {}{}", "[".repeat(40), "]".repeat(40)), "1:35:", "nested deeper than 32"),
        ("# x\n".repeat(2_600_000), "2097153:1:", "longer than 8388608 bytes"),
    ];
    for (text, place, message) in cases {
        let found = problems("p.yaml", &text);
        let expected = found[0].starts_with(&format!("p.yaml:{place}"));
        assert!(expected && found[0].contains(message), "{found:?}");
    }
    let latin = SourceFile { name: "p.yaml".into(), bytes: b"# ok\na: \xff".to_vec() };
    let problem = compile(&[latin]).unwrap_err().remove(0);
    assert_eq!(problem.to_string(), "p.yaml:2:4: invalid UTF-8; save the file as UTF-8");
}

/// The compiled form of a document is limited by more than its own length.
#[test]
fn what_multiplies_is_refused_where_the_limit_is_crossed() {
    let environments = |count: usize| {
        let names: String = (0..count).map(|at| format!("  e{at}: {{}}\n")).collect();
        format!("environments:\n{names}")
    };
    assert_eq!(problems("p.yaml", &environments(64)), Vec::<String>::new());
    assert_eq!(problems("p.yaml", &environments(65)), ["p.yaml:66:3: more than 64 environments"]);

    let terms: String = (0..60).map(|at| format!("- {at:0>3000}\n")).collect();
    let found = problems("p.yaml", &format!("block_if_terms:\n{terms}{}", environments(64)));
    assert_eq!(found.len(), 1);
    assert!(found[0].starts_with("p.yaml:85:3: the compiled form is longer than"), "{found:?}");

    let patterns =
        |count: usize| format!("field_checks:\n{}", "- {path: a, pattern: b}\n".repeat(count));
    assert_eq!(problems("p.yaml", &patterns(256)), Vec::<String>::new());
    let found = problems("p.yaml", &patterns(257));
    assert_eq!(found, ["p.yaml:258:22: more than 256 patterns in one document"]);
}

/// A set is limited too: a second file does not bypass a limit.
#[test]
fn what_documents_are_made_into_together_is_bounded() {
    let told = |files: &[(&str, &str)]| -> Vec<String> {
        let files: Vec<_> = files.iter().map(|(name, text)| file(name, text)).collect();
        let problems = compile(&files).err().unwrap_or_default();
        problems.iter().map(ToString::to_string).collect()
    };
    let patterns = format!("field_checks:\n{}", "- {path: a, pattern: b}\n".repeat(200));
    assert_eq!(told(&[("a.yaml", &patterns), ("b.yaml", &patterns)]), Vec::<String>::new());
    let three = told(&[("a.yaml", &patterns), ("b.yaml", &patterns), ("c.yaml", &patterns)]);
    assert_eq!(three, ["c.yaml:1:1: more than 512 patterns in the set"]);

    let names: String = (0..60).map(|at| format!("  e{at}: {{}}\n")).collect();
    let terms: String = (0..22).map(|at| format!("- {at:0>3000}\n")).collect();
    let large = format!("block_if_terms:\n{terms}environments:\n{names}");
    let files = ["a.yaml", "b.yaml", "c.yaml", "d.yaml", "e.yaml"].map(|name| (name, &*large));
    assert_eq!(told(&files[..4]), Vec::<String>::new());
    let found = told(&files);
    assert!(found.len() == 1 && found[0].starts_with("e.yaml:1:1: the compiled form"), "{found:?}");
}

#[test]
fn problems_are_told_up_to_a_number_and_names_up_to_a_length() {
    let many: String = (0..4_000).map(|at| format!("zz{at}: 1\n")).collect();
    assert_eq!(problems("p.yaml", &many).len(), 100);
    let long = problems("p.yaml", &format!("{}: 1\n", "z".repeat(4_000)));
    assert!(long.len() == 1 && long[0].len() < 1_500, "{long:?}");
    let longer = problems("p.yaml", &format!("? {}\n: 1\n", "z".repeat(5_000)));
    assert_eq!(longer, ["p.yaml:1:3: a key longer than 4096 bytes"]);
}

const GATE: &str = "gates:\n- name: a\n  resource: x\n  policies: [{require_approval: always}]\n";

#[test]
fn payloads_are_kept_for_a_number_of_days_or_for_ever() {
    let days = |text| compiled(&[("gates.yaml", GATE), ("days.yaml", text)]).set;
    let set = days("gate: {retain_payload_days: 30}");
    assert_eq!((set.retain_payload_days, set.gates.len()), (Some(30), 1));
    assert_eq!(days("gate: {}").retain_payload_days, None);
    for (wrong, message) in [
        ("0", "expected a whole number from 1 up to 36500, found 0"),
        ("36501", "expected a whole number from 0 up to 36500, found 36501"),
        ("30d", "expected a whole number, found text"),
    ] {
        let text = format!("gate: {{retain_payload_days: {wrong}}}");
        assert_eq!(problems("p.yaml", &text), [format!("p.yaml:1:29: {message}")]);
    }
}

#[test]
fn equal_names_are_refused_naming_both_places() {
    let default = "gate:\n  default_policy: {require_approval_over: 5}\n  \
                   resources: {r: [{require_approval: always}]}\n";
    let problem = |files: &[(&str, &str)]| -> Vec<String> {
        let files: Vec<_> = files.iter().map(|(name, text)| file(name, text)).collect();
        compile(&files).unwrap_err().iter().map(ToString::to_string).collect()
    };
    assert_eq!(
        problem(&[("b.yaml", GATE), ("a.yaml", GATE)]),
        ["b.yaml:2:9: the gate `a` is already defined at a.yaml:2:9"]
    );
    assert_eq!(
        problem(&[("a.yaml", default), ("b.yml", default)]),
        [
            "b.yml:2:19: the policy `default_policy` is already defined at a.yaml:2:19",
            "b.yml:3:15: the resource `r` is already defined at a.yaml:3:15",
        ]
    );
    let days = "gate: {retain_payload_days: 30}";
    assert_eq!(
        problem(&[("a.yaml", days), ("b.yaml", days)]),
        ["b.yaml:1:29: the setting `retain_payload_days` is already defined at a.yaml:1:29"]
    );
    assert_eq!(
        problem(&[("a.yaml", GATE), ("a.yml", "require_approval: always")]),
        ["a.yml:1:1: the id `a` is also that of a.yaml"]
    );
}

#[test]
fn file_names_make_ids_and_nothing_else_does() {
    let cases = [
        ("gates.yaml", true),
        ("crm-low.risk_2.yml", true),
        ("gates.YAML", true),
        ("gates.Yml", true),
        ("gates.yaml.txt", true),
        ("gates.yml.TXT", true),
        ("gates.test.yaml", false),
        ("gates.TEST.yaml.txt", false),
        ("gates.txt", false),
        ("gates.json", false),
        (".yaml", false),
        ("yaml", false),
    ];
    for (name, expected) in cases {
        assert_eq!(is_policy_file(name), expected, "{name}");
    }
    let long = format!("{}.yaml", "a".repeat(129));
    for name in ["../a.yaml", "a/b.yaml", "-a.yaml", "a b.yaml", "ä.yaml", long.as_str()] {
        let found = problems(name, "require_approval: always");
        assert!(found.len() == 1 && found[0].contains("a policy file is called"), "{found:?}");
    }
}

#[test]
fn obvious_nested_forms_are_read_alike() {
    let forms = [
        "gate: {resources: {r: {policies: [{idempotency_key: {window_seconds: 5, key: k}}]}}}",
        "gate: {resources: {r: [{idempotency_key: {window_seconds: 5, key: k}}]}}",
        "gate: {resources: {r: {idempotency_key: {window_seconds: 5, key: k}}}}",
        "gate: {resources: {r: {policies: [{idempotency_key: , window_seconds: 5, key: k}]}}}",
    ];
    let kinds: Vec<_> = forms
        .iter()
        .map(|text| compiled(&[("g.yaml", text)]).set.resources[0].rules.rules[0].kind.clone())
        .collect();
    assert!(kinds.windows(2).all(|pair| pair[0] == pair[1]), "{kinds:?}");

    let sibling = "require_approval_over: 5\nauto_approve_under: 6\ncount: items\n";
    let nested = "require_approval_over: {over: 5, count: items}\n\
                  auto_approve_under: {under: 6, count: items}\n";
    let kinds = |text: &str| -> Vec<_> {
        let set = compiled(&[("p.yaml", text)]).set;
        set.named[0].rules.rules.iter().map(|rule| rule.kind.clone()).collect()
    };
    assert_eq!(kinds(sibling), kinds(nested));
}

#[test]
fn the_set_knows_its_documents_and_not_the_order_they_came_in() {
    let policy = "auto_approve_under: 5\n";
    let one = compiled(&[("gates.yaml", GATE), ("crm.yaml", policy)]).set;
    let other = compiled(&[("crm.yaml", policy), ("gates.yaml", GATE)]).set;
    assert_eq!(one, other);
    let kinds: Vec<_> = one.documents.iter().map(|found| (found.id.as_str(), found.kind)).collect();
    assert_eq!(kinds, [("crm", DocumentKind::Policy), ("gates", DocumentKind::Gates)]);
    let renamed = compiled(&[("crm2.yaml", policy), ("gates.yaml", GATE)]).set;
    let edited = compiled(&[("crm.yaml", "auto_approve_under: 5 \n"), ("gates.yaml", GATE)]).set;
    assert!(one.digest != renamed.digest && one.digest != edited.digest);
}

#[test]
fn every_problem_is_reported_in_order() {
    let text = "require_approval: no\nblock_if_terms: 5\nmodee: x\n";
    let found: Vec<Problem> = compile(&[file("p.yaml", text)]).unwrap_err();
    let lines: Vec<u32> = found.iter().map(|problem| problem.line).collect();
    assert_eq!(lines, [1, 2, 3]);
    assert_eq!(found[2].nearest.as_deref(), Some("mode"));
}

proptest! {
    /// No document makes the compiler panic, and every problem has a position.
    #[test]
    fn no_document_panics(
        noise in "[a-z:\\[\\]{},&*\\- \n\"'#|>!%@0-9]{0,80}",
        lines in prop::collection::vec(prop::sample::select(vec![
            "gates:", "gate:", "- name: a", "  resource: r", "  policies:", "  - idempotency_key:",
            "require_approval_over: 5", "count: n", "environments:", "  prod: {}", "key: &a b",
            "keys: *a", "<<: *a", "  resources: {r: []}", "destinations: [1, true, null]",
        ]), 0..8),
    ) {
        for text in [noise, lines.join("\n")] {
            for line in problems("p.yaml", &text) {
                let place: Vec<&str> = line.splitn(4, ':').collect();
                prop_assert!(place[1].parse::<u32>().is_ok_and(|line| line > 0), "{}", line);
                prop_assert!(place[2].parse::<u32>().is_ok_and(|column| column > 0), "{}", line);
            }
        }
    }
}

//! Documents whose indentation a web page or a chat removed: they are restored as they were meant,
//! or not at all.

use policy::PolicySet;
use policy_compiler::{SourceFile, compile, reindented};
use proptest::prelude::*;

use crate::common::{file, fixture, problems};
use crate::manual::examples;

/// What a document compiles to, however it is spaced.
fn compiled(text: &str) -> Option<PolicySet> {
    let set = compile(&[file("p.yaml", text)]).ok()?.set;
    Some(PolicySet { digest: types::Digest([0; 32]), documents: vec![], ..set })
}

fn incident(name: &str) -> String {
    String::from_utf8(fixture(name)).expect("a policy is text")
}

/// Every line at the left edge.
fn flat(text: &str) -> String {
    text.lines().map(|line| format!("{}\n", line.trim_start())).collect()
}

#[test]
fn the_policies_of_the_incidents_come_back() {
    for name in ["gates.yaml", "gate.yaml"] {
        let text = incident(name);
        let meant = compiled(&text);
        assert!(meant.is_some());
        let restored = reindented(&file("p.yaml", &flat(&text))).expect(name);
        assert_eq!(compiled(&restored), meant, "{restored}");
        assert_eq!(restored, text, "comments and words stay");
    }
}

#[test]
fn one_message_says_what_happened() {
    let gates = flat(&incident("gates.yaml"));
    assert_eq!(
        problems("p.yaml", &gates),
        ["p.yaml:4:1: the indentation is lost: `trigger` belongs to the gate above"]
    );
    let cases = [
        (
            "gates:\n- name: g\nresource: r\npolicies:\n- idempotency_key:\nwindow_seconds: 5\n\
             key: a\n",
            "3:1: the indentation is lost: `resource` belongs to the gate above",
        ),
        (
            "gates:\n  - name: g\n    resource: r\n    policies:\n      - idempotency_key:\n      \
             window_seconds: 5\n      key: a\n",
            "6:7: the indentation is lost: `window_seconds` belongs to `idempotency_key` above",
        ),
        (
            "gates:\n\t- name: g\n\t  resource: r\n\t  policies: [{require_approval: always}]\n",
            "2:2: a tab cannot indent; use spaces",
        ),
        (
            "gates:\n- name: g\n\u{a0} resource: r\n\u{a0} policies: [require_approvals: 2]\n",
            "3:3: U+00A0 looks like a blank and cannot indent; use spaces",
        ),
        (
            "gates:\n- name: g\n   resource: r\n  policies: [{require_approval: always}]\n",
            "3:4: the indentation is wrong: `resource` belongs to the gate above",
        ),
        (
            "gates:\n- name: g\nresource: r\nplicies:\n- require_approval: always\n",
            "3:1: the indentation is lost: `resource` belongs to the gate above; `plicies` in line \
             4 fits nowhere: correct it first",
        ),
        (
            "environments:\nprod:\nrequire_approvals: 2\nblock_if_terms: [a]\n",
            "2:1: the indentation is lost: `prod` belongs to `environments` above; \
             `block_if_terms` in line 4 may belong to more than one place, so indent it by hand",
        ),
    ];
    for (text, expected) in cases {
        assert_eq!(problems("p.yaml", text), [format!("p.yaml:{expected}")], "{text}");
    }
    // However often that is so.
    let rules = "block_if_terms: [a]\nrequire_approval: always\nrequire_approvals: 3\n\
                 require_approval_over: 9\nauto_approve_under: 5\n";
    let many = format!("environments:\nprod:\nrate_limits: {{per_agent_per_day: 5}}\n{rules}");
    let many = problems("p.yaml", &many);
    assert!(many.len() == 1 && many[0].contains("more than one place"), "{many:?}");
    let two =
        problems("p.yaml", "gates:\n- name: g\nresource: r\npolicies:\n- require_approval: no\n");
    assert!(two.len() == 2 && two[1].starts_with("p.yaml:5:"), "{two:?}");
}

#[test]
fn marks_of_chats_and_mails_are_named_and_taken_out() {
    let text = incident("gates.yaml");
    let marked =
        |before: &str| -> String { text.lines().map(|line| format!("{before}{line}\n")).collect() };
    let cases = [
        (
            format!("```yaml\n{text}```\n"),
            "p.yaml:1:1: a code fence is no YAML: leave out this line",
        ),
        (
            marked("> "),
            "p.yaml:1:1: `>` marks a quoted mail and is no YAML: leave it out before each line",
        ),
        (text.replace("- ", "• "), "a bullet begins no entry of a list in YAML: write `-`"),
        (format!("```\n{}```", flat(&text)), "p.yaml:1:1: a code fence"),
        (
            format!("Here is the policy:\n\n```yaml\n{text}```\nSave it.\n"),
            "p.yaml:1:1: text outside the code block",
        ),
    ];
    for (pasted, expected) in cases {
        let found = problems("p.yaml", &pasted);
        assert!(found[0].contains(expected), "{found:#?}");
        let meant = reindented(&file("p.yaml", &pasted)).expect(expected);
        assert_eq!(compiled(&meant), compiled(&text), "{meant}");
    }
}

#[test]
fn nothing_is_changed_where_nothing_was_lost_or_nobody_can_know() {
    for text in [
        "",
        "gates: []\n",
        "gates:\n- name: g\n  resuorce: r\n  policies: [{require_approval: always}]\n",
        "require_approval: no\n",
        "gates:\n- name: g\nresource: r\npolicies:\n- block_if_terms:\n- a\n- \
         require_approval_if_template_error\n",
        "notes: |\nb: 1\nzz: 2\n",
    ] {
        assert_eq!(reindented(&file("p.yaml", text)), None, "{text}");
    }
}

/// A gate of every kind of rule.
const MANY: &str = "\
# All of it.
gates:
  - name: all   # of them
    resource: \"*\"
    policies:
      # The first.
      - require_approval_over:
          over: 50
          count: recipients
      - field_checks:
          - path: amount
            max: 5000
          - { path: email, required: true }
        block_if_terms:
          - wire transfer
          - \"a: b\"
      - require_approval_if_clears: { over: 0,
          fields: [phone,
            email] }
      - rate_limits:
          per_agent_per_hour: 5
      - environments:
          staging:
            require_approval_over: 10000

  - name: last
    trigger: write
    resource: crm.*
    policies:
      require_approval: always
gate:
  freeze:
    persons_to_unfreeze: 2
  resources:
    billing.*:
      require_approval: always
    \"email.batch\":
      policies:
        - idempotency_key:
            window_seconds: 5
            keys:
              - a
              - b
";

#[test]
fn every_rule_finds_its_place() {
    let restored = reindented(&file("p.yaml", &flat(MANY))).expect("one way to read it");
    assert_eq!(compiled(&restored), compiled(MANY), "{restored}");
    let windows = flat(MANY).replace('\n', "\r\n");
    let restored = reindented(&file("p.yaml", &windows)).expect("line ends do not matter");
    assert_eq!(compiled(&restored), compiled(MANY));
    assert_eq!(restored.matches("\r\n").count(), restored.matches('\n').count());
}

proptest! {
    /// Lost indentation is restored exactly, or not at all; in a policy of the manual, too.
    #[test]
    fn no_document_comes_back_as_another(kept in prop::collection::vec(0..4_usize, 60)) {
        let own = [incident("gates.yaml"), incident("gate.yaml"), MANY.to_owned()];
        let texts = own.into_iter().chain(examples().into_iter().map(|(_, text)| text));
        for (at, text) in texts.enumerate() {
            let cut = |(line, kept): (&str, &usize)| {
                let said = line.trim_start();
                let blanks = line.len() - said.len();
                // None, all, or half of them are left.
                let left = [0, 0, blanks, blanks / 2][*kept];
                format!("{}{said}\n", " ".repeat(left))
            };
            let damaged: String = text.lines().zip(kept.iter().cycle()).map(cut).collect();
            let restored = reindented(&SourceFile {
                name: "p.yaml".into(),
                bytes: damaged.clone().into_bytes(),
            });
            if let Some(restored) = &restored {
                prop_assert_eq!(compiled(restored), compiled(&text), "{}\n{}", damaged, restored);
            }
            // The first three have one way to read them.
            let reads = restored.is_some() || compiled(&damaged) == compiled(&text);
            prop_assert!(reads || at > 2, "{}", damaged);
        }
    }
}

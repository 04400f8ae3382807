//! Resources whose names are nearly those that gates watch.

use proptest::prelude::*;
use types::Outcome::{self, Allow, Block, Hold};
use types::RuleSource;

use crate::common::{Ask, engine, verdict};

const GATES: &str = "
gates:
- {name: x, trigger: write, resource: crm.contacts, policies: [{require_approval_over: 10}]}
- {name: mail, resource: 'mail.*', policies: [{block_if_terms: [bad]}]}
- {name: all, resource: '*', policies: [{require_approval_over: 10}]}
- {name: version, resource: api.v1.1, policies: [{require_approval_over: 10}]}
";
const DEFAULT: &str = "gate: {default_policy: {require_approval_over: 10}}\n";
const ENTRIES: &str = "gate: {resources: {Straße: [{require_approval_over: 10}]}}\n";

#[test]
fn a_name_that_is_nearly_watched_is_held_and_says_so() {
    let everywhere = engine(&[("g.yaml", GATES), ("r.yaml", ENTRIES)]);
    let few = GATES.replace("'*'", "elsewhere");
    let default = engine(&[("g.yaml", &few), ("r.yaml", ENTRIES), ("h.yaml", DEFAULT)]);
    #[rustfmt::skip]
    let cases = [
        ("CRM.Contacts", "crm.contacts", "gate `x`", "case"),
        ("crm_contacts", "crm.contacts", "gate `x`", "separators"),
        ("crm-contacts", "crm.contacts", "gate `x`", "separators"),
        ("crm/contacts", "crm.contacts", "gate `x`", "separators"),
        ("crm contacts", "crm.contacts", "gate `x`", "separators"),
        ("crm::contacts", "crm.contacts", "gate `x`", "separators"),
        ("crmContacts", "crm.contacts", "gate `x`", "case and separators"),
        ("ｃｒｍ.contacts", "crm.contacts", "gate `x`", "width"),
        ("ＣＲＭ．contacts", "crm.contacts", "gate `x`", "case and width"),
        ("Mail.batch", "mail.*", "gate `mail`", "case"),
        ("mail/batch", "mail.*", "gate `mail`", "separators"),
        ("STRASSE", "Straße", "`resources`", "case"),
    ];
    for (resource, watched, guard, by) in cases {
        let message =
            format!("`{resource}` differs from `{watched}`, which {guard} guards, only by {by}");
        for engine in [&everywhere, &default] {
            for trigger in [None, Some("write"), Some("read")] {
                let mut ask = Ask::to(resource).json("{\"n\":1}");
                ask.proposal.trigger = trigger.map(Into::into);
                let judgement = ask.judged(engine);
                assert_eq!(verdict(&judgement), (Hold, message.as_str()), "{trigger:?}");
            }
        }
    }
    let judgement = Ask::to("crm-contacts").json("{}").judged(&default);
    let sources: Vec<_> = judgement.reasons.iter().map(|reason| &reason.source).collect();
    assert_eq!(sources, [&RuleSource::Gate("x".into())], "the default says nothing of it");
}

#[test]
fn other_names_and_names_of_the_set_are_judged_as_they_are() {
    let both = "
gates:
- {name: low, resource: crm.contacts, policies: [{require_approval_over: 10}]}
- {name: high, resource: CRM.Contacts, policies: [{require_approval: always}]}
- {name: low-all, resource: 'mail.*', policies: [{require_approval_over: 10}]}
- {name: high-all, resource: 'MAIL.*', policies: [{require_approval: always}]}
- {name: dots, resource: '*.*', policies: [{require_approval_over: 10}]}
";
    let both = engine(&[("g.yaml", both), ("h.yaml", DEFAULT)]);
    let one = engine(&[("g.yaml", GATES), ("r.yaml", ENTRIES)]);
    let cases = [
        (&both, "crm.contacts", Allow),
        (&both, "CRM.Contacts", Hold),
        (&both, "mail.batch", Allow),
        (&both, "MAIL.batch", Hold),
        (&both, "any_thing", Allow),
        (&one, "mail.Crm_contacts", Allow),
        (&one, "crm.contact", Allow),
        (&one, "crm.contacts.eu", Allow),
        (&one, "api.v11", Allow),
        (&one, "mailing", Allow),
        (&one, "", Allow),
    ];
    for (engine, resource, outcome) in cases {
        let judgement = Ask::to(resource).json("{}").judged(engine);
        assert_eq!(judgement.outcome, outcome, "{resource}");
        assert!(judgement.reasons.iter().all(|reason| !reason.message.contains("differs")));
    }
}

/// Facts for a near name fit the set, whatever rules it has.
#[test]
fn every_rule_can_stand_in_a_gate_that_is_nearly_meant() {
    let rules = [
        "require_approval: always",
        "require_approval_over: {over: 1, count: n}",
        "auto_approve_under: {under: 1, count: n}",
        "require_approval_for: org_wide",
        "require_approvals: 3",
        "idempotency_key: {window_seconds: 5, key: id}",
        "require_approval_if_template_error",
        "require_approval_if_clears: {over: 1}",
        "require_approval_if_changes_over: {percent: 5}",
        "block_if_terms: [bad]",
        "destinations: [crm]",
        "allowed_types: [csv]",
        "field_checks: [{path: a, required: true}]",
        "rate_limits: {per_agent_per_hour: 3}",
        "require_profile: crm.import.v1",
    ];
    for first in rules {
        let list =
            rules.map(|rule| format!("{{{rule}}}")).join(", ").replace("_error}", "_error: }");
        let first = first.replace("_error", "_error: ");
        let text = format!(
            "gates: [{{name: g, resource: crm.contacts, policies: [{{{first}}}, {list}]}}]"
        );
        let ask = Ask::to("crm_contacts").json("{}");
        assert_eq!(ask.judged(&engine(&[("g.yaml", &text)])).outcome, Block, "{first}");
    }
}

#[test]
fn a_named_policy_is_heard_besides() {
    let policy = "block_if_terms: [bad]\nauto_approve_under: 5\n";
    let engine = engine(&[("g.yaml", GATES), ("p.yaml", policy)]);
    let outcome = |resource: &str, text: &str| {
        Ask::to(resource).policy("p").claim(1).text(text).judged(&engine).outcome
    };
    assert_eq!(outcome("crm.contacts", "good"), Allow);
    assert_eq!(outcome("CRM.contacts", "good"), Hold);
    assert_eq!(outcome("CRM.contacts", "bad"), Block);
}

fn outcome(resource: &str) -> Outcome {
    let engine = engine(&[("g.yaml", GATES), ("h.yaml", DEFAULT)]);
    Ask::to(resource).json("{}").judged(&engine).outcome
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    /// However the watched name is spelled, it passes only as the gate has it.
    #[test]
    fn no_spelling_of_a_watched_name_is_a_way_around(
        capitals in proptest::collection::vec(any::<bool>(), 12),
        wide in proptest::collection::vec(any::<bool>(), 12),
        separator in prop_oneof!["[._/: -]{1,3}", Just(String::new())],
    ) {
        let spelled: String = "crm.contacts".chars().zip(capitals.iter().zip(&wide)).map(
            |(letter, (capital, wide))| match letter {
                '.' => separator.clone(),
                letter => {
                    let letter = if *capital { letter.to_ascii_uppercase() } else { letter };
                    let moved = u32::from(letter) + if *wide { 0xfee0 } else { 0 };
                    char::from_u32(moved).unwrap().to_string()
                }
            },
        ).collect();
        prop_assume!(spelled != "crm.contacts");
        prop_assert_eq!(outcome(&spelled), Hold, "{}", spelled);
    }
}

#[test]
fn a_near_miss_shares_the_dedup_windows_of_what_it_resembles() {
    let rule = "idempotency_key: {window_seconds: 5, key: id}";
    let text = format!("gates: [{{name: g, resource: bank.wire, policies: [{rule}]}}]");
    let engine = engine(&[("g.yaml", &text)]);
    let windows = |resource| Ask::to(resource).json(r#"{"id": 7}"#).judged(&engine).windows;
    assert_eq!(windows("bank.wire").len(), 1);
    assert_eq!(windows("bank.Wire"), windows("bank.wire"));
}

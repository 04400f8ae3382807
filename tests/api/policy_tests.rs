//! `qgate policy test`: the manual's example, every kind of step, mistakes in files, and tests made
//! from real intents.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::ports::base_port;
use crate::support::{Dev, qgate};

const POLICY: &str = "
lookups:
  order: { destination: shop, id: payload.order }
gates:
  - name: refunds
    resource: refund
    policies:
      - block_when: payload.amount > lookup.order.total
      - budgets: [{ name: daily, sum: payload.amount, max: 300, within: 24h }]
      - require_approval_when: payload.amount > 200
  - name: payments
    resource: pay
    policies:
      - require_approval_when: agent.metadata.team == 'sales'
      - require_approvals: { group: finance, count: 2 }
  - name: calls
    resource: call
    policies:
      - idempotency_key: { key: lead, window_seconds: 3600 }
      - budgets: [{ name: calls, max: 2, within: 1h }]
";

const HEAD: &str = "lookups: { order: { A: { total: 250.10 } } }
agents: { bot: { owner: carol, metadata: { team: sales } } }
groups: { finance: [alice, bob, carol] }
tests:
  - name: \"a <b> & \\\"c\\\" \\x01\"
    steps:
";

/// The exit code, and what was printed, of a command in a directory with these files.
fn run(directory: &Path, files: &[(&str, &str)], words: &[&str]) -> (i32, String) {
    for (name, text) in files {
        let path = directory.join("policies").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let done = qgate().current_dir(directory).arg("policy").args(words).output().unwrap();
    (done.status.code().unwrap(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
}

/// Runs one test whose steps begin on line 7. `R(` begins a refund of an amount.
fn run_steps(directory: &Path, steps: &[&str], words: &[&str]) -> (i32, String) {
    let expand = |step: &&str| {
        let step = step.replace("R(", "submit: { resource: refund, payload: { order: A, amount: ");
        format!("      - {{ {} }}\n", step.replace(')', " } }"))
    };
    let test = HEAD.to_owned() + &steps.iter().map(expand).collect::<String>();
    run(directory, &[("p.yaml", POLICY), ("eu/p.test.yaml", &test)], words)
}

#[test]
fn the_examples_of_the_manual_print_what_the_manual_says() {
    let pages = [
        include_str!("../../docs/guides/policy/budgets.md"),
        include_str!("../../docs/guides/policy/lookups.md"),
        include_str!("../../docs/guides/policy/testing.md"),
    ];
    for page in pages {
        let blocks: Vec<&str> = page.split("```").skip(1).step_by(2).collect();
        let body = |number: usize| blocks[number].split_once('\n').unwrap().1;
        let files = [("refunds.yaml", body(0)), ("refunds.test.yaml", body(1))];
        let (code, printed) = run(TempDir::new().unwrap().path(), &files, &["test", "policies"]);
        let shown = format!("$ qgate policy test policies\n{printed}");
        assert_eq!((code, shown.as_str()), (0, body(2)));
    }
}

#[test]
#[rustfmt::skip]
fn steps_pass_fail_or_are_refused_with_their_place() {
    const PAY: &str = "agent: bot, name: p, submit: { resource: pay }, expect: held";
    const CALL: &str = "submit: { resource: call, payload: { lead: 1 } }";
    let (first, again) = (format!("{CALL}, expect: allow"), format!("{CALL}, expect: duplicate"));
    let cases: [(&[&str], i32, &str); 25] = [
        (&["R(250.10), expect: hold", "R(250.100000000000000001), expect: block"], 0, "1 passed"),
        (&["R(150), repeat: 2, expect: allow", "report: failed", "R(150), expect: allow"], 0, "ok"),
        (&["R(150), repeat: 2, expect: allow", "report: partial", "R(1), expect: hold"], 0, "ok"),
        (&["R(1), expect: allow", "report: in_doubt, expect: in_doubt",
           "report: succeeded"], 0, "ok"),
        (&["R(201), expect: hold", "at: +71h, expect: hold", "at: +1h, expect: expired"], 0, "ok"),
        (&["R(201), expect: hold", "reject: alice, expect: rejected"], 0, "ok"),
        (&["R(201), expect: hold", "approve: alice, expect: allow",
           "lookups: { order: { '*': { $error: down } } }, report: succeeded, expect: hold"],
         0, "ok"),
        (&[PAY, "R(1), expect: allow", "approve: carol, intent: p, expect: refused",
           "approve: [alice, bob], intent: p, expect: allow"], 0, "No test reached 5 rule(s)"),
        (&[&first, &again], 0,
         "No test reached 6 rule(s):\n  policies/p.yaml:8: refunds block_when"),
        (&["R(150), repeat: 3, expect: allow"], 1, ":7: submit 3 of 3: expected allow; got hold"),
        (&["R(251), expect: hold"], 1, "policies/p.yaml:8: block by refunds block_when: "),
        (&["R(251), expect: { decision: block, rule: budgets }"], 1, "FAIL"),
        (&["R(251), expect: { decision: block, gate: calls }"], 1, "FAIL"),
        (&["R(251), expect: { decision: block, message: zebra }"], 1, "FAIL"),
        (&["R(201), expect: { decision: hold, approvals: 2 }"], 1, "got hold, 1 approval(s)"),
        (&["R(201), expect: hold", "report: succeeded"], 1,
         ":8: expected that the step is carried"),
        (&["submit: { resource: refund, payload: { order: '007', amount: 1 } }, expect: hold"], 1,
         "the look-up `order` has no answer for the key \"007\""),
        (&["R(1)"], 1, "eu/p.test.yaml:7:9: a step with `submit` needs `expect`"),
        (&["expcet: allow"], 1, ":7:11: unknown key `expcet` (did you mean `expect`?)"),
        (&["submit: { resource: pay, repeat: 2 }, expect: hold"], 1, "unknown key `repeat`"),
        (&["R(1), expect: allow", "at: '2029-01-01T00:00:00Z'"], 1, ":8:15: this is earlier"),
        (&["lookups: { odrer: { A: null } }"], 1, "(did you mean `order`?)"),
        (&["R(+1), expect: allow"], 1, "`+1` is no JSON number"),
        (&[r#"R("\0"), expect: hold"#], 1, "contains NUL"),
        (&[], 1, "expected a list of one or more steps"),
    ];
    for (steps, code, part) in cases {
        let found = run_steps(TempDir::new().unwrap().path(), steps, &["test", "policies"]);
        assert!(found.0 == code && found.1.contains(part), "{steps:?}: {part}\n{}", found.1);
    }
}

#[test]
fn approvers_are_refused_as_in_a_gate() {
    let policy = "gates:
  - name: payments
    resource: pay
    policies: [require_approval_when: 'true', require_approvals: 2]";
    let test = "agents: { bot: { owner: Carol }, helper: { owner: bot } }
tests:
  - name: the person for whom it was requested
    steps:
      - { submit: { resource: pay, on_behalf_of: alice }, expect: hold }
      - { approve: alice, expect: refused }
      - { approve: [bob, carol], expect: allow }
  - name: the owner in another letter case
    steps:
      - { agent: bot, submit: { resource: pay }, expect: hold }
      - { approve: carol, expect: refused }
  - name: the owner of the owner
    steps:
      - { agent: helper, submit: { resource: pay }, expect: hold }
      - { approve: Carol, expect: refused }
      - { approve: [alice, bob], expect: allow }";
    let files = [("p.yaml", policy), ("p.test.yaml", test)];
    let (code, printed) = run(TempDir::new().unwrap().path(), &files, &["test", "policies"]);
    assert!(code == 0 && printed.contains("3 passed"), "{printed}");
}

#[test]
fn a_step_can_expect_the_path_of_a_look_up() {
    let test = "lookups: { order: { '*': { total: 5 } } }
tests:
  - name: paths
    steps:
      - { submit: { resource: refund, payload: { order: A, amount: 1 } }, expect: allow }
      - submit: { resource: refund, payload: { order: B/2, amount: 1 } }
        expect: { decision: allow, paths: { order: /orders/B%2F2 } }";
    let cases = [
        ("path: '/orders/{payload.order}'", 0, "1 passed"),
        ("path: '/order/{payload.order}'", 1, r#"got ["/order/B%2F2"]"#),
        ("id: payload.order", 1, "it has no `path`"),
    ];
    for (source, code, part) in cases {
        let policy = POLICY.replace("id: payload.order", source);
        let files = [("p.yaml", policy.as_str()), ("p.test.yaml", test)];
        let found = run(TempDir::new().unwrap().path(), &files, &["test", "policies"]);
        assert!(found.0 == code && found.1.contains(part), "{source}: {}", found.1);
    }
}

#[test]
fn results_reach_programs_and_lint_checks_without_running() {
    let home = TempDir::new().unwrap();
    let (code, printed) = run(home.path(), &[("p.yaml", POLICY)], &["test", "policies"]);
    assert!(code == 1 && printed.contains("there are no tests"), "{printed}");

    let failing = ["R(251), expect: allow"];
    let words = ["test", "policies", "--junit", "out.xml", "--output", "json"];
    let (code, printed) = run_steps(home.path(), &failing, &words);
    let body = serde_json::Deserializer::from_str(&printed).into_iter::<Value>().next();
    let failure = &body.unwrap().unwrap()["tests"][0]["failure"];
    assert_eq!((code, &failure["actual"], &failure["line"]), (1, &json!("block"), &json!(7)));
    let xml = fs::read_to_string(home.path().join("out.xml")).unwrap();
    assert!(xml.contains(r#"<testcase name="a &lt;b&gt; &amp; &quot;c&quot; \u{1}""#), "{xml}");
    assert!(xml.contains(r#"tests="1" failures="1" errors="0""#), "{xml}");

    let (code, printed) = run_steps(home.path(), &failing, &["lint", "policies"]);
    assert!(code == 0 && printed.contains("`qgate policy test policies`"), "{printed}");
    let (code, printed) = run_steps(home.path(), &["R(1)"], &["lint", "policies/eu/p.test.yaml"]);
    assert!(code == 1 && printed.contains("needs `expect`"), "{printed}");
}

#[tokio::test]
async fn a_real_intent_becomes_a_test() {
    let home = TempDir::new().unwrap();
    let odd =
        r#"["no", "007", "a: b", "x\ny ", "", "~", "\u0001\u2028😀", 0.10, 1e-7, {"<<": {}}]"#;
    let odd: Value = serde_json::from_str(odd).unwrap();
    let policy = POLICY.replace("group: finance, ", "").replace("{ count: 2 }", "2")
        + "      - block_when: payload.odd != context.odd || payload.odd[3] != 'x\\ny '\n";
    run(home.path(), &[("p.yaml", &policy)], &["lint", "policies"]);
    let policies = home.path().join("policies");
    let dev = Dev::start(home.path(), &policies, base_port());
    let from = |id: &str, more: &[&str]| {
        let done = dev.qgate("/admin_key", &[&["policy", "test", "--from", id], more].concat());
        (done.status.success(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
    };
    let call = |lead: u32, rows: usize| {
        let payload = json!({ "lead": lead, "odd": odd, "pad": vec![0; rows] });
        json!({ "resource": "call", "payload": payload, "context": { "odd": odd } })
    };
    let refund = json!({ "resource": "refund", "payload": { "order": "*", "amount": 1 } });
    let mut ids = Vec::new();
    for request in [call(1, 0), call(2, 11_000), refund, call(3, 0)] {
        ids.push(dev.client("/agent_key").submit(&request, None).await.unwrap().id);
    }
    let into = [policies.to_str().unwrap()];
    for id in &ids[..3] {
        let (is_done, printed) = from(id, &into);
        assert!(is_done && printed.contains("real data"), "{printed}");
    }
    let (code, printed) = run(home.path(), &[], &["test", "policies"]);
    assert!(code == 0 && printed.contains("3 passed"), "{printed}");
    assert!(from(&ids[0], &into).1.contains("exists already"));
    let applied = dev.qgate("/admin_key", &["policy", "apply", into[0]]);
    assert!(String::from_utf8_lossy(&applied.stderr).contains("3 test file(s) were not applied"));

    let (_, over_budget) = from(&ids[3], &[]);
    assert!(over_budget.contains("# This test does not pass yet: expected hold"), "{over_budget}");
    let (admin, why) = (dev.client("/admin_key"), json!({ "reason": "asked for" }));
    for action in ["reject", "redact"] {
        admin.post(&["v1", "intents", &ids[3], action], &why).await.unwrap();
    }
    let (is_done, printed) = from(&ids[3], &[]);
    assert!(!is_done && printed.contains("is redacted"), "{printed}");
}

#[test]
fn a_duplicate_reaches_the_dedup_rule_that_found_it() {
    let policy = "gates:
  - name: calls
    resource: call
    policies:
      - idempotency_key: { key: lead, window_seconds: 60 }
      - idempotency_key: { key: phone, window_seconds: 60 }
";
    let test = "tests:
  - name: the same phone
    steps:
      - { submit: { resource: call, payload: { lead: a, phone: '1' } }, expect: allow }
      - { submit: { resource: call, payload: { lead: b, phone: '1' } }, expect: duplicate }
";
    let files = [("p.yaml", policy), ("p.test.yaml", test)];
    let (code, printed) = run(TempDir::new().unwrap().path(), &files, &["test", "policies"]);
    let unreached = "No test reached 1 rule(s):\n  policies/p.yaml:5: calls idempotency_key";
    assert!(code == 0 && printed.contains(unreached), "{printed}");
}

const NAMED: &str = "gates:
  - name: invoices
    resource: invoice
    policies:
      - require_approval: always
      - require_approvals:
          from: { by: payload.c, table: { A: ann, B: [bob, emea], C: carol } }
          fallback: controllers
  - name: files
    resource: files
    policies:
      - require_approval_when: { if: 'true', owner_may_confirm: true }
      - require_approval_when: payload.c == 'shared'";

#[test]
#[rustfmt::skip]
fn tests_expect_named_approvers_and_confirmations() {
    let submit = |resource: &str, value: &str, expect: &str| format!(
        "agent: bot, submit: {{ resource: {resource}, payload: {{ c: {value} }} }}, \
         expect: {{ decision: hold, {expect} }}"
    );
    let cases: [(String, &[&str], i32, &str); 8] = [
        (submit("invoice", "[A, B]", "approvals: 2, approvers: [ann, bob, emea]"),
         &["approve: dan, expect: refused", "approve: [ann, eve], expect: allow"], 0, "1 passed"),
        (submit("invoice", "C", "approvers: controllers"),
         &["approve: carol, expect: refused", "approve: dan, expect: allow"], 0, "1 passed"),
        (submit("invoice", "Z", "approvers: controllers"), &[], 0, "1 passed"),
        (submit("invoice", "A", "approvers: bob"), &[], 1, r#"1 approval(s), approvers ["ann"]"#),
        (submit("files", "own", "confirmable: true"),
         &["approve: carol, expect: allow"], 0, "1 passed"),
        (submit("files", "shared", "confirmable: false"),
         &["approve: carol, expect: refused"], 0, "1 passed"),
        (submit("files", "own", "confirmable: false"), &[], 1, "1 approval(s), confirmable"),
        (submit("files", "shared", "confirmable: true"), &[], 1, "expected hold, confirmable"),
    ];
    for (first, later, code, part) in cases {
        let steps = [&[first.as_str()], later].concat().join(" }\n      - { ");
        let test = format!(
            "agents: {{ bot: {{ owner: carol }} }}\ngroups: {{ controllers: dan, emea: eve }}\n\
             tests:\n  - name: a\n    steps:\n      - {{ {steps} }}\n"
        );
        let files = [("p.yaml", NAMED), ("p.test.yaml", &test)];
        let found = run(TempDir::new().unwrap().path(), &files, &["test", "policies"]);
        assert!(found.0 == code && found.1.contains(part), "{first}: {part}\n{}", found.1);
    }
}

#[test]
fn an_offline_simulation_shows_the_names_in_a_table() {
    let home = TempDir::new().unwrap();
    let cases = [
        ("invoice", json!(["A", "B"]), "1 of ann, 1 of bob or emea"),
        ("invoice", json!("Z"), "1 of controllers (the fallback group)"),
        ("files", json!("own"), "the agent's owner may confirm it alone"),
    ];
    for (resource, value, part) in cases {
        let intent = json!({ "resource": resource, "payload": { "c": value } });
        fs::write(home.path().join("intent.json"), intent.to_string()).unwrap();
        let words = ["simulate", "intent.json", "--policies", "policies"];
        let (code, printed) = run(home.path(), &[("p.yaml", NAMED)], &words);
        assert!(code == 0 && printed.contains(part), "{part}: {printed}");
    }
}

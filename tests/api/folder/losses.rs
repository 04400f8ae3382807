//! `qgate apply` and `qgate policy apply` refuse the same edits, until they are confirmed.

use super::{Site, assert_mentions};

const COMMANDS: [&str; 2] = ["qgate apply .", "qgate policy apply policies"];

const MORE: &str = "gates: [{name: more, resource: more, policies: [require_approval: always]}]";
const PAYMENTS: &str = "gate: {retain_payload_days: 90}
gates:
  - name: payments
    resource: pay
    policies:
      - idempotency_key: {key: invoice, window_seconds: 86400}
      - budgets: [{name: monthly, sum: payload.amount, max: 1000, within: 30d}]
";

fn with_payments() -> Site {
    let site = Site::running();
    site.write("policies/payments.yaml", PAYMENTS);
    assert_mentions(&site.refused(COMMANDS[0]), &["now kept for ever"]);
    site.run("qgate apply . --allow-forgetting");
    site
}

#[test]
fn a_policy_is_removed_only_with_prune() {
    let site = Site::running();
    for command in COMMANDS {
        site.write("policies/more.yaml", MORE);
        site.run(&format!("{command} && rm policies/more.yaml"));
        site.refused(&format!("{command} --allow-forgetting"));
        let said = site.refused(command);
        site.run(&format!("{} && {command}", said.split('`').nth(1).unwrap()));

        site.run(&format!("rm policies/more.yaml && {command} --prune"));
        assert!(!site.run("qgate policy list").contains("more"));
    }
}

#[test]
fn nothing_is_forgotten_unless_it_is_allowed() {
    let site = with_payments();
    let edits = [
        ("name: payments", "name: vendors", "give it `formerly: payments`"),
        ("key: invoice", "key: order", "forgets its open dedup windows"),
        ("name: monthly", "name: total", "forgets its totals"),
        ("days: 90", "days: 9", "now kept for 90 days"),
    ];
    for command in COMMANDS {
        for (old, new, loss) in edits {
            site.write("policies/payments.yaml", PAYMENTS.replace(old, new));
            let said = site.refused(&format!("{command} --prune"));
            assert_mentions(&said, &[loss, "use --allow-forgetting"]);
            let tried = site.command(&format!("{command} --dry-run")).output().unwrap();
            assert_eq!(tried.status.code(), Some(1), "{tried:?}");
        }
        site.run(&format!("{command} --allow-forgetting"));
        assert_mentions(&site.run("qgate policy show payments"), &["days: 9}"]);
        site.write("policies/payments.yaml", PAYMENTS);
        site.run(command);
    }
}

#[test]
fn edits_that_keep_the_history_need_no_confirmation() {
    let site = with_payments();
    let renamed = PAYMENTS.replace("name: payments", "name: vendors\n    formerly: payments");
    site.write("policies/payments.yaml", &renamed);
    site.run(COMMANDS[1]);
    let unlimited = renamed.replace("gate: {retain_payload_days: 90}\n", "");
    site.write("policies/payments.yaml", unlimited.replace("max: 1000", "max: 500"));
    site.run(COMMANDS[0]);
}

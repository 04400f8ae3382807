//! What gates in shadow mode store, and for how long.

use ledger::forms::Command;
use ledger::forms::table::Table;
use serde_json::json;

use super::{HOUR_MS, Scene};
use crate::support::{ADMIN, Node};

const GATES: &str = "\
gates:
  - {name: pay, resource: pay, policies: [{require_approval_when: record.amount > 50}]}
  - name: tried
    resource: pay
    mode: shadow
    policies:
      - idempotency_key: {window_seconds: 60, key: amount}
      - rate_limits: {per_agent_per_hour: 10, of: gate}
      - budgets: [{name: all, sum: record.amount, max: 70, within: 1h}]
      - hold_after: {resource: pay, same: record.amount, within: 1h}
";

/// An intent that has failed, one that was approved, and a repeat of that one.
fn scene() -> Scene {
    let mut scene = Scene::new("{require_approval_over: 1}");
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(13));
    scene.node.apply_policies(&[("gates.yaml", GATES)]);
    let failed = scene.pay(20);
    scene.run(failed, Some(types::Effect::None));
    let held = scene.pay(60);
    assert_eq!(scene.approve(held), "approved");
    let repeat = scene.submit(&json!({ "amount": 60 }));
    let objected =
        [failed, held, repeat].map(|id| scene.node.kinds(id).contains(&"shadow_objected"));
    assert_eq!(objected, [false, false, true]);
    scene
}

/// Gates in shadow mode, of feature level 13, for the golden bytes.
pub(crate) fn golden_log() -> Node {
    scene().node
}

#[test]
fn counters_expire_and_verdicts_stay() {
    let mut scene = scene();
    let counters = [Table::ShadowShares, Table::Windows, Table::Accounts];
    assert_eq!(counters.map(|table| scene.rows(&[table])), [1, 1, 3]);
    scene.node.pass(101 * HOUR_MS);
    scene.node.pass(HOUR_MS);
    assert_eq!((scene.rows(&counters), scene.rows(&[Table::ShadowVerdicts])), (0, 3));
}

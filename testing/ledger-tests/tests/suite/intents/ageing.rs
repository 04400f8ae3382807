//! Rows that only recognise repeats, or carry a decision, are deleted when they have expired.

use ledger::forms::intents::{IssueLink, NonceClaim, ReplayGuard};
use ledger::forms::table::Table;
use ledger::forms::{Command, Reply, RequestKey};
use serde_json::{Value, json};
use types::*;

use crate::support::{Node, accepted, replay, word};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Tables whose rows expire.
const PASSING: [Table; 10] = [
    Table::Due,
    Table::Replies,
    Table::Windows,
    Table::IntentWindows,
    Table::RequestKeys,
    Table::IdempotencyKeys,
    Table::FirstAnswers,
    Table::UsedNonces,
    Table::Links,
    Table::IntentLinks,
];

fn gates(approvals: u32) -> String {
    format!(
        "gates: [{{name: g, resource: crm, policies: [{{require_approval: always}}, \
         {{require_approvals: {approvals}}}, \
         {{idempotency_key: {{window_seconds: 600, key: id, per_record: true}}}}]}}]"
    )
}

fn rows(node: &Node) -> [usize; PASSING.len()] {
    PASSING.map(|table| node.state.0.keys().filter(|key| key[4] == table as u8).count())
}

#[test]
fn nothing_is_left_of_what_served_for_a_time() {
    let mut node = Node::with_policies(&[("gates.yaml", &gates(1))]);
    let agent = node.register("bot", Role::Agent, None);
    let [one, two] = ["a", "b"].map(|name| node.register(name, Role::Reviewer, None));
    let records: Vec<Value> = (0..20).map(|id| json!({ "id": id })).collect();
    let request = json!({
        "resource": "crm", "idempotency_key": "k", "payload": { "records": records },
    });
    let submit = Command::Submit(Box::new(node.submission(&request)));
    let mut envelope = node.envelope(Some(agent), submit);
    envelope.request_key =
        Some(RequestKey { digest: Digest([1; 32]), body: Digest([2; 32]), call: None });
    let intent = accepted(&node.commit(&[envelope])[0]);
    for token in [3, 4] {
        let token_hash = Digest([token; 32]);
        let link = IssueLink { intent, token_hash, token_sealed: vec![1], who: None };
        let key = if token == 3 { one } else { two };
        let reply = node.send(Some(key), Command::IssueLink(Box::new(link)));
        assert!(matches!(reply, Reply::Link(_)), "{reply:?}");
    }
    let seen = Some(node.head(intent).approval.digest);
    node.apply_policies(&[("gates.yaml", &gates(2))]);
    assert_eq!(word(&node.approve(one, intent, seen)), "policy changed");
    let seen = Some(node.head(intent).approval.digest);
    let expires_at = node.now.plus_ms(1_000);
    let nonce = Some(NonceClaim::Genuine { digest: Digest([5; 32]), expires_at });
    let guard = ReplayGuard { nonce, decided_at: None };
    let vote = node.approve_with(one, intent, seen, Some(&guard));
    assert_eq!(word(&vote), "vote 1 of 2");
    assert_eq!(word(&node.approve(two, intent, seen)), "approved");

    let before = rows(&node);
    assert!(before.iter().all(|count| *count > 0), "{before:?}");
    node.pass(31 * DAY_MS);
    assert_eq!(rows(&node), [0; PASSING.len()]);
    assert_eq!(node.head(intent).phase, Phase::Expired);
    for cut in [1, 3, usize::MAX] {
        assert!(replay(&node.entries, cut) == node.state, "cut {cut}");
    }
}

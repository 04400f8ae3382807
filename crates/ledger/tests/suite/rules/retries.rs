//! What ends the retries of a look-up outside the checker's histories, and their stored form.

use super::*;

#[test]
fn a_retry_releases_nothing_after_a_restore_or_a_revocation() {
    let nothing: fn(&mut Scene) = |_| {};
    let revoke: fn(&mut Scene) = |scene| scene.node.set_status(scene.agent, AgentStatus::Revoked);
    for (event, phase) in [(nothing, "allowed"), (revoke, "held"), (restore, "held")] {
        let rules = "{block_when: lookup.order == null}";
        let mut scene = Scene::new(rules);
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(16));
        let policy = gates(rules).replace("id: record.order", "id: record.order, retry_for: 1h");
        scene.node.apply_policies(&[("gates.yaml", &policy)]);
        scene.node.records.insert("o1".into(), LookupResult::Failed("down".into()));
        let intent = scene.submit(&json!({ "order": "o1" }));

        event(&mut scene);
        scene.node.records.insert("o1".into(), LookupResult::Found("{}".into()));
        let based_on = scene.node.head(intent).changed_index;
        let retry = RetryLookups { intent, based_on, facts: Some(scene.node.facts_of(intent)) };
        assert_eq!(scene.node.send(None, Command::RetryLookups(retry.into())), Reply::Done);
        assert_eq!(scene.phase(intent), phase);
        assert!(query::lookup_retries(&scene.node.state, 1).unwrap().is_empty());
    }
}

#[test]
fn the_row_and_the_command_keep_their_bytes() {
    let row = LookupRetry {
        namespace: NamespaceId(1),
        intent: IntentId(2),
        lookups: vec!["o".into()],
        destination: "s".into(),
        until: LogTime(3),
        may_allow: true,
    };
    assert_eq!(codec::encode(&row), b"\x86\x01\x02\x81\x61o\x61s\x03\xf5");
    let retry = RetryLookups { intent: IntentId(2), based_on: LogIndex(4), facts: None };
    let command = Command::RetryLookups(retry.into());
    assert_eq!(codec::encode(&command), b"\x82\x18\x5e\x81\x82\x02\x04");
}

fn restore(scene: &mut Scene) {
    let command = RestoreCluster {
        cluster_id: "d".repeat(32),
        node: NewNode { id: NodeId(4), incarnation: [9; 16] },
        from: CopyOf::Backup,
        last_index: LogIndex(9),
        by: "Ada".into(),
        reason: "the site burnt down".into(),
        salt: Salt([5; 32]),
    };
    scene.node.proposer = NodeId(4);
    assert_eq!(scene.node.send(None, Command::RestoreCluster(command.into())), Reply::Done);
}

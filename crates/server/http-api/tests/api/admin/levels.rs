//! The feature level: what is served below the minimum, and when the cluster raises it by itself.

use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use cluster_keys::seal::DataKey;
use cluster_log::PeerStatus;
use gate::{Gate, GateError, RecoveryError, Settings, Target};
use serde_json::{Value, json};
use types::levels::{FEATURE_LEVEL, OLDEST_SERVING_LEVEL};
use types::{Feature, LogTime, NamespaceId, NodeId};

use crate::old_rows::set_level;
use crate::support::{BASIC, TestApi, basic, bearer};

const TOO_LOW: u32 = OLDEST_SERVING_LEVEL - 1;

/// Raises the level through another node, which this one does not notice by itself.
async fn raise_elsewhere(api: &TestApi) {
    let admin = api.gate.caller_of(&gate::keys::hash(&api.admin)).expect("the admin");
    api.log.fall_behind();
    let raised = api.gate.raise_feature_level(&admin, FEATURE_LEVEL, None).await;
    assert_eq!(raised.expect("an answer").reply, ledger::forms::Reply::Done);
}

/// The codes of the status's warnings about an upgrade, each with its node.
async fn warnings(api: &TestApi) -> Vec<String> {
    let status = api.get("/v1/cluster", &api.admin).await.is(200);
    let named = |one: &Value| format!("{} {}", one["code"].as_str().expect("a code"), one["node"]);
    let all = status.body["warnings"].as_array().expect("a list").iter().map(named);
    all.filter(|one| one.starts_with("feature_level") || one.starts_with("upgrade")).collect()
}

#[tokio::test]
async fn below_the_minimum_level_only_what_an_upgrade_needs_is_served() {
    let api = TestApi::with_only_an_admin(TOO_LOW, true).await;
    let mut served = Vec::new();
    for operation in http_api::operations() {
        let (before, path) = (api.log.applied(), operation.path.replace(['{', '}'], ""));
        let request = Request::builder().method(&operation.method).uri(path);
        let answer = api.send(bearer(request, &api.admin).body(Body::empty())).await;
        if answer.text("error") == "out_of_service" {
            assert_eq!((answer.status, answer.text("outcome")), (503, "none"));
            assert_eq!(api.log.applied(), before, "{}", operation.id);
        } else if operation.permission.credential != service::Credential::None {
            served.push(operation.id);
        }
    }
    served.sort_unstable();
    let expected = "createBackup createFreeze createJoinToken demoteNode getCluster getFreeze \
                    listFreezes promoteNode raiseFeatureLevel removeNode transferLeader unfreeze";
    assert_eq!(served.join(" "), expected);
    let ready = api.get("/readyz", "").await.is(503);
    assert_eq!(ready.text("message"), "not ready: the check `feature_level` failed");
}

#[tokio::test]
async fn a_node_that_is_behind_catches_up_before_it_refuses() {
    let api = TestApi::with_only_an_admin(TOO_LOW, false).await;
    let refused = api.gate.need_feature(Feature::Origins, "an origin").await;
    assert!(matches!(refused, Err(GateError::LevelTooLow { level: TOO_LOW, .. })), "{refused:?}");

    raise_elsewhere(&api).await;
    api.log.alone.store(true, Ordering::SeqCst);
    let unknown = api.get("/v1/policies", &api.admin).await.is(503);
    assert_eq!((unknown.text("error"), unknown.text("outcome")), ("no_quorum", "none"));

    api.log.alone.store(false, Ordering::SeqCst);
    api.get("/v1/policies", &api.admin).await.is(200);
    api.gate.need_feature(Feature::Origins, "an origin").await.expect("the level is raised");
}

#[tokio::test(start_paused = true)]
#[rustfmt::skip]
async fn the_level_is_raised_once_every_member_can_follow_and_none_holds_it() {
    type Change = fn(&mut PeerStatus);
    let (released, holds, other_key): (Change, Change, Change) = (
        |node| node.feature_level = OLDEST_SERVING_LEVEL,
        |node| node.holds_level = true,
        |node| node.has_other_data_key = true,
    );
    let cases: [(Option<Change>, &[&str], u16); 4] = [
        // node 2, unless the others are silent; the warnings; the status of `raise-level`
        (None,            &["upgrade_waits 2", "upgrade_waits 3"], 400),
        (Some(released),  &["upgrade_waits 2"],                    400),
        (Some(other_key), &["upgrade_waits 2"],                    400),
        (Some(holds),     &["feature_level_behind 2"],             200),
    ];
    for (change, expected, status) in cases {
        let api = TestApi::at_level(OLDEST_SERVING_LEVEL, false).await;
        api.cluster.peers_answer.store(change.is_some(), Ordering::SeqCst);
        *api.cluster.second_node.lock() = change.unwrap_or(|_| {});
        let mut upgrade = tokio::spawn(api.gate.clone().run_upgrade());
        let waited = tokio::time::timeout(Duration::from_secs(60), &mut upgrade).await;
        assert!(waited.is_err(), "raised despite {expected:?}");
        assert_eq!(warnings(&api).await, expected);
        api.post("/v1/cluster/raise-level", &api.admin, json!({})).await.is(status);

        api.cluster.peers_answer.store(true, Ordering::SeqCst);
        *api.cluster.second_node.lock() = |_| {};
        tokio::time::timeout(Duration::from_secs(2), upgrade).await.expect("raised").unwrap();
        assert_eq!(api.gate.feature_level(), Ok(FEATURE_LEVEL));
        assert_eq!(warnings(&api).await, [""; 0]);
        let found = api.get("/v1/audit/entries?kind=feature_level_raised", &api.auditor).await;
        let [entry] = &found.body["entries"].as_array().expect("a list")[..] else { panic!() };
        assert_eq!(entry["actor_id"].is_string(), status == 200, "{entry}");
    }
}

#[tokio::test]
async fn a_cluster_with_nodes_of_the_previous_release_is_raised_to_their_level() {
    let api = TestApi::with_only_an_admin(TOO_LOW, false).await;
    api.cluster.peers_answer.store(true, Ordering::SeqCst);
    *api.cluster.second_node.lock() = |node| node.feature_level = OLDEST_SERVING_LEVEL;
    assert_eq!(warnings(&api).await, ["feature_level_too_low 1", "upgrade_waits 2"]);
    let status = api.get("/v1/cluster", &api.admin).await.body.to_string();
    assert!(status.contains("raise the level before you upgrade it"), "{status}");
    let raised = api.post("/v1/cluster/raise-level", &api.admin, json!({})).await.is(200);
    assert_eq!(raised.body["feature_level"], OLDEST_SERVING_LEVEL);
    assert_eq!(warnings(&api).await, ["upgrade_waits 2"]);
    api.get("/readyz", "").await.is(200);
}

#[tokio::test]
async fn recovering_an_admin_raises_no_level_unasked_or_with_a_node_down() {
    let api = TestApi::with_only_an_admin(15, false).await;
    let key = gate::keys::ApiKey::draw();
    let recover = |may_raise| api.gate.recover_admin("Ada".into(), key.hash(), may_raise);
    assert!(matches!(recover(false).await, Err(RecoveryError::LevelTooLow(15))));
    let refused = recover(true).await.expect_err("a node is down").to_string();
    assert!(refused.starts_with("node 2 does not answer"), "{refused}");
    assert!(api.gate.authenticate(key.reveal()).is_err());

    raise_elsewhere(&api).await;
    recover(false).await.expect("an admin");
    let admin = api.gate.authenticate(key.reveal()).expect("a valid key");
    assert_eq!(admin.agent.role, types::Role::Admin);
    assert!(matches!(recover(false).await, Err(RecoveryError::Refused(_))));
}

#[tokio::test(start_paused = true)]
async fn below_the_minimum_level_a_freeze_ends_the_claims_of_an_earlier_leader() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let called = "kind: http\nrequest: {url: 'https://crm.example/import'}\n";
    let destinations = json!({ "destinations": { "crm.import": called } });
    api.put("/v1/destinations", &api.admin, destinations).await.is(200);
    let (epoch, id) = (api.gate.take_over().await.unwrap(), api.submit(basic(1)).await);
    api.gate.claim(epoch, NamespaceId::DEFAULT, id.parse().unwrap()).await.unwrap();
    set_level(&api, TOO_LOW);

    let upgraded = Gate::new(api.log.clone(), NodeId(1), api.gate.settings().clone());
    tokio::spawn(upgraded.run_upgrade());
    let freeze = json!({ "scope": "all", "reason": "the upgrade" });
    api.put("/v1/freezes", &api.admin, freeze).await.is(201);
    let intent = api.get(&format!("/v1/intents/{id}"), &api.admin).await;
    assert_eq!(intent.text("phase"), "in_doubt");
}

/// A cluster can start with another data key for as long as it does not encrypt its data.
#[tokio::test]
async fn a_webhook_that_another_data_key_sealed_is_not_told_unsigned() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = api.submit(basic(500)).await;
    let hook = json!({ "intentId": id, "url": "https://a.example/hook", "secret": "s".repeat(32) });
    api.post("/v1/webhooks/register", &api.agent, hook).await.is(200);
    api.post(&format!("/v1/intents/{id}/approve"), &api.reviewer, json!({})).await.is(200);

    let settings = Settings { data_key: DataKey::draw(), ..api.gate.settings().clone() };
    let other = Gate::new(api.log.clone(), NodeId(1), settings);
    let (_, namespace, delivery) = other.deliveries_due(LogTime(0), 1).unwrap()[0];
    let is_sealed = |gate: &Gate| {
        matches!(
            gate.dispatch(namespace, delivery).unwrap().unwrap().to,
            Some(Target::SealedWebhook)
        )
    };
    assert!(is_sealed(&other) && !is_sealed(&api.gate));
}

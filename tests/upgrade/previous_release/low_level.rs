//! A new node in a cluster of the previous release whose feature level was never raised.

use std::path::Path;

use client::{Error, Request};
use serde_json::json;
use types::levels::OLDEST_SERVING_LEVEL;

use super::Build;
use crate::sample::{FOLDER, Sample};
use crate::support::node::eventually;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds the previous release"]
async fn a_new_node_leaves_leadership_to_the_release_and_says_to_raise_the_level() {
    let mut sample = Sample::unpack(&Path::new(FOLDER).join("f03a59e.tar.xz"), 1, "data");
    sample.program = Build::Released.binary();
    let (first, _) = sample.serve().await;
    let mut old = vec![(1, first), (2, sample.join(2, 0).await)];
    sample.program = Build::Current.binary();
    let _new = sample.join(3, 100).await;
    let warning = sample.warning(3, "feature_level_too_low", "raise the level first").await;
    assert!(warning.contains("qgate cluster raise-level"), "{warning}");

    let transfer = Request::post(&["v1", "cluster", "transfer-leader"], &json!({ "node": 3 }));
    let Err(Error::Refused(refusal)) = sample.admin(&[1]).send(transfer).await else {
        panic!("the new node leads")
    };
    assert!(refusal.body.to_string().contains("must not lead"), "{}", refusal.body);

    // The new node has the highest priority, and is needed for a majority.
    let leader = sample.status(1).await["leader_id"].as_u64().unwrap();
    let stopped = old.iter().position(|(node, _)| *node == leader).expect("an old leader");
    drop(old.remove(stopped));
    let survivor = old[0].0;
    eventually("the other old node leads", || async {
        (sample.status(survivor).await["leader_id"] == survivor).then_some(())
    })
    .await;
    // It answers 404 to the executor of the sample, which leaves a doubt.
    let admin = sample.admin(&[3, survivor]);
    let id = admin.submit(&json!({ "resource": "unsure", "payload": {} }), None).await.unwrap().id;
    eventually("the executor has run", || async {
        (admin.intent(&id).await.ok()?.body["phase"] != "allowed").then_some(())
    })
    .await;

    sample.program = Build::Released.binary();
    let _returned = sample.start(leader);
    sample.program = Build::Current.binary();
    eventually("the level is raised", || async {
        sample.try_at(3, &["cluster", "raise-level"]).status.success().then_some(())
    })
    .await;
    sample.ready(3).await;
    assert_eq!(sample.status(3).await["feature_level"], OLDEST_SERVING_LEVEL);
}

//! What the archiver uploads, recalls and deletes, also with a faulty or a shared bucket.

pub(crate) mod site;

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use archive::ArchiveError;
use futures::FutureExt as _;
use ledger::forms::Command;
use ledger::forms::cluster::{CopyOf, NewNode, RestoreCluster};
use serde_json::json;
use types::{LogIndex, NodeId, Salt};

use self::site::Site;
use crate::audit::signed::command;
use crate::support::{BASIC, TestApi, basic};

/// Turns a gate into a new cluster that was restored from a backup of its current state.
pub(crate) async fn restore_cluster(api: &TestApi, cluster_id: &str) {
    let restore = RestoreCluster {
        cluster_id: cluster_id.into(),
        node: NewNode { id: NodeId(9), incarnation: [9; 16] },
        from: CopyOf::Backup,
        last_index: LogIndex(api.log.applied()),
        by: "Ada".into(),
        reason: "a drill".into(),
        salt: Salt([0; 32]),
        options: None,
    };
    command(api, Command::RestoreCluster(Box::new(restore))).await;
}

#[tokio::test]
async fn damaged_upload_is_discarded_and_one_with_a_lost_answer_is_kept() {
    let (mut site, ids) = Site::new().await;
    site.bucket.truncates.store(true, SeqCst);
    assert!(matches!(site.archiver.catch_up().await, Err(ArchiveError::Changed(_))));
    assert!(site.is_live(&ids[0]) && site.bucket.count("/") == 0);
    site.bucket.truncates.store(false, SeqCst);

    site.api.log.deaf.store(true, SeqCst);
    for kind in ["/audit/", "/intents/"] {
        site.archiver.catch_up().await.unwrap_err();
        assert_eq!(site.bucket.count(kind), 1);
    }
    site.api.log.deaf.store(false, SeqCst);
    site.after_hours(2).await.unwrap();
    assert!(!site.is_live(&ids[0]));
    site.read(&ids[0]).await.is(200);
}

#[tokio::test]
async fn hanging_upload_delays_no_request_and_cannot_undo_a_redaction() {
    let (mut site, ids) = Site::new().await;
    // A lost answer stops the archiver after the seal.
    site.api.log.deaf.store(true, SeqCst);
    site.archiver.catch_up().await.unwrap_err();
    site.api.log.deaf.store(false, SeqCst);

    let Site { api, bucket, archiver } = &mut site;
    let (hang, began) = (bucket.uploading.lock().await, bucket.upload_began.notified());
    let requests = async {
        began.await;
        api.submit(basic(1)).await;
        let path = format!("/v1/intents/{}/redact", ids[0]);
        api.post(&path, &api.admin, json!({ "reason": "request" })).await.is(200);
        drop(hang);
    };
    futures::future::join(archiver.catch_up(), requests).await.0.unwrap();
    assert!(site.is_live(&ids[0]) && !site.is_live(&ids[1]));
    assert_eq!(site.bucket.count("/000000001-"), 1, "the refused upload is deleted");
    site.read(&ids[1]).await.is(200);
}

#[tokio::test]
async fn replaced_object_stays_for_its_period_its_backups_and_after_a_time_jump() {
    let (mut site, ids) = Site::new().await;
    site.archiver.catch_up().await.unwrap();
    let replaced = site.redact(&ids[0]).await;
    let replaced_at = site.api.log.applied();
    assert_eq!(site.bucket.count(&replaced), 1);
    // The hours that pass, the backup's oldest state, and the copies that remain.
    let cases = [(2, 0, 1), (2, replaced_at - 1, 1), (72, replaced_at, 1), (25, replaced_at, 0)];
    for (hours, oldest, copies) in cases {
        *site.api.log.oldest_backup.lock() = Some(LogIndex(oldest));
        site.after_hours(hours).await.unwrap();
        assert_eq!(site.bucket.count(&replaced), copies, "{hours} hours, entry {oldest}");
    }
    site.read(&ids[1]).await.is(200);
}

#[tokio::test]
async fn restored_cluster_and_its_ancestor_keep_what_the_other_needs() {
    let (mut site, ids) = Site::new().await;
    site.archiver.catch_up().await.unwrap();
    let (mut drill, drill_id) = (site.copy(site.bucket.clone()).await, "d".repeat(32));
    restore_cluster(&drill.api, &drill_id).await;
    drill.archiver.catch_up().await.unwrap();
    drill.redact(&ids[0]).await;
    drill.after_hours(2).await.unwrap();
    site.read(&ids[0]).await.is(200);

    let (inherited, newer) = (site.redact(&ids[40]).await, site.redact(&ids[41]).await);
    site.after_hours(2).await.unwrap();
    drill.read(&ids[40]).await.is(200);
    assert_eq!(site.bucket.count(&newer), 0);
    site.bucket.objects.lock().retain(|name, _| !name.starts_with(&drill_id));
    site.archiver.catch_up().await.unwrap();
    assert_eq!(site.bucket.count(&inherited), 0);
}

#[tokio::test]
async fn copied_cluster_stops_deletion_and_another_bucket_gets_no_upload() {
    let (mut site, ids) = Site::new().await;
    site.archiver.catch_up().await.unwrap();
    let mut copy = site.copy(site.bucket.clone()).await;
    copy.fill().await;

    let mut misconfigured = copy.copy(Arc::default()).await;
    assert!(matches!(misconfigured.archiver.catch_up().await, Err(ArchiveError::Missing(_))));
    assert_eq!(misconfigured.bucket.count("/"), 0);

    copy.archiver.catch_up().await.unwrap();
    site.redact(&ids[0]).await;
    assert!(matches!(site.after_hours(2).await, Err(ArchiveError::SharedFolder(_))));
    copy.read(&ids[0]).await.is(200);
}

#[tokio::test]
async fn retention_waits_for_a_legal_hold_and_passes_over_a_lost_segment() {
    let (mut site, ids) = Site::new().await;
    site.archiver.catch_up().await.unwrap();
    let (admin, why) = (site.api.admin.clone(), json!({ "reason": "closed" }));
    let hold = json!({ "resource": "crm.import", "reason": "a case" });
    let hold = site.api.put("/v1/legal-holds", &admin, hold).await.is(201);
    let policies = json!({ "basic": BASIC, "all": "gate: {retain_payload_days: 1}" });
    site.api.put("/v1/policies", &admin, json!({ "policies": policies })).await.is(200);
    site.after_hours(25).await.unwrap();
    assert!(!site.is_live(&ids[40]));
    site.archiver.clear_cache();
    let downloads = site.bucket.downloads.load(SeqCst);
    site.after_hours(1).await.unwrap();
    assert_eq!(site.bucket.downloads.load(SeqCst), downloads);

    site.api.post(&format!("/v1/legal-holds/{}/lift", hold.text("id")), &admin, why).await.is(200);
    let lost = site.object_of(&ids[0]);
    let content = site.bucket.objects.lock().remove(&lost).unwrap();
    site.archiver.catch_up().await.unwrap_err();
    assert!(site.is_live(&ids[40]) && !site.is_live(&ids[0]));
    site.bucket.objects.lock().insert(lost.clone(), content);
    for _ in 0..8 {
        site.after_hours(1).await.unwrap();
    }
    for id in [&ids[0], &ids[40]] {
        assert!(site.read(id).await.is(200).body["redacted"].is_object());
    }
    assert_eq!(site.bucket.count(&lost), 0);
}

#[tokio::test]
async fn check_finds_every_damaged_segment_by_its_name() {
    let (mut site, ids) = Site::new().await;
    site.archiver.catch_up().await.unwrap();
    let (changed, lost) = (site.redact(&ids[0]).await, site.object_of(&ids[40]));
    let names = [changed.clone(), site.object_of(&ids[1]), lost.clone()];
    site.bucket.objects.lock().insert(changed.clone(), "other".into());
    site.bucket.objects.lock().remove(&lost);
    let damaged = archive::find_damaged(site.bucket.as_ref(), &names).await.unwrap();
    assert_eq!(damaged, [format!("{changed} has been changed"), format!("{lost} is missing")]);
    assert_eq!(archive::find_missing(site.bucket.as_ref(), &names).await.unwrap(), [lost]);
}

#[tokio::test]
async fn status_warns_of_an_unconfigured_or_failing_archive() {
    let warnings = async |api: &TestApi| {
        api.get("/v1/cluster", &api.admin).await.is(200).body["warnings"].to_string()
    };
    let (mut site, ids) = Site::new().await;
    assert!(!warnings(&site.unconfigured_copy().await).await.contains("archive"));
    site.archiver.catch_up().await.unwrap();
    assert!(!warnings(&site.api).await.contains("archive"));

    let other = site.unconfigured_copy().await;
    assert!(warnings(&other).await.contains("archive_unconfigured"));
    let refused = other.get(&format!("/v1/intents/{}", ids[0]), &other.admin).await.is(503);
    assert!(refused.text("message").contains("add the section `archive`"));

    site.bucket.is_down.store(true, SeqCst);
    // The archiver checks the bucket and reports before it first sleeps.
    assert!(site.archiver.run().now_or_never().is_none());
    assert!(warnings(&site.api).await.contains("archive_failing"));
}

//! `qgate dev` on the data of the first release.

use std::fs;
use std::path::Path;

use types::levels::FEATURE_LEVEL;

use crate::sample::{FOLDER, Sample};
use crate::support::Dev;
use crate::support::ports::base_port;

#[tokio::test(flavor = "multi_thread")]
async fn dev_applies_todays_policies_to_the_data_of_the_first_release() {
    let sample = Sample::unpack(&Path::new(FOLDER).join("ec99861.tar.xz"), 1, "data");
    let home = sample.home.path();
    fs::create_dir_all(home.join("dev/node-1")).unwrap();
    fs::rename(home.join("data"), home.join("dev/node-1/data")).unwrap();
    fs::rename(home.join("data.key"), home.join("dev/data.key")).unwrap();
    fs::write(home.join("dev/node-1/admin.key"), &sample.admin_key).unwrap();
    // The first line of a signed head ends with the cluster's id.
    let head = fs::read_to_string(home.join("trusted.txt")).unwrap();
    let id = head.lines().next().unwrap().rsplit('/').next().unwrap();
    fs::create_dir(home.join("dev/ca")).unwrap();
    fs::write(home.join("dev/ca/cluster-id"), id).unwrap();

    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/policies");
    let dev = Dev::start(home, &examples, base_port());
    let status = dev.client("/admin_key").get(&["v1", "cluster"]).await.unwrap();
    assert_eq!(status.body["cluster_id"], id);
    assert_eq!(status.body["feature_level"], FEATURE_LEVEL);
}

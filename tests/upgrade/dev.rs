//! `qgate dev` on the data of the released build.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use crate::mixed::Build;
use crate::support::cluster::Cluster;
use crate::support::ports::base_port;
use crate::support::{Dev, fixture};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs git history: builds an older release"]
async fn dev_raises_the_feature_level_only_if_its_policies_need_that() {
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/policies");
    for (policies, expected) in [(fixture(""), Build::Older), (examples, Build::Current)] {
        let (home, port) = (TempDir::new().unwrap(), base_port());
        let released = Build::Older.binary();
        let mut cluster = Cluster::start(&released, home.path(), &fixture(""), 1, port);
        cluster.stop(&[1]);
        drop(cluster);
        // A launcher that is killed leaves it behind.
        _ = fs::remove_file(home.path().join("dev/dev.json"));

        let dev = Dev::start(home.path(), &policies, port);
        let status = dev.client("/admin_key").get(&["v1", "cluster"]).await.unwrap();
        assert_eq!(status.body["feature_level"], expected.feature_level());
    }
}

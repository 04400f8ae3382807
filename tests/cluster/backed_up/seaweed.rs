//! SeaweedFS as an S3 server on loopback, with a fixed access key and without telemetry.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use bucket::{AccessKey, Bucket, Credentials, Login, Retries};
use outbound::SecretSource;
use serde_json::{Value, json};

use super::open;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::{Process, log_file};

const ROOT: &str = "s3://acme/gate";
pub(super) const URL: &str = "s3://acme/gate/backup";
const ARCHIVE_URL: &str = "s3://acme/gate/archive";

pub(super) struct Seaweed {
    /// The objects below `backup/` and `archive/`.
    pub(super) bucket: Arc<dyn Bucket>,
    endpoint: String,
    dir: PathBuf,
    process: Process,
}

impl Seaweed {
    pub(super) async fn start(home: &Path) -> Self {
        let (dir, port) = (home.join("seaweed"), base_port());
        fs::create_dir(&dir).unwrap();
        let identity = json!({
            "name": "gate",
            "credentials": [{ "accessKey": "gate", "secretKey": "swordfish" }],
            "actions": ["Admin"],
        });
        fs::write(dir.join("s3.json"), json!({ "identities": [identity] }).to_string()).unwrap();
        fs::write(dir.join("id"), "gate").unwrap();
        fs::write(dir.join("secret"), "swordfish").unwrap();

        let mut command = Command::new(program());
        command.env_clear().current_dir(&dir).args(["server", "-dir=.", "-master.peers=none"]);
        command.args(["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false"]);
        command.args(["-s3", "-s3.config=s3.json", "-s3.port.iceberg=0"]);
        command.args(["-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"]);
        command.args(["-volume.max=32", "-master.volumeSizeLimitMB=64", "-volume.minFreeSpace=0"]);
        for (server, offset) in [("s3", 0), ("master", 2), ("volume", 10), ("filer", 12)] {
            command.arg(format!("-{server}.port={}", port + offset));
            command.arg(format!("-{server}.port.grpc={}", port + offset + 1));
        }
        let process = Process::start(command.stdout(Stdio::null()).stderr(log_file(&dir, "log")));

        let endpoint = format!("http://127.0.0.1:{port}");
        let key = AccessKey {
            id: SecretSource::File(dir.join("id")),
            secret: SecretSource::File(dir.join("secret")),
            session_token: None,
        };
        let (region, credentials) = ("us-east-1".into(), Credentials::Key(key));
        let login = Login::S3 { region, credentials, kms_key_id: None };
        let bucket = open(ROOT, &endpoint, login, Retries::Brief);
        let server = Self { bucket, endpoint, dir, process };
        // An admin's first upload creates the bucket.
        let create = || server.bucket.create("ready", "yes".into());
        eventually("SeaweedFS accepts uploads", || async { create().await.ok() }).await;
        assert_eq!(create().await, Ok(false), "an object is never overwritten");
        server
    }

    /// The line of a node's configuration.
    pub(super) fn settings(&self) -> String {
        format!("backup: {}\n", json!({ "bucket": self.location(URL) }))
    }

    /// The line that archives whatever is older than two seconds.
    pub(super) fn archive_settings(&self) -> String {
        let bucket = self.location(ARCHIVE_URL);
        format!("archive: {}\n", json!({ "bucket": bucket, "after_seconds": 2, "readable": true }))
    }

    fn location(&self, url: &str) -> Value {
        json!({
            "url": url,
            "endpoint": self.endpoint,
            "access_key_id": { "file": self.dir.join("id") },
            "secret_access_key": { "file": self.dir.join("secret") },
        })
    }
}

impl Drop for Seaweed {
    /// Its graceful shutdown takes many seconds.
    fn drop(&mut self) {
        _ = self.process.0.kill();
    }
}

fn program() -> String {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/find-tool");
    let found = Command::new(script).arg("weed").output().unwrap();
    assert!(found.status.success(), "{}", String::from_utf8_lossy(&found.stderr));
    String::from_utf8(found.stdout).unwrap().trim().to_owned()
}

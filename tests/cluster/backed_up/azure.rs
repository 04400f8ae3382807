//! A node backs up to Azurite, the emulator of Azure Blob Storage, and is restored from it.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bucket::{Bucket, Credentials, Login, Retries};
use futures::TryStreamExt as _;
use outbound::SecretSource;
use serde_json::json;
use tempfile::TempDir;

use super::{assert_says, open, run};
use crate::support::node::{Node, eventually};
use crate::support::ports::base_port;
use crate::support::{Process, log_file};

const ACCOUNT: &str = "acme";
const URL: &str = "az://gate/backup";

/// The gate creates no containers, so this script does.
const CREATE_CONTAINER: &str = "
const [endpoint, account, key] = process.argv.slice(1);
const date = new Date().toUTCString(), version = '2023-11-03';
const text = `PUT${'\\n'.repeat(12)}x-ms-date:${date}\\nx-ms-version:${version}\\n` +
  `/${account}/${account}/gate\\nrestype:container`;
const hmac = require('crypto').createHmac('sha256', Buffer.from(key, 'base64')).update(text);
const authorization = `SharedKey ${account}:${hmac.digest('base64')}`;
const headers = { 'x-ms-date': date, 'x-ms-version': version, authorization };
fetch(`${endpoint}/gate?restype=container`, { method: 'PUT', headers })
  .then((answer) => process.exit(answer.status === 201 ? 0 : 1));
";

/// Starts Azurite with one empty container, and returns it with its endpoint.
async fn azurite(home: &Path, key: &str) -> (Process, String) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut install = Command::new(root.join("scripts/node-env"));
    let installed = install.arg(root.join("tests/cluster/backed_up/node")).output().unwrap();
    assert!(installed.status.success(), "{installed:?}");
    let packages = String::from_utf8(installed.stdout).unwrap();

    let (port, mut command) = (base_port(), Command::new("node"));
    command.arg(Path::new(packages.trim()).join("node_modules/.bin/azurite-blob"));
    command.args(["--blobHost", "127.0.0.1", "--blobPort", &port.to_string()]);
    command.args(["--inMemoryPersistence", "--skipApiVersionCheck", "--silent"]);
    command.env("AZURITE_ACCOUNTS", format!("{ACCOUNT}:{key}")).current_dir(home);
    let process = Process::start(command.stdout(Stdio::null()).stderr(log_file(home, "azurite")));
    let address = format!("127.0.0.1:{port}");
    eventually("Azurite listens", || async { tokio::net::TcpStream::connect(&address).await.ok() })
        .await;
    let (endpoint, mut create) = (format!("http://{address}/{ACCOUNT}"), Command::new("node"));
    let created = create.args(["-e", CREATE_CONTAINER, &endpoint, ACCOUNT, key]).output().unwrap();
    assert!(created.status.success(), "{created:?}");
    (process, endpoint)
}

async fn assert_behaves_as_a_bucket(bucket: &dyn Bucket) {
    for (name, content) in [("a/b/1", "first"), ("a/b/2", ""), ("c/3", "third")] {
        assert_eq!(bucket.create(name, content.into()).await, Ok(true));
    }
    assert_eq!(bucket.create("a/b/1", "other".into()).await, Ok(false));
    assert_eq!(bucket.get("a/b/1").await, Ok(Some("first".into())));
    assert_eq!(bucket.get("a/b/2").await, Ok(Some("".into())));
    assert_eq!(bucket.folders().await.unwrap(), ["a", "c"]);
    bucket.delete(vec!["a/b/1".into(), "a/b/absent".into()]).await.unwrap();
    assert_eq!(bucket.get("a/b/1").await, Ok(None));
    assert_eq!(bucket.list("a").try_collect::<Vec<_>>().await.unwrap(), ["a/b/2"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Azurite from npm"]
async fn node_is_restored_from_azure() {
    let (directory, key) = (TempDir::new().unwrap(), BASE64_STANDARD.encode("swordfish"));
    let (home, key_file) = (directory.path(), directory.path().join("account.key"));
    fs::write(&key_file, format!("{key}\n")).unwrap();
    let (_azurite, endpoint) = azurite(home, &key).await;
    let credentials = Credentials::Key(SecretSource::File(key_file.clone()));
    let login = Login::Azure { account: ACCOUNT.into(), credentials };
    assert_behaves_as_a_bucket(&*open("az://gate/other", &endpoint, login, Retries::Brief)).await;

    let bucket = json!({
        "url": URL, "endpoint": endpoint, "account": ACCOUNT, "account_key": { "file": key_file },
    });
    let settings =
        format!("data_key_file: {}/data.key\nbackup: {{bucket: {bucket}}}\n", home.display());
    let mut node = Node::start(home, &settings).await;
    let held = node.submit("crm.contacts", json!({ "id": 1 })).await;
    node.wait_for_backup().await;
    node.kill_9();
    assert_says(&run(&home.join("node.yaml"), &["check-backup"]), 0, "");
    let restored = node.restored(&home.join("new"), 2, &settings, &["--from", URL]).await;
    let intent = restored.admin.get(&["v1", "intents", &held]).await.unwrap();
    assert_eq!(intent.body["payload"], json!({ "id": 1 }));
}

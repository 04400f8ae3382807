//! What a bucket sends to a store, on how many connections, and how long it retries.

use std::convert::Infallible;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bucket::{AccessKey, Credentials, Login, Retries};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::http::request::Parts;
use hyper::server::conn::http1;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use outbound::SecretSource;
use serde_json::json;
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;
use tokio::net::TcpListener;

use super::open;

/// Answers with the listed statuses in turn, and then with 200.
#[derive(Default)]
struct Store {
    statuses: Vec<u16>,
    /// Each has the address of its connection.
    requests: Vec<(SocketAddr, Parts)>,
}

async fn start(statuses: &[u16]) -> (String, Arc<Mutex<Store>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let store = Arc::new(Mutex::new(Store { statuses: statuses.to_vec(), ..Store::default() }));
    let shared = store.clone();
    tokio::spawn(async move {
        loop {
            let ((stream, peer), store) = (listener.accept().await.unwrap(), shared.clone());
            let service = hyper::service::service_fn(move |sent| answer(store.clone(), peer, sent));
            tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
        }
    });
    (endpoint, store)
}

async fn answer(
    store: Arc<Mutex<Store>>,
    peer: SocketAddr,
    request: Request<Incoming>,
) -> Result<Response<Full<Bytes>>, Infallible> {
    let (head, body) = request.into_parts();
    body.collect().await.unwrap();
    let mut store = store.lock().unwrap();
    let status = store.statuses.get(store.requests.len()).copied().unwrap_or(200);
    store.requests.push((peer, head));
    Ok(Response::builder().status(status).header("ETag", "\"1\"").body(Full::default()).unwrap())
}

fn s3_login(home: &Path, kms_key_id: Option<&str>) -> Login {
    fs::write(home.join("key"), "swordfish").unwrap();
    let source = || SecretSource::File(home.join("key"));
    let credentials =
        Credentials::Key(AccessKey { id: source(), secret: source(), session_token: None });
    Login::S3 { region: "eu-west-1".into(), credentials, kms_key_id: kms_key_id.map(Into::into) }
}

#[tokio::test]
async fn uploads_to_s3_have_a_checksum_and_the_kms_key_and_share_a_connection() {
    let (home, (endpoint, store)) = (TempDir::new().unwrap(), start(&[]).await);
    let login = s3_login(home.path(), Some("alias/gate"));
    let bucket = open("s3://acme/gate", &endpoint, login, Retries::Brief);
    let contents = ["", "a segment", "another"];
    for content in contents {
        assert_eq!(bucket.create("name", content.into()).await, Ok(true));
    }
    let requests = &store.lock().unwrap().requests;
    assert_eq!(requests.len(), contents.len());
    for ((peer, head), content) in requests.iter().zip(contents) {
        assert_eq!(*peer, requests[0].0);
        let checksum = BASE64_STANDARD.encode(Sha256::digest(content));
        assert_eq!(head.headers["x-amz-checksum-sha256"], checksum);
        assert_eq!(head.headers["x-amz-server-side-encryption"], "aws:kms");
        assert_eq!(head.headers["x-amz-server-side-encryption-aws-kms-key-id"], "alias/gate");
    }
}

#[tokio::test]
async fn only_a_patient_bucket_outlasts_throttling_and_says_so() {
    static REPORTS: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let patient = Retries::Patient(|line| REPORTS.lock().unwrap().push(line.to_owned()));
    let home = TempDir::new().unwrap();
    for (retries, succeeds) in [(Retries::Brief, false), (patient, true)] {
        let (endpoint, _) = start(&[503; 4]).await;
        let bucket = open("s3://acme/gate", &endpoint, s3_login(home.path(), None), retries);
        assert_eq!(bucket.create("name", "content".into()).await.is_ok(), succeeds);
    }
    assert!(REPORTS.lock().unwrap()[0].contains("retrying for up to 5 minutes: 503"));

    // A port that is bound but does not listen refuses connections.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let wrong = format!("http://{}", socket.local_addr().unwrap());
    let unexpected = Retries::Patient(|line| panic!("a wrong endpoint is retried: {line}"));
    let bucket = open("s3://acme/gate", &wrong, s3_login(home.path(), None), unexpected);
    bucket.get("name").await.unwrap_err();
}

#[tokio::test]
async fn upload_to_google_is_signed_and_never_overwrites() {
    let (home, (endpoint, store)) = (TempDir::new().unwrap(), start(&[200, 412]).await);
    let key = Command::new("openssl").args(["genpkey", "-algorithm", "RSA"]).output().unwrap();
    let account = json!({
        "type": "service_account",
        "private_key_id": "1",
        "private_key": String::from_utf8(key.stdout).unwrap(),
        "client_email": "gate@acme.example",
    });
    let file = home.path().join("account.json");
    // Editors on Windows save it like this.
    fs::write(&file, format!("\u{feff}{account:#}\r\n")).unwrap();
    let login = Login::Google(Credentials::Key(file));
    let bucket = open("gs://acme/gate", &endpoint, login, Retries::Brief);
    for is_new in [true, false] {
        assert_eq!(bucket.create("name", Bytes::new()).await, Ok(is_new));
    }
    let (_, head) = &store.lock().unwrap().requests[0];
    assert_eq!(head.uri.path(), "/acme/gate%2Fname");
    assert_eq!(head.headers["x-goog-if-generation-match"], "0");
    assert_eq!(head.headers["content-length"], "0");
    assert!(head.headers["authorization"].as_bytes().starts_with(b"Bearer ey"));
}

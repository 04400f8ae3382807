//! `qgate witness`: cosigns the signed heads of one log, for trying out what others run elsewhere.
//!
//! It speaks <https://c2sp.org/tlog-witness>. Promise: it cosigns only extensions of the head that
//! it cosigned last, which is on disk before anybody has the cosignature.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use clap::Args;
use gate::SigningKey;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files;
use qgate_terminal::files::Readable;
use qgate_terminal::key_file;
use qgate_terminal::output::{Column, Output, cell, note};
use qgate_terminal::runtime::block_on;
use qgate_terminal::signals::StopSignals;
use qgate_terminal::small_server;
use serde_json::{Value, json};
use tlog::{AddCheckpoint, Checkpoint, LogKeys, NotCosigned, Note, WitnessKey, is_key_name};
use tokio::net::TcpListener;
use tokio::sync::Mutex;

/// Below the witness's directory: what it signs with, and the head that it cosigned last.
const KEY_FILE: &str = "witness.key";

const HEAD_FILE: &str = "cosigned.txt";

/// Bytes of a list of keys, of a head, and of a request: each is far smaller.
const BYTES_MAX: usize = 1024 * 1024;

const TEXT: &str = "text/plain; charset=utf-8";

const SIZE: &str = "text/x.tlog.size";

const COLUMNS: &[Column<Value>] =
    &[("key", |row| cell(&row["key"])), ("url", |row| cell(&row["url"]))];

/// Run a witness for trial use. A witness cosigns the checkpoints of a gate's audit log.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate witness --name witness.example --data witness \
                        --keys keys.txt --listen 127.0.0.1:4090")]
pub struct WitnessArgs {
    /// Name under which the witness signs, e.g. witness.example
    #[arg(long, value_name = "NAME")]
    name: String,
    /// Directory that stores the witness's signing key and the last checkpoint that it cosigned,
    /// e.g. ./witness
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// File with the audit log's public keys, from `qgate audit keys --out`, e.g. keys.txt. It is
    /// read again for each checkpoint
    #[arg(long, value_name = "FILE")]
    keys: PathBuf,
    /// Address to listen on, e.g. 127.0.0.1:4090
    #[arg(long, value_name = "ADDRESS")]
    listen: SocketAddr,
}

/// Runs `qgate witness`.
pub fn witness(output: Output, args: &WitnessArgs) -> Outcome {
    block_on(1, Box::pin(run(output, args)))
}

async fn run(output: Output, args: &WitnessArgs) -> Outcome {
    let mut signals = StopSignals::new()?;
    let witness = Witness::open(args)?;
    let cannot = |error: io::Error| Failure::refused(format!("{}: {error}", args.listen));
    let listener = TcpListener::bind(args.listen).await.map_err(cannot)?;
    let url = format!("http://{}", listener.local_addr().map_err(cannot)?);
    let body = json!({ "key": witness.key.to_string(), "url": url });
    output.fields(&body, &body, COLUMNS);
    let witness = Arc::new(Mutex::new(witness));
    let serving = small_server::serve(listener, move |request| {
        let witness = witness.clone();
        async move { answer(request, &witness).await }
    });
    tokio::select! {
        _ = signals.wait() => Ok(Exit::Done),
        () = serving => Err(Failure::refused("no more connections can be accepted")),
    }
}

async fn answer(request: Request<Incoming>, witness: &Mutex<Witness>) -> Response<Full<Bytes>> {
    if request.method() != Method::POST || request.uri().path() != "/add-checkpoint" {
        return said(StatusCode::NOT_FOUND, TEXT, "only POST /add-checkpoint exists\n".into());
    }
    let Ok(body) = Limited::new(request.into_body(), BYTES_MAX).collect().await else {
        return said(StatusCode::BAD_REQUEST, TEXT, "the request cannot be read\n".into());
    };
    let body = String::from_utf8_lossy(&body.to_bytes()).into_owned();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    // One head after the other: each is compared with the one before it.
    let witness = witness.lock().await;
    witness.add(&body, now.as_secs()).unwrap_or_else(|why| {
        note(&format!("not cosigned: {why}"));
        said(StatusCode::INTERNAL_SERVER_ERROR, TEXT, "this witness cannot cosign now\n".into())
    })
}

fn said(status: StatusCode, kind: &'static str, body: String) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}

/// State kept between requests.
struct Witness {
    key: WitnessKey,
    signer: SigningKey,
    log_keys: PathBuf,
    /// The file with the head that it cosigned last.
    kept: PathBuf,
}

impl Witness {
    /// Loads the state of its directory, or starts without one.
    fn open(args: &WitnessArgs) -> Result<Self, Failure> {
        if !is_key_name(&args.name) {
            return Err(Failure::usage("a witness's name has no spaces and no `+`"));
        }
        let made = files::make_private_dir(&args.data);
        made.map_err(|error| Failure::refused(error.to_string()))?;
        let signer = key_file::signing(&args.data.join(KEY_FILE), "witness's key")?;
        let key = WitnessKey { name: args.name.clone(), public: signer.public() };
        let kept = args.data.join(HEAD_FILE);
        let witness = Self { key, signer, log_keys: args.keys.clone(), kept };
        witness.last().map_err(Failure::refused)?;
        Ok(witness)
    }

    /// Cosigns a head if it extends the last one, and stores it first.
    ///
    /// # Errors
    /// What is wrong with this witness's own files: then it cosigns nothing.
    fn add(&self, body: &str, at: u64) -> Result<Response<Full<Bytes>>, String> {
        let request = body.parse::<AddCheckpoint>().ok();
        let request = request.and_then(|one| Some((Checkpoint::parse(&one.note.text)?, one)));
        let Some((head, request)) = request else {
            let text = "expected an old size, a proof and a signed checkpoint\n";
            return Ok(said(StatusCode::BAD_REQUEST, TEXT, text.into()));
        };
        let last = self.last()?;
        let is_its = last.as_ref().is_none_or(|last| last.origin == head.origin);
        let keys = self.keys()?.filter(|keys| is_its && keys.origin() == head.origin);
        let Some(keys) = keys else {
            let text = "this witness does not know this log\n";
            return Ok(said(StatusCode::NOT_FOUND, TEXT, text.into()));
        };
        if let Err(refusal) = request.judge(&head, &keys, last.as_ref()) {
            return Ok(refused(refusal, &request.note));
        }
        let text = request.note.text;
        let line = self.key.line(&self.signer.cosign(&text, at));
        let answer = format!("{line}\n");
        let kept = Note { text, signatures: vec![line] }.to_string();
        let written = files::replace(&self.kept, kept.as_bytes(), Readable::All);
        written.map_err(|error| error.to_string())?;
        Ok(said(StatusCode::OK, TEXT, answer))
    }

    /// The head that it cosigned last.
    fn last(&self) -> Result<Option<Checkpoint>, String> {
        let Some(text) = read(&self.kept)? else { return Ok(None) };
        let own = text.parse::<Note>().ok();
        let own = own.filter(|kept| self.key.cosignature(kept).is_some());
        let head = own.and_then(|kept| Checkpoint::parse(&kept.text));
        head.map(Some).ok_or_else(|| {
            format!("{}: no head that {} has cosigned", self.kept.display(), self.key)
        })
    }

    /// The keys of the log; none until the file exists.
    fn keys(&self) -> Result<Option<LogKeys>, String> {
        let Some(text) = read(&self.log_keys)? else { return Ok(None) };
        let keys = text.parse::<LogKeys>().map(Some);
        keys.map_err(|error| format!("{}: {error}", self.log_keys.display()))
    }
}

fn read(path: &Path) -> Result<Option<String>, String> {
    match files::read(path, BYTES_MAX) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error.to_string()),
    }
}

/// Explains why a head is not cosigned. One that proves a fork of the log is also printed.
fn refused(refusal: NotCosigned, head: &Note) -> Response<Full<Bytes>> {
    if matches!(refusal, NotCosigned::Forked { .. } | NotCosigned::Inconsistent) {
        note(&format!("not cosigned: {refusal}\n{head}"));
    }
    let (status, text) = (refusal.status(), format!("{refusal}\n"));
    match refusal {
        NotCosigned::Elsewhere { last: size } | NotCosigned::Forked { size } => {
            said(StatusCode::CONFLICT, SIZE, format!("{size}\n"))
        }
        _ => said(StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_REQUEST), TEXT, text),
    }
}

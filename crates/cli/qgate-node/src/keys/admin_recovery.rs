//! `qgate cluster recover-admin`: the command leaves a request in the data directory of a running
//! node, which creates the admin and leaves an answer.
//!
//! Invariant: a request needs both write access to that directory and the current data key, so
//! nothing that arrives over the network is one. The new API key never reaches a file.

use std::convert::Infallible;
use std::fs::{self, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use gate::Gate;
use gate::keys::ApiKey;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files;
use qgate_terminal::output::{Column, Output, cell, note};
use qgate_terminal::recovery::RecoverAdminArgs;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use types::Digest;
use types::limits::STRING_BYTES_MAX;

use crate::config::Config;
use crate::keys::data_key;

const REQUEST_FILE: &str = "recover-admin.request";
const ANSWER_FILE: &str = "recover-admin.answer";
const FILE_BYTES_MAX: usize = 64 * 1024;

/// How often each side looks for the other's file.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const ANSWER_WITHIN: Duration = Duration::from_secs(30);

const CREATED: &[Column<Value>] =
    &[("admin", |row| cell(&row["agent_id"])), ("API key", |row| cell(&row["api_key"]))];

#[derive(Serialize, Deserialize)]
struct Request {
    name: String,
    key_hash: [u8; 32],
    raise_level: bool,
}

#[derive(Serialize, Deserialize)]
struct Answer {
    /// The hash of the request's file, since an interrupted command leaves its answer behind.
    request: [u8; 32],
    /// The id of the new admin, or why there is none.
    result: Result<String, String>,
}

/// Runs `qgate cluster recover-admin`.
pub fn recover_admin(output: Output, args: RecoverAdminArgs) -> Outcome {
    let name = args.by;
    if name.trim().is_empty() || name.len() > STRING_BYTES_MAX || name.contains(char::is_control) {
        let what = format!("--by must be a name on one line, of at most {STRING_BYTES_MAX} bytes");
        return Err(Failure::usage(what));
    }
    let config = Config::load(&args.config).map_err(Failure::usage)?;
    let data_key = data_key::load(&config.data_key_file, false)?;
    let key = ApiKey::draw();
    let request = Request { name, key_hash: key.hash().0, raise_level: args.raise_level };
    let sealed = data_key.seal(REQUEST_FILE, &json!(request).to_string());
    let admin = ask(&config.data_dir, &sealed)?;
    let body = json!({ "agent_id": admin, "api_key": key.reveal() });
    output.fields(&body, &body, CREATED);
    note("the key is shown only once; earlier admins keep their access until you revoke them");
    Ok(Exit::Done)
}

/// Answers requests for as long as the node serves.
pub(crate) async fn serve(gate: &Gate, data_dir: &Path) -> Infallible {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if let Err(error) = answer_request(gate, data_dir).await {
            tracing::warn!(%error, "cannot handle requests of `qgate cluster recover-admin`");
            tokio::time::sleep(ANSWER_WITHIN).await;
        }
    }
}

fn ask(data_dir: &Path, request: &[u8]) -> Result<String, Failure> {
    let shown = data_dir.display();
    publish(data_dir, REQUEST_FILE, request).map_err(|error| {
        Failure::refused(format!("cannot write to {shown}: {error}"))
            .next("run this on the node's machine, as root or as the node's user")
    })?;
    let (began, path) = (Instant::now(), data_dir.join(ANSWER_FILE));
    while began.elapsed() < ANSWER_WITHIN {
        std::thread::sleep(POLL_INTERVAL);
        if let Ok(bytes) = files::read(&path, FILE_BYTES_MAX)
            && let Ok(answer) = serde_json::from_slice::<Answer>(&bytes)
            && answer.request == Digest::of(request).0
        {
            _ = fs::remove_file(&path);
            return answer.result.map_err(Failure::refused);
        }
    }
    _ = fs::remove_file(data_dir.join(REQUEST_FILE));
    Err(Failure::refused(format!("no node answered the request in {shown}"))
        .next("make sure that the node is running this build, then run the command again"))
}

async fn answer_request(gate: &Gate, data_dir: &Path) -> io::Result<()> {
    let path = data_dir.join(REQUEST_FILE);
    let taken = platform::blocking(move || {
        let bytes = files::read(&path, FILE_BYTES_MAX)?;
        fs::remove_file(&path).map(|()| bytes)
    });
    let sealed = match taken.await? {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        taken => taken?,
    };
    let result = create_admin(gate, &sealed).await;
    match &result {
        Ok(admin) => tracing::warn!(%admin, "`qgate cluster recover-admin` created an admin"),
        Err(error) => tracing::warn!(%error, "`qgate cluster recover-admin` failed"),
    }
    let answer = Answer { request: Digest::of(&sealed).0, result };
    let (bytes, data_dir) = (serde_json::to_vec(&answer)?, data_dir.to_owned());
    platform::blocking(move || publish(&data_dir, ANSWER_FILE, &bytes)).await?
}

async fn create_admin(gate: &Gate, sealed: &[u8]) -> Result<String, String> {
    let text = gate.settings().data_key.current().unseal(REQUEST_FILE, sealed).ok();
    let request = text.and_then(|text| serde_json::from_str::<Request>(&text).ok()).ok_or(
        "the node runs with another data key; use its own configuration, and restart it if \
         data.key has changed",
    )?;
    let created = gate.recover_admin(request.name, Digest(request.key_hash), request.raise_level);
    created.await.map(|admin| admin.to_string()).map_err(|error| error.to_string())
}

/// Writes a file atomically. The node can read it even if root wrote it, whatever the umask.
fn publish(data_dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    let mut file = NamedTempFile::new_in(data_dir)?;
    file.write_all(bytes)?;
    file.as_file().set_permissions(Permissions::from_mode(0o644))?;
    file.persist(data_dir.join(name))?;
    Ok(())
}

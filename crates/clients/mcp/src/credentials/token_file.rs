//! The file in which a person's sign-in outlasts the proxy.
//!
//! Invariant: only its owner can read it, and it is replaced as a whole. Proxies that share it take
//! its lock before they use the refresh token, which an issuer may accept only once.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::endpoint::Registration;
use super::token::Token;
use crate::limits::{METADATA_BYTES_MAX, TOKEN_WAIT};

const VERSION: u32 = 1;
const LOCK_POLL: Duration = Duration::from_millis(50);

/// A person's sign-in.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SignIn {
    /// Random, and kept across refreshes. Another sign-in may be for another account.
    pub(super) id: String,
    pub(super) issuer: String,
    pub(super) resource: String,
    /// Without the secret, if the operator has configured the client.
    pub(super) client: Registration,
    pub(super) access_token: Token,
    pub(super) refresh_token: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Contents {
    version: u32,
    sign_in: SignIn,
}

/// The file, locked until this is dropped.
pub(super) struct TokenFile {
    path: PathBuf,
    _lock: File,
}

impl TokenFile {
    pub(super) async fn lock(path: &Path) -> Result<Self, String> {
        let failed = |error| format!("{} cannot be locked: {error}", path.display());
        if let Some(folder) = path.parent() {
            fs::DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(failed)?;
        }
        let lock = private().create(true).open(path.with_added_extension("lock"));
        let (lock, ends) = (lock.map_err(failed)?, Instant::now() + TOKEN_WAIT);
        loop {
            match lock.try_lock() {
                Ok(()) => return Ok(Self { path: path.to_owned(), _lock: lock }),
                Err(TryLockError::WouldBlock) if Instant::now() < ends => sleep(LOCK_POLL).await,
                Err(error) => return Err(failed(error.into())),
            }
        }
    }

    pub(super) fn read(&self) -> Result<Option<SignIn>, String> {
        let shown = self.path.display();
        let failed = |error| format!("{shown} cannot be read: {error}");
        let file = match File::open(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            file => file.map_err(failed)?,
        };
        if file.metadata().map_err(failed)?.mode() & 0o077 != 0 {
            return Err(format!("other users have access to {shown}; set its mode to 0600"));
        }
        let mut bytes = Vec::new();
        file.take(METADATA_BYTES_MAX as u64).read_to_end(&mut bytes).map_err(failed)?;
        match serde_json::from_slice(&bytes) {
            Ok(Contents { version: VERSION, sign_in }) => Ok(Some(sign_in)),
            _ if bytes.is_empty() => Ok(None),
            _ => Err(format!("{shown} is not a token file of this version of qgate")),
        }
    }

    pub(super) fn write(&self, sign_in: &SignIn) -> Result<(), String> {
        let new = self.path.with_added_extension("new");
        let write = || -> io::Result<()> {
            let contents = Contents { version: VERSION, sign_in: sign_in.clone() };
            // A file that is left over may have another mode. If it stays, creating one fails.
            let _ = fs::remove_file(&new);
            let mut file = private().create_new(true).open(&new)?;
            file.write_all(&serde_json::to_vec(&contents)?)?;
            file.sync_all()?;
            fs::rename(&new, &self.path)
        };
        write().map_err(|error| format!("{} cannot be written: {error}", self.path.display()))
    }
}

fn private() -> fs::OpenOptions {
    let mut options = File::options();
    options.write(true).mode(0o600);
    options
}

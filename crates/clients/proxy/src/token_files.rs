//! Keeps rotated refresh tokens in files, which outlast the proxy and which proxies can share.
//!
//! A file is encrypted under a key that follows from the configured refresh token.
//! Invariant: the lease of a grant is a lock on a file, so it ends with the process that has it.

use std::collections::HashMap;
use std::error::Error;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;

use chacha20poly1305::aead::{Aead as _, KeyInit as _};
use chacha20poly1305::{Key, XChaCha20Poly1305, XNonce};
use futures::future::BoxFuture;
use outbound::{RefreshGrant, StoredTokens, TokenStore};
use parking_lot::Mutex;
use tempfile::NamedTempFile;
use types::Digest;

const NONCE_BYTES: usize = 24;

type Outcome<T> = Result<T, Box<dyn Error>>;

pub(crate) struct TokenFiles {
    directory: PathBuf,
    /// The locked files, by the paths of their grants.
    leases: Mutex<HashMap<PathBuf, File>>,
}

impl TokenFiles {
    pub(crate) fn new(directory: PathBuf) -> Self {
        Self { directory, leases: Mutex::default() }
    }

    fn path(&self, grant: &RefreshGrant) -> PathBuf {
        self.directory.join(Digest::of_parts(&[b"file of a grant", grant.key()]).to_string())
    }

    fn is_writable(&self) -> bool {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(&self.directory);
        let tried = created.and_then(|()| NamedTempFile::new_in(&self.directory));
        let directory = self.directory.display();
        let warn = |error: &io::Error| {
            tracing::warn!(%directory, %error, "a rotated refresh token will be lost at a restart");
        };
        tried.inspect_err(warn).is_ok()
    }

    fn load(&self, grant: &RefreshGrant) -> Outcome<StoredTokens> {
        let bytes = match fs::read(self.path(grant)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(StoredTokens::default());
            }
            bytes => bytes?,
        };
        let (nonce, sealed) = bytes.split_first_chunk::<NONCE_BYTES>().ok_or("it is cut off")?;
        let plain =
            cipher(grant).decrypt(&XNonce::from(*nonce), sealed).or(Err("it is damaged"))?;
        let (version, text): (u64, String) =
            serde_json::from_slice(&plain).or(Err("it is damaged"))?;
        Ok(StoredTokens { version, text: Some(text.into()), is_leased: false })
    }

    fn lock(&self, grant: &RefreshGrant, version: u64) -> Outcome<Option<u64>> {
        let file = File::create(self.path(grant).with_extension("lock"))?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => return Ok(None),
            locked => locked?,
        }
        if self.load(grant)?.version != version {
            return Ok(None);
        }
        self.leases.lock().insert(self.path(grant), file);
        Ok(Some(version))
    }

    fn save(&self, grant: &RefreshGrant, version: u64, text: &str) -> Outcome<()> {
        if self.load(grant)?.version == version {
            let mut nonce = [0; NONCE_BYTES];
            getrandom::fill(&mut nonce).map_err(|error| error.to_string())?;
            let plain = serde_json::to_vec(&(version + 1, text))?;
            let sealed = cipher(grant).encrypt(&XNonce::from(nonce), &plain[..]);
            let mut file = NamedTempFile::new_in(&self.directory)?;
            file.write_all(&[&nonce[..], &sealed.or(Err("it is too long"))?].concat())?;
            file.as_file().sync_all()?;
            file.persist(self.path(grant))?;
            File::open(&self.directory)?.sync_all()?;
        }
        self.leases.lock().remove(&self.path(grant));
        Ok(())
    }

    fn explained<T>(&self, grant: &RefreshGrant, outcome: Outcome<T>) -> Result<T, String> {
        outcome.map_err(|error| format!("{}: {error}", self.path(grant).display()))
    }
}

impl TokenStore for TokenFiles {
    fn catch_up(&self) -> BoxFuture<'_, Result<bool, String>> {
        Box::pin(async { Ok(self.is_writable()) })
    }

    fn read(&self, grant: &RefreshGrant) -> Result<StoredTokens, String> {
        self.explained(grant, self.load(grant))
    }

    fn lease<'a>(
        &'a self,
        grant: &'a RefreshGrant,
        version: u64,
    ) -> BoxFuture<'a, Result<Option<u64>, String>> {
        Box::pin(async move { self.explained(grant, self.lock(grant, version)) })
    }

    fn release<'a>(&'a self, grant: &'a RefreshGrant, _: u64, _: u64) -> BoxFuture<'a, ()> {
        Box::pin(async { drop(self.leases.lock().remove(&self.path(grant))) })
    }

    fn write<'a>(
        &'a self,
        grant: &'a RefreshGrant,
        version: u64,
        text: &'a str,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move { self.explained(grant, self.save(grant, version, text)) })
    }
}

fn cipher(grant: &RefreshGrant) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new(&Key::from(Digest::of_parts(&[b"key of a grant's file", grant.key()]).0))
}

//! Base backups: a snapshot of the state, uploaded and downloaded in parts of bounded size.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use store::state::{Held, StateStore};
use tokio::time::{Instant, sleep};

use crate::backup::chain::Chain;
use crate::backup::error::BackupError;
use crate::backup::folder::{BASE, Folder, OBJECT_BYTES, PARTS_AT_ONCE, blocking};
use crate::backup::segment::Base;
use crate::shared::Core;

/// An erasure waits for the upload, and must still end within its promised 24 hours.
const UPLOAD_WITHIN: Duration = Duration::from_secs(6 * 60 * 60);

const CHECK_DISK_EVERY: Duration = Duration::from_secs(1);

/// One failed request should not undo an hour of uploading.
const ATTEMPTS_MAX: u32 = 4;

/// Uploads the current state, which must contain all entries up to `segment`.
pub(super) async fn upload(chain: &Chain, segment: u64) -> Result<Base, BackupError> {
    let core = &chain.core;
    let uploading = core.backup.uploading_base.lock().await;
    let state = core.state.clone();
    let snapshot = Arc::new(blocking(move || Ok(state.held_checkpoint()?)).await?);
    let pieces = pieces(&snapshot);
    let base = Base {
        segment,
        id: u64::from_be_bytes(cluster_keys::random()),
        index: snapshot.manifest.index,
        time: core.now(),
        parts: pieces.len() as u64,
    };
    let mut uploads = stream::iter((0..).zip(pieces))
        .map(move |(part, piece)| upload_part(chain, chain.folder.part_name(base, part), piece))
        .buffer_unordered(PARTS_AT_ONCE)
        .boxed();
    let all = async move {
        while uploads.try_next().await?.is_some() {}
        Ok::<(), BackupError>(())
    };
    let sent = tokio::select! {
        biased;
        sent = all => sent,
        why = until_too_costly(core, &snapshot) => Err(BackupError::other(why)),
    };
    // Checking afterwards also finds files that were damaged during the upload.
    let state = core.state.clone();
    let verified =
        blocking(move || sent.and_then(|()| Ok(state.verify_snapshot(&snapshot)?))).await;
    drop(uploading);
    if verified.is_err() {
        // If this fails too, the parts are deleted after the next complete base.
        let prefix = chain.folder.base_prefix(base);
        _ = chain.folder.delete_if(BASE, |_, name| name.starts_with(&prefix)).await;
    }
    verified.map(|()| base)
}

/// Installs a base in an empty state, and reports the number of parts that have arrived.
pub(super) async fn download(
    folder: &Folder,
    base: Base,
    state: &StateStore,
    report: impl Fn(u64),
) -> Result<(), BackupError> {
    let missing = || BackupError::Missing(folder.part_name(base, base.parts));
    let mut parts = folder.parts(base);
    let mut incoming = state.receive(&parts.try_next().await?.ok_or_else(missing)?)?;
    let (files, mut done) = (incoming.manifest().files.clone(), 1);
    for file in files {
        incoming.file(&file.name, 0)?;
        let mut written = 0;
        while written < file.bytes {
            let part = parts.try_next().await?.ok_or_else(missing)?;
            incoming.chunk(&part)?;
            written += part.len() as u64;
            done += 1;
            report(done);
        }
    }
    state.install(&incoming.finish()?.dir)?;
    Ok(())
}

/// Where the content of a part comes from.
#[derive(Clone)]
enum Piece {
    Manifest(Vec<u8>),
    File { path: PathBuf, offset: u64, bytes: usize },
}

impl Piece {
    fn read(self) -> Result<Vec<u8>, BackupError> {
        match self {
            Self::Manifest(content) => Ok(content),
            Self::File { path, offset, bytes } => {
                let mut content = vec![0; bytes];
                File::open(&path)
                    .and_then(|file| file.read_exact_at(&mut content, offset))
                    .map_err(|error| BackupError::Other(format!("{}: {error}", path.display())))?;
                Ok(content)
            }
        }
    }
}

fn pieces(snapshot: &Held) -> Vec<Piece> {
    let mut pieces = vec![Piece::Manifest(snapshot.manifest.to_bytes())];
    for file in &snapshot.manifest.files {
        for offset in (0..file.bytes).step_by(OBJECT_BYTES) {
            let bytes =
                usize::try_from(file.bytes - offset).unwrap_or(usize::MAX).min(OBJECT_BYTES);
            pieces.push(Piece::File { path: snapshot.dir.join(&file.name), offset, bytes });
        }
    }
    pieces
}

async fn upload_part(chain: &Chain, name: String, piece: Piece) -> Result<(), BackupError> {
    let mut attempts = 1;
    loop {
        let piece = piece.clone();
        match chain.folder.create(&name, blocking(move || piece.read()).await?).await {
            Err(_) if attempts < ATTEMPTS_MAX => {
                sleep(chain.settings.upload_every * attempts).await;
            }
            // Only an earlier attempt with the same content can have taken the name.
            result => return result.map(drop),
        }
        attempts += 1;
    }
}

/// Returns the reason once the node should no longer keep the snapshot for the upload.
async fn until_too_costly(core: &Core, snapshot: &Arc<Held>) -> &'static str {
    let ends = Instant::now() + UPLOAD_WITHIN;
    while Instant::now() < ends {
        sleep(CHECK_DISK_EVERY).await;
        let snapshot = snapshot.clone();
        let pinned = platform::blocking(move || pinned_bytes(&snapshot)).await.unwrap_or(0);
        let free = core.disk.space().map_or(u64::MAX, |space| space.free_bytes);
        let spare = if core.disk.has_room() { free.saturating_sub(core.disk.reserve()) } else { 0 };
        if pinned > spare {
            return "the base backup was abandoned, because the node needs its disk space";
        }
    }
    "the base backup was abandoned, because its upload took six hours"
}

/// The size of the table files that the database has replaced since the snapshot was taken.
fn pinned_bytes(snapshot: &Held) -> u64 {
    let tables = snapshot.manifest.files.iter().filter(|file| file.name.ends_with(".sst"));
    let found = tables.filter_map(|file| fs::metadata(snapshot.dir.join(&file.name)).ok());
    found.filter(|file| file.nlink() == 1).map(|file| file.len()).sum()
}

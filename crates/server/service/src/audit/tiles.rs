//! The audit tree as static files for third-party tools: signed head, tiles of 256 hashes, and
//! leaves, in the layout of <https://c2sp.org/tlog-tiles>.
//!
//! Head and hashes can be configured to be public; leaves never are.
//! Invariant: only content that the newest signed head covers, and that hashes to it, is served,
//! and the content of a path never changes, except for the head.

use ledger::query::{self, Read};
use types::Role;

use crate::access::permission::{Credential, Permission, Scope};
use crate::access::principal::Principal;
use crate::audit::proofs::{NONE_SIGNED, cluster};
use crate::operation::content::{Binary, PlainText};
use crate::operation::{Operation, get};
use crate::request::call::Call;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;

/// Hashes of a full tile.
const WIDTH: u64 = 256;
/// Tree levels per tile level.
const HEIGHT: u8 = 8;
/// A signed tree has fewer leaves than 2^63.
const LEVEL_MAX: u8 = 7;
/// Path prefix of leaves.
const LEAVES: &str = "entries/";
/// `Cache-Control`: shared caches, or only the caller's own.
const PUBLIC: &str = "public";
const PRIVATE: &str = "private";
/// How long to cache. There is a new head every second, and full tiles replace partial ones.
const HEAD_AGE: &str = "max-age=1";
const PARTIAL_AGE: &str = "max-age=60";
const FULL_AGE: &str = "max-age=31536000, immutable";
const UNKNOWN: &str = "Tile not found";

const READ_TREE: Permission = Permission::ANY_KEY
    .by(Credential::KeyOrPublicAudit)
    .note("Hashes and checkpoints need no key if the node sets `audit.public`.");
const READ_LEAVES: Permission = Permission::role(
    |role| matches!(role, Role::Auditor | Role::Admin),
    "reading all leaves needs a key of role auditor or admin of `default`",
)
.on(Scope::Cluster);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getSignedHead", "/v1/audit/log/checkpoint", READ_TREE, head)
            .summary("Get the signed checkpoint as text"),
        get("getTile", "/v1/audit/log/tile/{*tile}", READ_TREE, tile)
            .summary("Get a block of audit hashes or entries"),
    ]
}

/// A part of the tree that a path names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Tile {
    /// `None` for leaves.
    level: Option<u8>,
    index: u64,
    width: u64,
}

impl Tile {
    /// The tile that a request names.
    fn of(call: &Call) -> Result<Self, Problem> {
        let message = "expected a path such as 0/x001/234 or entries/000.p/7";
        Self::parse(call.path("tile")).ok_or_else(|| Problem::not_found(UNKNOWN, message))
    }

    /// Parses `0/x001/234`, `0/x001/234.p/7` or `entries/000`; only the canonical form is valid.
    fn parse(path: &str) -> Option<Self> {
        let (level, rest) = path.split_once('/')?;
        let (index, width) = match rest.split_once(".p/") {
            Some((index, width)) => (index, width.parse().ok()?),
            None => (rest, WIDTH),
        };
        let digits: String = index.split('/').map(|part| part.trim_start_matches('x')).collect();
        let level = match level {
            "entries" => None,
            level => Some(level.parse().ok().filter(|level| *level <= LEVEL_MAX)?),
        };
        let tile = Self { level, index: digits.parse().ok()?, width };
        (tile.path() == path && (1..=WIDTH).contains(&width)).then_some(tile)
    }

    fn path(&self) -> String {
        let mut index = format!("{:03}", self.index % 1_000);
        let mut rest = self.index / 1_000;
        while rest > 0 {
            index = format!("x{:03}/{index}", rest % 1_000);
            rest /= 1_000;
        }
        let level = self.level.map_or_else(|| "entries".to_owned(), |level| level.to_string());
        match self.width {
            WIDTH => format!("{level}/{index}"),
            width => format!("{level}/{index}.p/{width}"),
        }
    }

    /// Its content, if the signed head covers all of it.
    fn read(self, state: &dyn Read) -> Result<Vec<u8>, Problem> {
        let Self { level, index, width } = self;
        let height = HEIGHT * level.unwrap_or(0);
        let signed = query::checkpoint(state)?.map_or(0, |head| head.size);
        let there = signed >> height;
        let first = index.checked_mul(WIDTH).filter(|first| first.saturating_add(width) <= there);
        let first = first.ok_or_else(|| {
            let message = format!(
                "{signed} leaves are signed so far, and this level has {there}; retry once the \
                 checkpoint has more"
            );
            Problem::not_found(UNKNOWN, message)
        })?;
        match level {
            Some(_) => Ok(query::tree_hashes(state, height, first, width)?.concat()),
            None => bundle(state, first, width),
        }
    }

    fn file(self, bytes: Vec<u8>, whose: &str) -> Answer<Binary> {
        let age = if self.width == WIDTH { FULL_AGE } else { PARTIAL_AGE };
        Answer::file(bytes, "application/octet-stream", format!("{whose}, {age}"))
    }
}

async fn head(call: Principal) -> Answered<PlainText> {
    let (note, whose) = match call.authed() {
        None => (call.read_openly(signed_head).await?, PUBLIC),
        Some(call) => (call.read(|state, _, _| signed_head(state)).await?.0, PRIVATE),
    };
    Ok(Answer::file(note.into_bytes(), "text/plain; charset=utf-8", format!("{whose}, {HEAD_AGE}")))
}

fn signed_head(state: &dyn Read) -> Result<String, Problem> {
    let head = query::shown_head(state)?;
    let head = head.ok_or_else(|| Problem::not_found(UNKNOWN, NONE_SIGNED))?;
    Ok(head.note(&cluster(state)?).to_string())
}

async fn tile(call: Principal) -> Answered<Binary> {
    let has_leaves = call.path("tile").starts_with(LEAVES);
    let call = match call {
        Principal::Key(call) => call,
        Principal::Anonymous(call) if has_leaves => call.authenticate().await?,
        _ if has_leaves => return Err(Problem::no_key()),
        call => {
            let tile = Tile::of(&call)?;
            let bytes = call.read_openly_aside(move |state| tile.read(state)).await?;
            return Ok(tile.file(bytes, PUBLIC));
        }
    };
    if has_leaves {
        call.require(&READ_LEAVES).await?;
    }
    let tile = Tile::of(&call)?;
    let read = call.read_aside(call.freshness()?, move |state, reader, _| {
        if has_leaves {
            reader.require(&READ_LEAVES)?;
            reader.require_all_intents(state)?;
        }
        tile.read(state)
    });
    let (bytes, _) = read.await?;
    call.record(has_leaves.then_some(ledger::forms::access::Disclosed::Export)).await?;
    Ok(tile.file(bytes, PRIVATE))
}

/// Leaves, each prefixed with its length in two bytes.
fn bundle(state: &dyn Read, first: u64, width: u64) -> Result<Vec<u8>, Problem> {
    let (_, leaves) = query::tree_leaves(state, first, first + width)?;
    let mut bundle = Vec::new();
    for bytes in leaves {
        // No leaf is longer than `LEAF_BYTES_MAX`.
        let length = u16::try_from(bytes.len()).map_err(|_| Problem::internal())?;
        bundle.extend_from_slice(&length.to_be_bytes());
        bundle.extend_from_slice(&bytes);
    }
    Ok(bundle)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_tile_has_one_path() {
        let known = [
            ("0/000",                   (Some(0), 0, 256)),
            ("1/x001/x234/067",         (Some(1), 1_234_067, 256)),
            ("0/x001/234.p/7",          (Some(0), 1_234, 7)),
            ("entries/005",             (None, 5, 256)),
        ];
        for (path, (level, index, width)) in known {
            assert_eq!(Tile::parse(path), Some(Tile { level, index, width }), "{path}");
        }
        for path in ["", "0", "0/", "0/1", "0/0001", "0/x000/001", "0/001/234", "0/000.p/0",
            "0/000.p/256", "0/000.p/07", "8/000", "-1/000", "data/000", "0/000/", "0/000.p/"] {
            assert_eq!(Tile::parse(path), None, "{path}");
        }
    }
}

//! The audit log as third-party programs read it: signed heads and tiles over HTTP, without a key,
//! and all of it verified by independent crates.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use futures::future::join_all;
use serde_json::json;
use signed_note::{Note, StandardVerifier, Verifier, VerifierList};
use tempfile::TempDir;
use tlog_tiles::{
    Checkpoint, Error, Tile, TileHashReader, TileReader, check_record, check_tree, prove_record,
    prove_tree, record_hash,
};

use crate::support::node::{LOOPBACK, Node};
use crate::support::{DEADLINE, until};

/// Levels of the tree in one tile.
const HEIGHT: u8 = 8;
/// More than one tile has hashes.
const INTENTS: u64 = 280;

/// A reader of the files below `/v1/audit/log/` at a node.
struct Reader {
    address: String,
    /// The line of the request that has the key, or nothing.
    key: String,
}

impl Reader {
    fn new(node: &Node, key: Option<&str>) -> Self {
        let address = node.http.trim_start_matches("http://").to_owned();
        let key = key.map_or_else(String::new, |key| format!("Authorization: Bearer {key}\r\n"));
        Self { address, key }
    }

    /// The status and the bytes of a file.
    fn read(&self, path: &str) -> (u16, Vec<u8>) {
        let Self { address, key } = self;
        let mut stream = TcpStream::connect(address).expect("the node listens");
        stream.set_read_timeout(Some(DEADLINE)).expect("a time-out");
        let request = format!(
            "GET /v1/audit/log/{path} HTTP/1.1\r\nHost: {address}\r\n{key}Connection: close\r\n\r\n"
        );
        stream.write_all(request.as_bytes()).expect("it reads");
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).expect("it answers");
        let end = answer.windows(4).position(|part| part == b"\r\n\r\n").expect("a head");
        let head = String::from_utf8_lossy(&answer[..end]);
        let status = head.split(' ').nth(1).and_then(|status| status.parse().ok());
        (status.expect("a status"), answer[end + 4..].to_vec())
    }

    /// A file that must exist.
    fn file(&self, path: &str) -> Vec<u8> {
        let (status, bytes) = self.read(path);
        assert_eq!(status, 200, "{path}: {}", String::from_utf8_lossy(&bytes));
        bytes
    }

    /// The newest head, once there is one; one of these keys has signed it.
    fn head(&self, keys: &VerifierList) -> Option<Checkpoint> {
        let (status, note) = self.read("checkpoint");
        if status != 200 {
            return None;
        }
        let note = Note::from_bytes(&note).expect("a signed note");
        let (known, others) = note.verify(keys).expect("a signature of the cluster");
        assert_eq!((known.len(), others.len()), (1, 0));
        Some(Checkpoint::from_bytes(note.text()).expect("a checkpoint"))
    }

    /// The leaves of a bundle, each prefixed by its length in two bytes.
    fn leaves(&self, path: &str) -> Vec<Vec<u8>> {
        let (bundle, mut leaves) = (self.file(path), Vec::new());
        let mut rest = bundle.as_slice();
        while let Some((length, behind)) = rest.split_first_chunk::<2>() {
            let (leaf, behind) = behind.split_at(usize::from(u16::from_be_bytes(*length)));
            leaves.push(leaf.to_vec());
            rest = behind;
        }
        leaves
    }
}

impl TileReader for Reader {
    fn height(&self) -> u8 {
        HEIGHT
    }

    fn read_tiles(&self, tiles: &[Tile]) -> Result<Vec<Vec<u8>>, Error> {
        // The crate uses the paths of an older layout, which name the height too.
        let path = |tile: &Tile| tile.path().replacen(&format!("tile/{HEIGHT}/"), "tile/", 1);
        Ok(tiles.iter().map(|tile| self.file(&path(tile))).collect())
    }

    fn save_tiles(&self, _: &[Tile], _: &[Vec<u8>]) {}
}

/// The keys of the nodes, as operators publish them.
fn keys(node: &Node) -> VerifierList {
    let file = node.home.join("keys.txt");
    let output =
        node.qgate(&node.keys[0], &["audit", "keys", "--out", &file.display().to_string()]);
    assert!(output.status.success(), "{output:?}");
    let text = fs::read_to_string(file).expect("the keys");
    // Each line ends with a key in the format that all verifiers accept.
    let verifier = |line: &str| -> Box<dyn Verifier> {
        let key = line.rsplit(' ').next().expect("a word");
        Box::new(StandardVerifier::new(key).expect("a verifier's key"))
    };
    VerifierList::new(text.lines().skip(1).map(verifier).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_is_checked_by_programs_that_know_nothing_of_the_gate() {
    let home = TempDir::new().expect("a directory");
    let more = format!("{LOOPBACK}audit: {{public: true}}\n");
    let mut node = Node::start(home.path(), &more).await;
    let submits = (0..INTENTS).map(|lead| node.submit("phone.calls", json!({ "lead_id": lead })));
    join_all(submits).await;

    let (anybody, keys) = (Reader::new(&node, None), keys(&node));
    let head = until("a head covers all submits", || {
        anybody.head(&keys).filter(|head| head.size() > INTENTS)
    });
    let (size, root) = (head.size(), *head.hash());
    assert_eq!(anybody.read("tile/entries/000").0, 401, "leaves are for auditors");
    let admin = fs::read_to_string(home.path().join("admin.key")).expect("its key");
    let admin = Reader::new(&node, Some(admin.trim()));
    let mut leaves = admin.leaves("tile/entries/000");
    leaves.extend(admin.leaves(&format!("tile/entries/001.p/{}", size - 256)));
    assert_eq!(leaves.len() as u64, size);
    let tree = TileHashReader::new(size, root, &anybody);
    for (number, leaf) in (0..).zip(&leaves).step_by(24) {
        let proof = prove_record(size, number, &tree).expect("tiles that belong to the head");
        check_record(&proof, size, root, number, record_hash(leaf)).expect("the leaf is there");
        let other = record_hash(b"never recorded");
        assert!(check_record(&proof, size, root, number, other).is_err());
    }

    node.submit("phone.calls", json!({ "lead_id": "one more" })).await;
    let next = until("a later head", || anybody.head(&keys).filter(|next| next.size() > size));
    let tree = TileHashReader::new(next.size(), *next.hash(), &anybody);
    let proof = prove_tree(next.size(), size, &tree).expect("tiles that belong to the head");
    check_tree(&proof, next.size(), *next.hash(), size, root).expect("the log only grows");
    assert!(check_tree(&proof, next.size(), *next.hash(), size, *next.hash()).is_err());
    assert_eq!(next.origin(), head.origin());
    node.stop();
}

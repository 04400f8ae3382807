//! Writes the sealed audit entries as compressed JSON lines.
//!
//! Invariant: a file's name and entries follow from committed rows, so a retry adds no duplicate.

use std::io::{Read as _, Write as _};

use audit_json::readable::{self, File, JoinedMembers};
use bytes::Bytes;
use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use ledger::forms::archive::ArchiveCommand;
use ledger::query::archive;
use serde_json::{Map, Value};

use crate::error::{ArchiveError, blocking};
use crate::leader::Leader;
use crate::node::look;

/// More than the line with a signed head and its proof can have.
const PROOF_LINE_BYTES_MAX: u64 = 64 * 1024;

pub(crate) async fn export_sealed(leader: &Leader<'_>) -> Result<(), ArchiveError> {
    let node = leader.node;
    while node.settings.readable
        && let Some(segment) = look(&node.gate, |state| {
            archive::audit_segment(state, archive::state(state)?.exported_to)
        })?
    {
        leader.confirm_bucket().await?;
        let (mut from, to) = (segment.from, segment.end);
        while from < to {
            let file = node.read_archived(move |view| readable::file(view, from..to)).await?;
            write(leader, &file).await?;
            from = file.leaves.end;
        }
        if !node.gate.archive(ArchiveCommand::Exported { to }).await? {
            return Err(ArchiveError::Outdated);
        }
        node.meters.exports.increment(1);
    }
    Ok(())
}

async fn write(leader: &Leader<'_>, file: &File) -> Result<(), ArchiveError> {
    let node = leader.node;
    let (mut text, mut from) = (String::new(), file.leaves.start);
    while from < file.leaves.end {
        let file = file.clone();
        let (lines, next) =
            node.read_archived(move |view| readable::lines(view, &file, from)).await?;
        text.push_str(&lines);
        from = next;
    }
    let name = format!("readable/cluster={}/{}", leader.cluster_id, file.name);
    let (packed, text) = blocking(move || (compress(&text), text)).await?;
    node.bucket().create(&name, packed.clone()).await?;
    let Some(stored) = node.bucket().get(&name).await? else {
        return Err(ArchiveError::Missing(name));
    };
    let is_same = blocking(move || stored == packed || has_same_entries(&stored, &text)).await?;
    if is_same { Ok(()) } else { Err(ArchiveError::ForeignFile(name)) }
}

fn compress(text: &str) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    let packed = encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish());
    packed.expect("a vector takes every byte").into()
}

/// The file of an earlier attempt has another signed head in its last line, and may have other
/// joined members.
fn has_same_entries(stored: &[u8], text: &str) -> bool {
    let mut found = String::new();
    let bytes_max = 2 * text.len() as u64 + PROOF_LINE_BYTES_MAX;
    MultiGzDecoder::new(stored).take(bytes_max).read_to_string(&mut found).is_ok()
        && proven_lines(&found).eq(proven_lines(text))
}

fn proven_lines(text: &str) -> impl Iterator<Item = Option<Map<String, Value>>> {
    text.lines().rev().skip(1).map(|line| {
        let mut members: Map<String, Value> = serde_json::from_str(line).ok()?;
        members.retain(|name, _| !JoinedMembers::NAMES.contains(&name.as_str()));
        Some(members)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn archived_file_may_differ_only_in_its_signed_head_and_joined_members() {
        let text = "{}\n{\"leaf\":1,\"actor\":\"rita\"}\nhead\n";
        assert!(has_same_entries(&compress("{}\n{\"leaf\":1}\nolder head\n"), text));
        assert!(!has_same_entries(&compress(&text.replace('1', "2")), text));
        assert!(!has_same_entries(&compress("{}\n{\"leaf\":1}\n"), text));
        assert!(!has_same_entries(&compress(text)[..20], text));
    }
}

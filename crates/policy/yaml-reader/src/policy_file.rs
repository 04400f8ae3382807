//! Reads a policy file, whose named lists may be far longer than the rest of it.

use types::limits::{NAMED_LIST_ENTRIES_MAX, POLICY_BYTES_MAX, POLICY_NODES_MAX};

use crate::node::{Node, NodeLimit, read, read_within, too_many_nodes};
use crate::problem::Problem;

/// The key of the named lists.
pub const LISTS: &str = "lists";

/// Reads a policy file. The entries of its named lists and its other nodes have separate limits.
///
/// # Errors
/// The one problem that stopped the reading.
pub fn read_policy(file: &str, bytes: &[u8]) -> Result<Node, Problem> {
    if !types::text::decode(bytes).is_ok_and(|text| text.contains(LISTS)) {
        return read(file, bytes, POLICY_BYTES_MAX);
    }
    let limit = NodeLimit { max: POLICY_NODES_MAX + NAMED_LIST_ENTRIES_MAX, message: too_large };
    let root = read_within(file, bytes, POLICY_BYTES_MAX, limit)?;
    let entries = list_entries(&root);
    let (node, message) = match entries.get(NAMED_LIST_ENTRIES_MAX) {
        Some(excess) => (*excess, too_large()),
        None if count_nodes(&root) - entries.len() > POLICY_NODES_MAX => (&root, too_many_nodes()),
        None => return Ok(root),
    };
    Err(Problem { file: file.into(), line: node.line, column: node.column, message, nearest: None })
}

fn too_large() -> String {
    format!(
        "a file can have {NAMED_LIST_ENTRIES_MAX} entries under `{LISTS}` and {POLICY_NODES_MAX} \
         other nodes; split it into several files"
    )
}

fn list_entries(root: &Node) -> Vec<&Node> {
    let section = root.map().unwrap_or_default().iter().find(|(key, _)| key.text() == Some(LISTS));
    let lists = section.and_then(|(_, lists)| lists.map()).unwrap_or_default();
    lists.iter().filter_map(|(_, list)| list.list()).flatten().collect()
}

fn count_nodes(node: &Node) -> usize {
    let members = node.map().unwrap_or_default().iter().flat_map(|(key, value)| [key, value]);
    1 + members.chain(node.list().unwrap_or_default()).map(count_nodes).sum::<usize>()
}

//! What the trail of an intent must show for its recorded effect.

use ledger::forms::audit::LeafBody;
use ledger::forms::intents::Head;
use ledger::query;
use types::Phase;

use super::{NS, Node};

/// `failed` without effect releases windows only if no attempt was ever in doubt, except one that
/// reports no effect itself, or if a person or the target ruled out any effect.
pub fn untrue_no_effect(node: &Node, head: &Head) -> Option<String> {
    if head.phase != Phase::Failed || head.effect != Some(types::Effect::None) {
        return None;
    }
    let trail = query::trail(&node.state, NS, head.id, None, 10_000).unwrap();
    let mut doubts = Vec::new();
    for (leaf, _) in trail.entries {
        match leaf.body {
            LeafBody::DoubtBegan { execution, .. } => doubts.push(execution),
            LeafBody::Resolved { .. } | LeafBody::Reported { rules_out: Some(true), .. } => {
                return None;
            }
            LeafBody::Reported { execution, .. } => doubts.retain(|other| *other != execution),
            _ => {}
        }
    }
    (!doubts.is_empty()).then(|| format!("{} did nothing, and {doubts:?} are in doubt", head.id))
}

//! Reading the archive, and drafting its objects. Applying the log uses none of this.

pub(crate) mod bundle;
pub(crate) mod catalog;
pub(crate) mod collect;
mod drafts;
pub(crate) mod pins;
mod proof_nodes;
mod queries;
pub(crate) mod scans;
mod sorted_rows;
mod submissions;
pub(crate) mod terms;
mod view;

pub use self::bundle::{digest, prune_at};
pub use self::catalog::{
    ObjectCursor, audit_segment, audit_segments, intent_segment, intent_segment_before,
    intent_segments, last_intent_segment, may_be_archived, order_segments, order_slot, retired,
    stale, state,
};
pub use self::collect::{movable, next_range};
pub use self::drafts::{Draft, bundles, draft_move, draft_seal};
pub use self::queries::{ReadableLeaf, first_live_leaf_since, intents, readable_leaves};
pub use self::submissions::Submission;
pub use self::view::View;

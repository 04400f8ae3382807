//! Reading the archive, and drafting its objects. Applying the log uses none of this.

mod drafts;
mod object;
mod proof_nodes;
mod queries;
mod submissions;
mod view;

pub use crate::archived::drafts::{Draft, bundles, draft_move, draft_seal};
pub use crate::archived::object::{Fetched, Object};
pub use crate::archived::queries::{ReadableLeaf, first_live_leaf_since, intents, readable_leaves};
pub use crate::archived::submissions::Submission;
pub use crate::archived::view::View;
pub use crate::read::{Archived, live};

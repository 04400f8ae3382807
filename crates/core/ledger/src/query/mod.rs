//! Queries on the ledger: pure functions over one consistent view.
//!
//! Each returns a [`Fault`](crate::forms::Fault) if the state cannot be read.

pub(crate) mod access;
pub mod archive;
pub(crate) mod audit;
pub(crate) mod cluster;
pub(crate) mod decoded;
pub(crate) mod execution;
pub(crate) mod freezes;
pub(crate) mod intents;
pub(crate) mod outward;
mod overlay;
pub(crate) mod people;
pub(crate) mod previews;
pub(crate) mod quotas;
mod read;
pub(crate) mod retention;
pub(crate) mod retries;
pub(crate) mod rules;
pub(crate) mod runs;
pub(crate) mod sameness;
pub(crate) mod secrets;
pub(crate) mod state;
pub(crate) mod trial;
pub(crate) mod undo;

pub use self::access::{is_nonce_used, live_key};
pub use self::audit::addresses::{AddressUse, address_use};
pub use self::audit::checkpoints::{
    audit_keys, checkpoint, cosigned, head_with, key_of, shown_head,
};
pub use self::audit::feed::{FeedPage, PhaseChange, feed};
pub use self::audit::joins::{JoinedFields, JoinedIntent, JoinedOrigin, join};
pub use self::audit::leaf_times::first_leaf_since;
pub use self::audit::leaves::{
    FoundLeaves, LeafSearch, intents_changed, leaves_in, search, search_among, search_any,
};
pub use self::audit::recent_terms::with_recent_terms;
pub use self::audit::scan::{LeafScan, Scanned, scan_leaves};
pub use self::audit::scrub::Scrub;
pub use self::audit::sinks::{StreamedLeaf, sink_lag, sink_row, sink_rows, sinks, stretch};
pub use self::audit::trail::{LeafEntry, TrailPage, leaf, shown_to, trail, trail_of};
pub use self::audit::tree::{
    TreeFault, consistency_proof, end_within, proven_leaf, root_at, tree_hashes, tree_leaves,
};
pub use self::cluster::{ClusterMode, ancestors, cluster_mode, last_restore, node, sealed};
pub use self::decoded::DecodedRows;
pub use self::execution::claims::executor_claims;
pub use self::execution::holdups::{
    Holdup, before_it, breaker, has_freezes, holdup, paused_destinations,
};
pub use self::execution::paused::{may_resume, paused_order};
pub use self::execution::pending::{PendingCursor, PendingPage, Step, next_step, pending_page};
pub use self::execution::workers::{ClaimFilter, Offer, offer};
pub use self::freezes::{
    freeze, freeze_marks, freezes, freezes_over, frozen_by, running_under, unsettled_freezes,
};
pub use self::intents::links::{link, link_objection, link_of};
pub use self::intents::lists::{IntentFilter, IntentPage, held, intents, newest_of};
pub use self::intents::submits::{SubmitPage, label_index, submits_with};
pub use self::intents::texts::{TextReach, has_text};
pub use self::outward::{
    Serving, channel_deliveries, delivery, executor, pending_deliveries, runnable, serving,
    serving_intent, waiting_orders, webhook,
};
pub use self::overlay::{Overlay, scan_over};
pub use self::people::grants::{
    delegations, group, groups, principal_of, standing_approval, standing_approvals,
};
pub use self::people::roster::{Ballot, Roster, Tally};
pub use self::people::viewer::{Sight, Viewer};
pub use self::previews::{
    all_preview_rows, effect_chunk, effect_chunks, first_preview_rows, next_preview_number,
    preview, preview_chunk, preview_reading, preview_rows, previews, rows_wanted,
};
pub use self::quotas::{exhausted, quota_in_force, quotas_of, quotas_set, used_today};
pub use self::read::{Archived, Direction, MapState, Read, Visit, live};
pub use self::retention::{legal_holds, retention_paused_until};
pub use self::retries::{
    awaited_lookup, is_retry_over, lookup_retries, lookup_retry, retry_span_ms, waits_for_lookup,
};
pub use self::rules::budgets::{BudgetPage, BudgetState, budget_page};
pub use self::rules::evidence::{lookups, lookups_of_leaf, lookups_until};
pub use self::rules::policies::policy_set;
pub use self::runs::run;
pub use self::sameness::keys::{is_known as knows_request, request_body};
pub use self::sameness::rejections::{
    RejectedRequests, RequestDigests, rejected_before, rejected_requests,
};
pub use self::secrets::{oauth_tokens, secret_unavailable_at, waits_for_secret};
pub use self::state::{
    agent, agents, approval_waits, cluster, content, content_and_payload, duplicate_count,
    feature_level, find_order, has_feature, head, is_redacted, key, key_by_hash, log_time,
    namespace, namespace_by_name, namespaces, next_due, next_tick, order, payload, phase_counts,
    policy_head, policy_source, resource, settings_head, submitted, tree, tree_size,
};
pub use self::trial::shadow_verdict;
pub use self::undo::rollbacks::{
    kept_states, may_have_lost_steps, rollbacks_of, rolled_back_by, succeeded_rollback, undone_by,
};
pub use self::undo::undos::{
    is_under_way, reserving_undo, undo_row, undo_step, undos_of, unfinished_undos,
};

//! Queries on the ledger: pure functions over one consistent view.

mod archived_terms;
pub(crate) mod audit;
mod bisect;
pub(crate) mod claims;
mod earlier;
pub(crate) mod effects;
pub(crate) mod feed;
pub(crate) mod freezes;
pub(crate) mod holdups;
pub(crate) mod intents;
pub(crate) mod joins;
pub(crate) mod leaf_times;
pub(crate) mod leaves;
pub(crate) mod links;
pub(crate) mod outward;
mod pending;
pub(crate) mod previews;
pub(crate) mod restores;
mod scan;
pub(crate) mod sealed;
pub(crate) mod state;
pub(crate) mod submits;
pub(crate) mod take_over;
mod texts;
pub(crate) mod tree;
pub(crate) mod undone;
pub(crate) mod windows;
pub(crate) mod workers;

pub use crate::access::actions::refused_action_has_effect;
pub use crate::access::disclosures::disclosure_has_effect;
pub use crate::access::logout::logout_has_effect;
pub use crate::access::refused::refusal_has_effect;
pub use crate::audit::checkpoint::{audit_keys, checkpoint, key_of};
pub use crate::audit::sinks::{sink_lag, sink_row, sink_rows, sinks, stretch};
pub use crate::audit::witness::{cosigned, head_with, shown_head};
pub use crate::execution::breaker::{breaker, paused_destinations};
pub use crate::intents::approve::{approval_objection, void_votes};
pub use crate::intents::guarded_rollback::{explain_blocked_rollback, kept_states};
pub use crate::intents::judge::policy_set;
pub use crate::intents::turn::before_it;
pub use crate::people::queries::{
    delegations, group, groups, principal_of, standing_approval, standing_approvals,
};
pub use crate::query::audit::{LeafEntry, TrailPage, leaf, shown_to, trail, trail_of};
pub use crate::query::claims::executor_claims;
pub use crate::query::effects::{effect_chunk, effect_chunks};
pub use crate::query::feed::{FeedPage, PhaseChange, feed};
pub use crate::query::freezes::{
    freeze, freeze_marks, freezes, frozen_by, running_under, unsettled_freezes,
};
pub use crate::query::holdups::{Holdup, has_freezes, holdup};
pub use crate::query::intents::{IntentFilter, IntentPage, held, intents, newest_of};
pub use crate::query::joins::{JoinedFields, JoinedIntent, join};
pub use crate::query::leaf_times::first_leaf_since;
pub use crate::query::leaves::{
    FoundLeaves, LeafSearch, intents_changed, leaves_in, search, search_among, search_any,
};
pub use crate::query::links::{link, link_objection, link_of};
pub use crate::query::outward::{
    channel_deliveries, delivery, executor, node, pending_deliveries, runnable, serving,
    waiting_orders, webhook,
};
pub use crate::query::pending::{PendingCursor, PendingPage, Step, next_step, pending_page};
pub use crate::query::previews::{
    all_preview_rows, next_preview_number, preview, preview_chunk, preview_reading, preview_rows,
    previews, rolled_back_by, rows_wanted,
};
pub use crate::query::restores::last_restore;
pub use crate::query::scan::{LeafScan, Scanned, scan_leaves};
pub use crate::query::sealed::sealed;
pub use crate::query::state::{
    agent, agents, approval_waits, cluster, content, content_and_payload, duplicate_count,
    feature_level, find_order, has_feature, head, is_redacted, key, key_by_hash, log_time,
    namespace, namespace_by_name, namespaces, next_due, next_tick, order, payload, phase_counts,
    policy_head, policy_source, settings_head, submitted, tree, tree_size,
};
pub use crate::query::submits::{SubmitPage, label_index, submits_with};
pub use crate::query::take_over::{ClusterMode, ancestors, cluster_mode};
pub use crate::query::texts::{TextReach, has_text};
pub use crate::query::tree::{
    consistency_proof, end_within, proven_leaf, root_at, tree_hashes, tree_leaves,
};
pub use crate::query::undone::{may_have_lost_steps, rollbacks_of, succeeded_rollback, undone_by};
pub use crate::query::workers::{ClaimFilter, Offer, offer};
pub use crate::quota::{exhausted, quota_in_force, quotas_of, quotas_set, used_today};
pub use crate::release::undo::step_objection;
pub use crate::retention::legal_hold::in_force as legal_holds;
pub use crate::retention::log_entries::is_free_of_erased_text;
pub use crate::retention::pause::retention_paused_until;
pub use crate::retries::queries::{is_retry_over, lookup_retries, lookup_retry, retry_span_ms};
pub use crate::rules::check::check_accounts;
pub use crate::rules::evidence::{lookups, lookups_of_leaf, lookups_until};
pub use crate::rules::queries::{budget_page, budgets_of};
pub use crate::sameness::keys::{is_known as knows_request, request_body};
pub use crate::sameness::rejections::{rejected_before, rejected_requests};
pub use crate::secrets::tokens::oauth_tokens;
pub use crate::secrets::waits::{secret_unavailable_at, waits_for_secret};
pub use crate::trial::shadow::shadow_verdict;
pub use crate::undo::advance::may_restore_call;
pub use crate::undo::queries::{
    is_under_way, reserving_undo, undo_row, undo_step, undos_of, unfinished_undos,
};

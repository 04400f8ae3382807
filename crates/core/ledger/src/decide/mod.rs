//! Decisions: each command becomes a reply, events and effects.
//!
//! Invariant: a decision gets the state only as a [`Read`](crate::query::Read), so it cannot write.

pub(crate) mod access;
mod archive;
mod audit;
mod cluster;
pub(crate) mod dispatch;
pub(crate) mod execution;
mod freezes;
pub(crate) mod intents;
pub(crate) mod judgement;
mod outward;
mod people;
mod previews;
mod quotas;
pub(crate) mod release;
mod retention;
mod retries;
pub(crate) mod rules;
mod runs;
mod sameness;
mod secrets;
mod transition;
mod trial;
mod undo;

pub use self::access::actions::refused_action_has_effect;
pub use self::access::disclosures::disclosure_has_effect;
pub use self::access::logout::logout_has_effect;
pub use self::access::refused::refusal_has_effect;
pub use self::archive::recall::recalls;
pub use self::cluster::unknown_time::is_precaution;
pub use self::dispatch::transition;
pub use self::execution::submit_claim::USUAL_MODE;
pub use self::intents::agent_scope::scope_reasons;
pub use self::intents::approve::{approval_objection, void_votes};
pub use self::intents::exclusions::Exclusions;
pub use self::intents::submit::RULES_OUTSIDE_POLICY;
pub use self::intents::waiting::{NodeFindings, waiting_for};
pub use self::judgement::simulation::{Simulated, Simulation};
pub use self::people::kind::KindOf;
pub use self::people::many::NO_KEY;
pub use self::people::standing_use::STANDING_RULE;
pub use self::previews::needed::comes_first as needs_preview;
pub use self::release::approvers::{names_former_reviewer, names_other_approvers};
pub use self::release::undo::step_objection;
pub use self::retention::log_entries::is_free_of_erased_text;
pub use self::rules::check::budgets_of;
pub use self::sameness::answer::{Answer, answer};
pub use self::transition::Transition;
pub use self::undo::advance::may_restore_call;
pub use self::undo::approvals::UndoScopes;
pub use self::undo::guarded_rollback::explain_blocked_rollback;

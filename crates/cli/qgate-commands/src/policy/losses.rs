//! What `qgate policy apply` and `qgate apply` refuse unless it is confirmed.
//!
//! Promise: neither removes a policy, or lets the gate forget anything, without its option.

use clap::Args;
use qgate_terminal::shell;
use yaml_reader::Problem;

use crate::policy::sources::{Sources, problem_at_top};

/// The advice after a refusal.
pub(crate) const APPLY_AGAIN: &str = "correct the lines above, then apply it again";

/// What the user has confirmed.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Confirmed {
    /// Delete what has no file in its directory. Nothing is deleted for a missing directory
    #[arg(long)]
    pub(crate) prune: bool,
    /// Accept edits that forget dedup windows, budgets or other counts, or that shorten retention
    #[arg(long)]
    pub(crate) allow_forgetting: bool,
}

impl Confirmed {
    /// One problem for each policy of `active` that has no file, and for each loss that the gate
    /// has found, unless they are confirmed.
    pub(crate) fn problems(
        self,
        sources: &Sources,
        active: &[String],
        losses: &[String],
    ) -> Vec<Problem> {
        let missing = active.iter().filter(|id| !self.prune && sources.path_of_id(id).is_none());
        let missing = missing.map(|id| {
            let path = sources.directory.join(format!("{id}.yaml"));
            let message = format!(
                "this file is missing, but its policy is in force; keep the policy with `qgate \
                 policy show {} > {}`, or use --prune if you have renamed or deleted it",
                shell::operand(id),
                shell::path(&path)
            );
            problem_at_top(&path, message)
        });
        let losses = losses.iter().filter(|_| !self.allow_forgetting).map(|loss| {
            let message = format!("{loss}; to accept this, use --allow-forgetting");
            problem_at_top(&sources.directory, message)
        });
        missing.chain(losses).collect()
    }
}

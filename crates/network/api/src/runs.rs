//! The starts of an agent's run.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A step of a program that writes in a run.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RunRequest {
    /// `join` adds a program to the present start. `supersede` makes a new start, and refuses the
    /// earlier ones from then on. `begin` says that the new start runs its program. `succeed`
    /// records that a program has exited with 0, and `fail` that a job's program has failed
    /// by itself.
    pub action: String,
    /// The caller's start, which `begin`, `succeed` and `fail` need.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<String>,
    /// With `begin`, the start is that of a job. With `succeed`, the job has finished.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub job: Option<bool>,
    /// With `begin`, the program counts as unfinished until `succeed` is sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reports_exit: Option<bool>,
    /// With `begin`, the user has accepted the earlier writes that followed an error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepts_writes: Option<bool>,
    /// With `fail`, the program has instead left out writes of a start that had failed by itself.
    /// This is the time of the first one, in Unix milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left_out_from_ms: Option<u64>,
}

/// What the gate remembers of the starts of one of the caller's runs.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct Run {
    /// The id of the agent that the run belongs to.
    pub agent_id: String,
    /// The start that may write, for the header `Gate-Run-Start`. It is all zeros until the run
    /// is superseded.
    pub start: String,
    /// When its first step was recorded. It is null if the gate remembers none.
    #[schema(required, format = DateTime)]
    pub created_at: Option<String>,
    /// When `begin` was last sent.
    #[schema(required, format = DateTime)]
    pub began_at: Option<String>,
    /// Whether that began a job, and no other program has joined it.
    pub job: bool,
    /// The number of programs since then that have failed, or are still running.
    pub unfinished: u32,
    /// When a user last accepted the writes that followed an error.
    #[schema(required, format = DateTime)]
    pub accepted_at: Option<String>,
    /// When it finished as a job.
    #[schema(required, format = DateTime)]
    pub finished_at: Option<String>,
    /// Whether one of its intents was redacted, and is therefore missing from its list.
    pub erased: bool,
    /// When a job's program last failed by itself.
    #[schema(required, format = DateTime)]
    pub failed_at: Option<String>,
    /// The time of the first write that a later start has left out, until a user accepts that.
    #[schema(required, format = DateTime)]
    pub left_out_from: Option<String>,
    /// The time of the first write that a user has allowed starts to leave out.
    #[schema(required, format = DateTime)]
    pub optional_from: Option<String>,
    /// The time up to which they may leave out writes.
    #[schema(required, format = DateTime)]
    pub optional_until: Option<String>,
}

//! What `qgate apply` found and did, for people as it happens, and for programs at the end.

use std::fmt;

use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Output, harmless, json};
use serde::Serialize;
use serde_json::Value;
use yaml_reader::Problem;

use crate::doctor::Changed;
use crate::policy::sources::{as_json, shown};

/// What a file of the folder defines, in the order in which they are created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    Group,
    Destination,
    Channel,
    Sink,
    Policy,
}

/// A group, destination, channel, sink or policy.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Item {
    pub(super) kind: Kind,
    pub(super) name: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Action {
    Create,
    Update,
    Delete,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Change {
    #[serde(flatten)]
    pub(super) item: Item,
    pub(super) action: Action,
}

/// The findings and the progress of one run.
pub(super) struct Report {
    output: Output,
    is_dry_run: bool,
    pub(super) problems: Vec<Problem>,
    pub(super) warnings: Vec<Problem>,
    /// What the gate has and the folder lacks, if it is not deleted, with the reason.
    pub(super) kept: Vec<(Item, String)>,
    /// In the unified format.
    pub(super) diff: String,
    /// The changes that the gate has confirmed.
    changed: Vec<Change>,
    /// The changes that remain, in order.
    pending: Vec<Change>,
}

impl Kind {
    pub(super) const ALL: [Self; 5] =
        [Self::Group, Self::Destination, Self::Channel, Self::Sink, Self::Policy];

    /// The name of its subfolder, which is also that of its route.
    pub(super) fn plural(self) -> &'static str {
        match self {
            Self::Group => "groups",
            Self::Destination => "destinations",
            Self::Channel => "channels",
            Self::Sink => "sinks",
            Self::Policy => "policies",
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Policy {
            "policy"
        } else {
            self.plural().trim_end_matches('s')
        })
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, harmless(&self.name))
    }
}

impl Action {
    fn verb(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Update => "update",
            Self::Delete => "delete",
        }
    }
}

impl Report {
    pub(super) fn new(output: Output, is_dry_run: bool) -> Self {
        Self {
            output,
            is_dry_run,
            problems: Vec::new(),
            warnings: Vec::new(),
            kept: Vec::new(),
            diff: String::new(),
            changed: Vec::new(),
            pending: Vec::new(),
        }
    }

    /// Prints the problems and the warnings, file by file.
    pub(super) fn print_findings(&mut self) {
        for list in [&mut self.warnings, &mut self.problems] {
            list.sort_by(|one, other| (&one.file, one.line).cmp(&(&other.file, other.line)));
        }
        for warning in &self.warnings {
            self.output.remark(&format!("warning: {}", shown(warning)));
        }
        self.problems.iter().for_each(|problem| self.output.remark(&shown(problem)));
    }

    /// Records the changes that are planned. A dry run prints them.
    pub(super) fn begin(&mut self, changes: Vec<Change>) {
        self.pending = changes;
        if self.is_dry_run {
            self.diff.lines().for_each(|text| self.output.say(&harmless(text)));
            for Change { item, action } in &self.pending {
                self.output.say(&format!("would {} {item}", action.verb()));
            }
        }
    }

    /// Records and prints that the next changes were made.
    pub(super) fn record_done(&mut self, count: usize) {
        for change in self.pending.drain(..count) {
            self.output.say(&format!("{}d {}", change.action.verb(), change.item));
            self.changed.push(change);
        }
    }

    /// Prints the end of the report, and adds to a failure how far the run came.
    pub(super) fn finish(&self, applied: Result<(), Failure>) -> Result<(), Failure> {
        if self.output.is_json() {
            json(&self.to_json());
        }
        applied.map_err(|failure| self.with_progress(failure))?;
        for (item, why) in &self.kept {
            self.output.say(&format!("kept {item}, which is not in the folder; {why}"));
        }
        self.output.say(&match (self.changed.len(), self.pending.len()) {
            (0, 0) => "Nothing to change.".to_owned(),
            (0, count) => format!("Dry run: {count} change(s) would be made."),
            (count, _) => format!("Made {count} change(s)."),
        });
        Ok(())
    }

    /// The changes that `qgate doctor` can try. Nothing is left to try of a deleted connection.
    pub(super) fn checkable_changes(&self) -> Vec<(Changed, &str)> {
        let changes = self.changed.iter().filter_map(|Change { item, action }| {
            let changed = match (item.kind, action) {
                (Kind::Group, _) => Changed::Group,
                (Kind::Policy, _) => Changed::Policies,
                (_, Action::Delete) => return None,
                (Kind::Destination, _) => Changed::Destination,
                (Kind::Channel, _) => Changed::Channel,
                (Kind::Sink, _) => Changed::Sink,
            };
            Some((changed, item.name.as_str()))
        });
        changes.collect()
    }

    fn with_progress(&self, mut failure: Failure) -> Failure {
        let Some(next) = self.pending.first() else { return failure };
        let (done, left) = (self.changed.len(), self.pending.len());
        failure.what = format!(
            "made {done} of {} change(s), and got no confirmation for the {}: {}",
            done + left,
            next.item,
            failure.what
        );
        failure.next("run the same command again to make the remaining changes")
    }

    fn to_json(&self) -> Value {
        let list = |problems: &[Problem]| problems.iter().map(as_json).collect::<Vec<_>>();
        serde_json::json!({
            "changed": self.changed,
            "pending": self.pending,
            "kept": self.kept.iter().map(|(item, _)| item).collect::<Vec<_>>(),
            "diff": self.diff,
            "problems": list(&self.problems),
            "warnings": list(&self.warnings),
        })
    }
}

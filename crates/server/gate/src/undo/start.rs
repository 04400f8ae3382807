//! Completes the plan of an undo, and starts the undo once a person has confirmed that plan.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ledger::forms::people::PeopleRefusal;
use ledger::forms::undo::{StartUndo, UndoRow};
use ledger::forms::{Command, Refusal, Reply, RequestKey};
use ledger::query;
use payload_views::diff::operation;
use policy::ApprovalRule;
use policy::coverage::UNDO_RESOURCE;
use serde_json::{Map, Value, json};
use types::codec::encode;
use types::limits::BODY_BYTES_MAX;
use types::{Digest, IntentId, Operation};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::attempts::TRIES_MAX;
use crate::intents::candidate::Candidate;
use crate::intents::rollback::rollback_request;
use crate::people::caller::{Caller, CommandReply};
use crate::read::Freshness;
use crate::rollbacks::Batch;
use crate::undo::approvals;
use crate::undo::draft::Draft;
use crate::undo::exceptions::{Excepted, leave_out};
use crate::undo::plan::{Plan, Work, ids};
use crate::undo::steps::Cutter;

const NOT_ALL_LATER_WRITES: &str = "Too many writes have followed to check them all. If one of the \
    older ones has set a value again, the undo does not notice.";

const COPIES_GIVEN_UP: &str = "This undo deletes added rows that may be the last copy of a record \
    that is left out. Save them first if you still need that record.";

/// A plan, with what the ledger needs to know about it.
pub struct PlannedUndo {
    /// The plan.
    pub plan: Plan,
    /// Its resources and its number of steps.
    pub row: UndoRow,
    /// Who must approve it.
    pub rule: ApprovalRule,
    /// What a person confirms.
    pub digest: Digest,
    /// The size of the audit log when its writes were read.
    pub leaves_seen: u64,
    /// The position of the first exception that names no record of the plan.
    pub unmatched_exception: Option<usize>,
}

/// A person's request to start an undo.
pub struct Confirmation {
    /// The digest of the plan that they saw.
    pub digest: String,
    /// The filters that they used.
    pub selection: Value,
    /// Their reason.
    pub reason: Option<String>,
    /// The `Idempotency-Key` header.
    pub request_key: Option<RequestKey>,
}

impl PlannedUndo {
    /// The names of its resources, sorted.
    #[must_use]
    pub fn resources(&self) -> Vec<String> {
        let mut names: Vec<_> = self.row.targets.iter().map(|one| one.resource.clone()).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// One line that says what it does.
    #[must_use]
    pub fn title(&self) -> String {
        let writes = match self.plan.writes().len() {
            1 => "1 write".to_owned(),
            count => format!("{count} writes"),
        };
        let written: BTreeSet<_> = self.plan.all_steps().map(|step| &step.resource).collect();
        match Vec::from_iter(written).as_slice() {
            [] => format!("Undo {writes}"),
            [only] => format!("Undo {writes} to {only}"),
            all => format!("Undo {writes} to {} resources", all.len()),
        }
    }
}

impl Gate {
    /// Plans the steps of an undo. It changes nothing.
    ///
    /// # Errors
    /// [`GateError`].
    pub async fn plan_undo(
        self: &Arc<Self>,
        caller: &Caller,
        mut draft: Draft,
    ) -> Result<PlannedUndo, GateError> {
        let history = std::mem::take(&mut draft.history);
        let (history, is_checked) = self.with_later_writes(caller, history).await?;
        let (mut changes, lossy) = self.ordered_changes(caller.namespace, history).await?;
        for write in lossy {
            draft.plan.add_loss(&write.database, write.position, write.intent);
        }
        let (starter, now) = (caller.clone(), self.known_time().await?);
        let planning = self.read_aside(caller.reader(), move |gate, state, _| {
            let in_force = gate.engines.in_view(state, starter.namespace)?;
            let Excepted { left_out, unmatched, given_up } = leave_out(&mut changes, &draft.except);
            let warnings = [
                (!is_checked, NOT_ALL_LATER_WRITES),
                (deletes_up_to(&changes, given_up), COPIES_GIVEN_UP),
            ];
            let warnings = warnings.into_iter().filter(|it| it.0).map(|it| it.1.to_owned());
            draft.plan.warning = warnings.reduce(|one, other| one + " " + &other);
            draft.plan.left_out = left_out;
            draft.plan.except = std::mem::take(&mut draft.except);
            let cutter = Cutter {
                state,
                starter: &starter,
                in_force: &in_force,
                now,
                draft: &mut draft,
                bytes: 0,
                deferred: BTreeMap::new(),
            };
            cutter.cut(&changes)?;
            let Draft { plan, mut row, rule, intents, leaves_seen, .. } = draft;
            approvals::evaluate(
                state,
                &starter,
                &in_force,
                &intents,
                &rule.restrictions,
                &mut row,
            )?;
            row.steps = plan.steps.len() as u64;
            let rule = row.strictest_rule(in_force.engine.set(), rule);
            let digest = digest_of_steps(&plan, &row);
            Ok(PlannedUndo { plan, row, rule, digest, leaves_seen, unmatched_exception: unmatched })
        });
        planning.await
    }

    /// Holds an undo for approval, and withdraws the open intents of its plan.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn start_undo(
        &self,
        caller: &Caller,
        planned: PlannedUndo,
        confirmation: Confirmation,
    ) -> Result<CommandReply, GateError> {
        let Confirmation { digest, selection, reason, request_key } = confirmation;
        let is_empty = planned.plan.steps.is_empty() && planned.plan.withdraws.is_empty();
        let refusal = if digest == planned.digest.to_string() {
            is_empty.then_some(PeopleRefusal::NothingToUndo)
        } else {
            Some(PeopleRefusal::PlanChanged)
        };
        let is_confirmed = refusal.is_none();
        // A retry finds another plan, because the first attempt has withdrawn intents.
        let known = self.read(Freshness::LOCAL, |state, _| match &request_key {
            Some(key) => Ok(query::knows_request(state, caller.namespace, key, None)?),
            None => Ok(false),
        });
        let (is_retry, point) = known.await?;
        if let Some(refusal) = refusal.filter(|_| !is_retry) {
            let reply = Reply::Refused(Refusal::People(refusal));
            return Ok(CommandReply { reply, index: point.index, term: point.term });
        }
        // The plan is added afterwards, so that no rule spends time on it.
        let mut request =
            rollback_request(UNDO_RESOURCE.into(), IntentId(0), Value::Null, Map::new(), reason);
        request.proposal.undoes = None;
        request.proposal.action = planned.title();
        let in_force = self.engines.in_force(self.log.as_ref(), caller.namespace)?;
        let candidate = Candidate::new(IntentId(0), caller, request, &in_force, None, self.now());
        let mut submit = candidate.submit().clone();
        let building = self.pool().run(BODY_BYTES_MAX, move || {
            let plan = Plan { selection, ..planned.plan };
            let records = plan.steps.iter().map(|step| match &step.work {
                Work::Records { records, .. } => records.len() as u64,
                Work::Call { .. } => 1,
            });
            submit.facts.record_count = Some(records.sum());
            submit.labels = None;
            submit.payload = Some(plan.to_bytes());
            submit.proposal.payload_digest = submit.payload.as_deref().map(Digest::of);
            let is_partial = !plan.blocked.is_empty() || !plan.omitted.is_empty();
            Box::new(StartUndo {
                submit,
                row: UndoRow { is_partial, ..planned.row },
                restrictions: planned.rule.restrictions,
                writes: plan.writes(),
                open: ids(&plan.withdraws).collect(),
                is_confirmed,
                leaves_seen: planned.leaves_seen,
            })
        });
        let mut start = building.await?;
        for _ in 0..TRIES_MAX {
            start.submit.intent = IntentId(self.ids.next());
            let answer =
                self.command(caller, request_key, Command::StartUndo(start.clone())).await?;
            if answer.reply != Reply::IdTaken {
                return Ok(answer);
            }
        }
        Err(GateError::NoFreeId)
    }
}

/// Whether a row is deleted that was added at or before a position.
fn deletes_up_to(batches: &[Batch], position: Option<usize>) -> bool {
    batches.iter().flatten().any(|change| {
        operation(&change.record) == Operation::Delete && Some(change.origin) <= position
    })
}

/// Covers only what will be restored, and where. A frozen agent can still submit, and that must
/// not outdate a plan.
fn digest_of_steps(plan: &Plan, row: &UndoRow) -> Digest {
    let written: BTreeSet<_> = plan.steps.iter().map(|step| &step.resource).collect();
    let targets = row.targets.iter().filter(|target| written.contains(&target.resource));
    let places: BTreeMap<_, _> = targets.map(|one| (&one.resource, one.destination)).collect();
    let steps = payloads::json::canonical(&json!(plan.steps));
    Digest::of_parts(&[b"undo", steps.as_bytes(), &encode(&places)])
}

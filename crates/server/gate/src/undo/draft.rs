//! Sorts the selected intents into those to restore, those to withdraw, and the rest.

use std::collections::BTreeSet;

use ledger::decide;
use ledger::forms::access::AgentRow;
use ledger::forms::intents::Head;
use ledger::forms::undo::{UndoRow, UndoTarget};
use ledger::query::{self, Read, Sight, Viewer};
use policy::ApprovalRule;
use policy::visibility::Restriction;
use types::words::shortened;
use types::{Connector, Effect, IntentId, LogIndex, LogTime, NamespaceId, Operation, Phase};

use crate::errors::GateError;
use crate::rollbacks::{History, Turn, Unrestorable, effect_summary};
use crate::undo::earlier;
use crate::undo::exceptions::Exception;
use crate::undo::plan::{ANY_DATABASE, Cause, Omitted, Plan, Step, Work, side_effect_reason};

/// The bytes of payloads and earlier values that one plan is made from.
const LOADED_BYTES_MAX: usize = 256 * 1024 * 1024;
/// The intents that one command withdraws.
const WITHDRAWN_MAX: usize = 10_000;
/// How much a plan shows of the arguments of a call.
const ARGUMENT_CHARS_MAX: usize = 200;

pub(super) const NO_ROOM: &str = "It does not fit into this undo; repeat the undo afterwards";
const TOO_LARGE: &str = "The selection is too large; undo its earlier part with `until` afterwards";
const HIDDEN: &str = "It is hidden from the person who planned the undo; ask somebody who sees it";
const RUNNING: &str = "It was still running; repeat the undo once it has ended";
const IN_DOUBT: &str = "Its outcome is unknown; check the target, resolve it, and repeat the undo";
const UNKNOWN_EFFECT: &str = "It failed with an unknown effect; check the target";
const UNCLAIMED: &str = "It was allowed but never claimed; check whether its agent made the write";
const DELIVERED: &str = "It was handed to another system, so the gate does not know what changed";
const NO_DESTINATION: &str = "Its destination no longer writes records; restore the destination";
const ATTEMPTED: &str = "Another rollback of it is open or may have run; check that rollback";

/// What the ledger knows about the intents of a selection.
#[derive(Default)]
pub struct Draft {
    /// The restricted intents whose content the plan discloses.
    pub restricted: Vec<IntentId>,
    /// The records that the plan is to leave out.
    pub except: Vec<Exception>,
    pub(super) plan: Plan,
    pub(super) row: UndoRow,
    /// A rule with the restrictions of the intents.
    pub(super) rule: ApprovalRule,
    /// The intents that are not hidden from the starter.
    pub(super) intents: Vec<IntentId>,
    pub(super) history: History,
    /// The guarded calls, each with the position of its claim in the log.
    pub(super) calls: Vec<(LogIndex, Step)>,
    call_bytes: usize,
    /// The omitted intents that may have deleted or overwritten rows of their own.
    unrestored: BTreeSet<IntentId>,
    /// The size of the audit log when it was read.
    pub(super) leaves_seen: u64,
}

/// Why an intent is left out, if it is.
type Omission = Option<(Cause, &'static str)>;

impl Draft {
    /// Reads the selected intents, which come newest first.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        starter: &AgentRow,
        now: LogTime,
        selected: &[Head],
    ) -> Result<Self, GateError> {
        let (mut draft, viewer) = (Self::default(), Viewer::new(state, namespace, starter, now)?);
        draft.leaves_seen = query::tree_size(state)?;
        for head in selected.iter().filter(|head| head.undo.is_none()) {
            let proposal = query::content(state, namespace, head.id, head.revision)?.proposal;
            let (resource, policy) = (proposal.destination, proposal.policy);
            let serving = query::serving(state, namespace, &resource)?;
            let has_room = draft.plan.withdraws.len() < WITHDRAWN_MAX;
            // The undo stops a paused write, and restores what that has written.
            let is_paused =
                proposal.undoes.is_none() && query::paused_order(state, namespace, head)?.is_some();
            let is_open = is_paused || matches!(head.phase, Phase::Held | Phase::Allowed);
            let has_written = head.has_written() || (is_paused && has_room);
            let mut omission = match head.phase {
                _ if proposal.undoes.is_some() && is_open => None,
                // Undoing a rollback would bring the damage back.
                _ if proposal.undoes.is_some() => continue,
                Phase::Allowed | Phase::Expired if head.was_allowed && serving.is_none() => {
                    Some((Cause::InDoubt, UNCLAIMED))
                }
                _ if is_open || has_written => None,
                _ if query::is_under_way(state, namespace, head)? => {
                    Some((Cause::Running, RUNNING))
                }
                Phase::InDoubt => Some((Cause::InDoubt, IN_DOUBT)),
                Phase::Failed if head.effect != Some(Effect::None) => {
                    Some((Cause::InDoubt, UNKNOWN_EFFECT))
                }
                Phase::Delivered => Some((Cause::Irreversible, DELIVERED)),
                _ => continue,
            };
            match viewer.sight(head)? {
                Sight::Hidden(_) => {
                    draft.omit(head.id, "", Cause::Deferred, HIDDEN);
                    continue;
                }
                Sight::Admitted if has_written => draft.restricted.push(head.id),
                Sight::Admitted | Sight::Open => {}
            }
            if has_written {
                omission = draft.add_write(state, namespace, head, &resource)?;
            }
            if is_open && has_room {
                draft.plan.withdraws.push(head.id.to_string());
            } else if is_open {
                omission = Some((Cause::Deferred, NO_ROOM));
            }
            if let Some((cause, reason)) = omission {
                draft.omit(head.id, &resource, cause, reason);
            }
            draft.rule.restrict(head.approval.rule.restrictions.iter().map(Restriction::settled));
            draft.intents.push(head.id);
            draft.row.has_own_writes |= head.agent == starter.id;
            let destination = serving.map(|found| found.digest);
            let target = UndoTarget { resource, policy, destination };
            if !draft.row.targets.contains(&target) {
                draft.row.targets.push(target);
            }
        }
        let unrestored = std::mem::take(&mut draft.unrestored);
        draft.add_losses(state, namespace, unrestored)?;
        Ok(draft)
    }

    /// Notes writes that may have deleted or overwritten rows, and that the undo does not restore.
    /// Only their resources and their order count, so this discloses no content.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn add_losses(
        &mut self,
        state: &dyn Read,
        namespace: NamespaceId,
        writes: impl IntoIterator<Item = IntentId>,
    ) -> Result<(), GateError> {
        let turns = self.history.turns();
        for id in writes {
            let Some(head) = query::head(state, namespace, id)? else { continue };
            if matches!(head.phase, Phase::Held | Phase::Allowed)
                && query::paused_order(state, namespace, &head)?.is_none()
            {
                continue;
            }
            let serving = query::serving_intent(state, namespace, &head)?;
            let database = match serving.as_ref().map(|found| found.writer()) {
                Some(Connector::Postgres(target)) => target.database.as_str(),
                Some(Connector::Rest(_)) => continue,
                // Its destination has been removed or replaced since it read rows.
                _ if query::preview(state, namespace, id)?.is_some_and(|it| it.rows.is_some()) => {
                    ANY_DATABASE
                }
                _ => continue,
            };
            let turn = Turn::read(state, namespace, &head)?;
            if let Some(position) = turns.partition_point(|one| *one < turn).checked_sub(1) {
                self.plan.add_loss(database, position, id);
            }
        }
        Ok(())
    }

    pub(super) fn omit(&mut self, id: IntentId, resource: &str, cause: Cause, reason: &str) {
        self.unrestored.insert(id);
        let (intent, resource, reason) = (id.to_string(), resource.into(), reason.into());
        self.plan.omitted.push(Omitted { intent, resource, cause, reason, rows: None });
    }

    fn omit_rows(&mut self, id: IntentId, resource: &str, reason: String, rows: u64) {
        let (intent, resource, cause) = (id.to_string(), resource.into(), Cause::Irreversible);
        self.plan.omitted.push(Omitted { intent, resource, cause, reason, rows: Some(rows) });
    }

    /// Adds the records of a write, and lists what an undo cannot restore of it.
    fn add_records(
        &mut self,
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
        resource: &str,
    ) -> Result<(), GateError> {
        match self.history.add(state, namespace, head)? {
            Some(Unrestorable::Statement { rows: 0, .. }) | None => {}
            Some(Unrestorable::Statement { rows, reason }) => {
                let only_adds = effect_summary(state, namespace, head)?.is_some_and(|summary| {
                    summary.side_effects.iter().all(|effect| effect.deleted == 0)
                        && summary.statement.is_some_and(|statement| {
                            statement.operation == Operation::Insert
                                && statement.assigned.is_empty()
                        })
                });
                self.unrestored.extend((!only_adds).then_some(head.id));
                self.omit_rows(head.id, resource, reason, rows);
            }
            Some(why) => self.omit(head.id, resource, Cause::Irreversible, why.reason()),
        }
        let summary = self.history.summary(head.id).cloned().unwrap_or_default();
        if let Some(reason) = summary.irreversible {
            self.omit(head.id, resource, Cause::Irreversible, &reason);
        }
        for effect in summary.side_effects {
            if effect.overwritten() > 0 {
                let reason = side_effect_reason("the write", &effect);
                self.omit_rows(head.id, resource, reason, effect.overwritten());
            }
            if effect.inserted > 0 {
                *self.plan.added_rows.entry(effect.table).or_default() += effect.inserted;
            }
        }
        Ok(())
    }

    fn add_write(
        &mut self,
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
        resource: &str,
    ) -> Result<Omission, GateError> {
        if let Some((cause, reason)) = earlier::obstacle(state, namespace, head, &self.plan)? {
            self.omit(head.id, resource, cause, &reason);
            return Ok(None);
        }
        if self.history.bytes() + self.call_bytes > LOADED_BYTES_MAX {
            return Ok(Some((Cause::Deferred, TOO_LARGE)));
        }
        let Some(kept) = query::kept_states(state, namespace, head)? else {
            let serving = query::serving(state, namespace, resource)?;
            if !serving.is_some_and(|found| found.reads_rows())
                && query::preview(state, namespace, head.id)?.is_some()
            {
                return Ok(Some((Cause::Irreversible, NO_DESTINATION)));
            }
            self.add_records(state, namespace, head, resource)?;
            return Ok(None);
        };
        let rollback = head.undone_by.map(|id| query::head(state, namespace, id)).transpose()?;
        let is_restored = rollback.flatten().is_some_and(|one| one.phase == Phase::Succeeded);
        if is_restored || kept.before == kept.after {
            return Ok(None);
        }
        if !decide::may_restore_call(&state, namespace, head.id)? {
            return Ok(Some((Cause::InDoubt, ATTEMPTED)));
        }
        self.call_bytes += kept.before.len() + kept.after.len();
        let payload = query::payload(state, namespace, head.id, head.revision)?.unwrap_or_default();
        let work = Work::Call {
            arguments: shortened(&String::from_utf8_lossy(&payload), ARGUMENT_CHARS_MAX),
            function: kept.function,
            from: serde_json::from_str(&kept.after).unwrap_or_default(),
            to: serde_json::from_str(&kept.before).unwrap_or_default(),
        };
        let order = head.execution.map(|id| query::order(state, namespace, id)).transpose()?;
        let claimed_at = order.flatten().map_or(head.changed_index, |order| order.fence);
        let step = Step {
            resource: resource.into(),
            writes: vec![head.id.to_string()],
            work,
            warning: None,
            follows_alias: false,
            unshared: Vec::new(),
            rows: None,
            columns: Vec::new(),
        };
        self.calls.push((claimed_at, step));
        Ok(None)
    }
}

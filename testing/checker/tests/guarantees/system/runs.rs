//! The starts of the agents' jobs, and their repeats of writes whose answers were lost.

use gate::SubmitRequest;
use ledger::forms::execution::Starter;
use ledger::forms::runs::{RunAction, StartId};
use ledger::query;
use types::IntentId;

use super::agents::{body, repeats};
use super::views::phase;
use super::{NS, Submitted, System, accepted, answered};
use crate::scenario::*;

/// The key with which a job claims its payouts.
pub(super) const TARGET_KEY: &str = "key";

pub(super) fn run_name(run: u8) -> String {
    format!("run-{run}")
}

impl System {
    pub(super) async fn supersede(&mut self, agent: usize) -> Option<()> {
        let (agent, action) =
            (&self.principals.agents[agent], RunAction::Supersede(self.gate.new_start_id()));
        accepted(self.gate.change_run(agent, &run_name(JOB), action, None).await).map(drop)
    }

    pub(super) async fn submit_superseded(&mut self, request: Request) -> Option<()> {
        let mode = SubmitMode::Once(None);
        self.present_start(request, mode).filter(|start| *start != StartId::FIRST)?;
        let (repeats, run_start) = (repeats(mode), Some(StartId::FIRST));
        let body = SubmitRequest { joins: true, repeats, run_start, ..body(request) };
        let reply = accepted(self.gate.submit(&self.principals.agents[request.agent], body).await);
        self.emit(Event::SupersededStartTried { is_refused: reply.is_none() })
    }

    pub(super) async fn claim_superseded(&mut self, name: Name) -> Option<()> {
        let Submitted { id, request, .. } = *self.intents.get(&name)?;
        let mode = SubmitMode::Once(None);
        self.present_start(request, mode).filter(|start| *start != StartId::FIRST)?;
        let run = Some(run_name(JOB));
        let starter = Starter {
            run,
            repeats: repeats(mode),
            run_start: Some(StartId::FIRST),
            ..Starter::default()
        };
        let is_refused = !self.is_issued(request.agent, id, &starter).await;
        self.emit(Event::SupersededStartTried { is_refused })
    }

    pub(super) async fn repeat_lost(&mut self, name: Name, has_same_key: bool) -> Option<()> {
        let Submitted { id, request, .. } = *self.intents.get(&name)?;
        (request.resource == Resource::Payout && !request.is_rollback()).then_some(())?;
        (phase(&self.head(name)?) == Phase::InDoubt).then_some(())?;
        let starter = Starter {
            target_key: Some(if has_same_key { TARGET_KEY } else { "another key" }.into()),
            repeat_within_ms: Some(WINDOW * 1_000),
            ..Starter::default()
        };
        let is_granted = self.is_issued(request.agent, id, &starter).await;
        self.emit(Event::RepeatTried { name, has_same_key, is_granted })
    }

    async fn is_issued(&self, agent: usize, id: IntentId, starter: &Starter) -> bool {
        let (agent, mode) = (&self.principals.agents[agent], ledger::decide::USUAL_MODE.into());
        let order = answered(self.gate.issue_order(agent, id, mode, None, starter, None).await);
        accepted(Ok(order.answer)).is_some()
    }

    /// The start that a call names, if it belongs to a job.
    pub(super) fn present_start(&self, request: Request, mode: SubmitMode) -> Option<StartId> {
        let is_job = request.run == Some(JOB) && matches!(mode, SubmitMode::Once(_));
        is_job.then_some(())?;
        let agent = self.principals.agents[request.agent].agent.id;
        Some(self.query(|state| query::run(state, NS, agent, &run_name(JOB))).start)
    }
}

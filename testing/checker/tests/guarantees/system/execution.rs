//! The calls of whoever makes the write: the agent, a worker or the executor.

use gate::{ClaimRequest, Claimed, ReportRequest, RetryReading};
use ledger::forms::Reply;
use ledger::forms::execution::{AttemptEnd, Interruption, KeptStates, ReportAttempt, Resolve};
use ledger::forms::intents::Head;
use ledger::forms::previews::{DiffCounts, PreviewRow, RowsRead, TargetRow, TargetRows};
use ledger::query;
use types::{Effect, Feature, IntentId, Operation};

use super::views::phase;
use super::{NS, Submitted, System, accepted, answered, json};
use crate::scenario::*;

/// The guarded function that makes payouts.
const FUNCTION: &str = "pay_out";

impl System {
    pub(super) async fn preview(&mut self, name: Name) -> Option<()> {
        self.executor()?;
        let id = self.intents.get(&name)?.id;
        let is_due = |row: &PreviewRow| row.wanted.is_some() || row.retry.is_some();
        if answered(self.gate.preview(NS, id)).is_none_or(|row| !is_due(&row)) {
            accepted(self.gate.ask_for_rows(&self.principals.admin, id, None).await)?;
        }
        self.read_mandate(name).await
    }

    async fn read_mandate(&mut self, name: Name) -> Option<()> {
        let Submitted { id, request, .. } = self.intents[&name];
        let reading = answered(self.gate.next_reading(self.epoch, NS, id))?;
        let row = self.current_row(&request);
        let mut result = Err("the bank is down".into());
        if let Some(before) = row.map(json::fields) {
            let (set, mut counts) = (json::fields(request.fields), DiffCounts::default());
            let change = (Operation::Update, set.as_object()?);
            gate::count_changes(&mut counts, change, before.as_object(), None);
            let (id, before) = (request.account.to_string(), Some(before.to_string()));
            let rows = vec![TargetRow { id, before, ..TargetRow::default() }];
            let chunk = TargetRows { rows, ..TargetRows::default() };
            let (_, digest) = answered(self.gate.keep_rows(NS, reading, 0, &chunk).await);
            result = Ok(RowsRead { chunks: 1, digest, counts });
        }
        let may_pass = row.is_none() && Bank::has_passing_faults(request.account);
        let ended = answered(match result {
            Err(why) if may_pass => self.gate.postpone_reading(NS, reading, why).await,
            result => self.gate.end_reading(NS, reading, result).await,
        });
        matches!(ended, gate::Read::Kept).then_some(())?;
        let view = self.view(name)?;
        let is_retried = may_pass && answered(self.gate.has_feature(Feature::PreviewRetries));
        let may_block = answered(self.gate.has_feature(Feature::BlocksAfterPreview));
        self.emit(Event::Previewed { row, is_retried, may_block, view })
    }

    fn current_row(&self, request: &Request) -> Option<Fields> {
        let bank = self.target.bank.lock();
        (!bank.is_down).then(|| bank.mandates[request.account].replaced_by(request.fields))
    }

    fn previewed_row(&self, id: IntentId) -> Option<Fields> {
        let preview = answered(self.gate.preview(NS, id))?;
        let rows = answered(self.gate.preview_rows(NS, id, (preview.number, preview.rows?.chunks)));
        Some(json::parse_fields(&serde_json::from_str(rows[0].before.as_ref()?).ok()?))
    }

    pub(super) async fn retry(&mut self, name: Name, other: Option<&Step>) -> Option<()> {
        self.executor()?;
        let reading = answered(self.gate.read_for_retry(NS, self.intents.get(&name)?.id).await);
        if let Some(other) = other {
            self.events = Box::pin(self.perform(other)).await;
        }
        if let RetryReading::Ready(reading) | RetryReading::Over(reading) = reading {
            answered(self.gate.report_retry(NS, reading).await);
        }
        let view = View { has_read: true, ..self.view(name)? };
        self.emit(Event::Retried { was_interrupted: other.is_some(), view })
    }

    pub(super) async fn claim(&mut self, name: Name) -> Option<()> {
        let Submitted { id, request, .. } = *self.intents.get(&name)?;
        if request.resource == Resource::Payout {
            let (agent, mode) =
                (&self.principals.agents[request.agent], ledger::decide::USUAL_MODE.into());
            let call = self.intents[&name].mode;
            let run_start = self.present_start(request, call);
            let starter = ledger::forms::execution::Starter {
                run: run_start.map(|_| super::runs::run_name(JOB)),
                run_start,
                target_key: run_start.map(|_| super::runs::TARGET_KEY.into()),
                repeats: super::agents::repeats(call),
                ..Default::default()
            };
            let order =
                answered(self.gate.issue_order(agent, id, mode, None, &starter, None).await);
            // An agent never gets a rollback, so the model expects its phase to stay as it is.
            (!request.is_rollback()).then_some(())?;
            let is_issued = matches!(order.answer.reply, Reply::Order(_));
            self.claimed(name, is_issued)?;
            if is_issued && run_start.is_some() {
                self.emit(Event::StartedWithKey(name));
            }
            return match call {
                SubmitMode::Once(key) if is_issued => self.emit(Event::StartedOnce(name, key)),
                _ => Some(()),
            };
        }
        let mut claimed = answered(self.gate.claim(self.executor()?, NS, id).await);
        if matches!(claimed, Claimed::RowsFirst) {
            if self.current_row(&request).is_none() {
                return self.emit(Event::Stalled(name));
            }
            self.read_mandate(name).await;
            claimed = answered(self.gate.claim(self.epoch, NS, id).await);
        }
        self.claimed(name, matches!(claimed, Claimed::Run(..)))
    }

    pub(super) async fn pull(&mut self, name: Name) -> Option<()> {
        let is_rollback = self.intents.get(&name)?.request.is_rollback();
        let offered = self.phases().filter(|(name, phase)| {
            let request = self.intents[name].request;
            *phase == Phase::Allowed
                && request.resource == Resource::Payout
                && request.is_rollback() == is_rollback
                && self.head(*name).is_some_and(|head| !head.is_undo())
        });
        let offered = Vec::from_iter(offered.map(|(name, _)| name));
        // During an outage, nothing would show which of several intents the worker has tried.
        let is_clear = offered.len() == 1 || (is_rollback && !self.target.bank.lock().is_down);
        (offered.contains(&name) && is_clear).then_some(())?;
        // Workers with the same filter share a queue, which retries by the wall clock.
        let unique = format!("other.{}", self.log.state.read().applied.index.0);
        let destinations = vec![Resource::Payout.to_string(), unique];
        let restores = Vec::from_iter(is_rollback.then(|| FUNCTION.to_owned()));
        let request = ClaimRequest { destinations, restores, lease_ms: LEASE * 1_000 };
        let order = self.gate.claim_order(&self.principals.worker, request, None, async {}).await;
        let is_granted = answered(order).is_some_and(|order| order.token.is_some());
        if offered.len() == 1 {
            return self.claimed(name, is_granted);
        }
        let tried =
            self.phases().filter(|(name, now)| offered.contains(name) && *now != Phase::Allowed);
        let mut tried = Vec::from_iter(tried.map(|(name, now)| (now == Phase::Claimed, name)));
        // The worker stops at the first one that it gets.
        tried.sort_unstable();
        tried.into_iter().try_for_each(|(is_granted, name)| self.claimed(name, is_granted))
    }

    pub(super) fn claimed(&mut self, name: Name, is_granted: bool) -> Option<()> {
        let (head, view) = (self.head(name)?, self.view(name)?);
        let order = is_granted.then(|| json::parse_fields(&self.stored_record(&head)["set"]));
        self.emit(Event::Claimed { order, view })
    }

    pub(super) async fn report(&mut self, name: Name, attempt: Attempt) -> Option<()> {
        let head = self.head(name).filter(|head| phase(head).is_running())?;
        let execution = head.execution?;
        let Submitted { request, orphaned, .. } = self.intents[&name];
        (orphaned != Some(execution)).then_some(())?;
        let attempt = self.possible_attempt(&head, &request, attempt)?;
        let end = match attempt {
            Attempt::Succeeded => AttemptEnd::Succeeded,
            Attempt::FailedWithoutEffect => AttemptEnd::Failed(Effect::None),
            Attempt::FailedHalfway => AttemptEnd::Failed(Effect::Partial),
            Attempt::Unknown => AttemptEnd::InDoubt,
            Attempt::NotStarted => AttemptEnd::NotStarted,
            Attempt::Paused => AttemptEnd::Interrupted,
            Attempt::Drifted => AttemptEnd::Drifted,
        };
        if request.resource == Resource::Payout {
            let (succeeded, effect, doubt) = match end {
                AttemptEnd::Succeeded => (true, None, None),
                AttemptEnd::Failed(effect) => (false, Some(effect), None),
                AttemptEnd::InDoubt => (false, None, Some("timed out".into())),
                _ => return None,
            };
            let has_states = succeeded && !request.is_rollback();
            let states =
                KeptStates { function: FUNCTION.into(), before: "0".into(), after: "1".into() };
            let report = ReportRequest {
                states: has_states.then(|| Box::new(states)),
                execution,
                succeeded,
                effect,
                doubt,
                result: None,
                executed_at: None,
            };
            answered(self.gate.report_by_key(&self.principals.admin, report, None).await);
            if has_states {
                self.emit(Event::StatesKept(name));
            }
        } else {
            // The executor describes every attempt whose outcome it does not know.
            let account = match attempt {
                Attempt::Unknown => Some("{}".into()),
                Attempt::Paused => Some(r#"{"answer":{"records":1,"written":[[1,1]]}}"#.into()),
                _ => None,
            };
            answered(
                self.gate
                    .report_attempt(
                        NS,
                        ReportAttempt { execution, ended: end, result: account, why: None },
                        None,
                    )
                    .await,
            );
        }
        if writes(attempt) {
            self.at_bank(|bank| bank.write(&request));
        }
        // A drift begins a new round, which the model learns from the report.
        self.view(name);
        self.emit(Event::Reported(name, attempt))
    }

    /// What the executor would report instead; `None` if it would report nothing.
    fn possible_attempt(&self, head: &Head, request: &Request, tried: Attempt) -> Option<Attempt> {
        if request.resource != Resource::Mandate {
            return Some(tried).filter(|tried| *tried != Attempt::Paused);
        }
        let execution = head.execution?;
        let order = self.query(|state| query::order(state, NS, execution))?;
        if order.interruption == Some(Interruption::Ended) {
            return None;
        }
        if order.attempt > 1 {
            // An earlier attempt has had an effect.
            return Some(match tried {
                Attempt::FailedWithoutEffect => Attempt::FailedHalfway,
                tried => tried,
            });
        }
        let has_drifted = request.agent != STARTER_AS_AGENT
            && writes(tried)
            && self.previewed_row(head.id) != Some(self.current_row(request)?);
        Some(if has_drifted { Attempt::Drifted } else { tried })
    }

    pub(super) async fn resolve(&mut self, name: Name, succeeded: bool) -> Option<()> {
        let Submitted { id: intent, request, .. } = *self.intents.get(&name)?;
        let effect = (!succeeded).then_some(Effect::None);
        let resolve = Resolve { intent, succeeded, effect, reason: "asked the bank".into() };
        accepted(self.gate.resolve(&self.principals.admin, resolve, None).await)?;
        if !succeeded {
            return self.emit(Event::Reported(name, Attempt::FailedWithoutEffect));
        }
        self.at_bank(|bank| bank.write(&request));
        self.emit(Event::Reported(name, Attempt::Succeeded))
    }

    pub(super) async fn replace_executor(&mut self) -> Option<()> {
        self.executor()?;
        self.epoch = answered(self.gate.take_over().await);
        self.emit(Event::ExecutorReplaced)
    }
}

fn writes(attempt: Attempt) -> bool {
    matches!(attempt, Attempt::Succeeded | Attempt::FailedHalfway | Attempt::Paused)
}

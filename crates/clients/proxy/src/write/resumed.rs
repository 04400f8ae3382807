//! A write of a resumed run, which may stand for an earlier one.

use std::time::Duration;

use calls::{Effect, Intent, Phase};
use payloads::http::{DIVERGED, has_diverged, is_unmapped};
use serde::Deserialize as _;
use serde_json::Value;
use tokio::time::Instant;
use types::Digest;

use super::in_job::closed;
use super::lost::Repeat;
use super::{Call, DECLARE_REPEATS, Next};
use crate::answer::{Refusal, StoredAnswer, replayed, whole, with_intent};
use crate::limits::SUBMITS_MAX;
use crate::resume::{LEFT_OUT, Step, cannot_resume, identity};

const WHY_DIVERGED: &str = "the resumed script takes another path than before, so this may be one \
                            of its earlier writes, perhaps with other values";

/// What an earlier intent gives the write that stands for it.
enum Earlier {
    Next(Next),
    /// It has ended without effect, and has no answer.
    Nothing,
    /// The run cannot go on, for this reason.
    Stops(String),
}

impl Call {
    pub(super) async fn resume(&mut self, held_until: Instant) -> Result<Next, Refusal> {
        let Some(start) = self.caller.resumed()? else { return self.ask(held_until).await };
        let (attempt, write, identity) = (&start.attempt, &self.write, self.identity());
        let key = write.key_digest.as_deref();
        let step = attempt.lock().next(identity, key, write.repeat_window, Instant::now());
        if let Step::Earlier(id) | Step::Failure(id) = &step {
            self.note_intent(Some(id));
        }
        if matches!(step, Step::New | Step::Diverged) && !attempt.lock().admit_new_write() {
            self.caller.close_job(LEFT_OUT);
            return Err(closed(LEFT_OUT));
        }
        let id = match step {
            Step::Earlier(id) => id,
            Step::New => return self.ask(held_until).await,
            Step::Diverged => {
                if !is_unmapped(Some(&self.write.metadata)) {
                    self.write.leave_to_people(WHY_DIVERGED);
                    self.write.metadata["http"][DIVERGED] = true.into();
                }
                return self.ask(held_until).await;
            }
            Step::Failure(id) => {
                let Ok(answer) = self.failed_answer(&id).await else {
                    let why = format!("its failed write {id} cannot be read; resume it again");
                    attempt.lock().stop(&why);
                    return Err(cannot_resume(&why));
                };
                return answer.ok_or_else(|| {
                    let why = "had failed, and the script went on, so it is not sent again";
                    Refusal::new("not_sent", format!("{id} {why}.")).about(&id)
                });
            }
            Step::Repeat(id) if self.had_no_effect(&id).await? => {
                attempt.lock().forget(identity, &id);
                return self.ask(held_until).await;
            }
            Step::Repeat(id) => {
                let message = format!(
                    "Refused as a repeat of {id}. This request did nothing. {DECLARE_REPEATS}"
                );
                return Err(Refusal::new("duplicate", message).about(&id));
            }
            Step::Stopped(why) => return Err(cannot_resume(&why)),
        };
        match self.stand_for(&id, held_until).await {
            Ok(Earlier::Next(next)) => Ok(next),
            Ok(Earlier::Nothing) => self.ask(held_until).await,
            Ok(Earlier::Stops(why)) => {
                attempt.lock().stop(&why);
                Err(cannot_resume(&why).about(&id))
            }
            Err(refusal) => {
                if refusal.code != "failed" {
                    attempt.lock().give_back(identity, &id);
                }
                Err(refusal)
            }
        }
    }

    pub(super) fn identity(&self) -> Digest {
        let write = &self.write;
        let payload: Value = serde_json::from_str(write.payload.get()).unwrap_or_default();
        identity(&write.resource, &write.action, &write.metadata, &payload)
    }

    /// Completes the advice to start a script that skips its earlier writes.
    pub(super) fn how_to_start_afresh(&self) -> &'static str {
        match self.ticket {
            Some(_) => "as a job with a new name",
            None => "with `--run` in place of `--resume`",
        }
    }

    /// Withdraws a hold that this write has joined, if only the other path of a resumed script has
    /// caused it, and this is no resume of that run. Returns whether the write must submit again.
    pub(super) async fn withdraw_diverged(&self, joined: &Intent) -> Result<bool, Refusal> {
        let is_needless = has_diverged(&joined.origin) && joined.lacks_only_a_policy;
        let is_resume = self.caller.attempt.is_some() && self.caller.run == joined.run;
        if is_resume || !is_needless || has_diverged(&self.write.metadata) {
            return Ok(false);
        }
        let why = "Only a resumed start had it held, and its script has started without resuming";
        self.caller.agent.gate.cancel(&joined.id, why).await?;
        // The gate may have started it meanwhile.
        Ok(self.read(&joined.id).await?.is_some_and(|intent| intent.phase == Phase::Cancelled))
    }

    async fn stand_for(&mut self, id: &str, held_until: Instant) -> Result<Earlier, Refusal> {
        for _ in 0..SUBMITS_MAX {
            let Some(mut intent) = self.read(id).await? else {
                return Ok(Earlier::Stops(format!("its write {id} was erased")));
            };
            let why = match intent.phase {
                Phase::Held | Phase::Allowed | Phase::Claimed => {
                    intent.joined_in = Some(intent.phase);
                    match self.follow(intent, held_until).await {
                        Ok(Some(next)) => return Ok(Earlier::Next(next)),
                        Ok(None) => continue,
                        Err(refusal) if refusal.code == "in_doubt" => continue,
                        Err(refusal) if refusal.code == "running" => "has not ended yet",
                        Err(refusal) => return Err(refusal),
                    }
                }
                Phase::Succeeded | Phase::Failed => return self.stored_answer(&intent).await,
                Phase::InDoubt => match self.repeat_lost(&intent, true).await {
                    Repeat::Now(next) => return Ok(Earlier::Next(next)),
                    Repeat::Changed => continue,
                    Repeat::Later(why) => {
                        return Ok(Earlier::Stops(format!(
                            "its write {id} {why}; try again later"
                        )));
                    }
                    Repeat::Never => "is in doubt, and a reviewer must resolve it",
                },
                Phase::Undone => "was undone",
                _ => return Ok(Earlier::Nothing),
            };
            return Ok(Earlier::Stops(format!("its write {id} {why}")));
        }
        Ok(Earlier::Stops(format!("its write {id} has not ended yet")))
    }

    /// The service's answer to a write that has failed, if one is stored.
    async fn failed_answer(&self, id: &str) -> Result<Option<Next>, Refusal> {
        let intent = self.read(id).await?.ok_or_else(|| cannot_resume("a write was erased"))?;
        Ok(match self.stored_answer(&intent).await? {
            Earlier::Next(next) => Some(next),
            Earlier::Nothing | Earlier::Stops(_) => None,
        })
    }

    async fn stored_answer(&self, intent: &Intent) -> Result<Earlier, Refusal> {
        let (gate, service) = (&self.caller.agent.gate, &self.upstream.service);
        let expected = if intent.phase == Phase::Failed { Effect::Nothing } else { Effect::Done };
        let stored = StoredAnswer::deserialize(&gate.result(intent).await?["answer"]).ok();
        // An answer that left the write in doubt says nothing about what a reviewer found later.
        let answer = stored.and_then(StoredAnswer::into_parts);
        let response = match answer {
            Some((head, body)) if self.write.effect(service, head.status, &body) == expected => {
                with_intent(head.apply_to(whole(body)), &intent.id)
            }
            _ if intent.changed_nothing => return Ok(Earlier::Nothing),
            _ if gate.is_run_by_gate(intent).await? => self.run_by_gate(intent).await?,
            _ => {
                let how = self.how_to_start_afresh();
                let why = format!(
                    "the answer to its write {} was not stored. Make the script skip the writes up \
                     to this one, and start it {how}",
                    intent.id
                );
                return Ok(Earlier::Stops(why));
            }
        };
        Ok(Earlier::Next(Next::Answer(Box::new(replayed(response)))))
    }

    async fn had_no_effect(&self, id: &str) -> Result<bool, Refusal> {
        Ok(self.read(id).await?.is_some_and(|intent| match intent.phase {
            Phase::Failed => intent.changed_nothing,
            Phase::Blocked | Phase::Rejected | Phase::Cancelled | Phase::Expired => true,
            _ => false,
        }))
    }

    async fn read(&self, id: &str) -> Result<Option<Intent>, Refusal> {
        let _turn = self.caller.agent.turns.acquire().await;
        Ok(self.caller.agent.gate.read(id, Duration::ZERO).await?)
    }
}

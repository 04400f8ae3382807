//! A write of a job. Its script gets the answer that an approval at once would have given it, or
//! else its start is closed.

use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

use super::Call;
use crate::answer::{Refusal, Response};
use crate::limits::JOB_HOLD_WAIT;
use crate::resume::{Job, Start, Ticket};

/// The refusals that say what has become of a write. Any other one only interrupts the script.
const OUTCOMES: [&str; 6] = ["rejected", "blocked", "failed", "not_sent", "duplicate", "undone"];
const GAVE_UP: &str = "a client has stopped waiting for the answer to a write";

type Answer = Result<Response, Refusal>;

impl Call {
    pub(super) async fn run_in_job(mut self, start: &Start, job: &Job) {
        let (identity, key) = (self.identity(), self.write.key_digest.clone());
        let has_certain_retries = key.is_some() || self.write.repeat_window > Duration::ZERO;
        let ticket = job.arrive(identity, key, has_certain_retries);
        let admitted = tokio::select! {
            admitted = ticket.admit() => admitted,
            () = self.reply.closed() => {
                job.close(GAVE_UP);
                return ticket.remove();
            }
        };
        if let Err(why) = admitted {
            let _ = self.reply.send(Err(closed(&why)));
            return;
        }
        // The call may be busy with the gate or the service when its client gives up.
        let (reply, answer) = oneshot::channel();
        let client = std::mem::replace(&mut self.reply, reply);
        self.ticket = Some(ticket.clone());
        let served = self.serve(Instant::now() + JOB_HOLD_WAIT);
        tokio::join!(served, deliver(job, &ticket, answer, client));
        if let Some(id) = ticket.intent() {
            start.attempt.lock().give_back(identity, &id);
        }
        ticket.mark_ended();
    }

    /// Notes the intent whose outcome a repeat of this request must get.
    pub(super) fn note_intent(&self, id: Option<&str>) {
        if let Some(ticket) = &self.ticket {
            ticket.stands_for(id);
        }
    }
}

pub(super) fn closed(why: &str) -> Refusal {
    Refusal::new("closed", format!("Nothing was sent: this start of the job is closed, as {why}."))
}

/// The job learns of an answer before the script can act on it.
async fn deliver(
    job: &Job,
    ticket: &Ticket,
    answer: oneshot::Receiver<Answer>,
    mut client: oneshot::Sender<Answer>,
) {
    let answer = tokio::select! {
        biased;
        () = client.closed() => None,
        answer = answer => answer.ok(),
    };
    match answer {
        None => ticket.mark_unanswered(GAVE_UP.into()),
        Some(Err(refusal)) if !OUTCOMES.contains(&refusal.code) => {
            ticket.mark_unanswered(match refusal.code {
                // Nothing else ends the wait of a job for a decision.
                "held" => "the gate or the proxy became unavailable during a hold".into(),
                code => format!("a write was answered with `{code}`"),
            });
            let _ = client.send(Err(refusal));
        }
        Some(answer) => {
            ticket.remove();
            if client.send(answer).is_err() {
                job.close(GAVE_UP);
            }
        }
    }
}

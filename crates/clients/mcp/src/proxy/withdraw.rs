//! Withdraws calls that have not started: on request, or because their client cancelled them.
//!
//! Invariant: no proxy of this host starts a withdrawn call, even if the gate has not heard of it.

use std::sync::Arc;
use std::time::Duration;

use calls::json::Object;
use calls::{Intent, Phase};
use client::{Backoff, Error};
use tokio::time::{Instant, sleep};

use super::caller::ClientId;
use super::notes::{Kind, Note};
use super::results;
use super::state::{Stage, State};
use crate::limits::ORDER_LIFE;

pub(super) const REASON: &str = "withdrawn by the MCP client";

/// Withdraws a call for the result tool, and returns what the model is told.
pub(super) async fn asked(state: &State, intent: &Intent) -> Object {
    let now = async {
        state.gate.cancel(&intent.id, REASON).await?;
        state.gate.follow(intent, Duration::ZERO).await
    };
    let id = &intent.id;
    match now.await {
        Ok(now) if now.phase == Phase::Cancelled => results::noting(
            Object::default(),
            &format!("The call {id} is withdrawn and will not run."),
        ),
        Ok(now) => results::failure(&format!("It is too late to withdraw. {}", now.described())),
        Err(error) => results::failure(&format!(
            "Quorum Gate has not confirmed the withdrawal: {error}. The call {id} may still run. \
             Ask again, or tell the user."
        )),
    }
}

/// Withdraws a call whose request was cancelled after it was submitted, before the client's next
/// call can join it.
pub(super) fn in_turn(state: Arc<State>, client: ClientId, id: String) -> impl Future<Output = ()> {
    note(&state, &id);
    let (mut turn, permit) = (state.turns.take(client), state.admit());
    async move {
        turn.wait().await;
        cancelled(&state, &id).await;
        drop((turn, permit));
    }
}

/// Withdraws a call whose request was cancelled. Nobody is left to tell of a failure, so it tries
/// until the gate answers.
pub(super) async fn cancelled(state: &State, id: &str) {
    note(state, id);
    let (mut backoff, ends) = (Backoff::default(), Instant::now() + ORDER_LIFE);
    while let Err(error) = state.gate.cancel(id, REASON).await {
        let is_final = matches!(&error, Error::Refused(refusal) if refusal.status < 429);
        if is_final || Instant::now() >= ends || *state.stage.borrow() != Stage::Serving {
            return tracing::warn!(intent = id, %error, "an unwanted call stays open");
        }
        sleep(backoff.pause()).await;
    }
    state.notes.remove_all(Kind::Withdrawn, id);
}

/// Tells the gate of a withdrawal that it has not confirmed, and returns whether there is one.
pub(super) async fn finish(state: &State, id: &str) -> bool {
    let is_withdrawn = state.notes.has(Kind::Withdrawn, id);
    if is_withdrawn && state.gate.cancel(id, REASON).await.is_ok() {
        state.notes.remove_all(Kind::Withdrawn, id);
    }
    is_withdrawn
}

fn note(state: &State, id: &str) {
    state.notes.add(&Note::new(Kind::Withdrawn, vec![id.to_owned()]));
}

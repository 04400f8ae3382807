//! Carries out calls that were allowed after their client got its answer.
//!
//! The proxy that held a call claims it at once, in its client's session. Any other with the same
//! name and agent does after a few seconds, so a restart loses nothing; the gate grants one claim.
//! Invariant: nothing is claimed before the server has answered in the context of the call.

use std::sync::Arc;
use std::time::Duration;

use client::{Backoff, Error};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::caller::Caller;
use super::state::{Definition, Due, Stage, State};
use super::{run, tools};
use crate::gate::{Change, Claim, Intent, Phase};
use crate::limits::{APPROVED_CALLS_MAX, TAKEOVER_WAIT};
use crate::upstream::{Peer, Upstream};
use crate::wire::json::Object;

/// The longest pause before an intent that could not start is tried again.
const RETRY_MAX: Duration = Duration::from_secs(30);

/// Runs until shutdown, and until the calls that it began have ended.
pub(super) async fn watch(state: Arc<State>) {
    let mut running = JoinSet::new();
    tokio::select! {
        () = follow(&state) => {}
        () = start_due(&state, &mut running) => {}
        () = state.reached(Stage::Draining) => {}
    }
    running.join_all().await;
}

async fn follow(state: &State) {
    let (mut cursor, mut backoff) = (None, Backoff::default());
    loop {
        match advance(state, cursor).await {
            Ok(next) => (cursor, backoff) = (Some(next), Backoff::default()),
            Err(error) => {
                if backoff.rounds() == 0 {
                    tracing::warn!(%error, "approved calls wait until the gate answers");
                }
                // After a restore, the gate may not know the cursor.
                cursor = cursor.filter(|_| !matches!(error, Error::Refused(_)));
                sleep(backoff.pause()).await;
            }
        }
    }
}

/// Notes the changes after a cursor, or without one all that is allowed; returns the next cursor.
async fn advance(state: &State, cursor: Option<u64>) -> Result<u64, Error> {
    let (changes, next) = state.gate.changes(cursor).await?;
    let mut page = cursor.is_none().then_some(None);
    while let Some(before) = page {
        let (ids, next) = state.gate.allowed(before).await?;
        for id in ids {
            note(state, &Change { id, phase: Some(Phase::Allowed) });
        }
        page = next.map(Some);
    }
    changes.iter().for_each(|change| note(state, change));
    Ok(next)
}

fn note(state: &State, Change { id, phase }: &Change) {
    match phase {
        Some(Phase::Allowed) => {
            let is_own = state.origins.lock().contains_key(id);
            state.schedule(id, if is_own { Duration::ZERO } else { TAKEOVER_WAIT });
        }
        Some(Phase::Held) => drop(state.allowed.lock().remove(id)),
        _ => {
            state.allowed.lock().remove(id);
            state.origins.lock().remove(id);
        }
    }
}

async fn start_due(state: &Arc<State>, running: &mut JoinSet<()>) {
    loop {
        // Ids grow with time: of calls that are due, the oldest starts first.
        let next = {
            let (allowed, now) = (state.allowed.lock(), Instant::now());
            let due = allowed.iter().filter_map(|(id, due)| Some((due.at?.max(now), id)));
            due.min().map(|(at, id)| (at, id.clone()))
        };
        let next = next.filter(|_| running.len() < APPROVED_CALLS_MAX);
        tokio::select! {
            () = sleep_until(next.as_ref().map_or_else(Instant::now, |(at, _)| *at)),
                if next.is_some() => {}
            () = state.wake.notified() => continue,
            Some(_) = running.join_next() => continue,
        }
        let Some((_, id)) = next else { continue };
        if let Some(due) = state.allowed.lock().get_mut(&id) {
            due.at = None;
            running.spawn(attend(state.clone(), id));
        }
    }
}

async fn attend(state: Arc<State>, id: String) {
    let attempted = attempt(&state, &id).await;
    let mut allowed = state.allowed.lock();
    let Err(why) = attempted else {
        allowed.remove(&id);
        state.origins.lock().remove(&id);
        return;
    };
    if let Some(due) = allowed.get_mut(&id) {
        if due.attempts == 0 {
            tracing::warn!(intent = id, why, "an allowed call cannot start yet");
        }
        let pause = Duration::from_secs(1 << due.attempts.min(8)).min(RETRY_MAX);
        *due = Due { at: Some(Instant::now() + pause), attempts: due.attempts.saturating_add(1) };
    }
}

/// Carries an intent out if it is for this proxy; fails if it has to be tried again.
async fn attempt(state: &State, id: &str) -> Result<(), String> {
    let _permit = state.admit()?;
    let intent = state.gate.read(id, Duration::ZERO).await.map_err(|error| error.to_string())?;
    let Some(intent) = intent.filter(|intent| intent.phase == Phase::Allowed) else {
        return Ok(());
    };
    let origin = state.origins.lock().get(id).cloned();
    // Policy allowed it at once, so its caller either runs it or was told that nothing was done.
    if origin.is_none() && !intent.is_reviewed {
        return Ok(());
    }
    if let Some(why) = intent.held_back {
        return Err(why);
    }
    let client = state.client.lock().clone();
    let mut trouble = "no client has connected yet".to_owned();
    for peer in origin.into_iter().chain(client) {
        match tools::look_up(state, &peer, &intent.tool).await {
            Ok(definition) => return claim(state, &intent, peer, &definition).await,
            Err(why) => trouble = why,
        }
    }
    // The one process belongs to its client, and takes no second handshake.
    if matches!(state.upstream, Upstream::Child(_)) {
        return Err(trouble);
    }
    let peer = Peer::open(&state.upstream).await;
    let done = async {
        let definition = tools::look_up(state, &peer, &intent.tool).await?;
        claim(state, &intent, peer.clone(), &definition).await
    };
    let done = done.await;
    peer.close(&state.upstream).await;
    done
}

async fn claim(
    state: &State,
    intent: &Intent,
    peer: Peer,
    definition: &Definition,
) -> Result<(), String> {
    if *state.stage.borrow() != Stage::Serving {
        return Ok(());
    }
    let claim = state.gate.claim(&intent.id, Some(state.settings.lease)).await;
    let order = match claim.map_err(|error| error.to_string())? {
        Claim::Granted(order) => *order,
        Claim::Gone => return Ok(()),
        Claim::Deferred(why) => return Err(why),
    };
    let params = match definition.needs_task && !peer.is_stateless() {
        true => Object::default().with("task", &Object::default()),
        false => Object::default(),
    };
    run::carry_out(state, order, &intent.tool, Caller::absent(peer, params)).await;
    Ok(())
}

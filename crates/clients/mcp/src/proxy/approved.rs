//! Carries out calls that were allowed after their client got its answer.
//!
//! The proxy that held a call claims it at once, in its client's session. Any other with the same
//! identity and agent does after a few seconds, so a restart loses nothing; the gate grants one
//! claim. Either waits until the client's earlier calls have ended.
//! Invariant: nothing is claimed before the server has answered in the context of the call,
//! and that context is always one of the intent's own user, and has the intent's roots.

use std::sync::Arc;
use std::time::Duration;

use calls::json::Object;
use calls::{Change, Claim, Cursor, Intent, Phase};
use client::{Backoff, Error};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::caller::Caller;
use super::identity::{Relation, Source};
use super::notes::Kind;
use super::state::{Definition, Due, Stage, State};
use super::{roots, run, tools, withdraw};
use crate::limits::{APPROVED_CALLS_MAX, READS_MAX, TAKEOVER_WAIT};
use crate::upstream::{Peer, Upstream};
use crate::users::{User, UserId};

/// The longest pause before an intent that could not start is tried again.
const RETRY_MAX: Duration = Duration::from_secs(30);

/// What came of trying an allowed intent.
enum Attempt {
    Ran,
    /// It is not, or no longer, for this proxy to run.
    Gone,
    /// This earlier call has to end first.
    After(String),
    /// It can run only with a token of this user, and the proxy has none.
    AwaitsUser(UserId),
}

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

/// Reads the open calls unless that is done, and returns the cursor of the changes since then.
pub(super) async fn loaded(state: &State) -> Result<Cursor, Error> {
    let first = async || load(state).await.inspect(|_| state.backlog.lock().inherit());
    state.loaded.get_or_try_init(first).await.copied()
}

async fn follow(state: &State) {
    let (mut cursor, mut is_lost, mut backoff) = (None, false, Backoff::default());
    loop {
        let next = match cursor {
            _ if is_lost => load(state).await,
            Some(cursor) => advance(state, cursor).await,
            None => loaded(state).await,
        };
        match next {
            Ok(next) => (cursor, is_lost, backoff) = (Some(next), false, Backoff::default()),
            Err(error) => {
                if backoff.rounds() == 0 {
                    tracing::warn!(%error, "approved calls wait until the gate answers");
                }
                // After a restore, the gate may not know the cursor.
                is_lost |= cursor.is_some() && matches!(error, Error::Refused(_));
                sleep(backoff.pause()).await;
            }
        }
    }
}

async fn load(state: &State) -> Result<Cursor, Error> {
    let (_, cursor) = state.gate.changes(None).await?;
    let open = state.gate.open().await?;
    let read = |id: String| async move {
        withdraw::finish(state, &id).await;
        state.refreshed(&id).await.map(drop)
    };
    let ids: Vec<String> = open.iter().map(|(id, _)| id.clone()).collect();
    stream::iter(ids).map(read).buffer_unordered(READS_MAX).try_collect::<()>().await?;
    // Only now, so that no call starts before the earlier ones are known.
    for (id, _) in open.into_iter().filter(|(_, phase)| *phase == Phase::Allowed) {
        note(state, &Change { id, phase: Some(Phase::Allowed) });
    }
    Ok(cursor)
}

/// Notes the changes after a cursor, and returns the next cursor.
async fn advance(state: &State, cursor: Cursor) -> Result<Cursor, Error> {
    let (changes, next) = state.gate.changes(Some(cursor)).await?;
    for change in &changes {
        // These phases last long enough for a client to repeat the call through this proxy.
        let is_lasting = matches!(change.phase, Some(Phase::Held | Phase::InDoubt));
        if is_lasting && !state.backlog.lock().contains(&change.id) {
            state.refreshed(&change.id).await?;
        }
        note(state, change);
    }
    Ok(next)
}

fn note(state: &State, Change { id, phase }: &Change) {
    let was_not_run = matches!(phase, Some(Phase::Rejected | Phase::Cancelled | Phase::Expired));
    if was_not_run && state.backlog.lock().contains(id) {
        state.notes.remove_all(Kind::Undelivered, id);
    }
    state.backlog.lock().set_phase(id, *phase);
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
    if !phase.is_some_and(Phase::is_pending) {
        state.release(id, false);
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
    let (after, user, trouble) = match attempt(&state, &id).await {
        Ok(Attempt::After(earlier)) => (Some(earlier), None, None),
        Ok(Attempt::AwaitsUser(user)) => {
            (None, Some(user), Some("it waits for its user's next request".to_owned()))
        }
        Ok(ended) => {
            state.allowed.lock().remove(&id);
            state.origins.lock().remove(&id);
            return state.release(&id, matches!(ended, Attempt::Ran));
        }
        Err(why) => (None, None, Some(why)),
    };
    if let Some(due) = state.allowed.lock().get_mut(&id) {
        if let (0, Some(why)) = (due.attempts, trouble) {
            tracing::warn!(intent = id, why, "an allowed call cannot start yet");
        }
        let pause = backoff::exponential(Duration::from_secs(1), due.attempts).min(RETRY_MAX);
        let is_woken = after.is_some() || user.is_some();
        let at = Some(Instant::now() + if is_woken { RETRY_MAX } else { pause });
        *due = Due {
            at,
            attempts: due.attempts.saturating_add(1),
            after: after.clone(),
            user: user.clone(),
        };
    }
    // The user may have returned during the attempt.
    if let Some(user) = user {
        state.release_user(&user);
    }
    // The earlier call may have ended or moved during the attempt.
    let now = state.backlog.lock().predecessor(&id);
    if let Some(earlier) = after.filter(|earlier| now.as_ref() != Some(earlier)) {
        state.release(&earlier, false);
    }
}

/// Carries an intent out if it is for this proxy; fails if it has to be tried again.
async fn attempt(state: &Arc<State>, id: &str) -> Result<Attempt, String> {
    let _permit = state.admit()?;
    loaded(state).await.map_err(|error| error.to_string())?;
    let intent = state.refreshed(id).await.map_err(|error| error.to_string())?;
    let Some(intent) = intent.filter(|intent| intent.phase == Phase::Allowed) else {
        return Ok(Attempt::Gone);
    };
    let origin = state.origins.lock().get(id).cloned();
    let is_own = match state.relation(&intent) {
        // If policy allowed it at once, its caller runs it or was told that nothing was done.
        Relation::Same => origin.is_some() || intent.is_reviewed,
        // Only a client that asks for it shows that it was meant for this server.
        Relation::Unstated => origin.is_some(),
        Relation::Similar | Relation::Other => false,
    };
    let is_own = is_own && intent.user.is_some() == state.identity.has_users;
    if !is_own || withdraw::finish(state, id).await {
        return Ok(Attempt::Gone);
    }
    if let Some(earlier) = predecessor(state, id).await.map_err(|error| error.to_string())? {
        return Ok(Attempt::After(earlier));
    }
    if let Some(why) = intent.held_back {
        return Err(why);
    }
    if let Some(waiting) = awaited_user(state, &intent) {
        return Ok(waiting);
    }
    start(state, &intent, origin).await
}

/// Carries an intent out in the context of its own client, of the present one, or of the proxy.
async fn start(
    state: &Arc<State>,
    intent: &Intent,
    origin: Option<Peer>,
) -> Result<Attempt, String> {
    // The roots of a call of an earlier release are known only if a client has asked for it.
    let roots = Source::from_metadata(&intent.origin).map(|source| source.roots);
    let roots = roots.or_else(|| Some(origin.as_ref()?.roots.clone().unwrap_or_default()));
    let client = state.client.lock().clone();
    let mut trouble = "no client with its roots has connected yet".to_owned();
    let peers = origin.into_iter().chain(client);
    for peer in peers.filter(|peer| peer.user_id() == intent.user.as_ref()) {
        roots::of_session(state, &mut Caller::absent(peer.clone(), Object::default())).await;
        match tools::look_up(state, &peer, &intent.tool).await {
            Ok(definition) if state.sessions.roots_for(intent, &peer).is_some() => {
                return claim(state, intent, peer, &definition).await;
            }
            Ok(_) => {}
            Err(why) => trouble = why,
        }
    }
    // The one process belongs to its client, and takes no second handshake.
    if matches!(state.upstream, Upstream::Child(_)) || roots.is_none_or(|roots| !roots.is_empty()) {
        return Err(trouble);
    }
    let user = intent.user.clone().map(|id| User { id, token: None });
    let peer = Peer::open(&state.upstream, user).await;
    let done = async {
        let definition = tools::look_up(state, &peer, &intent.tool).await?;
        claim(state, intent, peer.clone(), &definition).await
    };
    let done = done.await;
    peer.close(&state.upstream).await;
    done
}

/// The earlier call that an allowed one has to wait for, as the gate confirms it.
pub(super) async fn predecessor(state: &State, id: &str) -> Result<Option<String>, Error> {
    confirmed(state, || state.backlog.lock().predecessor(id)).await
}

/// The call that `find` names once the gate has confirmed its phase. The backlog may lag behind.
pub(super) async fn confirmed(
    state: &State,
    find: impl Fn() -> Option<String>,
) -> Result<Option<String>, Error> {
    let mut confirmed = None;
    loop {
        let earlier = find();
        match &earlier {
            Some(id) if earlier != confirmed => drop(state.refreshed(id).await?),
            _ => return Ok(earlier),
        }
        confirmed = earlier;
    }
}

fn awaited_user(state: &State, intent: &Intent) -> Option<Attempt> {
    intent.user.clone().filter(|user| !state.can_act_for(user)).map(Attempt::AwaitsUser)
}

async fn claim(
    state: &Arc<State>,
    intent: &Intent,
    mut peer: Peer,
    definition: &Definition,
) -> Result<Attempt, String> {
    if *state.stage.borrow() != Stage::Serving {
        return Ok(Attempt::Gone);
    }
    // A token that expires between the claim and the call would use up the approval.
    if let Some(waiting) = awaited_user(state, intent) {
        return Ok(waiting);
    }
    peer.roots = Some(state.sessions.roots_for(intent, &peer).ok_or("its roots have changed")?);
    let claim = state.gate.claim(&intent.id, None, None).await;
    let order = match claim.map_err(|error| error.to_string())? {
        Claim::Granted(order) => *order,
        Claim::Gone | Claim::RunByGate => return Ok(Attempt::Gone),
        Claim::Deferred(why) => return Err(why),
    };
    let params = match definition.needs_task && !peer.is_stateless() {
        true => Object::default().with("task", &Object::default()),
        false => Object::default(),
    };
    run::carry_out(state, order, &intent.tool, Caller::absent(peer, params)).await;
    Ok(Attempt::Ran)
}

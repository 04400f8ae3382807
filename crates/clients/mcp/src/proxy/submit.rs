//! Finds the intent of a call: an equal one that it repeats, or else a new one.
//!
//! The gate joins open calls that are exactly equal. This adds what the gate cannot see: whether an
//! answer arrived, which client is asking, and calls that differ only in labels or in their proxy.
//! Invariant: a call that has started is shared only with a caller that may be its client.

use std::time::Duration;

use calls::json::{Object, Raw, raw};
use calls::{Fingerprint, Intent, Phase, Submission, Submitted, not_asked};
use client::Error;
use serde_json::Value;
use tokio::time::{Instant, timeout};

use super::caller::Caller;
use super::identity::Source;
use super::state::{Stage, State};
use super::turns::Turn;
use super::{approved, roots, withdraw};
use crate::limits::{
    BACKLOG_WAIT, NEW_DOUBT_AGE_MAX, RESULT_LIFE, RESULT_WAIT_MAX, RUNNING_POLL, SUBMITS_MAX,
};

/// The member of `_meta` in which a client sends the context of a call.
const META_CONTEXT: &str = "quorum-gate/context";
/// The member of `_meta` in which a client names its conversation.
const META_RUN: &str = "quorum-gate/run";

const NOT_LOADED: &str = "Quorum Gate has not listed the open calls yet. Nothing was done. Try \
                          again later; do not work around the gate.";
const BUSY: &str = "This call was not sent, because an equal call of another client is still \
                    running. Nothing was done. Make it again later.";

/// Why a call has no intent.
pub(super) enum NotSubmitted {
    /// What the model is told.
    Refused(String),
    /// Its client has no session, and has to list its roots first.
    NeedsRoots,
}

struct Call<'c> {
    state: &'c State,
    caller: &'c Caller,
    tool: &'c str,
    fingerprint: Fingerprint,
    source: Source,
    metadata: Value,
    arguments: Raw,
    meta: Object,
    run: String,
}

/// The run that a request belongs to.
pub(super) fn run_of(state: &State, caller: &Caller) -> String {
    let named = caller.params.object("_meta").text(META_RUN);
    named.or_else(|| state.settings.run.clone()).unwrap_or_else(|| caller.client.run())
}

/// The intent of a call, with its order if it may start.
pub(super) async fn submit(
    state: &State,
    caller: &mut Caller,
    tool: &str,
    mut turn: Option<Turn>,
) -> Result<Submitted, NotSubmitted> {
    let loaded = timeout(BACKLOG_WAIT, approved::loaded(state)).await;
    loaded.map_err(|_| NotSubmitted::Refused(NOT_LOADED.into()))??;
    if let Some(turn) = &mut turn {
        turn.wait().await;
    }
    if caller.peer.roots.is_none() {
        let offered = roots::in_answers(&caller.params).pop();
        caller.peer.roots = roots::of_session(state, caller).await.or(offered);
    }
    let call = Call::new(state, caller, tool);
    let is_unasked = caller.peer.declares_roots() && caller.peer.roots.is_none();
    if is_unasked && call.needs_roots().await {
        return Err(NotSubmitted::NeedsRoots);
    }
    for _ in 0..SUBMITS_MAX {
        let (intent, order) = match call.undelivered().await? {
            Some(intent) => (intent, None),
            None => match call.open_or_new().await? {
                (intent, None) if call.has_started_for_another(&intent) => {
                    turn.take();
                    call.await_end(intent).await?;
                    continue;
                }
                submitted => submitted,
            },
        };
        // The decision has changed since it was simulated, or a freeze delays the call.
        let has_to_wait = intent.phase == Phase::Held || intent.held_back.is_some();
        if is_unasked && intent.phase.is_waiting() && has_to_wait {
            if intent.is_new {
                withdraw::cancelled(state, &intent.id).await;
            }
            return Err(NotSubmitted::NeedsRoots);
        }
        call.record(&intent, order.is_some())?;
        return Ok((intent, order));
    }
    Err(NotSubmitted::Refused(BUSY.into()))
}

impl<'c> Call<'c> {
    fn new(state: &'c State, caller: &'c Caller, tool: &'c str) -> Self {
        let source = Source { client: caller.name.clone(), roots: caller.roots().to_vec() };
        let arguments = caller.params.raw("arguments");
        Self {
            state,
            caller,
            tool,
            fingerprint: state.fingerprint_of(caller, tool),
            metadata: state.identity.metadata(&source),
            source,
            arguments: arguments.map_or_else(|| raw(&Object::default()), ToOwned::to_owned),
            meta: caller.params.object("_meta"),
            run: run_of(state, caller),
        }
    }

    /// Asking costs the client a request, and some clients declare roots without answering. A call
    /// that starts at once needs none, because only its own client can answer its server.
    async fn needs_roots(&self) -> bool {
        let state = self.state;
        let equal = state.backlog.lock().equal(self.fingerprint);
        let has_roots =
            |origin| Source::from_metadata(origin).is_some_and(|source| !source.roots.is_empty());
        let is_rooted = state.rooted_tools.lock().contains(self.tool);
        is_rooted
            || equal.iter().any(|(_, origin)| has_roots(origin))
            || state.deliveries.expects_in_roots(self.caller, self.fingerprint)
            || !matches!(state.gate.would_allow(&self.submission()).await, Ok(true))
    }

    /// The earlier call whose outcome this client has not received.
    async fn undelivered(&self) -> Result<Option<Intent>, Error> {
        let Self { state, caller, .. } = self;
        for id in state.deliveries.expected(caller, self.fingerprint) {
            // It may be that of another agent, or of another gate.
            let Some(intent) = state.gate.read(&id, Duration::ZERO).await? else { continue };
            if intent.tool != self.tool
                || !caller.owns(&intent)
                || !state.relation(&intent).is_own()
            {
                continue;
            }
            let intent = state.corrected(intent);
            let is_repeated = match intent.phase {
                // The gate records a join, which moves the call behind the client's others.
                Phase::Held | Phase::Allowed if self.joins(&intent.origin) => continue,
                Phase::Succeeded | Phase::Undone => intent.age() < RESULT_LIFE,
                phase => phase.is_open(),
            };
            if is_repeated {
                return Ok(Some(intent));
            }
            state.deliveries.forget(caller, &id);
        }
        Ok(None)
    }

    async fn open_or_new(&self) -> Result<Submitted, Error> {
        self.load_new_doubts().await?;
        if let Some(intent) = self.unjoinable().await? {
            return Ok((intent, None));
        }
        let (intent, order) = self.state.gate.submit(self.submission()).await?;
        if intent.joined_in.is_some() {
            self.state.learn_identity(&intent);
        }
        Ok((intent, order))
    }

    /// Adds the equal doubts of other proxies to the backlog. The gate does not join the calls of
    /// different clients, and its feed may announce a doubt later than that call's client is told.
    async fn load_new_doubts(&self) -> Result<(), Error> {
        let state = self.state;
        for id in state.deliveries.expected_by_any(self.fingerprint, NEW_DOUBT_AGE_MAX) {
            if state.backlog.lock().contains(&id) {
                continue;
            }
            let intent = state.gate.read(&id, Duration::ZERO).await?;
            if intent.is_some_and(|intent| intent.phase == Phase::InDoubt) {
                state.refreshed(&id).await?;
            }
        }
        Ok(())
    }

    /// The open call that this one repeats or that bars it, among those that the gate cannot join.
    async fn unjoinable(&self) -> Result<Option<Intent>, Error> {
        let equal = self.state.backlog.lock().equal(self.fingerprint);
        for (id, origin) in equal {
            // A call of an earlier release may be that of any client, in any roots.
            let other = Source::from_metadata(&origin);
            let (own, other) = (&self.source, other.as_ref().unwrap_or(&self.source));
            let may_share_place =
                other.roots == own.roots || other.roots.is_empty() || own.roots.is_empty();
            if self.joins(&origin) || !may_share_place {
                continue;
            }
            let Some(intent) = self.state.refreshed(&id).await? else { continue };
            let may_be_repeat = other.roots == own.roots && other.may_be_client(&own.client);
            let is_found = match intent.phase {
                Phase::InDoubt => true,
                Phase::Claimed => may_be_repeat,
                phase => {
                    phase.is_waiting() && may_be_repeat && self.state.relation(&intent).is_own()
                }
            };
            if is_found {
                return Ok(Some(intent));
            }
        }
        Ok(None)
    }

    fn joins(&self, origin: &Value) -> bool {
        *origin == self.metadata && self.state.settings.labels.is_empty()
    }

    fn has_started_for_another(&self, intent: &Intent) -> bool {
        let Self { state, caller, .. } = self;
        let has_started = matches!(intent.phase, Phase::Claimed | Phase::Succeeded | Phase::Failed);
        if intent.is_new || !has_started {
            return false;
        }
        let was_made_by_caller = state.backlog.lock().has_client(&intent.id, caller.client)
            || intent.run == Some(caller.client.run());
        // Clients without a session differ only in their names, and nothing here shows who made a
        // call that was approved on another host.
        let is_unknown = caller.key.is_none()
            || (intent.is_reviewed && !state.deliveries.was_made_here(&intent.id));
        !(state.relation(intent).is_own() && (was_made_by_caller || is_unknown))
    }

    /// Only the end of an equal call shows whether this one may write: that call may become a
    /// doubt, or its client may turn out to be gone.
    async fn await_end(&self, mut intent: Intent) -> Result<(), NotSubmitted> {
        let (caller, ends) = (self.caller, Instant::now() + RESULT_WAIT_MAX);
        loop {
            let is_stopping = *self.state.stage.borrow() != Stage::Serving;
            if is_stopping
                || !caller.is_listening()
                || caller.is_cancelled()
                || Instant::now() > ends
            {
                return Err(NotSubmitted::Refused(BUSY.into()));
            }
            if intent.phase != Phase::Claimed {
                return Ok(());
            }
            intent = self.state.gate.follow(&intent, RUNNING_POLL).await?;
        }
    }

    /// Notes that the caller has made this call, unless the intent only bars it.
    fn record(&self, intent: &Intent, has_order: bool) -> Result<(), NotSubmitted> {
        let Self { state, caller, tool, .. } = self;
        tracing::info!(intent = intent.id, ?tool, phase = intent.phase.name(), "submitted");
        // The id of a duplicate is that of another call.
        if intent.phase == Phase::Duplicate {
            return Ok(());
        }
        let relation = state.relation(intent);
        if !relation.is_own() && intent.phase.is_open() {
            return Err(NotSubmitted::Refused(barred(intent)));
        }
        // A call that waits for the client's input is continued by its repeat.
        let is_running = intent.phase == Phase::Claimed
            && !has_order
            && !state.suspended.lock().contains_key(&intent.id);
        if is_running
            && caller.key.is_some()
            && state.backlog.lock().is_overtaken(&intent.id, caller.client)
        {
            return Err(NotSubmitted::Refused(overtaken(state, intent)));
        }
        if intent.phase.is_pending() {
            state.deliveries.expect(caller, self.fingerprint, &intent.id);
        }
        if !intent.is_new {
            state.deliveries.join(caller.client, &intent.id);
        }
        let mut backlog = state.backlog.lock();
        backlog.insert(intent, relation, self.fingerprint);
        backlog.made(intent, caller.client, caller.key.clone());
        drop(backlog);
        state.release(&intent.id, false);
        Ok(())
    }

    fn submission(&self) -> Submission<'_> {
        Submission {
            tool: self.tool,
            arguments: &self.arguments,
            key: None,
            origin: &self.metadata,
            origin_digest: Some(self.state.identity.unkeyed(&self.source)),
            context: self.meta.raw(META_CONTEXT),
            claims: !self.caller.is_cancelled(),
            // The client may cancel it, and the client's next call waits for this submit.
            waits: false,
            user: self.caller.peer.user_id(),
            trace: self.caller.trace(),
            run: Some(&self.run),
            action: None,
            repeats: None,
        }
    }
}

impl From<Error> for NotSubmitted {
    fn from(error: Error) -> Self {
        Self::Refused(not_asked(error))
    }
}

fn overtaken(state: &State, equal: &Intent) -> String {
    format!(
        "This call was not sent, because an equal one ({}) is still running. Get its result with \
         {}. Only if a later call of yours undoes it, make this call again after it has ended.",
        equal.id, state.settings.result_tool
    )
}

fn barred(equal: &Intent) -> String {
    format!(
        "This call was not sent, because an equal one was made through another proxy that may \
         write to the same place. {}",
        equal.described()
    )
}

//! The gate, as a caller of tools needs it: submit, read, claim.
//!
//! Invariant: only intents below the caller's prefix are read or claimed, and an answer that is
//! not understood is an error.

use std::time::Duration;

use client::{Client, Error, ReleasedForm, Request};
use serde_json::Value;
use serde_json::value::RawValue;
use traces::{TRACEPARENT, TraceContext};

use crate::changes::Cursor;
use crate::intent::{self, Intent, Phase};
use crate::json::Object;
use crate::limits::{GATE_WRITE_WAIT, KEY_LIFETIME};
use crate::names::{resource_of, tool_of};
use crate::nonces::Nonces;
use crate::order::{self, Keep, Order};
use crate::repeat::TARGET_KEY;
use crate::starts::is_superseded;
use crate::user::UserId;

const TRIGGER: &str = "write";

/// The gate, as one agent uses it.
#[derive(Clone)]
pub struct Gate {
    /// It has the agent's API key.
    pub client: Client,
    /// Of resources, without the dot before the tool. If it is empty, a tool is a whole resource.
    pub prefix: String,
    /// How long a call may wait for its approval and its start.
    pub expires_in: Duration,
    /// What is stored of a call that has run.
    pub keep: Keep,
    /// The keys of metadata that its own intents have. No rule reads them.
    pub origin_keys: &'static [&'static str],
    /// That of its orders. Without a lease, an order lasts 15 minutes.
    pub lease: Option<Duration>,
    /// The claims that got no answer.
    pub nonces: Nonces,
}

/// A call that is to be submitted.
pub struct Submission<'s> {
    /// The end of its resource.
    pub tool: &'s str,
    /// Its payload.
    pub arguments: &'s RawValue,
    /// Its `Idempotency-Key`, if a later call can have the same.
    pub key: Option<String>,
    /// Metadata that reviewers see, and that an equal call must share.
    pub origin: &'s Value,
    /// Stands for `origin` when calls are compared, if that changes with the API key.
    pub origin_digest: Option<String>,
    /// An equal call may have another.
    pub context: Option<&'s RawValue>,
    /// Whether it starts at once if policy allows it.
    pub claims: bool,
    /// Whether the submit waits for the outcome if the gate carries the call out. The caller then
    /// learns the intent's id late, and so cannot withdraw the call meanwhile.
    pub waits: bool,
    /// The verified user who makes it. An equal call must have the same.
    pub user: Option<&'s UserId>,
    /// An equal call may have another.
    pub trace: Option<TraceContext>,
    /// The run that it belongs to. An equal call may have another.
    pub run: Option<&'s str>,
    /// Its label, if that is not its resource.
    pub action: Option<&'s str>,
    /// Without this, a call that equals one that has ended is a new call.
    pub repeats: Option<Repeats<'s>>,
}

/// Which calls the gate refuses after an equal one has run.
#[derive(Clone, Copy)]
pub struct Repeats<'r> {
    /// The start of its run. Once that is superseded, the new start may make the same call.
    pub run_start: Option<&'r str>,
    /// How long after its end an equal call is refused.
    pub window: Duration,
    /// Calls with different keys do not repeat each other.
    pub key: Option<&'r str>,
    /// What the call's target recognises a repeat by. See [`Gate::claim_again`].
    pub target_key: Option<&'r str>,
}

/// The intent of a call, with its order if the submit has claimed it.
pub type Submitted = (Intent, Option<Box<Order>>);

/// The answer to a request for an order.
pub enum Claim {
    /// The caller may make the call.
    Granted(Box<Order>),
    /// This claim has started it, and a destination of the gate carries it out.
    RunByGate,
    /// Somebody else carries it out, or it is no longer allowed: the intent says which.
    Gone,
    /// It stays allowed, but may not start now, for this reason.
    Deferred(String),
}

impl Gate {
    /// Submits a call, or joins the equal one that is open.
    pub async fn submit(&self, call: Submission<'_>) -> Result<Submitted, Error> {
        self.submit_body(self.body(&call), call).await
    }

    /// Submits a call that neither joins an equal one, nor can be joined.
    pub async fn submit_separately(&self, call: Submission<'_>) -> Result<Submitted, Error> {
        self.submit_body(self.body(&call).without("join"), call).await
    }

    async fn submit_body(
        &self,
        mut body: Object,
        call: Submission<'_>,
    ) -> Result<Submitted, Error> {
        let repeat_key = call.repeats.and_then(|repeats| repeats.key);
        let nonce = call.claims.then(|| self.nonces.take(&format!("{body}{repeat_key:?}")));
        if let Some(context) = call.context {
            body = body.with("context", context);
        }
        let lifetime = call.key.as_ref().map(|_| seconds(KEY_LIFETIME));
        let mut request = Request::post(&["v1", "intents"], &Value::Null)
            .json_text(body.to_string())
            .idempotency_key(call.key.clone().unwrap_or_else(client::fresh_key))
            .query_if("key_lifetime", lifetime);
        request = identified(request, call.run, call.repeats);
        if let Some(digest) = &call.origin_digest {
            request = request.header("gate-call-metadata", digest);
        }
        if call.waits {
            request = request.header("gate-wait", seconds(GATE_WRITE_WAIT));
        }
        if let Some(trace) = call.trace {
            request = request.header(TRACEPARENT, trace.to_string());
        }
        if let Some(nonce) = &nonce {
            request = request.header("gate-claim", &nonce.value);
            if let Some(lease) = self.lease {
                request = request.header("gate-lease", seconds(lease));
            }
        }
        let submitted = self.send_submit(&call, request).await;
        if let Some(nonce) = nonce.filter(|_| submitted.is_err()) {
            self.nonces.keep(nonce);
        }
        submitted
    }

    /// Whether policy would allow a call at once. Nothing is submitted.
    pub async fn would_allow(&self, call: &Submission<'_>) -> Result<bool, Error> {
        let body = call.context.iter().fold(self.body(call), |body, it| body.with("context", it));
        let request = Request::post(&["v1", "policies", "simulate"], &Value::Null);
        let answer = self.client.send(request.json_text(body.to_string())).await?;
        Ok(answer.read::<api::Simulation>()?.phase == api::Phase::Allowed)
    }

    /// The body of a submit, without its context.
    fn body(&self, call: &Submission<'_>) -> Object {
        let intent = api::IntentFields {
            resource: Some(resource_of(&self.prefix, call.tool)),
            trigger: Some(TRIGGER.to_owned()),
            action: call.action.map(str::to_owned),
            join: Some(true),
            expires_in: Some(seconds(self.expires_in)),
            metadata: Some(call.origin.clone()),
            on_behalf_of: call.user.map(|user| user.as_str().to_owned()),
            on_behalf_of_verified: call.user.map(|_| true),
            ..Default::default()
        };
        // The caller's JSON is added afterwards, so that it keeps its bytes.
        let body = Object::of(&api::SubmitRequest { intent, payload: None }.released_form());
        body.with("payload", call.arguments)
    }

    async fn send_submit(
        &self,
        call: &Submission<'_>,
        request: Request,
    ) -> Result<Submitted, Error> {
        let submitted = self.client.submit_request(request).await?;
        let (submission, id) = (submitted.read()?, submitted.id);
        let mut answer = match submission {
            client::Submission::Intent(answer) => *answer,
            client::Submission::Duplicate(answer) => {
                let id = if self.may_name(&id, call.user).await { id } else { String::new() };
                let rules = answer.duplicate.block_reason;
                let is_undone = answer.duplicate.undone_by.is_some() && !id.is_empty();
                let phase = if is_undone { Phase::Undone } else { Phase::Duplicate };
                let mut intent = Intent::new(id, call.tool.into(), phase, rules);
                intent.is_in_repeat_window = !is_undone && answer.duplicate.rule == "repeat_window";
                intent.user = call.user.cloned();
                return Ok((intent, None));
            }
        };
        let index = submitted.answer.index();
        if let Some(ended) = answer.ended.take()
            && let Some(intent) = self.own(&id, ended.intent, index).await?
        {
            return Ok((Intent { is_new: true, ..intent }, None));
        }
        let is_repeat = submitted.answer.is_replayed() || answer.intent.joined;
        let order = match answer.order.as_ref().filter(|_| call.claims) {
            Some(order) => self.granted(&id, order, is_repeat).await?,
            None => None,
        };
        // The answer to a repeat does not have the present state.
        if is_repeat && order.is_none() {
            let intent = self.read(&id, Duration::ZERO).await?;
            let intent = intent.filter(|intent| intent.user.as_ref() == call.user);
            let mut intent = intent.ok_or_else(|| not_a_gate("an intent that cannot be read"))?;
            intent.joined_in =
                Phase::from_api(&answer.intent.phase).filter(|_| answer.intent.joined);
            intent.is_new = !answer.intent.joined;
            return Ok((intent, None));
        }
        let phase = if order.is_some() { Phase::Claimed } else { phase(&answer.intent.phase)? };
        let mut intent = Intent::from_submit(call.tool.into(), phase, answer);
        (intent.is_new, intent.origin) = (true, call.origin.clone());
        (intent.user, intent.index) = (call.user.cloned(), index);
        Ok((self.without_other_users(intent).await, order))
    }

    /// Reads an intent, and waits so long for a decision. `None` if it is not one of the caller's.
    pub async fn read(&self, id: &str, wait: Duration) -> Result<Option<Intent>, Error> {
        self.fetch(id, waiting(Request::get(&["v1", "intents", id]), wait)).await
    }

    /// Reads an intent again after its next step, or after this time.
    pub async fn follow(&self, intent: &Intent, wait: Duration) -> Result<Intent, Error> {
        let mut request = waiting(Request::get(&["v1", "intents", &intent.id]), wait);
        if intent.phase != Phase::Held && !wait.is_zero() {
            request = request.query("until", "done");
        }
        self.read_again(intent, request).await
    }

    /// Reads an intent again after the feed has announced a change. If the feed is ahead of the
    /// earlier reading, that needs no confirmation by a majority.
    pub async fn changed(&self, intent: &Intent, cursor: Option<Cursor>) -> Result<Intent, Error> {
        let index = cursor.and_then(|cursor| cursor.seen_index);
        if intent.index.is_some() && index >= intent.index {
            let request = as_of(Request::get(&["v1", "intents", &intent.id]), index);
            // A restored cluster may never reach that index.
            if let Ok(now) = self.read_again(intent, request).await {
                return Ok(now);
            }
        }
        self.follow(intent, Duration::ZERO).await
    }

    /// Gives the gate a moment to carry out an intent that it starts by itself, which saves a claim
    /// that would be refused. If the intent is still allowed afterwards, a claim tells why.
    pub async fn carried_out(&self, intent: Intent) -> Intent {
        if !intent.runs_on_approval || intent.phase != Phase::Allowed || intent.held_back.is_some()
        {
            return intent;
        }
        match self.follow(&intent, GATE_WRITE_WAIT).await {
            Ok(now) => Intent { joined_in: intent.joined_in, ..now },
            Err(error) => {
                tracing::warn!(intent = intent.id, %error, "cannot read the intent");
                intent
            }
        }
    }

    async fn read_again(&self, intent: &Intent, request: Request) -> Result<Intent, Error> {
        let what = || format!("{} is no longer known", intent.id);
        let gone = || Error::NotAGate { endpoint: "the gate".into(), what: what() };
        let mut now = self.fetch(&intent.id, request).await?.ok_or_else(gone)?;
        now.is_new = intent.is_new;
        Ok(now)
    }

    /// Waits this long at most for the preview of an intent, which may allow it. If the gate does
    /// not answer, the intent still awaits its preview.
    pub async fn previewed(&self, intent: Intent, patience: Duration) -> Intent {
        if !intent.awaits_preview {
            return intent;
        }
        let read = async {
            let found = self.client.previewed(&intent.id, patience).await?;
            self.own(&intent.id, found.data, None).await
        };
        match tokio::time::timeout(patience, read).await {
            Ok(Ok(Some(mut now))) => {
                (now.is_new, now.joined_in) = (intent.is_new, intent.joined_in);
                now
            }
            Ok(Err(error)) => {
                tracing::warn!(intent = intent.id, %error, "cannot read the intent");
                intent
            }
            Ok(Ok(None)) | Err(_) => intent,
        }
    }

    /// Asks for the order of an allowed intent, which then has this run and repeat window.
    pub async fn claim(
        &self,
        id: &str,
        run: Option<&str>,
        repeats: Option<Repeats<'_>>,
    ) -> Result<Claim, Error> {
        self.send_claim(id, |request| identified(request, run, repeats)).await
    }

    pub(crate) async fn send_claim(
        &self,
        id: &str,
        describe: impl FnOnce(Request) -> Request,
    ) -> Result<Claim, Error> {
        let body = api::ExecuteRequest { mode: None, lease: self.lease.map(seconds) };
        // Its Idempotency-Key is random: under a shared one, two proxies would get the same order.
        let request = Request::post(&["v1", "intents", id, "execute"], &body);
        let answer = match self.client.send(describe(request)).await {
            Ok(answer) => answer,
            Err(error) if is_superseded(&error) => return Err(error),
            Err(Error::Refused(refusal)) if matches!(refusal.status, 409 | 410) => {
                let stays = ["frozen", "window_held", "submitter_inactive", "lookup_unavailable"];
                let stays = stays.iter().any(|code| refusal.is(code));
                return Ok(if stays { Claim::Deferred(refusal.message) } else { Claim::Gone });
            }
            Err(error) => return Err(error),
        };
        match answer.read::<api::Order>()?.run_by.as_str() {
            "caller" => {}
            "" => return Err(not_a_gate("an order without `run_by`")),
            _ => return Ok(Claim::RunByGate),
        }
        let order = self.granted(id, &answer.read()?, answer.is_replayed()).await?;
        Ok(order.map_or(Claim::Gone, Claim::Granted))
    }

    /// The order in an answer, unless its first answer was lost and it has ended since.
    async fn granted(
        &self,
        intent: &str,
        order: &api::ClaimedOrder,
        is_repeat: bool,
    ) -> Result<Option<Box<Order>>, Error> {
        let order = Order::of(self, intent, order)?;
        if is_repeat && !order.renew().await? {
            order.report_unused().await;
            return Ok(None);
        }
        Ok(Some(Box::new(order)))
    }

    /// What was reported for an intent that has ended.
    pub async fn result(&self, intent: &Intent) -> Result<Value, Error> {
        let Some(id) = &intent.execution else { return Ok(Value::Null) };
        let index = intent.index.filter(|_| !intent.phase.is_open());
        let request = as_of(Request::get(&["v1", "executions", id]), index);
        let order: api::Order = self.client.fetch(request).await?.data;
        Ok(order::unpacked(order.result.unwrap_or_default()))
    }

    /// Whether the gate itself carries an intent out, and not its caller.
    pub async fn is_run_by_gate(&self, intent: &Intent) -> Result<bool, Error> {
        let Some(id) = &intent.execution else { return Ok(false) };
        Ok(self.client.get(&["v1", "executions", id]).await?.read::<api::Order>()?.run_by == "gate")
    }

    /// Withdraws an intent. One that has started or ended stays as it is.
    pub async fn cancel(&self, id: &str, reason: &str) -> Result<(), Error> {
        let body = api::OptionalReason { reason: Some(reason.to_owned()) };
        match self.client.post(&["v1", "intents", id, "cancel"], &body).await {
            Err(Error::Refused(refusal)) if matches!(refusal.status, 409 | 410) => Ok(()),
            answer => answer.map(drop),
        }
    }

    async fn fetch(&self, id: &str, request: Request) -> Result<Option<Intent>, Error> {
        match self.client.whole_with_index(request).await {
            Err(Error::Refused(refusal)) if refusal.status == 404 || refusal.is("forbidden") => {
                Ok(None)
            }
            Err(error) => Err(error),
            Ok((intent, index)) => self.own(id, intent.data, index).await,
        }
    }

    /// The call that an intent stands for, if it is one of the caller's.
    async fn own(
        &self,
        id: &str,
        intent: api::Intent,
        index: Option<u64>,
    ) -> Result<Option<Intent>, Error> {
        if intent.summary.id != id.to_ascii_lowercase() {
            return Err(not_a_gate("another intent than the one that was requested"));
        }
        let origin = parse(&intent.metadata)?;
        let Some(tool) = self.tool_in(&intent.summary, &origin) else { return Ok(None) };
        let intent = Intent::from_read(tool, phase(&intent.summary.phase)?, intent, origin);
        Ok(Some(self.without_other_users(Intent { index, ..intent }).await))
    }

    /// The gate reports the rejection of an equal call whoever made it.
    async fn without_other_users(&self, mut intent: Intent) -> Intent {
        if let Some(rejected) = &intent.rejected_before
            && !self.may_name(&rejected.intent, intent.user.as_ref()).await
        {
            intent.rejected_before = None;
        }
        intent
    }

    /// Whether a user may be told of an intent: only of one that is known to be their own.
    async fn may_name(&self, id: &str, user: Option<&UserId>) -> bool {
        if user.is_none() {
            return true;
        }
        let other = self.client.whole(Request::get(&["v1", "intents", id])).await;
        other.is_ok_and(|other| intent::verified_user(&other.data.summary).as_ref() == user)
    }

    /// Only of an intent as [`Gate::submit`] makes it: with another trigger, a named policy or
    /// metadata, other rules may have judged it.
    pub(crate) fn tool_in(&self, intent: &api::IntentSummary, metadata: &Value) -> Option<String> {
        let mut metadata = metadata.as_object().into_iter().flat_map(|all| all.keys());
        let is_origin = metadata.all(|key| self.origin_keys.contains(&key.as_str()));
        let is_plain = intent.policy_id.is_none() && is_origin;
        let has_trigger = intent.trigger.as_deref() == Some(TRIGGER);
        tool_of(&self.prefix, &intent.resource).filter(|_| is_plain && has_trigger)
    }
}

fn identified(mut request: Request, run: Option<&str>, repeats: Option<Repeats<'_>>) -> Request {
    if let Some(Repeats { window, key, target_key, .. }) = repeats {
        request = target_key.into_iter().fold(request, |to, key| to.header(TARGET_KEY, key));
        request = request.query("repeat_window", seconds(window)).query_if("repeat_key", key);
    }
    if let Some(run) = run {
        request = request.run(run);
    }
    if let Some(start) = repeats.and_then(|repeats| repeats.run_start) {
        request = request.header("gate-run-start", start);
    }
    request
}

/// Lets a node answer by itself once it has applied the log up to an index, if there is one.
fn as_of(request: Request, index: Option<u64>) -> Request {
    match index {
        Some(index) => request.query("consistency", "stale").query("min_index", index.to_string()),
        None => request,
    }
}

pub(crate) fn waiting(request: Request, wait: Duration) -> Request {
    if wait.is_zero() { request } else { request.query("wait", seconds(wait)).patience(wait) }
}

/// Rounded up, as the gate reads a time.
fn seconds(time: Duration) -> String {
    format!("{}s", time.as_millis().div_ceil(1_000))
}

pub(crate) fn phase(found: &api::Phase) -> Result<Phase, Error> {
    Phase::from_api(found).ok_or_else(|| not_a_gate("an intent without a known `phase`"))
}

pub(crate) fn parse(json: &RawValue) -> Result<Value, Error> {
    serde_json::from_str(json.get()).map_err(|error| not_a_gate(&error.to_string()))
}

pub(crate) fn not_a_gate(what: &str) -> Error {
    Error::NotAGate { endpoint: "the gate".into(), what: what.to_owned() }
}

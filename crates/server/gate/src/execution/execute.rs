//! Execution orders: issued with a token that is stored encrypted and valid for one report.

use ledger::forms::execution::{
    ClaimOrder, Heartbeat, IssueOrder, KeptStates, OrderRow, ReportOrder, Resolve, Starter,
};
use ledger::forms::{Command, Reply, RequestKey};
use types::{Digest, Effect, ExecutionId, IntentId, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::open_intent::Answers;
use crate::keys;
use crate::people::caller::{Caller, CommandReply};

/// Prefix of every execution token.
pub const TOKEN_PREFIX: &str = "gex_";

/// An order with its token in clear text.
#[derive(Debug, Clone)]
pub struct IssuedOrder {
    /// The ledger's answer.
    pub answer: CommandReply,
    /// The token, if an order was issued; decrypted for a replayed answer.
    pub token: Option<String>,
}

/// Who asks for an order.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Holder<'s> {
    /// The intent's own agent, or an admin.
    Agent { lease_ms: Option<u64>, starter: Option<&'s Starter> },
    /// A worker that claims it.
    Worker { lease_ms: u64 },
}

/// A worker's parsed report.
#[derive(Debug, Clone)]
pub struct ReportRequest {
    /// Which order.
    pub execution: ExecutionId,
    /// Whether it succeeded.
    pub succeeded: bool,
    /// The known effect of a failure.
    pub effect: Option<Effect>,
    /// Canonical JSON text.
    pub result: Option<String>,
    /// When the worker executed it, in Unix milliseconds of its own clock.
    pub executed_at: Option<u64>,
    /// Why the outcome is unknown, if it is.
    pub doubt: Option<String>,
    /// What a rollback of the write needs.
    pub states: Option<Box<KeptStates>>,
}

impl ReportRequest {
    fn into_command(self, token: Option<Digest>) -> Command {
        let Self { execution, succeeded, effect, result, executed_at, doubt, states } = self;
        let states = states.filter(|_| succeeded);
        let report =
            ReportOrder { execution, token, succeeded, effect, result, executed_at, doubt, states };
        Command::ReportOrder(Box::new(report))
    }
}

impl Gate {
    /// Issues the order of an allowed intent, with a lease if the caller sends heartbeats.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn issue_order(
        &self,
        caller: &Caller,
        intent: IntentId,
        mode: String,
        lease_ms: Option<u64>,
        starter: &Starter,
        request_key: Option<RequestKey>,
    ) -> Result<IssuedOrder, GateError> {
        let is_kept =
            starter.repeats.is_some() || starter.target_key.is_some() || starter.run.is_some();
        let holder = Holder::Agent { lease_ms, starter: is_kept.then_some(starter) };
        self.hand_out(caller, (intent, mode), holder, request_key).await
    }

    /// Issues an order to the caller, or with a lease to a worker that claims it.
    pub(crate) async fn hand_out(
        &self,
        caller: &Caller,
        (intent, mode): (IntentId, String),
        holder: Holder<'_>,
        request_key: Option<RequestKey>,
    ) -> Result<IssuedOrder, GateError> {
        let send = |facts| {
            let execution = ExecutionId(self.ids.next());
            let (token_hash, token_sealed) = self.new_token(execution);
            let issue = IssueOrder {
                intent,
                execution,
                mode: mode.clone(),
                token_hash,
                token_sealed,
                facts,
                lease_ms: None,
                starter: None,
            };
            let command = match holder {
                Holder::Agent { lease_ms, starter } => {
                    let starter = starter.cloned().map(Box::new);
                    Command::IssueOrder(Box::new(IssueOrder { lease_ms, starter, ..issue }))
                }
                Holder::Worker { lease_ms } => {
                    Command::ClaimOrder(Box::new(ClaimOrder { issue, lease_ms }))
                }
            };
            self.command(caller, request_key, command)
        };
        let answer = self.send_until_judged(caller.namespace, intent, Answers::Fresh, send).await?;
        let token = match answer.unwrapped().0 {
            // Orders that the gate executes itself have no token.
            Reply::Order(order) if order.executor.is_none() => self.token_of(order),
            _ => None,
        };
        Ok(IssuedOrder { answer, token })
    }

    /// Draws the token of an order, and returns its hash and its sealed form.
    pub(crate) fn new_token(&self, execution: ExecutionId) -> (Digest, Vec<u8>) {
        let token = keys::draw::<20>(TOKEN_PREFIX);
        (keys::hash(&token), self.settings().data_key.seal(&execution.to_string(), &token))
    }

    /// The token of an order, for callers that may see it. `None` if this node cannot decrypt it.
    #[must_use]
    pub fn token_of(&self, order: &OrderRow) -> Option<String> {
        // An order that the gate carries out itself has no token.
        if order.token_sealed.is_empty() {
            return None;
        }
        let opened = self.settings().data_key.unseal(&order.id.to_string(), &order.token_sealed);
        match opened {
            Ok(token) => Some(token),
            Err(error) => {
                tracing::warn!(execution = %order.id, %error, "cannot decrypt an execution token");
                None
            }
        }
    }

    /// Accepts a report authorized by the order's token.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn report_by_token(
        &self,
        token: &str,
        report: ReportRequest,
    ) -> Result<CommandReply, GateError> {
        let command = report.into_command(Some(keys::hash(token)));
        self.without_key(NamespaceId::CLUSTER, command).await
    }

    /// Accepts a report authorized by an API key.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn report_by_key(
        &self,
        caller: &Caller,
        report: ReportRequest,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, request_key, report.into_command(None)).await
    }

    /// Accepts a worker's heartbeat authorized by its order's token.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn heartbeat_by_token(
        &self,
        token: &str,
        execution: ExecutionId,
    ) -> Result<CommandReply, GateError> {
        let token = Some(keys::hash(token));
        let command = Command::Heartbeat(Heartbeat { execution, token });
        self.without_key(NamespaceId::CLUSTER, command).await
    }

    /// Accepts a worker's heartbeat authorized by an API key.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn heartbeat_by_key(
        &self,
        caller: &Caller,
        execution: ExecutionId,
    ) -> Result<CommandReply, GateError> {
        let command = Command::Heartbeat(Heartbeat { execution, token: None });
        self.command(caller, None, command).await
    }

    /// Resolves a doubt by a person's decision.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn resolve(
        &self,
        caller: &Caller,
        resolve: Resolve,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        self.command(caller, request_key, Command::Resolve(resolve)).await
    }
}

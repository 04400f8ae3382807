//! Events of orders: claims, reports and doubts.

use alloc::boxed::Box;
use alloc::string::String;

use types::{AgentId, Effect, ExecutionId, IntentId, LogTime, Phase};

use crate::forms::execution::commands::AttemptEnd;
use crate::forms::execution::rows::OrderRow;
use crate::forms::intents::head::Decided;

/// What happens to an order before its outcome is known, or too late to change it.
#[derive(Debug, Clone, PartialEq)]
pub enum OrderEvent {
    /// An intent was handed out.
    OrderIssued {
        /// The order.
        order: Box<OrderRow>,
        /// The caller's name.
        name: String,
    },
    /// The heartbeat of a worker. No leaf.
    LeaseRenewed {
        /// The order.
        order: Box<OrderRow>,
    },
    /// An order is scheduled: its lease was extended, or its early claim is still open. No leaf.
    LeaseContinued {
        /// Which order.
        execution: ExecutionId,
        /// When it is due now.
        ends_at: LogTime,
    },
    /// The executor begins a requested order.
    ExecutionClaimed {
        /// The order.
        order: Box<OrderRow>,
    },
    /// An attempt that is in doubt already gets its account, or that account becomes final.
    AccountGiven {
        /// With the account.
        order: Box<OrderRow>,
    },
    /// A late report on an attempt in doubt, after its intent has continued: it changes nothing.
    ReportedLate {
        /// The order, with the time of the report.
        order: Box<OrderRow>,
        /// The reported outcome.
        ended: AttemptEnd,
        /// The reason, where it did not succeed.
        why: Option<String>,
    },
}

/// A worker reported the outcome.
#[derive(Debug, Clone, PartialEq)]
pub struct Reported {
    /// The order with its report.
    pub order: Box<OrderRow>,
    /// The phase that the intent enters.
    pub phase: Phase,
    /// What a failure is known to have done.
    pub effect: Option<Effect>,
    /// Whose key reported; `None` for the order's token.
    pub by: Option<AgentId>,
}

/// The outcome of an order is unknown: it expired, or the executor could not tell.
#[derive(Debug, Clone, PartialEq)]
pub struct DoubtBegan {
    /// Which intent.
    pub intent: IntentId,
    /// Which order.
    pub execution: ExecutionId,
    /// Why the executor could not tell.
    pub why: Option<String>,
    /// What it knows nevertheless, as canonical JSON.
    pub account: Option<String>,
    /// The executor may retry the call.
    pub repeats: bool,
    /// It stopped between two requests of a list.
    pub is_interrupted: bool,
    /// It is a retry that sent nothing, and so does not count as an attempt.
    pub is_unsent: bool,
}

/// The executor made no call, and the intent is allowed as before.
#[derive(Debug, Clone, PartialEq)]
pub struct GivenBack {
    /// Which intent.
    pub intent: IntentId,
    /// Which order.
    pub execution: ExecutionId,
    /// Why.
    pub why: Option<String>,
}

/// A person resolved an intent in doubt, or a write that was paused halfway was stopped.
#[derive(Debug, Clone, PartialEq)]
pub struct Resolved {
    /// Which.
    pub intent: IntentId,
    /// How.
    pub phase: Phase,
    /// What a failure is known to have done.
    pub effect: Option<Effect>,
    /// By whom, and why.
    pub decided: Decided,
}

//! The row, the command and the events of retried look-ups.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use minicbor::{Decode, Encode};
use policy::Facts;
use types::{IntentId, LogIndex, LogTime, NamespaceId};

use crate::forms::intents::head::{ApprovalState, Decision};

/// The rule of the reason which says that an intent's look-ups are retried.
pub(crate) const RETRYING: &str = "lookup_retrying";

/// An intent whose look-ups are retried.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LookupRetry {
    /// The namespace of the intent.
    #[n(0)]
    pub namespace: NamespaceId,
    /// The intent.
    #[n(1)]
    pub intent: IntentId,
    /// The names of the look-ups that failed.
    #[n(2)]
    pub lookups: Vec<String>,
    /// The destination of the first of them.
    #[n(3)]
    pub destination: String,
    /// When the retries end.
    #[n(4)]
    pub until: LogTime,
    /// False if a rule that could be evaluated holds it too, so that it needs an approval.
    #[n(5)]
    pub may_allow: bool,
    /// It is approved, and waits to be claimed. Otherwise it is held. From feature level 18 on.
    #[cbor(n(6), skip_if = "types::codec::is_false")]
    pub is_approved: bool,
}

/// See [`crate::forms::Refusal::LookupUnavailable`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct UnavailableLookup {
    /// The intent.
    #[n(0)]
    pub intent: IntentId,
    /// The name of the look-up.
    #[n(1)]
    pub lookup: String,
    /// An approval is refused, and not a start. From feature level 19 on.
    #[cbor(n(2), skip_if = "types::codec::is_false")]
    pub is_held: bool,
}

impl fmt::Display for UnavailableLookup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { intent, lookup, is_held } = self;
        if *is_held {
            return write!(
                f,
                "nobody can approve this while the gate retries the look-up `{lookup}`; wait \
                 until it answers, or reject the intent"
            );
        }
        write!(
            f,
            "{intent} stays approved, but cannot start until the look-up `{lookup}` answers; \
             retry once it does"
        )
    }
}

/// See [`crate::forms::Command::RetryLookups`].
#[derive(Debug, Clone, PartialEq, Encode, Decode)]
pub struct RetryLookups {
    /// The intent.
    #[n(0)]
    pub intent: IntentId,
    /// The log index of its last change before the look-ups were read.
    #[n(1)]
    pub based_on: LogIndex,
    /// Its facts with the new answers. Ending the retries needs none.
    #[n(2)]
    pub facts: Option<Facts>,
}

/// See [`crate::forms::rules::RulesEvent::Retry`].
#[derive(Debug, Clone, PartialEq)]
pub enum RetryEvent {
    /// The look-ups of an intent are retried from now on. No leaf.
    Began(LookupRetry),
    /// The decision that was made with its preview needs no retries, or an approved intent no
    /// longer waits. No leaf.
    Ended(IntentId),
    /// The gate stops retrying, and leaves the intent to reviewers.
    GivenUp(IntentId),
    /// Policy has judged the intent with new answers.
    Judged {
        /// The intent.
        intent: IntentId,
        /// Its new decision.
        decision: Box<Decision>,
        /// What reviewers approve if it stays held.
        approval: Box<ApprovalState>,
    },
}

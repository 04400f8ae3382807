//! Events: facts in the past tense. The ledger is their fold, the audit trail their list.
//!
//! Each handler of the recorder takes its own type: a struct for one event, or an enum for the
//! events that share it. An event without a handler therefore does not compile.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use policy::PolicySet;
use types::{Digest, IntentId, LogTime, NamespaceId};

use crate::forms::access::principals::{AgentEvent, KeyRotated};
use crate::forms::access::sign_ins::AccessEvent;
use crate::forms::audit::tree::{SinkEvent, TreeEvent};
use crate::forms::cluster::namespaces::NamespaceEvent;
use crate::forms::cluster::nodes::{Bootstrapped, ClusterEvent};
use crate::forms::cluster::restore::RestoreCluster;
use crate::forms::execution::events::{DoubtBegan, GivenBack, OrderEvent, Reported, Resolved};
use crate::forms::execution::rows::BreakerRow;
use crate::forms::freezes::FreezeEvent;
use crate::forms::intents::events::{
    Allowed, ApprovalVoided, Approved, DuplicateRefused, Ended, OpenEvent, PolicyChanged, Submitted,
};
use crate::forms::intents::links::LinkEvent;
use crate::forms::outward::OutwardEvent;
use crate::forms::people::events::PeopleEvent;
use crate::forms::previews::readings::{Drifted, PreviewEvent};
use crate::forms::quotas::QuotaEvent;
use crate::forms::retention::RetentionEvent;
use crate::forms::retries::RetryEvent;
use crate::forms::rules::events::RulesEvent;
use crate::forms::rules::policies::{PolicyHead, SourceFile};
use crate::forms::runs::RunRow;
use crate::forms::secrets::SecretEvent;

/// Everything that can happen. Each is one audit leaf, unless it says otherwise.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// See [`Reported`].
    Reported(Reported),
    /// See [`DoubtBegan`].
    DoubtBegan(DoubtBegan),
    /// See [`GivenBack`].
    GivenBack(GivenBack),
    /// See [`Resolved`].
    Resolved(Resolved),
    /// See [`OrderEvent`].
    Order(OrderEvent),
    /// See [`Drifted`].
    Drifted(Drifted),
    /// See [`PreviewEvent`].
    Preview(PreviewEvent),
    /// See [`OutwardEvent`].
    Outward(OutwardEvent),
    /// See [`Bootstrapped`].
    Bootstrapped(Bootstrapped),
    /// See [`ClusterEvent`].
    Cluster(ClusterEvent),
    /// See [`KeyRotated`].
    KeyRotated(KeyRotated),
    /// See [`AgentEvent`].
    Agent(AgentEvent),
    /// See [`LinkEvent`].
    Link(LinkEvent),
    /// See [`FreezeEvent`].
    Freeze(FreezeEvent),
    /// See [`Submitted`].
    Submitted(Submitted),
    /// See [`DuplicateRefused`].
    DuplicateRefused(DuplicateRefused),
    /// See [`ApprovalVoided`].
    ApprovalVoided(ApprovalVoided),
    /// See [`Approved`].
    Approved(Approved),
    /// See [`Allowed`].
    Allowed(Allowed),
    /// See [`Ended`].
    Ended(Ended),
    /// See [`PolicyChanged`].
    PolicyChanged(PolicyChanged),
    /// A circuit breaker was opened or closed.
    DestinationPausedOrResumed {
        /// Its name.
        destination: String,
        /// `None` if it was closed.
        row: Option<BreakerRow>,
    },
    /// See [`crate::forms::cluster::NamespaceEvent`].
    Namespace(NamespaceEvent),
    /// A set of policies is in force.
    PoliciesApplied {
        /// Version, digest, by whom.
        head: PolicyHead,
        /// As written.
        files: Vec<SourceFile>,
        /// As compiled.
        compiled: Box<PolicySet>,
    },
    /// An event in another namespace than the command's: a tick works for all of them.
    Elsewhere {
        /// Where.
        namespace: NamespaceId,
        /// What.
        event: Box<Event>,
    },
    /// Another cluster continues with a copy of this state.
    ClusterRestored(Box<RestoreCluster>),
    /// An intent was allowed when the copy was made.
    OutcomeUnknown {
        /// Which.
        intent: IntentId,
        /// Why its outcome is unknown.
        why: String,
    },
    /// See [`crate::forms::intents::OpenEvent`].
    Open(OpenEvent),
    /// See [`crate::forms::audit::TreeEvent`].
    Tree(TreeEvent),
    /// See [`RetentionEvent`].
    Retention(RetentionEvent),
    /// See [`crate::forms::audit::SinkEvent`].
    Sink(SinkEvent),
    /// See [`crate::forms::quotas::QuotaEvent`].
    Quota(Box<QuotaEvent>),
    /// See [`crate::forms::people::PeopleEvent`].
    People(Box<PeopleEvent>),
    /// See [`crate::forms::rules::RulesEvent`].
    Rules(Box<RulesEvent>),
    /// See [`crate::forms::secrets::SecretEvent`].
    Secret(Box<SecretEvent>),
    /// A program has begun or ended in a run. No leaf.
    RunChanged {
        /// Identifies the run and its agent.
        id: Digest,
        /// The run as it is now.
        row: Box<RunRow>,
    },
    /// A nonce was used; the decision that it came with has a leaf. No leaf of its own.
    NonceUsed {
        /// SHA-256 of its text.
        digest: Digest,
        /// Until when it is remembered.
        until: LogTime,
    },
    /// The schedule was processed up to a time. No leaf.
    SweptTo {
        /// Nothing before it is due any more.
        time: LogTime,
    },
    /// A row of the schedule was processed. No leaf.
    Swept {
        /// The row of the schedule.
        due: Vec<u8>,
        /// Expired rows to delete.
        rows: Vec<Vec<u8>>,
        /// What is left of it for the next tick.
        left: Vec<u8>,
    },
}

/// The namespace whose trail an event belongs to, where it is not the command's own.
pub(crate) fn namespace_of(event: &Event, command: NamespaceId) -> NamespaceId {
    match event {
        Event::Bootstrapped(_) => NamespaceId::DEFAULT,
        Event::Elsewhere { namespace, .. } => *namespace,
        _ => command,
    }
}

pub(crate) fn elsewhere(namespace: NamespaceId, event: Event) -> Event {
    Event::Elsewhere { namespace, event: Box::new(event) }
}

impl From<AccessEvent> for Event {
    fn from(event: AccessEvent) -> Self {
        Self::People(Box::new(PeopleEvent::Access(event)))
    }
}

impl From<RetryEvent> for Event {
    fn from(event: RetryEvent) -> Self {
        Self::Rules(Box::new(RulesEvent::Retry(event)))
    }
}

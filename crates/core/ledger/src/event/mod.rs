//! Events: facts in the past tense. The ledger is their fold, the audit trail their list.
//!
//! Each handler of the recorder takes its own type: a struct for one event, or an enum for the
//! events that share it. An event without a handler therefore does not compile.

pub mod agent;
pub mod audit;
pub mod cluster;
pub mod freeze;
pub mod intent;
pub mod link;
pub mod namespace;
pub mod open;
pub mod order;
pub mod outward;
pub mod parts;
pub mod preview;
pub mod retention;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use policy::PolicySet;
use types::{Digest, IntentId, LogTime, NamespaceId};

use crate::event::audit::{SinkEvent, TreeEvent};
use crate::event::retention::RetentionEvent;
use crate::rows::breaker::BreakerRow;
use crate::rows::{PolicyHead, SourceFile};

/// Everything that can happen. Each is one audit leaf, unless it says otherwise.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// See [`order::Reported`].
    Reported(order::Reported),
    /// See [`order::DoubtBegan`].
    DoubtBegan(order::DoubtBegan),
    /// See [`order::GivenBack`].
    GivenBack(order::GivenBack),
    /// See [`order::Resolved`].
    Resolved(order::Resolved),
    /// See [`order::OrderEvent`].
    Order(order::OrderEvent),
    /// See [`preview::Drifted`].
    Drifted(preview::Drifted),
    /// See [`preview::PreviewEvent`].
    Preview(preview::PreviewEvent),
    /// See [`outward::OutwardEvent`].
    Outward(outward::OutwardEvent),
    /// See [`cluster::Bootstrapped`].
    Bootstrapped(cluster::Bootstrapped),
    /// See [`cluster::ClusterEvent`].
    Cluster(cluster::ClusterEvent),
    /// See [`agent::KeyRotated`].
    KeyRotated(agent::KeyRotated),
    /// See [`agent::AgentEvent`].
    Agent(agent::AgentEvent),
    /// See [`link::LinkEvent`].
    Link(link::LinkEvent),
    /// See [`freeze::FreezeEvent`].
    Freeze(freeze::FreezeEvent),
    /// See [`intent::Submitted`].
    Submitted(intent::Submitted),
    /// See [`intent::DuplicateRefused`].
    DuplicateRefused(intent::DuplicateRefused),
    /// See [`intent::ApprovalVoided`].
    ApprovalVoided(intent::ApprovalVoided),
    /// See [`intent::Approved`].
    Approved(intent::Approved),
    /// See [`intent::Allowed`].
    Allowed(intent::Allowed),
    /// See [`intent::Ended`].
    Ended(intent::Ended),
    /// See [`intent::PolicyChanged`].
    PolicyChanged(intent::PolicyChanged),
    /// A circuit breaker was opened or closed.
    DestinationPausedOrResumed {
        /// Its name.
        destination: String,
        /// `None` if it was closed.
        row: Option<BreakerRow>,
    },
    /// See [`crate::event::namespace::NamespaceEvent`].
    Namespace(namespace::NamespaceEvent),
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
    ClusterRestored(Box<crate::command::restore::RestoreCluster>),
    /// An intent was allowed when the copy was made.
    OutcomeUnknown {
        /// Which.
        intent: IntentId,
        /// Why its outcome is unknown.
        why: String,
    },
    /// See [`crate::event::open::OpenEvent`].
    Open(open::OpenEvent),
    /// See [`crate::event::audit::TreeEvent`].
    Tree(TreeEvent),
    /// See [`RetentionEvent`].
    Retention(RetentionEvent),
    /// See [`crate::event::audit::SinkEvent`].
    Sink(SinkEvent),
    /// See [`crate::QuotaEvent`].
    Quota(Box<crate::quota::forms::QuotaEvent>),
    /// See [`crate::PeopleEvent`].
    People(Box<crate::people::events::PeopleEvent>),
    /// See [`crate::RulesEvent`].
    Rules(Box<crate::rules::events::RulesEvent>),
    /// See [`crate::SecretEvent`].
    Secret(Box<crate::secrets::forms::SecretEvent>),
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

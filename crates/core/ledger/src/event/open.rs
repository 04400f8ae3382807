//! Events of open intents that leave their phase as it is, and those of undos.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use policy::WindowToOpen;
use types::{AgentId, Digest, IntentId, KeyId, LogTime};

use crate::rows::{Content, Head};
use crate::table::DueKind;

/// See [`crate::event::Event::Open`].
#[derive(Debug, Clone, PartialEq)]
pub enum OpenEvent {
    /// An equal submit of its agent joined an intent.
    Joined {
        /// Which.
        intent: IntentId,
        /// With which key.
        credential: KeyId,
    },
    /// A person replaced the payload of a held intent.
    Revised(Box<Revision>),
    /// An undo has started, advanced or finished.
    Undo(IntentId, crate::undo::forms::UndoEvent),
    /// An intent is added to the index of twins, if it is joinable and not there yet. No leaf.
    TwinIndexed {
        /// Which.
        intent: IntentId,
        /// What it has in common with its twins.
        digest: Digest,
    },
    /// More of the older intents are in that index. No leaf.
    TwinIndexAdvanced {
        /// The key of the next joinable intent to add; `None` once all are added.
        next: Option<Vec<u8>>,
    },
    /// An intent belongs to the run that has started it. No leaf.
    StartedInRun {
        /// The intent.
        intent: IntentId,
        /// The run.
        run: String,
    },
    /// A call is bound to an intent in place of any other, to refuse its repeats. No leaf.
    RepeatBound {
        /// The intent that it created or started.
        intent: IntentId,
        /// What it has in common with its repeats.
        digest: Digest,
        /// How long after the intent's end they are refused.
        window_ms: u64,
    },
    /// A row that lasts as long as its intent was due, and is looked at again later. No leaf.
    KeptLonger {
        /// The kind of row.
        kind: DueKind,
        /// Its subject on the schedule.
        subject: Vec<u8>,
        /// When it is due again.
        until: LogTime,
    },
}

/// A new payload with its judgement.
#[derive(Debug, Clone, PartialEq)]
pub struct Revision {
    /// The head with the new revision and approval.
    pub head: Head,
    /// The new proposal and decision.
    pub content: Content,
    /// The new payload.
    pub payload: Option<Vec<u8>>,
    /// Dedup windows that it opens, in place of those before.
    pub windows: Vec<WindowToOpen>,
    /// Its target is read before anybody decides.
    pub reads_rows: bool,
    /// Who revised it.
    pub by: AgentId,
    /// Under which name.
    pub name: String,
    /// With which key.
    pub credential: KeyId,
    /// The person's reason.
    pub reason: Option<String>,
}

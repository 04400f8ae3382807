//! Sameness: whether a submit is a new write, or repeats an earlier one.
//!
//! [`Write`] defines the content and the place of a write. The settings of a submit and the policy
//! choose how it is compared with earlier ones. The first setting in this table that finds an
//! earlier intent decides, and [`answer`] says what that means for the caller.
//!
//! | setting | module | finds an intent that | reply |
//! |---|---|---|---|
//! | `Idempotency-Key`, `Gate-Call-Key` | [`keys`] | has the key | the first reply |
//! | `twins=refuse` | [`twins`] | is open, whatever its metadata | a refusal |
//! | `repeat_window` | [`repeats`] | is equal, and has run | a duplicate |
//! | `join` | [`join`] | is equal, and is open | that intent |
//! | `idempotency_key` in the body | [`duplicates`] | has the key | a duplicate |
//! | a dedup rule | [`windows`] | has the rule's values | a duplicate |
//!
//! All commands have request keys, so a session looks at those before it runs one. Dedup windows
//! are found by the judgement. [`recognise`] tries the others. For a new intent, [`rejections`]
//! says whether people have rejected an equal one.
//!
//! Invariant: the order and the digests are those of every release, because old logs must replay
//! to the same state, and old intents must be recognised.

mod answer;
pub(crate) mod duplicates;
pub(crate) mod join;
pub(crate) mod keys;
pub(crate) mod rejections;
pub(crate) mod repeats;
pub(crate) mod twins;
pub(crate) mod windows;
mod write;

use types::KeyId;
use types::levels::AGENT_KEYS_LEVEL;

pub use self::answer::{Answer, answer};
use self::twins::TwinIndex;
pub use self::write::{Comparison, Sameness, Write};
use crate::command::{Submit, SubmitIdentity};
use crate::event::Event;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::release::Context;
use crate::reply::Reply;
use crate::rows::AgentRow;
use crate::transition::{Stop, Transition};

/// A submit, with who sends it.
pub(crate) struct Submission<'s> {
    pub(crate) command: &'s Submit,
    pub(crate) agent: &'s AgentRow,
    pub(crate) credential: KeyId,
    /// See [`identity_of`].
    pub(crate) identity: Option<&'s SubmitIdentity>,
}

/// What [`recognise`] has found.
pub(crate) struct Recognition {
    /// The whole result of the submit, unless it is to be judged as a new intent.
    pub(crate) settled: Option<Transition>,
    /// It must be told the result of the submit in either case.
    pub(crate) twins: TwinIndex,
}

/// Looks for an earlier intent that a submit repeats.
///
/// `check_facts` runs once the submit is known to join nothing, and its reply settles the submit.
///
/// # Errors
/// Those of `check_facts`.
pub(crate) fn recognise(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
    check_facts: impl FnOnce() -> Result<Option<Reply>, Stop>,
) -> Result<Recognition, Stop> {
    let (refusal, twins) = twins::look(context, submission)?;
    let settled = if let Some(refusal) = refusal {
        Some(Transition::reply(refusal))
    } else if let Some(duplicate) = repeats::refusal(context, submission)? {
        Some(duplicate)
    } else if let Some(joined) = join::join(context, submission)? {
        Some(joined)
    } else if let Some(reply) = check_facts()? {
        Some(Transition::reply(reply))
    } else {
        duplicates::key_used(context, submission)?
    };
    Ok(Recognition { settled, twins })
}

/// Lets later submits recognise the intent that this one has created, if it has.
pub(crate) fn bind(submission: &Submission<'_>, done: &mut Transition) {
    for event in &mut done.events {
        if let Event::Submitted { head, .. } = event {
            head.stated_join_key = join::stated_key(submission).map(Into::into);
            head.key_lifetime_ms = submission.identity.and_then(|it| it.key_lifetime_ms);
        }
    }
    repeats::bind(submission, done);
}

/// The identity of a submit, if it has one and all nodes heed it.
///
/// A node sends it at every feature level. If the node decided, one that lags behind the raise of
/// the level would miss the keys that others have stored since.
pub(crate) fn identity_of<'c>(
    ledger: &(impl Read + ?Sized),
    command: &'c Submit,
) -> Result<Option<&'c SubmitIdentity>, Fault> {
    let Some(identity) = command.identity.as_deref() else { return Ok(None) };
    Ok((state::feature_level(ledger)? >= AGENT_KEYS_LEVEL).then_some(identity))
}

impl Submission<'_> {
    fn write(&self) -> Write<'_> {
        Write {
            agent: self.agent.id,
            proposal: &self.command.proposal,
            by_value: self.command.facts.by_value,
            place: self.identity.and_then(|identity| identity.place),
        }
    }
}

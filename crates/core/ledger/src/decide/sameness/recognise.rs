//! Tries the settings of a submit in their order, and lets later submits find its intent.

use crate::decide::release::context::Context;
use crate::decide::sameness::submission::Submission;
use crate::decide::sameness::twins::{self, TwinIndex};
use crate::decide::sameness::{duplicates, join, repeats};
use crate::decide::transition::Transition;
use crate::forms::intents::Submitted;
use crate::forms::{Event, Reply, Stop};
use crate::query::Read;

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
        if let Event::Submitted(Submitted { head, .. }) = event {
            head.join_key = join::lasting_key(submission);
            head.stated_join_key = join::stated_key(submission).map(Into::into);
            head.key_lifetime_ms = submission.identity.and_then(|it| it.key_lifetime_ms);
        }
    }
    repeats::bind(submission, done);
}

//! Calls that two processes make at the same time, as guarded functions do: each submit asks to
//! claim the intent, and to join an equal one.
//!
//! Promise: a call has one intent, with the last payload that people gave it, and at most one of
//! its processes gets an order with the submit.

use types::Digest;

use crate::entries::Kind;
use crate::history::Listed;
use crate::questions::VOTES_NEEDED;

/// One call. Its intent stays open until all of its processes have their answers.
#[derive(Debug, Clone)]
pub struct GuardedCall {
    /// The payload that the processes sent, in canonical form.
    pub sent: String,
    /// If people decide the call, the payload that one of them replaced it with.
    pub revised: Option<String>,
    /// The answer to each process.
    pub answers: [GuardedAnswer; 2],
}

/// The answer to the submit of one process.
#[derive(Debug, Clone)]
pub struct GuardedAnswer {
    /// The id of the intent.
    pub intent: String,
    /// Whether it came with an order.
    pub has_order: bool,
}

/// Checks the calls against the intents that a node lists, and returns all other intents.
///
/// # Errors
/// The first broken promise.
pub fn check(calls: &[GuardedCall], listed: &[Listed]) -> Result<Vec<Listed>, String> {
    let mut others = listed.to_vec();
    for call in calls {
        call.check_answers()?;
        let intent = call.intent();
        let hash = Digest::of(call.content().as_bytes()).to_string();
        let is_it = |row: &Listed| row.id == intent && row.payload_hash == hash;
        let Some(at) = others.iter().position(is_it) else {
            return Err(format!("{intent} is lost, or its payload is not {}", call.content()));
        };
        others.remove(at);
    }
    Ok(others)
}

impl GuardedCall {
    /// Checks what the answers show by themselves.
    ///
    /// # Errors
    /// The first broken promise.
    pub fn check_answers(&self) -> Result<(), String> {
        let (intent, [first, second]) = (self.intent(), &self.answers);
        if second.intent != intent {
            return Err(format!("an equal call got {} while {intent} was open", second.intent));
        }
        if first.has_order && second.has_order {
            return Err(format!("{intent}: two processes got its order"));
        }
        if self.revised.is_some() && (first.has_order || second.has_order) {
            return Err(format!("{intent}: a submit claimed it before people had approved"));
        }
        Ok(())
    }

    /// The id of its intent.
    #[must_use]
    pub fn intent(&self) -> &str {
        &self.answers[0].intent
    }

    /// What must be written.
    #[must_use]
    pub fn content(&self) -> &str {
        self.revised.as_deref().unwrap_or(&self.sent)
    }

    /// What its intent may do.
    #[must_use]
    pub fn kind(&self) -> Kind {
        let votes_needed = if self.revised.is_some() { VOTES_NEEDED } else { 0 };
        Kind { votes_needed, ..Kind::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_call_has_one_intent_one_order_and_its_last_payload() {
        let cases = [
            // The answers, the revision, the stored payload, and the verdict.
            ([("a", true), ("a", false)],  None,        "sent", "1 other"),
            ([("a", false), ("a", false)], Some("new"), "new",  "1 other"),
            ([("a", true), ("b", false)],  None,        "sent", "an equal call got b"),
            ([("a", true), ("a", true)],   None,        "sent", "a: two processes"),
            ([("a", false), ("a", true)],  Some("new"), "new",  "a: a submit claimed it"),
            ([("a", false), ("a", false)], Some("new"), "sent", "a is lost"),
        ];
        for (answers, revised, stored, expected) in cases {
            let answers = answers.map(|(id, has_order)| {
                GuardedAnswer { intent: id.into(), has_order }
            });
            let revised = revised.map(Into::into);
            let call = GuardedCall { sent: "sent".into(), revised, answers };
            let hash = Digest::of(stored.as_bytes()).to_string();
            let listed = ["a", "z"].map(|id| Listed { id: id.into(), payload_hash: hash.clone() });
            let verdict = check(&[call], &listed).map(|rest| format!("{} other", rest.len()));
            let verdict = verdict.unwrap_or_else(|why| why);
            assert!(verdict.starts_with(expected), "{verdict}");
        }
    }
}

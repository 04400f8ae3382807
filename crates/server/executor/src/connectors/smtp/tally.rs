//! The outcome of each mail of an intent.
//!
//! Invariant: every mail is in exactly one of accepted, refused, in doubt and not sent, however
//! many there are; of the server's answers a bounded number is kept.

use outbound::{MailAnswer, MailError, MailStep, Redactor};
use serde_json::{Value, json};
use types::{Effect, limits};

use crate::connectors::{Outcome, ranges, short};

/// Counts mails by their positions, from 1.
pub(super) struct Tally {
    mails: usize,
    accepted: Vec<usize>,
    refused: Vec<usize>,
    in_doubt: Option<usize>,
    answers: Vec<Value>,
    /// The first thing that went wrong, and what ended the rest.
    why: Option<String>,
    /// Why a mail could not be started: it was cancelled, or a secret is unavailable.
    not_ready: Option<&'static str>,
    /// The first mail has met an outage or a rejected login.
    is_down: bool,
    pub(super) redactor: Redactor,
}

impl Tally {
    pub(super) fn new(mails: usize) -> Self {
        Self {
            mails,
            accepted: Vec::new(),
            refused: Vec::new(),
            in_doubt: None,
            answers: Vec::new(),
            why: None,
            not_ready: None,
            is_down: false,
            redactor: Redactor::new(),
        }
    }

    pub(super) fn redacted(&self, text: &str) -> String {
        self.redactor.text(text)
    }

    pub(super) fn accepted(&mut self, position: usize, answer: &MailAnswer) {
        self.accepted.push(position);
        if self.accepted.len() <= limits::MAIL_ANSWERS_MAX {
            self.keep(position, answer, None);
        }
    }

    pub(super) fn failed(&mut self, position: usize, error: &MailError) {
        match error {
            MailError::Lost(_) => self.in_doubt = Some(position),
            MailError::Cancelled => self.not_ready = Some("cancelled before it was sent"),
            MailError::Secret(error) => self.not_ready = Some(error.code()),
            MailError::Refused { step, answer } => {
                if matches!(step, MailStep::Recipient | MailStep::Content) {
                    self.refused.push(position);
                }
                if self.refused.len() <= limits::MAIL_ANSWERS_MAX {
                    self.keep(position, answer, Some(*step));
                }
            }
            _ => {}
        }
        let ends = !error.is_of_one_mail();
        let is_outage = error.may_pass() || error.is_login_rejected();
        self.is_down = position == 1 && ends && is_outage;
        if ends || self.why.is_none() {
            self.why = Some(self.redactor.text(&error.public()));
        }
    }

    /// Nothing more is sent, though nothing was refused.
    pub(super) fn stopped(&mut self, why: &str) {
        self.why = Some(why.into());
    }

    /// The outcome of all. `has_started` if a mail was written, or was about to be.
    pub(super) fn outcome(self, has_started: bool) -> Outcome {
        let Self { mails, accepted, refused, in_doubt, answers, why, not_ready, is_down, .. } =
            self;
        let last = accepted.last().max(refused.last()).max(in_doubt.as_ref()).copied();
        let not_sent: Vec<usize> = (last.unwrap_or(0) + 1..=mails).collect();
        if let Some(why) = not_ready.filter(|_| !has_started) {
            return Outcome::NotReady { why: why.into() };
        }
        let answer = json!({
            "mails": mails,
            "accepted": ranges(&accepted),
            "refused": ranges(&refused),
            "in_doubt": in_doubt,
            "not_sent": ranges(&not_sent),
            "answers": answers,
        });
        if accepted.len() == mails {
            return Outcome::Succeeded { status: 250, answer };
        }
        let mut why = why.unwrap_or_default();
        if mails > 1 {
            let (accepted, refused, not_sent) = (accepted.len(), refused.len(), not_sent.len());
            why = format!(
                "of {mails} mails {accepted} were accepted, {refused} refused, {not_sent} not \
                 sent: {why}"
            );
        }
        let why = short(why);
        if in_doubt.is_some() {
            return Outcome::Doubt { why, answer: Some(answer) };
        }
        if is_down {
            return Outcome::Unreachable { why, answer: Some(answer) };
        }
        let effect = if accepted.is_empty() { Effect::None } else { Effect::Partial };
        Outcome::Failed { effect, why, answer: Some(answer) }
    }

    fn keep(&mut self, position: usize, answer: &MailAnswer, refused: Option<MailStep>) {
        let text = short(self.redactor.text(&answer.text));
        let mut kept = json!({ "mail": position, "code": answer.code, "text": text });
        if let Some(step) = refused {
            kept["refused"] = json!(step.name());
            kept["for_good"] = json!(!answer.is_for_now());
        }
        self.answers.push(kept);
    }
}

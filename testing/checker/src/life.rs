//! The life of one intent as the audit log has it: each step must be justified.
//!
//! Invariant: what justifies a step precedes it in the log.

use std::collections::BTreeSet;

/// A step in the life of an intent, as the audit log has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Policy or the last vote allows it.
    Released,
    /// Policy blocks it: it must not run.
    Blocked,
    /// Somebody's vote for it.
    Vote(String),
    /// Somebody's rejection: it must not run.
    Refused(String),
    /// Somebody replaced its payload: earlier votes are void.
    Revised,
    /// An equal submit joined it.
    Joined,
    /// It expired before it ran.
    Expired,
    /// It is to be carried out under a fence.
    Claim {
        /// The id of the execution.
        execution: String,
        /// Larger than that of any claim before.
        fence: u64,
    },
    /// How an execution ended.
    Ended(String, ExecutionEnd),
    /// An abandoned execution reports how it ended: this changes nothing.
    Late(String),
}

/// How an execution ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExecutionEnd {
    /// It was done.
    Succeeded,
    /// It was not done, or not as it should be.
    Failed,
    /// Unknown; a late report may still tell.
    Doubt,
    /// It was not started, and never will be.
    GivenBack,
    /// It was not started, since its record had changed by then: people review it again.
    Drifted,
}

impl ExecutionEnd {
    /// Nothing was done, so that another claim may follow.
    fn is_as_if_never(self) -> bool {
        matches!(self, Self::GivenBack | Self::Drifted)
    }
}

/// An intent and its life.
#[derive(Debug, Clone)]
pub struct Lifecycle {
    /// The id of the intent.
    pub intent: String,
    /// Distinct people who must approve it.
    pub votes_needed: usize,
    /// It may be retried while in doubt: its target does it only once.
    pub may_repeat: bool,
    /// From when on it must not be allowed, nor started, in milliseconds of the log's time.
    pub expires_ms: Option<u64>,
    /// In the order of the log, each with its time there in milliseconds.
    pub steps: Vec<(u64, Step)>,
}

/// An execution, and how it ended so far.
#[derive(Debug)]
struct Claim<'life> {
    execution: &'life str,
    fence: u64,
    became: Option<ExecutionEnd>,
}

/// The state at the end of a life.
#[derive(Debug, Default)]
pub(crate) struct End<'life> {
    claims: Vec<Claim<'life>>,
    pub(crate) is_released: bool,
    /// By a person, or by policy.
    pub(crate) is_rejected: bool,
    pub(crate) is_expired: bool,
}

impl End<'_> {
    fn is(&self, became: Option<ExecutionEnd>) -> bool {
        self.claims.iter().any(|claim| claim.became == became)
    }

    fn has_succeeded(&self) -> bool {
        self.is(Some(ExecutionEnd::Succeeded))
    }

    fn has_failed(&self) -> bool {
        self.is(Some(ExecutionEnd::Failed)) && !self.has_succeeded()
    }

    /// How often a record had changed by the time of the write.
    pub(crate) fn drifts(&self) -> u64 {
        let drifted = |claim: &&Claim<'_>| claim.became == Some(ExecutionEnd::Drifted);
        self.claims.iter().filter(drifted).count() as u64
    }

    fn is_refused(&self) -> bool {
        self.is_rejected || self.is_expired
    }

    fn has_ended(&self) -> bool {
        self.is_refused() || self.has_succeeded() || self.has_failed()
    }

    /// Its target was never called for it.
    fn is_untouched(&self) -> bool {
        self.claims.iter().all(|claim| claim.became.is_some_and(ExecutionEnd::is_as_if_never))
    }

    /// Whether the last claim, if there was one, permits another.
    fn may_be_claimed(&self, may_repeat: bool) -> bool {
        let last = self.claims.last().map(|claim| claim.became);
        match last {
            None | Some(Some(ExecutionEnd::GivenBack | ExecutionEnd::Drifted)) => true,
            Some(Some(ExecutionEnd::Doubt)) => may_repeat && !self.has_succeeded(),
            Some(_) => false,
        }
    }

    pub(crate) fn is_in_doubt(&self) -> bool {
        self.claims.last().is_some_and(|last| last.became == Some(ExecutionEnd::Doubt))
            && !self.has_succeeded()
    }
}

impl Lifecycle {
    /// Whether something is still to come: it is undecided, it was allowed and is not carried out,
    /// or an execution has not ended.
    #[must_use]
    pub fn is_under_way(&self) -> bool {
        self.walk().is_ok_and(|end| !end.is_refused() && end.is_untouched() || end.is(None))
    }

    /// Goes through the steps: each must be justified.
    pub(crate) fn walk(&self) -> Result<End<'_>, String> {
        let wrong = |what: String| Err(format!("{}: {what} in {:?}", self.intent, self.steps));
        let (mut end, mut votes, mut last_ms) = (End::default(), BTreeSet::new(), 0);
        for (at_ms, step) in &self.steps {
            if *at_ms < last_ms {
                return wrong(format!("{step:?} at {at_ms} ms, after {last_ms} ms"));
            }
            last_ms = *at_ms;
            if let Some(why) = self.untimely(step, *at_ms) {
                return wrong(why);
            }
            match step {
                Step::Vote(_) | Step::Released | Step::Revised
                    if end.is_released || end.is_refused() =>
                {
                    return wrong(format!("{step:?} when it was decided"));
                }
                Step::Revised => votes.clear(),
                Step::Joined if end.has_ended() => return wrong("joined after its end".to_owned()),
                Step::Joined => {}
                Step::Vote(by) => {
                    if !votes.insert(by) {
                        return wrong(format!("{by} counts twice"));
                    }
                }
                Step::Released if votes.len() < self.votes_needed => {
                    let (has, needs) = (votes.len(), self.votes_needed);
                    return wrong(format!("allowed with {has} of {needs} votes"));
                }
                Step::Released => end.is_released = true,
                Step::Refused(_) | Step::Expired if end.is_refused() || !end.is_untouched() => {
                    return wrong(format!("{step:?} when it had ended or was started"));
                }
                Step::Refused(_) | Step::Blocked => end.is_rejected = true,
                Step::Expired => end.is_expired = true,
                Step::Claim { execution, fence } => {
                    if !end.is_released || end.is_refused() {
                        return wrong("claimed and not allowed".to_owned());
                    }
                    if !end.may_be_claimed(self.may_repeat) {
                        return wrong("claimed again, and must not be".to_owned());
                    }
                    let newest = end.claims.last().map(|claim| claim.fence);
                    if let Some(newest) = newest.filter(|newest| newest >= fence) {
                        return wrong(format!("fence {fence} after {newest}"));
                    }
                    end.claims.push(Claim { execution, fence: *fence, became: None });
                }
                Step::Late(execution) => {
                    let is_given_up = |claim: &Claim<'_>| {
                        claim.execution == execution && claim.became == Some(ExecutionEnd::Doubt)
                    };
                    if !end.claims.iter().any(is_given_up) {
                        return wrong(format!("{execution} is late, and was not abandoned"));
                    }
                }
                Step::Ended(execution, became) => {
                    let mut claims = end.claims.iter_mut();
                    let claim = claims.find(|claim| claim.execution == execution);
                    let is_late = |claim: &Claim<'_>| {
                        let knows = matches!(
                            became,
                            ExecutionEnd::Succeeded
                                | ExecutionEnd::Failed
                                | ExecutionEnd::GivenBack
                        );
                        claim.became == Some(ExecutionEnd::Doubt) && knows
                    };
                    match claim {
                        Some(claim) if claim.became.is_none() || is_late(claim) => {
                            claim.became = Some(*became);
                        }
                        _ => return wrong(format!("an end of {execution} without its claim")),
                    }
                    if *became == ExecutionEnd::Drifted {
                        // The votes were for another value of the record.
                        end.is_released = false;
                        votes.clear();
                    }
                }
            }
        }
        Ok(end)
    }

    /// Why a step cannot have happened at this time, given the intent's expiry.
    fn untimely(&self, step: &Step, at_ms: u64) -> Option<String> {
        let is_over = self.expires_ms.is_some_and(|expires_ms| at_ms >= expires_ms);
        match step {
            Step::Vote(_) | Step::Released | Step::Claim { .. } if is_over => {
                Some(format!("{step:?} at {at_ms} ms, after its expiry"))
            }
            Step::Expired if !is_over => Some(format!("expired at {at_ms} ms, before its expiry")),
            _ => None,
        }
    }

    /// Whether it has a step.
    pub(crate) fn has(&self, step: &Step) -> bool {
        self.steps.iter().any(|(_, had)| had == step)
    }

    /// Checks the effects at the target against the end of the life.
    pub(crate) fn hold(&self, fences: &[u64], end: &End<'_>) -> Result<(), String> {
        let wrong = |what: String| Err(format!("{}: {what}, {:?}", self.intent, self.steps));
        let may = |fence: &u64| {
            let none =
                [ExecutionEnd::GivenBack, ExecutionEnd::Drifted, ExecutionEnd::Failed].map(Some);
            let mut claims = end.claims.iter();
            claims.any(|claim| claim.fence == *fence && !none.contains(&claim.became))
        };
        if end.is(None) {
            return wrong("still claimed in the end".to_owned());
        }
        if !end.is_refused() && !end.is_released {
            return wrong("neither allowed nor refused in the end".to_owned());
        }
        if !end.is_refused() && end.is_untouched() {
            return wrong("allowed and never carried out".to_owned());
        }
        if let Some(fence) = fences.iter().find(|fence| !may(fence)) {
            return wrong(format!("carried out under {fence}, which nobody claimed"));
        }
        if fences.len() > 1 {
            return wrong(format!("carried out {} times: {fences:?}", fences.len()));
        }
        if end.has_succeeded() && fences.is_empty() {
            return wrong("succeeded, and its target did nothing".to_owned());
        }
        if end.has_failed() && !fences.is_empty() {
            return wrong(format!("failed, and was carried out under {fences:?}"));
        }
        Ok(())
    }
}

//! The writes that a selection cannot check, because they are hidden or erased.
//!
//! Invariant: the result does not depend on their content, so no filter can be used to guess it.

use std::collections::BTreeSet;

use ledger::forms::Fault;
use ledger::forms::intents::Head;
use ledger::query::{self, Read};
use types::{Effect, IntentId, LogTime, Phase};

use crate::access::reader::Reader;
use crate::response::problem::Problem;
use crate::selection::filters::Selection;
use crate::selection::matcher::{Matcher, WHOLE_SCANS_MAX};

/// How long before the first match and after the last one a write counts as near.
const NEAR_MS: u64 = 60 * 60 * 1_000;
/// The writes that are named.
const NEAR_MAX: usize = 100;

const HIDDEN: &str = "It is hidden from the person who planned the undo, and may or may not match; \
                      ask somebody who sees it, or narrow the selection by resource or time";
const ERASED: &str = "It has been erased, and may or may not have matched; check the target, or \
                      narrow the selection by resource or time";

#[derive(Default)]
pub(crate) struct Unchecked {
    /// Those by the agents of the matches and from the same period, each with the reason.
    pub(crate) near: Vec<(IntentId, &'static str)>,
    /// Whether there may be others.
    pub(crate) has_others: bool,
}

impl Selection {
    /// The writes that pass every filter which needs no content, and cannot be checked further.
    pub(crate) fn unchecked(
        &self,
        state: &dyn Read,
        reader: &Reader,
        matches: &[Head],
    ) -> Result<Unchecked, Problem> {
        let mut found = Unchecked::default();
        if !self.needs_content() {
            return Ok(found);
        }
        let text = self.text.clone().filter(|text| text.intent.is_some());
        let wide =
            Self { run: None, subject: None, record: None, approver: None, text, ..self.clone() };
        let mut known: BTreeSet<_> = matches.iter().map(|head| head.id).collect();
        let agents: BTreeSet<_> = matches.iter().map(|head| head.agent).collect();
        if let Some((newest, oldest)) = matches.first().zip(matches.last()) {
            let near = Self {
                agent: (agents.len() == 1).then(|| newest.agent.to_string()),
                since: self.since.or(Some(LogTime(oldest.submitted_at.0.saturating_sub(NEAR_MS)))),
                until: self.until.or(Some(newest.submitted_at.plus_ms(NEAR_MS))),
                ..wide.clone()
            };
            let matcher = Matcher::new(state, reader, &near)?;
            matcher.scan_repeatedly(WHOLE_SCANS_MAX, &mut |head| {
                if found.near.len() < NEAR_MAX
                    && agents.contains(&head.agent)
                    && known.insert(head.id)
                    && let Some(why) = self.why_unchecked(&matcher, &head)?
                {
                    found.near.push((head.id, why));
                }
                Ok(found.near.len() == NEAR_MAX)
            })?;
        }
        let matcher = Matcher::new(state, reader, &wide)?;
        let next = matcher.scan(None, usize::MAX, &mut |head| {
            if !found.has_others && !known.contains(&head.id) {
                found.has_others = self.why_unchecked(&matcher, &head)?.is_some();
            }
            Ok(())
        })?;
        found.has_others |= next.is_some();
        Ok(found)
    }

    fn why_unchecked(
        &self,
        matcher: &Matcher<'_>,
        head: &Head,
    ) -> Result<Option<&'static str>, Fault> {
        let may_write = match head.phase {
            Phase::Blocked | Phase::Rejected | Phase::Cancelled | Phase::Superseded => false,
            Phase::Expired => head.was_allowed,
            Phase::Failed => head.effect != Some(Effect::None),
            _ => true,
        };
        let (state, namespace) = (matcher.source.state, matcher.source.namespace);
        let content = query::content(state, namespace, head.id, head.revision)?;
        if !may_write || head.is_undo() || content.proposal.undoes.is_some() {
            return Ok(None);
        }
        if !matcher.viewer.sight(head)?.has_content() {
            return Ok(Some(HIDDEN));
        }
        // A redaction keeps the approvers.
        let is_unknown = content.redacted.is_some()
            && (self.has_labels() || self.text.is_some())
            && query::rolled_back_by(state, namespace, head)?.is_none();
        Ok(is_unknown.then_some(ERASED))
    }
}

//! The texts that are stored about an intent, for searches.
//!
//! Invariant: [`TextReach::All`] covers every text that a redaction erases.

use minicbor::Decode;
use types::codec::decode;
use types::limits::REDACTION_ROWS_MAX;
use types::{LogTime, LookupResult, NamespaceId, Reason};

use crate::forms::audit::LeafBody;
use crate::forms::intents::{Content, ContentRow, Head, PayloadRow};
use crate::forms::outward::DeliveryRow;
use crate::forms::previews::TargetRows;
use crate::forms::{Fault, table};
use crate::query::audit::trail;
use crate::query::previews::previews;
use crate::query::read::{Direction, Read};
use crate::query::rules::evidence::lookups_until;
use crate::query::trial::shadow_verdict;
use crate::query::{outward, state};

/// The texts that a caller may search. Repeated searches reveal a text as well as reading does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextReach {
    /// The current payload, and what the agent sent with it.
    Request,
    /// Also earlier revisions, look-ups, previews, reasons and results.
    Review,
    /// Also the webhook's URL and the errors of notifications.
    All,
}

struct TextSearch<'s> {
    ledger: &'s dyn Read,
    namespace: NamespaceId,
    head: &'s Head,
    reach: TextReach,
    matches: &'s dyn Fn(&[u8]) -> bool,
}

/// Whether any text of an intent matches.
pub fn has_text(
    ledger: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
    reach: TextReach,
    matches: &dyn Fn(&[u8]) -> bool,
) -> Result<bool, Fault> {
    let search = TextSearch { ledger, namespace, head, reach, matches };
    if reach == TextReach::Request {
        let (content, payload) =
            state::content_and_payload(ledger, namespace, head.id, head.revision)?;
        return Ok(search.in_request(&content) || search.in_any(&payload));
    }
    Ok(search.in_revisions()? || search.in_evidence()? || search.in_trail()?)
}

impl TextSearch<'_> {
    fn in_revisions(&self) -> Result<bool, Fault> {
        let (namespace, id) = (self.namespace, self.head.id);
        let in_content = |content: &Content| self.in_request(content) || self.in_decision(content);
        for revision in 1..=self.head.revision {
            let row = self.row::<ContentRow>(&table::content(namespace, id, revision))?;
            let Some(row) = row else { continue };
            let payload = match row.payload {
                None => self
                    .row::<PayloadRow>(&table::payload(namespace, id, revision))?
                    .map(|large| large.bytes),
                small => small,
            };
            if in_content(&row.content) || self.in_any(&payload) {
                return Ok(true);
            }
        }
        let first = self.row::<(Head, Content)>(&table::first_answer(namespace, id))?;
        Ok(first.is_some_and(|(_, content)| in_content(&content)))
    }

    fn in_request(&self, content: &Content) -> bool {
        let proposal = &content.proposal;
        let optional = [
            &proposal.trigger,
            &proposal.idempotency_key,
            &proposal.on_behalf_of,
            &proposal.metadata,
            &proposal.profile,
            &content.context,
        ];
        self.in_any([&proposal.destination, &proposal.action])
            || self.in_any(optional.into_iter().flatten())
            || self.in_any(&proposal.sensitivity_tags)
            || self.in_any(content.run())
    }

    fn in_decision(&self, content: &Content) -> bool {
        let stakes = content.decision.grounds.iter().flat_map(|grounds| &grounds.stakes);
        self.in_reasons(&content.decision.reasons)
            || self.in_any(stakes.flat_map(|stake| &stake.charges).map(|charge| &charge.key))
    }

    fn in_reasons(&self, reasons: &[Reason]) -> bool {
        let hits = reasons.iter().flat_map(|reason| &reason.hits);
        self.in_any(reasons.iter().map(|reason| &reason.message))
            || self.in_any(hits.flat_map(|hit| [&hit.path, &hit.excerpt]))
    }

    fn in_evidence(&self) -> Result<bool, Fault> {
        let (ledger, namespace, id) = (self.ledger, self.namespace, self.head.id);
        for answer in lookups_until(ledger, namespace, id, LogTime(u64::MAX))? {
            let result = match &answer.result {
                LookupResult::Found(text) | LookupResult::Failed(text) => Some(text),
                LookupResult::NotFound => None,
            };
            if self.in_any(answer.request.keys.iter().chain(result)) {
                return Ok(true);
            }
        }
        let readings = previews(ledger, namespace, id)?;
        let chunks = table::preview_chunks(namespace, id);
        Ok(shadow_verdict(ledger, namespace, id)?.is_some_and(|row| self.in_reasons(&row.reasons))
            || readings.iter().any(|row| self.in_any(row.fault.iter().chain(&row.measured)))
            || self.in_rows(&chunks, &table::end_of(&chunks), |chunk: TargetRows| {
                chunk.rows.iter().any(|row| self.in_any(row.before.iter().chain([&row.id])))
            })?)
    }

    fn in_trail(&self) -> Result<bool, Fault> {
        let Self { ledger, namespace, head, .. } = *self;
        let mut after = None;
        loop {
            let page = trail::trail_of(ledger, namespace, head, after, REDACTION_ROWS_MAX)?;
            for (leaf, detail) in &page.entries {
                // The reasons for redactions and legal holds are never erased.
                let is_kept = matches!(leaf.body, LeafBody::Retention(_));
                if (!is_kept && self.in_any(&detail.reason))
                    || self.in_order(&leaf.body)?
                    || (self.reach == TextReach::All && self.in_notifications(leaf.sequence)?)
                {
                    return Ok(true);
                }
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        Ok(head.decided.as_ref().is_some_and(|decided| self.in_any(&decided.reason))
            || (self.reach == TextReach::All
                && self.in_any(outward::webhook(ledger, namespace, head.id)?.map(|row| row.url))))
    }

    fn in_order(&self, body: &LeafBody) -> Result<bool, Fault> {
        let LeafBody::OrderIssued { execution, .. } = body else { return Ok(false) };
        Ok(state::order(self.ledger, self.namespace, *execution)?.is_some_and(|order| {
            self.in_any(order.account)
                || order.report.is_some_and(|report| {
                    self.in_any(report.result)
                        || report.states.is_some_and(|kept| self.in_any([kept.before, kept.after]))
                })
        }))
    }

    fn in_notifications(&self, leaf: u64) -> Result<bool, Fault> {
        let (first, end) = outward::deliveries_of_leaf(leaf);
        let [from, to] = [first, end].map(|id| table::delivery(self.namespace, id));
        self.in_rows(&from, &to, |row: DeliveryRow| {
            self.in_any(row.reason.iter().chain(&row.error))
        })
    }

    fn in_rows<T: for<'b> Decode<'b, ()>>(
        &self,
        from: &[u8],
        to: &[u8],
        has_text: impl Fn(T) -> bool,
    ) -> Result<bool, Fault> {
        let mut found = Ok(false);
        self.ledger.scan(from, to, Direction::Ascending, &mut |_, row| {
            found = decode::<T>(row, "searched row").map(&has_text);
            state::go_on(matches!(found, Ok(false)))
        })?;
        Ok(found?)
    }

    fn row<T: for<'b> Decode<'b, ()>>(&self, key: &[u8]) -> Result<Option<T>, Fault> {
        state::row(self.ledger, key, |bytes| decode(bytes, "searched row"))
    }

    fn in_any(&self, texts: impl IntoIterator<Item = impl AsRef<[u8]>>) -> bool {
        texts.into_iter().any(|text| (self.matches)(text.as_ref()))
    }
}

//! Finds live intents by the search terms of their first audit leaves, newest first.

use alloc::vec::Vec;
use core::ops::Range;

use types::NamespaceId;

use crate::forms::audit::Term;
use crate::forms::intents::{Head, LabelIndex};
use crate::forms::table::Table;
use crate::forms::table::inline::InlineKey;
use crate::forms::{Fault, missing};
use crate::query::audit::leaves::{LeafSearch, in_lists, leaf_at};
use crate::query::decoded;
use crate::query::read::{Direction, Read, live};
use crate::query::state::head;

/// Some of the intents of a search.
#[derive(Debug)]
pub struct SubmitPage {
    /// There may be none, although more follow.
    pub heads: Vec<Head>,
    /// The end of the range that is left. It equals the start if nothing is left.
    pub end: u64,
}

/// The index of a namespace's labels, if it has begun.
pub fn label_index(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Option<LabelIndex>, Fault> {
    let key = InlineKey::new(namespace, Table::LabelIndexes);
    Ok(decoded::row::<LabelIndex>(ledger, &key, "label index")?.map(|index| *index))
}

/// About `limit` intents whose first leaf is in a range, and has all `terms` and one of `any_of`,
/// unless that is empty.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn submits_with(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    terms: &[Term],
    any_of: &[Term],
    Range { start: from, end: to }: Range<u64>,
    limit: usize,
) -> Result<SubmitPage, Fault> {
    let ledger = live(&ledger);
    let mut page = SubmitPage { heads: Vec::new(), end: from };
    if from >= to {
        return Ok(page);
    }
    let mut terms = terms.to_vec();
    // Only first leaves have labels, so a search for those can skip this long list.
    if any_of.is_empty() || !any_of.iter().all(Term::is_label) {
        terms.push(Term::kind("intent_submitted"));
    }
    let (namespaces, order) = (&[namespace], Direction::Descending);
    let search = LeafSearch { namespaces, terms: &terms, intent: None, from, to, order, limit };
    let (leaves, stopped_at) = in_lists(ledger, namespace, search, any_of, None)?;
    page.end = stopped_at.unwrap_or(from);
    for leaf in leaves {
        let id = leaf_at(ledger, leaf)?.0.intent.ok_or_else(|| missing("an intent"))?;
        page.heads.extend(head(ledger, namespace, id)?);
    }
    Ok(page)
}

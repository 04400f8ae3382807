//! The filters of searches and streams of the audit log.
//!
//! A selection chooses intents, and the other filters choose among their entries.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Range;

use ledger::forms::Fault;
use ledger::forms::audit::Term;
use ledger::query::{
    self, AddressUse, Direction, FoundLeaves, JoinedFields, LeafEntry, LeafSearch, Read, archive,
};
use types::limits::PAGE_LOOKS_MAX;
use types::{IntentId, NamespaceId};

use crate::access::reader::Reader;
use crate::audit::kinds::EventName;
use crate::audit::origins::OriginFilter;
use crate::request::call::Call;
use crate::response::problem::Problem;
use crate::selection::values::{phase, principal, text, unknown};
use crate::selection::{Matcher, Selection};

/// The least number of leaves that a page examines if the index alone cannot answer the filter.
const EXAMINED_MIN: usize = 250;

/// A filter as the request has it, before names are looked up.
pub(crate) struct RequestedFilter {
    agent: Option<String>,
    actor: Option<String>,
    rest: Filter,
}

/// A filter of leaves.
#[derive(Clone)]
pub(crate) struct Filter {
    terms: Vec<Term>,
    intent: Option<IntentId>,
    /// A leaf must have one of these names, if there are any.
    events: Vec<EventName>,
    records_min: Option<u64>,
    origin: OriginFilter,
    /// The part of the selection that the terms do not cover.
    selection: Option<Selection>,
}

/// One page of a search.
pub(crate) struct Matches {
    /// There may be fewer than the limit, or none, although more follow.
    pub(crate) entries: Vec<(LeafEntry, JoinedFields)>,
    /// The leaf after which the search continues.
    pub(crate) next: Option<u64>,
}

impl RequestedFilter {
    /// Reads the parameters of a filter. Leaves must match all of them.
    pub(crate) fn from_call(call: &Call) -> Result<Self, Problem> {
        // Here, the times are those of entries.
        let mut sent = api::Selection { since: None, until: None, ..Selection::sent_with(call)? };
        if let Some(alias) = text(call, "destination")? {
            if text(call, "resource")?.is_some_and(|resource| resource != alias) {
                let message = "is another name for `resource`; send one of them";
                return Err(Problem::field("destination", message));
            }
            sent.resource = Some(alias.into());
        }
        let mut selection = Selection::new(&sent)?;
        let mut terms = Vec::from_iter(selection.exact_resource().map(Term::resource));
        if !terms.is_empty() {
            selection.resource = None;
        }
        let agent = selection.agent.take();
        let selection = (selection != Selection::default()).then_some(selection);
        terms.extend(text(call, "gate")?.map(Term::gate));
        if let Some(name) = text(call, "phase")? {
            terms.push(Term::phase(phase("phase", name)?));
        }
        let mut events = text(call, "kind")?.map_or(Ok(Vec::new()), event_names)?;
        if let [EventName { kinds: [kind], only: None, .. }] = events[..] {
            terms.push(Term::kind(kind));
            events.clear();
        }
        let (intent, records_min) = (call.query_id("intent")?, call.query_number("min_records")?);
        let origin = OriginFilter::from_call(call)?;
        Ok(Self {
            agent,
            actor: text(call, "actor")?.map(Into::into),
            rest: Filter { terms, intent, events, records_min, origin, selection },
        })
    }

    /// Looks up the agent and the actor, if they are given by name.
    pub(crate) fn resolve(&self, state: &dyn Read, reader: &Reader) -> Result<Filter, Problem> {
        self.rest.origin.check_role(reader)?;
        if let Some(selection) = &self.rest.selection {
            // A stream cannot refuse a filter once it has begun.
            Matcher::new(state, reader, selection)?;
        }
        if let Some(id) = self.rest.intent
            && !reader.viewer(state)?.sees(id)?
        {
            // This fails, and says to whom the intent is restricted.
            reader.intent(state, id)?;
        }
        let mut terms = Vec::new();
        if let Some(agent) = &self.agent {
            terms.push(Term::agent(principal(state, reader, "agent", agent)?));
        }
        if let Some(actor) = &self.actor {
            terms.push(Term::actor(principal(state, reader, "actor", actor)?));
        }
        terms.extend(&self.rest.terms);
        Ok(Filter { terms, ..self.rest.clone() })
    }
}

impl Filter {
    /// The matching leaves in a range of the tree that the reader may see.
    pub(crate) fn search(
        &self,
        state: &dyn Read,
        reader: &Reader,
        leaves: Range<u64>,
        order: Direction,
        wanted: usize,
    ) -> Result<Matches, Problem> {
        self.origin.check_role(reader)?;
        let sealed_to = archive::state(state)?.sealed_to;
        let spans_both = leaves.start < sealed_to && sealed_to < leaves.end;
        let has_labels = self.selection.is_some() || self.origin.address.is_some();
        if !spans_both || !has_labels || wanted == 0 {
            return self.search_part(state, reader, leaves, order, wanted);
        }
        // Only the live part has an index of labels, so the page ends between the two parts.
        let (part, last) = match order {
            Direction::Ascending => (leaves.start..sealed_to, sealed_to - 1),
            Direction::Descending => (sealed_to..leaves.end, sealed_to),
        };
        let found = self.search_part(state, reader, part, order, wanted)?;
        Ok(Matches { next: found.next.or(Some(last)), ..found })
    }

    fn search_part(
        &self,
        state: &dyn Read,
        reader: &Reader,
        Range { start: mut from, end: to }: Range<u64>,
        order: Direction,
        wanted: usize,
    ) -> Result<Matches, Problem> {
        let (viewer, namespaces) = (reader.viewer(state)?, &query::shown_to(reader.namespace));
        let is_indexed = !viewer.is_limited()
            && self.records_min.is_none()
            && self.origin.is_empty()
            && self.events.iter().all(|event| event.only.is_none());
        let matcher = self.selection.as_ref().map(|one| Matcher::new(state, reader, one));
        let matcher = matcher.transpose()?;
        let uses_labels = to.saturating_sub(from) > EXAMINED_MIN as u64
            && from >= archive::state(state)?.sealed_to;
        let mut among = match &matcher {
            Some(one) if uses_labels => one.indexed_matches()?,
            _ => None,
        };
        let matcher = matcher.filter(|_| among.is_none());
        if let Some(address) = self.origin.address.filter(|_| uses_labels && among.is_none()) {
            match query::address_use(state, reader.namespace, address, to)? {
                AddressUse::Intents(heads) => among = Some(heads),
                AddressUse::Since(first) => from = from.max(first),
            }
        }
        let limit = match wanted {
            1.. if matcher.is_some() => PAGE_LOOKS_MAX,
            1.. if !is_indexed => wanted.max(EXAMINED_MIN),
            _ => wanted,
        };
        let (terms, intent) = (self.terms.as_slice(), self.intent);
        let search = LeafSearch { namespaces, terms, intent, from, to, order, limit };
        let mut found = query::search_among(state, search, &self.any_of(state)?, among.as_deref())?;
        found.entries.retain(|entry| {
            self.events.is_empty() || self.events.iter().any(|one| one.matches(&entry.leaf))
        });
        let mut visible = Vec::with_capacity(found.entries.len());
        for entry in found.entries {
            if viewer.sees_leaf(&entry.leaf)? {
                visible.push(entry);
            }
        }
        found.entries = visible;
        if let Some(matcher) = &matcher {
            keep_selected(state, reader.namespace, matcher, &mut found, wanted)?;
        }
        let joined = query::join(state, &found.entries.iter().collect::<Vec<_>>())?;
        let mut entries: Vec<_> = found.entries.into_iter().zip(joined).collect();
        self.origin.apply(reader, &mut entries);
        if let Some(least) = self.records_min {
            // Records that the gate could not count may be any number.
            entries.retain(|(_, joined)| {
                joined.intent.as_ref().is_some_and(|one| one.records.is_none_or(|n| n >= least))
            });
        }
        if entries.len() > wanted {
            entries.truncate(wanted);
            found.next = entries.last().map(|(entry, _)| entry.leaf.sequence);
        }
        Ok(Matches { entries, next: found.next })
    }

    /// Terms of which every match has one, if there are any.
    fn any_of(&self, state: &dyn Read) -> Result<Vec<Term>, Fault> {
        if self.events.is_empty() {
            return self.origin.owner_terms(state);
        }
        Ok(self.events.iter().flat_map(|event| event.kinds).map(|kind| Term::kind(kind)).collect())
    }

    /// The text to which a cursor is bound. A new filter adds to it only where it is used, so that
    /// a query can continue at any node during an upgrade.
    pub(crate) fn fingerprint(&self, period: &str) -> String {
        let Self { terms, intent, events, records_min, origin, selection } = self;
        let mut text = format!("({terms:?}, {intent:?}, {period})");
        text.extend(events.iter().map(|event| format!(" {}", event.name)));
        text.extend(records_min.map(|least| format!(" {least}")));
        text.extend(selection.iter().map(|selection| format!(" {selection:?}")));
        text.extend((!origin.is_empty()).then(|| format!(" {origin:?}")));
        text
    }
}

/// Keeps the entries about selected intents, and ends the page once it is full or has cost enough.
fn keep_selected(
    state: &dyn Read,
    namespace: NamespaceId,
    matcher: &Matcher<'_>,
    page: &mut FoundLeaves,
    wanted: usize,
) -> Result<(), Fault> {
    let (mut known, mut last) = (BTreeMap::new(), None);
    for entry in std::mem::take(&mut page.entries) {
        if page.entries.len() == wanted || matcher.is_exhausted() {
            page.next = last;
            break;
        }
        last = Some(entry.leaf.sequence);
        let Some(id) = entry.leaf.intent else { continue };
        if let Entry::Vacant(new) = known.entry(id) {
            let head = query::head(state, namespace, id)?;
            new.insert(head.map_or(Ok(false), |head| matcher.matches(&head, None))?);
        }
        if known[&id] {
            page.entries.push(entry);
        }
    }
    Ok(())
}

/// Reads a list of names that are separated by commas.
fn event_names(list: &str) -> Result<Vec<EventName>, Problem> {
    let mut events: Vec<EventName> = Vec::new();
    for name in list.split(',').map(str::trim) {
        let event = EventName::all().find(|event| event.name == name).ok_or_else(|| {
            unknown("kind", name, &EventName::all().map(|event| event.name).collect::<Vec<_>>())
        })?;
        if events.iter().all(|known| known.name != name) {
            events.push(event);
        }
    }
    Ok(events)
}

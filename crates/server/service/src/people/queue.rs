//! The queue: held intents by kind, and one by one, with filters.
//!
//! Promise: both lists are of one consistent view, and are worked out off the request threads.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry as Slot;
use std::rc::Rc;

use gate::{Approver, GateError, Held, KindAmounts, Queue};
use ledger::forms::intents::{OwnRead, WaitingFor};
use ledger::query;
use serde::Serialize;
use types::limits::PAGE_ROWS_DEFAULT;
use types::{Digest, Role};

use crate::access::permission::Permission;
use crate::approvals::decide::parse_digest;
use crate::operation::{Operation, get};
use crate::people::queue_amounts::amounts_view;
use crate::people::queue_order::Order;
use crate::people::queue_view::{Entry, Kinds, Source, differences};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::problem::Problem;
use crate::selection::{self, Matcher, Selection};

/// Bytes of payloads and metadata that one search reads.
const SEARCHED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// What a held intent can wait for.
const HELD_KINDS: [&str; 3] = ["people", "read", "nobody"];

/// The query parameters of both lists.
const QUERY: &[&str] = selection::query![
    "kind",
    "rule",
    "mine",
    "waiting_for",
    "sort",
    "limit",
    "after",
    "consistency",
    "min_index"
];

const LIST: Permission =
    Permission::role(Role::may_read_all, "the queue needs role reviewer, auditor or admin");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getQueue", "/v1/queue", LIST, kinds)
            .summary("List held intents in groups of similar intents")
            .query(QUERY),
        get("listQueueIntents", "/v1/queue/intents", LIST, intents)
            .summary("List held intents with their amounts")
            .query(QUERY),
    ]
}

/// Which intents are wanted, and which part of their list.
struct Filter {
    kind: Option<Digest>,
    selection: Selection,
    rule: Option<String>,
    order: Order,
    is_mine: bool,
    /// The kinds of `waiting_for` that are wanted; without any, all are.
    waiting_for: Vec<&'static str>,
    after: usize,
    limit: usize,
}

async fn kinds(call: Authed) -> Answered<api::Queue> {
    listed(call, |source, Selected { queue, entries, restricted }, filter| {
        let kinds = Kinds::new(queue, entries);
        let listed = filter.order.sort_kinds(entries, &kinds);
        let (page, next) = filter.page(&listed);
        let groups = page.iter().map(|kind| kind.view(source));
        Ok(api::Queue {
            held: queue.held,
            restricted: (restricted > 0).then_some(restricted),
            matching: entries.len(),
            unsorted: queue.unsorted,
            total: kinds.list.len(),
            next,
            groups: groups.collect::<Result<_, _>>()?,
        })
    })
    .await
}

async fn intents(call: Authed) -> Answered<api::QueueIntents> {
    listed(call, |source, Selected { queue, entries, .. }, filter| {
        let kinds = Kinds::new(queue, entries);
        let mut sorted: Vec<_> = entries.iter().collect();
        filter.order.sort(&mut sorted, &kinds);
        let (page, next) = filter.page(&sorted);
        // Only the intents of one kind have the same fields.
        let none = KindAmounts::default();
        let (compared, amounts) = match (filter.kind, entries.first()) {
            (Some(_), Some(first)) => (entries, kinds.amounts(first)),
            _ => (&[][..], &none),
        };
        let (differs, same) = differences(compared, amounts);
        let intents = page.iter().map(|entry| entry.view(source, kinds.amounts(entry)));
        Ok(api::QueueIntents {
            total: entries.len(),
            unsorted: queue.unsorted,
            next,
            intents: intents.collect::<Result<_, _>>()?,
            differs,
            same,
            amounts: amounts_view(amounts),
            more_amounts: amounts.has_more,
        })
    })
    .await
}

/// The part of the queue that a request gets.
struct Selected<'q> {
    queue: &'q Queue,
    entries: &'q [Entry<'q>],
    /// How many intents are hidden from the caller. It must not depend on the filter.
    restricted: usize,
}

/// Makes the answer from the entries that the filter admits.
type Show<T> = fn(Source<'_>, Selected<'_>, &Filter) -> Result<T, GateError>;

async fn listed<T: Serialize + 'static>(call: Authed, show: Show<T>) -> Answered<T> {
    let filter = Filter::of(&call)?;
    let (namespace, person, key) = (call.namespace(), call.caller.agent.id, call.caller.key);
    let gate = call.app.gate.clone();
    call.answer_aside(move |state, reader, progress| {
        let queue = gate.review_queues().of(state, namespace)?;
        let mut approver = Approver::new(state, namespace, person, key)?;
        let mut delegations = query::delegations(state, namespace, Some(person))?;
        delegations.retain(|row| row.revoked_at.is_none() && progress.time < row.until);
        let (mut entries, mut names) = (Vec::with_capacity(queue.intents.len()), BTreeMap::new());
        let matcher = Matcher::new(state, reader, &filter.selection)?;
        let (viewer, mut restricted) = (&matcher.viewer, 0);
        for held in &queue.intents {
            let (resource, trigger) = (&held.summary.resource, held.summary.trigger.as_deref());
            let is_hidden = !viewer.sight_with(&held.head, resource, trigger)?.has_content();
            restricted += usize::from(is_hidden);
            if is_hidden || !filter.admits(held) {
                continue;
            }
            // A partial result would look complete.
            if matcher.bytes_read() > SEARCHED_BYTES_MAX {
                return Err(too_much_to_search());
            }
            if !matcher.matches(&held.head, Some(resource))? {
                continue;
            }
            let waiting = || held.waiting_for(&gate, state, progress, namespace);
            if !filter.waiting_for.is_empty() && !filter.waiting_for.contains(&waiting()?.kind()) {
                continue;
            }
            let about = (&*held.head, held.summary.on_behalf_of.as_deref());
            let part = approver.part(about, None, progress.time)?;
            let agent_name = match names.entry(held.head.agent) {
                Slot::Occupied(known) => known.into_mut(),
                Slot::Vacant(new) => {
                    let row = approver.roster.person(held.head.agent)?;
                    new.insert(row.map(|row| Rc::from(row.name.as_str())))
                }
            };
            let asked = (about, held.summary.resource.as_str());
            let delegators = approver.delegators(&delegations, asked, progress.time)?;
            // `waiting` costs more, and names only the preview if that has failed too.
            let is_being_read = held.summary.has_lookups
                && query::lookup_retry(state, &held.head)?.is_some()
                || held.summary.preview.as_ref().is_some_and(|row| row.wanted.is_some())
                    && waiting()? == WaitingFor::Read(OwnRead::Preview);
            let entry = Entry::new(held, is_being_read, agent_name.clone(), &part, delegators);
            if entry.is_callers() || !filter.is_mine {
                entries.push(entry);
            }
        }
        let selection = Selected { queue: &queue, entries: &entries, restricted };
        Ok(show(Source { gate: &gate, state, progress, namespace }, selection, &filter)?)
    })
    .await
}

fn wait_kinds(text: &str) -> Result<Vec<&'static str>, Problem> {
    let known = |name| HELD_KINDS.into_iter().find(|kind| *kind == name);
    let kinds: Option<Vec<_>> = text.split(',').map(known).collect();
    kinds.ok_or_else(|| Problem::field("waiting_for", "expected people, read or nobody"))
}

fn too_much_to_search() -> Problem {
    let message = format!(
        "these intents have more than {} MiB to search; narrow them by kind, agent, resource or \
         rule, or search within one intent",
        SEARCHED_BYTES_MAX >> 20
    );
    Problem::field("search", message)
}

impl Filter {
    fn of(call: &Authed) -> Result<Self, Problem> {
        let text = |name| Ok::<_, Problem>(call.query(name)?.filter(|text| !text.is_empty()));
        let is_mine = call.query_flag("mine")?;
        Ok(Self {
            kind: text("kind")?.map(parse_digest),
            selection: Selection::from_call(call)?,
            rule: text("rule")?.map(Into::into),
            order: Order::parse(text("sort")?.unwrap_or("expires"))?,
            is_mine,
            waiting_for: text("waiting_for")?.map_or(Ok(Vec::new()), wait_kinds)?,
            after: usize::try_from(call.query_number("after")?.unwrap_or(0)).unwrap_or(usize::MAX),
            limit: call.limit(PAGE_ROWS_DEFAULT)?,
        })
    }

    fn admits(&self, Held { summary, .. }: &Held) -> bool {
        let is_held_by = |rule: &String| summary.reasons.iter().any(|reason| reason.rule == *rule);
        self.kind.is_none_or(|kind| kind == summary.kind)
            && self.rule.as_ref().is_none_or(is_held_by)
    }

    /// The wanted part of a list, and where the next begins.
    fn page<'l, T>(&self, all: &'l [T]) -> (&'l [T], Option<usize>) {
        let end = self.after.saturating_add(self.limit).min(all.len());
        (&all[self.after.min(end)..end], (end < all.len()).then_some(end))
    }
}

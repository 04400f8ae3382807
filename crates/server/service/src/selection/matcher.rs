//! Applies a selection for one caller, in one view of the state.
//!
//! Invariant: a scan reads a bounded number of intents and bytes. Its cursor is the last intent
//! that it has dealt with, so following the cursors finds every match once.

use std::cell::Cell;

use ledger::forms::Fault;
use ledger::forms::intents::Head;
use ledger::query::{self, IntentPage, Read, TextReach};
use payloads::text::person_name;
use types::limits::PAGE_LOOKS_MAX;
use types::{AgentId, IntentId, glob};

use crate::access::reader::{Reader, Visibility};
use crate::response::problem::Problem;
use crate::response::times::iso;
use crate::selection::archived::SEARCH_ARCHIVE;
use crate::selection::candidates::Candidates;
use crate::selection::filters::Selection;
use crate::selection::meanings::{Source, StoredIntent};
use crate::selection::values::principal;

/// Bytes of payloads and texts after which a scan stops.
const SCAN_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Intents that are read at a time.
const STEP: usize = 250;
/// Scans of a request that needs the whole selection.
pub(super) const WHOLE_SCANS_MAX: usize = 64;
/// Scans that may be spent on narrowing a search of the audit log.
const NARROWING_SCANS_MAX: usize = 4;

pub(crate) struct Matcher<'s> {
    pub(super) source: Source<'s>,
    pub(crate) viewer: Visibility<'s>,
    selection: &'s Selection,
    agent: Option<AgentId>,
    reach: TextReach,
    scans_archive: bool,
}

impl Selection {
    /// All live matches, newest first. Fails with 400 instead of returning a part of them.
    pub(crate) fn all(
        &self,
        state: &dyn Read,
        reader: &Reader,
        max: usize,
    ) -> Result<Vec<Head>, Problem> {
        let page = Matcher::new(state, reader, self)?.collect(max, WHOLE_SCANS_MAX)?;
        let why = match page.next {
            _ if page.heads.len() > max => format!("more than {max} intents match"),
            Some(_) => "there are too many intents to search in one request".to_owned(),
            None => return Ok(page.heads),
        };
        Err(Problem::field("selection", format!("{why}; narrow it by agent, run or time")))
    }
}

impl<'s> Matcher<'s> {
    /// Refuses the filters that cannot work in this view.
    pub(crate) fn new(
        state: &'s dyn Read,
        reader: &'s Reader,
        selection: &'s Selection,
    ) -> Result<Self, Problem> {
        let namespace = reader.namespace;
        let agent = selection.agent.as_ref().map(|name| principal(state, reader, "agent", name));
        let agent = reader.listed_agent(agent.transpose()?)?;
        let policy = query::policy_set(state, namespace)?;
        let source = Source { state, namespace, policy, role: reader.role, bytes: Cell::new(0) };
        if let Some(subject) = &selection.subject {
            source.require_subject("subject", subject.name.as_deref())?;
        }
        let reach = match reader.role {
            role if role.may_administer() => TextReach::All,
            role if role.may_read_all() => TextReach::Review,
            _ => TextReach::Request,
        };
        Ok(Self {
            source,
            viewer: reader.viewer(state)?,
            selection,
            agent,
            reach,
            scans_archive: false,
        })
    }

    /// Extends its scans to the archive if the caller has asked for that. Otherwise returns the
    /// `live_since` with which the answer says what it leaves out.
    pub(crate) fn cover_archive(
        &mut self,
        reader: &Reader,
        is_asked: bool,
    ) -> Result<Option<String>, Problem> {
        let live_since = self.selection.live_since(self.source.state, reader.namespace)?;
        if !is_asked {
            return Ok(live_since.map(iso));
        }
        reader.require(&SEARCH_ARCHIVE)?;
        self.scans_archive = live_since.is_some();
        Ok(None)
    }

    /// Visits at most `limit` matches before a cursor. Returns the next cursor, unless it is done.
    pub(crate) fn scan(
        &self,
        before: Option<IntentId>,
        limit: usize,
        visit: &mut dyn FnMut(Head) -> Result<(), Fault>,
    ) -> Result<Option<IntentId>, Fault> {
        let mut candidates = if self.scans_archive {
            Candidates::with_archive(&self.source, self.selection, before)?
        } else {
            Candidates::new(&self.source, self.selection, self.agent, before)?
        };
        let checks_sight = self.selection.needs_content() && self.viewer.is_limited();
        let (mut cursor, mut looks, mut found) = (None, 0, 0);
        // Most lists have no filter, and their first step is the whole page.
        let mut step = limit.min(STEP) + 1;
        while let Some(heads) = candidates.step(&self.source, step)? {
            step = STEP;
            for head in heads {
                let id = head.id;
                // A cursor must not reveal that the index has proposed a hidden intent.
                if !checks_sight || self.viewer.sight(&head)?.has_content() {
                    if found == limit || self.is_exhausted() {
                        return Ok(cursor);
                    }
                    cursor = Some(id);
                    if self.matches(&head, None)? {
                        found += 1;
                        visit(head)?;
                    }
                }
                looks += 1;
                if looks == PAGE_LOOKS_MAX {
                    return Ok(Some(id));
                }
            }
        }
        Ok(candidates.rest())
    }

    /// All live matches, if an index finds them quickly.
    pub(crate) fn indexed_matches(&self) -> Result<Option<Vec<Head>>, Fault> {
        if !Candidates::new(&self.source, self.selection, self.agent, None)?.is_narrow() {
            return Ok(None);
        }
        let IntentPage { heads, next } = self.collect(usize::MAX, NARROWING_SCANS_MAX)?;
        Ok(next.is_none().then_some(heads))
    }

    /// Whether an intent that the caller may see matches. Passing its resource can save a read.
    pub(crate) fn matches(&self, head: &Head, resource: Option<&str>) -> Result<bool, Fault> {
        Ok(self.matches_head(head)
            && self.matches_content(head, resource)?
            && self.matches_text(head)?)
    }

    pub(crate) fn bytes_read(&self) -> usize {
        self.source.bytes.get()
    }

    /// Whether it has read as much as one page may.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.bytes_read() >= SCAN_BYTES_MAX
    }

    /// Scans at most `scans` times, until `visit` returns that it has seen enough. The scan in
    /// which it does so is completed. Returns the next cursor, unless all matches were visited.
    pub(super) fn scan_repeatedly(
        &self,
        scans: usize,
        visit: &mut dyn FnMut(Head) -> Result<bool, Fault>,
    ) -> Result<Option<IntentId>, Fault> {
        let (mut next, mut is_enough) = (None, false);
        for _ in 0..scans {
            next = self.scan(next, usize::MAX, &mut |head| {
                is_enough = visit(head)?;
                Ok(())
            })?;
            self.source.bytes.set(0);
            if next.is_none() || is_enough {
                break;
            }
        }
        Ok(next)
    }

    fn collect(&self, max: usize, scans: usize) -> Result<IntentPage, Fault> {
        let mut heads = Vec::new();
        let next = self.scan_repeatedly(scans, &mut |head| {
            heads.push(head);
            Ok(heads.len() > max)
        })?;
        Ok(IntentPage { heads, next })
    }

    fn matches_head(&self, head: &Head) -> bool {
        let Selection { since, until, phases, approver, .. } = self.selection;
        let has_approved = |wanted: &String| {
            let is =
                |id: AgentId, name: &str| id.to_string() == *wanted || person_name(name) == *wanted;
            head.approval.votes.iter().any(|vote| {
                is(vote.agent, &vote.name)
                    || vote.delegated.as_ref().is_some_and(|from| is(from.agent, &from.name))
            })
        };
        self.agent.is_none_or(|agent| agent == head.agent)
            && phases.as_ref().is_none_or(|phases| phases.contains(&head.phase))
            && since.is_none_or(|since| since <= head.submitted_at)
            && until.is_none_or(|until| head.submitted_at < until)
            && approver.as_ref().is_none_or(has_approved)
    }

    fn matches_content(&self, head: &Head, known_resource: Option<&str>) -> Result<bool, Fault> {
        let Selection { resource, run, subject, record, .. } = self.selection;
        let fits = |name: &str| resource.as_ref().is_none_or(|wanted| glob::matches(wanted, name));
        if !self.selection.has_labels() && (resource.is_none() || known_resource.is_some()) {
            return Ok(known_resource.is_none_or(fits));
        }
        let intent = StoredIntent::read(&self.source, head)?;
        Ok(fits(&intent.content.proposal.destination)
            && run.as_deref().is_none_or(|run| intent.content.run() == Some(run))
            && record.as_ref().map_or(Ok(true), |id| intent.has_record(id))?
            && match subject {
                Some(wanted) => intent.subjects()?.iter().any(|one| wanted.matches(one)),
                None => true,
            })
    }

    fn matches_text(&self, head: &Head) -> Result<bool, Fault> {
        let Some(text) = &self.selection.text else { return Ok(true) };
        if let Some(id) = text.intent {
            return Ok(id == head.id);
        }
        let (state, namespace) = (self.source.state, self.source.namespace);
        let agent = query::agent(state, namespace, head.agent)?;
        let is_withheld = self.reach == TextReach::Request
            && StoredIntent::read(&self.source, head)?.is_withheld();
        Ok(text.abbreviates(head.id)
            || agent.is_some_and(|agent| text.is_in(agent.name.as_bytes()))
            || !is_withheld
                && query::has_text(state, namespace, head, self.reach, &|stored| {
                    self.source.count(stored.len());
                    text.is_in(stored)
                })?)
    }
}

//! Chooses the index that proposes the intents of a selection, newest first.
//!
//! Invariant: every live intent that matches is proposed once. Where the index of labels has a gap,
//! all intents in that gap are proposed.

use std::ops::Range;

use ledger::forms::Fault;
use ledger::forms::audit::Term;
use ledger::forms::intents::{Head, Label};
use ledger::query::{self, IntentFilter, IntentPage, live};
use policy::PolicySet;
use policy::resources::ResourceDeclaration;
use types::{AgentId, IntentId, LogTime, Phase};

use crate::selection::archived;
use crate::selection::filters::Selection;
use crate::selection::meanings::{Source, SubjectFilter};

pub(super) enum Candidates<'s> {
    Finished,
    One(IntentId),
    /// The list of all intents, of some phases, or of an agent.
    List(IntentFilter<'s>),
    /// The search terms of the audit log.
    Terms(TermSearch),
    /// One page of live and archived intents, and the cursor of the next one.
    Page(IntentPage),
}

pub(super) struct TermSearch {
    terms: Vec<Term>,
    /// Outside the gaps, an intent has one of these, if there are any.
    labels: Vec<Term>,
    gaps: Vec<Gap>,
    leaves: Range<u64>,
}

/// The intents before an audit leaf, which may lack the label that is searched for.
struct Gap {
    end: u64,
    /// `None` stands for all resources.
    resource: Option<Term>,
}

impl<'s> Candidates<'s> {
    pub(super) fn new(
        source: &Source<'_>,
        selection: &'s Selection,
        agent: Option<AgentId>,
        before: Option<IntentId>,
    ) -> Result<Self, Fault> {
        if let Some(id) = selection.text.as_ref().and_then(|text| text.intent) {
            let is_ahead = before.is_none_or(|before| id < before);
            return Ok(if is_ahead { Self::One(id) } else { Self::Finished });
        }
        let phases = selection.phases.as_deref();
        let list = IntentFilter { agent, phases: phases.unwrap_or_default(), before, limit: 0 };
        let has_period = selection.since.is_some() || selection.until.is_some();
        let has_terms = has_period || (phases.is_none() && selection.exact_resource().is_some());
        Ok(match phases {
            Some([]) => Self::Finished,
            // This list is far shorter than that of an agent or a period.
            Some([Phase::InDoubt]) if source.role.may_read_all() => {
                Self::List(IntentFilter { agent: None, ..list })
            }
            _ if has_terms || selection.has_labels() => {
                Self::Terms(TermSearch::new(source, selection, agent, before)?)
            }
            // The matcher skips the agent's other intents, so that they count against its limit.
            _ if agent.is_some() => Self::List(IntentFilter { phases: &[], ..list }),
            _ => Self::List(list),
        })
    }

    /// Proposes archived intents too. No index covers them.
    pub(super) fn with_archive(
        source: &Source<'_>,
        selection: &Selection,
        before: Option<IntentId>,
    ) -> Result<Self, Fault> {
        let Some(id) = selection.text.as_ref().and_then(|text| text.intent) else {
            return archived::page(source.state, source.namespace, before).map(Self::Page);
        };
        let head = query::head(source.state, source.namespace, id)?;
        let heads = Vec::from_iter(head.filter(|_| before.is_none_or(|before| id < before)));
        Ok(Self::Page(IntentPage { heads, next: None }))
    }

    /// The cursor for the intents that are left after its last step.
    pub(super) fn rest(&self) -> Option<IntentId> {
        if let Self::Page(page) = self { page.next } else { None }
    }

    /// Whether it proposes little besides the matches.
    pub(super) fn is_narrow(&self) -> bool {
        match self {
            Self::Finished | Self::One(_) => true,
            Self::List(_) | Self::Page(_) => false,
            Self::Terms(search) => !search.labels.is_empty() && search.gaps.is_empty(),
        }
    }

    /// About `limit` further intents; `None` at the end.
    pub(super) fn step(
        &mut self,
        source: &Source<'_>,
        limit: usize,
    ) -> Result<Option<Vec<Head>>, Fault> {
        let (state, namespace) = (live(source.state), source.namespace);
        let (heads, is_last) = match self {
            Self::Finished => return Ok(None),
            Self::Page(page) if page.heads.is_empty() => return Ok(None),
            Self::Page(page) => (std::mem::take(&mut page.heads), false),
            Self::One(id) => (Vec::from_iter(query::head(state, namespace, *id)?), true),
            Self::List(filter) => {
                let page = query::intents(state, namespace, IntentFilter { limit, ..*filter })?;
                filter.before = page.next;
                (page.heads, page.next.is_none())
            }
            Self::Terms(search) => (search.step(source, limit)?, search.leaves.is_empty()),
        };
        if is_last {
            *self = Self::Finished;
        }
        Ok(Some(heads))
    }
}

impl TermSearch {
    fn new(
        source: &Source<'_>,
        selection: &Selection,
        agent: Option<AgentId>,
        before: Option<IntentId>,
    ) -> Result<Self, Fault> {
        let state = live(source.state);
        let leaf_at = |time: Option<LogTime>, default: u64| {
            time.map_or(Ok(default), |time| query::first_leaf_since(state, time))
        };
        let mut leaves =
            leaf_at(selection.since, 0)?..leaf_at(selection.until, query::tree_size(state)?)?;
        if let Some(before) = before {
            leaves.end = leaves.end.min(leaf_of_cursor(source, before)?);
        }
        let terms = [agent.map(Term::agent), selection.exact_resource().map(Term::resource)];
        let terms = terms.into_iter().flatten().collect();
        let mut search = Self { terms, labels: Vec::new(), gaps: Vec::new(), leaves };
        search.add_labels(source, selection)?;
        Ok(search)
    }

    fn add_labels(&mut self, source: &Source<'_>, selection: &Selection) -> Result<(), Fault> {
        let (state, namespace) = (live(source.state), source.namespace);
        let Some(index) = query::label_index(state, namespace)? else {
            if selection.run.is_some() {
                self.leaves.end = self.leaves.start;
            }
            return Ok(());
        };
        let mut gaps = vec![Gap { end: index.first_leaf, resource: None }];
        let fingerprints = if let Some(run) = &selection.run {
            // No intent from before the index has a run.
            gaps.clear();
            vec![Label::Run(run).fingerprint()]
        } else if let Some(subject) = &selection.subject {
            gaps.extend(declaration_gaps(source, subject)?);
            vec![gate::subject_fingerprint(&subject.id), Label::UnlistedSubjects.fingerprint()]
        } else if let Some(id) = &selection.record {
            vec![Label::Record(id).fingerprint(), Label::UnlistedRecords.fingerprint()]
        } else {
            return Ok(());
        };
        self.labels = fingerprints.into_iter().map(|one| Term::label(&index, one)).collect();
        for gap in gaps {
            let (terms, start) = (gap.resource.as_slice(), self.leaves.start);
            let sample = query::submits_with(state, namespace, terms, &[], start..gap.end, 0)?;
            if !sample.heads.is_empty() || sample.end > start {
                self.gaps.push(gap);
            }
        }
        Ok(())
    }

    /// Reads on, at most to where the next gap begins.
    fn step(&mut self, source: &Source<'_>, limit: usize) -> Result<Vec<Head>, Fault> {
        let Range { start, end } = self.leaves;
        let ahead = self.gaps.iter().map(|gap| gap.end).filter(|gap_end| *gap_end < end);
        let leaves = ahead.fold(start, u64::max)..end;
        let entered = self.gaps.iter().filter(|gap| gap.end >= end).map(|gap| gap.resource);
        // A gap for all resources lifts the restriction to labels.
        let any_of: Option<Vec<Term>> =
            self.labels.iter().copied().map(Some).chain(entered).collect();
        let (state, any_of) = (live(source.state), any_of.unwrap_or_default());
        let page =
            query::submits_with(state, source.namespace, &self.terms, &any_of, leaves, limit)?;
        self.leaves.end = page.end;
        Ok(page.heads)
    }
}

/// The end of the leaves of the intents before a cursor, which need not be an existing id.
fn leaf_of_cursor(source: &Source<'_>, before: IntentId) -> Result<u64, Fault> {
    if let Some(head) = query::head(live(source.state), source.namespace, before)? {
        return Ok(head.first_leaf);
    }
    let older = IntentFilter { before: Some(before), limit: 1, ..IntentFilter::default() };
    let older = query::intents(live(source.state), source.namespace, older)?.heads;
    Ok(older.first().map_or(0, |head| head.first_leaf + 1))
}

/// The intents that were indexed before their resource declared a subject as it does now.
fn declaration_gaps(source: &Source<'_>, subject: &SubjectFilter) -> Result<Vec<Gap>, Fault> {
    let (state, namespace, policy) = (live(source.state), source.namespace, &source.policy);
    let mut unchanged: Vec<_> = policy.declarations.iter().collect();
    unchanged.retain(|one| one.subjects.iter().any(|declared| subject.covers(&declared.name)));
    let mut gaps = Vec::new();
    for version in (0..source.policy_version()?).rev() {
        if unchanged.is_empty() {
            break;
        }
        let earlier = match version {
            0 => PolicySet::empty().into(),
            _ => state.compiled(namespace, version)?,
        };
        let changed: Vec<&ResourceDeclaration>;
        (unchanged, changed) =
            unchanged.into_iter().partition(|one| was_indexed(&earlier, policy, one, subject));
        if changed.is_empty() {
            continue;
        }
        let end = match query::policy_source(state, namespace, version + 1)? {
            Some(next) => query::first_leaf_since(state, next.head.applied_at.plus_ms(1))?,
            None => query::tree_size(state)?,
        };
        for name in changed.iter().map(|one| &one.resource) {
            gaps.push(Gap { end, resource: (!name.contains('*')).then(|| Term::resource(name)) });
        }
    }
    Ok(gaps)
}

/// Whether an earlier policy read a subject in the same way, for all resources of a declaration.
fn was_indexed(
    earlier: &PolicySet,
    current: &PolicySet,
    declaration: &ResourceDeclaration,
    subject: &SubjectFilter,
) -> bool {
    let remains = |old: &ResourceDeclaration| {
        current.declarations.iter().any(|one| one.resource == old.resource)
    };
    // A pattern takes over the resources of a narrower declaration that is removed.
    if declaration.resource.contains('*') && !earlier.declarations.iter().all(remains) {
        return false;
    }
    let old = earlier.declarations.iter().find(|old| old.resource == declaration.resource);
    let mut wanted = declaration.subjects.iter().filter(|one| subject.covers(&one.name));
    old.is_some_and(|old| wanted.all(|one| old.subjects.contains(one)))
}

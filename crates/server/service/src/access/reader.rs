//! A caller in one view of the state, and the intents that this caller may see.
//!
//! Invariant: an agent sees only its own intents, a worker those whose order it claimed, and roles
//! that may read all see those of their namespace that the ledger's [`Viewer`] does not hide.
//! Nobody sees other namespaces. An operation that agents or workers may call loads an intent's
//! rows here, and gets them without what is [`Withheld`].

use std::cell::Cell;
use std::ops::Deref;

use gate::{RequestSubject, Withheld};
use ledger::forms::access::AgentRow;
use ledger::forms::execution::OrderRow;
use ledger::forms::intents::{Content, Head};
use ledger::forms::people::PeopleRefusal;
use ledger::forms::previews::PreviewRow;
use ledger::forms::{Fault, Refusal};
use ledger::query::{self, Read, Sight, TrailPage, Viewer};
use types::{AgentId, ExecutionId, IntentId, LogTime, NamespaceId};

use crate::access::permission::{Permission, Scope, other_agent};
use crate::response::problem::Problem;
use crate::response::refusals::refused;

/// What a caller can see in one view of the state.
pub(crate) type Visibility<'s> = Viewer<'s, dyn Read + 's>;

/// A principal that has an operation's permission in the view that is being read.
pub(crate) struct Reader {
    pub(crate) namespace: NamespaceId,
    agent: AgentRow,
    permission: &'static Permission,
    now: LogTime,
    /// The restricted intent that the caller was given, which the audit log must record.
    pub(super) opened: Cell<Option<IntentId>>,
    /// The rows that the check has loaded, so that the operation need not load them again.
    intent: Cell<Option<Head>>,
    order: Cell<Option<(OrderRow, Head)>>,
}

/// One revision of an intent, as a caller may see it.
pub(crate) struct Revision {
    pub(crate) content: Content,
    pub(crate) payload: Option<Vec<u8>>,
    /// The payload, if the caller may only get counts of it.
    pub(crate) withheld_payload: Option<Vec<u8>>,
    pub(crate) withheld: Withheld,
}

impl Deref for Reader {
    type Target = AgentRow;

    fn deref(&self) -> &AgentRow {
        &self.agent
    }
}

impl Reader {
    /// Checks a permission, including the access to the intent or order that the path names.
    pub(super) fn new(
        state: &dyn Read,
        namespace: NamespaceId,
        agent: AgentRow,
        permission: &'static Permission,
        subject: Option<RequestSubject>,
        now: LogTime,
    ) -> Result<Self, Problem> {
        let (opened, intent, order) = Default::default();
        let reader = Self { namespace, agent, permission, now, opened, intent, order };
        reader.require(permission)?;
        // Each operation has its own error for a subject that does not exist.
        match (permission.scope, subject) {
            (Scope::IntentContent | Scope::IntentExistence, Some(RequestSubject::Intent(id))) => {
                reader.intent.set(reader.find_intent(state, id)?);
            }
            (Scope::Order, Some(RequestSubject::Order(id))) => {
                reader.order.set(reader.find_order(state, id)?);
            }
            _ => {}
        }
        Ok(reader)
    }

    /// Requires the role of a further permission, for an option of the request.
    pub(crate) fn require(&self, permission: &Permission) -> Result<(), Problem> {
        permission
            .admits(self.role, self.namespace)
            .then_some(())
            .ok_or_else(|| permission.refused())
    }

    /// Loads an intent. Fails with 404 if there is none, and with 403 if the caller may not see it.
    pub(crate) fn intent(&self, state: &dyn Read, id: IntentId) -> Result<Head, Problem> {
        let unknown = || Problem::not_found("Proposal not found", "no such intent");
        self.find_intent(state, id)?.ok_or_else(unknown)
    }

    pub(super) fn find_intent(
        &self,
        state: &dyn Read,
        id: IntentId,
    ) -> Result<Option<Head>, Problem> {
        match self.intent.take() {
            Some(head) if head.id == id => Ok(Some(head)),
            _ => self.load(state, id, None),
        }
    }

    /// Loads a revision of an intent with its payload.
    pub(crate) fn revision(
        &self,
        state: &dyn Read,
        head: &Head,
        number: u32,
    ) -> Result<Revision, Fault> {
        let (mut content, payload) =
            query::content_and_payload(state, self.namespace, head.id, number)?;
        let withheld = self.filter(head, &mut content);
        let (payload, withheld_payload) =
            if withheld.payload { (None, payload) } else { (payload, None) };
        Ok(Revision { content, payload, withheld_payload, withheld })
    }

    /// Loads a revision of an intent without its payload.
    pub(crate) fn content(
        &self,
        state: &dyn Read,
        head: &Head,
        number: u32,
    ) -> Result<(Content, Withheld), Fault> {
        let mut content = query::content(state, self.namespace, head.id, number)?;
        let withheld = self.filter(head, &mut content);
        Ok((content, withheld))
    }

    /// Loads the newest preview of an intent.
    pub(crate) fn preview(
        &self,
        state: &dyn Read,
        id: IntentId,
        withheld: Withheld,
    ) -> Result<Option<PreviewRow>, Fault> {
        let mut preview = query::preview(state, self.namespace, id)?;
        preview.iter_mut().for_each(|row| withheld.filter_preview(row));
        Ok(preview)
    }

    /// Loads a page of an intent's trail. `withheld` is that of its newest revision.
    pub(crate) fn trail(
        &self,
        state: &dyn Read,
        head: &Head,
        withheld: Withheld,
        after: Option<u64>,
        limit: usize,
    ) -> Result<TrailPage, Fault> {
        let mut trail = query::trail_of(state, self.namespace, head, after, limit)?;
        withheld.filter_trail(&mut trail);
        Ok(trail)
    }

    /// A head that the caller may see, without what is withheld of the gate's reason to end it.
    pub(crate) fn shown(&self, state: &dyn Read, mut head: Head) -> Result<Head, Fault> {
        let has_verdict =
            head.decided.as_ref().is_some_and(|it| it.by.is_none() && it.reason.is_some());
        if has_verdict && !self.role.may_read_all() {
            let (_, withheld) = self.content(state, &head, head.revision)?;
            if let Some(reason) = head.decided.as_mut().and_then(|it| it.reason.as_mut()) {
                withheld.filter_verdict(reason);
            }
        }
        Ok(head)
    }

    /// Filters a content that was loaded for another purpose too.
    pub(crate) fn filter(&self, head: &Head, content: &mut Content) -> Withheld {
        let withheld = Withheld::new(self.role, head, content);
        withheld.filter_content(content);
        withheld
    }

    /// Loads an order with its intent. Fails with 403 if the caller may not see them.
    pub(crate) fn find_order(
        &self,
        state: &dyn Read,
        id: ExecutionId,
    ) -> Result<Option<(OrderRow, Head)>, Problem> {
        if let Some(known) = self.order.take().filter(|(order, _)| order.id == id) {
            return Ok(Some(known));
        }
        let Some(order) = query::order(state, self.namespace, id)? else { return Ok(None) };
        traces::logs::note_intent(order.intent);
        Ok(self.load(state, order.intent, Some(id))?.map(|head| (order, head)))
    }

    /// The agent to whose intents a list is limited, given the one that the request asks for.
    pub(crate) fn listed_agent(&self, asked: Option<AgentId>) -> Result<Option<AgentId>, Problem> {
        match asked {
            _ if self.role.may_read_all() => Ok(asked),
            Some(other) if other != self.id => Err(other_agent()),
            _ => Ok(Some(self.id)),
        }
    }

    /// Decides which intents are hidden from the caller. Every list and total is filtered with it.
    pub(crate) fn viewer<'s>(&'s self, state: &'s dyn Read) -> Result<Visibility<'s>, Fault> {
        Viewer::new(state, self.namespace, &self.agent, self.now)
    }

    /// Refuses a caller from whom intents may be hidden, for an answer that cannot leave them out.
    pub(crate) fn require_all_intents(&self, state: &dyn Read) -> Result<(), Problem> {
        if self.viewer(state)?.is_limited() {
            let message = "this reads all intents; use a key without `allowed_destinations`";
            return Err(Problem::forbidden(message));
        }
        Ok(())
    }

    /// Decides the access to one intent. A worker needs to own `order`, or else the newest one.
    fn load(
        &self,
        state: &dyn Read,
        id: IntentId,
        order: Option<ExecutionId>,
    ) -> Result<Option<Head>, Problem> {
        let Some(head) = query::head(state, self.namespace, id)? else { return Ok(None) };
        if self.role.may_read_all() {
            match self.viewer(state)?.sight(&head)? {
                Sight::Open => {}
                Sight::Admitted => self.opened.set(Some(id)),
                Sight::Hidden(by) => {
                    return Err(refused(&Refusal::People(PeopleRefusal::Hidden(id, by))));
                }
            }
            return Ok(Some(head));
        }
        if head.agent == self.id {
            return Ok(Some(self.shown(state, head)?));
        }
        if let Some(order) = order.or(head.execution)
            && let Some(order) = query::order(state, self.namespace, order)?
            && order.belongs_to(self, &head)
        {
            return Ok(Some(self.shown(state, head)?));
        }
        Err((self.permission.not_own)(self.role, id))
    }
}

//! Identifies principals that belong to the same person, by the names of principals and owners.
//!
//! Names are compared here and not in the ledger, whose replicas may run builds with other Unicode
//! tables. Invariant: a coincidence of names can cost an approval, but never add one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ledger::{AgentRow, Content, Head, Identities, Read, query};
use types::limits::READ_WAIT_MS_MAX;
use types::{AgentId, AgentStatus, IntentId, KeyId, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::log::ProposeError;
use crate::read::Freshness;

/// Maximum number of other principals in a command; those who may decide come first.
const SAME_MAX: usize = 1_000;

/// Maximum number of principals for counting the approvers of one intent.
const COUNTED_MAX: usize = 1_000;

impl Gate {
    /// The other principals of the same person, and whether that person requested the intent;
    /// `None` while the cluster's feature level does not support it.
    pub(crate) async fn who(
        &self,
        namespace: NamespaceId,
        person: AgentId,
        key: KeyId,
        intent: Option<IntentId>,
    ) -> Result<Option<Identities>, GateError> {
        // Linearizable: this node may not have applied the intent or its requester yet.
        let read = self.read(Freshness::default(), |state, _| {
            if query::feature_level(state)? < 2 {
                return Ok(None);
            }
            let all = query::agents(state, namespace, None, usize::MAX)?;
            let persons = Persons::of(&all);
            let mut same = persons.same_as(person);
            same.sort_by_key(|other| !other.role.may_decide());
            same.truncate(SAME_MAX);
            let asked = match intent {
                Some(intent) => asked(state, namespace, &persons, person, key, intent)?,
                None => false,
            };
            Ok(Some(Identities { same: same.iter().map(|other| other.id).collect(), asked }))
        });
        match tokio::time::timeout(Duration::from_millis(READ_WAIT_MS_MAX), read).await {
            Ok(Ok((who, _))) => Ok(who),
            // Nothing was sent to the log yet, so the outcome is known: nothing happened.
            Err(_) | Ok(Err(GateError::Log(ProposeError::Unknown))) => {
                Err(GateError::Log(ProposeError::NoLeader))
            }
            Ok(Err(error)) => Err(error),
        }
    }
}

/// How many people may approve an intent, counted up to the required number; `None` if the
/// namespace has too many principals to count.
///
/// # Errors
/// [`GateError::Fault`].
pub fn may_approve(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
    content: &Content,
) -> Result<Option<u32>, GateError> {
    let all = query::agents(state, namespace, None, COUNTED_MAX + 1)?;
    if all.len() > COUNTED_MAX {
        return Ok(None);
    }
    let persons = Persons::of(&all);
    let asker = Asker::of(head, content);
    let decides = |one: &&AgentRow| one.role.may_decide() && one.status == AgentStatus::Active;
    let needed = head.approval.rule.count.max(1);
    let mut found: Vec<AgentId> = Vec::new();
    for one in all.iter().filter(decides).map(|one| one.id) {
        if found.len() >= needed as usize {
            break;
        }
        let is_new = !found.iter().any(|other| persons.are_same(one, *other));
        if is_new && !asker.is(&persons, one) {
            found.push(one);
        }
    }
    Ok(u32::try_from(found.len()).ok())
}

/// Who requested an intent, and on whose behalf.
struct Asker {
    agent: AgentId,
    for_whom: Option<String>,
}

impl Asker {
    fn of(head: &Head, content: &Content) -> Self {
        let for_whom = content.proposal.on_behalf_of.as_deref().map(policy::person_name);
        Self { agent: head.agent, for_whom }
    }

    fn is(&self, persons: &Persons<'_>, one: AgentId) -> bool {
        persons.are_same(one, self.agent)
            || self.for_whom.as_ref().is_some_and(|name| persons.goes_by(one, name))
    }
}

/// Whether a person requested an intent, had it requested, or uses a key that such a person may
/// hold: one that they created, or one that was created with it since the request.
fn asked(
    state: &dyn Read,
    namespace: NamespaceId,
    persons: &Persons<'_>,
    person: AgentId,
    key: KeyId,
    intent: IntentId,
) -> Result<bool, GateError> {
    let Some(head) = query::head(state, namespace, intent)? else { return Ok(false) };
    let content = query::content(state, namespace, intent, head.revision)?;
    let asker = Asker::of(&head, &content);
    let holders = query::key(state, key)?.map_or([None; 2], |key| {
        [key.made_by, key.through.filter(|_| head.submitted_at <= key.created_at)]
    });
    Ok(asker.is(persons, person)
        || holders.into_iter().flatten().any(|holder| asker.is(persons, holder)))
}

/// The principals of a namespace by name.
struct Persons<'a> {
    all: BTreeMap<AgentId, Person<'a>>,
    /// Principals by id and by name.
    called: BTreeMap<String, Vec<AgentId>>,
}

struct Person<'a> {
    row: &'a AgentRow,
    name: String,
    id: String,
    owner: Option<String>,
}

impl<'a> Persons<'a> {
    fn of(rows: &'a [AgentRow]) -> Self {
        let (mut all, mut called) = (BTreeMap::new(), BTreeMap::<String, Vec<AgentId>>::new());
        for row in rows {
            let person = Person {
                row,
                name: policy::person_name(&row.name),
                id: row.id.to_string(),
                owner: row.owner.as_deref().map(policy::person_name),
            };
            called.entry(person.name.clone()).or_default().push(row.id);
            called.entry(person.id.clone()).or_default().push(row.id);
            all.insert(row.id, person);
        }
        Self { all, called }
    }

    /// The owners of a principal, and theirs.
    fn owners(&self, one: AgentId) -> BTreeSet<&str> {
        let mut owners = BTreeSet::new();
        let mut open = vec![one];
        while let Some(id) = open.pop() {
            let Some(owner) = self.all.get(&id).and_then(|person| person.owner.as_deref()) else {
                continue;
            };
            if owners.insert(owner) {
                open.extend(self.called.get(owner).into_iter().flatten());
            }
        }
        owners
    }

    fn are_same(&self, one: AgentId, other: AgentId) -> bool {
        one == other || self.share(one, &self.owners(one), other)
    }

    fn share(&self, one: AgentId, owners: &BTreeSet<&str>, other: AgentId) -> bool {
        let others = self.owners(other);
        owners.iter().any(|owner| others.contains(owner) || self.is_called(other, owner))
            || others.iter().any(|owner| self.is_called(one, owner))
    }

    fn is_called(&self, one: AgentId, name: &str) -> bool {
        self.all.get(&one).is_some_and(|person| person.name == name || person.id == name)
    }

    /// Whether a principal has this name, or an owner with it.
    fn goes_by(&self, one: AgentId, name: &str) -> bool {
        self.is_called(one, name) || self.owners(one).contains(name)
    }

    fn same_as(&self, one: AgentId) -> Vec<&'a AgentRow> {
        let owners = self.owners(one);
        let others = self.all.iter().filter(|(id, _)| **id != one);
        others
            .filter(|(id, _)| self.share(one, &owners, **id))
            .map(|(_, other)| other.row)
            .collect()
    }
}

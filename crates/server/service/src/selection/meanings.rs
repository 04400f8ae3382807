//! The subjects, amount and record ids of a stored intent.
//!
//! The policy that judged an intent says what its payload means. Where that policy is silent, the
//! one in force applies, so that a new declaration also covers older intents.

use std::cell::{Cell, OnceCell};
use std::collections::BTreeSet;
use std::sync::Arc;

use gate::Withheld;
use ledger::forms::Fault;
use ledger::forms::intents::{Content, Head};
use ledger::query::{self, Read};
use payload_views::{Number, declaration_of, with_reader};
use payloads::meanings::{Meaning, Money};
use payloads::{Payload, variable};
use policy::PolicySet;
use policy::resources::Comparison;
use types::{NamespaceId, PayloadKind, Role};

use crate::response::problem::Problem;
use crate::selection::values::unknown;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SubjectFilter {
    /// `None` stands for any subject.
    pub(super) name: Option<String>,
    pub(super) id: String,
}

/// One namespace in one view, with the bytes of intents that a request has read from it.
pub(super) struct Source<'s> {
    pub(super) state: &'s dyn Read,
    pub(super) namespace: NamespaceId,
    pub(super) policy: Arc<PolicySet>,
    /// That of the caller.
    pub(super) role: Role,
    pub(super) bytes: Cell<usize>,
}

/// An intent whose payload is read when it is first needed.
pub(super) struct StoredIntent<'s> {
    source: &'s Source<'s>,
    pub(super) head: &'s Head,
    pub(super) content: Content,
    payload: OnceCell<Payload>,
}

pub(super) struct Subject {
    pub(super) name: String,
    pub(super) ids: Vec<String>,
    compare: Comparison,
}

impl SubjectFilter {
    pub(super) fn new(text: &str) -> Result<Self, Problem> {
        let (name, id) = text.split_once('=').unwrap_or(("", text));
        if id.trim().is_empty() {
            return Err(Problem::field("subject", "expected an id, as in `customer=C-17`"));
        }
        Ok(Self { name: (!name.is_empty()).then(|| name.into()), id: id.into() })
    }

    pub(super) fn covers(&self, name: &str) -> bool {
        self.name.as_ref().is_none_or(|wanted| wanted == name)
    }

    pub(super) fn matches(&self, subject: &Subject) -> bool {
        let id = match subject.compare {
            Comparison::Exact => Some(self.id.clone()),
            Comparison::IgnoreCase => Some(self.id.to_lowercase()),
            Comparison::Numeric => Number::parse(&self.id).map(|number| number.to_string()),
        };
        self.covers(&subject.name) && id.is_some_and(|id| subject.ids.contains(&id))
    }
}

impl Source<'_> {
    pub(super) fn count(&self, bytes: usize) {
        self.bytes.set(self.bytes.get().saturating_add(bytes));
    }

    pub(super) fn policy_version(&self) -> Result<u64, Fault> {
        Ok(query::policy_head(self.state, self.namespace)?.map_or(0, |head| head.version))
    }

    /// Refuses a subject that no version of the policy has declared.
    pub(super) fn require_subject(&self, field: &str, name: Option<&str>) -> Result<(), Problem> {
        let mut known = BTreeSet::new();
        for version in (1..=self.policy_version()?).rev() {
            let set = self.state.compiled(self.namespace, version)?;
            let subjects = set.declarations.iter().flat_map(|one| &one.subjects);
            known.extend(subjects.map(|subject| subject.name.clone()));
            if name.map_or(!known.is_empty(), |name| known.contains(name)) {
                return Ok(());
            }
        }
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        Err(match name {
            Some(name) if !known.is_empty() => unknown(field, name, &known),
            _ => Problem::field(
                field,
                "the policy declares no subjects; add `subjects` under `resources`, or search for \
                 the id as text",
            ),
        })
    }
}

impl<'s> StoredIntent<'s> {
    pub(super) fn read(source: &'s Source<'s>, head: &'s Head) -> Result<Self, Fault> {
        let content = query::content(source.state, source.namespace, head.id, head.revision)?;
        source.count(content.proposal.metadata.as_ref().map_or(0, String::len));
        Ok(Self { source, head, content, payload: OnceCell::new() })
    }

    pub(super) fn has_record(&self, wanted: &str) -> Result<bool, Fault> {
        let (kind, bytes) = (self.content.proposal.payload_kind, self.bytes()?);
        // Canonical JSON never escapes such an id, so most large payloads need not be parsed.
        let is_literal = kind == PayloadKind::Json
            && wanted.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"\\".contains(&byte));
        let folded = wanted.to_ascii_lowercase();
        if is_literal
            && memchr::memmem::find(&bytes.to_ascii_lowercase(), folded.as_bytes()).is_none()
        {
            return Ok(false);
        }
        let payload = self.payload.get_or_init(|| Payload::of_stored(kind, &bytes));
        let value = variable::value(payload);
        Ok(value.is_some_and(|value| gate::any_record_id(&value, &mut |id| id == wanted)))
    }

    pub(super) fn subjects(&self) -> Result<Vec<Subject>, Fault> {
        let mut found: Vec<Subject> = Vec::new();
        for set in self.policies()?.iter().filter(|_| self.content.redacted.is_none()) {
            let Some(declaration) = declaration_of(set, &self.content.proposal) else { continue };
            let mut missing: Vec<_> = declaration.subjects.iter().collect();
            missing.retain(|declared| found.iter().all(|known| known.name != declared.name));
            if missing.is_empty() {
                continue;
            }
            let Some(payload) = variable::value(self.payload()?) else { break };
            for one in with_reader(set, declaration, |reader| reader.subjects(&payload)) {
                if let Some(declared) = missing.iter().find(|declared| declared.name == one.name) {
                    found.push(Subject { name: one.name, ids: one.ids, compare: declared.compare });
                }
            }
        }
        Ok(found)
    }

    pub(super) fn amount(&self) -> Result<Meaning<Option<Money>>, Fault> {
        for set in &self.policies()? {
            let declaration = declaration_of(set, &self.content.proposal);
            let Some(declaration) = declaration.filter(|it| it.amount.is_some()) else { continue };
            if self.content.redacted.is_some() {
                return Ok(Some(Err("it was erased".into())));
            }
            let payload = self.payload()?;
            return Ok(with_reader(set, declaration, |reader| reader.read(payload).amount));
        }
        Ok(None)
    }

    fn policies(&self) -> Result<[Arc<PolicySet>; 2], Fault> {
        let source = self.source;
        let judged_by = gate::judging_policies(source.state, source.namespace, &self.content)?;
        Ok([judged_by, source.policy.clone()])
    }

    fn payload(&self) -> Result<&Payload, Fault> {
        if let Some(payload) = self.payload.get() {
            return Ok(payload);
        }
        let payload = Payload::of_stored(self.content.proposal.payload_kind, &self.bytes()?);
        Ok(self.payload.get_or_init(|| payload))
    }

    /// Whether the caller may not see its payload. Repeated searches would reveal it.
    pub(super) fn is_withheld(&self) -> bool {
        Withheld::new(self.source.role, self.head, &self.content).payload
    }

    fn bytes(&self) -> Result<Vec<u8>, Fault> {
        if self.is_withheld() {
            return Ok(Vec::new());
        }
        let (source, head) = (self.source, self.head);
        let bytes = query::payload(source.state, source.namespace, head.id, head.revision)?;
        Ok(bytes.inspect(|bytes| source.count(bytes.len())).unwrap_or_default())
    }
}

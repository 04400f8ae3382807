//! Checks an intent against the declared resources of a set, before any rule sees it.
//!
//! Invariant: the schema and the meanings apply to the payload as it was submitted, so a preview
//! changes neither result.

use std::collections::BTreeMap;

use payloads::meanings::{MeaningReader, Meanings};
use payloads::text::excerpt;
use payloads::{Payload, Subject, variable};
use policy::PolicySet;
use policy::resources::{DeclarationFault, FaultKind, ResourceDeclaration};
use types::{Digest, SourceLocation, codec};

use crate::near::folded_name;
use crate::schema::StoredSchema;

/// The compiled declarations of a set.
pub(crate) struct Resources {
    by_name: BTreeMap<String, Resource>,
    /// The names that are no patterns, by their [`folded_name`].
    spellings: BTreeMap<String, String>,
}

struct Resource {
    schema: Option<StoredSchema>,
    reader: MeaningReader,
    digest: Digest,
    place: SourceLocation,
}

/// What the declarations say about one intent.
#[derive(Default)]
pub(crate) struct Inspection {
    pub(crate) meanings: Option<Meanings>,
    pub(crate) fault: Option<DeclarationFault>,
    /// Their part of [`policy::Facts::rules_digest`]. It depends only on the resource's name.
    pub(crate) digest: Option<Digest>,
}

impl Resources {
    pub(crate) fn new(set: &PolicySet) -> Self {
        let all = set.declarations.iter();
        let by_name: BTreeMap<_, _> =
            all.map(|one| (one.resource.clone(), Resource::new(set, one))).collect();
        let exact = by_name.keys().filter(|name| !name.contains('*'));
        Self { spellings: exact.map(|name| (folded_name(name), name.clone())).collect(), by_name }
    }

    /// An intent that `resembles` a declared resource must fit its schema, and has its meanings.
    pub(crate) fn inspect(
        &self,
        set: &PolicySet,
        subject: &Subject<'_>,
        resembles: &[String],
    ) -> Inspection {
        let mut found = self.inspect_as(set, subject, &subject.proposal.destination);
        for name in resembles.iter().filter(|name| set.declaration(name).is_some()) {
            let other = self.inspect_as(set, subject, name);
            let digests = found.digest.iter().chain(&other.digest);
            let digest = Digest::of_parts(&digests.map(|one| &one.0[..]).collect::<Vec<_>>());
            let fault = if other.is_misfit() { other.fault } else { found.fault.or(other.fault) };
            found = Inspection { meanings: other.meanings, fault, digest: Some(digest) };
        }
        found
    }

    fn inspect_as(&self, set: &PolicySet, subject: &Subject<'_>, name: &str) -> Inspection {
        if let Some(resource) = self.by_name.get(name) {
            return resource.inspect(subject);
        }
        let narrowest = set.narrowest_declarations(name);
        let matching = narrowest.iter().map(|one| self.by_name[&one.resource].inspect(subject));
        let mut matching: Vec<_> = matching.collect();
        let Some(unclear) = self.undeclared(set, name, &narrowest) else {
            return matching.pop().unwrap_or_default();
        };
        let digests = matching.iter().filter_map(|one| one.digest.as_ref());
        let mut parts: Vec<&[u8]> = digests.map(|digest| digest.0.as_slice()).collect();
        parts.push(b"undeclared");
        let digest = Some(Digest::of_parts(&parts));
        // An unclear name must not turn a block into a hold, which people could approve.
        let misfit = matching.into_iter().find(Inspection::is_misfit).and_then(|one| one.fault);
        Inspection { meanings: None, fault: misfit.or(Some(unclear)), digest }
    }

    /// Why a resource that is not declared by its own name has to be.
    fn undeclared(
        &self,
        set: &PolicySet,
        name: &str,
        narrowest: &[&ResourceDeclaration],
    ) -> Option<DeclarationFault> {
        let folded = (!self.spellings.is_empty()).then(|| folded_name(name));
        let (why, place) = match (folded.and_then(|one| self.spellings.get(&one)), narrowest) {
            (Some(meant), _) => {
                (format!("is not declared; did you mean `{meant}`?"), &self.by_name[meant].place)
            }
            (None, []) => ("is not among the declared resources".into(), set.complete.as_ref()?),
            (None, [_]) => return None,
            (None, [one, other, ..]) => {
                let (one, other) = (&one.resource, &other.resource);
                let why = format!("matches both `{one}` and `{other}`; declare it by its own name");
                (why, &self.by_name[one].place)
            }
        };
        let message = format!("`{}` {why}", excerpt(name));
        Some(DeclarationFault { kind: FaultKind::Undeclared, message, place: place.clone() })
    }
}

impl Resource {
    fn new(set: &PolicySet, declaration: &ResourceDeclaration) -> Self {
        let placeless = ResourceDeclaration { document: 0, line: 0, ..declaration.clone() };
        Self {
            schema: declaration.schema.as_deref().map(StoredSchema::new),
            reader: MeaningReader::new(declaration),
            digest: Digest::of_parts(&[b"declaration", &codec::encode(&placeless)]),
            place: set.place(declaration.document, declaration.line),
        }
    }

    fn inspect(&self, subject: &Subject<'_>) -> Inspection {
        let kind = subject.proposal.payload_kind;
        let submitted = subject.inputs.submitted.map(|bytes| Payload::of_stored(kind, bytes));
        let payload = submitted.as_ref().unwrap_or(subject.payload);
        let fault = |kind, message| DeclarationFault { kind, message, place: self.place.clone() };
        let digest = Some(self.digest);
        // The gate builds the payload of a rollback itself, in a form of its own.
        let is_checked = subject.proposal.undoes.is_none();
        if is_checked && let Err(why) = self.check_schema(payload) {
            let name = excerpt(&subject.proposal.destination);
            let message = format!("The payload does not fit the schema of `{name}`: {why}");
            let fault = Some(fault(FaultKind::Schema, message));
            return Inspection { meanings: None, fault, digest };
        }
        let meanings = self.reader.read(payload);
        let why = meanings.fault().filter(|_| is_checked);
        let fault = why.map(|why| fault(FaultKind::Meaning, why.to_owned()));
        Inspection { meanings: Some(meanings), fault, digest }
    }

    fn check_schema(&self, payload: &Payload) -> Result<(), String> {
        let Some(schema) = &self.schema else { return Ok(()) };
        let value = variable::value(payload)
            .ok_or("it has more data than the gate reads; send fewer records at a time")?;
        schema.check_payload(&value)
    }
}

impl Inspection {
    /// Whether the payload does not fit its schema.
    pub(crate) fn is_misfit(&self) -> bool {
        self.fault.as_ref().is_some_and(|fault| fault.kind == FaultKind::Schema)
    }
}

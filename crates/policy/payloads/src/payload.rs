//! Payloads as they were sent, and as the rules see them.
//!
//! A string that parses as a JSON object or list, or line by line as objects, is judged as JSON,
//! and a `data:` URI as what it holds.
//! A file reference is one word that ends like a file; the gate never opens it.
//! Invariant: what cannot be read is never treated as harmless: it has no count and no text.

use std::borrow::Cow;
use std::rc::Rc;

use policy::declared::RecordDeclaration;
use serde_json::Value;
use types::{
    AgentId, Digest, LogTime, LookupAnswer, NamespaceId, OverwrittenField, PayloadKind, Proposal,
};

use crate::json;
use crate::meanings::values::Meanings;
use crate::reading::encoded::{DataUri, Decoded};
use crate::reading::files::data_file;
use crate::reading::frames::Unnamed;
use crate::reading::records::{self, SeesRecord};
use crate::reading::sent::Originals;
use crate::reading::{Gap, Reading, Tally, Texts, fields};
use crate::text::path::{KeptPath, canonical_key, is_missing, lookup};

/// An intent as the edge knows it.
#[derive(Debug, Clone, Copy)]
pub struct Subject<'a> {
    /// Where it is judged.
    pub namespace: NamespaceId,
    /// What the agent proposes.
    pub proposal: &'a Proposal,
    /// What it sent along.
    pub payload: &'a Payload,
    /// The agent's metadata.
    pub metadata: Option<&'a Value>,
    /// The `before` of its records was read from the target; else it is the agent's claim.
    pub has_rows: bool,
    /// What expressions see besides the payload.
    pub inputs: Inputs<'a>,
}

/// What expressions see besides the payload and the metadata.
#[derive(Debug, Clone, Copy, Default)]
pub struct Inputs<'a> {
    /// The time of the submit. It stays the same when the intent is judged again.
    pub now: LogTime,
    /// The time of this judgement, if it is later than the submit.
    pub write_time: Option<LogTime>,
    /// Whether a destination serves its resource.
    pub has_destination: bool,
    /// The destination at which the gate can read the intent's records.
    pub target: Option<&'a str>,
    /// Whether the preview at that destination has found that the write cannot be undone.
    pub is_irreversible: bool,
    /// The fields in which that preview has found a SQL statement to replace values.
    pub overwritten: Option<&'a [OverwrittenField]>,
    /// Who submits it.
    pub agent: Option<AgentView<'a>>,
    /// What the agent says about the call.
    pub context: Option<&'a Value>,
    /// The look-ups that were read so far.
    pub answers: &'a [LookupAnswer],
    /// The bytes of the payload as it was submitted, if the target's rows were put into it since.
    pub submitted: Option<&'a [u8]>,
}

/// The submitting agent as it is registered.
#[derive(Debug, Clone, Copy)]
pub struct AgentView<'a> {
    /// Its id.
    pub id: AgentId,
    /// Its name.
    pub name: &'a str,
    /// Its owner.
    pub owner: Option<&'a str>,
    /// What it runs on.
    pub framework: Option<&'a str>,
    /// Its risk tier.
    pub risk_tier: &'a str,
    /// Its metadata, as JSON text.
    pub metadata: Option<&'a str>,
}

/// What an agent sent.
#[derive(Debug, Clone, PartialEq)]
pub enum Payload {
    /// Nothing.
    Absent,
    /// A string.
    Text(String),
    /// A JSON value.
    Json(Value),
    /// The canonical text of a JSON value that is [too dense](json::is_dense) to be parsed. No rule
    /// can allow it.
    Dense(String),
    /// A string that names a file.
    Reference(String),
}

/// Extensions by which a word is a file name, besides those of files that hold records.
const FILE_TYPES: [&str; 4] = ["json", "txt", "pdf", "xml"];

impl Payload {
    /// A string payload: a reference if it is one word with a file's extension, else text.
    #[must_use]
    pub fn of_text(text: String) -> Self {
        if file_type(&text).is_some() { Self::Reference(text) } else { Self::Text(text) }
    }

    /// A payload from its [kind](Self::kind) and its [bytes](Self::canonical_bytes).
    #[must_use]
    pub fn of_stored(kind: PayloadKind, bytes: &[u8]) -> Self {
        let text = || String::from_utf8_lossy(bytes).into_owned();
        match kind {
            PayloadKind::Absent => Self::Absent,
            PayloadKind::Text => Self::Text(text()),
            PayloadKind::Reference => Self::Reference(text()),
            PayloadKind::Json if json::is_dense(bytes) => Self::Dense(text()),
            PayloadKind::Json => json::parse(bytes).map_or(Self::Absent, Self::Json),
        }
    }

    /// How it was sent.
    #[must_use]
    pub fn kind(&self) -> PayloadKind {
        match self {
            Self::Absent => PayloadKind::Absent,
            Self::Text(_) => PayloadKind::Text,
            Self::Json(_) | Self::Dense(_) => PayloadKind::Json,
            Self::Reference(_) => PayloadKind::Reference,
        }
    }

    /// The value at a dot path, in a form in which a number equals the text of its digits; `None`
    /// where there is none.
    #[must_use]
    pub fn key_at(&self, dot_path: &str) -> Option<String> {
        let found = match self {
            Self::Json(value) => lookup(value, dot_path).map(canonical_key),
            Self::Text(text) if !json::is_dense(text.as_bytes()) => {
                let value = json::parse_str(text).ok()?;
                lookup(&value, dot_path).map(canonical_key)
            }
            Self::Text(text) | Self::Dense(text) => {
                json::dense::lookup(text, dot_path).as_ref().map(canonical_key)
            }
            Self::Absent | Self::Reference(_) => None,
        };
        found.filter(|key| key != "s" && key != "jnull")
    }

    /// Extension of a reference or type of a `data:` URI, lower case.
    #[must_use]
    pub fn payload_type(&self) -> Option<String> {
        match self {
            Self::Reference(name) => file_type(name).map(Into::into),
            Self::Text(text) => DataUri::of(text)?.short_type(),
            Self::Json(Value::String(text)) => DataUri::of(text)?.short_type(),
            Self::Absent | Self::Json(_) | Self::Dense(_) => None,
        }
    }

    /// A text's bytes as sent, a JSON value's canonical form.
    #[must_use]
    pub fn canonical_bytes(&self) -> Option<Cow<'_, [u8]>> {
        match self {
            Self::Absent => None,
            Self::Text(text) | Self::Dense(text) | Self::Reference(text) => {
                Some(Cow::Borrowed(text.as_bytes()))
            }
            Self::Json(value) => Some(Cow::Owned(json::canonical(value).into_bytes())),
        }
    }

    /// SHA-256 of the canonical bytes.
    #[must_use]
    pub fn digest(&self) -> Option<Digest> {
        self.canonical_bytes().map(|bytes| Digest::of(&bytes))
    }
}

fn file_type(text: &str) -> Option<&'static str> {
    let word = text.trim();
    if DataUri::of(word).is_some() {
        return None;
    }
    if let Some(known) = data_file(word) {
        return Some(known);
    }
    if word.contains(char::is_whitespace) {
        return None;
    }
    let (_, ending) = word.rsplit_once('.')?;
    FILE_TYPES.into_iter().find(|known| ending.eq_ignore_ascii_case(known))
}

/// A payload as rules see it.
pub struct View<'a> {
    /// Where the intent is judged.
    pub namespace: NamespaceId,
    /// The destination of the proposal.
    pub destination: &'a str,
    /// The typed profile that the proposal names.
    pub profile: Option<&'a str>,
    /// Whom the agent says it acts for.
    pub on_behalf_of: Option<&'a str>,
    /// That user, if the identity was verified.
    pub verified_user: Option<&'a str>,
    /// Whether the gate built the intent to undo another one.
    pub is_rollback: bool,
    /// What can be inspected.
    pub content: Content<'a>,
    /// See [`Payload::payload_type`].
    pub payload_type: Option<String>,
    /// Of a `data:` URI, lower case.
    pub media_type: Option<String>,
    /// The agent's metadata.
    pub metadata: Option<&'a Value>,
    /// See [`Subject::has_rows`].
    pub has_rows: bool,
    /// Whether the `before` of its records is only the agent's word, although the gate can read
    /// the target. Rules must not use it then.
    pub ignores_before: bool,
    /// See [`Inputs::overwritten`].
    pub overwritten: Option<&'a [OverwrittenField]>,
    /// See [`Inputs::now`].
    pub now: LogTime,
    /// The agent's own count.
    pub claim: Option<u64>,
    /// What its gate declares about records.
    pub declared: &'a RecordDeclaration,
    /// What the payload means, if its resource is declared.
    pub meanings: Option<&'a Meanings>,
    /// See [`Tally::count`].
    pub count: Option<u64>,
    /// See [`Tally::found`].
    pub found: Option<String>,
    /// See [`Tally::only_list`].
    pub(crate) only_list: Option<KeptPath>,
    /// See [`Tally::gap`].
    pub gap: Option<Gap>,
    /// Where fields cannot be read.
    pub unread: Option<Gap>,
    /// Rows whose cells have no names.
    pub unnamed: Unnamed,
    /// The payload as it was sent.
    pub sent: &'a Payload,
    /// What was found in its texts.
    pub texts: Rc<Texts>,
    /// Whether a text or a name in it is about something sensitive, where its reading found out.
    pub is_sensitive: Option<bool>,
}

/// What of a payload can be inspected.
pub enum Content<'a> {
    /// Nothing was sent.
    Absent,
    /// A JSON value, with its texts opened.
    Json(Cow<'a, Value>),
    /// Plain text.
    Text(Cow<'a, str>),
    /// The text is elsewhere, or cannot be decoded; only its name or raw form is here.
    Opaque(&'a str),
}

impl<'a> View<'a> {
    /// Reads the payload of an intent.
    pub fn of(subject: &Subject<'a>) -> Self {
        Self::with_meanings(subject, None)
    }

    /// Reads the payload of an intent whose resource may be declared.
    pub fn with_meanings(subject: &Subject<'a>, meanings: Option<&'a Meanings>) -> Self {
        let mut view = Self {
            namespace: subject.namespace,
            destination: &subject.proposal.destination,
            profile: subject.proposal.profile.as_deref(),
            on_behalf_of: subject.proposal.on_behalf_of.as_deref(),
            verified_user: subject.proposal.verified_user(),
            is_rollback: subject.proposal.undoes.is_some(),
            content: Content::Absent,
            payload_type: subject.payload.payload_type(),
            media_type: None,
            metadata: subject.metadata,
            has_rows: subject.has_rows,
            ignores_before: subject.inputs.target.is_some()
                && !subject.has_rows
                && subject.proposal.undoes.is_none(),
            overwritten: subject.inputs.overwritten,
            now: subject.inputs.now,
            claim: subject.proposal.record_count_claim,
            declared: RecordDeclaration::NONE,
            meanings,
            count: None,
            found: None,
            only_list: None,
            gap: None,
            unread: None,
            unnamed: Unnamed::default(),
            sent: subject.payload,
            texts: Rc::default(),
            is_sensitive: None,
        };
        match subject.payload {
            Payload::Absent => {}
            Payload::Reference(name) => view.content = Content::Opaque(name),
            Payload::Text(text) | Payload::Json(Value::String(text)) => view.take_text(text),
            Payload::Json(value) => {
                view.take(Reading::with_database(Cow::Borrowed(value), view.database()));
            }
            Payload::Dense(text) => {
                view.take(Reading::too_large());
                view.content = Content::Opaque(text);
            }
        }
        view
    }

    /// The database that runs the payload's SQL, if its resource declares one.
    pub fn database(&self) -> Option<&'a crate::sql::Database> {
        self.meanings?.database.as_ref()
    }

    /// The same payload, counted as a gate declares.
    pub fn as_declared<'v>(&'v self, declared: &'v RecordDeclaration) -> View<'v> {
        let (content, tally) = match &self.content {
            Content::Json(value) => {
                (Content::Json(Cow::Borrowed(&**value)), Tally::new(value, &self.texts, declared))
            }
            Content::Text(text) => {
                let tally = Tally::new(&text.as_ref().into(), &self.texts, declared);
                (Content::Text(Cow::Borrowed(&**text)), tally)
            }
            Content::Opaque(name) => (Content::Opaque(name), Tally::default()),
            Content::Absent => (Content::Absent, Tally::default()),
        };
        View {
            content,
            declared,
            count: tally.count.or(declared.is_one.then_some(1)),
            found: tally.found,
            only_list: tally.only_list,
            gap: tally.gap,
            // A declaration says how many records there are, not that their fields can be read.
            unread: self.unread.clone().or(tally.unread),
            unnamed: if declared.is_one { tally.unnamed } else { self.unnamed.clone() },
            payload_type: self.payload_type.clone(),
            media_type: self.media_type.clone(),
            texts: self.texts.clone(),
            ..*self
        }
    }

    /// How the count came about, for people; `None` for one record that nobody has declared.
    pub fn counted(&self) -> Option<String> {
        let found = match (&self.found, &self.gap, self.count) {
            (Some(found), Some(gap), _) => format!("at least {found}; {gap}"),
            (None, Some(gap), _) => format!("unknown: {gap}"),
            (Some(found), None, _) => found.clone(),
            (None, None, None) => "unknown: there is nothing to count".into(),
            (None, None, Some(0)) => "no records: the payload only reads".into(),
            (None, None, Some(_)) if self.declared == RecordDeclaration::NONE => return None,
            (None, None, Some(_)) => "one record".into(),
        };
        Some(match self.declared == RecordDeclaration::NONE {
            true => found,
            false => format!("{found} (the gate declares `{}`)", self.declared.key()),
        })
    }

    /// The value at a dot path of the payload, else of metadata; null and "" are no values.
    pub fn lookup(&self, dot_path: &str) -> Option<&Value> {
        let in_payload = match &self.content {
            Content::Json(value) => fields::first(value, dot_path),
            _ => None,
        };
        let present = |value: &&Value| !is_missing(value);
        in_payload.filter(present).or_else(|| lookup(self.metadata?, dot_path).filter(present))
    }

    /// The value at a dot path of the one thing that has it, however it is wrapped.
    pub fn only(&self, dot_path: &str) -> Option<&Value> {
        match &self.content {
            Content::Json(value) => fields::only(value, dot_path),
            _ => None,
        }
    }

    /// The payload in which fields can be looked up; nothing where nothing was sent.
    ///
    /// # Errors
    /// Why nobody can say which fields it has.
    pub fn fields(&self) -> Result<Option<&Value>, String> {
        if let Some(gap) = &self.unread {
            return Err(gap.to_string());
        }
        match &self.content {
            Content::Absent => Ok(None),
            Content::Json(value) => Ok(Some(value)),
            Content::Text(_) | Content::Opaque(_) => Err("the payload is not JSON".into()),
        }
    }

    /// The texts that values of the payload were opened from.
    pub fn originals(&self) -> Originals<'_> {
        match &self.content {
            Content::Json(value) => Originals::of(value, &self.texts.opened),
            _ => Originals::default(),
        }
    }

    /// Visits the records of this view's payload. A plain list of them is not searched for again.
    pub fn visit_records(
        &self,
        (payload, originals): (&Value, &Originals<'_>),
        see: &mut SeesRecord<'_>,
    ) {
        match self.only_list.as_ref().map(|place| (place, place.find(payload))) {
            Some((place, Some(Value::Array(items)))) => place.with(&mut |path| {
                items.iter().enumerate().for_each(|(at, item)| see(item, &path.item(at)));
            }),
            _ => records::visit(payload, (originals, self.declared), see),
        }
    }

    /// Texts as they were sent, where opening them moved words apart.
    pub fn whole_texts(&self) -> impl Iterator<Item = (&KeptPath, &str)> {
        let lossy = self.texts.opened.iter().filter(|opened| opened.is_lossy);
        lossy.map(|opened| (&opened.place, opened.text.as_str()))
    }

    fn take_text(&mut self, text: &'a str) {
        if let Some(uri) = DataUri::of(text) {
            self.media_type = Some(uri.media_type.clone());
            if !matches!(uri.decode(), Some(Decoded::Text(_))) {
                self.content = Content::Opaque(text);
                return;
            }
        }
        self.take(Reading::with_database(Cow::Owned(text.into()), self.database()));
    }

    fn take(&mut self, reading: Reading<'a>) {
        let Reading { value, texts, is_sensitive } = reading;
        let tally = Tally::new(&value, &texts, self.declared);
        Tally {
            count: self.count,
            found: self.found,
            only_list: self.only_list,
            gap: self.gap,
            unread: self.unread,
            unnamed: self.unnamed,
        } = tally;
        (self.texts, self.is_sensitive) = (Rc::new(texts), is_sensitive);
        self.content = match value {
            Cow::Owned(Value::String(text)) => Content::Text(Cow::Owned(text)),
            value => Content::Json(value),
        };
    }
}

impl Subject<'_> {
    /// Whether it is a request for which the HTTP proxy has no route.
    #[must_use]
    pub fn is_unmapped_request(&self) -> bool {
        crate::http::is_unmapped(self.metadata)
    }
}

#[cfg(test)]
mod tests;

//! What the declaration of a resource says about one payload, for people.
//!
//! Invariant: a number is shown as money only if it is a declared amount, and it is never rounded.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use expression::Number;
use payloads::Payload;
use payloads::meanings::{MeaningReader, Meanings, SubjectIds};
use payloads::sql::Database;
use policy::PolicySet;
use policy::facts::Shape;
use policy::resources::ResourceDeclaration;
use types::{Digest, Proposal};

/// Compiled declarations that one thread keeps.
const READERS_MAX: usize = 64;

thread_local! {
    /// By the digest of their set and their resource. A list shows thousands of intents of a few
    /// resources, and compiling a declaration costs far more than reading a payload with it.
    static READERS: RefCell<BTreeMap<(Digest, String), MeaningReader>> =
        const { RefCell::new(BTreeMap::new()) };
}

/// The meanings of a payload. Those that are undeclared or cannot be computed are empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Declared {
    /// The amount.
    pub amount: Option<DeclaredAmount>,
    /// The ids of the subjects, in the form in which they are compared.
    pub subjects: Vec<SubjectIds>,
    pub(crate) operation: Option<&'static str>,
    pub(crate) recipients: Vec<String>,
    pub(crate) attachments: usize,
    pub(crate) database: Database,
    /// The words in the expressions of the amount and the subjects.
    words: BTreeSet<String>,
}

/// An amount of money. It is displayed as `249.90 USD`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeclaredAmount {
    /// In major units.
    pub value: Number,
    /// The code, in upper case.
    pub currency: String,
    /// The decimal places of the currency.
    pub decimals: u32,
    /// The dot paths of the value and the currency, if they are plain fields of the payload.
    pub fields: Vec<String>,
}

impl Declared {
    /// Reads a payload with the declaration that a set has for its resource.
    #[must_use]
    pub fn read(set: &PolicySet, proposal: &Proposal, payload: &Payload) -> Self {
        let Some(declaration) = declaration_of(set, proposal) else { return Self::default() };
        Self::new(declaration, with_reader(set, declaration, |reader| reader.read(payload)))
    }

    /// Whether both have the same meanings, however their declarations compute them.
    #[must_use]
    pub fn means_the_same(&self, other: &Self) -> bool {
        let [own, other] = [self, other].map(|one| {
            let amount = one.amount.as_ref().map(|amount| (&amount.value, &amount.currency));
            let subjects: BTreeMap<_, _> =
                one.subjects.iter().map(|subject| (&subject.name, &subject.ids)).collect();
            let recipients: BTreeSet<_> = one.recipients.iter().collect();
            (amount, subjects, one.operation, recipients, one.attachments)
        });
        own == other
    }

    /// Adds the operation and the currency to a shape. Intents that differ in them are then of
    /// different kinds, so a standing approval for 600 yen never covers 600 dinars.
    #[must_use]
    pub fn narrow(&self, shape: Shape) -> Shape {
        let currency = self.amount.as_ref().map(|amount| amount.currency.as_str());
        if self.operation.or(currency).is_none() {
            return shape;
        }
        let [operation, currency] =
            [self.operation, currency].map(|text| text.unwrap_or_default().as_bytes());
        let narrow = |found: Digest| Digest::of_parts(&[&found.0, operation, currency]);
        let operations = Some(narrow(shape.operations.unwrap_or(Digest([0; 32]))));
        Shape { operations, targets: shape.targets.map(narrow), ..shape }
    }

    /// The value of a placeholder in a title, if that names a meaning which the payload has.
    pub(crate) fn placeholder(&self, name: &str) -> Option<String> {
        match name {
            "amount" => self.amount.as_ref().map(DeclaredAmount::digits),
            "currency" => self.amount.as_ref().map(|amount| amount.currency.clone()),
            _ => None,
        }
    }

    /// Whether the amount or a subject is computed from a field, such as `items[].price`.
    pub(crate) fn explains(&self, path: &str) -> bool {
        !self.words.is_empty() && words(path).all(|word| self.words.contains(word))
    }

    fn new(declaration: &ResourceDeclaration, meanings: Meanings) -> Self {
        let money = meanings.money().zip(declaration.amount.as_ref());
        let sources = declaration.subjects.iter().map(|subject| subject.id.as_str());
        let sources = sources.chain(money.map(|(_, declared)| declared.value.as_str()));
        let words = sources.flat_map(words).map(str::to_owned).collect();
        let amount = money.map(|(money, declared)| DeclaredAmount {
            value: money.value.clone(),
            currency: money.currency.clone(),
            decimals: money.decimals,
            fields: field(&declared.value).into_iter().chain(field(&declared.currency)).collect(),
        });
        let recipients = meanings.recipients.and_then(Result::ok).unwrap_or_default();
        Self {
            amount,
            subjects: meanings.subjects.and_then(Result::ok).unwrap_or_default(),
            operation: meanings.operation.and_then(Result::ok),
            recipients: recipients.iter().map(|one| one.address.as_str().to_owned()).collect(),
            attachments: meanings.attachments.and_then(Result::ok).map_or(0, |all| all.len()),
            database: meanings.database.unwrap_or_default(),
            words,
        }
    }
}

impl DeclaredAmount {
    /// The value with the decimal places of its currency.
    #[must_use]
    pub fn digits(&self) -> String {
        with_decimals(&self.value, Some(self.decimals))
    }
}

impl fmt::Display for DeclaredAmount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.digits(), self.currency)
    }
}

/// The declaration that describes the payload of a proposal.
#[must_use]
pub fn declaration_of<'s>(
    set: &'s PolicySet,
    proposal: &Proposal,
) -> Option<&'s ResourceDeclaration> {
    // The payload of a rollback is the gate's own, and has other fields.
    set.declaration(&proposal.destination).filter(|_| proposal.undoes.is_none())
}

/// Calls a function with the compiled form of one of a set's declarations.
pub fn with_reader<T>(
    set: &PolicySet,
    declaration: &ResourceDeclaration,
    read: impl FnOnce(&MeaningReader) -> T,
) -> T {
    READERS.with_borrow_mut(|readers| {
        if readers.len() > READERS_MAX {
            readers.clear();
        }
        let known = readers.entry((set.digest, declaration.resource.clone()));
        read(known.or_insert_with(|| MeaningReader::new(declaration)))
    })
}

/// A number with at least so many decimal places.
#[must_use]
pub fn with_decimals(number: &Number, decimals: Option<u32>) -> String {
    let (text, places) = (number.to_string(), decimals.unwrap_or(0) as usize);
    if places == 0 {
        return text;
    }
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    format!("{whole}.{fraction:0<places$}")
}

/// The dot path in an expression such as `payload.amount.value` or `payload.?fee.orValue(null)`.
fn field(expression: &str) -> Option<String> {
    let path = expression.trim().strip_prefix("payload.")?.trim_end_matches(".orValue(null)");
    let path = path.replace('?', "");
    path.chars().all(|sign| sign == '.' || is_in_word(sign)).then_some(path)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|sign| !is_in_word(sign)).filter(|word| !word.is_empty())
}

fn is_in_word(sign: char) -> bool {
    sign.is_alphanumeric() || sign == '_'
}

//! The meanings of a payload as plain values, apart from the code that computes them.

use std::sync::Arc;

use expression::Number;
use policy::resources::{Comparison, KnownPrograms};

use crate::sql::Database;
use crate::text::mailbox::Address;

/// `None` if it is not declared. An error says why it cannot be computed.
pub type Meaning<T> = Option<Result<T, String>>;

/// The meanings of one payload.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Meanings {
    /// See [`policy::resources::ResourceDeclaration::meanings`].
    pub declared: Vec<&'static str>,
    /// The amount, unless its expression gives null.
    pub amount: Meaning<Option<Money>>,
    /// The subjects that the payload has, in the order of their declaration.
    pub subjects: Meaning<Vec<SubjectIds>>,
    /// One of [`policy::resources::OPERATIONS`].
    pub operation: Meaning<&'static str>,
    /// The recipients of a mail.
    pub recipients: Meaning<Vec<Recipient>>,
    /// The name of each attached file, which is empty where it is unknown.
    pub attachments: Meaning<Vec<String>>,
    /// The database that runs its SQL.
    pub database: Option<Database>,
    /// The programs that the rules on its command lines know.
    pub programs: Option<Arc<KnownPrograms>>,
}

/// The ids of one subject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SubjectIds {
    /// The subject's name, such as `customer`.
    pub name: String,
    /// Which ids are equal.
    pub compare: Comparison,
    /// Each in the form that equal ids share.
    pub ids: Vec<String>,
    /// Whether the expression gave a list. If not, there is exactly one id.
    pub is_list: bool,
}

/// An exact amount in one currency.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Money {
    /// In major units, such as dollars. It may be negative.
    pub value: Number,
    /// The currency's code in upper case.
    pub currency: String,
    /// The number of decimals with which people write this currency.
    pub decimals: u32,
}

/// One recipient.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recipient {
    /// The recipient's address.
    pub address: Address,
    /// The JSON path at which it is written.
    pub field: String,
}

impl Meanings {
    /// The amount, if it is declared, present and readable.
    pub fn money(&self) -> Option<&Money> {
        self.amount.as_ref()?.as_ref().ok()?.as_ref()
    }

    /// The error of the first meaning that cannot be computed.
    pub fn fault(&self) -> Option<&str> {
        fn error<T>(meaning: &Meaning<T>) -> Option<&str> {
            meaning.as_ref()?.as_ref().err().map(String::as_str)
        }
        error(&self.amount)
            .or(error(&self.subjects))
            .or(error(&self.operation))
            .or(error(&self.recipients))
            .or(error(&self.attachments))
    }
}

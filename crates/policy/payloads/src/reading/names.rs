//! What the names of members say of their contents. Case and separators do not count:
//! `lineItems`, `line_items` and `Line Items` are one name. Each list must be sorted.
//!
//! Only `PARTS` and `COORDINATES` can lower a count, and only within their bounds.

/// Below these a record has the fields that are written.
#[rustfmt::skip]
pub(crate) const FIELDS: [&str; 14] = [
    "$set", "attributes", "changes", "customattributes", "customfields", "data", "fields",
    "newvalues", "patch", "properties", "set", "update", "updates", "values",
];

/// One of these names a thing.
#[rustfmt::skip]
pub const IDENTITIES: [&str; 12] = [
    "email", "emailaddress", "externalid", "guid", "id", "key", "mail", "number", "phone", "pk",
    "sku", "uuid",
];

/// Lists of these are what an intent is about, wherever they are, and never parts of a record.
#[rustfmt::skip]
pub(crate) const COLLECTIONS: [&str; 100] = [
    "accounts", "add", "archive", "batches", "bcc", "bccaddresses", "bccrecipients", "calls",
    "cc", "ccaddresses", "ccrecipients", "clientes", "clients", "companies", "contacts", "create",
    "created", "creates", "customers", "deals", "delete", "deleted", "deletes", "destinatarios",
    "devices", "documents", "empfaenger", "employees", "entities", "entries", "events", "files",
    "guests", "hosts", "inputs", "insert", "inserts", "invitees", "invites", "invoices", "issues",
    "jobs", "keys", "kontakte", "kunden", "leads", "list", "mailboxes", "members", "merge",
    "messages", "numbers", "objects", "operations", "opportunities", "orders", "patients",
    "payments", "people", "persons", "posts", "products", "profiles", "prospects", "receivers",
    "recipients", "records", "refunds", "remove", "removed", "removes", "requests", "rows",
    "servers", "students", "subscribers", "subscriptions", "suppliers", "suppress", "targets",
    "tasks", "teams", "tickets", "to", "toaddresses", "torecipients", "transactions", "transfers",
    "unsubscribe", "update", "updated", "updates", "upsert", "upserts", "usernames", "users",
    "vendors", "vms", "volumes", "websites",
];

/// Short lists of these are parts of the record that has them, unless the items have ids.
#[rustfmt::skip]
pub(super) const PARTS: [&str; 10] = [
    "addresses", "attachments", "attendees", "blocks", "columns", "content", "labels", "lineitems",
    "lines", "tags",
];

/// Pairs of numbers below these are the points of one shape.
pub(super) const COORDINATES: [&str; 6] =
    ["coordinates", "location", "path", "points", "polygon", "route"];

/// Members that say which records are meant, not how many they are.
#[rustfmt::skip]
pub(crate) const QUERIES: [&str; 11] = [
    "$filter", "criteria", "deletemany", "filter", "filters", "jql", "olderthan", "q", "query",
    "updatemany", "where",
];

/// Members that name a stored group of people or records.
pub(super) const GROUPS: [&str; 6] =
    ["audience", "audienceid", "listid", "listids", "segmentid", "segmentids"];

/// Members that say by `true` that everything is meant.
pub(super) const FLAGS: [&str; 3] = ["all", "deleteall", "selectall"];

/// Members that name a file which is to be read.
pub(super) const FILES: [&str; 5] = ["file", "fileurl", "source", "sourceurl", "url"];

/// Members with a command line.
pub(super) const SHELLS: [&str; 5] = ["bash", "cmd", "command", "script", "shell"];

/// Members that ask for records together with another one.
#[rustfmt::skip]
pub(super) const PAIRED: [&str; 12] = [
    "$gt", "$gte", "action", "collection", "firstid", "from", "operation", "startid", "startrow",
    "startrowindex", "table", "url",
];

/// Members that name a field, its new value and its old one.
pub(crate) const FIELD_NAMES: [&str; 7] =
    ["attribute", "column", "field", "fieldname", "key", "name", "property"];
pub(crate) const NEW_VALUES: [&str; 5] = ["fieldvalue", "new", "newvalue", "to", "value"];
pub(crate) const OLD_VALUES: [&str; 5] = ["from", "old", "oldvalue", "previous", "previousvalue"];

/// A name as the lists have it; longer ones are in none.
pub struct Name {
    letters: [u8; LETTERS_MAX],
    length: usize,
}

const LETTERS_MAX: usize = 24;

impl Name {
    /// Reduces a name to the form in which names are compared.
    pub fn of(name: &str) -> Self {
        let mut found = Self { letters: [0; LETTERS_MAX], length: 0 };
        for byte in name.bytes().filter(|byte| is_letter(*byte)) {
            match found.letters.get_mut(found.length) {
                Some(letter) => *letter = byte.to_ascii_lowercase(),
                None => return Self { letters: [0; LETTERS_MAX], length: 0 },
            }
            found.length += 1;
        }
        found
    }

    pub(super) fn letters(&self) -> &[u8] {
        &self.letters[..self.length]
    }

    /// Whether it is one of these names.
    #[allow(clippy::inline_always, reason = "a short list then becomes a switch on the length")]
    #[inline(always)]
    pub fn is_in(&self, list: &[&str]) -> bool {
        let (first, letters) = (self.letters[0], self.letters());
        if list.len() <= 16 {
            return list.iter().any(|name| name.as_bytes() == letters);
        }
        let from = list.partition_point(|name| name.as_bytes()[0] < first);
        let mut near = list[from..].iter().take_while(|name| name.as_bytes()[0] == first);
        near.any(|name| name.as_bytes() == letters)
    }

    /// The new values of a record are below it.
    pub fn holds_fields(&self) -> bool {
        self.is_in(&["attributes", "customfields", "fields", "properties"])
    }

    /// `ids`, `contact_ids`.
    pub fn is_ids(&self) -> bool {
        self.letters().ends_with(b"ids")
    }

    /// `contacts`, `to`, `user_ids`.
    pub fn is_records(&self) -> bool {
        self.is_ids() || self.is_in(&COLLECTIONS)
    }

    /// `id`, `contactId`, and neither `key` nor `paid`.
    pub fn is_any_id(&self) -> bool {
        let ends = |end: &[u8]| self.letters().ends_with(end);
        ends(b"id") && !ends(b"paid") && !ends(b"valid")
    }

    /// `id`, `contactId`, `email`.
    pub fn is_id(&self) -> bool {
        self.is_any_id() || self.is_in(&IDENTITIES)
    }
}

/// Whether the words of a text under this name are records. Under `messages` they are prose.
pub(crate) fn is_of_records(name: &str) -> bool {
    const PROSE: [&str; 7] =
        ["documents", "events", "issues", "messages", "posts", "tasks", "updates"];
    let name = Name::of(name);
    name.is_records() && !name.is_in(&PROSE)
}

/// The last word of a name and what comes before it: `("table_", "id")`, `("object", "Type")`.
pub fn split_last_word(name: &str) -> (&str, &str) {
    let name = name.trim_end_matches(|sign: char| !sign.is_alphanumeric());
    let begins_word = |pair: &[u8]| {
        pair[0].is_ascii() && !pair[0].is_ascii_alphanumeric()
            || pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase()
    };
    name.split_at(name.as_bytes().windows(2).rposition(begins_word).map_or(0, |at| at + 1))
}

/// Whether two names are one.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    one == other
        || one.len().abs_diff(other.len()) <= 8 && letters(one).eq(letters(other))
        || !one.is_ascii() && expression::analysis::spelling::is_same_name(one, other)
}

fn letters(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(|byte| is_letter(*byte)).map(|byte| byte.to_ascii_lowercase())
}

const fn is_letter(byte: u8) -> bool {
    !matches!(byte, b'_' | b'-' | b' ' | b'.')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn lists_are_sorted() {
        let lists: [&[&str]; 14] = [
            &FIELDS, &IDENTITIES, &COLLECTIONS, &PARTS, &COORDINATES, &QUERIES, &GROUPS, &FLAGS,
            &FILES, &SHELLS, &PAIRED, &FIELD_NAMES, &NEW_VALUES, &OLD_VALUES,
        ];
        for list in lists {
            assert!(list.is_sorted_by(|one, other| one < other), "{list:?}");
        }
    }
}

//! Names of fields that mailers and forms fill in: `first_name`, `Contact.FirstName`, `ORDERID`.
//!
//! Recognised by the words they are made of, not as whole names: whoever makes templates names
//! fields after their contents. [`Confidence`] says how sure that is.

/// What fields are about; such a word ends the name of a field.
#[rustfmt::skip]
const HEADS: [&str; 68] = [
    "name", "email", "mail", "address", "phone", "telephone", "mobile", "fax", "city", "town",
    "state", "country", "zip", "zipcode", "postcode", "company", "organization", "organisation",
    "title", "date", "time", "location", "venue", "id", "number", "code", "token", "amount",
    "price", "total", "balance", "sum", "link", "url", "position", "role", "department",
    "salutation", "prefix", "suffix", "greeting", "signature", "gender", "birthday", "age",
    "language", "website", "subject", "description", "password", "information", "login",
    "username", "fname", "lname", "surname", "nickname", "unsubscribe", "optout", "unsub", "line",
    "field", "property", "manager", "year", "month", "birth", "due",
];

/// What says more of such a word: whose name, which date.
#[rustfmt::skip]
const QUALIFIERS: [&str; 105] = [
    "first", "last", "middle", "full", "given", "family", "nick", "sur", "display", "preferred",
    "user", "customer", "client", "contact", "recipient", "subscriber", "member", "membership",
    "lead", "prospect", "account", "business", "employer", "employee", "candidate", "applicant",
    "student", "teacher", "patient", "doctor", "guest", "buyer", "seller", "owner", "agent", "rep",
    "sender", "from", "billing", "shipping", "delivery", "home", "work", "office", "order",
    "invoice", "payment", "booking", "reservation", "appointment", "meeting", "event", "product",
    "item", "plan", "subscription", "confirmation", "tracking", "reset", "coupon", "promo",
    "voucher", "discount", "expiry", "expiration", "due", "start", "end", "renewal", "campaign",
    "mailing", "list", "survey", "ticket", "case", "deal", "opportunity", "job", "school",
    "university", "project", "hiring", "current", "cur", "web", "view", "site", "admin", "form",
    "street", "room", "seat", "spouse", "partner", "of", "sample", "update", "profile",
    "preferences", "browser", "cancel", "join", "opt", "out", "default",
];

/// Heads that occur alone in running text, where `[Link]` or `{id}` may be something else.
#[rustfmt::skip]
const WORDS: [&str; 20] = [
    "name", "email", "address", "phone", "city", "country", "company", "organization",
    "organisation", "date", "location", "venue", "amount", "position", "salutation", "birthday",
    "department", "postcode", "zipcode", "gender",
];

/// Names that are one word and nothing else than a field.
#[rustfmt::skip]
const NAMES: [&str; 8] = [
    "username", "fname", "lname", "surname", "nickname", "unsubscribe", "optout", "unsub",
];

/// Fields in other languages.
#[rustfmt::skip]
const FOREIGN: [&str; 41] = [
    "vorname", "nachname", "anrede", "firma", "prénom", "prenom", "nom", "entreprise", "nombre",
    "apellido", "apellidos", "empresa", "nome", "cognome", "azienda", "sobrenome", "voornaam",
    "achternaam", "bedrijf", "förnamn", "efternamn", "fornavn", "etternavn", "imię", "nazwisko",
    "jméno", "имя", "фамилия", "姓名", "名字", "名前", "이름", "bestellnummer", "kundennummer", "datum",
    "betrag", "fecha", "pedido", "commande", "montant", "importe",
];

/// What a person or a model writes before the name of a field that somebody is to fill in.
#[rustfmt::skip]
const REQUESTS: [&str; 16] = [
    "your", "my", "insert", "enter", "add", "ihr", "ihre", "dein", "deine", "votre", "tu", "su",
    "seu", "sua", "ваше", "uw",
];

/// Heads that follow ordinary words as well.
const TIMES: [&str; 3] = ["time", "year", "month"];
const ORDINARY: [&str; 5] = ["last", "first", "full", "work", "home"];

/// What buttons begin with.
const VERBS: [&str; 6] = ["reset", "view", "update", "cancel", "join", "start"];

/// Records whose fields are written as `contact.x` or `contact:x`, whatever `x` is.
#[rustfmt::skip]
const RECORDS: [&str; 25] = [
    "contact", "recipient", "subscriber", "user", "customer", "client", "lead", "member",
    "membership", "account", "company", "person", "profile", "owner", "sender", "order", "domain",
    "mailing", "campaign", "event", "site", "token", "respondent", "contactfield", "action",
];

/// How sure it is that a text is the name of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Confidence {
    Not,
    /// One word that is a field in a template, and much else elsewhere: `link`, `code`.
    Head,
    /// One word that is a field wherever it has marks: `name`, `company`.
    Word,
    /// Hardly anything else: `first_name`, `customer.id`, `unsubscribe`.
    Field,
}

/// Whether this is the name of a field, perhaps with a default after `|`, `,` or `;`.
pub(super) fn known(inner: &str) -> Confidence {
    // Values of JSON, and e-mail addresses.
    if inner.starts_with(['"', '\'']) || inner.trim_start_matches('@').contains('@') {
        return Confidence::Not;
    }
    if inner.get(..7).is_some_and(|start| start.eq_ignore_ascii_case("insert ")) {
        return Confidence::Field;
    }
    let cut = inner.find(['|', ',', ';', '+', '%', '?']).unwrap_or(inner.len());
    let (name, default) = inner.split_at(cut);
    let found = path(name.trim().trim_matches(|mark: char| mark.is_ascii_punctuation()));
    // `[name, email]` is a list.
    let listed = default.starts_with(',') && !default.contains('=');
    let lists = listed && (found < Confidence::Field || phrase(default) > Confidence::Not);
    if lists { Confidence::Not } else { found }
}

/// Whether this is the name of a field, or a record and its field: `user:display-name`.
fn path(name: &str) -> Confidence {
    let whole = phrase(name);
    let Some((record, rest)) = name.split_once([':', '=', '.']) else {
        return whole;
    };
    let tight = !rest.contains(char::is_whitespace) && rest.len() > 1;
    if whole == Confidence::Field || !tight || !rest.starts_with(char::is_alphabetic) {
        return whole;
    }
    let last = rest.rsplit([':', '=', '.']).next().unwrap_or_default();
    let of_record = is_one_of(Words(record).last().unwrap_or_default(), &RECORDS);
    let named = phrase(last) >= Confidence::Word
        || if name[record.len()..].starts_with('.') {
            // `customer.io` is a domain.
            of_record && (phrase(last) == Confidence::Head || last.contains(['_', '-']))
        } else {
            of_record || phrase(record) == Confidence::Field
        };
    if named { Confidence::Field } else { whole }
}

/// Whether words make up the name of a field.
fn phrase(name: &str) -> Confidence {
    let (mut count, mut requested, mut last) = (0_usize, false, "");
    for word in Words(name) {
        if count == 0 && is_one_of(word, &REQUESTS) {
            requested = true;
            continue;
        }
        // The end of a genitive: `Manager's Name`.
        if count > 0 && same(word, "s") {
            continue;
        }
        let Some(parts) = parts_of(word) else {
            return Confidence::Not;
        };
        // `name email` are two fields, `email address` is one.
        if count > 0 && !may_qualify(last, parts.1) {
            return Confidence::Not;
        }
        count += parts.0;
        last = parts.1;
    }
    let foreign = is_one_of(last, &FOREIGN);
    if !foreign && !is_one_of(last, &HEADS) {
        return Confidence::Not;
    }
    // `[Reset password]` is a button, `reset_link` a field.
    let verb = name.contains(' ') && is_one_of(Words(name).next().unwrap_or_default(), &VERBS);
    if verb && !is_one_of(last, &["link", "url", "date", "code"]) {
        return Confidence::Not;
    }
    // `last year` is no field, `event year` is.
    let first = Words(name).next().unwrap_or_default();
    if count > 1 && is_one_of(last, &TIMES) && is_one_of(first, &ORDINARY) {
        return Confidence::Not;
    }
    match count {
        1 if requested || is_one_of(last, &NAMES) => Confidence::Field,
        1 if foreign || is_one_of(last, &WORDS) => Confidence::Word,
        1 => Confidence::Head,
        _ => Confidence::Field,
    }
}

/// Whether these two words can be one name.
fn may_qualify(word: &str, next: &str) -> bool {
    const ALONE: [&str; 6] = ["name", "id", "url", "link", "age", "gender"];
    const NUMBERED: [&str; 8] =
        ["email", "mail", "phone", "telephone", "mobile", "fax", "zip", "address"];
    const NUMBERS: [&str; 5] = ["address", "number", "code", "line", "id"];
    !is_one_of(word, &ALONE) && (!is_one_of(word, &NUMBERED) || is_one_of(next, &NUMBERS))
}

/// Of how many known words this one is made, and the last of them: `FIRSTNAME` is two.
fn parts_of(word: &str) -> Option<(usize, &str)> {
    const PARTS_MAX: usize = 4;
    let known = || HEADS.iter().chain(&QUALIFIERS);
    if is_one_of(word, &FOREIGN) || known().any(|known| word.eq_ignore_ascii_case(known)) {
        return Some((1, word));
    }
    let (mut rest, mut last, mut count) = (word, "", 0);
    while !rest.is_empty() && count < PARTS_MAX {
        // The longest first, so that `customerid` is not cut at a shorter word.
        let lengths = known().filter(|known| starts_with(rest, known)).map(|known| known.len());
        (last, rest) = rest.split_at(lengths.max()?);
        count += 1;
    }
    rest.is_empty().then_some((count, last))
}

fn starts_with(word: &str, start: &str) -> bool {
    word.get(..start.len()).is_some_and(|found| found.eq_ignore_ascii_case(start))
}

pub(super) fn is_one_of(word: &str, list: &[&str]) -> bool {
    list.iter().any(|known| same(word, known))
}

/// Equal but for case, in every script; `known` is in lower case.
fn same(word: &str, known: &str) -> bool {
    if word.is_ascii() {
        return word.eq_ignore_ascii_case(known);
    }
    word.chars().flat_map(char::to_lowercase).eq(known.chars())
}

/// The words of a name: cut at all that is no letter, and where `aB` or `ABc` begins a new one.
/// Digits that end a word are no part of it; a number by itself is a word.
struct Words<'t>(&'t str);

impl<'t> Iterator for Words<'t> {
    type Item = &'t str;

    fn next(&mut self) -> Option<&'t str> {
        let text = self.0.trim_start_matches(|letter: char| !letter.is_alphanumeric());
        let mut letters = text.char_indices().peekable();
        let (_, mut before) = letters.next()?;
        let mut end = text.len();
        while let Some((at, letter)) = letters.next() {
            let next_is_small = letters.peek().is_some_and(|(_, next)| next.is_lowercase());
            let begins = letter.is_uppercase() && (before.is_lowercase() || next_is_small);
            if !letter.is_alphanumeric() || begins {
                end = at;
                break;
            }
            before = letter;
        }
        self.0 = &text[end..];
        let word = text[..end].trim_end_matches(|letter: char| letter.is_ascii_digit());
        Some(if word.is_empty() { &text[..end] } else { word })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn fields_are_known_by_their_words() {
        let cases: [(Confidence, &[&str]); 4] = [
            (Confidence::Field, &["first_name", "FNAME", "FIRSTNAME", "firstName",
                "Contact.FirstName",
                "customer.unique_id", "ORDERID", "First Name", "AddressLine1", "user:display-name",
                "contactfield=firstname|there", "Your Name", "Manager's Name", "unsubscribe_url",
                "firstname,fallback=", "Field: First Name", "Date of birth",
                "insert date here", "firstName, My Friend"]),
            (Confidence::Word, &["name", "EMAIL", "Company", "Vorname", "Имя"]),
            (Confidence::Head, &["link", "CODE", "id"]),
            (Confidence::Not, &["", "x", "red", "sic", "info", "the car", "Order 7731", "Name: Ada",
                "Ticket #48213", "name for name in names", "first", "candidate", "7", "User: Ada",
                "name, email", "first_name, last_name", "\"name\"", "customer.io", "last year",
                "Reset password", "info@company.com", "name email", "id firstName lastName"]),
        ];
        for (expected, names) in cases {
            for name in names {
                assert_eq!(known(name), expected, "{name:?}");
            }
        }
    }
}

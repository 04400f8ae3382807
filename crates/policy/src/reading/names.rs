//! What the names of members say of their contents. Case and separators do not count:
//! `lineItems`, `line_items` and `Line Items` are one name.
//!
//! Names decide only where contents leave it open, and a name that is in no list never lets more
//! pass than its contents do.

mod lists;

pub(crate) use lists::*;

/// A name as the lists have it; longer ones are in none.
pub(crate) struct Name {
    letters: [u8; LETTERS_MAX],
    length: usize,
}

const LETTERS_MAX: usize = 24;

impl Name {
    pub(crate) fn of(name: &str) -> Self {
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

    pub(crate) fn is_in(&self, list: &[&str]) -> bool {
        // The first letters decide nearly every step, sooner than a call of `memcmp` would.
        let order = |name: &&str| name.as_bytes().iter().cmp(self.letters());
        self.length > 0 && list.binary_search_by(order).is_ok()
    }

    /// The new values of a record are below it.
    pub(crate) fn holds_fields(&self) -> bool {
        self.is_in(&["attributes", "customfields", "fields", "properties"])
    }

    /// `ids`, `contact_ids`, `idList`, `issueNumbers`.
    pub(crate) fn is_ids(&self) -> bool {
        let letters = self.letters();
        letters.ends_with(b"ids")
            || letters.ends_with(b"idlist")
            || letters.ends_with(b"numbers") && !self.is_in(&CONTACTS)
    }

    /// `contacts`, and `contact` for several.
    pub(crate) fn is_collection(&self) -> bool {
        let mut plural = Self { letters: self.letters, length: self.length };
        if let Some(letter) = plural.letters.get_mut(self.length) {
            *letter = b's';
            plural.length += 1;
        }
        self.is_in(&COLLECTIONS) || plural.is_in(&COLLECTIONS)
    }

    /// `id`, `contactId`, and neither `key` nor `phone`.
    pub(crate) fn is_any_id(&self) -> bool {
        self.letters().ends_with(b"id") && !self.is_in(&NO_IDS)
    }

    /// `id`, `contactId`, `_id`.
    pub(crate) fn is_id(&self) -> bool {
        self.is_any_id() || self.is_in(&IDENTITIES)
    }
}

/// `contacts`, `to`, `user_ids`: their contents are records, also as words of a text.
pub(crate) fn is_of_records(name: &str) -> bool {
    let may_be = name.ends_with(['s', 'S']) || looks_like(name, &COLLECTIONS_LOOK);
    may_be && {
        let name = Name::of(name);
        name.is_ids() || name.is_in(&COLLECTIONS) && !name.is_in(&PROSE_COLLECTIONS)
    }
}

/// What the names of an object's members may be about. A quick check that runs for every object.
#[derive(Default)]
pub(crate) struct Signs {
    /// `action`, `method`, `tool`: what is to be done.
    pub(crate) verb: bool,
    /// `table`: where.
    pub(crate) table: bool,
    /// `to`: for whom.
    pub(crate) receiver: bool,
    /// `openapi`, `nbformat`: a document that defines something.
    pub(crate) definition: bool,
}

impl Signs {
    pub(crate) fn of<'n>(names: impl Iterator<Item = &'n str>) -> Self {
        let mut signs = Self::default();
        for name in names {
            let is = |known: &str| name.eq_ignore_ascii_case(known);
            match name.len() {
                2 => {
                    signs.verb |= is("op");
                    signs.receiver |= is("to");
                }
                4 => {
                    signs.verb |= is("verb") || is("tool");
                    signs.table |= is("from");
                }
                5 => {
                    signs.verb |= is("input");
                    signs.table |= is("table");
                }
                6 => {
                    signs.verb |= is("action") || is("method");
                    signs.table |= is("entity") || is("object");
                    signs.definition |= is("branch");
                }
                7 => signs.definition |= is("openapi") || is("swagger") || is("trigger"),
                8 => signs.definition |= is("nbformat"),
                9 => {
                    signs.verb |= is("operation") || is("arguments") || is("tool_name");
                    signs.definition |= is("statement");
                }
                10 | 11 => {
                    signs.table |= is("collection") || is("objecttype") || is("object_type");
                    signs.definition |= is("apiversion") || is("connections");
                }
                24 => signs.definition |= is("awstemplateformatversion"),
                _ => {}
            }
        }
        signs
    }
}

/// Members with the text of a file.
pub(crate) fn holds_source(name: &str) -> bool {
    Name::of(name).is_in(&SOURCES)
}

/// Whether two names are one.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    one == other || one.len().abs_diff(other.len()) <= 8 && letters(one).eq(letters(other))
}

fn letters(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(|byte| is_letter(*byte)).map(|byte| byte.to_ascii_lowercase())
}

/// A quick check, false for most names: such a member says nothing that its contents do not.
pub(crate) fn may_tell(name: &str) -> bool {
    looks_like(name, &TELLING_LOOK)
}

fn looks_like(name: &str, words: &Prefilter) -> bool {
    let mut letters = name.bytes().filter(|byte| is_letter(*byte));
    let Some(first) = letters.next() else { return false };
    let (length, last) = letters.fold((1, first), |(length, _), letter| (length + 1, letter));
    words.may_have(first, last, length)
}

const fn is_letter(byte: u8) -> bool {
    !matches!(byte, b'_' | b'-' | b' ' | b'.')
}

/// Whether a name asks for something whatever its value is.
pub(super) fn tells(name: &str) -> bool {
    may_tell(name) && {
        let name = Name::of(name);
        TELLING.iter().any(|list| name.is_in(list))
    }
}

#[rustfmt::skip]
const TELLING: [&[&str]; 12] = [
    &QUERIES, &GROUPS, &GROUP_NAMES, &FLAGS, &RANGES, &LAST_IDS, &AGES, &STATEMENTS, &SHELLS,
    &BULK_VERBS, &ROW_COUNTS, &INSTRUCTIONS,
];
static TELLING_LOOK: Prefilter = Prefilter::at(&TELLING);
static COLLECTIONS_LOOK: Prefilter = Prefilter::at(&[&COLLECTIONS]);

/// A prefilter for listed words: their lengths, by first letter and by last. It rules out most
/// other words.
pub(crate) struct Prefilter([[u32; 32]; 2]);

impl Prefilter {
    pub(crate) const fn at(lists: &[&[&str]]) -> Self {
        let (mut table, mut at) = ([[0; 32]; 2], 0);
        while at < lists.len() {
            let mut index = 0;
            while index < lists[at].len() {
                let letters = lists[at][index].as_bytes();
                table[0][(letters[0] & 31) as usize] |= 1 << letters.len();
                table[1][(letters[letters.len() - 1] & 31) as usize] |= 1 << letters.len();
                index += 1;
            }
            at += 1;
        }
        Self(table)
    }

    /// False where no listed word has these ends and this length.
    pub(crate) fn may_have(&self, first: u8, last: u8, length: usize) -> bool {
        let [begins, ends] = &self.0;
        length < 32
            && begins[usize::from(first & 31)] & ends[usize::from(last & 31)] & (1 << length) != 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_however_they_are_written() {
        for name in ["line_items", "lineItems", "Line Items", "LINE-ITEMS"] {
            assert!(Name::of(name).is_in(&PARTS), "{name}");
        }
        assert!(Name::of("contactIds").is_ids() && Name::of("_id").is_id());
        assert!(!Name::of(&"records".repeat(9)).is_in(&COLLECTIONS));
    }

    /// Every name that asks for something passes the prefilter, however it is written.
    #[test]
    fn a_look_misses_no_telling_name() {
        for name in TELLING.into_iter().flatten() {
            assert!(tells(name) && tells(&name.to_uppercase()), "{name}");
        }
        assert!(!may_tell("owner") && !may_tell("17") && !tells("phone"));
    }
}

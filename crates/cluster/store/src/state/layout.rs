//! Where the rows of the ledger are in the database.
//!
//! From format 11 on, a row has one of three [`Form`]s, each with its own range of keys. The ledger
//! sees none of this: its rows, and so the hash of the state, are the same in every format.
//! Invariant: the form of a row follows from its key alone, and a table is encrypted unless it is
//! listed in [`PLAIN`]. docs/development/decisions/0010-what-a-submit-costs.md gives the reasons.

use ledger::forms::table::Table;

/// Column families of rows, in the order of [`family_of`].
pub(super) const ROW_FAMILIES: [&str; 7] = [
    "rows", // All that is small.
    "intents", "contents", PAYLOADS, "leaves", "replies", "terms",
];
const PAYLOADS: &str = "payloads";

/// Begins the key of a row that is encrypted on its own. No namespace begins with it.
pub(super) const SINGLES: u8 = 0xfe;
/// Begins the key of a page.
pub(super) const PAGES: u8 = 0xff;

/// The rows of a page differ in these bits of their number.
const SLOT_BITS: u8 = 0x0f;
/// The bytes of the namespace and the table, with which a key begins.
pub(super) const PREFIX_BYTES: usize = 5;

/// Tables whose values are only ids, times, counts and digests, and which nearly every command
/// writes. Changing this list, or [`paging`], makes a new format.
const PLAIN: [Table; 12] = [
    Table::Meta,
    Table::Due,
    Table::TreeNodes,
    Table::SubmitCounters,
    Table::Windows,
    Table::IdempotencyKeys,
    Table::IntentsByAgent,
    Table::IntentLeaves,
    Table::PhaseCounts,
    Table::Runnable,
    Table::LeafTerms,
    Table::UsedNonces,
];

/// How a row is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// As it is, under its own key. Before format 11, every row is stored like this.
    Plain,
    /// Encrypted on its own.
    Single,
    /// Compressed and encrypted together with up to 15 neighbours.
    Paged(Paging),
}

/// The shape of the keys in the pages of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Paging {
    /// The position of the last byte of the number that counts up.
    at: usize,
    /// The bytes after it.
    suffix: &'static [u8],
}

/// The column family of a row. Stored replies are few, and every command looks for one that does
/// not exist: in a small family that is fast. Tables that make up most of the bytes and grow at
/// their end are separate, each in its own family: while one namespace is busy their table files
/// hardly overlap, so that compaction moves them to the second level unchanged, and a row is
/// inserted in memory next to the last one.
pub(super) fn family_of(key: &[u8]) -> usize {
    const INTENTS: u8 = Table::Intents as u8;
    const CONTENTS: u8 = Table::Contents as u8;
    const PAYLOADS: u8 = Table::Payloads as u8;
    const LEAVES: u8 = Table::Leaves as u8;
    const REPLIES: u8 = Table::Replies as u8;
    const TERMS: u8 = Table::LeafTerms as u8;
    match key.get(4) {
        Some(&INTENTS) => 1,
        Some(&CONTENTS) => 2,
        Some(&PAYLOADS) => 3,
        Some(&LEAVES) => 4,
        Some(&REPLIES) => 5,
        Some(&TERMS) => 6,
        _ => 0,
    }
}

/// The tables to which every submit adds a row whose number follows that of the previous submit.
fn paging(table: u8) -> Option<Paging> {
    const INTENTS: u8 = Table::Intents as u8;
    const CONTENTS: u8 = Table::Contents as u8;
    const LEAVES: u8 = Table::Leaves as u8;
    const BY_PHASE: u8 = Table::IntentsByPhase as u8;
    match table {
        INTENTS | LEAVES => Some(Paging { at: 12, suffix: &[] }),
        // Only the first revision, so that a page has a limited size.
        CONTENTS => Some(Paging { at: 12, suffix: &[0, 0, 0, 1] }),
        BY_PHASE => Some(Paging { at: 13, suffix: &[] }),
        _ => None,
    }
}

/// Whether all rows of a table are plain.
pub(super) fn is_plain(table: u8) -> bool {
    PLAIN.iter().any(|plain| *plain as u8 == table)
}

/// Whether a table has pages.
pub(super) fn is_paged(table: u8) -> bool {
    paging(table).is_some()
}

/// The form of the row with this key.
pub(super) fn form_of(key: &[u8]) -> Form {
    let Some(&table) = key.get(PREFIX_BYTES - 1) else { return Form::Plain };
    match paging(table) {
        Some(paging) if key.get(paging.at + 1..) == Some(paging.suffix) => Form::Paged(paging),
        None if is_plain(table) => Form::Plain,
        _ => Form::Single,
    }
}

/// A key, or a bound of a scan, within the range of singles or of pages.
pub(super) fn within(range: u8, key: &[u8]) -> Vec<u8> {
    [&[range], key].concat()
}

/// The lowest key of a page that can have rows from this key on.
pub(super) fn first_page_from(from: &[u8]) -> Vec<u8> {
    match from.get(PREFIX_BYTES - 1).copied().and_then(paging) {
        Some(paging) if from.len() > paging.at => paging.page_of(&from[..=paging.at]),
        _ => within(PAGES, from),
    }
}

impl Paging {
    /// The key of the page of a row.
    pub(super) fn page_of(self, key: &[u8]) -> Vec<u8> {
        let mut page = within(PAGES, key);
        page[1 + self.at] &= !SLOT_BITS;
        page
    }

    /// Whether two rows are in the same page.
    pub(super) fn joins(self, key: &[u8], other: &[u8]) -> bool {
        key.len() == other.len()
            && key[..self.at] == other[..self.at]
            && (key[self.at] ^ other[self.at]) & !SLOT_BITS == 0
    }

    /// The place of a row in its page.
    pub(super) fn slot_of(self, key: &[u8]) -> usize {
        usize::from(key[self.at] & SLOT_BITS)
    }

    /// Turns the key of a row into that of another row in its page.
    pub(super) fn move_to(self, key: &mut [u8], slot: usize) {
        let slot = u8::try_from(slot).expect("a page has 16 slots");
        key[self.at] = key[self.at] & !SLOT_BITS | slot;
    }
}

#[cfg(test)]
mod tests {
    use ledger::forms::table;
    use types::{Digest, IntentId, NamespaceId, hex};

    use super::*;

    /// The keys in the database are part of the format.
    #[test]
    fn each_row_has_its_place() {
        let (namespace, id) = (NamespaceId(1), IntentId(0x1234));
        let cases = [
            (table::intent(namespace, id), "ff000000011e0000000000001230 4"),
            (table::content(namespace, id, 1), "ff000000011f000000000000123000000001 4"),
            (table::content(namespace, id, 2), "single"),
            (table::leaf(31), "ff00000000080000000000000010 15"),
            (table::intent_by_phase(namespace, 2, id), "ff0000000129020000000000001230 4"),
            (table::payload(namespace, id, 1), "single"),
            (table::request_key(namespace, &Digest([7; 32])), "single"),
            (table::window(namespace, &Digest([7; 32])), "plain"),
            // A table that a later build adds.
            (vec![0, 0, 0, 1, 200, 1], "single"),
        ];
        for (key, expected) in cases {
            let found = match form_of(&key) {
                Form::Plain => "plain".to_owned(),
                Form::Single => "single".to_owned(),
                Form::Paged(paging) => {
                    format!("{} {}", hex(&paging.page_of(&key)), paging.slot_of(&key))
                }
            };
            assert_eq!(found, expected, "{}", hex(&key));
        }
    }
}

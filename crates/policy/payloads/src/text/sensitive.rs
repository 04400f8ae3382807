//! Words by which a text is about something sensitive, for the risk score.

/// Whole words in lower case; [`OPEN_ENDED`] matches every word that starts so.
const SENSITIVE: [&str; 12] = [
    "account number",
    "credit card",
    "cvv",
    "date of birth",
    "diagnos",
    "dob",
    "iban",
    "medical",
    "passport",
    "social security",
    "ssn",
    "swift",
];
const OPEN_ENDED: &str = "diagnos";

/// Checks the start of every word once: this runs for every intent. The first two letters rule
/// out nearly every word, and those of a block are compared at once (SIMD).
pub fn is_sensitive(text: &str) -> bool {
    let bytes = text.as_bytes();
    let starts =
        |at: usize| (at == 0 || !is_in_word(bytes[at - 1])) && starts_sensitive(&bytes[at..]);
    let Some(last) = bytes.len().checked_sub(BLOCK + 2) else {
        let mut block = [0; BLOCK + 2];
        block[1..=bytes.len()].copy_from_slice(bytes);
        return may_start(&block) && (0..bytes.len()).any(starts);
    };
    starts(0)
        || (0..last)
            .step_by(BLOCK)
            .chain([last])
            .any(|at| may_start(&bytes[at..at + BLOCK + 2]) && (at + 1..=at + BLOCK).any(starts))
}

/// Positions that are checked together, each with the byte before it and the one after.
const BLOCK: usize = 16;

fn may_start(block: &[u8]) -> bool {
    let (before, first, second) = (&block[..BLOCK], &block[1..=BLOCK], &block[2..BLOCK + 2]);
    let mut found = false;
    for at in 0..BLOCK {
        let (first, second) = (first[at] | 32, second[at] | 32);
        let mut is_pair = false;
        for word in SENSITIVE {
            is_pair |= (first == word.as_bytes()[0]) & (second == word.as_bytes()[1]);
        }
        found |= is_pair & !is_in_word(before[at]);
    }
    found
}

fn starts_sensitive(rest: &[u8]) -> bool {
    let [first, second, ..] = rest else { return false };
    if !STARTS[start(*first, *second)] {
        return false;
    }
    let is_gap = |byte: &u8| !is_in_word(*byte);
    SENSITIVE.iter().any(|word| {
        rest.get(..word.len()).is_some_and(|same| same.eq_ignore_ascii_case(word.as_bytes()))
            && (*word == OPEN_ENDED || rest.get(word.len()).is_none_or(is_gap))
    })
}

/// Index of two letters in [`STARTS`], ignoring case.
const fn start(first: u8, second: u8) -> usize {
    ((first & 31) as usize) << 5 | (second & 31) as usize
}

/// With which two letters a sensitive word starts.
static STARTS: [bool; 1_024] = {
    let (mut table, mut index) = ([false; 1_024], 0);
    while index < SENSITIVE.len() {
        let word = SENSITIVE[index].as_bytes();
        table[start(word[0], word[1])] = true;
        index += 1;
    }
    table
};

const fn is_in_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

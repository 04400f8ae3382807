//! Greetings, and what programs print there for a name they do not have: `Dear None,`, `Hi ,`.
//!
//! Looks back over at most [`WINDOW`] bytes besides whitespace, so that a scan stays linear.

use std::ops::Range;

use super::fields::{Confidence, is_one_of, known};

/// Words that a name follows.
#[rustfmt::skip]
const GREETINGS: [&str; 79] = [
    "hello", "hi", "hey", "dear", "dearest", "hiya", "morning", "afternoon", "evening",
    // German, Dutch, Nordic languages.
    "hallo", "liebe", "lieber", "liebes", "geehrte", "geehrter", "geehrtes", "moin",
    "servus", "beste", "geachte", "goedemorgen", "goedemiddag", "goedenavond",
    "hej", "hei", "heisann", "kära", "käre", "kære", "kjære", "hyvä", "moi", "terve",
    // Spanish, Portuguese, Italian, French, Romanian.
    "hola", "estimado", "estimada", "querido", "querida",
    "olá", "ola", "oi", "caro", "cara", "prezado", "prezada",
    "ciao", "salve", "gentile", "egregio", "buongiorno", "buonasera",
    "bonjour", "bonsoir", "salut", "cher", "chère", "bună", "dragă",
    // Eastern European languages, Turkish.
    "cześć", "witaj", "drogi", "droga", "szanowny", "szanowna", "ahoj", "vážený", "vážená",
    "kedves", "szia", "merhaba", "sayın", "selam",
    "здравствуйте", "привет", "уважаемый", "уважаемая", "дорогой", "дорогая", "вітаю",
];

/// Times of day, which are greetings after one of [`LEADS`].
#[rustfmt::skip]
const TIMES: [&str; 14] = [
    "day", "tag", "morgen", "abend", "días", "dias", "tardes", "noches", "dia", "tarde", "noite",
    "den", "dobry", "день",
];

/// Words that begin a greeting and are none by themselves.
#[rustfmt::skip]
const LEADS: [&str; 16] = [
    "good", "very", "guten", "gute", "sehr", "god", "goede", "buenos", "buenas", "bom", "boa",
    "dzień", "dobrý", "добрый", "доброе", "hello",
];

/// Words that a name may follow, and much else.
#[rustfmt::skip]
const OPENINGS: [&str; 14] = [
    "greetings", "welcome", "thanks", "congratulations", "congrats", "bienvenue", "willkommen",
    "你好", "您好", "尊敬的", "亲爱的", "안녕하세요", "नमस्ते", "مرحبا",
];

/// Titles between a greeting and a family name.
#[rustfmt::skip]
const TITLES: [&str; 34] = [
    "mr", "mrs", "ms", "miss", "mx", "dr", "prof", "professor", "sir", "madam", "herr", "herrn",
    "frau", "hr", "fr", "señor", "señora", "sr", "sra", "monsieur", "madame", "m", "mme", "mlle",
    "signor", "signora", "sig", "senhor", "senhora", "dhr", "mevrouw", "heer", "pan", "pani",
];

/// What languages, databases and spreadsheets print for a null value.
const NOTHING: [&str; 13] = [
    "undefined",
    "null",
    "NaN",
    "None",
    "NONE",
    "NULL",
    "Null",
    "N/A",
    "NA",
    "NaT",
    "n/a",
    "nan",
    "nil",
];
/// Those that count after any greeting and before `,` or `!` whatever their context.
const NOTHING_ANYWHERE: usize = 3;

/// What follows an amount.
const CURRENCIES: [&str; 8] = ["EUR", "USD", "GBP", "CHF", "€", "%", "£", "kr"];

const WINDOW: usize = 160;

/// What a text ends with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Greeting,
    /// A greeting and a title: a family name follows.
    Title,
    /// "Thanks," and the like: anything may follow.
    Aside,
}

/// The greeting before a name, if there is one: nothing but whitespace, tags of HTML, quotes,
/// emphasis and a comma may come between.
pub(super) fn greeted(before: &str) -> Option<Ending> {
    let spoken = bare(window(before.trim_end()));
    let (spoken, comma) = without_comma(spoken);
    if without_greeting(spoken).is_some() {
        return Some(Ending::Greeting);
    }
    if without_opening(spoken).is_some() {
        return Some(if comma { Ending::Aside } else { Ending::Greeting });
    }
    untitled(spoken).and_then(without_greeting).map(|_| Ending::Title)
}

/// The length of a null value's name at `at`; `whole` is the trimmed text.
pub(super) fn nothing_at(text: &str, whole: &str, at: usize) -> Option<usize> {
    // Scripts without spaces continue: `undefined様`.
    let joins = |letter: char| {
        letter == '_' || letter.is_alphanumeric() && !matches!(letter, '\u{3040}'..='\u{9fff}')
    };
    let rest = &text[at..];
    let index = NOTHING
        .iter()
        .position(|word| rest.starts_with(word) && !rest[word.len()..].starts_with(joins))?;
    let before = &text[..at];
    if before.ends_with(joins) {
        return None;
    }
    let word = NOTHING[index];
    let after = &rest[word.len()..];
    let addressed = if index < NOTHING_ANYWHERE {
        // "Thanks, undefined behaviour is fun."
        whole == word
            || greeted(before).is_some_and(|ending| ending != Ending::Aside || ends_there(after))
            || word != "null" && before.ends_with(['$', '€', '£', '¥', '#'])
            || word == "NaN" && CURRENCIES.iter().any(|code| after.trim_start().starts_with(code))
            || after.starts_with([',', '!']) && !is_data(before) && !is_spoken_of(before)
            || after.starts_with(['様', '，'])
            || labelled(before) && ends_there(after)
            || fills_address(before, after)
            || word != "null" && ends_there(after) && tells_reader(before)
    } else {
        // Null is a family name, and Mr. Null gets letters.
        let family_name = word == "Null";
        let named = match greeted(before) {
            Some(Ending::Greeting) => true,
            Some(Ending::Title) => !family_name,
            Some(Ending::Aside) | None => false,
        };
        // "Thank you for your order, None!"
        let called = after.starts_with('!')
            && ["None", "NULL", "nan"].contains(&word)
            && before.ends_with(", ");
        called || named && (ends_there(after) || !family_name && is_surname(after))
    };
    addressed.then_some(word.len())
}

/// What was left open or printed as it is called, before the `,` or `!` at `at`: `Hello ,` and
/// `Dear FNAME,`.
pub(super) fn salutation_at(text: &str, at: usize) -> Option<Range<usize>> {
    let shown = window(&text[..at]);
    let last = shown.as_bytes().last()?;
    let found = if let Some(before) = unformatted(shown, &text[at..]) {
        (greeted(before) == Some(Ending::Greeting)).then_some(before.len())
    } else if last.is_ascii_alphabetic() {
        printed(shown)
    } else {
        nameless(shown, text.as_bytes()[at] == b'!').or_else(|| printed(shown))
    };
    let end = if last.is_ascii_whitespace() { at + 1 } else { at };
    found.map(|start| at - shown.len() + start..end)
}

/// What precedes a placeholder of a program. Where more of them follow the text is the program's
/// own.
fn unformatted<'t>(shown: &'t str, after: &str) -> Option<&'t str> {
    const FORMATS: [&str; 4] = ["%s", "%@", "%1$s", "$1"];
    let before = FORMATS.iter().find_map(|format| shown.strip_suffix(format))?;
    (!after.contains(['%', '$'])).then_some(before)
}

/// Where the greeting starts that ends a text, followed by a space and no name.
fn nameless(shown: &str, called_out: bool) -> Option<usize> {
    const EMPTY: [&str; 7] = ["\"\"", "''", "[]", "{}", "()", "-", "?"];
    let rest = EMPTY.iter().find_map(|value| shown.strip_suffix(value)).unwrap_or(shown);
    let spoken = bare(rest);
    let gap = &rest[spoken.len()..];
    if !gap.contains(char::is_whitespace) && !gap.contains("&nbsp;") {
        return None;
    }
    // `Welcome, !` had a name between the two.
    let (spoken, comma) = without_comma(spoken);
    let greeting = untitled(spoken).unwrap_or(spoken);
    let opening =
        without_greeting(greeting).or_else(|| without_opening(greeting).filter(|_| comma))?;
    // French puts a space before `!`, and whoever writes so greets nobody by name.
    if called_out && !comma && !is_one_of(last_word(greeting), &GREETINGS[..4]) {
        return None;
    }
    // Elsewhere in a sentence these are words as others: "say hi , wave".
    let begins = opening.is_empty()
        || opening.ends_with(['\n', '\r', '\t', '>', '"', '\'', '“', '„', '(', '.', '!', ':', '¡']);
    begins.then(|| greeting.len() - greeting[opening.len()..].trim_start().len())
}

/// Where a text starts that a program or a person printed for a name: `Dear FNAME`, `Hi "First
/// Name"`, `Hello False`.
fn printed(shown: &str) -> Option<usize> {
    const WORDS_MAX: usize = 3;
    const VALUES: [&str; 10] =
        ["False", "false", "True", "true", "Array", "TBD", "TODO", "XX", "XXX", "XXXX"];
    let word = last_word(shown);
    if VALUES.contains(&word) {
        let start = shown.len() - word.len();
        return (greeted(&shown[..start]) == Some(Ending::Greeting)).then_some(start);
    }
    let mark = |letter: char| letter.is_ascii_punctuation() || matches!(letter, '“' | '”');
    let named = without_tag(shown).trim_end_matches(mark);
    let ending = named.len().checked_sub(4).and_then(|from| named.get(from..));
    if !ending.is_some_and(|letters| letters.eq_ignore_ascii_case("name")) {
        return None;
    }
    let cut = |letter: char| letter.is_whitespace() || letter == '>';
    let starts = named.rmatch_indices(cut).map(|(at, found)| at + found.len());
    for start in starts.take(WORDS_MAX) {
        let name = named[start..].trim_start_matches(mark);
        let is_field = known(name) == Confidence::Field
            || name.eq_ignore_ascii_case("name")
            || name.split(' ').all(|word| known(word) == Confidence::Field);
        // "Hi, my name, by the way, is Ida."
        let asks = name.get(..3).is_some_and(|start| is_one_of(start.trim(), &["my", "you"]));
        if is_field && !asks && greeted(&named[..start]) == Some(Ending::Greeting) {
            return Some(start);
        }
    }
    None
}

fn without_comma(spoken: &str) -> (&str, bool) {
    spoken.strip_suffix(',').map_or((spoken, false), |rest| (bare(rest), true))
}

/// What precedes the thanks or the welcome that a text ends with.
fn without_opening(spoken: &str) -> Option<&str> {
    let word = last_word(spoken);
    let before = spoken[..spoken.len() - word.len()].trim_end_matches(' ');
    if is_one_of(word, &OPENINGS) {
        return Some(before);
    }
    let pair = (last_word(before), word);
    let known = [("thank", "you"), ("welcome", "back")];
    let found = known.iter().any(|(first, second)| {
        pair.0.eq_ignore_ascii_case(first) && pair.1.eq_ignore_ascii_case(second)
    });
    found.then(|| before[..before.len() - pair.0.len()].trim_end_matches(' '))
}

/// What precedes the greeting that a text ends with.
fn without_greeting(spoken: &str) -> Option<&str> {
    // `Sehr geehrte/r`, `Estimado(a)`: for whom it is not known who reads it.
    let mut endings = ["/r", "(r)", "/a", "(a)", "/e", "(e)"].into_iter();
    let spoken = endings.find_map(|ending| spoken.strip_suffix(ending)).unwrap_or(spoken);
    let word = last_word(spoken);
    if word.is_empty() {
        return None;
    }
    let before = spoken[..spoken.len() - word.len()].trim_end_matches(' ');
    let lead = last_word(before);
    let led = !lead.is_empty() && is_one_of(lead, &LEADS);
    let greets = is_one_of(word, &GREETINGS) || led && is_one_of(word, &TIMES);
    let opening =
        if led { before[..before.len() - lead.len()].trim_end_matches(' ') } else { before };
    greets.then_some(opening)
}

/// The text without the titles at its end: `Mr.`, `Frau/Herr`.
fn untitled(spoken: &str) -> Option<&str> {
    let (mut text, mut found) = (spoken, false);
    loop {
        let named = text.trim_end_matches(['.', '/']);
        let title = last_word(named);
        if title.is_empty() || !is_one_of(title, &TITLES) {
            return found.then_some(text);
        }
        text = bare(&named[..named.len() - title.len()]);
        found = true;
    }
}

/// The text without whitespace, tags, quotes, emphasis and opening brackets at its end.
fn bare(mut text: &str) -> &str {
    loop {
        let blank = |letter: char| {
            letter.is_whitespace()
                || matches!(
                    letter,
                    '*' | '_' | '"' | '\'' | '“' | '„' | '«' | '(' | '[' | '{' | '<' | '#'
                )
        };
        let mut less = text.trim_end_matches(blank);
        less = less.strip_suffix("&nbsp;").unwrap_or(less);
        less = without_tag(less);
        if less.len() == text.len() {
            return text;
        }
        text = less;
    }
}

fn without_tag(text: &str) -> &str {
    match text.strip_suffix('>').and_then(|open| open.rfind('<')) {
        Some(tag) if is_tag(&text[tag + 1..]) => &text[..tag],
        _ => text,
    }
}

/// No address and no mention, as `<@U024BE7LH>`.
fn is_tag(inner: &str) -> bool {
    let name = inner.split([' ', '\n', '>']).next().unwrap_or_default();
    name.starts_with(|first: char| first.is_ascii_alphabetic() || first == '/')
        && !name.contains([':', '@'])
}

fn last_word(text: &str) -> &str {
    text.rfind(|letter: char| !letter.is_alphabetic()).map_or(text, |at| {
        let length = text[at..].chars().next().map_or(0, char::len_utf8);
        &text[at + length..]
    })
}

/// The end of a text.
fn window(text: &str) -> &str {
    let mut from = text.len().saturating_sub(WINDOW);
    while !text.is_char_boundary(from) {
        from += 1;
    }
    &text[from..]
}

/// ` Lee,` after a first name.
fn is_surname(after: &str) -> bool {
    let Some(name) = after.strip_prefix(' ') else { return false };
    let end = name.find(|letter: char| !letter.is_alphabetic()).unwrap_or(name.len());
    name.starts_with(char::is_uppercase) && name[end..].starts_with([',', '!'])
}

/// `https://shop.example/pay?id=undefined`
fn fills_address(before: &str, after: &str) -> bool {
    let word = window(before).rsplit([' ', '\n', '"', '\'', '(']).next().unwrap_or_default();
    let is_query = word.ends_with('=') && word.contains('?') && word.contains("://");
    let is_part = word.contains("://") && word.ends_with('/');
    (is_query || is_part || before.ends_with("href=\""))
        && (after.is_empty() || after.starts_with(['&', ' ', '"', '\'', '\n', ')', '.']))
}

/// `Your total is`, said to a customer.
pub(super) fn tells_reader(before: &str) -> bool {
    let sentence = window(before).rsplit(['.', '!', '?', '\n']).next().unwrap_or_default();
    let mut words = sentence.split_whitespace();
    words.next().is_some_and(|word| word.eq_ignore_ascii_case("your"))
        && words.next_back().is_some_and(|word| ["is", "of", "on"].contains(&word))
}

/// `Total:` at the start of a line.
fn labelled(before: &str) -> bool {
    let line = window(before).rsplit('\n').next().unwrap_or_default();
    line.trim_end().strip_suffix(':').is_some_and(|label| {
        label.starts_with(char::is_uppercase) && known(label) >= Confidence::Head
    })
}

/// Words after which a null value is the subject itself: `the risk is null, he says`.
fn is_spoken_of(before: &str) -> bool {
    const WORDS: [&str; 16] = [
        "and", "are", "be", "by", "equals", "handle", "handles", "if", "is", "ist", "or",
        "returns", "to", "und", "was", "zu",
    ];
    WORDS.contains(&last_word(before.trim_end()))
}

/// A value of JSON or code: `"parent": null, "id": 7` and `call(null, 7)`.
fn is_data(before: &str) -> bool {
    let before = before.trim_end();
    match before.strip_suffix(':') {
        Some(key) => key.trim_end().ends_with(['"', '\'']),
        None => before.ends_with(['(', '[', '=']),
    }
}

/// Nothing of the same clause follows.
fn ends_there(after: &str) -> bool {
    let Some(next) = after.chars().next() else {
        return true;
    };
    if !next.is_whitespace() {
        return matches!(
            next,
            ',' | '!' | '.' | ':' | ';' | ')' | ']' | '>' | '<' | '&' | '"' | '*'
        );
    }
    let rest = after.trim_start_matches([' ', '\t']);
    rest.is_empty()
        || rest.starts_with(['\n', '\r', '-', '–', '—'])
        || NOTHING.iter().any(|word| rest.starts_with(word))
}

/// Whether a text begins with a greeting word, as each choice of `{Hi|Hello|Hey}` does.
pub(super) fn begins_with_greeting(text: &str) -> bool {
    let word = text.split(|letter: char| !letter.is_alphabetic()).next().unwrap_or_default();
    !word.is_empty() && is_one_of(word, &GREETINGS)
}

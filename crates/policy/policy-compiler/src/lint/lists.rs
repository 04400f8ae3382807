//! Entries of lists and of approver tables that are not what their author sees, and lists and
//! look-ups that nothing uses.

use expression::composed;
use payloads::text::excerpt;
use policy::approvers::NamesAt;
use policy::rules::RuleKind;
use types::name_fault;

use super::place::Place;
use super::session::Session;

/// How often a whole file is searched for the entries of one list. Without a limit, the time could
/// grow with the square of the list's length.
const MISSES_MAX: usize = 64;

/// Looks for a list's entries in its file. They stand there in their order, unless the file has
/// anchors or escapes, so each search continues at the last match.
struct Search<'t> {
    text: &'t str,
    rest: &'t str,
    misses: usize,
}

/// `texts` are those of the set's documents.
pub(super) fn check_entries(session: &mut Session<'_>, texts: &[String]) {
    let set = session.set;
    for list in &set.named_lists {
        let place = Place { document: list.document, line: list.line };
        let entries: Vec<String> = serde_json::from_str(&list.items).unwrap_or_default();
        check_separation(session, place, &entries, texts);
        for entry in entries.iter().filter(|entry| entry.contains(char::is_alphanumeric)) {
            check_characters(session, place, "entry", entry);
        }
        if let Some(entry) = entries.iter().find(|entry| composed(entry.as_str().into()) != **entry)
        {
            let message = format!(
                "the entry {:?} is not in the usual Unicode form, so only `in` matches that form; \
                 type it again, or save the file in form NFC",
                excerpt(entry)
            );
            session.warn(place, message);
        }
    }
    for list in session.scopes().into_iter().filter_map(|scope| set.list(scope)) {
        for rule in list.all() {
            let place = Place { document: list.document, line: rule.line };
            let entries = match &rule.kind {
                RuleKind::RequireApprovals(rule) => {
                    rule.from.iter().for_each(|from| check_table(session, place, &from.names));
                    None
                }
                RuleKind::BlockIfTerms(rule) => Some(&rule.terms),
                RuleKind::RequireApprovalIfClears(rule) => rule.fields.as_ref(),
                RuleKind::RequireApprovalIfChangesOver(rule) => rule.fields.as_ref(),
                RuleKind::RequireApprovalIfTemplateError(rule) => rule.fields.as_ref(),
                _ => None,
            };
            let Some(entries) = entries else { continue };
            check_separation(session, place, entries, texts);
            let is_foreign = |entry: &&String| {
                ["lists.", "expr.", "(?i)"].iter().any(|start| entry.starts_with(start))
                    || [r"\b", r"\d", r"\s", r"\w", "[0-9]"].iter().any(|it| entry.contains(it))
            };
            if let Some(entry) = entries.iter().find(is_foreign) {
                let advice = "patterns and variables work only in a condition";
                session
                    .warn(place, format!("`{}` is read as plain text; {advice}", excerpt(entry)));
            }
        }
    }
}

pub(super) fn check_unused(session: &mut Session<'_>) {
    let set = session.set;
    let lists = set.named_lists.iter().map(|one| ("lists", &one.name, one.document, one.line));
    let lookups = set.lookups.iter().map(|one| ("lookup", &one.name, one.document, one.line));
    for (kind, name, document, line) in lists.chain(lookups) {
        let variable = format!("{kind}.{name}");
        if !session.used.contains(&variable) {
            session.warn(Place { document, line }, format!("no rule uses `{variable}`"));
        }
    }
}

/// A key or a name that matches nothing sends its intents to the fallback group.
fn check_table(session: &mut Session<'_>, place: Place, names: &NamesAt) {
    let NamesAt::Table(rows) = names else { return };
    for (key, names) in rows {
        let names = names.iter().map(|name| ("name", name, "write `[a, b]`"));
        for (what, text, advice) in names.chain([("key", key, "give each key its own row")]) {
            check_characters(session, place, what, text);
            let has_several = text.split([',', ';']).filter(|it| !it.is_empty()).count() > 1;
            if has_several || is_series(text) {
                session.warn(place, format!("`{}` is read as one {what}; {advice}", excerpt(text)));
            }
        }
    }
}

fn check_characters(session: &mut Session<'_>, place: Place, what: &str, text: &str) {
    // Names of people and companies have apostrophes.
    if let Some(fault) = name_fault(text).filter(|fault| fault.character != '’') {
        session.warn(place, format!("the {what} {:?} has {fault}", excerpt(text)));
    }
}

/// Finds several values that YAML has read as one.
fn check_separation(session: &mut Session<'_>, place: Place, entries: &[String], texts: &[String]) {
    let Some(text) = texts.get(place.document as usize) else { return };
    let mut search = Search { text, rest: text, misses: 0 };
    let is_joined = |entry: &&String| {
        let may_have_escapes = !entry.is_ascii() || entry.contains(['\'', '"', '\\']);
        let has_several = entry.split([',', ';', '|']).filter(|it| !it.is_empty()).count() > 1;
        entries.len() == 1 && has_several
            || is_series(entry) && !search.finds(entry, &["\"", "'"])
            || entry.contains(' ') && !may_have_escapes && !search.finds(entry, &[""])
    };
    if let Some(entry) = entries.iter().find(is_joined) {
        let advice = "write `[a, b]`, or one `- a` on each line with the same indentation";
        session.warn(place, format!("`{}` is read as one entry; {advice}", excerpt(entry)));
    }
}

impl Search<'_> {
    /// Whether the file has an entry on one line, between a pair of these quotes.
    fn finds(&mut self, entry: &str, quotes: &[&str]) -> bool {
        if self.misses == MISSES_MAX {
            return true;
        }
        let position = |text: &str| {
            text.match_indices(entry).map(|(at, _)| at).find(|at| {
                let (before, after) = (&text[..*at], &text[at + entry.len()..]);
                quotes.iter().any(|quote| before.ends_with(quote) && after.starts_with(quote))
            })
        };
        if let Some(at) = position(self.rest) {
            self.rest = &self.rest[at..];
            return true;
        }
        self.misses += 1;
        position(self.text).is_some()
    }
}

/// Whether a text is several ids that differ only in their digits, or several addresses or domains.
fn is_series(text: &str) -> bool {
    let Some((first, _)) = text.split_once(' ') else { return false };
    let stem = |word: &str| word.replace(char::is_numeric, "");
    let is_id = |word: &str| word.contains(char::is_numeric) && stem(word) == stem(first);
    let is_address = |word: &str| word.rsplit_once('.').is_some_and(|(_, end)| end.len() > 1);
    let words = || text.split_whitespace();
    first.contains(char::is_alphabetic) && (words().all(is_id) || words().all(is_address))
}

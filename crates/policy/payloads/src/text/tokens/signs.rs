//! Marks of one character on both sides of a name, `%x%` and `#x#`, and what else begins with such
//! a character: `$x`, `%(x)s`, `@Model.X`.

use super::defaults::Scan;
use super::fields::{Confidence, known};
use super::greetings::greeted;
use super::marks::{LENGTH_MAX, NAME_MAX, identifier, is_name, is_tight, within};

/// Error values of spreadsheets.
const CELL_ERRORS: [&str; 6] = ["#REF!", "#NAME?", "#VALUE!", "#ERROR!", "#DIV/0!", "#NULL!"];

/// Environment variables of Windows: `%APPDATA%` is a folder, and no mailer has such a field.
#[rustfmt::skip]
const WINDOWS: [&str; 21] = [
    "ALLUSERSPROFILE", "APPDATA", "COMMONPROGRAMFILES", "COMPUTERNAME", "COMSPEC", "ERRORLEVEL",
    "HOMEDRIVE", "HOMEPATH", "LOCALAPPDATA", "LOGONSERVER", "PATH", "PATHEXT", "PROGRAMDATA",
    "PROGRAMFILES", "PUBLIC", "SYSTEMDRIVE", "SYSTEMROOT", "TEMP", "TMP", "USERPROFILE", "WINDIR",
];

impl Scan<'_> {
    /// `$[X]$`, `$X$`, `$lookup(X)$`, `$!{x}`, and `$x` after a greeting.
    pub(super) fn dollar(&mut self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        if rest.starts_with("$!{") {
            return within(rest, "$!{", "}", LENGTH_MAX).map(|inner| at + inner.len() + 4);
        }
        if let Some(inner) = within(rest, "$[", "]$", NAME_MAX) {
            let tagged = inner.contains([':', '|']) || known(inner) >= Confidence::Word;
            let named = inner.starts_with(|first: char| first.is_ascii_alphabetic());
            return (named && tagged).then_some(at + inner.len() + 4);
        }
        let name = identifier(&rest[1..]);
        let after = &rest[1 + name.len()..];
        if name.len() >= 4 && after.starts_with('(') {
            let call = within(rest, "$", ")$", LENGTH_MAX)?;
            return (!self.is_code()).then_some(at + call.len() + 3);
        }
        if after.starts_with('$') {
            return self.twins(at, "$", Confidence::Field);
        }
        let name = name.trim_end_matches('.');
        // `$ACME` is a ticker symbol.
        let share = name.bytes().all(|letter| letter.is_ascii_uppercase());
        let counts = !name.is_empty() && (!share || known(name) >= Confidence::Word);
        (counts && greeted(&self.text[..at]).is_some() && !self.is_code())
            .then_some(at + 1 + name.len())
    }

    /// `%%x%%`, `%%=x=%%`, `%%[x]%%`, `%(x)s`, `%{x}`, `%X%` and `%x%`.
    pub(super) fn percent(&mut self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        if let Some(inner) = within(rest, "%%=", "=%%", LENGTH_MAX) {
            return Some(at + inner.len() + 6);
        }
        if let Some(inner) = within(rest, "%%[", "]%%", LENGTH_MAX) {
            return Some(at + inner.len() + 6);
        }
        // A long script, whose end is far.
        if rest.strip_prefix("%%[").is_some_and(|script| script.starts_with([' ', '\n', '\r'])) {
            return Some(at + 3);
        }
        if rest.starts_with("%%") {
            let inner = within(rest, "%%", "%%", NAME_MAX)?;
            let after = &rest[inner.len() + 4..];
            let spaced = inner.contains(' ') && after.starts_with(char::is_alphanumeric);
            let amount = self.text[..at].ends_with(|last: char| last.is_ascii_digit());
            let named = is_tight(inner) && is_name(inner) && !spaced && !amount;
            return named.then_some(at + inner.len() + 4);
        }
        for (open, close) in [("%(", ")s"), ("%{", "}")] {
            if let Some(inner) = within(rest, open, close, NAME_MAX) {
                let field = match known(inner) {
                    Confidence::Field => true,
                    Confidence::Word => open == "%{",
                    Confidence::Head | Confidence::Not => false,
                };
                let counts = field || is_name(inner) && greeted(&self.text[..at]).is_some();
                return (counts && !self.is_code())
                    .then_some(at + inner.len() + open.len() + close.len());
            }
        }
        if is_percent_encoded(rest) {
            return None;
        }
        let inner = within(rest, "%", "%", NAME_MAX)?;
        let end = at + inner.len() + 2;
        // `C:\Users\%USERNAME%\Desktop` is a path.
        if self.text[..at].ends_with('\\') || self.text[end..].starts_with('\\') {
            return None;
        }
        if is_variable(inner, &self.text[end..]) {
            return Some(end);
        }
        // `LIKE '%name%'` looks for a word.
        let before = self.text[..at].trim_end_matches(['\'', '"']).trim_end();
        let searches = before.len().checked_sub(4).and_then(|from| before.get(from..));
        if searches.is_some_and(|word| word.eq_ignore_ascii_case("like")) {
            return None;
        }
        let path = inner.contains('.') && identifier(inner).len() == inner.len();
        if path && self.stands_free(at, end) {
            return Some(end);
        }
        self.twins(at, "%", Confidence::Head)
    }

    /// `###x###`, `##x##`, `#x#`, `#{x}`, and `#if($x)` as Velocity has it.
    pub(super) fn hash(&mut self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        // Colours and numbers.
        if rest.as_bytes().get(1).is_none_or(u8::is_ascii_digit) {
            return None;
        }
        if let Some(error) = CELL_ERRORS.iter().find(|error| rest.starts_with(*error)) {
            return greeted(&self.text[..at]).map(|_| at + error.len());
        }
        for directive in ["#if", "#foreach", "#set"] {
            let condition = rest.strip_prefix(directive).map(str::trim_start);
            let reads = condition.and_then(|rest| rest.strip_prefix('(')).map(str::trim_start);
            if reads.is_some_and(|inner| inner.starts_with('$')) {
                return within(rest, "#", ")", LENGTH_MAX).map(|inner| at + inner.len() + 2);
            }
        }
        if let Some(inner) = within(rest, "#{", "}", NAME_MAX) {
            let counts = known(inner) >= Confidence::Word || greeted(&self.text[..at]).is_some();
            return (counts && is_name(inner) && !self.is_code()).then_some(at + inner.len() + 3);
        }
        if let Some(inner) = within(rest, "###", "###", NAME_MAX) {
            let marked = inner.contains('_') || inner.ends_with(|last: char| last.is_ascii_digit());
            if marked && !inner.is_empty() && identifier(inner).len() == inner.len() {
                return Some(at + inner.len() + 6);
            }
        }
        let hashes = rest.bytes().take(3).take_while(|byte| *byte == b'#').count();
        self.twins(at, &"###"[..hashes], Confidence::Word)
    }

    /// `@X@`, `@@x@@`, `@Model.X`, and `@firstname` after a greeting.
    pub(super) fn at_sign(&mut self, at: usize) -> Option<usize> {
        let rest = &self.text[at..];
        if self.text[..at].ends_with(|last: char| last.is_alphanumeric() || last == '.') {
            return None;
        }
        for model in ["@Model.", "@(Model.", "@ViewBag."] {
            if let Some(field) = rest.strip_prefix(model) {
                let name = identifier(field).trim_end_matches('.');
                let closing = usize::from(model.contains('('));
                return (!name.is_empty()).then_some(at + model.len() + name.len() + closing);
            }
        }
        // `@{triggerBody()['name']}`, as flows have it.
        if let Some(inner) = within(rest, "@{", "}", LENGTH_MAX) {
            return inner.contains("()").then_some(at + inner.len() + 3);
        }
        let doubled = rest.starts_with("@@");
        if let Some(end) = self.twins(at, if doubled { "@@" } else { "@" }, Confidence::Word) {
            return Some(end);
        }
        let name = identifier(&rest[1..]).trim_end_matches('.');
        let named = known(name) == Confidence::Field || name == "name";
        (named && greeted(&self.text[..at]).is_some()).then_some(at + 1 + name.len())
    }

    /// The same marks on both sides of a name that is at least so well known, or that follows
    /// a greeting and is known at all.
    pub(super) fn twins(&mut self, at: usize, mark: &str, least: Confidence) -> Option<usize> {
        let before = &self.text[..at];
        let joined = |found: Option<char>| {
            found.is_some_and(|found| found.is_alphanumeric() || mark.ends_with(found))
        };
        if joined(before.chars().next_back()) {
            return None;
        }
        let rest = self.text[at..].strip_prefix(mark)?;
        let mut name = identifier(rest);
        // The marks may be characters of names as well.
        if let Some(length) = name.find(mark) {
            name = &name[..length];
        }
        if name.is_empty() {
            return None;
        }
        if !rest[name.len()..].starts_with(mark) {
            // `$First Name$`, except for characters that occur between words.
            name = within(rest, "", mark, NAME_MAX)?;
            let spaced = name.contains(' ') && is_tight(name) && is_name(name);
            if !spaced || matches!(mark, "-" | "__" | "::") || known(name) < Confidence::Field {
                return None;
            }
        }
        let end = at + name.len() + 2 * mark.len();
        if joined(self.text[end..].chars().next()) {
            return None;
        }
        let known = known(name);
        let counts = known >= least || known >= Confidence::Word && greeted(before).is_some();
        (counts && !self.is_code()).then_some(end)
    }
}

/// `[A-Z][A-Z0-9_]*` between percent signs.
fn is_variable(name: &str, after: &str) -> bool {
    let word = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_';
    // `%Y%m%d` is the pattern of a date.
    let pattern = name.len() == 1 && after.starts_with(|next: char| next.is_ascii_alphanumeric());
    name.starts_with(|first: char| first.is_ascii_uppercase())
        && name.bytes().all(word)
        && !pattern
        && !WINDOWS.contains(&name)
}

/// `%C3%A9`: a percent-encoded character of a URL.
fn is_percent_encoded(rest: &str) -> bool {
    let hex = |at: usize| rest.as_bytes().get(at).is_some_and(u8::is_ascii_hexdigit);
    rest.as_bytes().get(3) == Some(&b'%') && [1, 2, 4, 5].into_iter().all(hex)
}

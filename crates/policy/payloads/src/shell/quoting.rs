//! Separates the data of a command line from its grammar.
//!
//! Quoted text, expansions and here-documents become numbered placeholders, such as `'0'`. The
//! parser recurses without a useful limit, and its time grows faster than the nesting of
//! substitutions. Invariant: it sees no data and no substitution, so that counting the brackets
//! and keywords of a [`Skeleton`] bounds its depth, whatever a quoted text contains.

use types::limits::SHELL_DEPTH_MAX;

use super::Unreadable::{self, Syntax, TooDeep};

/// A command line without its data.
#[derive(Default)]
pub(super) struct Skeleton {
    pub(super) text: String,
    /// What the placeholders stand for.
    pub(super) parts: Vec<Part>,
}

/// A piece of a word, and the command lines that the shell runs to expand it.
#[derive(Default)]
pub(super) struct Part {
    pub(super) word: Word,
    pub(super) substitutions: Vec<Skeleton>,
}

/// Text without its quotes. Expansions stay as they are written.
#[derive(Debug, Clone, Default)]
pub(super) struct Word {
    pub(super) text: String,
    /// Where the last expansion ends; 0 if there is none.
    pub(super) unknown_bytes: usize,
    /// It has a wildcard or an unquoted command substitution.
    pub(super) is_open_ended: bool,
}

struct HereDocument {
    part: usize,
    delimiter: String,
    is_quoted: bool,
    strips_tabs: bool,
}

struct Scanner<'a> {
    rest: &'a str,
    depth: usize,
}

/// The skeleton of a command line that is `depth` levels down.
pub(super) fn skeleton(line: &str, depth: usize) -> Result<Skeleton, Unreadable> {
    Scanner { rest: line, depth }.deeper(|scanner| scanner.line(false))
}

/// Passes on the text of a command line piece by piece. A quoted text, an expansion, a comment and
/// the here-documents after a line are one piece each.
pub(super) fn pieces(line: &str, observe: &mut impl FnMut(&str)) {
    _ = Scanner { rest: line, depth: 0 }.deeper(|scanner| scanner.observed_line(false, observe));
}

impl Word {
    pub(super) fn literal(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }

    pub(super) fn is_literal(&self) -> bool {
        self.unknown_bytes == 0
    }

    pub(super) fn push(&mut self, other: &Self) {
        if !other.is_literal() {
            self.unknown_bytes = self.text.len() + other.unknown_bytes;
        }
        self.is_open_ended |= other.is_open_ended;
        self.text.push_str(&other.text);
    }

    /// The words with a space between them.
    pub(super) fn joined(words: &[Self]) -> Self {
        let mut line = Self::default();
        for (at, word) in words.iter().enumerate() {
            line.text.push_str(if at == 0 { "" } else { " " });
            line.push(word);
        }
        line
    }
}

impl Part {
    fn literal(text: impl Into<String>) -> Self {
        Self { word: Word::literal(text), substitutions: Vec::new() }
    }

    fn unknown(written: &str, substitutions: Vec<Skeleton>) -> Self {
        let word = Word { unknown_bytes: written.len(), ..Word::literal(written) };
        Self { word, substitutions }
    }
}

impl Skeleton {
    fn push(&mut self, part: Part) {
        self.text.extend(["'", &self.parts.len().to_string(), "'"]);
        self.parts.push(part);
    }
}

impl<'a> Scanner<'a> {
    /// Reads to the end, or to the parenthesis that closes a substitution.
    fn line(&mut self, is_substitution: bool) -> Result<Skeleton, Unreadable> {
        self.observed_line(is_substitution, &mut |_| {})
    }

    fn observed_line(
        &mut self,
        is_substitution: bool,
        observe: &mut impl FnMut(&str),
    ) -> Result<Skeleton, Unreadable> {
        let (mut skeleton, mut pending) = (Skeleton::default(), Vec::new());
        let (mut parentheses, mut is_subscript) = (0_usize, false);
        loop {
            let start = self.rest;
            let Some(next) = self.next() else {
                return if is_substitution { Err(Syntax) } else { Ok(skeleton) };
            };
            match next {
                '\\' if self.eat("\n") => {}
                '\\' => skeleton.push(Part::literal(self.next().unwrap_or('\\'))),
                '\'' => skeleton.push(Part::literal(self.until('\'')?)),
                '"' => skeleton.push(self.text(Some('"'))?),
                '$' if self.eat("'") => skeleton.push(self.escaped(start)?),
                '$' if self.eat("\"") => skeleton.push(self.text(Some('"'))?),
                '$' | '`' => {
                    let mut part = self.expansion(start, next)?;
                    part.word.is_open_ended = !part.substitutions.is_empty();
                    skeleton.push(part);
                }
                '<' | '>' if self.eat("(") => {
                    let inner = self.deeper(|scanner| scanner.line(true))?;
                    skeleton.push(Part::unknown(self.since(start), vec![inner]));
                }
                '<' if self.eat("<<") => skeleton.text.push_str("<<<"),
                // In `a[1<<2]=x` this is a shift, and the next lines are commands.
                '<' if is_subscript && self.rest.starts_with('<') => return Err(Syntax),
                '<' if self.eat("<") => {
                    pending.push(self.here_document(skeleton.parts.len())?);
                    skeleton.text.push_str("<<< ");
                    skeleton.push(Part::default());
                }
                '#' => self.comment(&mut skeleton)?,
                '(' => parentheses += usize::from(self.parenthesis(&mut skeleton)?),
                ')' if is_substitution && parentheses == 0 => {
                    return if pending.is_empty() { Ok(skeleton) } else { Err(Syntax) };
                }
                '\0' => return Err(Syntax),
                _ => skeleton.text.push(next),
            }
            match next {
                ')' => parentheses = parentheses.saturating_sub(1),
                '[' | ']' => is_subscript = next == '[',
                '\n' => {
                    for document in pending.drain(..) {
                        skeleton.parts[document.part] = self.body(&document, is_substitution)?;
                    }
                }
                _ => {}
            }
            observe(self.since(start));
        }
    }

    /// After `#`: skips a comment, or keeps the character if it stands within a word.
    fn comment(&mut self, skeleton: &mut Skeleton) -> Result<(), Unreadable> {
        match skeleton.text.chars().next_back() {
            None | Some(' ' | '\t' | '\n' | ';' | '&') => {
                self.rest = &self.rest[self.rest.find('\n').unwrap_or(self.rest.len())..];
            }
            // Only the grammar could tell whether this is a comment or part of a pattern.
            Some('(' | ')' | '|' | '<' | '>') => return Err(Syntax),
            Some(_) => skeleton.push(Part::literal('#')),
        }
        Ok(())
    }

    /// After `(`: whether it stays open. Arithmetic is read to its end and left out.
    fn parenthesis(&mut self, skeleton: &mut Skeleton) -> Result<bool, Unreadable> {
        if let Some(part) = self.arithmetic()? {
            let is_loop = skeleton.text.trim_end().ends_with("for");
            skeleton.text.push_str(if is_loop { "((;;))" } else { "((0))" });
            skeleton.parts.push(part);
            return Ok(false);
        }
        skeleton.text.push_str(if skeleton.text.ends_with('(') { " (" } else { "(" });
        Ok(true)
    }

    /// After `(`: the rest of `((…))`, unless these are two subshells, as in `((a); b)`.
    fn arithmetic(&mut self) -> Result<Option<Part>, Unreadable> {
        let Some(inner) = self.rest.strip_prefix('(') else { return Ok(None) };
        let (mut ahead, mut open) = (Scanner { rest: inner, depth: self.depth }, 1_usize);
        while open > 0 {
            match ahead.next().ok_or(Syntax)? {
                // This also bounds how often the same text is read ahead.
                '(' if open == SHELL_DEPTH_MAX => return Err(TooDeep),
                '(' => open += 1,
                ')' => open -= 1,
                '\\' => _ = ahead.next(),
                quote @ ('\'' | '"') => _ = ahead.until(quote)?,
                _ => {}
            }
        }
        let expression = ahead.since(inner);
        if !ahead.eat(")") {
            return Ok(None);
        }
        self.rest = ahead.rest;
        self.inner_text(expression).map(Some)
    }

    /// Text in which only `$`, backticks and backslashes are special, up to a closing quote.
    fn text(&mut self, closing: Option<char>) -> Result<Part, Unreadable> {
        let mut part = Part::default();
        loop {
            let start = self.rest;
            match self.next() {
                next if next == closing => return Ok(part),
                None => return Err(Syntax),
                Some('\\') if self.eat("\n") => {}
                Some('\\') if self.rest.starts_with(['$', '`', '\\', closing.unwrap_or('$')]) => {
                    part.word.text.extend(self.next());
                }
                Some(sign @ ('$' | '`')) => {
                    let inner = self.expansion(start, sign)?;
                    part.word.push(&inner.word);
                    part.substitutions.extend(inner.substitutions);
                }
                Some(other) => part.word.text.push(other),
            }
        }
    }

    fn inner_text(&self, text: &str) -> Result<Part, Unreadable> {
        Scanner { rest: text, depth: self.depth }.deeper(|scanner| scanner.text(None))
    }

    /// After `$` or a backtick, which is the first character of `start`.
    fn expansion(&mut self, start: &'a str, sign: char) -> Result<Part, Unreadable> {
        while self.eat("\\\n") {}
        let is_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
        let substitutions = if sign == '`' {
            vec![skeleton(&self.backticks()?, self.depth)?]
        } else if self.eat("(") {
            match self.arithmetic()? {
                Some(part) => part.substitutions,
                None => vec![self.deeper(|scanner| scanner.line(true))?],
            }
        } else if self.eat("{") {
            self.deeper(Self::parameter)?
        } else if self.eat("[") {
            let expression = self.until(']')?;
            self.inner_text(expression)?.substitutions
        } else if self.rest.starts_with(is_name) {
            self.rest = self.rest.trim_start_matches(is_name);
            Vec::new()
        } else if self.rest.starts_with(['@', '*', '#', '?', '-', '$', '!']) {
            self.next();
            Vec::new()
        } else {
            return Ok(Part::literal('$'));
        };
        Ok(Part::unknown(self.since(start), substitutions))
    }

    /// After a backtick: the command line up to the next one.
    fn backticks(&mut self) -> Result<String, Unreadable> {
        let mut line = String::new();
        loop {
            match self.next().ok_or(Syntax)? {
                '`' => return Ok(line),
                '\\' if self.rest.starts_with(['$', '`', '\\']) => line.extend(self.next()),
                other => line.push(other),
            }
        }
    }

    /// After `${`: the substitutions up to the closing brace.
    fn parameter(&mut self) -> Result<Vec<Skeleton>, Unreadable> {
        // Since Bash 5.3, `${ command; }` runs a command.
        if self.rest.starts_with([' ', '\t', '\n', '|']) {
            return Err(Syntax);
        }
        let mut found = Vec::new();
        loop {
            let start = self.rest;
            match self.next().ok_or(Syntax)? {
                '}' => return Ok(found),
                '\\' => _ = self.next(),
                '"' => found.extend(self.text(Some('"'))?.substitutions),
                // Within double quotes, these single quotes do not stop a substitution.
                '\'' => {
                    let quoted = self.until('\'')?;
                    found.extend(self.inner_text(quoted)?.substitutions);
                }
                '<' | '>' if self.eat("(") => found.push(self.deeper(|inner| inner.line(true))?),
                sign @ ('$' | '`') => found.extend(self.expansion(start, sign)?.substitutions),
                _ => {}
            }
        }
    }

    /// After `$'`. Text with a numeric or unusual escape counts as unknown.
    fn escaped(&mut self, start: &'a str) -> Result<Part, Unreadable> {
        let (mut text, mut is_known) = (String::new(), true);
        loop {
            match self.next().ok_or(Syntax)? {
                '\'' if is_known => return Ok(Part::literal(text)),
                '\'' => return Ok(Part::unknown(self.since(start), Vec::new())),
                '\\' => match self.next().ok_or(Syntax)? {
                    'n' => text.push('\n'),
                    'r' => text.push('\r'),
                    't' => text.push('\t'),
                    same @ ('\\' | '\'' | '"') => text.push(same),
                    _ => is_known = false,
                },
                other => text.push(other),
            }
        }
    }

    /// After `<<`: the delimiter.
    fn here_document(&mut self, part: usize) -> Result<HereDocument, Unreadable> {
        let (strips_tabs, mut delimiter, mut is_quoted) = (self.eat("-"), String::new(), false);
        self.rest = self.rest.trim_start_matches([' ', '\t']);
        while !self.rest.starts_with([' ', '\t', '\n', ';', '&', '|', '<', '>', ')']) {
            let Some(next) = self.next() else { break };
            is_quoted |= matches!(next, '\'' | '"' | '\\');
            match next {
                '\'' | '"' => delimiter.push_str(self.until(next)?),
                '\\' => delimiter.extend(self.next()),
                _ => delimiter.push(next),
            }
        }
        if delimiter.is_empty() || delimiter.contains(['$', '`', '\\', '(', '\n']) {
            return Err(Syntax);
        }
        Ok(HereDocument { part, delimiter, is_quoted, strips_tabs })
    }

    /// At the start of a line: the text of a here-document.
    fn body(&mut self, document: &HereDocument, is_inner: bool) -> Result<Part, Unreadable> {
        let (mut body, mut line) = (String::new(), String::new());
        while !self.rest.is_empty() {
            if document.strips_tabs && line.is_empty() {
                self.rest = self.rest.trim_start_matches('\t');
            }
            let (next, rest) = self.rest.split_once('\n').unwrap_or((self.rest, ""));
            // Bash also ends the text at `EOF)`, if that closes a substitution.
            let after = next.strip_prefix(&document.delimiter).filter(|_| line.is_empty());
            if is_inner && after.is_some_and(|after| after.contains(')')) {
                self.rest = &self.rest[document.delimiter.len()..];
                break;
            }
            self.rest = rest;
            line.push_str(next);
            let backslashes = next.len() - next.trim_end_matches('\\').len();
            if !document.is_quoted && backslashes % 2 == 1 && !rest.is_empty() {
                line.pop();
            } else if line == document.delimiter {
                break;
            } else {
                body.extend([&core::mem::take(&mut line), "\n"]);
            }
        }
        if document.is_quoted { Ok(Part::literal(body)) } else { self.inner_text(&body) }
    }

    fn deeper<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, Unreadable>,
    ) -> Result<T, Unreadable> {
        if self.depth >= SHELL_DEPTH_MAX {
            return Err(TooDeep);
        }
        self.depth += 1;
        let result = read(self);
        self.depth -= 1;
        result
    }

    fn next(&mut self) -> Option<char> {
        let next = self.rest.chars().next()?;
        self.rest = &self.rest[next.len_utf8()..];
        Some(next)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).map(|rest| self.rest = rest).is_some()
    }

    fn until(&mut self, closing: char) -> Result<&'a str, Unreadable> {
        let (text, rest) = self.rest.split_once(closing).ok_or(Syntax)?;
        self.rest = rest;
        Ok(text)
    }

    fn since(&self, start: &'a str) -> &'a str {
        &start[..start.len() - self.rest.len()]
    }
}

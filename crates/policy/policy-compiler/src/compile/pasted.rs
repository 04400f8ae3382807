//! Markup that chats, mails and web pages add to a document: code fences, `>` and bullets.

use types::text;

use super::{Problem, SourceFile};

/// A document without such markup, and the first problem with it.
pub(super) struct Cleaned {
    pub(super) problem: Problem,
    /// Every line keeps its number.
    pub(super) text: String,
}

const BULLETS: [char; 10] = ['•', '◦', '▪', '‣', '●', '○', '·', '–', '—', '*'];
const FENCES: [&str; 2] = ["```", "~~~"];

/// `None` if the document has none of them.
pub(super) fn look(file: &SourceFile) -> Option<Cleaned> {
    let source = text::decode(&file.bytes).ok()?;
    let said = || source.lines().filter(|line| !line.trim().is_empty());
    let is_quoted =
        said().next().is_some() && said().all(|line| line.trim_start().starts_with('>'));
    // Text around the only code block is the chat's.
    let is_fence = |line: &str| FENCES.iter().any(|fence| line.trim_start().starts_with(fence));
    let fences: Vec<usize> =
        source.lines().enumerate().filter(|(_, line)| is_fence(line)).map(|(at, _)| at).collect();
    let is_outside = |at: usize| match fences.as_slice() {
        [begin, end] => at < *begin || at > *end,
        _ => false,
    };
    let mut first = None;
    let mut clean = String::with_capacity(source.len());
    for (at, line) in source.split_inclusive('\n').enumerate() {
        let (line, end) = match line.find(['\r', '\n']) {
            Some(end) => line.split_at(end),
            None => (line, ""),
        };
        let (kept, what) = match is_outside(at) && !line.trim().is_empty() {
            true => (String::new(), Some("text outside the code block, which is not YAML")),
            false => cleaned(line, is_quoted),
        };
        if let Some(what) = what {
            first.get_or_insert((at, what));
        }
        clean.push_str(&kept);
        clean.push_str(end);
    }
    let (at, message) = first?;
    let problem = Problem {
        file: file.name.clone(),
        line: u32::try_from(at + 1).unwrap_or(u32::MAX),
        column: 1,
        message: message.into(),
        nearest: None,
    };
    Some(Cleaned { problem, text: clean })
}

fn cleaned(line: &str, is_quoted: bool) -> (String, Option<&'static str>) {
    let mut text = line;
    let mut what = None;
    if is_quoted {
        text = text.trim_start().trim_start_matches('>');
        text = text.strip_prefix(' ').unwrap_or(text);
        what = Some("`>` marks a quoted mail and is no YAML: leave it out before each line");
    }
    let body = text.trim_start();
    if FENCES.iter().any(|fence| body.starts_with(fence)) {
        return (String::new(), what.or(Some("a code fence is no YAML: leave out this line")));
    }
    let entry = body.strip_prefix(BULLETS).filter(|rest| rest.starts_with(char::is_whitespace));
    if let Some(entry) = entry {
        let indent = &text[..text.len() - body.len()];
        let what = what.or(Some("a bullet begins no entry of a list in YAML: write `-`"));
        return (format!("{indent}- {}", entry.trim_start()), what);
    }
    (text.to_owned(), what)
}

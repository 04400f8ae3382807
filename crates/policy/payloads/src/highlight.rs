//! The highlighting of statements and commands.
//!
//! Invariant: marks are sorted, never overlap, and count UTF-16 code units as JavaScript does.

use core::ops::Range;

use types::limits::MARKS_MAX;

/// Verbs by which the name of a call says that it deletes or ends something.
pub const DESTRUCTIVE_VERBS: [&str; 8] =
    ["cancel", "delete", "destroy", "drop", "purge", "remove", "revoke", "truncate"];

/// A stretch of a text that is highlighted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    /// The offset of its first UTF-16 code unit.
    pub start: usize,
    /// The offset after its last one.
    pub end: usize,
    /// What it is.
    pub kind: MarkKind,
}

/// What a stretch of a text is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MarkKind {
    /// A word of the language, or a program.
    Keyword,
    /// Quoted text.
    String,
    /// A number.
    Number,
    /// A comment.
    Comment,
    /// A table or a mutation.
    Name,
    /// A word that deletes or overwrites something.
    Destructive,
}

impl MarkKind {
    /// Its name in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Keyword => "keyword",
            Self::String => "string",
            Self::Number => "number",
            Self::Comment => "comment",
            Self::Name => "name",
            Self::Destructive => "destructive",
        }
    }
}

/// The kind of each byte of a text. What is painted later covers what was painted before.
pub struct Canvas(Vec<Option<MarkKind>>);

impl Canvas {
    pub(crate) fn paint(&mut self, bytes: Range<usize>, kind: MarkKind) {
        if let Some(bytes) = self.0.get_mut(bytes) {
            bytes.fill(Some(kind));
        }
    }

    pub(crate) fn kind_at(&self, byte: usize) -> Option<MarkKind> {
        self.0.get(byte).copied().flatten()
    }
}

/// The longest runs of characters that are letters, digits or one of `signs`, with their bytes.
pub(crate) fn words<'t>(
    text: &'t str,
    signs: &'t str,
) -> impl Iterator<Item = (Range<usize>, &'t str)> {
    let words = text.split(move |sign: char| !sign.is_alphanumeric() && !signs.contains(sign));
    words.filter(|word| !word.is_empty()).map(move |word| {
        let start = word.as_ptr().addr() - text.as_ptr().addr();
        (start..start + word.len(), word)
    })
}

/// The marks that `paint` gives a text. If there are too many, the destructive ones are kept first.
pub fn marked(text: &str, paint: fn(&str, &mut Canvas)) -> Vec<Mark> {
    let mut canvas = Canvas(vec![None; text.len()]);
    paint(text, &mut canvas);
    let (mut marks, mut start) = (Vec::<Mark>::new(), 0);
    for (at, character) in text.char_indices() {
        let end = start + character.len_utf16();
        match (canvas.kind_at(at), marks.last_mut()) {
            (Some(kind), Some(last)) if last.kind == kind && last.end == start => last.end = end,
            (Some(kind), _) => marks.push(Mark { start, end, kind }),
            (None, _) => {}
        }
        start = end;
    }
    if marks.len() > MARKS_MAX {
        marks.sort_by_key(|mark| mark.kind != MarkKind::Destructive);
        marks.truncate(MARKS_MAX);
        marks.sort_by_key(|mark| mark.start);
    }
    marks
}

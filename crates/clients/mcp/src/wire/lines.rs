//! Splits a stream of bytes into lines of bounded length.

use serde_json::Value;

use super::ids::RequestIds;

/// One line, without its end.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Line {
    Complete(Vec<u8>),
    /// It exceeded the limit, and its bytes were discarded.
    TooLong,
    /// The end of a line that was too long, with the ids of the requests in it.
    Skipped(Vec<Value>),
}

/// Lines end with LF, CR or CRLF.
pub(crate) struct Lines {
    bytes_max: usize,
    /// `None` while the rest of a line that is too long is skipped.
    current: Option<Vec<u8>>,
    skipped: RequestIds,
    after_return: bool,
}

impl Lines {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            current: Some(Vec::new()),
            skipped: RequestIds::default(),
            after_return: false,
        }
    }

    /// The lines that these bytes complete. One that is too long is reported at once.
    pub(crate) fn push(&mut self, bytes: &[u8]) -> Vec<Line> {
        let mut lines = Vec::new();
        for piece in bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r')) {
            let after_return = std::mem::replace(&mut self.after_return, piece.ends_with(b"\r"));
            if after_return && piece == b"\n" {
                continue;
            }
            let ended = piece.strip_suffix(b"\n").or_else(|| piece.strip_suffix(b"\r"));
            let text = ended.unwrap_or(piece);
            if let Some(begun) = self.current.take_if(|it| it.len() + text.len() > self.bytes_max) {
                self.skipped.push(&begun);
                lines.push(Line::TooLong);
            }
            match &mut self.current {
                Some(line) => line.extend_from_slice(text),
                None => self.skipped.push(text),
            }
            if ended.is_some() {
                lines.push(match self.current.replace(Vec::new()) {
                    Some(line) => Line::Complete(line),
                    None => Line::Skipped(std::mem::take(&mut self.skipped).finish()),
                });
            }
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_the_same_however_the_bytes_arrive() {
        let bytes = b"one\r\n\ntoo long\nfour\rrest";
        let line = |text: &str| Line::Complete(text.into());
        for size in 1..=bytes.len() {
            let mut lines = Lines::new(4);
            let found: Vec<_> = bytes.chunks(size).flat_map(|chunk| lines.push(chunk)).collect();
            let skipped = Line::Skipped(Vec::new());
            let expected = [line("one"), line(""), Line::TooLong, skipped, line("four")];
            assert_eq!(found, expected, "{size}");
        }
    }
}

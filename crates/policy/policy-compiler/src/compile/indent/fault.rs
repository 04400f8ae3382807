//! Lines whose indentation contradicts their keys.

use std::collections::BTreeMap;

use payloads::text::excerpt;

use super::grammar::Kind;
use super::line::{Content, Line};
use super::{Placed, Problem};

/// A line whose indentation cannot be intended.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fault {
    /// Its number among those that say something.
    line: usize,
    /// It is indented too little: its leading spaces are lost.
    pub(super) is_lost: bool,
    /// The character that it is indented with, if that is no space.
    foreign: Option<char>,
}

/// The lines of a reading whose indentation contradicts it. Only lines that `is_known` picks are
/// checked and compared with.
pub(super) fn faults(
    lines: &[Line<'_>],
    placed: &[Placed],
    is_known: impl Fn(&Placed, &Line<'_>) -> bool,
) -> Vec<Fault> {
    let known = |number: usize| is_known(&placed[number], &lines[number]);
    // What the first line in each place is indented by.
    let mut sibling: BTreeMap<(usize, usize), usize> = BTreeMap::new();
    let mut found = Vec::new();
    for (number, place) in placed.iter().enumerate().filter(|(number, _)| known(*number)) {
        let line = &lines[number];
        let column = line.column();
        let foreign = line.indent.chars().find(|blank| *blank != ' ');
        let first = *sibling.entry((place.below, place.column)).or_insert(column);
        let above = &lines[place.below];
        let is_lost = match place.holder {
            Kind::Document => false,
            _ if !known(place.below) => false,
            // A list may have the indentation of its key.
            _ if line.is_entry => column < above.text_column(),
            holder if holder.is_item() => column <= above.column(),
            _ => column <= above.text_column(),
        };
        let in_item = place.holder.is_item() && known(place.below);
        let is_off = column != first || (in_item && column != above.text_column());
        if is_lost || is_off || foreign.is_some() {
            let is_lost = is_lost || column < first;
            found.push(Fault { line: number, is_lost, foreign });
        }
    }
    found
}

impl Fault {
    /// The problem, at the position of the line.
    pub(super) fn problem(&self, file: &str, lines: &[Line<'_>], placed: &[Placed]) -> Problem {
        let line = &lines[self.line];
        let place = placed[self.line];
        let above = match (place.holder, &lines[place.below].content) {
            (Kind::Document, _) => "the left edge".into(),
            (holder, _) if holder.is_gate() => "the gate above".into(),
            (Kind::Rule, _) => "the rule above".into(),
            (holder, _) if holder.is_item() => "the entry above".into(),
            (_, Content::Key(key, _)) => format!("`{}` above", excerpt(key)),
            _ => "the line above".into(),
        };
        let name = excerpt(line.name());
        let happened = match self.foreign {
            Some('\t') => "a tab cannot indent; use spaces".into(),
            Some(blank) => {
                let number = u32::from(blank);
                format!("U+{number:04X} looks like a blank and cannot indent; use spaces")
            }
            None => {
                let how = if self.is_lost { "lost" } else { "wrong" };
                format!("the indentation is {how}: `{name}` belongs to {above}")
            }
        };
        let narrow = |number: usize| u32::try_from(number + 1).unwrap_or(u32::MAX);
        Problem {
            file: file.to_owned(),
            line: narrow(line.at),
            column: narrow(line.column()),
            message: happened,
            nearest: None,
        }
    }
}

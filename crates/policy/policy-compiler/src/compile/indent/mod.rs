//! Documents whose indentation was lost: what happened, and the file as it was meant.
//!
//! Web pages and chats remove leading spaces, or replace them by other whitespace. The keys of a
//! policy mostly determine by themselves what belongs where. Every way to read them is followed,
//! line by line; a document is returned only if exactly one is left.
//! Invariant: nothing but the whitespace before a line, and after its dash, changes.

mod fault;
mod grammar;
mod line;

use types::limits::POLICY_NODES_MAX;
use types::text;

use super::{Problem, SourceFile};
use fault::{Fault, faults};
use grammar::{Kind, Open};
use line::{Line, is_blank};

/// Ways to read a document that are followed at a time. More means that nobody knows.
const READINGS_MAX: usize = 8;
/// Lines that are copied from one reading to the next, all in all.
const COPIED_LINES_MAX: usize = 1_000_000;

/// What is wrong with the indentation of a document.
pub(super) struct Finding {
    /// The root cause, reported instead of all problems that follow from it.
    pub(super) problem: Problem,
    /// The document as it was meant, if there is one way to read it.
    pub(super) meant: Option<String>,
}

/// One way to read a document, as far as it went.
#[derive(Clone)]
struct Reading<'s> {
    open: Vec<Open<'s>>,
    placed: Vec<Placed>,
}

/// Where a reading has a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Placed {
    /// Spaces before it.
    column: usize,
    /// What holds it, and the line that opened that.
    holder: Kind,
    below: usize,
}

/// Looks for lost indentation in a document that does not compile. `compile` returns what a text
/// compiles to, if it does.
pub(super) fn look<T: PartialEq>(
    file: &SourceFile,
    compile: impl Fn(&str) -> Option<T>,
) -> Option<Finding> {
    let source = text::decode(&file.bytes).ok()?;
    let lines = line::lines(&source).filter(|lines| lines.len() <= POLICY_NODES_MAX)?;
    let (readings, stuck) = readings(&lines)?;
    let all = |_: &Placed, _: &Line<'_>| true;
    let first_faults: Vec<Fault> = readings
        .iter()
        .map(|reading| faults(&lines, &reading.placed, all).into_iter().next())
        .collect::<Option<_>>()?;

    // Of readings that compile to the same only the first is kept.
    let mut sound: Vec<(usize, T)> = Vec::new();
    for (at, reading) in readings.iter().enumerate().filter(|_| stuck.is_none()) {
        if let Some(compiled) = compile(&reading.written(&source, &lines))
            && !sound.iter().any(|(_, other)| *other == compiled)
        {
            sound.push((at, compiled));
        }
    }
    let agreeing: Vec<usize> = sound
        .iter()
        .map(|(at, _)| *at)
        .filter(|at| readings[*at].agrees(&lines) || sound.len() == 1)
        .collect();
    let meant = match (&agreeing[..], readings.len()) {
        ([at], _) => Some(*at),
        (_, 1) if stuck.is_none() => Some(0),
        _ => None,
    };
    if sound.is_empty() && !first_faults.iter().all(|fault| fault.is_lost) {
        return None;
    }
    let at = meant.unwrap_or(0);
    let mut problem = first_faults[at].problem(&file.name, &lines, &readings[at].placed);
    if meant.is_none() {
        problem.message.push_str(&unsure(&lines, &readings, stuck));
    }
    Some(Finding { problem, meant: meant.map(|at| readings[at].written(&source, &lines)) })
}

/// Every way to read the lines; or those up to a line that none takes, or that too many take.
fn readings<'s>(lines: &[Line<'s>]) -> Option<(Vec<Reading<'s>>, Option<usize>)> {
    let document = Open::new(Kind::Document, 0, 0);
    let mut readings = vec![Reading { open: vec![document], placed: Vec::new() }];
    let mut copied = 0;
    for (number, line) in lines.iter().enumerate() {
        let ways: Vec<_> = readings.iter().map(|reading| reading.ways(number, line)).collect();
        let count: usize = ways.iter().map(Vec::len).sum();
        if count == 0 {
            return (number > 0).then_some((readings, Some(number)));
        }
        copied += number * (count - 1);
        if count > READINGS_MAX || copied > COPIED_LINES_MAX {
            return Some((readings, Some(number)));
        }
        readings = readings
            .into_iter()
            .zip(ways)
            .flat_map(|(reading, ways)| reading.follow(line, ways))
            .collect();
    }
    readings.retain(|reading| reading.open.iter().all(Open::is_complete));
    (!readings.is_empty()).then_some((readings, None))
}

/// How deep a line may be, and what it opens there.
type IndentOption<'s> = (usize, Vec<Open<'s>>);

impl<'s> Reading<'s> {
    /// The places that may hold a line, innermost first.
    fn ways(&self, number: usize, line: &Line<'s>) -> Vec<IndentOption<'s>> {
        let mut found = Vec::new();
        for (depth, place) in self.open.iter().enumerate().rev() {
            if let Some(below) = place.fits(number, line) {
                found.push((depth, below));
            }
            if !place.is_complete() {
                break;
            }
        }
        found
    }

    /// The readings in which the line is in each of these places.
    fn follow(mut self, line: &Line<'s>, mut ways: Vec<IndentOption<'s>>) -> Vec<Self> {
        let Some(last) = ways.pop() else {
            return Vec::new();
        };
        let mut all: Vec<Self> = Vec::with_capacity(ways.len() + 1);
        for way in ways {
            let mut other = self.clone();
            other.put(line, way);
            all.push(other);
        }
        self.put(line, last);
        all.push(self);
        all
    }

    fn put(&mut self, line: &Line<'s>, (depth, below): IndentOption<'s>) {
        self.open.truncate(depth + 1);
        let place = &mut self.open[depth];
        place.take(line);
        self.placed.push(Placed { column: place.column, holder: place.kind, below: place.line });
        self.open.extend(below);
    }

    /// Whether the remaining indentation agrees with this reading. A line at the left edge is no
    /// evidence where it should be indented.
    fn agrees(&self, lines: &[Line<'_>]) -> bool {
        let is_kept = |placed: &Placed, line: &Line<'_>| line.column() > 0 || placed.column == 0;
        faults(lines, &self.placed, is_kept).is_empty()
    }

    /// The document with its lines where this reading has them.
    fn written(&self, source: &str, lines: &[Line<'_>]) -> String {
        let mut text = String::with_capacity(source.len() * 2);
        let mut rest = lines.iter().zip(&self.placed).peekable();
        let (mut continued, mut column) = (0, 0);
        for (at, row) in source.split_inclusive('\n').enumerate() {
            let said = row.trim_start_matches(is_blank);
            if said.is_empty() {
                text.push_str(row.trim_start_matches(|letter| !matches!(letter, '\r' | '\n')));
                continued = usize::saturating_sub(continued, 1);
                continue;
            }
            let mut said = said;
            if continued > 0 {
                continued -= 1;
            } else if let Some((line, placed)) = rest.peek() {
                // Comments are indented like the line below them.
                column = placed.column;
                if line.at == at {
                    (continued, said) = (line.continued, &row[line.skipped..]);
                    text.push_str(&" ".repeat(column));
                    text.push_str(if line.is_entry { "- " } else { "" });
                    text.push_str(said);
                    // Continuation lines of brackets are indented further than their parent.
                    column += 4;
                    rest.next();
                    continue;
                }
            } else {
                column = 0;
            }
            text.push_str(&" ".repeat(column));
            text.push_str(said);
        }
        text
    }
}

/// What to do where nobody can know how a document was meant.
fn unsure(lines: &[Line<'_>], readings: &[Reading<'_>], stuck: Option<usize>) -> String {
    let fits = |at: usize| readings.iter().any(|one| !one.ways(at, &lines[at]).is_empty());
    if let Some(at) = stuck.filter(|at| !fits(*at)) {
        let (line, name) = (lines[at].at + 1, payloads::text::excerpt(lines[at].name()));
        return format!("; `{name}` in line {line} fits nowhere: correct it first");
    }
    let differs =
        |at: &usize| readings.iter().any(|reading| reading.placed[*at] != readings[0].placed[*at]);
    let Some(at) = (0..stuck.unwrap_or(lines.len())).find(differs).or(stuck) else {
        return "; indent the file again".into();
    };
    let (line, name) = (lines[at].at + 1, payloads::text::excerpt(lines[at].name()));
    format!("; `{name}` in line {line} may belong to more than one place, so indent it by hand")
}

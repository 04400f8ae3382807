//! Checks the streams of sinks: no leaf is missing, each is the one that was signed, and repeats
//! are identical.
//!
//! Several files are merged into one log by position: parts that different nodes wrote, or that
//! were split. Invariant: memory does not grow with the files. So the life cycles of intents are
//! not checked here, unlike those of an export.

use std::collections::VecDeque;
use std::io::BufRead;
use std::path::{Path, PathBuf};

use tlog::{Checkpoint, Edge, Hash, Note};
use types::limits::{SINK_AHEAD_MAX, SINK_LEAVES_MAX};

use crate::fault::{self, Fault};
use crate::keys::Keys;
use crate::meaning::Order;
use crate::stream_line::{LeafLine, Line};
use crate::trusted::Trusted;

/// Leaves that are remembered to recognise repeats: a sink is sent at most so many beyond its
/// cursor, and one batch.
const REMEMBERED: u64 = SINK_AHEAD_MAX + SINK_LEAVES_MAX;

/// Checks files.
pub(crate) fn check<'p>(
    paths: impl Iterator<Item = &'p PathBuf>,
    keys: &Keys,
    trusted: Option<&Trusted>,
) -> Result<(String, Note), Fault> {
    let mut sources = paths.map(|path| Source::open(path)).collect::<Result<Vec<_>, _>>()?;
    let mut log = Log::new(trusted.and_then(Trusted::head));
    loop {
        let lines = sources.iter_mut().filter(|source| source.line.is_some());
        let first = lines.min_by_key(|source| source.line.as_ref().map(Line::place));
        let Some(source) = first else { break };
        if let Some(line) = source.line.take() {
            log.take(&line, keys)?;
            source.read(Some(line.next()))?;
        }
    }
    log.end(trusted)
}

/// A file, and its next line.
struct Source {
    name: String,
    file: Box<dyn BufRead>,
    line: Option<Line>,
}

impl Source {
    fn open(path: &Path) -> Result<Self, Fault> {
        let (name, file) = (path.display().to_string(), fault::open(path)?);
        let mut source = Self { name, file, line: None };
        source.read(None)?;
        Ok(source)
    }

    /// Reads the next line, which may begin with this leaf.
    fn read(&mut self, next: Option<u64>) -> Result<(), Fault> {
        let name = &self.name;
        let line = fault::line_or_half(&mut self.file);
        let line = line.map_err(|fault| Fault::unreadable(format!("{name}: {fault}")))?;
        let changed = || match next {
            Some(_) => {
                let what = format!("its line, or the one before it, was changed in {name}");
                Fault::Leaf(next, what)
            }
            None => Fault::unreadable(format!("{name}: not the stream of a sink")),
        };
        self.line = match line.map(|(text, is_whole)| (Line::parse(&text), is_whole)) {
            // An incomplete last line is ignored. An editor may have removed only its newline.
            None | Some((None, false)) => None,
            Some((line, _)) => Some(line.ok_or_else(changed)?),
        };
        Ok(())
    }
}

/// The log as it was read so far.
struct Log<'t> {
    /// The tree before the remembered leaves.
    before: Edge,
    remembered: VecDeque<Hash>,
    /// The tree with them; `None` before the first line.
    now: Option<Edge>,
    from: u64,
    order: Order,
    /// The first leaf that violates a rule. Reported once a signed head covers it.
    broken: Option<(u64, Fault)>,
    signed: Option<(Checkpoint, Note)>,
    /// The trusted head.
    believed: Option<&'t Checkpoint>,
    believed_is_met: bool,
    foreign: u64,
    repeated: u64,
}

impl<'t> Log<'t> {
    fn new(believed: Option<&'t Checkpoint>) -> Self {
        Self {
            before: Edge::new(),
            remembered: VecDeque::new(),
            now: None,
            from: 0,
            order: Order::default(),
            broken: None,
            signed: None,
            believed_is_met: believed.is_none(),
            believed,
            foreign: 0,
            repeated: 0,
        }
    }

    fn take(&mut self, line: &Line, keys: &Keys) -> Result<(), Fault> {
        let Some(size) = self.now.as_ref().map(Edge::size) else { return self.begin(line) };
        let (place, _) = line.place();
        if place > size {
            let what = match place - size {
                1 => "it is missing".to_owned(),
                _ => format!("it and those up to leaf {} are missing", place - 1),
            };
            return Err(Fault::Leaf(Some(size), what));
        }
        match line {
            Line::Leaf(leaf) => self.leaf(leaf),
            Line::Tree(edge) => match self.root(place)? == edge.root() {
                true => Ok(()),
                false => Err(others(self.from, place, "the next line with `edge`")),
            },
            Line::Signed(_, note) => self.signed(place, note, keys),
        }
    }

    /// Takes the tree before the first leaf; the next signed head proves it.
    fn begin(&mut self, line: &Line) -> Result<(), Fault> {
        let Line::Tree(edge) = line else {
            let what = "the stream begins within a batch: add the file before it, or delete \
                        the lines before the first one with `edge`";
            return Err(Fault::unreadable(what));
        };
        (self.before, self.from) = (edge.clone(), edge.size());
        self.now = Some(edge.clone());
        self.meet();
        Ok(())
    }

    fn leaf(&mut self, line: &LeafLine) -> Result<(), Fault> {
        let opened = line.open()?;
        let Some(now) = &mut self.now else { return Ok(()) };
        if line.sequence < now.size() {
            self.repeated += 1;
            return match self.remembered_leaf(line.sequence)? == line.hash {
                true => Ok(()),
                false => Err(Fault::Leaf(Some(line.sequence), "its repeat differs".into())),
            };
        }
        match &opened {
            Some(_) if self.broken.is_some() => {}
            Some(leaf) => {
                self.broken = self.order.take(leaf).err().map(|fault| (line.sequence, fault));
            }
            None => self.foreign += 1,
        }
        if now.size() == Edge::SIZE_MAX {
            return Err(Fault::unreadable("the log has too many leaves"));
        }
        now.append(line.hash, &mut |_, _| {});
        self.remembered.push_back(line.hash);
        if self.remembered.len() as u64 > REMEMBERED
            && let Some(oldest) = self.remembered.pop_front()
        {
            self.before.append(oldest, &mut |_, _| {});
        }
        self.meet();
        Ok(())
    }

    fn signed(&mut self, size: u64, note: &Note, keys: &Keys) -> Result<(), Fault> {
        let head = keys.open(note)?;
        if head.size != size || self.root(size)? != head.root {
            return Err(others(self.from, size, "the signed head"));
        }
        if let Some((_, broken)) = self.broken.take_if(|(leaf, _)| *leaf < size) {
            return Err(broken);
        }
        if self.signed.as_ref().is_none_or(|(newest, _)| newest.size < size) {
            self.signed = Some((head, note.clone()));
        }
        Ok(())
    }

    /// The trusted head matches if the tree has had its size and its root.
    fn meet(&mut self) {
        if let (Some(now), Some(old)) = (&self.now, self.believed)
            && now.size() == old.size
        {
            self.believed_is_met = now.root() == old.root;
        }
    }

    fn remembered_leaf(&self, sequence: u64) -> Result<Hash, Fault> {
        let place = sequence.checked_sub(self.before.size());
        let place = place.and_then(|place| usize::try_from(place).ok());
        let found = place.and_then(|place| self.remembered.get(place)).copied();
        found.ok_or_else(|| too_late(sequence))
    }

    /// The root that the tree had at a recent size.
    fn root(&self, size: u64) -> Result<Hash, Fault> {
        if let Some(now) = self.now.as_ref().filter(|now| now.size() == size) {
            return Ok(now.root());
        }
        if size < self.before.size() {
            return Err(too_late(size));
        }
        let mut edge = self.before.clone();
        for sequence in edge.size()..size {
            edge.append(self.remembered_leaf(sequence)?, &mut |_, _| {});
        }
        Ok(edge.root())
    }

    fn end(self, trusted: Option<&Trusted>) -> Result<(String, Note), Fault> {
        if self.now.is_none() {
            return Err(Fault::unreadable("the stream is empty"));
        }
        let Some((head, note)) = self.signed else {
            let what = "the stream has no signed head, so nothing proves its content";
            return Err(Fault::Signature(what.into()));
        };
        if let Some(trusted) = trusted {
            trusted.must_not_go_back(&head)?;
        }
        if !self.believed_is_met {
            let old = self.believed.map_or(0, |old| old.size);
            return Err(match old < self.from {
                true => Fault::unreadable(format!(
                    "the trusted head has {old} leaves, and the stream begins with leaf {}: add \
                     the file before it",
                    self.from
                )),
                false => {
                    Fault::Fork(format!("the first {old} leaves do not match the trusted head"))
                }
            });
        }
        let behind = self.now.map_or(0, |now| now.size() - head.size);
        let (last, origin) = (head.size.saturating_sub(1), &head.origin);
        let found = format!(
            "leaves {} to {last} of {origin}, foreign: {}, repeated: {}, not signed for yet: \
             {behind}",
            self.from, self.foreign, self.repeated
        );
        Ok((found, note))
    }
}

fn too_late(sequence: u64) -> Fault {
    let what = "its repeat comes too late to be compared: use a new file for a sink that starts \
                again";
    Fault::Leaf(Some(sequence), what.into())
}

fn others(from: u64, size: u64, than: &str) -> Fault {
    Fault::Leaf(None, format!("leaves {from} to {} do not match {than}", size.saturating_sub(1)))
}

//! Names and their files, as they are now and as they would be after a power failure.
//!
//! Invariant: `durable` is a prefix of the changes to the names of the complete disk, each step
//! done or not done.

use std::collections::{BTreeMap, HashMap};
use std::ffi::{OsStr, OsString};

/// The inode number of a file or directory; never reused.
pub(crate) type Number = u64;

/// A directory and a name in it.
pub(crate) type DirEntry = (Number, OsString);

/// An atomic change of names: each gets another file or none.
pub(crate) type Step = Vec<(DirEntry, Option<Number>)>;

type Tree = BTreeMap<Number, BTreeMap<OsString, Number>>;

#[derive(Debug, Default)]
pub(crate) struct Names {
    seen: Tree,
    durable: Tree,
    pending: Vec<Step>,
    /// How many durable names, and names in pending steps, each number has.
    held: HashMap<Number, usize>,
}

impl Names {
    pub(crate) fn get(&self, directory: Number, name: &OsStr) -> Option<Number> {
        self.seen.get(&directory)?.get(name).copied()
    }

    /// The entries of a directory, in order.
    pub(crate) fn list(&self, directory: Number) -> impl Iterator<Item = (&OsString, Number)> {
        let names = self.seen.get(&directory).into_iter().flatten();
        names.map(|(name, number)| (name, *number))
    }

    /// Every name with its number.
    pub(crate) fn places(&self) -> impl Iterator<Item = (DirEntry, Number)> {
        self.seen.iter().flat_map(|(directory, names)| {
            names.iter().map(|(name, number)| ((*directory, name.clone()), *number))
        })
    }

    pub(crate) fn take(&mut self, step: Step) {
        for (place, now) in &step {
            _ = set(&mut self.seen, place, *now);
            self.hold(*now);
        }
        self.pending.push(step);
    }

    /// Makes all of them durable. Returns the numbers that may have lost their last name.
    pub(crate) fn sync(&mut self) -> Vec<Number> {
        let mut left = Vec::new();
        for (place, now) in std::mem::take(&mut self.pending).into_iter().flatten() {
            let before = set(&mut self.durable, &place, now);
            self.let_go(before);
            // A pending name of it has become durable; it may have been removed meanwhile.
            left.extend(before.into_iter().chain(now));
        }
        left
    }

    /// Loses what is not durable except for a prefix. Returns the number of lost steps.
    pub(crate) fn cut(&mut self, kept: &mut dyn FnMut(usize) -> usize) -> usize {
        let count = self.pending.len();
        let stay = if count == 0 { 0 } else { kept(count).min(count) };
        for (place, now) in self.pending.drain(..).take(stay).flatten() {
            _ = set(&mut self.durable, &place, now);
        }
        self.seen = self.durable.clone();
        self.held.clear();
        let durable: Vec<Number> =
            self.durable.values().flat_map(BTreeMap::values).copied().collect();
        durable.into_iter().for_each(|number| self.hold(Some(number)));
        count - stay
    }

    /// Whether a power failure may restore a name of it.
    pub(crate) fn is_held(&self, number: Number) -> bool {
        self.held.contains_key(&number)
    }

    /// A directory is permanently removed.
    pub(crate) fn forget(&mut self, directory: Number) {
        self.seen.remove(&directory);
        self.durable.remove(&directory);
    }

    fn hold(&mut self, number: Option<Number>) {
        if let Some(number) = number {
            *self.held.entry(number).or_default() += 1;
        }
    }

    fn let_go(&mut self, number: Option<Number>) {
        let Some(number) = number else { return };
        let Some(count) = self.held.get_mut(&number) else { return };
        *count -= 1;
        if *count == 0 {
            self.held.remove(&number);
        }
    }
}

/// Returns the previous number of the name.
fn set(tree: &mut Tree, (directory, name): &DirEntry, now: Option<Number>) -> Option<Number> {
    let names = tree.entry(*directory).or_default();
    match now {
        Some(number) => names.insert(name.clone(), number),
        None => names.remove(name),
    }
}

//! The records of one transaction: locked, compared with what is expected, applied and read back.
//!
//! Invariant: nothing is written before every record has been compared.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use types::{Operation, PostgresTarget};

use super::applying::{Applied, Applier};
use super::changes::side_effects;
use super::pieces::{Change, Piece, pieces, pieces_of, placed};
use super::reactions::Reactions;
use super::session::Session;
use super::side_effects::{Reach, SideEffects};
use super::stored::ReadBack;
use super::table::Table;
use super::{Differing, Write, Written, taken_back};
use crate::connectors::measurement::{Measurement, too_many_reactions};
use crate::connectors::records::{Differences, Fault, Record, place, refused};
use crate::connectors::retry::CallGuard;

/// A record and its place among all.
type Placed<'r> = (usize, &'r Record);

struct Writer<'w> {
    session: &'w Session,
    target: &'w PostgresTarget,
    table: &'w Table<'w>,
    wanted: &'w dyn CallGuard,
    differing: Differing,
    /// Fields that are not as expected. The key stands for a row that has come or gone.
    left: Differences,
}

/// Writes the records.
pub(super) async fn write(
    session: &Session,
    target: &PostgresTarget,
    &Write { records, differing, effects, .. }: &Write<'_>,
    wanted: &dyn CallGuard,
) -> Result<Written, Fault> {
    let table = &Table::of(session, target).await?;
    table.check(records)?;
    let left = Differences::default();
    let mut writer = Writer { session, target, table, wanted, differing, left };
    let (updated, deletes) = writer.lock(records).await?;
    let (updates, deletes) = (writer.own_columns(&updated), writer.own_rows(deletes));
    let inserts = writer.own_rows(placed(records, Operation::Insert));
    let updates = writer.compare_updates(updates).await?;
    let deletes = writer.compare_deletes(deletes).await?;
    let inserts = writer.compare_inserts(inserts).await?;
    if differing == Differing::Refuse && writer.left.count > 0 {
        return Err(Fault::Refused(writer.left.refusal()));
    }
    let rows = ReadBack { session, target, table };
    let mut literals = rows.literals(&updates).await?;
    literals.extend(rows.literals(&whole_rows(&deletes)).await?);
    let mut changes = Vec::with_capacity(records.len());
    for piece in [pieces(&deletes), updates, pieces(&inserts)].into_iter().flatten() {
        for (at, record) in piece.records {
            changes.push(Change { at, record, columns: piece.columns.clone() });
        }
    }
    changes.sort_by_key(|change| change.at);
    let reach = Reach::read(session, &table.rows.table).await?;
    let side_effects = SideEffects::watch(session, target, reach, records).await?;
    let mut reactions = None;
    if (reach.has_triggers || reach.is_view) && !updated.is_empty() {
        reactions = Some(Reactions::new(session, target, table).await?);
    }
    let (keeps_literals, applied) = (effects.is_some(), Vec::new());
    let mut applier =
        Applier { session, table, wanted, side_effects, reactions, keeps_literals, applied };
    let mut written = Written { records: records.len() as u64, ..Written::default() };
    let is_rollback = records.iter().all(|record| record.is_rollback);
    if is_rollback {
        written.shortfall.hidden = rows.hidden_columns(records).await?;
        written.refused = applier.apply_most(changes).await?;
    } else {
        applier.apply(&changes).await?;
    }
    let mut accepted: Vec<Placed<'_>> = records.iter().enumerate().collect();
    accepted.retain(|(at, _)| !written.refused.contains_key(at));
    written.left = rows.still_left(&accepted, &writer.left).await?;
    // Only a rollback checks that its deleted rows are gone.
    accepted.retain(|(_, record)| is_rollback || record.operation != Operation::Delete);
    let found = rows.differing(&accepted).await?;
    written.stored = rows.stored(&accepted, &found, &written.left).await?;
    written.stored.literals = literals;
    if is_rollback {
        written.shortfall.ignored = rows.ignored(&accepted, &found, &written.left, &written.stored);
    }
    for (id, column) in applier.applied.iter().flat_map(|group| &group.unrestored) {
        written.shortfall.unrestored.add(id, column);
    }
    let mut measured = measurement(applier.applied);
    rows.add_reactions(&measured.rows, &mut written.stored);
    // A rollback would show a secret, and write it.
    measured.rows.retain(|row| !session.holds_secret(row));
    measured.limit(too_many_reactions);
    // An empty measurement proves that the triggers changed nothing.
    let is_telling =
        measured != Measurement::default() || reach.has_triggers && !updated.is_empty();
    written.measured = (is_telling && effects.is_some()).then(|| Box::new(measured));
    Ok(written)
}

/// Deletes with the columns that their previews have read.
fn whole_rows<'r>(deletes: &[Placed<'r>]) -> Vec<Piece<'r>> {
    pieces_of(deletes.iter().map(|&(at, record)| {
        let columns = record.expected.iter().flat_map(|fields| fields.0.keys());
        (columns.map(String::as_str).collect(), (at, record))
    }))
}

fn measurement(groups: Vec<Applied>) -> Measurement {
    let (mut measured, mut further) = (Measurement::default(), Vec::new());
    for group in groups {
        measured.rows.extend(group.images);
        further.extend(group.side_effects);
        if group.is_uncounted {
            let why = "the rows that its triggers changed could not be counted; check them by hand";
            measured.summary.irreversible = Some(why.into());
        } else if group.lacks_images {
            measured.summary.irreversible = Some(too_many_reactions());
        }
    }
    measured.summary.side_effects = side_effects(further);
    measured
}

/// Finds out from the rows what an `earlier` attempt would have reported, had it not been cut off.
pub(super) async fn recover(
    session: &Session,
    target: &PostgresTarget,
    write: &Write<'_>,
    earlier: &Written,
) -> Result<Written, Fault> {
    let table = &Table::of(session, target).await?;
    let rows = ReadBack { session, target, table };
    let records: Vec<Placed<'_>> = write.records.iter().enumerate().collect();
    let mut written = earlier.clone();
    if write.differing == Differing::Leave {
        written.left = rows.unrestored(&records).await?;
        written.shortfall.hidden = rows.hidden_columns(write.records).await?;
        written.is_compared = true;
    } else {
        written.stored = rows.stored_earlier(write.intent, &records).await?;
    }
    Ok(written)
}

impl Writer<'_> {
    fn check_wanted(&self) -> Result<(), Fault> {
        if self.wanted.still() { Ok(()) } else { Err(taken_back()) }
    }

    /// The columns of updates, apart from those that a later write of somebody else has set.
    fn own_columns<'r>(&mut self, updates: &[Placed<'r>]) -> Vec<Piece<'r>> {
        let own = updates.iter().map(|&(at, record)| {
            let superseded = record.hints().superseded;
            superseded.iter().for_each(|field| self.left.add(&record.id, field));
            let columns = record.set.0.keys().filter(|column| !superseded.contains(*column));
            (columns.map(String::as_str).collect::<Vec<_>>(), (at, record))
        });
        pieces_of(own.filter(|(columns, _)| !columns.is_empty()))
    }

    /// The inserts or deletes whose rows no later write of somebody else has reached.
    fn own_rows<'r>(&mut self, mut records: Vec<Placed<'r>>) -> Vec<Placed<'r>> {
        records.retain(|(_, record)| {
            let superseded = record.hints().superseded;
            superseded.iter().for_each(|field| self.left.add(&record.id, field));
            superseded.is_empty()
        });
        records
    }

    /// Locks the rows that must exist; returns the updates and the deletes.
    async fn lock<'r>(
        &mut self,
        records: &'r [Record],
    ) -> Result<(Vec<Placed<'r>>, Vec<Placed<'r>>), Fault> {
        let mut existing: Vec<Placed<'r>> = records.iter().enumerate().collect();
        existing.retain(|(_, record)| record.operation != Operation::Insert);
        let missing = self.table.lock(self.session, &existing).await?;
        let mut appeared = Differences::default();
        for &at in &missing {
            let record = &records[at];
            if self.differing == Differing::Refuse {
                let (record, table, all) = (place(at, record), &self.target.table, missing.len());
                return Err(refused(format!(
                    "{record}: {table} has no such row ({all} are missing)"
                )));
            }
            record.set.0.keys().for_each(|field| self.left.add(&record.id, field));
        }
        existing.retain(|(at, _)| missing.binary_search(at).is_err());
        for (_, record) in existing.iter().filter(|(_, record)| record.was_missing) {
            self.add_whole(&mut appeared, record);
        }
        if existing.iter().any(|(_, record)| record.expected_whole.is_some()) {
            for piece in pieces(&existing) {
                for (at, whole) in self.table.whole(self.session, &piece).await? {
                    if records[at].expected_whole.is_some_and(|expected| expected != whole) {
                        self.add_whole(&mut appeared, &records[at]);
                    }
                }
            }
        }
        self.compare_judged(&existing, &mut appeared).await?;
        if appeared.count > 0 {
            return Err(Fault::Refused(appeared.refusal()));
        }
        Ok(existing.into_iter().partition(|(_, record)| record.operation == Operation::Update))
    }

    /// Notes the fields of locked rows that are no longer as rules saw them.
    async fn compare_judged(
        &self,
        records: &[Placed<'_>],
        differences: &mut Differences,
    ) -> Result<(), Fault> {
        let judged = records.iter().filter(|(_, record)| !record.judged.0.is_empty());
        let with_columns = judged.map(|&(at, record)| {
            let columns = record.judged.0.keys().filter_map(|name| self.table.column_like(name));
            (Vec::from_iter(columns), (at, record))
        });
        for piece in pieces_of(with_columns) {
            let found: BTreeMap<_, _> =
                self.table.current(self.session, &piece, &mut 0).await?.into_iter().collect();
            for (at, record) in &piece.records {
                let row: Value =
                    found.get(at).and_then(|text| text.parse().ok()).unwrap_or_default();
                for (name, seen) in record.judged.values() {
                    if self.table.column_like(&name).is_some_and(|column| row[column] != seen) {
                        differences.add(&record.id, &name);
                    }
                }
            }
        }
        Ok(())
    }

    /// Notes that a row differs as a whole.
    fn add_whole(&self, differences: &mut Differences, record: &Record) {
        if record.operation == Operation::Delete {
            differences.add(&record.id, &self.target.key);
        }
        record.set.0.keys().for_each(|field| differences.add(&record.id, field));
    }

    /// Returns what is to be written where differing fields are skipped.
    async fn compare_updates<'r>(&mut self, all: Vec<Piece<'r>>) -> Result<Vec<Piece<'r>>, Fault> {
        let mut open = Vec::with_capacity(all.len());
        for piece in all {
            if piece.records.iter().all(|(_, record)| record.expected.is_none()) {
                open.push(piece);
                continue;
            }
            self.check_wanted()?;
            let found = (&mut self.left, self.differing);
            let differing = self.table.differing(self.session, &piece, found).await?;
            if differing.is_empty() {
                open.push(piece);
                continue;
            }
            let others = piece.records.iter().enumerate().map(|(index, placed)| {
                let differs = |column: &&str| {
                    differing.get(&index).is_some_and(|fields| fields.iter().any(|f| f == column))
                };
                let columns = piece.columns.iter().copied().filter(|column| !differs(column));
                (columns.collect::<Vec<_>>(), *placed)
            });
            open.extend(pieces_of(others.filter(|(columns, _)| !columns.is_empty())));
        }
        Ok(open)
    }

    /// Returns the deletes whose rows are as expected.
    async fn compare_deletes<'r>(
        &mut self,
        mut deletes: Vec<Placed<'r>>,
    ) -> Result<Vec<Placed<'r>>, Fault> {
        if deletes.is_empty() {
            return Ok(deletes);
        }
        let stored = self.table.stored_columns(self.session).await?;
        let mut compared = Vec::with_capacity(deletes.len());
        for &(at, record) in &deletes {
            let Some(expected) = &record.expected else { continue };
            let (known, added): (Vec<&str>, Vec<&str>) =
                stored.iter().partition(|column| expected.0.contains_key(**column));
            // Nobody has seen a column that was added since, and no rollback would restore it.
            if self.differing == Differing::Refuse {
                added.iter().for_each(|column| self.left.add(&record.id, column));
            }
            if !known.is_empty() {
                compared.push((known, (at, record)));
            }
        }
        let mut changed = BTreeSet::new();
        for piece in pieces_of(compared.into_iter()) {
            self.check_wanted()?;
            let found = (&mut self.left, self.differing);
            let differing = self.table.differing(self.session, &piece, found).await?;
            changed.extend(differing.keys().map(|index| piece.records[*index].0));
            if self.differing == Differing::Leave {
                let rows =
                    ReadBack { session: self.session, target: self.target, table: self.table };
                let alike = pieces_of(differing.iter().map(|(index, columns)| {
                    (columns.iter().map(String::as_str).collect(), piece.records[*index])
                }));
                for suspects in &alike {
                    for at in rows.always_rewritten(suspects).await? {
                        changed.remove(&at);
                    }
                }
            }
        }
        deletes.retain(|(at, _)| !changed.contains(at));
        Ok(deletes)
    }

    /// Returns the inserts whose keys are free. Against a row that is added meanwhile there is the
    /// key's unique constraint.
    async fn compare_inserts<'r>(
        &mut self,
        mut inserts: Vec<Placed<'r>>,
    ) -> Result<Vec<Placed<'r>>, Fault> {
        let mut taken = BTreeSet::new();
        for piece in pieces_of(inserts.iter().map(|placed| (Vec::new(), *placed))) {
            self.check_wanted()?;
            let found = self.table.current(self.session, &piece, &mut 0).await?;
            taken.extend(found.into_iter().map(|(at, _)| at));
        }
        for &(at, record) in inserts.iter().filter(|(at, _)| taken.contains(at)) {
            if self.differing == Differing::Refuse {
                let (record, table) = (place(at, record), &self.target.table);
                return Err(refused(format!("{record}: {table} already has such a row")));
            }
            self.left.add(&record.id, &self.target.key);
        }
        inserts.retain(|(at, _)| !taken.contains(at));
        Ok(inserts)
    }
}

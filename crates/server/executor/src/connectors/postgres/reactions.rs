//! What triggers change in the columns of updated rows that a write does not set.
//!
//! A write measures that, and its rollback gets it in [`Hints::reactions`].
//! Invariant: a rollback's own triggers overwrite no value that somebody may have entered. A column
//! is exempt if it is a time that the rollback renews, or if the table overrides what is written.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::AtomicUsize;

use gate::is_same;
use gate::rollbacks::{Hints, Reaction};
use serde_json::value::to_raw_value;
use tokio_postgres::types::Type;

use super::images::{self, Cell, Image};
use super::pieces::{Change, Piece, pieces, pieces_of};
use super::pipeline::each;
use super::session::Session;
use super::sql::Spelling;
use super::table::Table;
use crate::connectors::records::{Fault, Fields, Record, refused};

/// Images by the positions of their records.
pub(super) type Images = HashMap<usize, Image>;

/// Reads and judges the columns that updates do not set.
pub(super) struct Reactions<'r> {
    pub(super) session: &'r Session,
    pub(super) table: &'r Table<'r>,
}

/// What remains to be done after the updates of a rollback.
#[derive(Default)]
pub(super) struct Verdict {
    /// Updates that restore what the triggers of the undone writes have changed, by position.
    pub(super) restoring: Vec<(usize, Record)>,
    /// The columns that cannot be restored, each with the id of its record.
    pub(super) unrestored: Vec<(String, String)>,
}

/// A column that does not have the value that it should have after a rollback.
struct Suspect {
    column: String,
    wanted: Cell,
    /// Before the rollback, it still had what the undone writes had left.
    is_own: bool,
    /// Both those writes and the rollback have changed it.
    follows_writes: bool,
}

impl Reactions<'_> {
    /// Reads the columns that some updates do not write; `None` if they are too large.
    pub(super) async fn read(&self, updates: &[&Change<'_>]) -> Result<Option<Images>, Fault> {
        let readable = self.table.readable_columns();
        let pieces = pieces_of(updates.iter().map(|change| {
            let unset = readable.iter().copied().filter(|name| !change.columns.contains(name));
            (unset.collect(), (change.at, change.record))
        }));
        let bytes = AtomicUsize::new(0);
        let found =
            each(pieces.iter().map(|piece| self.read_piece(piece, &bytes)).collect()).await?;
        let found: Option<Vec<Images>> = found.into_iter().collect();
        Ok(found.map(|found| found.into_iter().flatten().collect()))
    }

    async fn read_piece(
        &self,
        piece: &Piece<'_>,
        bytes: &AtomicUsize,
    ) -> Result<Option<Images>, Fault> {
        let ids: Vec<&str> = piece.records.iter().map(|one| one.1.id.as_str()).collect();
        let query = self.table.image_query("$1::text[]", &piece.columns);
        let found = images::read(self.session, &query, &[(&ids, Type::TEXT_ARRAY)], bytes).await?;
        let placed = |(index, image): (usize, Image)| (piece.records[index].0, image);
        Ok(found.map(|found| found.into_iter().map(placed).collect()))
    }

    /// Judges the images around the updates of a rollback. It is an error if they have overwritten
    /// somebody's value. Nothing is changed.
    pub(super) async fn judge(
        &self,
        updates: &[&Change<'_>],
        before: &Images,
        after: &Images,
    ) -> Result<Verdict, Fault> {
        let (mut verdict, mut open) = (Verdict::default(), Vec::new());
        for &change in updates {
            let images = before.get(&change.at).zip(after.get(&change.at));
            let Some((reactions, (before, after))) = change.record.hints().reactions.zip(images)
            else {
                continue;
            };
            let (suspects, hidden) = self.suspects(&reactions, before, after);
            verdict
                .unrestored
                .extend(hidden.into_iter().map(|one| (change.record.id.clone(), one)));
            open.extend((!suspects.is_empty()).then_some((change, suspects)));
        }
        let tried = self.try_writing(&open).await?;
        for (change, suspects) in &open {
            let (record, mut restoring) = (change.record, Vec::new());
            let tried = tried.get(&change.at).map(Image::cells).unwrap_or_default();
            for suspect in suspects {
                let stored = tried.get(&suspect.column).filter(|_| self.may_write(suspect));
                let is_kept = stored.is_some_and(|cell| is_alike(cell, &suspect.wanted));
                // A table that insists on null has erased the value, and not renewed it.
                let is_renewed =
                    stored.map_or(suspect.follows_writes, |cell| !is_kept && !cell.json.is_null());
                if is_renewed {
                    continue;
                } else if !suspect.is_own {
                    return Err(refused(format!(
                        "restoring it would make a trigger overwrite `{}`; restore it by hand",
                        suspect.column
                    )));
                } else if is_kept {
                    restoring.push(suspect);
                } else {
                    verdict.unrestored.push((record.id.clone(), suspect.column.clone()));
                }
            }
            if !restoring.is_empty() {
                verdict.restoring.push((change.at, update(record, &restoring)));
            }
        }
        Ok(verdict)
    }

    /// Also returns the columns whose earlier values are not known, and that have not changed back.
    fn suspects(
        &self,
        reactions: &BTreeMap<String, Option<Reaction>>,
        before: &Image,
        after: &Image,
    ) -> (Vec<Suspect>, Vec<String>) {
        let (mut suspects, mut hidden, mut after) = (Vec::new(), Vec::new(), after.cells());
        for (column, old) in before.cells() {
            let is_updatable =
                self.table.columns.0.get(&column).is_some_and(|one| one.is_updatable);
            let Some(new) = after.remove(&column).filter(|_| is_updatable) else { continue };
            let (is_changed, reaction) = (old != new, reactions.get(&column));
            if is_changed && self.table.spelling(&column) == Spelling::Time && !new.json.is_null() {
                continue;
            }
            if let Some(None) = reaction {
                hidden.extend((!is_changed).then_some(column));
                continue;
            }
            let own =
                reaction.and_then(Option::as_ref).filter(|one| is_same(&one.after, &old.json));
            let wanted = own
                .map_or(old, |one| Cell { json: one.before.clone(), literal: one.literal.clone() });
            if !is_alike(&new, &wanted) {
                let (is_own, follows_writes) = (own.is_some(), is_changed && reaction.is_some());
                suspects.push(Suspect { column, wanted, is_own, follows_writes });
            }
        }
        (suspects, hidden)
    }

    fn may_write(&self, suspect: &Suspect) -> bool {
        self.table.columns.0.get(&suspect.column).is_some_and(|column| column.may_update)
    }

    /// What the rows have once the wanted values are written to them, which is then rolled back.
    /// Rows that the table refuses to update are left out.
    async fn try_writing(&self, open: &[(&Change<'_>, Vec<Suspect>)]) -> Result<Images, Fault> {
        let (session, mut tried) = (self.session, Images::new());
        let mut records = Vec::new();
        for (change, suspects) in open {
            let writable: Vec<_> = suspects.iter().filter(|one| self.may_write(one)).collect();
            if !writable.is_empty() {
                records.push((change.at, update(change.record, &writable)));
            }
        }
        let placed: Vec<_> = records.iter().map(|(at, record)| (*at, record)).collect();
        for piece in pieces(&placed) {
            session.perform("SAVEPOINT trial").await?;
            match self.table.update(session, &piece).await {
                Ok(()) => {
                    let found = self.read_piece(&piece, &AtomicUsize::new(0)).await?;
                    tried.extend(found.into_iter().flatten());
                }
                Err(Fault::Refused(_)) => {}
                Err(fault) => return Err(fault),
            }
            session.perform("ROLLBACK TO trial; RELEASE trial").await?;
        }
        Ok(tried)
    }
}

fn is_alike(one: &Cell, other: &Cell) -> bool {
    is_same(&one.json, &other.json) && one.literal == other.literal
}

/// An update of a rollback's record that writes the wanted values.
fn update(record: &Record, suspects: &[&Suspect]) -> Record {
    let (mut set, mut hints) = (Fields::default(), Hints::default());
    for Suspect { column, wanted, .. } in suspects {
        set.0.insert(column.clone(), to_raw_value(&wanted.json).expect("a value is JSON"));
        hints.literals.extend(wanted.literal.clone().map(|text| (column.clone(), text)));
    }
    let hints = to_raw_value(&hints).expect("hints are JSON");
    let expected = Some(Fields(BTreeMap::from([(Hints::MEMBER.to_owned(), hints)])));
    Record { set, expected, is_rollback: true, ..Record::naming(&record.id, &[]) }
}

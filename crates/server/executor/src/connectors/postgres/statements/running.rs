//! Runs an approved statement under its ceiling, and keeps the images of its rows.
//!
//! Invariant: if the images cannot be taken, the statement runs without them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::TryFutureExt as _;
use gate::ValueRules;
use ledger::forms::previews::{AffectedTable, EffectSummary, SideEffect};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::timeout;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use types::Operation;
use types::limits::{RECORDS_MAX, SQL_TABLES_MAX, SQL_TRANSACTION_MS_MAX};

use super::addressed::Addressed;
use super::capture::{Capture, Captured};
use super::checked::{CHANGES_EFFECTS, Checked};
use super::locked::LockedRows;
use super::payload::Statement;
use super::undoable::{CHANGES_KEY, too_large};
use super::values::Comparison;
use crate::connectors::Order;
use crate::connectors::measurement::Measurement;
use crate::connectors::postgres::changes::{
    Changes, Counters, counted_name, row_sources, side_effects,
};
use crate::connectors::postgres::effects::{self, Effect, EffectState, set_records};
use crate::connectors::postgres::images::target_row;
use crate::connectors::postgres::pipeline::{both, maybe, pipeline};
use crate::connectors::postgres::session::{Session, SessionContext};
use crate::connectors::postgres::sql::{self, Isolation};
use crate::connectors::postgres::{Written, check_constraints, finish, given_up, taken_back};
use crate::connectors::records::{Fault, refused};
use crate::connectors::retry::CallGuard;
use crate::expected::Expected;

const OTHER_ROWS: &str = "the statement was rolled back: its rows have changed since the preview";
const OTHER_VALUES: &str =
    "the statement was rolled back: it would clear or change more than its preview showed";

/// Returns a row if one of the names `$1` is a function of users that may read tables.
const MAY_READ: &str = "SELECT '' FROM pg_catalog.pg_proc WHERE proname = ANY ($1::text[]::name[]) \
     AND provolatile = 's' AND pronamespace <> 'pg_catalog'::regnamespace LIMIT 1";

/// How the transaction of a statement ended.
pub(crate) enum Ran {
    Written(Written),
    /// It was rolled back; `measured` has the changed rows by table.
    OverCeiling {
        why: String,
        measured: serde_json::Value,
    },
}

/// What a run that exceeded its ceiling tells the next preview. One that was stored below feature
/// level 17 has only `tables`, without that name.
#[derive(Serialize, Deserialize)]
pub(super) struct Exceeded {
    /// The changed rows by table.
    tables: BTreeMap<String, u64>,
    /// Those of them that triggers and cascades have inserted, updated and deleted.
    side_effects: BTreeMap<String, [u64; 3]>,
}

/// How a transaction keeps others from changing the rows between their image and their write.
#[derive(Clone)]
enum Imaging {
    /// It locks them first, unless the comparison with a preview protects them anyway.
    Locking,
    /// It has one snapshot, and may be repeated this often if others change the rows.
    Snapshot(u32),
    /// It takes no images, for this reason.
    Without(String),
}

/// Why a transaction has not reached its end.
enum Stopped {
    Fault(Fault),
    /// Taking the images has failed, and the statement may run in another way.
    Again(Imaging),
    /// Locks do not ensure that the statement writes the rows that were compared.
    NeedsSnapshot,
}

/// One transaction of a statement.
struct Run<'r> {
    place: &'r SessionContext<'r>,
    order: &'r Order<'r>,
    statement: &'r Statement,
    wanted: &'r dyn CallGuard,
    approved: &'r [AffectedTable],
    rules: &'r ValueRules,
    imaging: Imaging,
    /// Whether it compares the rows with their preview under locks, instead of in a snapshot.
    locks: bool,
}

/// A statement before it runs.
struct Described<'s> {
    checked: Checked<'s>,
    /// The names under which the rows of its own table are counted.
    own: Vec<String>,
    /// The same of the table of effects.
    effects: String,
    /// Whether rules check values that a function may read from other rows.
    has_indirect_values: bool,
}

/// What the server has counted of a statement.
struct Counted {
    /// The changed rows, under the names that its preview has for their tables.
    tables: BTreeMap<String, u64>,
    /// The new rows of its own table.
    inserted: u64,
    side_effects: Vec<SideEffect>,
}

const SNAPSHOT_REPEATS: u32 = 3;

impl From<Fault> for Stopped {
    fn from(fault: Fault) -> Self {
        Self::Fault(fault)
    }
}

impl Exceeded {
    pub(super) fn parse(text: &str) -> (BTreeMap<String, u64>, Vec<SideEffect>) {
        let Ok(Self { tables, side_effects }) = serde_json::from_str(text) else {
            return (serde_json::from_str(text).unwrap_or_default(), Vec::new());
        };
        let effect = |(table, [inserted, updated, deleted]): (String, [u64; 3])| SideEffect {
            table,
            inserted,
            updated,
            deleted,
        };
        (tables, side_effects.into_iter().map(effect).collect())
    }
}

/// Runs the statement of an order, or finds that it has run. `wanted` is checked before the
/// statement, and right before COMMIT is sent.
pub(crate) async fn run(
    place: &SessionContext<'_>,
    order: &Order<'_>,
    wanted: &dyn CallGuard,
) -> Result<Ran, Fault> {
    let target = place.target;
    let statement = &Statement::new(target, &order.material.payload).map_err(refused)?;
    let (approved, rules) = match order.expected {
        Expected::AtMost(tables, rules) => (tables.as_slice(), rules),
        _ => (&[][..], &ValueRules::default()),
    };
    let imaging = match order.effects {
        None => Imaging::Without(String::new()),
        // The rows that it would update cannot be locked in advance.
        Some(_) if statement.outline.is_upsert => Imaging::Snapshot(SNAPSHOT_REPEATS),
        Some(_) => Imaging::Locking,
    };
    let mut run = Run { place, order, statement, wanted, approved, rules, imaging, locks: false };
    // Only a snapshot keeps what a subquery gives to the rules the same until it is written.
    let outline = &statement.outline;
    run.locks = run.is_compared()
        && outline.operation == Operation::Update
        && !outline.is_join
        && (rules.is_empty() || !outline.assignments.iter().any(|one| one.has_subquery));
    let within = Duration::from_millis(SQL_TRANSACTION_MS_MAX);
    let ran = timeout(within, run.prepare()).await;
    let (session, mut ran) = ran.map_err(|_| refused("the server timed out"))??;
    match &mut ran {
        Ran::Written(written) => finish(session, target, written, order.effects, wanted).await?,
        Ran::OverCeiling { .. } => session.roll_back().await,
    }
    Ok(ran)
}

impl<'r> Run<'r> {
    /// Everything up to the commit.
    async fn prepare(&mut self) -> Result<(Arc<Session>, Ran), Fault> {
        let begun = effects::begin(self.place, self.effect(), |session| self.describe(session));
        let (session, mut state) = Box::pin(begun).await?;
        loop {
            let described = match state {
                EffectState::Ours(described) => described,
                EffectState::Done(records, _) => {
                    let written = Written { records, before: true, ..Written::default() };
                    return Ok((session, Ran::Written(written)));
                }
                EffectState::GivenUp => return Err(given_up()),
            };
            match Box::pin(self.transaction(&described)).await {
                Ok(ran) => return Ok((session, ran)),
                Err(Stopped::Fault(fault)) => return Err(fault),
                Err(Stopped::Again(imaging)) => self.imaging = imaging,
                Err(Stopped::NeedsSnapshot) => self.locks = false,
            }
            let describe = |session| self.describe(session);
            let begun = effects::begin_again(&session, self.place.target, self.effect(), describe);
            state = Box::pin(begun).await?;
        }
    }

    fn effect(&self) -> Effect {
        let has_snapshot = self.is_protected() && !self.locks;
        let isolation =
            if has_snapshot { Isolation::RepeatableRead } else { Isolation::ReadCommitted };
        Effect { intent: self.order.intent, fence: self.order.fence, records: Some(0), isolation }
    }

    async fn describe(&self, session: Arc<Session>) -> Result<Described<'r>, Fault> {
        let (target, statement) = (self.place.target, self.statement);
        let effects = sql::quoted(&target.effects);
        let calls = [(&statement.outline.calls as _, Type::TEXT_ARRAY)];
        let checks_values = self.locks && !self.rules.is_empty();
        let (checked, sources, effects, readers) = pipeline!(
            Checked::new(session.clone(), target, statement),
            row_sources(&session, &statement.outline.table),
            counted_name(&session, &effects),
            maybe(checks_values.then(|| session.texts(MAY_READ, &calls))),
        )
        .await?;
        // The preview of a join does not say which of its tables will change.
        let own =
            if sources.len() == 1 { sources.into_values().flatten().collect() } else { Vec::new() };
        let has_indirect_values = readers.is_some_and(|found| !found.is_empty());
        Ok(Described { checked, own, effects, has_indirect_values })
    }

    /// Whether a snapshot or the locks of the comparison keep the rows as they were first read.
    fn is_protected(&self) -> bool {
        self.is_compared() || matches!(self.imaging, Imaging::Snapshot(_))
    }

    fn is_compared(&self) -> bool {
        self.approved.first().is_some_and(|own| own.fingerprint.is_some())
    }

    async fn transaction(&self, described: &Described<'_>) -> Result<Ran, Stopped> {
        let Self { place, order, approved, .. } = *self;
        let (checked, session) = (&described.checked, &*described.checked.session);
        if self.locks && !described.suits_locks() {
            return Err(Stopped::NeedsSnapshot);
        }
        // With other rows the statement still runs, so that the next preview has its cascades.
        let (((), (has_drifted, mut locked)), capture, breaks_rule, before) = pipeline!(
            both(checked.plan(), self.compare(checked)).err_into(),
            self.begin_capture(checked),
            self.breaks_rule(checked).err_into(),
            Counters::read(session).err_into(),
        )
        .await?;
        before.check()?;
        let ((reported, ids), ((), after)) = both(
            self.execute(checked, capture.is_ok(), locked.as_mut()),
            both(
                check_constraints(session).map_err(|error| session.fault(&error)),
                Counters::read(session),
            )
            .err_into(),
        )
        .await?;
        let counted = described.count(after.since(&before)?, reported)?;
        let exceeded = over_ceiling(&counted.tables, approved);
        let other_values = (breaks_rule && reported > 0).then_some(OTHER_VALUES);
        let differs = has_drifted.then_some(OTHER_ROWS).or(other_values);
        if let Some(why) = exceeded.or(differs.map(Into::into)) {
            return Ok(Ran::OverCeiling { why, measured: Self::exceeded(counted) });
        }
        // A trigger that skips a row would do so after every approval, so a snapshot decides.
        if locked.is_some_and(|locked| !locked.are_exactly_written()) {
            return Err(Stopped::NeedsSnapshot);
        }
        let captured = async {
            match &capture {
                Ok(_) if reported > RECORDS_MAX => Ok(Captured::Nothing(too_large())),
                Ok(capture) => capture
                    .finish(&ids, counted.inserted)
                    .await
                    .map_err(|fault| self.hindered(fault)),
                Err(why) => Ok(Captured::Nothing(why.clone())),
            }
        };
        let records = counted.tables.values().sum();
        let set = set_records(session, place.target, order.intent, records);
        let (captured, ()) =
            both(captured, set.map_err(|error| session.fault(&error).into())).await?;
        let measured = measurement(checked, captured, ids, counted.side_effects);
        Ok(Ran::Written(Written { records, measured: Some(measured), ..Written::default() }))
    }

    /// Whether the rows differ from the approved ones, and which of them were locked.
    async fn compare(&self, checked: &Checked<'_>) -> Result<(bool, Option<LockedRows>), Fault> {
        if !self.is_compared() {
            return Ok((false, None));
        }
        let (addressed, approved) = (Addressed::new(checked)?, self.approved[0].fingerprint);
        if !self.locks {
            return Ok((addressed.fingerprint().await? != approved, None));
        }
        let (fingerprint, locked) = addressed.lock().await?;
        Ok((fingerprint != approved, Some(locked)))
    }

    /// Whether a rule that passed the values in the preview would hold the present ones.
    async fn breaks_rule(&self, checked: &Checked<'_>) -> Result<bool, Fault> {
        if self.rules.is_empty() {
            return Ok(false);
        }
        Ok(self.rules.object_to(&Comparison::read(checked).await?.overwritten))
    }

    /// The inner error says why the statement runs without images.
    async fn begin_capture<'c>(
        &self,
        checked: &'c Checked<'c>,
    ) -> Result<Result<Capture<'c>, String>, Stopped> {
        let is_too_large = self.approved.first().is_some_and(|own| own.rows > RECORDS_MAX);
        Ok(match (&checked.undoable.obstacle, &self.imaging) {
            (Some(why), _) | (_, Imaging::Without(why)) => Err(why.clone()),
            _ if is_too_large => Err(too_large()),
            _ => {
                let begun = Capture::begin(checked, self.is_protected());
                Ok(begun.await.map_err(|fault| self.hindered(fault))?)
            }
        })
    }

    /// What follows a failure to take the images.
    fn hindered(&self, fault: Fault) -> Stopped {
        match fault {
            Fault::Refused(_) if !self.is_protected() => {
                Stopped::Again(Imaging::Snapshot(SNAPSHOT_REPEATS))
            }
            Fault::Refused(refusal) => Stopped::Again(Imaging::Without(format!(
                "the rows of the statement could not be read: {}",
                refusal.why
            ))),
            fault => Stopped::Fault(fault),
        }
    }

    /// Returns the number of rows that the server reports, and their ids if images are taken.
    async fn execute(
        &self,
        checked: &Checked<'_>,
        takes_images: bool,
        mut locked: Option<&mut LockedRows>,
    ) -> Result<(u64, Vec<String>), Stopped> {
        if !self.wanted.still() {
            return Err(taken_back().into());
        }
        let mut ids = Vec::new();
        let ran = if takes_images || locked.is_some() {
            let outline = checked.outline;
            let statement = format!("{} RETURNING {}", outline.body, checked.id(&outline.alias)?);
            let written = checked.for_each_text(&statement, |id| {
                if let Some(locked) = &mut locked {
                    locked.note_written(id);
                }
                if takes_images && (ids.len() as u64) < RECORDS_MAX {
                    ids.push(id.to_owned());
                }
            });
            written.await
        } else {
            checked.execute().await
        };
        ran.map(|rows| (rows, ids)).map_err(|error| {
            let is_conflict = error.code() == Some(&SqlState::T_R_SERIALIZATION_FAILURE);
            match self.imaging {
                Imaging::Snapshot(repeats) if is_conflict && !self.is_compared() => {
                    let busy = || {
                        Imaging::Without("others kept changing the rows of the statement".into())
                    };
                    Stopped::Again(repeats.checked_sub(1).map_or_else(busy, Imaging::Snapshot))
                }
                _ => Stopped::Fault(checked.session.fault(&error)),
            }
        })
    }

    fn exceeded(Counted { tables, side_effects, .. }: Counted) -> serde_json::Value {
        let counts = |one: SideEffect| (one.table, [one.inserted, one.updated, one.deleted]);
        json!(Exceeded { tables, side_effects: side_effects.into_iter().map(counts).collect() })
    }
}

impl Described<'_> {
    /// Whether keys identify the rows that are locked and written, and no check reads other rows.
    fn suits_locks(&self) -> bool {
        let undoable = &self.checked.undoable;
        undoable.obstacle.is_none() && !undoable.changes_key && !self.has_indirect_values
    }

    /// Sorts what has `changed` by table. `reported` is the server's count for the statement.
    fn count(
        &self,
        mut changed: BTreeMap<String, Changes>,
        reported: u64,
    ) -> Result<Counted, Fault> {
        let Self { checked, own, effects, .. } = self;
        if changed.contains_key(effects) {
            return Err(refused(CHANGES_EFFECTS));
        }
        let inserted = own.iter().filter_map(|table| Some(changed.get(table)?.inserted)).sum();
        let mut written = Changes::default();
        match checked.outline.operation {
            Operation::Insert => written.inserted = reported.min(inserted),
            Operation::Delete => written.deleted = reported,
            Operation::Update => {}
        }
        written.updated = reported - written.total();
        let mut tables = BTreeMap::<String, u64>::new();
        for (table, changes) in &mut changed {
            // The preview counted the rows of a view or a parent table under that name.
            let name = if own.contains(table) { &checked.table } else { table };
            *tables.entry(name.clone()).or_default() += changes.total();
            if own.contains(table) {
                *changes = changes.besides(&mut written);
            }
        }
        if tables.len() > SQL_TABLES_MAX {
            return Err(refused(format!(
                "the statement changes more than {SQL_TABLES_MAX} tables"
            )));
        }
        if reported > tables.values().sum() {
            return Err(refused("the statement changed rows that the server does not count"));
        }
        Ok(Counted { tables, inserted, side_effects: side_effects(changed) })
    }
}

/// What is kept of a statement that has written the rows with these `ids`.
fn measurement(
    checked: &Checked<'_>,
    captured: Captured,
    ids: Vec<String>,
    side_effects: Vec<SideEffect>,
) -> Box<Measurement> {
    let mut statement = checked.undoable.effect.clone();
    let (rows, irreversible) = match captured {
        Captured::Images(rows) => {
            statement.rows = rows.len() as u64;
            (rows, None)
        }
        // What earlier writes did under these keys must not be restored to other rows.
        Captured::KeysChanged => {
            let rows = ids.into_iter().map(|id| target_row(id, None, None));
            (rows.collect(), Some(CHANGES_KEY.into()))
        }
        Captured::Nothing(why) => (Vec::new(), Some(why)),
    };
    let summary = EffectSummary { statement: Some(statement), side_effects, irreversible };
    let mut measured = Box::new(Measurement { summary, rows, continues: false });
    measured.limit(too_large);
    measured
}

/// Says which tables have more changed rows than were approved, if any has.
fn over_ceiling(changed: &BTreeMap<String, u64>, approved: &[AffectedTable]) -> Option<String> {
    let exceeded = changed.iter().filter_map(|(name, rows)| {
        let ceiling =
            approved.iter().find(|table| table.name == *name).map_or(0, |table| table.rows);
        (*rows > ceiling).then(|| format!("{rows} rows of {name} ({ceiling} approved)"))
    });
    let exceeded = exceeded.collect::<Vec<_>>().join(", ");
    (!exceeded.is_empty()).then(|| format!("the statement was rolled back: it affects {exceeded}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measurement_stored_below_level_17_is_read() {
        let (tables, side_effects) = Exceeded::parse(r#"{"contacts":500}"#);
        assert_eq!((tables["contacts"], side_effects.len()), (500, 0));
    }
}

//! The cluster's feature level, and the refusal of requests that need a higher one.

use std::sync::atomic::Ordering;
use std::time::Duration;

use ledger::query;
use types::levels::{FEATURE_LEVEL, OLDEST_SERVING_LEVEL};
use types::{Connector, Destination, Feature};

use crate::errors::GateError;
use crate::handle::Gate;

/// The shortest pause between two reads of the level by a waiting task.
const PAUSE: Duration = Duration::from_millis(10);

impl Gate {
    /// The cluster's feature level, according to the state applied here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn feature_level(&self) -> Result<u32, GateError> {
        self.applied_level(FEATURE_LEVEL)
    }

    /// Whether the cluster has a feature, according to the state applied here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn has_feature(&self, feature: Feature) -> Result<bool, GateError> {
        Ok(feature.is_on_at(self.applied_level(feature.level())?))
    }

    /// Whether the `if_unreachable` of a destination is `wait`, which is the default from
    /// [`Feature::SafeDefaults`] on. It may parse the document, so ask only after a fault.
    #[must_use]
    pub fn waits_if_unreachable(&self, destination: &Destination) -> bool {
        destination.waits_if_unreachable
            || (!matches!(destination.writer(), Connector::Worker | Connector::Postgres(_))
                && self.has_feature(Feature::SafeDefaults).unwrap_or(true)
                && !documents::fails_if_unreachable(destination))
    }

    /// Refuses a feature that older nodes would not apply alike.
    ///
    /// # Errors
    /// [`GateError::LevelTooLow`], or another error if the node cannot catch up.
    pub async fn need_feature(
        &self,
        feature: Feature,
        what: &'static str,
    ) -> Result<(), GateError> {
        let needed = feature.level();
        match self.level_for(needed).await? {
            level if level < needed => Err(GateError::LevelTooLow { what, needed, level }),
            _ => Ok(()),
        }
    }

    /// Whether the level that is applied here lets this node decide and send.
    #[must_use]
    pub fn is_serving(&self) -> bool {
        self.applied_level(OLDEST_SERVING_LEVEL).is_ok_and(|level| level >= OLDEST_SERVING_LEVEL)
    }

    /// Waits until [`Gate::is_serving`].
    pub async fn until_serving(&self) {
        let mut wakeups = self.wakeups(PAUSE);
        while !self.is_serving() {
            wakeups.after_entry().await;
        }
    }

    /// Refuses a request while the level is too low for this node to serve.
    ///
    /// # Errors
    /// [`GateError::NotServing`], or another error if the node cannot catch up.
    pub async fn need_serving_level(&self) -> Result<(), GateError> {
        match self.level_for(OLDEST_SERVING_LEVEL).await? {
            level if level < OLDEST_SERVING_LEVEL => Err(GateError::NotServing(level)),
            _ => Ok(()),
        }
    }

    /// The feature level for a request that needs this one. If the level applied here is lower, the
    /// node catches up first, because another node may have just confirmed that it was raised.
    pub(crate) async fn level_for(&self, needed: u32) -> Result<u32, GateError> {
        let applied = self.applied_level(needed)?;
        if applied >= needed {
            return Ok(applied);
        }
        // Boxed, so that the futures of all requests stay small.
        Box::pin(self.before_deciding(|state| Ok(query::feature_level(state)?))).await
    }

    /// The level never falls, so the state is not read again once it has shown a level of `enough`.
    fn applied_level(&self, enough: u32) -> Result<u32, GateError> {
        let known = self.known_level.load(Ordering::Acquire);
        if known >= enough {
            return Ok(known);
        }
        let (level, _) = self.look(|state, _| Ok(query::feature_level(state)?))?;
        self.known_level.fetch_max(level, Ordering::AcqRel);
        Ok(level)
    }
}

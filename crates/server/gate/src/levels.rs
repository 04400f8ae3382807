//! The cluster's feature level, and the refusal of features that need a higher one.

use ledger::query;
use types::Feature;

use crate::errors::GateError;
use crate::handle::Gate;

impl Gate {
    /// The cluster's feature level, according to the state applied here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn feature_level(&self) -> Result<u32, GateError> {
        // No command can change the newest level that this build knows, so only that is cached.
        let changed = Some(self.log.cache_version().changed);
        if *self.newest_level_at.lock() == changed {
            return Ok(types::levels::FEATURE_LEVEL);
        }
        let (level, _) = self.look(|state, _| Ok(query::feature_level(state)?))?;
        if level == types::levels::FEATURE_LEVEL {
            *self.newest_level_at.lock() = changed;
        }
        Ok(level)
    }

    /// The feature level for a request that needs this one. If the level applied here is lower, the
    /// node catches up first, because another node may have just confirmed that it was raised.
    ///
    /// # Errors
    /// [`GateError`] if the node cannot catch up.
    pub async fn level_for(&self, needed: u32) -> Result<u32, GateError> {
        let applied = self.feature_level()?;
        if applied >= needed {
            return Ok(applied);
        }
        // Boxed, so that the futures of all requests stay small.
        Box::pin(self.before_deciding(|state| Ok(query::feature_level(state)?))).await
    }

    /// Whether the cluster has a feature, according to the state applied here.
    ///
    /// # Errors
    /// [`GateError::Fault`].
    pub fn has_feature(&self, feature: Feature) -> Result<bool, GateError> {
        Ok(feature.is_on_at(self.feature_level()?))
    }

    /// Whether a request can use a feature. The node catches up before it says no.
    ///
    /// # Errors
    /// As [`Gate::level_for`].
    pub async fn supports(&self, feature: Feature) -> Result<bool, GateError> {
        Ok(feature.is_on_at(self.level_for(feature.level()).await?))
    }

    /// Refuses a feature that older nodes would not apply alike.
    ///
    /// # Errors
    /// [`GateError::LevelTooLow`], and those of [`Gate::level_for`].
    pub async fn need_feature(
        &self,
        feature: Feature,
        what: &'static str,
    ) -> Result<(), GateError> {
        check_feature(self.level_for(feature.level()).await?, feature, what)
    }
}

/// Like [`Gate::need_feature`], for a caller that already knows the current level.
pub(crate) fn check_feature(
    level: u32,
    feature: Feature,
    what: &'static str,
) -> Result<(), GateError> {
    let needed = feature.level();
    if feature.is_on_at(level) {
        Ok(())
    } else {
        Err(GateError::LevelTooLow { what, needed, level })
    }
}

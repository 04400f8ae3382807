//! Metrics of what witnesses answer.

use telemetry::Counter;

/// One counter for each outcome.
pub(crate) struct WitnessMeters {
    pub(crate) cosigned: Counter,
    pub(crate) refused: Counter,
    pub(crate) failed: Counter,
}

impl Default for WitnessMeters {
    fn default() -> Self {
        let [cosigned, refused, failed] = ["cosigned", "refused", "failed"]
            .map(|outcome| telemetry::WITNESS_REQUESTS.counter(&[outcome]));
        Self { cosigned, refused, failed }
    }
}
